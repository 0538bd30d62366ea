package payments_test

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
)

func (w *world) disputes() *payments.Disputes {
	return payments.NewDisputes(w.pool, w.ops, w.gateway, slog.New(slog.NewTextHandler(w.log, nil)))
}

// stripeAPI speaks to the provider behind everybody's back.
func (w *world) stripeAPI(method, path string, into any) {
	w.t.Helper()
	req, err := http.NewRequest(method, w.stripe+path, nil)
	require.NoError(w.t, err)
	req.SetBasicAuth(secretKey, "")
	req.Header.Set("Idempotency-Key", "dashboard"+path)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(w.t, err)
	defer resp.Body.Close()
	require.Equal(w.t, http.StatusOK, resp.StatusCode)
	require.NoError(w.t, json.NewDecoder(resp.Body).Decode(into))
}

// disputeID reads the dispute that a payment has at the provider.
func (w *world) disputeID(intent string) string {
	w.t.Helper()
	var list struct{ Data []struct{ ID string } }
	w.stripeAPI("GET", "/v1/disputes?payment_intent="+intent, &list)
	require.Len(w.t, list.Data, 1)
	return list.Data[0].ID
}

// A shopper who turns to the bank is a fact that is entered and told, however
// its events come, and never silence.
func TestADisputeIsEnteredAndToldOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	order, key := w.place("pm_card_createDispute")
	w.charge(key)
	intent := *w.op(key).ProviderRef
	dispute := w.disputeID(intent)
	seen := payments.DisputeSeen{Dispute: dispute, PaymentIntent: intent}

	e := w.event("evt_1", "charge.dispute.created", intent, "")
	e.Object = dispute
	require.NoError(t, w.events().Receive(ctx, e))
	require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'dispute.seen' AND payload ->> 'dispute' = $1`, dispute))
	for range 3 {
		require.NoError(t, w.disputes().Sync(ctx, seen))
	}
	all, err := payments.OrderDisputes(ctx, w.pool, payments.ExceptionFilter{OrderID: order.ID, Limit: 10})
	require.NoError(t, err)
	require.Len(t, all, 1)
	require.Equal(t, "needs_response", all[0].State)
	require.Equal(t, "fraudulent", all[0].Reason)
	require.Equal(t, order.Total, all[0].Amount)
	require.NotNil(t, all[0].EvidenceDueAt)
	require.Nil(t, all[0].ClosedAt)
	require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'dispute.opened'`))
	require.Contains(t, w.log.String(), dispute)
	require.Equal(t, orders.Paid, w.order(order.PublicID).State, "who is right is not known yet")

	// The provider gives nothing back of a disputed payment; our request ends with a definite no.
	refund := w.refund(w.ask(order, "rfd_1", 100))
	require.Equal(t, operations.Failed, *refund.Outcome)
	require.Contains(t, *refund.Error, "charge_disputed")
	refused, err := payments.FindRefund(ctx, w.pool, "rfd_1")
	require.NoError(t, err)
	require.Equal(t, "failed", refused.State)
	require.Equal(t, "the payment is disputed, and nothing of it can be given back until that is decided", refused.Problem)

	// It is decided while somebody still waits for an answer from before.
	stripe, err := url.Parse(w.stripe)
	require.NoError(t, err)
	answered, arrives, late := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	slow := httputil.NewSingleHostReverseProxy(stripe)
	slow.ModifyResponse = func(*http.Response) error {
		close(answered)
		<-arrives
		return nil
	}
	between := httptest.NewServer(slow)
	t.Cleanup(between.Close)
	behind := payments.NewGateway(payments.GatewayConfig{SecretKey: secretKey, BaseURL: between.URL, Timeout: time.Minute})
	go func() {
		late <- payments.NewDisputes(w.pool, w.ops, behind, slog.New(slog.DiscardHandler)).Sync(ctx, seen)
	}()
	<-answered
	var closed struct{ Status string }
	w.stripeAPI("POST", "/v1/disputes/"+dispute+"/close", &closed)
	for range 3 {
		require.NoError(t, w.disputes().Sync(ctx, seen))
	}
	close(arrives)
	require.NoError(t, <-late)
	all, err = payments.OrderDisputes(ctx, w.pool, payments.ExceptionFilter{Limit: 10})
	require.NoError(t, err)
	require.Equal(t, "lost", all[0].State)
	require.NotNil(t, all[0].ClosedAt)
	require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'dispute.opened'`))
	require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'dispute.closed' AND payload ->> 'state' = 'lost'`))
}

// The event overtakes the booking of the payment that it is about.
func TestADisputeOfAPaymentThatIsNotBookedYetIsWaitedFor(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	_, key := w.place("pm_card_createDispute")
	w.fault("drop_after", "POST /v1/payment_intents/{id}/confirm", 2)
	w.charge(key)
	intent := *w.op(key).ProviderRef
	seen := payments.DisputeSeen{Dispute: w.disputeID(intent), PaymentIntent: intent}
	require.ErrorIs(t, w.disputes().Sync(ctx, seen), payments.ErrNotBooked)
	require.Eventually(t, func() bool { return w.chargeEarly(key).State == operations.Done }, 20*time.Second, 50*time.Millisecond)
	require.NoError(t, w.disputes().Sync(ctx, seen))
	require.Equal(t, 1, w.count(`SELECT count(*) FROM disputes`))
	require.NoError(t, w.disputes().Sync(ctx, payments.DisputeSeen{Dispute: "du_1", PaymentIntent: "pi_of_nobody"}), "it is said and not asked for ever")
	require.Contains(t, w.log.String(), "pi_of_nobody")
}

// A refund that had succeeded fails: the money did not go back, the amount is
// free for another one, the timeline says so and others hear of it, once.
func TestARefundThatFailsAfterItHadSucceeded(t *testing.T) {
	t.Parallel()
	for _, who := range []string{"ours", "made at the provider"} {
		t.Run(who, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			ctx := context.Background()
			order, charge := w.place("pm_card_refundFail")
			w.charge(charge)
			intent := *w.op(charge).ProviderRef
			var key operations.Key
			if who == "ours" {
				key = w.ask(order, "rfd_1", 0)
				require.True(t, w.refund(key).Succeeded())
			} else {
				_, _, err := w.gateway.CreateRefund(ctx, "dashboard", payments.RefundParams{PaymentIntent: intent, Amount: 3600})
				require.NoError(t, err)
				require.NoError(t, w.refunds().Sync(ctx, intent))
			}
			w.requireInvariants()
			_, _, err := dbtest.InTx(ctx, w.pool, payments.EnterRefund, payments.RefundRequest{ID: "rfd_2", OrderID: order.ID, Reason: "r", Actor: "a"})
			require.Equal(t, apperr.Invalid, apperr.KindOf(err), "nothing is left to give back")

			w.moveSimClock(time.Minute)
			require.NoError(t, w.events().Receive(ctx, w.event("evt_1", "charge.refund.updated", intent, "")))
			require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'refund.seen'`))
			for range 3 {
				require.NoError(t, w.refunds().Sync(ctx, intent))
			}
			require.Equal(t, 1, w.count(`SELECT count(*) FROM refunds`))
			require.Equal(t, 1, w.count(`SELECT count(*) FROM refunds WHERE state = 'failed' AND reversed_at IS NOT NULL`))
			require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'refund.failed'`))
			back, _ := w.returned()
			require.Zero(t, back)
			require.Contains(t, w.log.String(), "the money did not go back")
			if who == "ours" {
				require.True(t, w.op(key).Succeeded(), "what was done stays done")
				events, err := w.ops.Timeline(ctx, key)
				require.NoError(t, err)
				noted := 0
				for _, e := range events {
					noted += strings.Count(string(e.Detail), "failed after it had succeeded")
				}
				require.Equal(t, 1, noted)
			}
			w.requireInvariants()
			report, err := w.reconciler().Since(ctx, time.Time{})
			require.NoError(t, err)
			require.Empty(t, report.Refunds, "the books say what the provider says")

			next := w.ask(order, "rfd_3", 0)
			require.True(t, w.refund(next).Succeeded(), "the amount is free again")
		})
	}
}

// The comparison finds a refund that failed without an event.
func TestReconcilingFindsARefundThatFailedLater(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	order, charge := w.place("pm_card_refundFail")
	w.charge(charge)
	require.True(t, w.refund(w.ask(order, "rfd_1", 0)).Succeeded())
	w.moveSimClock(time.Minute)
	report, err := w.reconciler().Since(ctx, time.Time{})
	require.NoError(t, err)
	require.Equal(t, []string{*w.op(charge).ProviderRef}, report.Refunds)
}

// A refund that the provider has not finished is looked at until it has.
func TestARefundThatIsPendingIsFollowed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order, charge := w.place("pm_card_pendingRefund")
	w.charge(charge)
	key := w.ask(order, "rfd_1", 0)
	op := w.refund(key)
	require.Equal(t, operations.Waiting, op.State)
	require.Equal(t, "the provider is processing", *op.WaitReason)
	require.Equal(t, 1, w.count(`SELECT count(*) FROM refunds WHERE state = 'requested'`))
	w.moveSimClock(time.Minute)
	require.True(t, w.refund(key).Succeeded())
	w.requireInvariants()
}

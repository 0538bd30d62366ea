package payments_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
)

// afterNextResponse calls fn after Stripe has executed the service's next request whose method and path start with
// route, and before the service receives the response.
func afterNextResponse(f *paymentstest.Fixture, route string, fn func()) {
	target, err := url.Parse(f.StripeURL)
	require.NoError(f.T, err)
	var called atomic.Bool
	f.T.Cleanup(func() { assert.True(f.T, called.Load(), "no request matched %q", route) })
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(r *http.Response) error {
		if strings.HasPrefix(r.Request.Method+" "+r.Request.URL.Path, route) && !called.Swap(true) {
			fn()
		}
		return nil
	}
	f.Intercept(func(w http.ResponseWriter, r *http.Request) bool { proxy.ServeHTTP(w, r); return true })
}

// https://github.com/antiwork/gumroad/pull/6193
func TestSyncIntent_BeforeOurCommit(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order := f.Paid()
	intent := f.IntentID(order)
	afterNextResponse(f, "POST /v1/refunds", func() {
		assert.ErrorIs(t, f.Service.SyncIntent(t.Context(), intent), once.ErrLeaseHeld)
	})

	f.Succeed(f.RequestRefund(order, "rfd_1", 500))
	f.Notify("charge.refunded", intent)

	require.Equal(t, []int64{500}, f.Refunded())
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM refunds`))
	require.Equal(t, 1, f.Messages(payments.TopicRefunded))
	f.RequireInvariants()
}

func TestSyncIntent_BeforePaymentIsRecorded(t *testing.T) {
	t.Parallel()
	for _, capture := range []payments.CaptureMethod{payments.CaptureAutomatic, payments.CaptureManual} {
		t.Run(string(capture), func(t *testing.T) {
			t.Parallel()
			f := paymentstest.New(t)
			order, key := f.PlaceWith("", payments.Method{PaymentMethod: paymentstest.Visa, Capture: capture})
			intent := f.LoseResponse(key, paymentstest.ConfirmIntent).ProviderRef
			if capture == payments.CaptureManual {
				f.CaptureInStripe(intent, 3600)
			}
			f.RefundInStripe(intent, 100)

			f.Notify("charge.refunded", intent)
			f.RequirePaidOnce(order, key)
			require.Equal(t, 100, f.Count(`SELECT sum(amount) FROM refunds WHERE state = 'succeeded'`))
			f.RequireInvariants()
		})
	}
}

func TestSyncIntent_ReversesFailedRefund(t *testing.T) {
	t.Parallel()
	for _, origin := range []string{"shop", "Stripe"} {
		t.Run(origin, func(t *testing.T) {
			t.Parallel()
			f := paymentstest.New(t)
			order, charge := f.Place("pm_card_refundFailRepeatedly")
			intent := f.Succeed(charge).ProviderRef
			if origin == "shop" {
				f.Succeed(f.RequestRefund(order, "rfd_1", 0))
			} else {
				f.RefundInStripe(intent, 3600)
				f.Notify("charge.refunded", intent)
			}
			require.Equal(t, apperr.Invalid, apperr.KindOf(tryRefund(f, order, "rfd_2", 0)), "already refunded in full")

			f.Advance(time.Minute)
			f.Notify("charge.refund.updated", intent)
			f.Notify("refund.updated", intent)
			require.Empty(t, f.Refunded())
			require.Equal(t, 1, f.Count(`SELECT count(*) FROM refunds`))
			require.Equal(t, 1, f.Messages(payments.TopicRefundFailed))
			require.Equal(t, payments.Exceptions{OwedRefunds: 1}, f.Exceptions())
			shown := f.Count(`SELECT count(*) FROM operation_events e WHERE e::text LIKE '%was closed%'`)
			require.Equal(t, origin == "shop", shown == 1, "the timeline of the refund's operation shows the failure")
			f.RequireInvariants()

			f.Succeed(f.RequestRefund(order, "rfd_3", 3600))
			require.Zero(t, f.Exceptions())
		})
	}
}

// https://github.com/Automattic/woocommerce-payments/issues/739
func TestSyncAuthorization_RecordsExpiry(t *testing.T) {
	t.Parallel()
	for _, trigger := range []string{"event", "schedule"} {
		t.Run(trigger, func(t *testing.T) {
			t.Parallel()
			f := paymentstest.New(t)
			order := f.Authorized()
			f.Advance(7*24*time.Hour + time.Minute)

			if trigger == "event" {
				f.Notify("payment_intent.canceled", f.IntentID(order))
			} else {
				require.EqualValues(t, 1, f.Exceptions().ExpiringAuthorizations)
				for _, want := range []int{1, 0} {
					n, err := f.Service.ScheduleAuthorizationSyncs(t.Context(), 10)
					require.NoError(t, err)
					require.Equal(t, want, n)
				}
				f.RunSyncs()
			}
			require.Equal(t, orders.Canceled, f.Order(order).State)

			require.Equal(t, apperr.Conflict, apperr.KindOf(tryCapture(f, order, "cap_1", 0)))
			require.Empty(t, f.Charged())
			f.RequireInvariants()
		})
	}
}

func TestSyncDispute_PublishesEachChangeOnce(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, key := f.Place("pm_card_createDispute")
	intent := f.Succeed(key).ProviderRef
	id := f.DisputeID(intent)
	notify := func() payments.Dispute {
		f.Receive(stripe.Event{Type: "charge.dispute.updated", PaymentIntent: intent, Object: id})
		f.RunSyncs()
		all, err := payments.OrderDisputes(t.Context(), f.Pool, payments.ExceptionFilter{OrderID: order.ID, Limit: 2})
		require.NoError(t, err)
		require.Len(t, all, 1)
		return all[0]
	}

	dispute := notify()
	require.Equal(t, "needs_response", dispute.State)
	require.Equal(t, order.Total, dispute.Amount)
	require.NotNil(t, dispute.EvidenceDueAt)
	require.Equal(t, dispute, notify())
	require.Equal(t, payments.Exceptions{Disputes: 1}, f.Exceptions())
	require.Equal(t, orders.Paid, f.Order(order).State)
	require.Equal(t, once.Failed, f.Run(f.RequestRefund(order, "rfd_1", 100)).Outcome)

	afterNextResponse(f, http.MethodGet, func() {
		f.API(http.MethodPost, "/v1/disputes/"+id+"/close", nil, nil)
		notify()
	})
	require.Equal(t, "lost", notify().State, "a delayed response must not overwrite a newer one")
	require.NotNil(t, notify().ClosedAt)
	require.Equal(t, 1, f.Messages(payments.TopicDisputeOpened))
	require.Equal(t, 1, f.Messages(payments.TopicDisputeClosed))
}

func TestSyncDispute_BeforePaymentIsRecorded(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, key := f.Place("pm_card_createDispute")
	intent := f.LoseResponse(key, paymentstest.ConfirmIntent).ProviderRef
	f.Receive(stripe.Event{Type: "charge.dispute.created", PaymentIntent: intent, Object: f.DisputeID(intent)})
	f.RunSyncs()
	f.RequirePaidOnce(order, key)
	require.Equal(t, 1, f.Messages(payments.TopicDisputeOpened))

	require.NoError(t, f.Service.SyncDispute(t.Context(), payments.SyncRequest{PaymentIntent: "pi_unknown"}))
}

func TestSyncIntent_ResolvesOrphanRefundedInStripe(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	intent := f.PayInStripe("")
	for _, step := range []struct{ refund, orphans int }{{700, 1}, {76, 1}, {1, 0}} {
		f.RefundInStripe(intent, int64(step.refund))
		require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
		require.Len(t, f.Orphans(), step.orphans)
	}
}

// https://github.com/Automattic/woocommerce-payments/issues/1195
func TestSyncIntent_FollowsAPendingRefund(t *testing.T) {
	t.Parallel()
	for status, refunded := range map[string]int{payments.StateSucceeded: 1, payments.StateFailed: 0} {
		t.Run(status, func(t *testing.T) {
			t.Parallel()
			f := paymentstest.New(t)
			order, charge := f.Place("pm_card_pendingRefund")
			intent := f.Succeed(charge).ProviderRef
			id := f.RefundInStripe(intent, 3600)
			f.Notify("charge.refunded", intent)
			f.Notify("refund.created", intent)
			require.Equal(t, 1, f.Count(`SELECT count(*) FROM refunds WHERE state = 'requested'`))
			require.Equal(t, apperr.Invalid, apperr.KindOf(tryRefund(f, order, "rfd_1", 1)))
			f.RequireInvariants()

			f.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
				fmt.Fprintf(w, `{"data": [{"id": %q, "amount": 3600, "currency": "usd", "status": %q}]}`, id, status)
				return true
			})
			f.Notify("refund.updated", intent)
			f.Notify("charge.refund.updated", intent)
			require.Equal(t, 1, f.Count(`SELECT count(*) FROM refunds WHERE state = $1`, status))
			require.Equal(t, refunded, f.Messages(payments.TopicRefunded))
			require.Equal(t, 1-refunded, f.Messages(payments.TopicRefundFailed))
			require.Len(t, f.Debts(), 1-refunded)
		})
	}
}

// Reconciliation lists a page of refunds and then compares each, so its copy can be older than a refund's failure.
func TestCompareRefund_OpensNoReviewForAnOutdatedCopy(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	_, charge := f.Place("pm_card_refundFail")
	intent := f.Succeed(charge).ProviderRef
	listed, _, err := f.Gateway.RetrieveRefund(t.Context(), f.RefundInStripe(intent, 3600))
	require.NoError(t, err)
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	f.Advance(time.Minute) // the refund fails
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))

	finding, _, err := payments.NewComparer(f.Pool, f.Ops, f.Gateway, f.Log).CompareRefund(t.Context(), listed)
	require.NoError(t, err)
	require.Equal(t, payments.FindingNone, finding)
	require.Empty(t, f.Reviews())
}

func TestSyncAuthorization_RecordsOnlyItsEndAndOnlyOnce(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order := f.Authorized()
	intent := f.IntentID(order)
	sync := func() { assert.NoError(t, f.Service.SyncAuthorization(t.Context(), intent)) }
	sync()
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	require.Equal(t, orders.Authorized, f.Order(order).State)

	f.CaptureInStripe(intent, 3600)
	afterNextResponse(f, http.MethodGet, sync)
	sync()
	require.Equal(t, 1, f.Messages(orders.TopicPaid))
	require.Zero(t, f.Messages(payments.TopicSyncIntent), "there is no refund to import")
	f.Succeed(f.RequestShipment(order)) // a full capture in Stripe raises no doubt

	orphan := f.PayInStripe("")
	require.NoError(t, f.Service.SyncAuthorization(t.Context(), orphan))
	require.Len(t, f.Orphans(), 1)
}

func TestSyncAuthorization_FailsIfItCannotRunTheCapture(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order := f.Authorized()
	f.LoseResponse(f.RequestCapture(order, "cap_1", 0), paymentstest.CaptureIntent)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	afterNextStatement(f, "^COMMIT", cancel)
	require.ErrorIs(t, f.Service.SyncAuthorization(ctx, f.IntentID(order)), context.Canceled)
}

package oncestripe

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once"
	"once/internal/optest"
	"once/onceadmin"
	"once/oncetest"
	"once/stripesim"
)

const createRefund, updateIntent = "POST /v1/refunds", "POST /v1/payment_intents/{id}"

func (s *scenario) consent() *onceadmin.Consent { return optest.Consent(s.t, s.Pool, s.get()) }

type command = func(onceadmin.Commands, context.Context, once.Operation, *onceadmin.Consent) error

// operate gives an operator's command, and runs the operation.
func (s *scenario) operate(give command, consent *onceadmin.Consent) once.Operation {
	s.t.Helper()
	op, err := s.Client.Get(s.t.Context(), s.key)
	require.NoError(s.t, err)
	require.NoError(s.t, give(onceadmin.NewCommands(s.Pool), s.t.Context(), op, consent))
	return s.run()
}

func (s *scenario) abandon() once.Operation {
	s.t.Helper()
	return s.operate(onceadmin.Commands.Abandon, nil)
}

func (s *scenario) metadata() map[string]string {
	s.t.Helper()
	intent, err := s.sim.API.PaymentIntents.Get(s.intent, nil)
	require.NoError(s.t, err)
	return intent.Metadata
}

func (s *scenario) setMetadata(metadata map[string]string) {
	s.t.Helper()
	_, err := s.sim.API.PaymentIntents.Update(s.intent, &stripe.PaymentIntentParams{Metadata: metadata})
	require.NoError(s.t, err)
}

func (s *scenario) marker() string { return s.metadata()[markerName(string(s.key))] }

func refund500(ctx context.Context, c *Client, op *once.Op, id string) error {
	_, err := c.Refund(ctx, op, RefundParams{PaymentIntent: id, Amount: 500})
	return err
}

func TestRefund_OutcomeIsUnknownIfTheSDKRetried(t *testing.T) {
	t.Parallel()
	for _, lastTry := range []string{"rate_limit", "permission_denied"} {
		s := start(t, paid, refund500)
		s.sim.API.Refunds.B.SetMaxNetworkRetries(1)
		s.sim.FailNext(createRefund, "drop_before") // to the client, this request may still be on its way
		s.sim.FailNext(createRefund, lastTry)
		require.True(t, s.run().OutcomeUnknown, lastTry)

		s.sim.Advance(48 * time.Hour)
		require.Equal(t, ReasonRefundUnconfirmed, s.run().Reason, "the marker must stay")
	}
}

// After an upgrade, only these keep a refund that Stripe may still create from being sent twice.
func TestRefund_KeyAndMarkerNeverChange(t *testing.T) {
	t.Parallel()
	s := start(t, paid, refund500)
	s.sim.FailNext(createRefund, "error_500_without_effect")
	s.run()

	intents := s.sim.API.PaymentIntents.List(nil)
	require.True(t, intents.Next())
	intent, key := intents.PaymentIntent(), string(s.key)
	require.Regexp(t, `^\d{10} `+key+`$`, intent.Metadata["refund_sent_"+key[:24]])
	_, err := s.sim.API.Refunds.New(&stripe.RefundParams{
		Params: stripe.Params{IdempotencyKey: stripe.String(key + ":refund")}, PaymentIntent: &intent.ID,
	})
	require.ErrorContains(t, err, "idempotency_error")
}

func TestRefund_DoesNotShareACheckpointWithAStepNamedRefund(t *testing.T) {
	t.Parallel()
	sends := 0
	s := start(t, paid, func(ctx context.Context, c *Client, op *once.Op, id string) error {
		if err := refund500(ctx, c, op, id); err != nil {
			return err
		}
		_, err := once.Call(ctx, op, once.Step[map[string]string]{
			Name: "refund",
			Send: func(context.Context, *once.CallInfo) (map[string]string, error) {
				if sends++; sends == 1 {
					return nil, io.EOF
				}
				return map[string]string{"id": "credit_1"}, nil
			},
		})
		return err
	})
	s.Drain()
	require.True(t, s.get().Succeeded())
	require.Equal(t, 2, sends)
	require.Len(t, s.sim.Refunds(), 1)
}

func TestRefund_KeepsTheCheckpointOfVersion030(t *testing.T) {
	t.Parallel()
	s := start(t, paid, refund500)
	refund, err := s.sim.API.Refunds.New(&stripe.RefundParams{PaymentIntent: &s.intent, Amount: stripe.Int64(500)})
	require.NoError(t, err)
	s.Exec(`UPDATE operations SET checkpoint = $1`, `{
		"step:refund": {"done": true, "result": {"id": "`+refund.ID+`"}}, "settled:refund": {"fence": 7, "amount": 500}
	}`)
	s.migrateAgain()

	require.True(t, s.run().Succeeded())
	require.Equal(t, refund.ID, s.get().ProviderRef)
	require.Len(t, s.sim.Refunds(), 1)
}

func TestRefund_AbandonBlocksARequestThatIsOnItsWay(t *testing.T) {
	t.Parallel()
	s := start(t, paid, refund500)
	s.sim.FailNext(createRefund, "html_502")
	require.True(t, s.run().OutcomeUnknown)
	require.Equal(t, once.Canceled, s.abandon().Outcome, "it does not wait for that request")

	late := RefundParams{PaymentIntent: s.intent, Amount: 500}
	_, _, err := newClient(s.sim, Config{}).requests.CreateRefund(t.Context(), s.key.Call("refund"), s.key, late)
	require.ErrorContains(t, err, "idempotency_error")
}

func TestRefund_IsNotAbandonedAfterA500(t *testing.T) {
	t.Parallel()
	s := start(t, paid, refund500)
	s.sim.FailNext(createRefund, "error_500_without_effect")
	s.run()
	require.Equal(t, ReasonServerError, s.abandon().Reason)
	require.Equal(t, once.Canceled, s.operate(onceadmin.Commands.Abandon, s.consent()).Outcome)
}

// A later refund of the payment removes this refund's marker, so a missing marker does not mean that nothing was sent.
func TestRefund_IsFoundAfterARestoreWithoutItsMarker(t *testing.T) {
	t.Parallel()
	s := start(t, paid, refund500)
	backup := s.Backup()
	require.True(t, s.run().Succeeded())
	s.setMetadata(map[string]string{markerName(string(s.key)): ""})

	s.Restore(backup)
	s.Advance(48 * time.Hour)
	require.True(t, s.run().Succeeded())
	require.Len(t, s.sim.Refunds(), 1)
}

func TestRefund_StaysAbandonedAfterARestore(t *testing.T) {
	t.Parallel()
	s := start(t, paid, refund500)
	backup := s.Backup()
	s.abandon()
	require.Equal(t, "ended", s.marker())

	s.Restore(backup)
	s.Advance(48 * time.Hour)
	require.Equal(t, once.Canceled, s.run().Outcome)
	require.Empty(t, s.sim.Refunds())
}

// A worker that has lost its lease can overwrite the ended marker.
func TestRefund_RetriesAfterAKeyConflict(t *testing.T) {
	t.Parallel()
	s := start(t, paid, refund500)
	backup := s.Backup()
	s.sim.FailNext(createRefund, "rate_limit")
	s.run()
	sent := s.marker()
	s.abandon()
	s.setMetadata(map[string]string{markerName(string(s.key)): sent})
	s.Restore(backup)

	require.Equal(t, once.Waiting, s.run().State)
	require.Equal(t, once.Canceled, s.abandon().Outcome)
	require.Equal(t, "ended", s.marker(), "a replayed update changes nothing, so it must be written again")
}

func TestRefund_StaysRefusedAfterARestore(t *testing.T) {
	t.Parallel()
	s := start(t, paid, func(ctx context.Context, c *Client, op *once.Op, id string) error {
		_, err := c.Refund(ctx, op, RefundParams{PaymentIntent: id, Amount: 1801})
		return err
	})
	backup := s.Backup()
	s.sim.FailNext(createRefund, "rate_limit")
	s.run()
	s.sim.FailNext(updateIntent, "rate_limit")
	require.Equal(t, once.Waiting, s.run().State, "the marker comes before the failure")
	refused := s.run()
	require.Equal(t, once.Failed, refused.Outcome)

	s.Restore(backup)
	s.Advance(48 * time.Hour)
	s.sim.FailNext(createRefund, "rate_limit")
	again := s.run()
	require.Equal(t, once.Failed, again.Outcome)
	require.Equal(t, refused.Error, again.Error)
}

func TestRefund_OldMarkerDoesNotBlameAServerError(t *testing.T) {
	t.Parallel()
	s := start(t, paid, refund500)
	s.sim.FailNext(createRefund, "rate_limit")
	s.run()
	s.Advance(21 * time.Hour)
	require.Equal(t, ReasonRefundUnconfirmed, s.run().Reason)
}

// unconfirmed returns a refund that got a fault, and is stuck three days later.
func unconfirmed(t *testing.T, fault string) *scenario {
	s := start(t, paid, refund500)
	s.sim.FailNext(createRefund, fault)
	s.run()
	s.Advance(72 * time.Hour)
	require.Equal(t, ReasonRefundUnconfirmed, s.run().Reason)
	return s
}

func TestRefund_IsSentWithConsentForOneKeyWindow(t *testing.T) {
	s := unconfirmed(t, "permission_denied")
	s.sim.FailNext(createRefund, "error_500_without_effect")
	require.Equal(t, once.Waiting, s.operate(onceadmin.Commands.Retry, s.consent()).State)
	s.Advance(25 * time.Hour)
	require.Equal(t, ReasonRefundUnconfirmed, s.run().Reason, "the consent does not cover the new 500")

	require.True(t, s.operate(onceadmin.Commands.Retry, s.consent()).Succeeded())
	require.Len(t, s.sim.Refunds(), 1)
}

func TestRefund_IsEndedWithConsent(t *testing.T) {
	s := unconfirmed(t, "error_500_without_effect")
	backup := s.Backup()
	require.Equal(t, once.Canceled, s.operate(onceadmin.Commands.Abandon, s.consent()).Outcome)
	s.Restore(backup)
	require.Equal(t, once.Canceled, s.operate(onceadmin.Commands.Retry, s.consent()).Outcome)
	require.Empty(t, s.sim.Refunds())
}

func TestRefund_IsLookedUpDespiteConsent(t *testing.T) {
	for _, give := range []command{onceadmin.Commands.Retry, onceadmin.Commands.Abandon} {
		s := unconfirmed(t, "rate_limit")
		late := RefundParams{PaymentIntent: s.intent, Amount: 500}
		_, _, err := newClient(s.sim, Config{}).requests.CreateRefund(t.Context(), "late", s.key, late)
		require.NoError(t, err)
		require.True(t, s.operate(give, s.consent()).Succeeded())
		require.Len(t, s.sim.Refunds(), 1)
	}
}

func TestRefund_FailsAfterADefiniteRefusal(t *testing.T) {
	t.Parallel()
	notRefundable := *paid
	notRefundable.PaymentMethod = stripe.String("pm_card_chargeNotRefundable")
	for message, intent := range map[string]*stripe.PaymentIntentParams{
		"does not allow": &notRefundable,
		"or captured":    held,
		"not been paid":  {},
	} {
		op := start(t, intent, refund500).run()
		require.Equal(t, once.Failed, op.Outcome, op.Error)
		require.Contains(t, op.Error, message)
	}
}

// rejectRefunds returns an action whose refunds get e instead of reaching Stripe, for as long as e has a status.
func rejectRefunds(e *Error) action {
	return func(ctx context.Context, c *Client, op *once.Op, id string) error {
		rejecting := mustNew(c.requests.api.Refunds.Key, NoInstallation, &c.config)
		rejecting.requests.api.Refunds.B = rejectingBackend{c.requests.api.Refunds.B, e}
		return refund500(ctx, rejecting, op, id)
	}
}

type rejectingBackend struct {
	stripe.Backend
	err *Error
}

func (b rejectingBackend) Call(method, path, key string, p stripe.ParamsContainer, v stripe.LastResponseSetter) error {
	if b.err.Status != 0 {
		return b.err
	}
	return b.Backend.Call(method, path, key, p, v)
}

func TestRefund_FailsAfterAnyExecutedError(t *testing.T) {
	t.Parallel()
	e := &Error{responded: true, Status: http.StatusPaymentRequired, Type: "card_error", Code: "new", Executed: true}
	require.Equal(t, once.Failed, start(t, paid, rejectRefunds(e)).run().Outcome)
}

// Reports of this refusal differ in its code, and do not show its headers.
// https://github.com/Automattic/woocommerce-payments/issues/2286
func TestRefund_FailsIfRefusedBecauseOfAnEarlierFailure(t *testing.T) {
	t.Parallel()
	for _, e := range []Error{{}, {Executed: true}, {Code: "charge_already_refunded"}} {
		e.responded, e.Status, e.Type = true, http.StatusBadRequest, "invalid_request_error"
		e.Message = "A previous attempt to refund charge ch_1 to card card_1 failed."
		s := start(t, paid, rejectRefunds(&e))
		require.Equal(t, once.Failed, s.run().Outcome)
		require.Equal(t, "ended earlier_refund_failed", s.marker())
	}
}

// Stripe can reject a request before it looks up the key: https://docs.stripe.com/error-low-level
func TestRefund_UnexecutedRefusalDoesNotHideAnEarlier500(t *testing.T) {
	t.Parallel()
	for fault, want := range map[string]once.State{"rate_limit": once.Done, "error_500_without_effect": once.Waiting} {
		e := &Error{responded: true, Code: "charge_not_refundable"}
		s := start(t, paid, rejectRefunds(e))
		s.sim.FailNext(createRefund, fault)
		s.run()
		e.Status = http.StatusBadRequest
		require.Equal(t, want, s.run().State, fault)
	}
}

func TestRefund_StaysUnconfirmedAfterAnotherRefundOfTheWholePayment(t *testing.T) {
	t.Parallel()
	failing := *paid
	failing.PaymentMethod = stripe.String("pm_card_refundFailRepeatedly")
	s := start(t, &failing, refund500)
	s.sim.Inject(stripesim.FaultRule{
		Kind: "error_500_with_late_effect", Match: stripesim.FaultMatch{Endpoint: createRefund},
		Count: 1, DelayMS: 3_600_000,
	})
	s.run()

	other, err := s.sim.API.Refunds.New(&stripe.RefundParams{PaymentIntent: &s.intent})
	require.NoError(t, err)
	require.Equal(t, stripe.RefundStatusSucceeded, other.Status)
	require.Equal(t, once.Waiting, s.run().State)
	require.True(t, s.abandon().NeedsConsent)

	s.Advance(time.Minute) // the other refund fails, which leaves room for ours
	s.Advance(time.Hour)
	require.True(t, s.run().Succeeded())
}

// Stripe allows 50 metadata keys. Here every refund has tried to write its marker before the first one is created.
func TestRefund_WaitsForRoomInTheMetadata(t *testing.T) {
	t.Parallel()
	env, sim := oncetest.New(t), stripesim.Start(t)
	env.Connect(sim)
	client, intent := newClient(sim, Config{}), createIntent(t, sim, paid)
	kind := once.NewKind[int, any]("refund", func(n int) once.ID { return once.ID{"n": n} })
	kind.Handle(env.Client, func(ctx context.Context, op *once.Op, _ int) (any, error) {
		_, err := client.Refund(ctx, op, RefundParams{PaymentIntent: intent.ID, Amount: 10})
		return nil, err
	})
	sim.Inject(stripesim.FaultRule{Kind: "rate_limit", Match: stripesim.FaultMatch{Endpoint: createRefund}})
	for n := range 60 {
		key, err := kind.Enqueue(t.Context(), env.Client, n, nil)
		require.NoError(t, err)
		_, err = env.Client.Run(t.Context(), key, nil)
		require.NoError(t, err)
	}

	sim.ClearFaults()
	env.Drain()
	require.Len(t, sim.Refunds(), 60)
}

// addMarkers adds n markers of other refunds.
func (s *scenario) addMarkers(n int, value string) {
	metadata := map[string]string{}
	for i := range n {
		metadata[markerName(fmt.Sprint(i))] = value
	}
	s.setMetadata(metadata)
}

func TestRefund_IsStuckIfEndedMarkersFillTheMetadata(t *testing.T) {
	t.Parallel()
	s := start(t, paid, refund500)
	s.addMarkers(50, "ended")
	require.Equal(t, ReasonMetadataFull, s.run().Reason)
	require.Equal(t, ReasonMetadataFull, s.abandon().Reason)
}

func TestRefund_AbandonMakesRoomInTheMetadata(t *testing.T) {
	t.Parallel()
	s := start(t, paid, refund500)
	s.addMarkers(49, "ended")
	s.setMetadata(map[string]string{markerName("listed"): "1700000000 listed"})
	_, _, err := newClient(s.sim, Config{}).requests.CreateRefund(t.Context(), "other", "listed",
		RefundParams{PaymentIntent: s.intent, Amount: 100})
	require.NoError(t, err)

	require.Equal(t, once.Canceled, s.abandon().Outcome)
}

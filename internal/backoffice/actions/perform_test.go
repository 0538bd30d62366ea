package actions_test

import (
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/audit"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/receipts"
	"shop/internal/requests"
	"shop/internal/webhooks"
)

func TestPerform_ValidatesTheRequest(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	paid, stuck := f.paidCharge(), f.stuckReceipt()
	reject := func(want apperr.Kind, change func(r *actions.Request)) {
		t.Helper()
		r := refund(paid, 100)
		change(&r)
		requireKind(t, want, f.try(r))
	}
	reject(apperr.Forbidden, func(r *actions.Request) { r.Actor = vic })
	reject(apperr.Malformed, func(r *actions.Request) { r.ID = "" })
	reject(apperr.Malformed, func(r *actions.Request) { r.ID = "act_'; DROP TABLE users" })
	reject(apperr.Invalid, func(r *actions.Request) { r.Reason = " \n" })
	reject(apperr.Invalid, func(r *actions.Request) { r.Amount = 3601 })
	reject(apperr.Invalid, func(r *actions.Request) { r.Amount = -1 })
	reject(apperr.Invalid, func(r *actions.Request) { r.Confirmed = false })
	reject(apperr.Invalid, func(r *actions.Request) { r.Name, r.Key, r.Outcome = actions.Abandon, stuck, "succeeded" })
	reject(apperr.NotFound, func(r *actions.Request) { r.Key = "x" })
	reject(apperr.Conflict, func(r *actions.Request) { r.Name = "explode" })
	require.Zero(t, f.audited("true")+f.Count(`SELECT count(*) FROM refunds`))

	list, err := f.actions.List(t.Context(), f.Op(paid), vic)
	require.NoError(t, err)
	require.Len(t, list, 4)
	for _, action := range list {
		require.Contains(t, action.Unavailable, "operator role")
	}
}

// https://github.com/polarsource/polar/pull/4846
func TestCheckStatus_ResolvesAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	old := f.unknownCharge()
	f.Advance(25 * time.Hour)
	recent := f.unknownCharge()

	for _, key := range []once.Key{old, recent} {
		require.EqualValues(t, 3600, f.describe(actions.CheckStatus, key).Amount.Amount)
		result := f.perform(request(actions.CheckStatus, key))
		require.Equal(t, 1, f.audited(`id = $1 AND op_key = $2 AND action = 'check_status' AND actor_id = 'usr_ada'
			AND reason = 'ticket 4711' AND before ->> 'state' = 'waiting' AND after ->> 'state' = 'pending'`,
			result.AuditID, key))
	}
	f.drain()
	require.Equal(t, []int64{3600, 3600}, f.Charged())
	require.Equal(t, 2, f.Count(`SELECT count(*) FROM operation_events WHERE type = 'operator_action'`))
}

func TestRetry_ReplaysAFinishedOperation(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	key := f.paidCharge()
	require.Zero(t, f.describe(actions.Retry, key).Amount)
	for range 3 {
		f.perform(request(actions.Retry, key))
	}
	f.drain()
	require.EqualValues(t, 3, f.Op(key).Replays)
	require.Len(t, f.Charged(), 1)

	for _, kind := range []string{requests.RequestKind, requests.FormKind} {
		requireKind(t, apperr.Conflict, f.try(request(actions.Retry, f.plan(kind, nil))))
	}
}

func TestReleaseLease_RequiresExpiryAndFencesTheHolder(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	lease := f.claim(f.pendingCharge())
	for _, name := range actions.All {
		if name != actions.Abandon { // see TestAbandon_AppliesToARunningPayment
			requireKind(t, apperr.Conflict, f.try(request(name, lease.Key)))
		}
	}

	f.expireLeases()
	f.perform(request(actions.ReleaseLease, lease.Key))
	require.ErrorIs(t, lease.Adapter().Renew(t.Context()), once.ErrLeaseLost)
	f.drain()
	err := lease.Finish(t.Context(), nil, once.Fail(nil))
	require.ErrorIs(t, err, once.ErrLeaseLost)
	require.Len(t, f.Charged(), 1)
}

func TestAbandon_FailsTheOrderOnceStripeHasNothing(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.Fault("html_502", paymentstest.CreateIntent, 1)
	order, key := f.Place(paymentstest.Visa)
	f.Run(key)
	require.Empty(t, f.describe(actions.Abandon, key).Outcomes)

	f.perform(request(actions.Abandon, key))
	require.Equal(t, once.Pending, f.Op(key).State)
	require.Equal(t, orders.Placed, f.Order(order).State, "only a worker can tell that nothing was charged")
	requireKind(t, apperr.Conflict, f.try(request(actions.Abandon, key)))

	require.Equal(t, once.Canceled, f.Run(key).Outcome)
	require.Equal(t, orders.PaymentFailed, f.Order(order).State)
	requireKind(t, apperr.Conflict, f.try(request(actions.Abandon, key)))
	f.drain()
	require.Empty(t, f.Charged())
}

func TestAbandon_RacesWorkersAndOperators(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	charged := 0
	for range 5 {
		pending, stuck := f.pendingCharge(), f.stuckCharge()
		for key, rival := range map[once.Key]func() error{
			stuck: func() error { return f.try(request(actions.CheckStatus, stuck)) },
			pending: func() error {
				_, err := f.Ops.Run(t.Context(), pending, nil)
				return err
			},
		} {
			winners := race(t, 2, func(i int) error {
				if i == 0 {
					return rival()
				}
				return f.try(request(actions.Abandon, key))
			})
			require.NotEmpty(t, winners)
			op := f.Run(key)
			require.Equal(t, slices.Contains(winners, 1), op.CancelRequested)

			want := []once.Outcome{once.Canceled}
			switch {
			case !op.CancelRequested:
				want = []once.Outcome{once.Succeeded}
			case f.audited(`op_key = $1 AND action = 'abandon' AND before ->> 'state' = 'running'`, key) > 0:
				want = append(want, once.Succeeded) // the request may have come too late
			}
			require.Contains(t, want, op.Outcome, "it is either charged or abandoned")
			if op.Succeeded() {
				charged++
			}
		}
	}
	f.drain()
	require.Len(t, f.Charged(), charged)
}

func TestActions_ResolveEveryStuckKind(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	stuck := func(kind string) once.Key {
		key := f.markStuck(f.plan(kind, "invalid"))
		f.Exec(`UPDATE operations SET outcome_unknown = true WHERE op_key = $1`, key)
		return key
	}
	for _, kind := range []string{
		payments.ChargeKind, payments.RefundKind, payments.CaptureKind, payments.VoidKind, payments.ReturnKind,
	} {
		key := stuck(kind)
		f.perform(request(actions.Abandon, key))
		require.Equal(t, once.Pending, f.Op(key).State, "only a worker can end it")
	}
	for _, kind := range []string{receipts.Kind, webhooks.DeliveryKind, webhooks.NoticeKind} {
		key := stuck(kind)
		require.Contains(t, f.describe(actions.Retry, key).Description, "may receive a duplicate")
		f.perform(request(actions.Abandon, key))
	}
	f.perform(request(actions.Abandon, stuck(payments.EventKind)))
}

func TestRefund_NeverExceedsThePayment(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	key := f.paidCharge()
	require.Len(t, race(t, 6, func(int) error { return f.try(refund(key, 1800)) }), 2)
	f.drain()
	require.Equal(t, []int64{1800, 1800}, f.Refunded())
}

func TestCaptureAndVoid_EndAnAuthorizationOnce(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	for name, want := range map[actions.Name]orders.State{actions.Capture: orders.Paid, actions.Void: orders.Canceled} {
		order := f.Authorized()
		key := chargeOf(order)
		require.Equal(t, order.Total, f.describe(name, key).Amount)
		f.perform(request(name, key))
		for _, other := range []actions.Name{actions.Capture, actions.Void, actions.Refund} {
			requireKind(t, apperr.Conflict, f.try(request(other, key)))
		}
		f.drain()
		require.Equal(t, want, f.Order(order).State)
		requireKind(t, apperr.Conflict, f.try(request(name, key)))
	}
}

// https://github.com/polarsource/polar/pull/10728
func TestReturnPayment_ReturnsAnOrphanOnce(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, map[string]int64{"usd": 500})
	endpoints := map[string]string{"automatic": paymentstest.CreateRefund, "manual": paymentstest.CancelIntent}
	for method, endpoint := range endpoints {
		intentID := f.orphan("capture_method=" + method)
		event := f.Receive(stripe.Event{
			Type: "payment_intent.succeeded", PaymentIntent: intentID, Installation: f.Installation.ID,
		})
		require.Equal(t, "$7.77", f.describe(actions.ReturnPayment, event.Key).Amount.String())
		f.Exec(`DELETE FROM operations WHERE op_key = $1`, event.Key) // events are purged eventually
		requestAndApprove := func() error {
			r := request(actions.ReturnPayment, "")
			r.PaymentIntent = intentID
			require.True(t, f.perform(r).AwaitingApproval)
			return f.step(f.approve, r.ID, bob)
		}

		require.NoError(t, requestAndApprove())
		open := opstore.Filter{Kind: payments.ReturnKind, Open: true}
		returns, err := opstore.NewQueries(f.Pool).List(t.Context(), open)
		require.NoError(t, err)
		f.LoseResponse(returns[0].Key, endpoint)
		requireKind(t, apperr.Conflict, requestAndApprove())
		f.Succeed(returns[0].Key)
	}
	require.Empty(t, f.Orphans())
	require.Equal(t, []int64{777}, f.Refunded())
	f.drain()
}

func (f *fixture) orphan(overrides string) string {
	intentID := f.PayInStripe(overrides)
	f.Exec(`
		INSERT INTO unclaimed_intents (provider_ref, amount, currency, created_at, note)
		VALUES ($1, 777, 'usd', now(), 'no order')`, intentID)
	return intentID
}

func TestRecheck_RequestsAStatusCheck(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	intentID := f.Op(f.unknownCharge()).ProviderRef
	event := f.Receive(stripe.Event{Type: "payment_intent.succeeded", PaymentIntent: intentID})
	before := f.Messages(payments.TopicCheck)
	f.perform(request(actions.Recheck, event.Key))
	require.Equal(t, before+1, f.Messages(payments.TopicCheck))
}

// A rollback loses the request as a restore would.
func TestPerform_DerivesKeysFromTheFormToken(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t), t.Context()
	authorized, intentID, delivery := chargeOf(f.Authorized()), f.orphan(""), f.pendingDelivery()
	requireKind(t, apperr.Conflict, f.try(request(actions.Redeliver, delivery)))
	createdBy := func(r actions.Request) any {
		tx, err := f.Pool.Begin(ctx)
		require.NoError(t, err)
		defer tx.Rollback(ctx)
		r.PaymentIntent = intentID
		result, err := f.actions.Perform(ctx, tx, r)
		require.NoError(t, err, r.Name)
		entry, err := audit.Get(ctx, tx, result.AuditID)
		require.NoError(t, err)
		return entry.After["created_operation"]
	}

	for name, key := range map[actions.Name]once.Key{
		actions.Refund: f.paidCharge(), actions.Capture: authorized, actions.Void: authorized,
		actions.ReturnPayment: "", actions.ResendReceipt: f.stuckReceipt(), actions.Redeliver: f.markStuck(delivery),
	} {
		r := request(name, key)
		first := createdBy(r)
		require.Equal(t, first, createdBy(r), name)
		require.NotEqual(t, first, createdBy(request(name, key)), name)
	}
}

func (f *fixture) pendingDelivery() (key once.Key) {
	ctx := f.T.Context()
	f.InTx(func(tx pgx.Tx) error {
		_, err := webhooks.Register(ctx, tx, webhooks.NewGuard(nil), webhooks.Registration{
			ID: f.Installation.DeriveID("we", "1"), Merchant: orders.DefaultMerchant, URL: "https://example.com/hooks",
		})
		return err
	})
	f.pendingCharge()
	f.InTx(func(tx pgx.Tx) error {
		latest, err := outbox.NewQueries(tx).List(ctx, outbox.Filter{Limit: 1})
		require.NoError(f.T, err)
		requests, err := webhooks.Publish(ctx, tx, []outbox.Message{latest[0].Message})
		require.NoError(f.T, err)
		key, _ = requests[0].Key()
		_, err = f.Ops.EnqueueManyTx(ctx, tx, requests...)
		return err
	})
	return key
}

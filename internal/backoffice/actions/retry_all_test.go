package actions_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
)

var stuckCharges = actions.Group{Kind: payments.ChargeKind, Stuck: true}

func (f *fixture) retryAll(g actions.Group, by auth.Actor) error {
	return postgres.InTx(f.T.Context(), f.Pool, func(tx pgx.Tx) error {
		now, err := postgres.Now(f.T.Context(), tx)
		require.NoError(f.T, err)
		_, err = f.actions.RetryAll(f.T.Context(), tx, g, now, by, "the outage is over")
		return err
	})
}

func (f *fixture) set(key once.Key, assignments string) once.Key {
	f.Exec(`UPDATE operations SET `+assignments+` WHERE op_key = $1`, key)
	return key
}

func TestRetryAll_RetriesOnlyRoutineOperations(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, map[string]int64{"usd": 3600})
	routine := f.stuckCharge()
	untouched := map[string]once.Key{
		"abandoned":      f.abandonedCharge(),
		"changed":        f.set(f.stuckCharge(), `updated_at = now() + '1 hour'`),
		"locked":         f.stuckCharge(),
		"needs approval": f.set(f.stuckCharge(), `params = params || '{"amount": 3601}'`),
		"needs consent":  f.set(f.stuckCharge(), `needs_consent = true`),
		"another reason": f.set(f.stuckCharge(), `reason = 'permission_denied'`),
		"another kind":   f.markStuck(f.plan(payments.RefundKind, nil)),
	}
	requireKind(t, apperr.Forbidden, f.retryAll(stuckCharges, vic))

	f.InTx(func(tx pgx.Tx) error {
		_, err := opstore.Lock(t.Context(), tx, untouched["locked"])
		require.NoError(t, err)
		start := time.Now()
		require.NoError(t, f.retryAll(stuckCharges, ada))
		require.Less(t, time.Since(start), 2*time.Second, "it must not wait for the lock")
		return nil
	})
	for name, key := range untouched {
		require.Equal(t, once.Stuck, f.Op(key).State, name)
	}
	require.Equal(t, once.Pending, f.Op(routine).State)
	require.Equal(t, 1, f.audited(`action = 'retry_all' AND after @> '{"retried": 1, "skipped": 5}'`))
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM operation_events WHERE detail ->> 'action' = 'retry'`))
}

func TestRetryAll_GivesNoConsent(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	for reason, kind := range map[once.Reason]string{
		once.ReasonKeyExpired:               payments.ChargeKind,
		once.ReasonStepSkipped:              payments.ChargeKind,
		receipts.ReasonPossiblyDelivered:    receipts.Kind,
		receipts.ReasonMailRetriesExhausted: receipts.Kind,
		payments.ReasonDisputed:             payments.ShipmentKind,
	} {
		key := f.set(f.markStuck(f.plan(kind, nil)),
			`outcome_unknown = true, needs_consent = kind = 'charge', reason = '`+string(reason)+`'`)
		requireKind(t, apperr.Conflict, f.retryAll(actions.Group{Kind: kind, Reason: reason, Stuck: true}, ada))
		require.Equal(t, once.Stuck, f.Op(key).State, reason)
	}
}

func TestRetryAll_MakesLateOperationsDue(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	late, onTime := f.set(f.unknownCharge(), `deadline_at = created_at`), f.unknownCharge()
	g := actions.Group{Kind: payments.ChargeKind, Reason: f.Op(late).Reason}
	require.NoError(t, f.retryAll(g, ada))
	require.Equal(t, once.Pending, f.Op(late).State)
	require.Equal(t, once.Waiting, f.Op(onTime).State)
	requireKind(t, apperr.Conflict, f.retryAll(g, ada))
	require.False(t, actions.Group{Kind: g.Kind}.AllowsRetryAll(), "an operation that never waited is already due")
}

func TestDescribeRetryAll_CountsOnlyRoutineOperations(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	const late = `state = 'waiting', due_at = now(), deadline_at = created_at, `
	for _, test := range []struct {
		kind, change string
		routine      bool
	}{
		{receipts.Kind, `reason = 'rejected'`, true},
		{receipts.Kind, late + `reason = 'timeout', outcome_unknown = true`, true},
		{payments.RefundKind, `reason = 'server_error', outcome_unknown = true`, true},
		{payments.RefundKind, `reason = 'key_expired', needs_consent = true`, false},
		{payments.RefundKind, `reason = 'transaction_ended'`, false},
	} {
		op := f.Op(f.set(f.markStuck(f.plan(test.kind, nil)), test.change))
		g := actions.Group{Kind: op.Kind, Reason: op.Reason, Stuck: op.State == once.Stuck}
		shown, err := f.actions.DescribeRetryAll(t.Context(), g, op.UpdatedAt.Add(time.Second), ada)
		require.NoError(t, err)
		if test.routine {
			require.Contains(t, shown.Description, "Runs 1 operation", test.change)
			require.Empty(t, shown.Unavailable+shown.Warning, test.change)
		} else {
			require.Contains(t, shown.Warning, "skips 1 operation", test.change)
			require.NotEmpty(t, shown.Unavailable, test.change)
		}
	}
}

func TestRetryAll_SkipsARefundThatMayHaveBeenRepeatedInStripe(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	order := f.Paid()
	repeated := f.markStuck(f.RequestRefund(order, "rfd_1", 1000))
	routine := f.markStuck(f.RequestRefund(f.Paid(), "rfd_2", 1000))
	f.RefundInStripe(f.IntentID(order), 1000)
	f.sync(f.IntentID(order))

	require.NoError(t, f.retryAll(actions.Group{Kind: payments.RefundKind, Stuck: true}, ada))
	require.Equal(t, once.Stuck, f.Op(repeated).State)
	require.Equal(t, once.Pending, f.Op(routine).State)
}

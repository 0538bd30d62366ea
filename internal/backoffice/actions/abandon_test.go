package actions_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/platform/apperr"
)

// abandonedCharge is stuck with an unfinished request to abandon it.
func (f *fixture) abandonedCharge() once.Key {
	key := f.stuckCharge()
	f.perform(request(actions.Abandon, key))
	return f.markStuck(key)
}

func TestRetry_WithdrawsARequestToAbandon(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, map[string]int64{"usd": 500})
	key := f.abandonedCharge()
	require.EqualValues(t, 3600, f.describe(actions.Retry, key).Amount.Amount)

	r := request(actions.Retry, key)
	r.Confirmed = false // as on a form that was opened before the request
	requireKind(t, apperr.Invalid, f.try(r))
	r.Confirmed = true
	require.True(t, f.perform(r).AwaitingApproval)
	require.True(t, f.Op(key).CancelRequested)

	require.NoError(t, f.step(f.approve, r.ID, bob))
	require.False(t, f.Succeed(key).CancelRequested)
	require.Equal(t, []int64{3600}, f.Charged())
}

func TestOtherActions_KeepARequestToAbandon(t *testing.T) {
	t.Parallel()
	for name, act := range map[string]func(*fixture, once.Key){
		"abandon":      func(f *fixture, key once.Key) { f.perform(request(actions.Abandon, key)) },
		"check status": func(f *fixture, key once.Key) { f.perform(request(actions.CheckStatus, key)) },
		"release lease": func(f *fixture, key once.Key) {
			f.claim(key)
			f.expireLeases()
			f.perform(request(actions.ReleaseLease, key))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			key := f.abandonedCharge()
			act(f, key)
			require.Equal(t, once.Pending, f.Op(key).State)
			require.Equal(t, once.Canceled, f.Run(key).Outcome)
			require.Empty(t, f.Charged())
		})
	}
}

func TestAbandon_AppliesToARunningPayment(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	key := f.claim(f.pendingCharge()).Key
	f.perform(request(actions.Abandon, key))
	require.Equal(t, once.Running, f.Op(key).State, "the lease is left to its holder")
	requireKind(t, apperr.Conflict, f.try(request(actions.Abandon, key)))
	requireKind(t, apperr.Conflict, f.try(request(actions.Abandon, f.claim(f.stuckReceipt()).Key)))

	f.expireLeases()
	require.Equal(t, once.Canceled, f.Run(key).Outcome)
}

func TestRetry_ExplainsARefusal(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	for change, explanation := range map[string]string{
		`reason = 'unknown_params'`:                           "lacks a field",
		`reason = 'scheduled', created_at = now() + '1 hour'`: once.ErrNotDue.Error(),
	} {
		key := f.pendingCharge()
		f.Exec(`UPDATE operations SET state = 'waiting', due_at = now() + '1 hour', `+change+` WHERE op_key = $1`, key)
		err := f.try(request(actions.Retry, key))
		requireKind(t, apperr.Conflict, err)
		require.ErrorContains(t, err, explanation)
	}
}

func (f *fixture) unconfirmedRefund() once.Key {
	key := f.RequestRefund(f.Paid(), "rfd_1", 500)
	f.Fault("rate_limit", paymentstest.CreateRefund, 1)
	f.Run(key)
	f.Advance(72 * time.Hour)
	require.Equal(f.T, payments.ReasonRefundUnconfirmed, f.Run(key).Reason)
	return key
}

// consenting opens an action's form and ticks the statement.
func (f *fixture) consenting(name actions.Name, key once.Key) actions.Request {
	r := request(name, key)
	r.Consent = f.describe(name, key).Consent
	return r
}

func TestConsent_IsRequiredStoredAndCoversOnlyWhatWasSeen(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, map[string]int64{"usd": 100})
	key := f.unconfirmedRefund()
	requireKind(t, apperr.Invalid, f.try(request(actions.Retry, key)))

	submit := func(r actions.Request) string {
		require.True(t, f.perform(r).AwaitingApproval)
		return r.ID
	}
	refused := func(id, reason string) {
		require.True(t, f.isOutdated(id))
		before, err := f.Op(key), f.step(f.approve, id, bob)
		requireKind(t, apperr.Conflict, err)
		require.ErrorContains(t, err, reason)
		require.ErrorContains(t, err, "Reject this request")
		require.Equal(t, before, f.Op(key))
	}
	form := f.consenting(actions.Retry, key)
	f.Advance(11 * time.Hour)
	late := submit(form)
	f.Advance(10 * time.Hour)
	refused(late, "expired")
	requireConflict(t, "expired", f.try(form))

	stale := submit(f.consenting(actions.Retry, key))
	f.Run(key)
	refused(stale, "has run or changed")

	old := submit(f.consenting(actions.Retry, key))
	fence := fmt.Sprint(f.Op(key).Fence)
	f.Exec(`UPDATE approval_requests SET consent = $1 WHERE id = $2`, fence, old) // as in 0.3.0
	refused(old, "earlier release")

	require.NoError(t, f.step(f.approve, submit(f.consenting(actions.Retry, key)), bob))
	f.drain()
	require.Equal(t, []int64{500}, f.Refunded())
	require.Equal(t, 1, f.audited(`actor_id = 'usr_ada' AND after ->> 'consent' = $1`, actions.ConsentStatement))
	const statement = `{"action": "consent", "by": "Ada"}`
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM operation_events WHERE detail @> $1`, statement))
}

func TestConsent_FromBeforeARestoreExpires(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	key := f.unconfirmedRefund()
	restore := f.Backup()
	retry, abandon := f.consenting(actions.Retry, key), f.consenting(actions.Abandon, key)
	f.perform(retry)
	f.Fault("rate_limit", paymentstest.CreateRefund, 1)
	f.Run(key)
	restore()
	f.Advance(25 * time.Hour)

	before := f.Op(key)
	for _, form := range []actions.Request{retry, abandon} {
		err := f.try(form)
		requireKind(t, apperr.Conflict, err)
		require.ErrorContains(t, err, "expired")
		require.NotContains(t, err.Error(), "Reject", "nothing awaits approval")
	}
	require.Equal(t, before, f.Op(key))
}

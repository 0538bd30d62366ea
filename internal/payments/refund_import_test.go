package payments_test

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
)

// refundNaming creates a refund in Stripe whose metadata names an operation and a refund ID, and returns Stripe's ID.
func refundNaming(f *pt.Fixture, intent string, amount int64, key once.Key, id string) string {
	var refund struct{ ID string }
	f.API(http.MethodPost, "/v1/refunds", url.Values{
		"payment_intent": {intent}, "amount": {fmt.Sprint(amount)},
		"metadata[operation]": {string(key)}, "metadata[refund_id]": {id},
	}, &refund)
	return refund.ID
}

func recordedRefund(f *pt.Fixture, id string) payments.Refund {
	f.T.Helper()
	refund, err := payments.FindRefund(f.T.Context(), f.Pool, id)
	require.NoError(f.T, err)
	return refund
}

// statementHook is a pgx.QueryTracer that calls fn once, after the first statement that matches pattern.
type statementHook struct {
	pattern *regexp.Regexp
	fn      func()
	called  atomic.Bool
}

func (h *statementHook) TraceQueryStart(ctx context.Context, _ *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	return context.WithValue(ctx, h, h.pattern.MatchString(q.SQL))
}

func (h *statementHook) TraceQueryEnd(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryEndData) {
	if matches, _ := ctx.Value(h).(bool); matches && !h.called.Swap(true) {
		h.fn()
	}
}

// afterNextStatement calls fn after the service's next SQL statement that matches a pattern, ignoring case.
// It returns the service's new pool.
func afterNextStatement(f *pt.Fixture, pattern string, fn func()) *pgxpool.Pool {
	hook, config := &statementHook{pattern: regexp.MustCompile("(?i)" + pattern), fn: fn}, f.Pool.Config()
	config.ConnConfig.Tracer = hook
	pool, err := pgxpool.NewWithConfig(f.T.Context(), config)
	require.NoError(f.T, err)
	f.T.Cleanup(func() {
		pool.Close()
		assert.True(f.T, hook.called.Load(), "no statement matched %s", pattern)
	})
	*f.Service = *payments.NewService(payments.Config{
		Pool: pool, Ops: f.Ops, Orders: f.Orders, Gateway: f.Gateway, Log: f.Log,
	})
	return pool
}

func TestSyncIntent_ImportsARefundWithCopiedMetadata(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	intent := f.IntentID(order)
	done := f.Succeed(f.RequestRefund(order, "rfd_done", 100)).Key
	unsent := f.RequestRefund(f.Paid(), "rfd_unsent", 100)
	notARefund := payments.InitialChargeKey(order.PublicID, 1)

	for _, tc := range []struct {
		name    string
		key     once.Key
		id      string
		reviews int
	}{
		{"only a refund ID", "", "rfd_unknown", 0},
		{"like the return of an orphan", notARefund, "", 0},
		{"an unknown request", notARefund, "rfd_unknown", 1},
		{"a finished request", done, "rfd_done", 1},
		{"only the key of a finished request", done, "", 1},
		{"another order's unfinished request", unsent, "rfd_unsent", 1},
	} {
		before, id := len(f.Reviews()), refundNaming(f, intent, 100, tc.key, tc.id)
		require.NoError(t, f.Service.SyncIntent(t.Context(), intent), tc.name)
		require.Len(t, f.Reviews(), before+tc.reviews, tc.name)
		require.Equal(t, payments.StateSucceeded, recordedRefund(f, id).State, tc.name)
	}
	require.Equal(t, once.Pending, f.Op(unsent).State)
}

func TestSyncIntent_OverlappingSyncsRecordARefundOnce(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, other := f.Paid(), f.Paid()
	intent := f.IntentID(order)
	sync := func() { require.NoError(t, f.Service.SyncIntent(t.Context(), intent)) }
	restore := f.Backup()
	erased := f.Succeed(f.RequestRefund(order, "rfd_1", 500))

	restore()
	afterNextStatement(f, "BEGIN", sync)
	sync()
	f.Succeed(erased.Key)
	require.Equal(t, 500, f.Count(`SELECT sum(amount) FROM refunds`))
	require.Empty(t, f.Reviews(), "a recovered request is not a duplicate")

	// Another order has taken the ID, so the refund is imported like one that was made in Stripe.
	restore()
	f.RequestRefund(other, "rfd_1", 100)
	afterNextStatement(f, "BEGIN", sync)
	sync()
	require.Equal(t, order.ID, recordedRefund(f, erased.ProviderRef).OrderID)
	require.Equal(t, 1, f.Messages(payments.TopicRefunded))
}

func TestRefund_WithAnotherAmountEndsOnlyAfterItsOutcome(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, intent := playStory(f, pt.Visa, "")
	mismatch := func(id string) (once.Key, string) {
		key := f.RequestRefund(order, id, 1000)
		ref := refundNaming(f, intent, 700, key, id)
		require.Equal(t, payments.ReasonAmountMismatch, f.Run(key).Reason)
		require.Equal(t, payments.FindingMismatch, refundFinding(f, ref))
		require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
		require.Equal(t, once.Stuck, f.Op(key).State)
		require.Len(t, f.Reviews(), 1)
		return key, ref
	}

	key, ref := mismatch("rfd_1")
	f.SetRefundStatus(ref, "pending", "")
	require.Equal(t, once.Stuck, f.Abandon(key).State)
	f.SetRefundStatus(ref, "succeeded", "")
	require.True(t, f.Abandon(key).Succeeded())
	require.EqualValues(t, 700, recordedRefund(f, "rfd_1").Amount.Amount)
	require.Zero(t, f.Exceptions())

	key, ref = mismatch("rfd_2")
	f.SetRefundStatus(ref, "failed", "declined")
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	require.Equal(t, once.Failed, f.Op(key).Outcome)
	require.Equal(t, "declined", recordedRefund(f, "rfd_2").FailureCode)
	require.Equal(t, payments.Exceptions{OwedRefunds: 1}, f.Exceptions())
}

func TestSyncIntent_ImportsARefundThatNamesARequestForAnotherPayment(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	key := f.RequestRefund(order, "rfd_1", 500)
	tip := f.Succeed(f.RequestCharge(order, "pay_tip", payments.Tip, 500)).ProviderRef
	id := refundNaming(f, tip, 500, key, "rfd_1")

	require.NoError(t, f.Service.SyncIntent(t.Context(), tip))
	require.NotEqual(t, id, f.Succeed(key).ProviderRef)
	require.Equal(t, "pay_tip", recordedRefund(f, id).Payment)
	require.Len(t, f.Reviews(), 1)
}

// No event is delivered, as without webhooks.
func TestRefund_SyncsAfterARefusalThatSuggestsAnUnrecordedRefund(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	for code, inStripe := range map[string]int64{
		"charge_already_refunded": 3600, "invalid_amount": 2000, "earlier_refund_failed": 500,
	} {
		order, charge := f.Place("pm_card_refundFail") // its refunds succeed until the clock moves
		f.Succeed(charge)
		remote := f.RefundInStripe(f.IntentID(order), inStripe)
		if code == "earlier_refund_failed" {
			f.SetRefundStatus(remote, "failed", "expired_or_canceled_card")
		}
		f.Run(f.RequestRefund(order, "rfd_"+code, 2000))
		require.Equal(t, code, recordedRefund(f, "rfd_"+code).FailureCode)
		f.RunSyncs()
		require.Equal(t, inStripe, recordedRefund(f, remote).Amount.Amount)
		if inStripe == 3600 {
			payment := recordedRefund(f, remote).PaymentID
			require.Zero(t, f.Count(`SELECT count(*) FROM debts WHERE payment_id = $1`, payment))
		}
	}
}

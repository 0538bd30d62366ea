package actions_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/platform/apperr"
)

// owed returns a paid order with a failed refund of amount, and its PaymentIntent.
func (f *fixture) owed(amount int64) (orders.Order, string) {
	order := f.Paid()
	f.loseRefund(order, amount)
	return order, f.IntentID(order)
}

// loseRefund makes a refund that succeeds and later fails.
func (f *fixture) loseRefund(order orders.Order, amount int64) {
	op := f.Succeed(f.RequestRefund(order, "rfd_"+orders.NewToken(), amount))
	f.SetRefundStatus(op.ProviderRef, "failed", "expired_or_canceled_card")
	f.sync(f.IntentID(order))
}

func (f *fixture) sync(intent string) {
	f.T.Helper()
	require.NoError(f.T, f.Service.SyncIntent(f.T.Context(), intent))
}

func (f *fixture) describeSettle(intent string) actions.Action {
	action, _, err := f.actions.DescribeSettle(f.T.Context(), intent, ada)
	require.NoError(f.T, err)
	return action
}

// settleForm opens and fills in the form of MarkSettled.
func (f *fixture) settleForm(intent string, repaid int64) actions.Request {
	r := request(actions.MarkSettled, "")
	r.Settlement = actions.SettlementParams{PaymentIntent: intent, Repaid: repaid}
	r.Version = f.describeSettle(intent).Version
	return r
}

// undoForm opens and fills in the form that undoes the latest settlement.
func (f *fixture) undoForm() (actions.Action, actions.Request) {
	latest, err := payments.Settlements(f.T.Context(), f.Pool, payments.ListFilter{Limit: 1})
	require.NoError(f.T, err)
	require.NotEmpty(f.T, latest)
	action, err := f.actions.DescribeUndo(f.T.Context(), latest[0], ada)
	require.NoError(f.T, err)
	r := request(actions.UndoSettlement, "")
	r.Settlement.ID, r.Version = latest[0].ID, action.Version
	return action, r
}

func TestSettle_EndsADebtOnceUntilItIsUndone(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	order, intent := f.owed(900)
	shown := f.describeSettle(intent)
	require.Contains(t, shown.Description, "is owed $9.00")
	require.Empty(t, shown.Warning)
	require.Zero(t, shown.ApprovalThreshold)

	settle := f.settleForm(intent, 800)
	settle.Actor = vic
	requireKind(t, apperr.Forbidden, f.try(settle))
	settle.Actor = ada
	f.perform(settle)
	require.Empty(t, f.Debts())
	requireConflict(t, "Nothing is owed", f.try(settle))
	require.Contains(t, f.describeSettle(intent).Unavailable, "Nothing is owed")
	require.Contains(t, f.describe(actions.Refund, chargeOf(order)).Warning, "A repayment of $8.00")

	shown, undo := f.undoForm()
	require.Contains(t, shown.Warning, "$8.00 recorded as repaid becomes refundable")
	byViewer, beforeRestore := undo, undo
	byViewer.Actor, beforeRestore.Version = vic, "1"
	requireKind(t, apperr.Forbidden, f.try(byViewer))
	requireConflict(t, "changed since this form was opened", f.try(beforeRestore))
	f.perform(undo)
	requireConflict(t, "already been undone", f.try(undo))
	requireConflict(t, "changed since this form was opened", f.try(settle))
	require.Len(t, f.Debts(), 1)
	require.Equal(t, 2, f.audited(`subject_id = $1 AND after @> '{"amount": 900, "repaid": 800}'`, order.SubjectID()))
}

func TestSettle_CountsEarlierRepaymentsTowardApproval(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	order, intent := f.owed(600)
	require.False(t, f.perform(f.settleForm(intent, 600)).AwaitingApproval)
	shown, _ := f.undoForm()
	require.False(t, shown.RequiresApproval, "the repayment counts once")

	f.loseRefund(order, 500)
	shown = f.describeSettle(intent)
	require.True(t, shown.RequiresApproval)
	require.Zero(t, shown.ApprovalThreshold)
	require.Contains(t, shown.Warning, "A repayment of $6.00")
	settle := f.submit(f.settleForm(intent, 100))
	require.Contains(t, settle.SettlementEffect(), "a repayment of $1.00")
	require.Len(t, f.Debts(), 1)
	require.NoError(t, f.step(f.approve, settle.ID, bob))

	_, form := f.undoForm()
	undo := f.submit(form)
	require.Contains(t, undo.SettlementEffect(), "Withdraws the settlement")
	require.Empty(t, f.Debts())
	require.NoError(t, f.step(f.approve, undo.ID, bob))
	require.Len(t, f.Debts(), 1)

	require.Equal(t, 2, f.audited(`action ~ '^request' AND after @> '{"amount": 500, "repaid": 100}'`))
	require.Equal(t, 2, f.audited(`actor_name = 'Ada' AND after ->> 'approved_by' = 'Bob'`))
}

func TestSettle_ApprovalCoversARepaymentAboveTheDebtAsItWasRequested(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	_, intent := f.owed(600)
	require.EqualValues(t, 1000, f.describeSettle(intent).ApprovalThreshold.Amount)
	requireKind(t, apperr.Invalid, f.try(f.settleForm(intent, 3601)))
	settle := f.submit(f.settleForm(intent, 1001))
	require.EqualValues(t, 1001, settle.Amount)

	f.RefundInStripe(intent, 100)
	f.sync(intent)
	requireConflict(t, "changed since this request", f.step(f.approve, settle.ID, bob))
	require.Len(t, f.Debts(), 1)
}

func TestSettle_RequestHoldsOffOtherActionsUntilItIsDecided(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	order, intent := f.owed(1100)
	orphan := f.PayInStripe("amount=1100")
	f.sync(orphan)

	rivals := map[string]actions.Request{intent: refund(chargeOf(order), 1100), orphan: returnOf(orphan)}
	var pending []actions.Approval
	for id, rival := range rivals {
		form := f.settleForm(id, 1100)
		f.submit(rival)
		requireConflict(t, "Ada has requested “"+rival.Name.Label(), f.try(form))
		require.NoError(t, f.step(f.actions.Reject, rival.ID, bob))
		pending = append(pending, f.submit(form))
		requireConflict(t, "Ada has requested “Mark as settled”", f.try(f.settleForm(id, 1100)))
	}

	held := []actions.Request{refund(chargeOf(order), 100), request(actions.Ship, chargeOf(order)), returnOf(orphan)}
	for _, r := range held {
		requireConflict(t, "Approve or reject that request first", f.try(r))
	}
	f.Advance(25 * time.Hour)
	for _, r := range held {
		requireConflict(t, "that has expired", f.try(r))
	}

	// The API and the CLI call these directly.
	_, _, err := paymentstest.Submit(f.Fixture, payments.RequestShipment, payments.ShipmentRequest{OrderID: order.ID})
	requireConflict(t, "awaits approval", err)
	_, _, err = paymentstest.Submit(f.Fixture, payments.RequestRefund,
		payments.RefundRequest{ID: "rfd_1", OrderID: order.ID, Actor: "api", Reason: "again"})
	requireConflict(t, "awaits approval", err)

	for _, a := range pending {
		require.NoError(t, f.step(f.actions.Reject, a.ID, bob))
	}
	for _, r := range held {
		f.perform(r)
	}
}

func TestUndo_WarnsOfALaterRefundOfTheSamePayment(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	order, intent := f.owed(900)
	f.perform(f.settleForm(intent, 0))
	tip := f.Succeed(f.RequestCharge(order, "pay_1", payments.Tip, 500)).Key
	f.perform(refund(tip, 100))
	shown, _ := f.undoForm()
	require.Empty(t, shown.Warning)

	refunded := f.Succeed(f.created(f.perform(refund(chargeOf(order), 500))))
	shown, _ = f.undoForm()
	require.Contains(t, shown.Warning, "refunded since")

	f.Exec(`
		INSERT INTO payment_reviews (provider_ref, order_id, op_key, expected, expected_currency,
			received, received_currency, note)
		VALUES ('re_1', $1, $2, 0, 'usd', 500, 'usd', 'duplicate')`, order.ID, refunded.Key)
	f.perform(f.settleForm(intent, 0))
	f.perform(refund(chargeOf(order), 100))
	shown, _ = f.undoForm()
	require.Empty(t, shown.Warning, "the settlement of a review has ended no debt")
}

func TestRefund_RefusesADebtThatIsRepaidWhileItWaitsForThePayment(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	order, intent := f.owed(900)
	shown := f.describe(actions.Refund, chargeOf(order))
	require.EqualValues(t, 900, shown.Suggested.Amount)
	reissue, settle := refund(chargeOf(order), 900), f.settleForm(intent, 900)
	reissue.Version = shown.Version

	reissued := make(chan error, 1)
	f.InTx(func(tx pgx.Tx) error {
		_, err := f.actions.Settle(t.Context(), tx, settle)
		require.NoError(t, err)
		go func() { reissued <- f.try(reissue) }()
		f.awaitLockWaiter()
		return nil
	})
	requireConflict(t, "changed since this form was opened", <-reissued)
}

func TestRefund_SuggestsOnlyTheDebtThatAwaitsNoApproval(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	order, _ := f.owed(2400)
	f.submit(refund(chargeOf(order), 1200))
	shown := f.describe(actions.Refund, chargeOf(order))
	require.Contains(t, shown.Description, "Another $12.00 is awaiting approval")
	require.EqualValues(t, 1200, shown.Suggested.Amount)
}

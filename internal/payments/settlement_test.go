package payments_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/platform/alerts"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
)

func TestUndoSettlement_GoesFromNewestToOldest(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, intent := playStory(f, pt.Visa, "refund:10 fail repay:10 refund:5 fail repay:5")
	list := func(filter payments.ListFilter) []payments.Settlement {
		filter.Limit = 10
		all, err := payments.Settlements(t.Context(), f.Pool, filter)
		require.NoError(t, err)
		return all
	}
	all := list(payments.ListFilter{OrderID: order.ID})
	require.Len(t, all, 2)
	require.Equal(t, all[1:], list(payments.ListFilter{After: all[0].ID}))
	require.Empty(t, list(payments.ListFilter{OrderID: order.ID + 1}))

	require.Equal(t, apperr.NotFound, apperr.KindOf(undo(f, payments.Settlement{ID: all[0].ID + 1})))
	require.ErrorContains(t, undo(f, all[1]), "later settlement")
	require.NoError(t, undo(f, all[0]))
	require.EqualValues(t, 500, owedOn(f, intent))
	require.Contains(t, f.Debts()[0].Advice(), "A repayment of $10.00")
	require.NoError(t, undo(f, all[1]))
	require.Zero(t, f.Count(`SELECT repaid FROM payments`))
}

func TestSettle_ExcludesOtherChangesToThePayment(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, intent := playStory(f, pt.Visa, "unheard:10 fail")
	requireNotSettled(f, intent, -1, "invalid")
	requireLockedBySettling(f, intent, "payments", "orders")

	shown, err := payments.FindUnsettled(t.Context(), f.Pool, intent)
	require.NoError(t, err)
	f.RefundInStripe(intent, 400)
	f.Notify("refund.created", intent)
	f.InTx(func(tx pgx.Tx) error {
		_, err := payments.Settle(t.Context(), tx, payments.SettleRequest{
			PaymentIntent: intent, Version: shown.Version, Repaid: 1000, Note: "bank transfer", Actor: "ada",
		})
		require.ErrorContains(t, err, "has changed")
		return nil
	})

	f.Exec(`
		INSERT INTO approval_requests (id, action, op_key, subject_type, subject_id, amount, currency, reason,
			requested_by, requested_name, settlement)
		VALUES ('act_1', 'mark_as_settled', '', 'order', $1, 600, 'usd', 'bank transfer',
			'usr_1', 'Ada', jsonb_build_object('payment_intent', $2::text))`, order.SubjectID(), intent)
	require.ErrorContains(t, tryRefund(f, order, "rfd_1", 600), "awaits approval")
	require.ErrorContains(t, tryShip(f, order), "awaits approval")
}

// requireLockedBySettling checks that LockUnsettled locks every row of the tables.
func requireLockedBySettling(f *pt.Fixture, intent string, tables ...string) {
	f.T.Helper()
	f.InTx(func(tx pgx.Tx) error {
		_, err := payments.LockUnsettled(f.T.Context(), tx, intent)
		for _, table := range tables {
			assert.Zero(f.T, f.Count(`SELECT count(*) FROM (SELECT FROM `+table+` FOR UPDATE SKIP LOCKED) free`), table)
		}
		return err
	})
}

func requireUnpayableBecause(f *pt.Fixture, order orders.Order, why string) {
	f.T.Helper()
	payability, err := payments.CheckPayable(f.T.Context(), f.Pool, order.ID)
	require.NoError(f.T, err)
	require.NotNil(f.T, payability.Refusal)
	require.Contains(f.T, payability.Refusal.Message, why)
}

func TestSettle_EndsAChargeWithAWrongAmount(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, key := f.Place(pt.Visa)
	received := money.Money{Amount: 3610, Currency: "usd"}
	intent := chargeWrongAmount(f, key, received)
	requireNotSettled(f, "pi_unknown", 0, "Nothing is owed")
	requireNotSettled(f, intent, 0, "not known to hold")
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	requireLockedBySettling(f, intent, "unclaimed_intents", "orders")

	s := settle(f, intent, 10)
	require.Equal(t, received, s.Owed)
	require.Equal(t, order.ID, s.OrderID)
	requireNotSettled(f, intent, 10, "Nothing is owed")
	require.ErrorContains(t, undo(f, s), "charged twice", "the charge may be ending")
	f.RunSyncs()
	require.Equal(t, once.Canceled, f.Op(key).Outcome)
	require.ErrorContains(t, undo(f, s), "charged twice")
	requireUnpayableBecause(f, order, "has been settled")
	require.Zero(t, f.Exceptions())
}

func TestUndoSettlement_ReopensAnOrphanWhoseChargeHadEnded(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, key := f.Place(pt.Visa)
	intent := chargeWrongAmount(f, key, money.Money{Amount: 3610, Currency: "usd"})
	refund := f.RefundInStripe(intent, 3610)
	require.Equal(t, once.Canceled, f.Retry(key).Outcome)
	f.SetRefundStatus(refund, "failed", "declined")
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))

	require.NoError(t, undo(f, settle(f, intent, 3610)))
	require.Len(t, f.Orphans(), 1)
	requireUnpayableBecause(f, order, "still holds")
}

func TestSettle_WaitsForAChargeThatMayTakeTheOrphan(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	intent := losePaidOrder(f)
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	returning, err := requestReturn(f, intent, "act_1")
	require.NoError(t, err)
	_, key := placeLostOrder(f)
	require.Equal(t, once.Waiting, f.Run(key).State)
	f.Abandon(returning)
	requireNotSettled(f, intent, 3600, "may take this payment")

	// A charge that is stuck on a wrong amount allows only its own PaymentIntent to be settled.
	order, key := f.Place(pt.Visa)
	chargeWrongAmount(f, key, money.Money{Amount: 3610, Currency: "usd"})
	f.Exec(`UPDATE unclaimed_intents SET payment = $1, order_public_id = $1`, order.PublicID)
	requireNotSettled(f, intent, 3600, "may take this payment")
}

func TestSettle_WarnsWhenAPaymentsMoneyMayHaveGoneBackTwice(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	_, intent := playStory(f, pt.Visa, "unheard:10 fail repay:10 unheard:7 fail")
	warned := func() bool {
		_, raised, err := alerts.Dismiss(t.Context(), f.Pool, "settled_payment_changed")
		require.NoError(t, err)
		return raised
	}
	require.False(t, warned(), "a failed refund has moved no money")
	for _, step := range []struct {
		status, refusal string
		warns           bool
	}{
		{"warning_needs_response", "open inquiry", true},
		{"warning_under_review", "open inquiry", false},
		{"needs_response", "is disputed", true},
		{"under_review", "is disputed", false},
		{"lost", "is disputed", true},
	} {
		f.SetDispute(intent, step.status, 0)
		require.NoError(t, f.Service.SyncDispute(t.Context(), payments.SyncRequest{PaymentIntent: intent}))
		require.Equal(t, step.warns, warned(), step.status)
		require.ErrorContains(t, payments.Disputes{{State: step.status}}.CheckShipment(), step.refusal)
	}
}

func TestOrphanPayment_AdvisesRepayingOnlyAfterAFailedRefund(t *testing.T) {
	t.Parallel()
	require.Contains(t, payments.OrphanPayment{FailureCode: "declined"}.Advice(), "repay the customer another way")
	for _, orphan := range []payments.OrphanPayment{
		{}, {FailureCode: "canceled"}, {FailureCode: "declined", Contested: money.Money{Amount: 100}},
	} {
		require.Empty(t, orphan.Advice(), "%+v", orphan)
	}
}

func TestSettle_RepaysOnlyWhatAChargebackHasLeftOfAnOrphan(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	intent := f.PayInStripe("amount=1000")
	for _, step := range []struct {
		status string
		left   int64
	}{{"warning_needs_response", 1000}, {"needs_response", 700}, {"lost", 700}} {
		f.SetDispute(intent, step.status, 300)
		require.NoError(t, f.Service.SyncDispute(t.Context(), payments.SyncRequest{PaymentIntent: intent}))
		unsettled, err := payments.FindUnsettled(t.Context(), f.Pool, intent)
		require.NoError(t, err)
		require.Equal(t, step.left, unsettled.MaxRepaid.Amount, step.status)
	}
}

func TestAdvice_SaysToArrangeThenSettleThenPay(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"declined", "charge_not_refundable", "charge_disputed", "unknown"} {
		require.Regexp(t, "agree.*Mark as settled.*approval.*Then pay", payments.Debt{FailureCode: code}.Advice(), code)
	}
}

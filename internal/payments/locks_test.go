package payments_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/platform/postgres"
)

// A txStep is the body of a transaction.
type txStep = func(pgx.Tx) error

// requesting returns a step that calls a function such as payments.RequestRefund.
func requesting[R, T any](
	f *pt.Fixture, request func(context.Context, pgx.Tx, *once.Client, R) (T, bool, error), r R,
) txStep {
	return func(tx pgx.Tx) error { return requestError(request(f.T.Context(), tx, f.Ops, r)) }
}

func refunding(f *pt.Fixture, order orders.Order, id string, amount int64) txStep {
	return requesting(f, payments.RequestRefund,
		payments.RefundRequest{ID: id, OrderID: order.ID, Amount: amount, Reason: "damaged", Actor: "ada"})
}

func capturing(f *pt.Fixture, order orders.Order) txStep {
	return requesting(f, payments.RequestCapture,
		payments.CaptureRequest{ID: "cap_1", OrderID: order.ID, Reason: "shipped", Actor: "ada"})
}

func charging(f *pt.Fixture, order orders.Order, id string, amount int64) txStep {
	return requesting(f, payments.RequestAdditionalCharge, payments.ChargeRequest{
		ID: id, OrderID: order.ID, Purpose: payments.Partial, Amount: amount, Actor: "ada",
		Method: payments.Method{PaymentMethod: pt.Visa},
	})
}

// retrying places an order that is declined, and returns a step that tries another card.
func retrying(f *pt.Fixture) (orders.Order, txStep) {
	order, key := f.Place(pt.Declined)
	f.Run(key)
	return order, func(tx pgx.Tx) error {
		method := payments.Method{PaymentMethod: pt.Visa}
		started, err := payments.RequestRetry(f.T.Context(), tx, f.Ops, f.Orders, order, 1, method)
		return requestError(order, err == nil && !started, err)
	}
}

func settling(f *pt.Fixture, intent string, repaid int64) txStep {
	shown, err := payments.FindUnsettled(f.T.Context(), f.Pool, intent)
	require.NoError(f.T, err)
	return func(tx pgx.Tx) error {
		_, err := payments.Settle(f.T.Context(), tx, payments.SettleRequest{
			PaymentIntent: intent, Version: shown.Version, Repaid: repaid, Note: "bank transfer", Actor: "ada",
		})
		return err
	}
}

// undoing returns a step that undoes the latest settlement.
func undoing(f *pt.Fixture) txStep {
	id := int64(f.Count(`SELECT max(id) FROM settlements`))
	return func(tx pgx.Tx) error { _, err := payments.UndoSettlement(f.T.Context(), tx, id, "ada"); return err }
}

func returning(f *pt.Fixture, intent string) txStep {
	return func(tx pgx.Tx) error {
		_, err := payments.RequestReturn(f.T.Context(), tx, f.Ops, intent, "act_1")
		return err
	}
}

// locking returns a step that locks every row of a table.
func locking(f *pt.Fixture, table string) txStep {
	return func(tx pgx.Tx) error {
		_, err := tx.Exec(f.T.Context(), `SELECT FROM `+table+` FOR UPDATE`)
		return err
	}
}

func running(f *pt.Fixture, key once.Key) func() error {
	return func() error { _, err := f.Ops.Run(f.T.Context(), key, &once.RunOptions{Early: true}); return err }
}

func syncing(f *pt.Fixture, intent string) func() error {
	return func() error { return f.Service.SyncIntent(f.T.Context(), intent) }
}

// overlap is dbtest.Overlap for functions that must succeed.
func overlap(f *pt.Fixture, first txStep, others ...func() error) {
	f.T.Helper()
	for _, err := range dbtest.Overlap(f.T, f.Pool, first, others...) {
		require.NoError(f.T, err)
	}
}

// startUntil starts fn, and pauses it after the first statement that matches a pattern; see afterNextStatement.
// resume lets fn finish, and returns its error.
func startUntil(f *pt.Fixture, pattern string, fn func(*pgxpool.Pool) error) (resume func() error) {
	paused, result := make(chan struct{}), make(chan error, 1)
	resumed, cancel := context.WithCancel(f.T.Context())
	pool := afterNextStatement(f, pattern, func() { close(paused); <-resumed.Done() })
	go func() { result <- fn(pool) }()
	select {
	case <-paused:
	case err := <-result:
		f.T.Fatalf("returned %v without a pause", err)
	}
	return func() error { cancel(); return <-result }
}

func TestRequests_SeeARequestThatHasNotCommitted(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	twice := func(step txStep) (first, second txStep) { return step, step }
	for _, tc := range []struct {
		name, refusal string
		steps         func() (first, second txStep)
	}{
		{"another refund", "Only $16.00 is left", func() (_, _ txStep) {
			order := f.Paid()
			return refunding(f, order, "rfd_1", 2000), refunding(f, order, "rfd_2", 2000)
		}},
		{"same refund", "duplicate request", func() (_, _ txStep) { return twice(refunding(f, f.Paid(), "rfd_3", 0)) }},
		{"same capture", "duplicate request", func() (_, _ txStep) { return twice(capturing(f, f.Authorized())) }},
		{"another charge", "fields are invalid", func() (_, _ txStep) {
			order := partiallyCaptured(f)
			return charging(f, order, "pay_1", 1000), charging(f, order, "pay_2", 1000)
		}},
		{"same retry", "duplicate request", func() (_, _ txStep) {
			_, retry := retrying(f)
			return twice(retry)
		}},
		{"balance during a retry", "payment is in progress", func() (_, _ txStep) {
			order, retry := retrying(f)
			return retry, func(tx pgx.Tx) error {
				_, err := payments.RequestCharge(t.Context(), tx, f.Ops, f.Orders, payments.ChargeRequest{
					ID: "pay_3", OrderID: order.ID, Purpose: payments.Balance, Actor: "ada",
					Method: payments.Method{PaymentMethod: pt.Visa},
				})
				return err
			}
		}},
		{"same settlement", "Nothing is owed", func() (_, _ txStep) {
			_, intent := playStory(f, pt.Visa, "refund:10 fail")
			return twice(settling(f, intent, 1000))
		}},
		{"same undo", "already been undone", func() (_, _ txStep) {
			playStory(f, pt.Visa, "refund:10 fail repay:10 refund:5 fail repay:5")
			return twice(undoing(f))
		}},
		{"return during a settlement", "already been returned, settled", func() (_, _ txStep) {
			intent, _ := orphanOfLostOrder(f)
			return settling(f, intent, 3600), returning(f, intent)
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			first, second := tc.steps()
			errs := dbtest.Overlap(t, f.Pool, first, func() error { return postgres.InTx(t.Context(), f.Pool, second) })
			require.ErrorContains(t, errs[0], tc.refusal)
		})
	}
}

func TestRequestRefund_LocksAPaymentThatIsRecordedMeanwhile(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, charge := f.Place(pt.Visa)
	resume := startUntil(f, "FROM payments", func(pool *pgxpool.Pool) error {
		return postgres.InTx(t.Context(), pool, refunding(f, order, "rfd_1", 2000))
	})
	f.Succeed(charge)
	errs := dbtest.Overlap(t, f.Pool, refunding(f, order, "rfd_2", 2000), resume)
	require.ErrorContains(t, errs[0], "Only $16.00 is left")
}

func TestRequestRefund_CountsARefundThatIsBeingImported(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	intent := f.IntentID(order)
	f.RefundInStripe(intent, 2000)
	// The lock on the order keeps the import from committing.
	errs := dbtest.Overlap(t, f.Pool, locking(f, "orders"),
		syncing(f, intent), func() error { return tryRefund(f, order, "rfd_1", 2000) })
	require.NoError(t, errs[0])
	require.ErrorContains(t, errs[1], "Only $16.00 is left")
}

// In each case $10 is owed again because a settlement is undone, and another change to the debt overlaps the undo.
func TestDebt_CountsAChangeDuringAnUndo(t *testing.T) {
	t.Parallel()
	f := pt.New(t)

	order, intent := playStory(f, pt.Visa, "refund:10 fail repay:10")
	reissue := f.RequestRefund(order, "rfd_1", 400)
	require.NoError(t, onceadmin.NewCommands(f.Pool).Abandon(t.Context(), f.Op(reissue), nil))
	overlap(f, undoing(f), running(f, reissue))
	require.EqualValues(t, 1000, owedOn(f, intent), "the reissue was abandoned")

	order, intent = playStory(f, pt.Visa, "refund:10 fail repay:10")
	f.SetRefundStatus(f.Succeed(f.RequestRefund(order, "rfd_2", 400)).ProviderRef, "failed", "declined")
	overlap(f, undoing(f), syncing(f, intent))
	require.EqualValues(t, 1000, owedOn(f, intent), "the reissue has failed")

	_, intent = playStory(f, pt.Visa, "refund:10 fail repay:10 warning_needs_response")
	f.SetDispute(intent, "needs_response", 0)
	overlap(f, undoing(f), func() error {
		return f.Service.SyncDispute(t.Context(), payments.SyncRequest{PaymentIntent: intent})
	})
	require.Zero(t, owedOn(f, intent), "a chargeback has taken the payment")
}

// Recording the times recomputes the payment's debt, which needs the lock.
func TestSyncIntent_RecordsRefundTimesUnderThePaymentsLock(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	_, intent := playStory(f, pt.Visa, "stripe:10")
	f.Exec(`UPDATE refunds SET provider_created_at = NULL`)
	const recorded = `SELECT count(provider_created_at) FROM refunds`
	var early int
	overlap(f, locking(f, "payments"),
		syncing(f, intent), func() error { return f.Pool.QueryRow(t.Context(), recorded).Scan(&early) })
	require.Zero(t, early)
	require.Equal(t, 1, f.Count(recorded))
}

func TestSyncAuthorization_LeavesTheCaptureToAConcurrentRequest(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	intent := f.IntentID(order)
	f.CaptureInStripe(intent, 3600)
	overlap(f, capturing(f, order), func() error { return f.Service.SyncAuthorization(t.Context(), intent) })
	require.True(t, f.Op(latestCapture(f, order)).Succeeded())
}

func TestShipment_IsStoppedByAConcurrentRefund(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	shipment := f.RequestShipment(order)
	overlap(f, refunding(f, order, "rfd_1", 0), running(f, shipment))
	require.Equal(t, payments.ReasonNotPaid, f.Op(shipment).Reason)
	require.Nil(t, f.Order(order).Shipment.ShippedAt)
}

func TestRequestShipment_RetriesAStuckShipmentOnce(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	shipment := f.RequestShipment(order)
	f.Abandon(latestCapture(f, order))
	require.Equal(t, once.Stuck, f.Run(shipment).State)

	request := payments.ShipmentRequest{OrderID: order.ID, Actor: "ada"}
	ship := func() error { return requestError(pt.Submit(f, payments.RequestShipment, request)) }
	errs := dbtest.Overlap(t, f.Pool, locking(f, "operations"), ship, ship)
	require.ElementsMatch(t, []error{nil, errDuplicateRequest}, errs)
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM captures WHERE state = 'requested'`))
}

func TestStock_IsKeptIfTheBalanceIsPaidDuringAFullRefund(t *testing.T) {
	f := stocked(t)
	order := partiallyCaptured(f)
	refund, balance := f.RequestRefund(order, "rfd_1", 0), f.RequestCharge(order, "pay_1", payments.Balance, 0)
	// The lock on the products stops the refund after it has decided to release the stock.
	overlap(f, locking(f, "products"), running(f, refund), running(f, balance))
	require.True(t, f.Op(refund).Succeeded() && f.Op(balance).Succeeded())
	requireMugs(f, 0)
}

func TestAdoption_CountsAConcurrentChargeAgainstTheBalance(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := partiallyCaptured(f)
	intent := f.PayInStripe(fmt.Sprintf(
		"amount=1600&metadata[order_id]=%s&metadata[payment_id]=pay_1&metadata[purpose]=balance", order.PublicID))
	overlap(f, charging(f, order, "pay_2", 1000), syncing(f, intent))
	require.Equal(t, 1000, f.Count(`SELECT sum(amount) FROM charges WHERE state = 'requested'`))
	require.Len(t, f.Orphans(), 1)
}

// resendDuring places the lost order of an orphan after step, and runs its charge before step commits.
func resendDuring(f *pt.Fixture, step txStep, orderPublicID string) once.Operation {
	f.T.Helper()
	key := payments.InitialChargeKey(orderPublicID, 1)
	overlap(f, func(tx pgx.Tx) error {
		err := step(tx)
		f.PlaceWith(orderPublicID, payments.Method{PaymentMethod: pt.Visa})
		return err
	}, running(f, key))
	return f.Op(key)
}

func TestOrphan_IsNotAdoptedDuringARequestToReturnIt(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	intent, _ := orphanOfLostOrder(f)
	charge := resendDuring(f, returning(f, intent), f.Orphans()[0].OrderPublicID)
	require.Contains(t, charge.Error, "returning the payment")
	require.Zero(t, f.Count(`SELECT count(*) FROM payments`))
}

func TestCharge_OfAWrongAmountIsNotEndedByASettlementThatIsBeingUndone(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	id := "ord_" + orders.NewToken()
	intent := f.PayInStripe(fmt.Sprintf("amount=3610&metadata[order_id]=%s&metadata[payment_id]=%[1]s", id))
	requireIntentFinding(f, intent, payments.FindingOrphan)
	settle(f, intent, 0)
	require.Equal(t, payments.ReasonAmountMismatch, resendDuring(f, undoing(f), id).Reason)
}

func TestSettle_WarnsOfAnOrphansRefundThatIsRecordedConcurrently(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	intent, _ := orphanOfLostOrder(f)
	f.RefundInStripe(intent, 3600)
	resume := startUntil(f, "BEGIN", func(*pgxpool.Pool) error { return f.Service.SyncIntent(t.Context(), intent) })
	overlap(f, settling(f, intent, 3600), resume)
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM alerts WHERE code = 'settled_payment_changed'`))
}

package payments_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
)

// A further charge under the name of a payment that is there, or is going to be,
// would take money that can never be booked.
func TestAFurtherChargeBearsNoNameOfAnotherPayment(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	order := w.paid()
	_, open := w.place("pm_card_visa")
	var booked string
	require.NoError(t, w.pool.QueryRow(ctx, `SELECT public_id FROM payments`).Scan(&booked))
	for _, id := range []string{booked, payments.PaymentID(open)} {
		_, _, err := dbtest.InTx(ctx, w.pool, payments.EnterCharge, further(order, id, payments.Tip, 100))
		require.Equal(t, apperr.Conflict, apperr.KindOf(err), "%s: %v", id, err)
	}
	require.Zero(t, w.count(`SELECT count(*) FROM additional_charges`))
	require.True(t, func() bool {
		key := w.askMore(further(order, "pay_mine", payments.Tip, 100))
		w.charge(key)
		return w.op(key).Succeeded()
	}())
}

// The name of a request and the reason are kept and shown everywhere.
func TestNamesAndReasonsOfRequestsAreChecked(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	order := w.paid()
	for _, id := range []string{"", "foo bar", "<script>", "a/../b?x#y", "cap_same", "rfd_", "rfd_ü", "rfd_" + strings.Repeat("a", 61), "rfd_a\x00"} {
		_, _, err := dbtest.InTx(ctx, w.pool, payments.EnterRefund, payments.RefundRequest{ID: id, OrderID: order.ID, Amount: 100, Reason: "broken", Actor: "ada"})
		require.Equal(t, apperr.Invalid, apperr.KindOf(err), "%q: %v", id, err)
	}
	for _, reason := range []string{"", " \n", strings.Repeat("ä", 1001), "a\x1b[31mb", "a\x00b", "\xff"} {
		_, _, err := dbtest.InTx(ctx, w.pool, payments.EnterRefund, payments.RefundRequest{ID: "rfd_1", OrderID: order.ID, Amount: 100, Reason: reason, Actor: "ada"})
		require.Equal(t, apperr.Invalid, apperr.KindOf(err), "%q: %v", reason, err)
	}
	require.Zero(t, w.count(`SELECT count(*) FROM refunds`))
	_, _, err := dbtest.InTx(ctx, w.pool, payments.EnterRefund, payments.RefundRequest{ID: "rfd_1", OrderID: order.ID, Amount: 100, Reason: strings.Repeat("ä", 1000), Actor: "ada"})
	require.NoError(t, err)
}

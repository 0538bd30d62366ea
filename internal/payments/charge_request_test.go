package payments_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

func TestRequestCharge_DependsOnTheOrdersState(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	request := func(order orders.Order, purpose payments.Purpose, amount int64) (id string, err error) {
		err = postgres.InTx(t.Context(), f.Pool, func(tx pgx.Tx) (err error) {
			id, err = payments.RequestCharge(t.Context(), tx, f.Ops, f.Orders, payments.ChargeRequest{
				ID: "pay_1", OrderID: order.ID, Purpose: purpose, Amount: amount, Actor: "ada",
				Method: payments.Method{PaymentMethod: pt.Declined},
			})
			return err
		})
		return id, err
	}
	paid, authorized := f.Paid(), f.Authorized()
	placed, _ := f.Place(pt.Visa)
	failed, key := f.Place(pt.Declined)
	f.Run(key)

	for name, tc := range map[string]struct {
		order       orders.Order
		purpose     payments.Purpose
		amount      int64
		kind        apperr.Kind
		problemType string
	}{
		"balance during the payment": {placed, payments.Balance, 0, apperr.Conflict, payments.TypeUndecided},
		"tip during the payment":     {placed, payments.Tip, 100, apperr.Conflict, payments.TypePending},
		"tip before the capture":     {authorized, payments.Tip, 100, apperr.Conflict, payments.TypePending},
		"tip after a decline":        {failed, payments.Tip, 3600, apperr.Conflict, ""},
		"less after a decline":       {failed, payments.Balance, 3599, apperr.Invalid, ""},
		"no balance":                 {paid, payments.Balance, 0, apperr.Invalid, ""},
	} {
		_, err := request(tc.order, tc.purpose, tc.amount)
		var refusal *apperr.Error
		require.ErrorAs(t, err, &refusal, name)
		require.Equal(t, tc.kind, refusal.Kind, name)
		require.Equal(t, tc.problemType, refusal.Type, name)
	}

	for i, amount := range []int64{0, 3600} {
		id, err := request(failed, payments.Balance, amount)
		require.NoError(t, err)
		charge, err := payments.FindCharge(t.Context(), f.Pool, id)
		require.NoError(t, err)
		require.Equal(t, i+2, charge.Attempt)
		require.Equal(t, failed.Total, charge.Amount)
		require.Equal(t, once.Declined, f.Run(charge.OpKey).Outcome)
	}
	_, err := payments.FindCharge(t.Context(), f.Pool, "pay_1")
	require.Equal(t, apperr.NotFound, apperr.KindOf(err))
}

func TestRequests_AreDuplicatesOnlyIfTheyMatch(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, other := partiallyCaptured(f), f.Authorized()
	f.RequestCharge(order, "pay_1", payments.Balance, 1600)
	captureOf := func(payment string) error {
		return requestError(pt.Submit(f, payments.RequestCapture, payments.CaptureRequest{
			ID: "cap_partial", OrderID: order.ID, Payment: payment, Reason: "shipped\r\n\tin part", Actor: "ada",
		}))
	}
	for i, err := range []error{
		tryCharge(f, order, "pay_1", payments.Balance, 0),
		tryCharge(f, order, "pay_1", payments.Balance, 1600),
		tryCapture(f, order, "cap_partial", 0),
		tryCapture(f, order, "cap_partial", 2000),
		captureOf(payments.InitialChargeID(payments.InitialChargeKey(order.PublicID, 1))),
	} {
		require.ErrorIs(t, err, errDuplicateRequest, "case %d", i)
	}
	for i, err := range []error{
		tryCharge(f, other, "pay_1", payments.Balance, 1600),
		tryCharge(f, order, "pay_1", payments.Tip, 1600),
		tryCapture(f, other, "cap_partial", 2000),
		captureOf("pay_1"),
	} {
		require.ErrorContains(t, err, "already used", "case %d", i)
	}

	require.ErrorContains(t, tryCapture(f, order, "cap_1", 0), "already been captured")
	require.ErrorContains(t, tryVoid(f, f.Paid(), "void_1"), "already been captured")
	void := f.RequestVoid(other, "void_1")
	require.ErrorContains(t, tryCapture(f, other, "cap_1", 0), "in progress: void_1")
	f.Succeed(void)
	require.ErrorContains(t, tryCapture(f, other, "cap_1", 0), "voided")
	_, err := payments.FindCapture(t.Context(), f.Pool, "cap_1")
	require.Equal(t, apperr.NotFound, apperr.KindOf(err))
}

func TestParseCaptureMethod(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{"": true, "automatic": true, "manual": true, "later": false} {
		method, ok := payments.ParseCaptureMethod(text)
		require.Equal(t, want, ok, text)
		require.Equal(t, text == "manual", method == payments.CaptureManual, text)
	}
}

// The amount decides whether an operator's action needs approval.
func TestOperationAmount_CountsOnlyKindsThatMoveMoney(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]int64{
		payments.ChargeKind: 500, payments.CaptureKind: 500, payments.RefundKind: 500, payments.EventKind: 0,
	} {
		amount, err := payments.OperationAmount(once.Operation{Kind: kind, Params: []byte(`{"amount": 500}`)})
		require.NoError(t, err)
		require.Equal(t, want, amount.Amount, kind)
	}
}

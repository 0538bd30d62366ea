package payments_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

var errDuplicateRequest = errors.New("duplicate request")

func requestError[T any](_ T, duplicate bool, err error) error {
	if duplicate {
		return errDuplicateRequest
	}
	return err
}

func tryRefund(f *pt.Fixture, order orders.Order, id string, amount int64) error {
	return requestError(pt.Submit(f, payments.RequestRefund,
		payments.RefundRequest{ID: id, OrderID: order.ID, Amount: amount, Reason: "damaged", Actor: "ada"}))
}

func tryCapture(f *pt.Fixture, order orders.Order, id string, amount int64) error {
	return requestError(pt.Submit(f, payments.RequestCapture,
		payments.CaptureRequest{ID: id, OrderID: order.ID, Amount: amount, Reason: "shipped", Actor: "ada"}))
}

func tryVoid(f *pt.Fixture, order orders.Order, id string) error {
	return requestError(pt.Submit(f, payments.RequestVoid,
		payments.VoidRequest{ID: id, OrderID: order.ID, Reason: "out of stock", Actor: "ada"}))
}

func tryCharge(f *pt.Fixture, order orders.Order, id string, purpose payments.Purpose, amount int64) error {
	return requestError(pt.Submit(f, payments.RequestAdditionalCharge, payments.ChargeRequest{
		ID: id, OrderID: order.ID, Purpose: purpose, Amount: amount, Actor: "ada",
		Method: payments.Method{PaymentMethod: pt.Visa},
	}))
}

func tryTip(f *pt.Fixture, order orders.Order, m payments.Method) error {
	return requestError(pt.Submit(f, payments.RequestAdditionalCharge, payments.ChargeRequest{
		ID: "pay_tip", OrderID: order.ID, Purpose: payments.Tip, Amount: 300, Actor: "ada", Method: m,
	}))
}

func tryRetry(f *pt.Fixture, order orders.Order, failedAttempt int) error {
	return postgres.InTx(f.T.Context(), f.Pool, func(tx pgx.Tx) error {
		method := payments.Method{PaymentMethod: pt.Visa}
		started, err := payments.RequestRetry(f.T.Context(), tx, f.Ops, f.Orders, order, failedAttempt, method)
		if err == nil && !started {
			return errDuplicateRequest
		}
		return err
	})
}

type requestCounts struct{ accepted, duplicate, rejected int }

// requestConcurrently makes n requests at once.
func requestConcurrently(t *testing.T, n int, request func(i int) error) (counts requestCounts) {
	results := make(chan error, n)
	for i := range n {
		go func() { results <- request(i) }()
	}
	for range n {
		switch err := <-results; {
		case err == nil:
			counts.accepted++
		case errors.Is(err, errDuplicateRequest):
			counts.duplicate++
		default:
			assert.Contains(t, []apperr.Kind{apperr.Invalid, apperr.Conflict}, apperr.KindOf(err), err)
			counts.rejected++
		}
	}
	return counts
}

// partiallyCaptured returns an order of $36.00 with a balance of $16.00.
func partiallyCaptured(f *pt.Fixture) orders.Order {
	order := f.Authorized()
	f.Succeed(f.RequestCapture(order, "cap_partial", 2000))
	return order
}

// https://github.com/ingenesis/shopp/issues/3241
func TestRequests_ReserveAmountsAtAnyDefaultIsolation(t *testing.T) {
	t.Parallel()
	for _, isolation := range []string{"read committed", "repeatable read", "serializable"} {
		t.Run(isolation, func(t *testing.T) {
			t.Parallel()
			f := pt.New(t)
			paid, authorized, partial := f.Paid(), f.Authorized(), partiallyCaptured(f)
			declined, key := f.Place(pt.Declined)
			f.Run(key)

			config := f.Pool.Config()
			config.ConnConfig.RuntimeParams["default_transaction_isolation"] = isolation
			var err error
			f.Pool, err = pgxpool.NewWithConfig(t.Context(), config)
			require.NoError(t, err)
			t.Cleanup(f.Pool.Close)
			require.Equal(t, 1, f.Count(`SELECT (current_setting('transaction_isolation') = $1)::int`, isolation))

			require.Equal(t, requestCounts{1, 15, 0}, requestConcurrently(t, 16, func(int) error {
				return tryRetry(f, declined, 1)
			}))
			// Eight different requests, each sent twice.
			require.Equal(t, requestCounts{1, 1, 14}, requestConcurrently(t, 16, func(i int) error {
				return tryRefund(f, paid, fmt.Sprint("rfd_", i%8), 2000)
			}))
			require.Equal(t, requestCounts{5, 5, 6}, requestConcurrently(t, 16, func(i int) error {
				return tryCharge(f, partial, fmt.Sprint("pay_", i%8), payments.Partial, 300)
			}))
			require.Equal(t, requestCounts{1, 1, 14}, requestConcurrently(t, 16, func(i int) error {
				if i%2 == 0 {
					return tryVoid(f, authorized, fmt.Sprint("void_", i%8))
				}
				return tryCapture(f, authorized, fmt.Sprint("cap_", i%8), 100)
			}))
		})
	}
}

func TestRequests_RejectInvalidInput(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	paid, authorized := partiallyCaptured(f), f.Authorized()
	unpaid, pending := f.Place(pt.Visa)
	recorded := payments.InitialChargeKey(paid.PublicID, 1)
	f.RequestRefund(paid, "rfd_used", 100)
	f.RequestCharge(paid, "pay_used", payments.Tip, 100)
	refund := func(order orders.Order, payment, reason, actor string) error {
		return requestError(pt.Submit(f, payments.RequestRefund,
			payments.RefundRequest{ID: "rfd_1", OrderID: order.ID, Payment: payment, Reason: reason, Actor: actor}))
	}
	before := f.Count(`SELECT count(*) FROM operations`)

	for kind, errs := range map[apperr.Kind][]error{
		apperr.Invalid: {
			refund(paid, "", "damaged", ""),
			tryRefund(f, paid, "rfd_1", -1),
			tryRefund(f, paid, "rfd_1", 1901),
			tryCapture(f, authorized, "cap_1", -1),
			tryCapture(f, authorized, "cap_1", 3601),
			tryCharge(f, paid, "pay_1", "order", 100),
			tryCharge(f, paid, "pay_1", payments.Tip, 0),
			tryCharge(f, paid, "pay_1", payments.Tip, 1),
			tryCharge(f, paid, "pay_1", payments.Tip, 100_000_000),
			tryCharge(f, paid, "pay_1", payments.Partial, -1),
			tryCharge(f, paid, "pay_1", payments.Partial, 1601),
			tryCharge(f, paid, "pay_1", payments.Balance, 800),
			tryTip(f, paid, payments.Method{PaymentMethod: "4242424242424242"}),
			tryTip(f, paid, payments.Method{PaymentMethod: pt.Visa, Capture: payments.CaptureManual}),
		},
		apperr.Conflict: {
			refund(unpaid, payments.InitialChargeID(pending), "damaged", "ada"),
			tryRefund(f, unpaid, "rfd_1", 100),
			tryRefund(f, paid, "rfd_used", 200),
			tryRefund(f, authorized, "rfd_used", 100),
			tryCapture(f, unpaid, "cap_1", 0),
			tryCapture(f, paid, "cap_1", 0),
			tryCapture(f, paid, "cap_partial", 100),
			tryCharge(f, unpaid, "pay_1", payments.Tip, 100),
			tryCharge(f, authorized, "pay_1", payments.Tip, 100),
			tryCharge(f, paid, "pay_used", payments.Tip, 200),
			tryCharge(f, paid, payments.InitialChargeID(pending), payments.Tip, 100),
			tryCharge(f, paid, payments.InitialChargeID(recorded), payments.Tip, 100),
		},
		apperr.NotFound: {
			refund(authorized, payments.InitialChargeID(recorded), "damaged", "ada"),
			tryCharge(f, orders.Order{ID: 1}, "pay_1", payments.Tip, 100),
		},
	} {
		for i, err := range errs {
			assert.Equal(t, kind, apperr.KindOf(err), "case %d: %v", i, err)
		}
	}
	for _, id := range []string{"", "cap_1", "rfd_", "rfd_<b>", "rfd_/..", "rfd_ü", "rfd_" + strings.Repeat("a", 61)} {
		assert.Equal(t, apperr.Invalid, apperr.KindOf(tryRefund(f, paid, id, 100)), id)
	}
	for _, reason := range []string{" \n", strings.Repeat("ä", 1001), "a\x1b[31mb", "a\x00b", "\xff"} {
		assert.Equal(t, apperr.Invalid, apperr.KindOf(refund(paid, "", reason, "ada")), "%q", reason)
	}
	require.Equal(t, before, f.Count(`SELECT count(*) FROM operations`))
	require.NoError(t, refund(paid, "", strings.Repeat("ä", 1000), "ada"))
}

func TestRequests_RejectUnsupportedPrecision(t *testing.T) {
	t.Parallel()
	for currency, amount := range map[string]int64{"kwd": 1005, "isk": 150} {
		f := pt.New(t)
		require.NoError(t, f.Orders.Seed(t.Context(), currency))
		paid := f.Paid()
		require.Equal(t, apperr.Invalid, apperr.KindOf(tryRefund(f, paid, "rfd_1", amount)))
		require.Equal(t, apperr.Invalid, apperr.KindOf(tryCapture(f, f.Authorized(), "cap_1", amount)))
		require.Equal(t, apperr.Invalid, apperr.KindOf(tryCharge(f, paid, "pay_1", payments.Tip, 100_000+amount)))
		f.Succeed(f.RequestRefund(paid, "rfd_1", 1000))
		f.RequireInvariants()
	}
}

func TestRequestRetry_LimitsAttempts(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, key := f.PlaceWith("", payments.Method{PaymentMethod: pt.Declined, Capture: payments.CaptureManual})
	f.Run(key)
	for failed := 1; failed < orders.MaxAttempts; failed++ {
		op := f.Run(f.RequestRetry(order, failed, pt.Declined))
		require.Equal(t, once.Declined, op.Outcome)
		require.Equal(t, payments.CaptureManual, f.Params(op.Key).Capture)
	}
	require.ErrorIs(t, tryRetry(f, order, 1), errDuplicateRequest)
	require.Equal(t, apperr.Conflict, apperr.KindOf(tryRetry(f, order, orders.MaxAttempts)))
	require.Equal(t, orders.PaymentFailed, f.Order(order).State)
	require.Empty(t, f.Charged())
	require.ErrorIs(t, tryRetry(f, f.Paid(), 1), errDuplicateRequest)
}

func TestRequestAdditionalCharge_ChargesBalanceAndTips(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := partiallyCaptured(f)
	require.NoError(t, tryTip(f, order, payments.Method{PaymentMethod: pt.Declined}))
	declined, err := payments.FindCharge(t.Context(), f.Pool, "pay_tip")
	require.NoError(t, err)
	for _, key := range []once.Key{
		declined.OpKey,
		f.RequestCharge(order, "pay_1", payments.Partial, 500),
		f.RequestCharge(order, "pay_2", payments.Tip, 9999),
		f.RequestCharge(order, "pay_3", payments.Balance, 0),
	} {
		f.Run(key)
	}
	require.ElementsMatch(t, []int64{2000, 500, 9999, 1100}, f.Charged())
	require.Equal(t, order.Total, f.Order(order).AmountCaptured, "tips do not count")
	require.Equal(t, 1, f.Messages(orders.TopicPaid))
	require.Zero(t, f.Messages(orders.TopicPaymentFailed))
	require.Equal(t, 3, f.Messages(payments.TopicCharged))
	require.Equal(t, 1, f.Messages(payments.TopicChargeFailed))

	require.Equal(t, apperr.Invalid, apperr.KindOf(tryRefund(f, order, "rfd_1", 0)), "the payment is ambiguous")
	refund, _, err := pt.Submit(f, payments.RequestRefund,
		payments.RefundRequest{ID: "rfd_1", OrderID: order.ID, Payment: "pay_2", Reason: "typo", Actor: "ada"})
	require.NoError(t, err)
	f.Succeed(refund.OpKey)

	charges, err := payments.Charges(t.Context(), f.Pool, order.ID)
	require.NoError(t, err)
	var summary []string
	for _, c := range charges {
		summary = append(summary, fmt.Sprintf("%s%d %s %s %s", c.Purpose, c.Sequence, c.State, c.Captured, c.Refunded))
	}
	require.Equal(t, []string{
		"0 succeeded $20.00 $0.00",
		"tip1 declined $0.00 $0.00",
		"partial1 succeeded $5.00 $0.00",
		"tip2 succeeded $99.99 $99.99",
		"balance1 succeeded $11.00 $0.00",
	}, summary)
	f.RequireInvariants()
}

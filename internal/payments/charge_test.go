package payments_test

import (
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
	"shop/internal/platform/opstore"
)

// https://github.com/stripe/stripe-php/issues/246: metadata must not grow with the order.
func TestCharge_CreatesConfirmsAndRecords(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, key := f.Place(pt.Visa)
	f.Exec(`
		CREATE SEQUENCE writes;
		CREATE FUNCTION count_write() RETURNS trigger LANGUAGE plpgsql AS $$
			BEGIN PERFORM nextval('writes'); RETURN NULL; END $$;
		CREATE TRIGGER count_write AFTER UPDATE ON operations FOR EACH ROW EXECUTE FUNCTION count_write()`)

	require.Equal(t, []string{pt.CreateIntent, pt.ConfirmIntent}, writesDuring(f, func() { f.Run(key) }))
	require.Len(t, f.Requests(), 2)
	require.Equal(t, 3, f.Count(`SELECT last_value FROM writes`), "claim, checkpoint, complete")
	f.RequirePaidOnce(order, key)
	require.Equal(t, map[string]string{
		"installation": f.Installation.ID, "order_id": order.PublicID, "payment_id": order.PublicID, "generation": "1",
	}, f.Intent(f.IntentID(order)).Metadata)
}

// https://github.com/tempoxyz/pympp/pull/155
func TestChargeKey_DependsOnlyOnThePublicID(t *testing.T) {
	t.Parallel()
	want, _, err := opstore.DeriveKey("charge", []byte(`{"orderId": "ord_x", "attempt": 1}`))
	require.NoError(t, err)
	for number, card := range map[int]string{1001: "pm_a", 1002: "pm_b"} {
		request, err := payments.ChargeRequestFor(fmt.Appendf(nil, `{
			"order_id": %d, "public_id": "ord_x", "amount": 100,
			"currency": "usd", "payment": {"payment_method": %q}}`, number, card))
		require.NoError(t, err)
		key, err := request.Key()
		require.NoError(t, err)
		require.Equal(t, want, key)
	}
}

// https://github.com/akash-network/console/pull/3449, https://github.com/pretix/pretix/issues/1189
func TestCharge_ConcurrentDeliveriesChargeOnce(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, key := f.Place(pt.Visa)
	var wg sync.WaitGroup
	for i := range 12 {
		wg.Go(func() {
			_, err := f.Ops.Run(t.Context(), key, &once.RunOptions{Early: i%2 == 0})
			assert.True(t, err == nil || once.IsSkipped(err), err)
		})
	}
	wg.Wait()
	require.Len(t, f.Requests(), 2)
	f.RequirePaidOnce(order, key)
	require.NotContains(t, f.Logs.String(), "level=ERROR")
}

// https://github.com/odoo/odoo/pull/107723, https://github.com/dj-stripe/dj-stripe/issues/2124
func TestCharge_DeclineCancelsTheIntentAndAllowsRetry(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, key := f.Place("pm_card_visa_chargeDeclinedInsufficientFunds")
	op := f.Run(key)
	require.Equal(t, once.Declined, op.Outcome)
	require.Equal(t, orders.PaymentFailed, f.Order(order).State)
	require.Contains(t, f.Order(order).Reason, "insufficient funds")
	require.Contains(t, string(op.Result), "insufficient_funds")
	require.Equal(t, 1, f.Count(`
		SELECT count(*) FROM charges WHERE state = 'declined' AND failure_code = 'insufficient_funds'`))
	require.Equal(t, sdk.PaymentIntentStatusCanceled, f.Intent(op.ProviderRef).Status)
	require.Empty(t, f.Charged())

	require.Equal(t, once.Declined, f.Run(f.RequestRetry(order, 1, pt.Declined)).Outcome)
	key = f.RequestRetry(order, 2, pt.Visa)
	f.Run(key)
	f.RequirePaidOnce(order, key)
	require.NotRegexp(t, "_secret_|sk_test_|whsec_", dbtest.Dump(t, f.Pool)+f.Logs.String())
}

func TestCharge_DeclinesAUsedPaymentMethod(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	var paid map[string]any
	f.API(http.MethodGet, "/v1/payment_intents/"+f.IntentID(f.Paid()), nil, &paid)

	order, key := f.Place(paid["payment_method"].(string))
	require.Equal(t, once.Declined, f.Run(key).Outcome)
	require.Contains(t, f.Order(order).Reason, "enter them again")
	require.Len(t, f.Charged(), 1)
}

func TestCharge_KeepsTheDeclineReasonWhenCancelFails(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	var paid map[string]any
	f.API(http.MethodGet, "/v1/payment_intents/"+f.IntentID(f.Paid()), nil, &paid)
	used := paid["payment_method"].(string)
	for card, message := range map[string]string{pt.Declined: "declined", used: "enter them again"} {
		for _, fault := range []string{
			"drop_before", "drop_after", "error_500_with_effect", "error_500_without_effect", "rate_limit", "conflict",
		} {
			order, key := f.Place(card)
			runWithFault(f, key, fault, pt.CancelIntent)
			require.Equal(t, orders.Placed, f.Order(order).State, fault)

			op := f.Run(key)
			require.Equal(t, once.Declined, op.Outcome, fault)
			require.Contains(t, f.Order(order).Reason, message, fault)
			require.Equal(t, sdk.PaymentIntentStatusCanceled, f.Intent(op.ProviderRef).Status, fault)
		}
	}
}

// https://github.com/getlago/lago-api/pull/5250
func TestCharge_WaitsFor3DSecure(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	approved, approvedKey := f.Place(pt.ThreeDSecure)
	abandoned, abandonedKey := f.Place(pt.ThreeDSecure)
	f.Advance(time.Hour) // time in the queue does not count
	require.Equal(t, "http://shop.example/orders/"+approved.PublicID+"/return", f.Params(approvedKey).ReturnURL)
	f.Run(approvedKey)
	f.Run(abandonedKey)
	f.Advance(10 * time.Minute)
	require.True(t, payments.RequiresAction(f.Run(abandonedKey)))
	require.False(t, payments.RequiresAction(once.Operation{State: once.Stuck, Reason: payments.ReasonRequiresAction}))
	waiting, err := payments.OrdersRequiringAction(t.Context(), f.Pool, approved.ID, 1)
	require.NoError(t, err)
	require.Equal(t, map[int64]bool{approved.ID: true}, waiting)
	require.Equal(t, orders.Placed, f.Order(approved).State)
	require.Empty(t, f.Charged())

	f.Authenticate(f.IntentID(approved), "approve")
	f.Advance(6 * time.Minute)
	f.Run(approvedKey)
	require.Equal(t, once.Canceled, f.Run(abandonedKey).Outcome)
	require.Contains(t, f.Order(abandoned).Reason, "not confirmed with the bank")
	require.Equal(t, orders.PaymentFailed, f.Order(abandoned).State)
	require.Equal(t, sdk.PaymentIntentStatusCanceled, f.Intent(f.IntentID(abandoned)).Status)
	f.RequirePaidOnce(approved, approvedKey)
}

func TestCharge_RefusedCancelBacksOff(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, key := f.Place(pt.ThreeDSecure)
	f.Authenticate(f.Run(key).ProviderRef, "approve")
	f.Advance(time.Hour)
	freezeReads(f, "requires_action")

	for range 5 { // the wait for authentication was not an error, so it does not count
		require.Equal(t, []string{pt.CancelIntent}, writesDuring(f, func() { f.Run(key) }))
	}
	op := f.Op(key)
	require.True(t, op.OutcomeUnknown)
	require.Greater(t, op.DueAt.Sub(op.UpdatedAt), 7*time.Second)

	f.Configure(stripe.Config{})
	f.Run(key)
	f.RequirePaidOnce(order, key)
}

func TestCharge_PollsProcessingLessOftenWithAge(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	_, key := f.Place(pt.ThreeDSecure)
	f.Run(key)
	freezeReads(f, "processing")
	op := f.Run(key)
	require.Equal(t, payments.ReasonProcessing, op.Reason)
	require.False(t, payments.RequiresAction(op))
	require.Less(t, op.DueAt.Sub(op.UpdatedAt), time.Minute)

	f.Advance(6 * time.Hour)
	op = f.Run(key)
	require.Greater(t, op.DeadlineAt, *op.DueAt, "the wait is expected")

	f.Advance(90 * time.Hour)
	op = f.Run(key)
	require.Less(t, op.DeadlineAt, op.UpdatedAt, "it needs attention")
	require.Equal(t, time.Hour, op.DueAt.Sub(op.UpdatedAt).Round(time.Minute))
}

func TestCharge_RejectedRequestIsStuckThenFails(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	for _, suffix := range []string{"/payment_intents", "/confirm"} {
		f.Configure(stripe.Config{})
		order, key := f.Place(pt.Visa)
		runWithFault(f, key, "rate_limit", pt.CreateIntent)
		rejectWrites(f, suffix, "Received unknown parameter: x")
		op := f.Run(key)
		require.Equal(t, payments.ReasonRequestRejected, op.Reason)
		require.False(t, op.OutcomeUnknown)
		require.Equal(t, orders.Placed, f.Order(order).State)

		f.Exec(`UPDATE operations SET error = 'for display only' WHERE op_key = $1`, key)
		require.Equal(t, once.Failed, f.Retry(key).Outcome)
		require.Equal(t, "The payment could not be made.", f.Order(order).Reason)
		require.Equal(t, orders.PaymentFailed, f.Order(order).State)
		if suffix == "/confirm" {
			require.Equal(t, sdk.PaymentIntentStatusCanceled, f.Intent(op.ProviderRef).Status)
		}
	}
}

func TestInsertFirstAttempts_SkipsOtherTopics(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	f.InTx(func(tx pgx.Tx) error {
		return payments.InsertFirstAttempts(t.Context(), tx, []outbox.Message{{Topic: orders.TopicPaid}})
	})
	require.Zero(t, f.Count(`SELECT count(*) FROM charges`))
}

// createUnderKey creates a PaymentIntent with the charge's first create key but other parameters.
func createUnderKey(f *pt.Fixture, key once.Key, amount int64) string {
	params := f.Params(key).Payment()
	params.Amount, params.Description = amount, "another description"
	intent, _, err := f.Gateway.Client().Requests().CreateIntent(f.T.Context(), params, 1)
	require.NoError(f.T, err)
	return intent.ID
}

func confirmInStripe(f *pt.Fixture, intentID string) {
	f.API(http.MethodPost, "/v1/payment_intents/"+intentID+"/confirm", url.Values{"payment_method": {pt.Visa}}, nil)
}

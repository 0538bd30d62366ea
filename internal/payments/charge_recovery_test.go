package payments_test

import (
	"fmt"
	"net/http"
	"path"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
	"shop/internal/platform/money"
)

// https://github.com/theopenco/llmgateway/pull/3036, https://github.com/jackc/pgx/issues/780
func TestCharge_RecoversFromAFailedCommit(t *testing.T) {
	t.Parallel()
	for write, when := range map[string]string{"checkpoint": "NEW.provider_ref <> ''", "result": "NEW.state = 'done'"} {
		t.Run(write, func(t *testing.T) {
			t.Parallel()
			f := pt.New(t)
			order, key := f.Place(pt.Visa)
			f.Exec(`
				CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE serialization_failure; END $$;
				CREATE CONSTRAINT TRIGGER fail AFTER UPDATE ON operations INITIALLY DEFERRED
					FOR EACH ROW WHEN (` + when + `) EXECUTE FUNCTION fail()`)
			op, err := f.Ops.Run(t.Context(), key, nil)
			require.Contains(t, fmt.Sprint(op.Error, err), "40001")
			require.Equal(t, orders.Placed, f.Order(order).State)

			f.Exec(`DROP TRIGGER fail ON operations; UPDATE operations SET due_at = clock_timestamp()`)
			require.EqualValues(t, 2, f.Run(key).Fence)
			f.RequirePaidOnce(order, key)
		})
	}
}

func TestCharge_TimeoutIsAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, key := f.Place(pt.Visa)
	f.Configure(stripe.Config{Timeout: time.Second})
	require.True(t, runWithFault(f, key, "slow_after", pt.ConfirmIntent).OutcomeUnknown)
	require.True(t, runWithFault(f, key, "unauthorized", "").OutcomeUnknown, "a 401 says nothing about the confirm")
	f.Run(key)
	f.RequirePaidOnce(order, key)
}

// https://github.com/dimagi/commcare-hq/pull/33509
func TestCharge_NeverRecordsAPaymentTwice(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	_, key := f.Place(pt.Visa)
	f.Run(key)
	f.Exec(`
		UPDATE operations
		SET state = 'pending', due_at = now(), outcome = NULL, finished_at = NULL, provider_ref = NULL`)
	require.Contains(t, f.Run(key).Error, "no rows")

	f.Exec(`UPDATE charges SET state = 'requested', finalized_at = NULL`)
	require.Contains(t, f.Run(key).Error, "duplicate key")
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM payments`))
	require.Len(t, f.Charged(), 1)
}

// https://github.com/polarsource/polar/pull/4846
func TestCharge_UnknownOutcomeAcrossTheKeyWindow(t *testing.T) {
	t.Parallel()
	const (
		lost, applied, stored500 = "html_502", "html_502_with_effect", "error_500_with_effect"
		create, confirm, cancel  = pt.CreateIntent, pt.ConfirmIntent, pt.CancelIntent
	)
	for _, tc := range []struct {
		fault, endpoint string
		hours           time.Duration
		outcome         once.Outcome
		writes          []string
	}{
		{lost, create, 19, once.Succeeded, []string{create, confirm}},
		{lost, create, 21, once.Canceled, nil},
		{applied, create, 1, once.Succeeded, []string{create, confirm}},
		{applied, create, 19, once.Succeeded, []string{create, confirm}},
		{applied, create, 25, once.Canceled, []string{cancel}},
		{stored500, create, 1, once.Succeeded, []string{create, create, confirm}},
		{stored500, create, 25, once.Canceled, []string{cancel}},
		{lost, confirm, 19, once.Succeeded, []string{confirm}},
		{lost, confirm, 25, once.Canceled, []string{cancel}},
		{applied, confirm, 25, once.Succeeded, nil},
		{stored500, confirm, 168, once.Succeeded, nil},
	} {
		t.Run(fmt.Sprintf("%s %s %dh", tc.fault, path.Base(tc.endpoint), tc.hours), func(t *testing.T) {
			t.Parallel()
			f := pt.New(t)
			order, key := f.Place(pt.Visa)
			require.True(t, runWithFault(f, key, tc.fault, tc.endpoint).OutcomeUnknown)
			f.Advance(tc.hours * time.Hour)
			require.Equal(t, tc.writes, writesDuring(f, func() { f.Run(key) }))
			require.Equal(t, tc.outcome, f.Op(key).Outcome)

			if tc.outcome != once.Succeeded {
				require.Empty(t, f.Charged())
				require.Contains(t, f.Order(order).Reason, "could not be made in time")
				key = f.RequestRetry(order, 1, pt.Visa)
				f.Run(key)
			}
			f.RequirePaidOnce(order, key)
		})
	}
}

func TestCharge_IsSentAfterALongOutage(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, key := f.Place(pt.Visa)
	f.Fault("html_502", "", 0)
	for f.Gateway.Breaker() != stripe.BreakerOpen {
		f.Gateway.Probe(t.Context())
	}
	op := f.Run(key)
	require.Equal(t, payments.ReasonProviderUnavailable, op.Reason)
	require.Zero(t, op.Attempts)

	f.Advance(48 * time.Hour)
	f.ClearFaults()
	f.Configure(stripe.Config{})
	f.Run(key)
	f.RequirePaidOnce(order, key)
}

func TestCharge_Stored500DelaysThePayment(t *testing.T) {
	t.Parallel()
	for write, generation := range map[string]int{pt.CreateIntent: 6, pt.ConfirmIntent: 1} {
		f := pt.New(t)
		order, key := f.Place(pt.Visa)
		var delay time.Duration
		for range 5 {
			op := runWithFault(f, key, "error_500_without_effect", write)
			require.Greater(t, op.DueAt.Sub(op.UpdatedAt), delay, "it backs off")
			delay = op.DueAt.Sub(op.UpdatedAt)
		}
		require.Equal(t, generation, stripe.Generation(f.Intent(f.Succeed(key).ProviderRef)))
		f.RequirePaidOnce(order, key)
		f.RequireInvariants()
	}
}

// https://github.com/bigcommerce/checkout-js/pull/1488
// https://github.com/woocommerce/woocommerce-gateway-stripe/pull/3037
func TestCharge_RecordsAPaymentThatWinsARace(t *testing.T) {
	t.Parallel()
	for call, fault := range map[string]string{"confirm": "html_502", "cancel": "error_500_without_effect"} {
		f := pt.New(t)
		order, key := f.Place(pt.Visa)
		intent := runWithFault(f, key, fault, pt.ConfirmIntent).ProviderRef
		f.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			if path.Base(r.URL.Path) == call {
				confirmInStripe(f, intent)
			}
			return false
		})
		f.Run(key)
		f.RequirePaidOnce(order, key)
	}
}

// https://github.com/Medical-Software-Foundation/canvas/pull/243
func TestCharge_IdempotencyErrorIsNotADecline(t *testing.T) {
	t.Parallel()
	f := pt.New(t)

	// The create key was used for another amount.
	_, key := f.Place(pt.Visa)
	replaced := createUnderKey(f, key, 77)
	runWithFault(f, key, "rate_limit", pt.ListIntents)
	require.NotEqual(t, replaced, f.Succeed(key).ProviderRef)
	require.Equal(t, sdk.PaymentIntentStatusCanceled, f.Intent(replaced).Status)

	// The confirm key was used with another card, which Stripe did not try.
	_, key = f.Place(pt.Visa)
	replaced = runWithFault(f, key, "html_502", pt.ConfirmIntent).ProviderRef
	f.Fault("error_500_without_effect", pt.ConfirmIntent, 1)
	requests := f.Gateway.Client().Requests()
	_, _, err := requests.ConfirmIntent(t.Context(), key.Call("confirm-"+replaced), replaced,
		oncestripe.Payment{PaymentMethod: pt.Declined})
	require.Error(t, err)
	require.Equal(t, replaced, f.Succeed(key).ProviderRef, "the other request may still complete")
	require.Equal(t, []int64{3600, 3600}, f.Charged())
}

func TestAdoptedTip_ContinuesOnceItsOrderIsPaid(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, initial := f.Place(pt.Visa)
	f.PayInStripe("metadata[payment_id]=pay_1&metadata[purpose]=tip&metadata[order_id]=" + order.PublicID)
	runReconciliation(f)
	tip, err := payments.FindCharge(t.Context(), f.Pool, "pay_1")
	require.NoError(t, err)
	f.LoseResponse(initial, pt.ConfirmIntent)
	require.Equal(t, once.Waiting, f.Run(tip.OpKey).State)
	f.Exec(`DELETE FROM outbox_messages`) // so that only the initial charge can wake the tip

	f.Succeed(initial)
	f.RunSyncs()
	require.True(t, f.Op(tip.OpKey).Succeeded())
}

func TestCharge_OfAWrongAmountEndsOnlyOnceReturnedOrSettled(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	wrong := money.Money{Amount: 3610, Currency: "usd"}
	order, key := f.Place("pm_card_pendingRefund")
	intent := chargeWrongAmount(f, key, wrong)
	f.RunSyncs()
	require.Equal(t, payments.Exceptions{Reviews: 1}, f.Exceptions())
	require.Equal(t, once.Stuck, f.Op(key).State)

	refund := f.RefundInStripe(intent, 3610)
	require.Equal(t, once.Stuck, f.Retry(key).State, "a pending refund can still fail")
	f.SetRefundStatus(refund, "succeeded", "")
	require.Equal(t, once.Canceled, f.Retry(key).Outcome)
	require.Contains(t, f.Order(order).Reason, "refunded in full")

	order, key = f.Place(pt.Visa)
	intent = chargeWrongAmount(f, key, wrong)
	f.RunSyncs()
	settle(f, intent, 3610)
	f.RunSyncs()
	require.Equal(t, once.Canceled, f.Op(key).Outcome)
	require.Contains(t, f.Order(order).Reason, "settled")
	require.Zero(t, f.Exceptions())

	order, key = f.Place(pt.Visa)
	chargeWrongAmount(f, key, wrong)
	requireIntentFinding(f, payOrderInStripe(f, order.PublicID, ""), payments.FindingStale)
	require.Equal(t, once.Stuck, f.Op(key).State, "a second payment does not answer the review")
}

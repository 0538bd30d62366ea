package payments_test

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/payments/reconcile"
	"shop/internal/payments/stripe"
)

// acrossKeyExpiry runs a test twice. Its backup function returns a restore that happens immediately the first time,
// and after Stripe has dropped its idempotency keys the second time.
func acrossKeyExpiry(t *testing.T, test func(t *testing.T, f *pt.Fixture, backup func() (restore func()))) {
	for _, delay := range []time.Duration{time.Second, 72 * time.Hour} {
		t.Run(delay.String(), func(t *testing.T) {
			t.Parallel()
			f := pt.New(t)
			test(t, f, func() func() {
				restore := f.Backup()
				return func() { restore(); f.Advance(delay) }
			})
		})
	}
}

func reconciledOrphans(f *pt.Fixture) []string {
	report, err := reconcile.New(f.Pool, f.Ops, f.Gateway, f.Installation, f.Log).Since(f.T.Context(), time.Time{})
	require.NoError(f.T, err)
	return report.Orphans
}

func TestRestore_QueuedOperationsFindTheirEffects(t *testing.T) {
	t.Parallel()
	acrossKeyExpiry(t, func(t *testing.T, f *pt.Fixture, backup func() func()) {
		_, charge := f.Place(pt.Visa)
		keys := []operations.Key{
			charge,
			f.RequestRefund(f.Paid(), "rfd_1", 300),
			f.RequestCapture(f.Authorized(), "cap_1", 1200),
			f.RequestVoid(f.Authorized(), "void_1"),
		}
		runAll := func() {
			for _, key := range keys {
				f.Succeed(key)
			}
		}
		restore := backup()
		f.Advance(30 * time.Hour) // the lost send can be long after the operation's creation
		runAll()
		restore()

		require.Empty(t, writesDuring(f, runAll))
		require.ElementsMatch(t, []int64{3600, 3600, 1200}, f.Charged())
		require.Equal(t, []int64{300}, f.Refunded())
		f.RequireInvariants()
	})
}

func TestRestore_ReusedOrderNumberIsANewCharge(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	restore := f.Backup()
	lost := f.Paid()
	intent := f.IntentID(lost)
	restore()

	other := f.Paid()
	require.Equal(t, lost.ID, other.ID)
	require.NotEqual(t, intent, f.IntentID(other))

	_, key := f.PlaceWith(lost.PublicID, payments.Method{PaymentMethod: "pm_card_mastercard"})
	require.Equal(t, intent, f.Succeed(key).ProviderRef)
	require.Len(t, f.Charged(), 2)
	f.RequireInvariants()
}

func TestRestore_RetriedChargeRequestsChargeOnce(t *testing.T) {
	t.Parallel()
	acrossKeyExpiry(t, func(t *testing.T, f *pt.Fixture, backup func() func()) {
		order, key := f.Place(pt.Declined)
		f.Run(key)
		restore := backup()
		f.Succeed(f.RequestRetry(order, 1, pt.Visa))
		f.Succeed(f.RequestCharge(order, "pay_1", payments.Tip, 100))
		restore()

		f.Succeed(f.RequestRetry(order, 1, "pm_card_mastercard"))
		f.Succeed(f.RequestCharge(order, "pay_2", payments.Tip, 200)) // takes the lost tip's sequence number
		f.Succeed(f.RequestCharge(order, "pay_1", payments.Tip, 100))
		require.ElementsMatch(t, []int64{3600, 100, 200}, f.Charged())
		f.RequireInvariants()
	})
}

// The first read is stale, so the confirm is sent again: Stripe replays it for the same card and rejects another.
func TestRestore_RepeatedConfirmRetrievesTheIntent(t *testing.T) {
	t.Parallel()
	for _, card := range []string{pt.ThreeDSecure, pt.Declined} {
		f := pt.New(t)
		restore := f.Backup()
		lost, key := f.Place(pt.ThreeDSecure)
		method, intent := f.Params(key).Method, f.Run(key).ProviderRef
		f.Authenticate(intent, "approve")
		restore()

		var reads atomic.Int64
		f.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
			stale := r.Method == http.MethodGet && reads.Add(1) == 1
			if stale {
				writeIntent(w, intent, stripe.StatusRequiresConfirmation)
			}
			return stale
		})
		method.PaymentMethod = card
		order, _ := f.PlaceWith(lost.PublicID, method)
		require.Equal(t, []string{pt.CreateIntent, pt.ConfirmIntent}, writesDuring(f, func() { f.Run(key) }))
		f.RequirePaidOnce(order, key)
	}
}

func TestRestore_RetriedRequestsResolveToTheirEffects(t *testing.T) {
	t.Parallel()
	acrossKeyExpiry(t, func(t *testing.T, f *pt.Fixture, backup func() func()) {
		paid, captured, voided := f.Paid(), f.Authorized(), f.Authorized()
		requestAll := func() {
			f.Succeed(f.RequestRefund(paid, "rfd_part", 500))
			f.Succeed(f.RequestRefund(paid, "rfd_rest", 0))
			f.Succeed(f.RequestCapture(captured, "cap_1", 1200))
			f.Succeed(f.RequestVoid(voided, "void_1"))
		}
		restore := backup()
		requestAll()

		// The retries arrive before the import, after it, and after the imported operations have finished.
		for syncs := range 3 {
			restore()
			for range syncs {
				require.NoError(t, f.Service.SyncRefunds(t.Context(), f.IntentID(paid)))
				require.NoError(t, f.Service.SyncAuthorization(t.Context(), f.IntentID(captured)))
				require.NoError(t, f.Service.SyncAuthorization(t.Context(), f.IntentID(voided)))
			}
			require.Empty(t, writesDuring(f, requestAll))
			require.ElementsMatch(t, []int64{500, 3100}, f.Refunded())
			require.Equal(t, 3600, f.Count(`SELECT sum(amount) FROM refunds`))
			require.Equal(t, 2, f.Count(`SELECT count(*) FROM captures`))
			require.Equal(t, 2, f.Messages(payments.TopicRefunded))
			require.Equal(t, 1, f.Messages(orders.TopicCanceled))
			f.RequireInvariants()
		}
	})
}

// The remaining amount differs because an earlier refund was lost as well.
func TestRestore_RefundWithAnotherAmountIsNotSent(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	restore := f.Backup()
	f.Succeed(f.RequestRefund(order, "rfd_part", 500))
	f.Succeed(f.RequestRefund(order, "rfd_rest", 0))
	restore()

	key := f.RequestRefund(order, "rfd_rest", 0)
	require.Empty(t, writesDuring(f, func() { f.Run(key) }))
	require.Equal(t, payments.ReasonAmountMismatch, f.Op(key).Reason)
}

func TestRestore_ReissuedFencingTokenCostsOneRetry(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	capture, void := f.RequestCapture(f.Authorized(), "cap_1", 0), f.RequestVoid(f.Authorized(), "void_1")
	restore := f.Backup()
	runWithFault(f, capture, "error_500_without_effect", pt.CaptureIntent)
	runWithFault(f, void, "error_500_without_effect", pt.CancelIntent)
	restore()

	for _, key := range []operations.Key{capture, void} {
		require.True(t, f.Run(key).OutcomeUnknown)
		f.Succeed(key)
	}
	require.Equal(t, []int64{3600}, f.Charged())
}

func TestRestore_EffectsOfAbandonedOperationsSurface(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	paid, authorized := f.Paid(), f.Authorized()
	_, charge := f.Place(pt.Visa)
	keys := []operations.Key{charge, f.RequestRefund(paid, "rfd_1", 500), f.RequestCapture(authorized, "cap_1", 900)}
	restore := f.Backup()
	for _, key := range keys {
		f.Succeed(key)
	}
	intent := f.Op(charge).ProviderRef
	restore()
	for _, key := range keys {
		f.Abandon(key)
	}

	require.Equal(t, []string{intent}, reconciledOrphans(f))
	require.Equal(t, 2, f.Messages(payments.TopicSyncRefunds), "one from Abandon, one from reconciliation")
	require.Equal(t, 1, f.Messages(payments.TopicSyncAuthorization))
	for range 2 {
		require.NoError(t, f.Service.SyncRefunds(t.Context(), f.IntentID(paid)))
		require.NoError(t, f.Service.SyncAuthorization(t.Context(), f.IntentID(authorized)))
	}
	require.Equal(t, 500, f.Count(`SELECT sum(amount) FROM refunds WHERE state = 'succeeded'`))
	require.EqualValues(t, 900, f.Order(authorized).AmountCaptured.Amount)
}

func runReconciliation(f *pt.Fixture) {
	_, err := reconcile.New(f.Pool, f.Ops, f.Gateway, f.Installation, f.Log).Run(f.T.Context())
	require.NoError(f.T, err)
}

// acrossReconciliation runs a test with each order of reconciliation and a retry. Its retry function restores an
// empty backup, lets Stripe's keys expire and calls placeLostOrder.
func acrossReconciliation(t *testing.T, test func(f *pt.Fixture, retry func() (orders.Order, operations.Key))) {
	for _, when := range []string{"never", "before the retry", "while the retry is queued"} {
		t.Run(when, func(t *testing.T) {
			t.Parallel()
			f := pt.New(t)
			restore := f.Backup()
			test(f, func() (orders.Order, operations.Key) {
				restore()
				f.Advance(72 * time.Hour)
				if when == "before the retry" {
					runReconciliation(f)
				}
				order, key := placeLostOrder(f)
				if when == "while the retry is queued" {
					runReconciliation(f)
				}
				return order, key
			})
		})
	}
}

// A fully refunded payment is not an orphan, but its order must still find it.
func TestRestore_LostOrderAndRefundAreNotRepeated(t *testing.T) {
	t.Parallel()
	acrossReconciliation(t, func(f *pt.Fixture, retry func() (orders.Order, operations.Key)) {
		payAndRefund := func(order orders.Order, key operations.Key) {
			f.Succeed(key)
			f.Succeed(f.RequestRefund(order, "rfd_1", 0))
			f.Succeed(f.RequestCharge(order, "pay_1", payments.Tip, 100))
		}
		payAndRefund(placeLostOrder(f))
		payAndRefund(retry())
		require.ElementsMatch(f.T, []int64{3600, 100}, f.Charged())
		require.Equal(f.T, []int64{3600}, f.Refunded())
	})
}

func TestRestore_LostAuthenticationResumes(t *testing.T) {
	t.Parallel()
	acrossReconciliation(t, func(f *pt.Fixture, retry func() (orders.Order, operations.Key)) {
		_, key := f.PlaceWith(f.Installation.DeriveID("ord", "lost"),
			payments.Method{PaymentMethod: pt.ThreeDSecure, ShopURL: "http://shop.example"})
		intent := f.Run(key).ProviderRef

		order, _ := retry()
		require.Equal(f.T, intent, f.Run(key).ProviderRef)
		f.Authenticate(intent, "approve")
		f.Run(key)
		f.RequirePaidOnce(order, key)
	})
}

func TestRestore_FirstAttemptYieldsToALostSecondAttempt(t *testing.T) {
	t.Parallel()
	acrossReconciliation(t, func(f *pt.Fixture, retry func() (orders.Order, operations.Key)) {
		order, first := placeLostOrder(f)
		f.Abandon(first)
		f.Succeed(f.RequestRetry(order, 1, pt.Visa))

		order, _ = retry()
		require.Equal(f.T, operations.Canceled, f.Run(first).Outcome)
		f.RequirePaidOnce(order, f.Run(f.RequestRetry(order, 1, pt.Visa)).Key)
		require.Empty(f.T, f.Orphans())
	})
}

func TestRestore_AbandonAfterReconciliationLosesNothing(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	refund := f.RequestRefund(f.Paid(), "rfd_1", 500)
	order, charge := f.Place(pt.Visa)
	restore := f.Backup()
	f.Succeed(refund)
	f.Succeed(charge)
	restore()
	runReconciliation(f)
	f.Exec(`DELETE FROM outbox_messages`) // keeps only the syncs that Abandon requests

	f.Abandon(refund)
	f.Abandon(charge)
	f.RunSyncs()
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM refunds WHERE state = 'succeeded'`))
	require.Len(t, f.Orphans(), 1)
	require.Equal(t, operations.Canceled, f.Run(f.RequestRetry(order, 1, pt.Visa)).Outcome)
	require.Len(t, f.Charged(), 2)
}

func TestCharge_DoesNotSearchWhatIsReconciled(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	f.Advance(72 * time.Hour)
	runReconciliation(f)
	f.Fault("html_502", pt.ListIntents, 0)
	f.Succeed(f.RequestCharge(order, "pay_1", payments.Tip, 100))
}

func TestRestore_LostOrderRecoversItsDispute(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	restore := f.Backup()
	lost, key := f.Place("pm_card_createDispute")
	f.Succeed(key)
	restore()

	f.PlaceWith(lost.PublicID, payments.Method{PaymentMethod: pt.Visa})
	f.Succeed(key)
	f.RunSyncs()
	require.Equal(t, 1, f.Messages(payments.TopicDisputeOpened))
}

package payments_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
	"shop/internal/platform/alerts"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

func requestReturn(f *paymentstest.Fixture, intent, id string) (key once.Key, err error) {
	err = postgres.InTx(f.T.Context(), f.Pool, func(tx pgx.Tx) (err error) {
		key, err = payments.RequestReturn(f.T.Context(), tx, f.Ops, intent, id)
		return err
	})
	return key, err
}

func requireNotReturnable(f *paymentstest.Fixture, intent string) {
	f.T.Helper()
	_, err := requestReturn(f, intent, "act_refused")
	require.Equal(f.T, apperr.Conflict, apperr.KindOf(err))
}

func placeLostOrder(f *paymentstest.Fixture) (orders.Order, once.Key) {
	return f.PlaceWith(f.Installation.DeriveID("ord", "lost"), payments.Method{PaymentMethod: paymentstest.Visa})
}

// losePaidOrder pays an order, erases it with a restore, and lets its idempotency keys expire.
func losePaidOrder(f *paymentstest.Fixture) (intent string) {
	restore := f.Backup()
	_, key := placeLostOrder(f)
	intent = f.Succeed(key).ProviderRef
	restore()
	f.Advance(72 * time.Hour)
	return intent
}

func TestOrphan_AdoptedByRetriedOrder(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	intent := losePaidOrder(f)
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))

	order, key := placeLostOrder(f)
	require.Equal(t, order.PublicID, f.Orphans()[0].OrderPublicID)
	requireNotReturnable(f, intent)

	require.Equal(t, intent, f.Succeed(key).ProviderRef)
	f.RequirePaidOnce(order, key)
	require.Empty(t, f.Orphans())
	requireNotReturnable(f, intent)
	f.RequireInvariants()

	// A comparison that raced with the charge records the orphan again.
	f.Exec(`UPDATE unclaimed_intents SET finalized_at = NULL`)
	requireNotReturnable(f, intent)
	_, err := payments.NewComparer(f.Pool, f.Ops, f.Gateway, f.Log).RecheckOrphan(t.Context(), intent)
	require.NoError(t, err)
	require.Empty(t, f.Orphans())
}

func TestOrphan_ChargeWaitsForItsReturn(t *testing.T) {
	t.Parallel()
	for _, returned := range []bool{true, false} {
		f := paymentstest.New(t)
		intent := losePaidOrder(f)
		require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
		returnKey, err := requestReturn(f, intent, "act_1")
		require.NoError(t, err)
		order, key := placeLostOrder(f)
		require.Equal(t, once.Waiting, f.Run(key).State)

		if !returned {
			f.Abandon(returnKey)
			f.Run(key)
			f.RequirePaidOnce(order, key)
			continue
		}
		f.Succeed(returnKey)
		f.Run(key)
		require.Equal(t, orders.PaymentFailed, f.Order(order).State)
		require.Equal(t, []int64{3600}, f.Refunded())

		f.Succeed(f.RequestRetry(order, 1, paymentstest.Visa))
		require.Equal(t, []int64{3600, 3600}, f.Charged())
		f.RequireInvariants()
	}
}

func TestReturnOrphan_ReturnsDuplicatePayment(t *testing.T) {
	t.Parallel()
	for capture, endpoint := range map[string]string{
		"automatic": paymentstest.CreateRefund, "manual": paymentstest.CancelIntent,
	} {
		t.Run(capture, func(t *testing.T) {
			t.Parallel()
			f := paymentstest.New(t)
			order, charge := f.Place(paymentstest.Visa)
			original := f.Succeed(charge).ProviderRef
			duplicate := f.PayInStripe(fmt.Sprintf("capture_method=%s&metadata[order_id]=%s&metadata[payment_id]=%[2]s",
				capture, order.PublicID))

			f.Receive(stripe.Event{
				Type: "charge.succeeded", PaymentIntent: duplicate, Order: order.PublicID, Payment: order.PublicID,
			})
			f.RunSyncs()
			require.Contains(t, f.Orphans()[0].Note, "duplicate of "+original)
			require.EqualValues(t, 777, f.Orphans()[0].Amount.Amount)
			requireNotReturnable(f, original)

			key, err := requestReturn(f, duplicate, "act_1")
			require.NoError(t, err)
			f.LoseResponse(key, endpoint)
			requireNotReturnable(f, duplicate)

			f.Succeed(key)
			require.Empty(t, f.Orphans())
			require.EqualValues(t, 777, stripe.LatestCharge(f.Intent(duplicate)).AmountRefunded)
			require.Equal(t, 1, f.Count(`SELECT count(*) FROM payments`))
			f.RequireInvariants()
		})
	}
}

func TestReturnOrphan_RefundsOnceAcrossRestores(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	intent := f.PayInStripe("")
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	restore := f.Backup()

	for _, id := range []string{"act_1", "act_1", "act_2"} {
		restore()
		key, err := requestReturn(f, intent, id)
		require.NoError(t, err)
		f.Succeed(key)
		require.Equal(t, []int64{777}, f.Refunded())
		require.Empty(t, f.Orphans())
		f.Advance(25 * time.Hour)
	}
}

// A comparison that overlaps a refund must not reopen the orphan. If it did, the lost order could adopt the refunded
// payment when it is placed again, and count as paid.
func TestReturnOrphan_RefundDuringAComparisonStaysResolved(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	intent := losePaidOrder(f)
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	returnKey, err := requestReturn(f, intent, "act_1")
	require.NoError(t, err)

	var returned atomic.Bool
	f.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/v1/disputes" && !returned.Swap(true) { // the comparison has already found no refunds
			f.Succeed(returnKey)
		}
		return false
	})
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	require.Equal(t, []int64{3600}, f.Refunded())
	require.Empty(t, f.Orphans())

	order, key := placeLostOrder(f)
	f.Run(key)
	require.Equal(t, orders.PaymentFailed, f.Order(order).State)
}

// Reconciliation lists a page of PaymentIntents and then compares each, so its copy can be older than a void.
func TestReturnOrphan_VoidBeforeAComparisonStaysResolved(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	listed := f.Intent(f.PayInStripe("capture_method=manual"))
	require.NoError(t, f.Service.SyncIntent(t.Context(), listed.ID))
	key, err := requestReturn(f, listed.ID, "act_1")
	require.NoError(t, err)
	f.Succeed(key)

	finding, err := payments.NewComparer(f.Pool, f.Ops, f.Gateway, f.Log).CompareIntent(t.Context(), listed)
	require.NoError(t, err)
	require.Equal(t, payments.FindingNone, finding)
	require.Empty(t, f.Orphans())
}

// A refund can fail, and its event be handled, after a worker has seen it succeed and before that worker commits.
func TestOrphan_ReopensIfItsRefundFailsBeforeItIsResolved(t *testing.T) {
	t.Parallel()
	for name, resolve := range map[string]func(f *paymentstest.Fixture, intent string){
		"returned": func(f *paymentstest.Fixture, intent string) {
			key, err := requestReturn(f, intent, "act_1")
			require.NoError(f.T, err)
			f.Succeed(key)
		},
		"refunded in Stripe": func(f *paymentstest.Fixture, intent string) {
			f.RefundInStripe(intent, 777)
			_, err := payments.NewComparer(f.Pool, f.Ops, f.Gateway, f.Log).RecheckOrphan(f.T.Context(), intent)
			require.NoError(f.T, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := paymentstest.New(t)
			intent := f.PayInStripe("payment_method=pm_card_refundFail")
			require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
			afterNextResponse(f, "GET /v1/disputes", func() { // the last request before the commit
				f.Sim(http.MethodPost, "/_sim/clock", map[string]any{"advance": "1m"}, nil) // the refund fails
				f.Notify("refund.updated", intent)
			})
			resolve(f, intent)
			require.Len(t, f.Orphans(), 1)
		})
	}
}

func TestReturnOrphan_RefusalKeepsOrphanOpen(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	intent := f.PayInStripe("payment_method=pm_card_createDispute")
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))

	key, err := requestReturn(f, intent, "act_1")
	require.NoError(t, err)
	require.Equal(t, once.Failed, f.Run(key).Outcome)
	require.Len(t, f.Orphans(), 1)
}

func TestReturnOrphan_CanBeAbandoned(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	for _, capture := range []string{"automatic", "manual"} {
		intent := f.PayInStripe("capture_method=" + capture)
		require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
		key, err := requestReturn(f, intent, "act_1")
		require.NoError(t, err)
		require.Equal(t, once.Canceled, f.Abandon(key).Outcome)
		require.Zero(t, stripe.LatestCharge(f.Intent(intent)).AmountRefunded)
	}
	require.Len(t, f.Orphans(), 2)
}

func TestOrphan_OrderTakesNoCardAfterItsReturnFails(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	restore := f.Backup()
	id, card := f.Installation.DeriveID("ord", "lost"), payments.Method{PaymentMethod: closedCard}
	_, key := f.PlaceWith(id, card)
	intent := f.Succeed(key).ProviderRef
	restore()
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	f.RefundInStripe(intent, 3600)
	f.Notify("refund.created", intent)
	order, key := f.PlaceWith(id, card)
	require.Equal(t, once.Canceled, f.Run(key).Outcome)

	f.Advance(time.Minute)
	f.Notify("refund.updated", intent)
	f.InTx(func(tx pgx.Tx) error {
		_, err := payments.RequestRetry(t.Context(), tx, f.Ops, f.Orders, order, 1, card)
		require.ErrorContains(t, err, "still holds")
		return nil
	})
}

func TestOrphan_AdoptedAuthorizationKeepsItsAge(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	restore := f.Backup()
	id := f.Installation.DeriveID("ord", "lost")
	card := payments.Method{PaymentMethod: paymentstest.Visa, Capture: payments.CaptureManual}
	_, key := f.PlaceWith(id, card)
	intent := f.Succeed(key).ProviderRef
	restore()
	f.Advance(72 * time.Hour)
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))

	_, key = f.PlaceWith(id, card)
	f.Succeed(key)
	require.Zero(t, f.Exceptions())
	f.Advance(49 * time.Hour)
	require.EqualValues(t, 1, f.Exceptions().ExpiringAuthorizations)
}

func TestOrphan_ShowsWhatStripeHolds(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	synced := func(intent string) payments.OrphanPayment {
		require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
		orphan, err := payments.FindOpenOrphan(t.Context(), f.Pool, intent)
		require.NoError(t, err)
		return orphan
	}
	require.Zero(t, synced(f.PayInStripe("metadata[installation]=other")))

	intent := f.PayInStripe("capture_method=manual")
	require.Contains(t, synced(intent).Note, "(uncaptured)")
	f.CaptureInStripe(intent, 700)
	require.NotContains(t, synced(intent).Note, "(uncaptured)")
	refund := f.RefundInStripe(intent, 700)
	require.Zero(t, synced(intent))
	f.SetRefundStatus(refund, "failed", "declined")
	require.Equal(t, "declined", synced(intent).FailureCode)

	// A pending refund is an exception if it was made in Stripe, but a return has an operation to watch it.
	f.RefundInStripe(intent, 100)
	require.EqualValues(t, 600, synced(intent).Held.Amount)
	const slowCard = "payment_method=pm_card_pendingRefund"
	inStripe, returned := f.PayInStripe(slowCard), f.PayInStripe(slowCard)
	f.RefundInStripe(inStripe, 100)
	synced(inStripe)
	key, err := requestReturn(f, synced(returned).Intent, "act_1")
	require.NoError(t, err)
	require.Equal(t, once.Waiting, f.Run(key).State)
	again, err := requestReturn(f, returned, "act_1")
	require.NoError(t, err)
	require.Equal(t, key, again)
	synced(returned)
	f.Advance(8 * 24 * time.Hour)
	require.EqualValues(t, 1, f.Exceptions().PendingOrphans)
	require.Equal(t, inStripe, f.Exceptions().PendingOrphan)

	resolved, err := payments.NewComparer(f.Pool, f.Ops, f.Gateway, f.Log).RecheckOrphan(t.Context(), "pi_deleted")
	require.NoError(t, err)
	require.False(t, resolved)
}

func TestOrphan_PendingRefundNeedsAttentionAfterItsOperationIsLost(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	restore := f.Backup()
	order, charge := f.Place("pm_card_pendingRefund")
	intent := f.Succeed(charge).ProviderRef
	refund := f.Run(f.RequestRefund(order, "rfd_1", 0)).ProviderRef
	f.SetRefundStatus(refund, "pending", "")
	restore()

	f.Advance(8 * 24 * time.Hour)
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	require.EqualValues(t, 1, f.Exceptions().PendingRefunds)

	f.SetRefundStatus(refund, "succeeded", "")
	f.Notify("refund.updated", intent)
	require.Zero(t, f.Exceptions())
}

func TestOrphan_PendingRefundMadeInStripeNeedsAttentionDuringAReturn(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	intent := f.PayInStripe("payment_method=pm_card_pendingRefund")
	f.SetRefundStatus(f.RefundInStripe(intent, 100), "pending", "")
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	key, err := requestReturn(f, intent, "act_1")
	require.NoError(t, err)
	require.Equal(t, once.Waiting, f.Run(key).State)

	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	f.Advance(8 * 24 * time.Hour)
	require.Equal(t, intent, f.Exceptions().PendingOrphan)
}

func TestReturnOrphan_ReturnsThePaymentOfAFailedCharge(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	intent, resend := orphanOfLostOrder(f)
	refund := f.RefundInStripe(intent, 3600)
	f.Notify("refund.created", intent)
	_, charge := resend()
	require.Equal(t, once.Canceled, f.Run(charge).Outcome)
	f.SetRefundStatus(refund, "failed", "declined")
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))

	key, err := requestReturn(f, intent, "act_1")
	require.NoError(t, err)
	f.Succeed(key)
	require.Empty(t, f.Orphans())
}

func TestOrphan_SettledOneWarnsOnceForEachDispute(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	intent, _ := orphanOfLostOrder(f)
	settle(f, intent, 0)
	var disputes []string // newest first; the simulator allows only one
	for i, status := range []string{"lost", "warning_needs_response"} {
		disputes = slices.Insert(disputes, 0,
			fmt.Sprintf(`{"id": "dp_%d", "status": %q, "amount": 100, "currency": "usd"}`, i, status))
		list := `{"data": [` + strings.Join(disputes, ",") + `]}`
		f.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path == "/v1/disputes" {
				fmt.Fprint(w, list)
			}
			return r.URL.Path == "/v1/disputes"
		})
		for _, want := range []bool{true, false} {
			require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
			_, raised, err := alerts.Dismiss(t.Context(), f.Pool, "settled_payment_changed")
			require.NoError(t, err)
			require.Equal(t, want, raised, status)
		}
	}
}

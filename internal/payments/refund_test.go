package payments_test

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
)

func TestRefund_InPartsUntilNothingIsLeft(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	for i, amount := range []int64{1000, 0} {
		f.Succeed(f.RequestRefund(order, fmt.Sprint("rfd_", i), amount))
		refunded, err := payments.RefundedOrders(t.Context(), f.Pool, []int64{order.ID})
		require.NoError(t, err)
		require.Equal(t, map[int64]bool{order.ID: amount == 0}, refunded)
	}
	require.ElementsMatch(t, []int64{1000, 2600}, f.Refunded())
	require.Equal(t, 2, f.Messages(payments.TopicRefunded))
	require.Equal(t, orders.Paid, f.Order(order).State)
	require.ErrorContains(t, tryRefund(f, order, "rfd_3", 1), "$0.00")
	f.RequireInvariants()
}

func TestRefund_WithoutPermissionIsStuckUntilRetried(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	deny := func(key once.Key) {
		f.Fault("permission_denied", pt.CreateRefund, 0)
		require.Equal(t, payments.ReasonPermissionDenied, f.Run(key).Reason)
		f.ClearFaults()
		f.Configure(stripe.Config{})
	}
	key := f.RequestRefund(order, "rfd_1", 1000)
	deny(key)
	require.False(t, f.Op(key).OutcomeUnknown)

	f.Advance(time.Hour)
	require.True(t, f.Retry(key).Succeeded())

	// A 403 says nothing about an earlier request.
	key = f.RequestRefund(order, "rfd_2", 500)
	runWithFault(f, key, "html_502", pt.CreateRefund)
	f.Advance(time.Hour)
	deny(key)
	require.True(t, f.Op(key).OutcomeUnknown)
	f.Advance(48 * time.Hour)
	require.Equal(t, payments.ReasonRefundUnconfirmed, f.Retry(key).Reason)

	// Nor about one that another worker sends meanwhile, so the marker stays.
	key = f.RequestRefund(order, "rfd_3", 200)
	deny(key)
	f.Advance(48 * time.Hour)
	require.Equal(t, payments.ReasonRefundUnconfirmed, f.Retry(key).Reason)
	require.Equal(t, []int64{1000}, f.Refunded())
}

func TestRefund_Replayed500StaysUnknown(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	key := f.RequestRefund(order, "rfd_1", 0)
	runWithFault(f, key, "error_500_without_effect", pt.CreateRefund)

	for _, wait := range []time.Duration{time.Minute, 2 * time.Hour, 30 * time.Hour, 240 * time.Hour} {
		f.Advance(wait)
		require.True(t, f.Run(key).OutcomeUnknown, wait)
		require.Error(t, tryRefund(f, order, "rfd_2", 100), "the amount must stay reserved")
	}
	require.Equal(t, once.Stuck, f.Op(key).State)
	require.Empty(t, f.Refunded())

	refundWithMetadata(f, order, key, 3600)
	require.NoError(t, f.Service.SyncIntent(t.Context(), f.IntentID(order)))
	require.True(t, f.Op(key).Succeeded())
	require.Equal(t, []int64{3600}, f.Refunded())
}

func TestRefund_UnknownOutcomeAcrossTheKeyWindow(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	for i, tc := range []struct {
		fault  string
		hours  time.Duration
		state  once.State
		writes int
	}{
		{"html_502", 19, once.Done, 1},
		{"html_502", 25, once.Stuck, 0}, // the lost response may have been a 500
		{"html_502_with_effect", 25, once.Done, 0},
		{"error_500_with_effect", 200, once.Done, 0},
	} {
		key := f.RequestRefund(order, fmt.Sprint("rfd_", i), 900)
		runWithFault(f, key, tc.fault, pt.CreateRefund)
		f.Advance(tc.hours * time.Hour)
		require.Len(t, writesDuring(f, func() { f.Run(key) }), tc.writes, tc)
		require.Equal(t, tc.state, f.Op(key).State, tc)
	}
	require.Equal(t, []int64{900, 900, 900}, f.Refunded())
}

// Stripe allows 50 metadata keys.
func TestRefund_MarkersDoNotAccumulate(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	before := len(f.Intent(f.IntentID(order)).Metadata)
	f.Succeed(f.RequestRefund(order, "rfd_1", 100))
	f.Succeed(f.RequestRefund(order, "rfd_2", 100))
	rejectWrites(f, "/refunds", "Insufficient funds in your Stripe balance to refund this amount.")
	require.Equal(t, once.Failed, f.Run(f.RequestRefund(order, "rfd_3", 100)).Outcome)
	require.Len(t, f.Intent(f.IntentID(order)).Metadata, before+1, "only the ended marker of rfd_3 stays")
}

func TestRefund_RefusalReleasesTheAmount(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	requireRefused := func(id, message string) {
		require.Equal(t, once.Failed, f.Run(f.RequestRefund(order, id, 3600)).Outcome)
		refund, err := payments.FindRefund(t.Context(), f.Pool, id)
		require.NoError(t, err)
		require.Contains(t, refund.FailureMessage, message)
	}

	f.RefundInStripe(f.IntentID(order), 3600)
	requireRefused("rfd_1", "already been refunded")
	rejectWrites(f, "/refunds", "Insufficient funds in your Stripe balance to refund this amount.")
	requireRefused("rfd_2", "add funds")

	f.Configure(stripe.Config{})
	order, charge := f.Place("pm_card_createDispute")
	f.Succeed(charge)
	f.Advance(time.Minute)
	requireRefused("rfd_3", "disputed")
	require.Equal(t, 3, f.Messages(payments.TopicRefundFailed))
}

func TestRefund_PollsWhilePending(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, charge := f.Place("pm_card_pendingRefund")
	f.Succeed(charge)
	key := f.RequestRefund(order, "rfd_1", 0)
	require.Equal(t, payments.ReasonProcessing, f.Run(key).Reason)
	require.Zero(t, f.Messages(payments.TopicRefunded))

	f.Advance(time.Minute)
	require.Empty(t, writesDuring(f, func() { f.Succeed(key) }))
	f.RequireInvariants()
}

func TestRefund_SyncRecordsEachRefundOnce(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	requireSynced := func(count, total int) {
		for range 2 {
			require.NoError(t, f.Service.SyncIntent(t.Context(), f.IntentID(order)))
		}
		require.Equal(t, total, f.Count(`SELECT sum(amount) FROM refunds WHERE state = 'succeeded'`))
		require.Equal(t, count, f.Messages(payments.TopicRefunded))
	}

	f.RefundInStripe(f.IntentID(order), 300)
	waiting := f.RequestRefund(order, "rfd_1", 500)
	runWithFault(f, waiting, "drop_after", pt.CreateRefund)
	stuck := f.RequestRefund(order, "rfd_2", 100)
	rejectWrites(f, "/refunds", "Invalid request")
	f.Run(stuck)
	requireSynced(2, 800)
	require.True(t, f.Op(waiting).Succeeded())
	require.Equal(t, once.Stuck, f.Op(stuck).State)

	refundWithMetadata(f, order, stuck, 100)
	requireSynced(3, 900)
	require.True(t, f.Op(stuck).Succeeded())

	// Refunds with copied metadata are separate refunds.
	refundWithMetadata(f, order, waiting, 10)
	refundWithMetadata(f, order, payments.InitialChargeKey(order.PublicID, 1), 10)
	requireSynced(5, 920)
}

func TestRefund_ImportWaitsForTheCapture(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	intent := f.IntentID(f.Authorized())
	f.CaptureInStripe(intent, 3600)
	f.RefundInStripe(intent, 100)

	require.ErrorIs(t, f.Service.SyncIntent(t.Context(), intent), payments.ErrNotRecorded)
	require.NoError(t, f.Service.SyncAuthorization(t.Context(), intent))
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	require.Equal(t, 3500, f.Count(`SELECT sum((payload ->> 'net')::int) FROM outbox_messages`))
	f.RequireInvariants()
}

// refundWithMetadata creates a refund at Stripe that names an operation.
func refundWithMetadata(f *pt.Fixture, order orders.Order, key once.Key, amount int64) {
	form := url.Values{"payment_intent": {f.IntentID(order)}, "amount": {fmt.Sprint(amount)}}
	form.Set("metadata["+stripe.MetadataOperation+"]", string(key))
	f.API(http.MethodPost, "/v1/refunds", form, nil)
}

func TestRefund_TotalsNeverExceedThePayment(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	key, intent := f.RequestRefund(order, "rfd_1", 0), f.IntentID(order)
	runWithFault(f, key, "error_500_without_effect", pt.CreateRefund)
	for _, step := range []struct{ inStripe, pending int64 }{{1000, 2600}, {2600, 0}} {
		f.RefundInStripe(intent, step.inStripe)
		require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
		payment, _, err := payments.PaymentByIntent(t.Context(), f.Pool, intent)
		require.NoError(t, err)
		require.EqualValues(t, 3600, payment.Refunded.Amount)
		require.Equal(t, step.pending, payment.RefundPending.Amount)
	}

	f.Advance(25 * time.Hour)
	op := f.Abandon(key)
	require.True(t, op.NeedsConsent, "the other refunds can still fail")
	consent := &onceadmin.Consent{By: "ada", Token: onceadmin.Available(op, op.UpdatedAt).Abandon.ConsentToken}
	require.NoError(t, onceadmin.NewCommands(f.Pool).Abandon(t.Context(), op, consent))
	require.Equal(t, once.Canceled, f.Run(key).Outcome)
	f.RequireInvariants()
}

func TestRequestRefund_SaysWhyItIsRefused(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	paid, authorized, voided := f.Paid(), f.Authorized(), f.Authorized()
	f.Succeed(f.RequestVoid(voided, "void_1"))
	declined, charge := f.Place(pt.Declined)
	f.Run(charge)
	f.RequestRefund(paid, "rfd_used", 0)
	f.RequestCharge(paid, "pay_tip", payments.Tip, 100)

	const duplicate, reused = "duplicate request", "rfd_used is already used"
	for i, tc := range []struct {
		order       orders.Order
		id, payment string
		amount      int64
		want        string
	}{
		{paid, "rfd_used", "", 0, duplicate},
		{paid, "rfd_used", recordedRefund(f, "rfd_used").Payment, 3600, duplicate},
		{paid, "rfd_used", "pay_tip", 0, reused},
		{paid, "rfd_used", "", 100, reused},
		{authorized, "rfd_used", "", 0, reused},
		{paid, "rfd_1", "", 0, "Only $0.00"},
		{authorized, "rfd_1", "", 0, "has not been captured"},
		{voided, "rfd_1", "", 0, "has been voided"},
		{declined, "rfd_1", "", 0, "has not been paid"},
		{declined, "rfd_1", payments.InitialChargeID(charge), 0, "has not succeeded."},
		{paid, "rfd_1", "pay_tip", 0, "has not succeeded yet"},
		{declined, "rfd_1", "pay_tip", 0, "has no payment"},
		{paid, "rfd_1", "pay_unknown", 0, "has no payment"},
	} {
		err := requestError(pt.Submit(f, payments.RequestRefund, payments.RefundRequest{
			ID: tc.id, OrderID: tc.order.ID, Payment: tc.payment, Amount: tc.amount, Reason: "damaged", Actor: "ada",
		}))
		require.ErrorContains(t, err, tc.want, "case %d", i)
	}
	_, err := payments.FindRefund(t.Context(), f.Pool, "rfd_1")
	require.Equal(t, apperr.NotFound, apperr.KindOf(err))
}

package admin_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/payments"
)

const (
	returnLink  = "a[href$='/return_payment']"
	pendingCard = "pm_card_pendingRefund"
)

func (f *fixture) syncIntent(intent string) {
	f.T.Helper()
	require.NoError(f.T, f.Service.SyncIntent(f.T.Context(), intent))
}

// pendingRefund returns a payment and a refund of $5.00 that was made in Stripe, stays pending and is not yet recorded.
func (f *fixture) pendingRefund() (intent, refundID string) {
	_, charge := f.Place(pendingCard)
	intent = f.Succeed(charge).ProviderRef
	refundID = f.RefundInStripe(intent, 500)
	f.SetRefundStatus(refundID, "pending", "")
	return intent, refundID
}

func TestPendingRefund_NeedsAttentionAWeekAfterStripeCreatedIt(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	order, charge := f.Place(pendingCard)
	f.Succeed(charge)
	own := f.RequestRefund(order, "rfd_1", 500)
	f.Run(own)
	intent, _ := f.pendingRefund()
	f.Advance((7*24 - 1) * time.Hour)
	f.syncIntent(intent)
	require.Zero(t, f.Exceptions().PendingRefunds)

	const advice = "Check your Stripe balance"
	vic := f.newUser("vic", auth.Viewer)
	vic.get("/admin").want(200, "past the deadline", advice)
	vic.get("/admin/operations/"+string(own)).want(200, advice)

	f.Advance(2 * time.Hour)
	vic = f.newSession(vic.user)
	overview := vic.get("/admin").want(200, "1 refund has been pending")
	vic.get(overview.href("#tasks a[href^='/admin/refunds']")).want(200, "pending in Stripe for over a week")
}

func TestReturnForm_ShowsWhatIsLeft(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, bob := f.newUser("ada", auth.Operator), f.newUser("bob", auth.Operator)
	intent := f.PayInStripe("amount=3600")
	refundID := f.RefundInStripe(intent, 3000)
	f.syncIntent(intent)

	path := ada.get("/admin/payments/orphans").href(returnLink)
	require.NotContains(t, ada.get(path).want(200, "$6.00").raw, "$36.00")
	request := ada.post(path, newForm()).redirect() // over the limit only together with the refund
	bob.get(request).want(200, "$6.00")

	f.SetRefundStatus(refundID, "failed", "unknown")
	f.syncIntent(intent)
	bob.post(request, approve).want(409, "changed since this request")

	f.RefundInStripe(intent, 3000)
	f.syncIntent(intent)
	bob.post(request, approve).want(303)
}

func TestReturnForm_WaitsForAChargebackButNotForAnInquiry(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, intent := f.newUser("ada", auth.Operator), f.PayInStripe("amount=900")
	listAfter := func(status string) response {
		f.SetDispute(intent, status, 900)
		f.syncIntent(intent)
		return ada.get("/admin/payments/orphans")
	}

	path := listAfter("warning_needs_response").want(200, "inquiry").href(returnLink)
	require.Zero(t, listAfter("needs_response").want(200, "Do not repay", "$0.00 held").count(returnLink))
	ada.post(path, newForm()).want(409, "A chargeback has taken $9.00")
	ada.post(listAfter("won").href(returnLink), newForm()).want(303)
}

func TestInquiry_IsNotShownAsAChargeback(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	order, charge := f.Place("pm_card_visa")
	ada, intent := f.newUser("ada", auth.Operator), f.Succeed(charge).ProviderRef
	f.SetDispute(intent, "warning_needs_response", 3600)
	require.NoError(t, f.Service.SyncDispute(t.Context(), payments.SyncRequest{PaymentIntent: intent}))

	for page, want := range map[string]string{
		"":                              "1 inquiry needs a response",
		"/orders":                       "inquiry needs response",
		"/payments/disputes":            "inquiry needs response",
		"/operations/" + string(charge): "inquiry needs response",
		"/orders/" + order.SubjectID():  "cannot ship because a payment has an open inquiry",
	} {
		require.NotRegexp(t, "disputed|dispute needs|warning needs", ada.get("/admin"+page).want(200, want).raw)
	}
}

func TestPendingRefund_OfAnOrphanNeedsAttentionUntilItEnds(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	intent := f.PayInStripe("")
	f.syncIntent(intent)
	refund := f.RefundInStripe(intent, 777)
	f.SetRefundStatus(refund, "pending", "")
	f.Notify("refund.created", intent)
	require.Zero(t, f.Exceptions())

	f.Advance((7*24 + 1) * time.Hour)
	require.EqualValues(t, 1, f.Exceptions().ByType()[payments.ExceptionPendingRefund])
	vic := f.newUser("vic", auth.Viewer)
	vic.get(vic.get("/admin").want(200, intent).href(`#tasks li:contains("pending for over a week") a`)).
		want(200, "refund.created")

	f.SetRefundStatus(refund, "succeeded", "")
	f.Notify("refund.updated", intent)
	require.Zero(t, f.Exceptions())
}

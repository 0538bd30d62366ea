package admin_test

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
)

const (
	settleLink = "a[href$='/mark_as_settled']"
	undoLink   = "a[href$='/undo_settlement']"
)

// owed returns a paid order of $36.00 with a failed refund of amount.
func (f *fixture) owed(amount int64) orders.Order {
	order, charge := f.Place("pm_card_refundFailRepeatedly")
	f.Succeed(charge)
	f.loseRefund(order, amount)
	return order
}

// loseRefund adds amount to the debt of an order from owed.
func (f *fixture) loseRefund(order orders.Order, amount int64) {
	f.Succeed(f.RequestRefund(order, "rfd_"+orders.NewToken(), amount))
	f.Advance(time.Minute)
	f.Notify("refund.updated", f.IntentID(order))
}

// addDuplicateRefund opens the review of a refund of $5.00 that the shop did not expect.
func (f *fixture) addDuplicateRefund(order orders.Order) {
	f.Exec(`
		INSERT INTO payment_reviews (provider_ref, order_id, op_key, expected, expected_currency,
			received, received_currency, note)
		VALUES ('re_1', $1, $2, 0, 'usd', 500, 'usd', 'duplicate')`,
		order.ID, f.Succeed(f.RequestRefund(order, "rfd_1", 500)).Key)
}

// openForm follows a link on a page, and returns the form that it leads to, with a reason and the given pairs.
func (b *browser) openForm(page, link string, pairs ...string) (path string, form url.Values) {
	b.T.Helper()
	path = b.get(page).want(200).href(link)
	return path, with(b.get(path).want(200).form(path, "reason", "wired to Ada"), pairs...)
}

func TestSettleForm_SettlesADebtOnceAndUndoesIt(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	bob, page := f.newUser("bob", auth.Operator), "/admin/orders/"+f.owed(900).SubjectID()
	list := bob.get("/admin").href(`#tasks li:contains("1 refund is owed") a`)
	refund := bob.get(list).want(200, "ada@example.com", "$9.00", "closed", "another way").href("a[href$='/refund']")
	require.Equal(t, "9.00", bob.get(refund).want(200, "first pays what is owed", "another way").value("#amount"))
	bob.get(page).want(200, "$9.00 owed", "Owed refunds", "Refund owed")

	path, form := bob.openForm(list, settleLink, "amount", "8.00")
	f.newUser("vic", auth.Viewer).get(path).want(200, "operator role")
	for _, amount := range []string{"", "-1", "nine", "36.01"} {
		bob.post(path, with(form, "amount", amount)).wantInvalid("amount")
	}
	require.Equal(t, "8.00", bob.post(path, with(form, "reason", " ")).wantInvalid("reason").value("#amount"))
	require.Len(t, f.Debts(), 1)

	bob.get(bob.post(path, form).redirect()).want(200, "Marked as settled", "wired to Ada", "bob must repay $8.00")
	bob.get(bob.post(path, form).redirect()).want(200, "Already submitted", "bob must repay $8.00")
	bob.post(path, with(form, "action_id", actions.NewID())).want(409, "settle")
	require.Empty(t, f.Debts())
	bob.get(page).want(200, "wired to Ada", "by bob, $8.00 of $9.00 repaid")
	bob.get(refund).want(200, "up to $28.00", "A repayment of $8.00")

	path, form = bob.openForm(page, undoLink)
	bob.get(path).want(200, "would pay them twice")
	bob.post(path, with(form, "reason", "")).wantInvalid("reason")
	bob.post(path, with(form, "version", "1")).want(409, "changed since this form was opened")
	bob.post(path, form).want(303)
	bob.post(path, with(form, "action_id", actions.NewID())).want(409, "already")
	require.Zero(t, bob.get(page).want(200, "Settlement undone", "Owed refunds").count(undoLink))
	require.Equal(t, []int{1, 1}, []int{f.audited("mark_as_settled"), f.audited("undo_settlement")})
}

func TestSettleForm_RefusesAStalePageOrRequest(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, bob, order := f.newUser("ada", auth.Operator), f.newUser("bob", auth.Operator), f.owed(1100)
	path, form := ada.openForm("/admin/payments/owed", settleLink, "amount", "11.00")
	f.loseRefund(order, 1100) // the same amount is listed, but twice as much may be due
	corrected := ada.post(path, with(form, "amount", "")).form(path, "amount", "11.00", "reason", "wired")
	ada.post(path, corrected).want(409, "changed")

	request := ada.post(ada.openForm("/admin/payments/owed", settleLink, "amount", "12.00")).redirect()
	f.RefundInStripe(f.IntentID(order), 100)
	f.Notify("refund.created", f.IntentID(order))
	bob.post(request, approve).want(409, "has changed since this request")
	require.Len(t, f.Debts(), 1)
	require.Zero(t, f.audited("approve.mark_as_settled"))
}

func TestSettleForm_NeedsTheApprovalOfARefund(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, bob := f.newUser("ada", auth.Operator), f.newUser("bob", auth.Operator)
	order := f.owed(600)
	page := "/admin/orders/" + order.SubjectID()
	ada.post(ada.openForm(page, settleLink, "amount", "6.00")).want(303)
	f.loseRefund(order, 500) // over the limit only together with the first repayment
	path, form := ada.openForm(page, settleLink, "amount", "1.00")
	ada.get(path).want(200, "A repayment of $6.00")
	ada.get("/admin/payments/owed").want(200, "A repayment of $6.00")

	refund := bob.post(refundURL(order), newForm("amount", "5.00")).redirect()
	ada.post(path, form).want(409, "bob has requested “Refund”")
	bob.post(refund, reject).want(303)

	request := ada.post(path, form).redirect()
	ada.post(path, with(form, "action_id", actions.NewID())).want(409, "ada has requested “Mark as settled”")
	ada.get(refundURL(order)).want(200, "ada has requested “Mark as settled”")
	bob.get(request).want(200, "Mark as settled $5.00", "a repayment of $1.00")
	require.Len(t, f.Debts(), 1)
	bob.post(request, approve).want(303)
	ada.get(page).want(200, "by ada, $1.00 of $5.00 repaid")

	request = ada.post(ada.openForm(page, undoLink)).redirect()
	require.Empty(t, f.Debts())
	bob.post(request, approve).want(303)
	require.Len(t, f.Debts(), 1)
}

func TestSettleRequest_TellsItsRequesterWhenToPay(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, bob, page := f.newUser("ada", auth.Operator), f.newUser("bob", auth.Operator), orderPage(f.owed(1200))
	notices := func(path string) string { return strings.Join(ada.get(path).texts("main .notice-title"), "; ") }
	settle := func(amount string) string {
		return ada.post(ada.openForm(page, settleLink, "amount", amount)).redirect()
	}

	rejected := settle("12.00")
	bob.post(rejected, reject).want(303)
	request := settle("11.00")
	require.Equal(t, "Pending approval; Do not pay yet", notices(request))
	bob.get(bob.post(request, approve).redirect()).want(200, "tell ada, and do not pay")
	require.Equal(t, "Approved by bob; ada must repay $11.00, unless that is done", notices(request))
	require.Equal(t, "Rejected by bob", notices(rejected))

	undo := ada.post(ada.openForm(page, undoLink)).redirect()
	require.Equal(t, "Pending approval", notices(undo))
	bob.post(undo, approve).want(303)
	goods := settle("0")
	require.Equal(t, "Pending approval", notices(goods))
	require.Equal(t, "Action recorded", notices(bob.post(goods, approve).redirect()))
	require.Equal(t, "Approved by bob; Do not pay", notices(request))
}

func TestOrderPage_SettlesDuplicates(t *testing.T) {
	t.Parallel()
	f := newFixtureWithoutApproval(t)
	root, order := f.newUser("root", auth.Admin), f.Paid()
	page := "/admin/orders/" + order.SubjectID()
	f.addOrphan() // of no order
	duplicate := f.PayInStripe("metadata[order_id]=" + order.PublicID + "&metadata[payment_id]=" + order.PublicID)
	require.NoError(t, f.Service.SyncIntent(t.Context(), duplicate))
	f.addDuplicateRefund(order)
	root.get(page+"/actions/erase_customer").want(200, "has the orphan payment "+duplicate)

	root.post(root.openForm(page, "#orphans "+settleLink, "amount", "7.77")).want(303)
	path, form := root.openForm(page, "#reviews "+settleLink)
	require.Zero(t, root.get(path).want(200, "$5.00 for re_1").count("#amount"))
	root.post(path, form).want(303)
	require.Equal(t, []int{0, 2}, []int{root.get(page).count(settleLink), root.get(page).count(undoLink)})
}

func TestOrphans_ShowDisputesAndWhatIsHeld(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	restore := f.Backup()
	_, charge := f.Place("pm_card_createDispute")
	disputed, refunded := f.Succeed(charge).ProviderRef, f.IntentID(f.Paid())
	restore()
	f.RefundInStripe(refunded, 600)
	f.Advance(time.Hour)
	for _, intent := range []string{disputed, refunded} {
		require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	}
	f.RunSyncs()

	vic := f.newUser("vic", auth.Viewer)
	vic.get("/admin/payments/orphans").want(200, "disputed", "$30.00 held")
	vic.get("/admin/payments/disputes").want(200, "No order", disputed[:10])
}

func TestRefundForm_RefusesADebtThatWasPaidInTheMeantime(t *testing.T) {
	t.Parallel()
	const list, refundLink = "/admin/payments/owed", "a[href$='/refund']"
	for name, link := range map[string]string{"repaid": settleLink, "reissued": refundLink} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixtureWithoutApproval(t)
			ada, bob := f.newUser("ada", auth.Operator), f.newUser("bob", auth.Operator)
			f.owed(900)
			path, form := ada.openForm(list, refundLink, "amount", "9.00", "confirm", "on")

			bob.post(bob.openForm(list, link, "amount", "9.00", "confirm", "on")).want(303)
			ada.post(path, form).want(409, "changed since this form was opened")
		})
	}
}

func TestSettleForm_ListsFailedRefundsAndNeedsApprovalForALargerRepayment(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, bob, order := f.newUser("ada", auth.Operator), f.newUser("bob", auth.Operator), f.owed(600)
	f.loseRefund(order, 600)
	f.Abandon(f.RequestRefund(order, "rfd_1", 100))
	page := "/admin/orders/" + order.SubjectID()
	path, form := ada.openForm(page, settleLink, "amount", "12.00")
	shown := ada.get(path).want(200, "is owed $6.00", "Maximum $36.00", "over $10.00", "account numbers", "no email")
	require.Regexp(t, `(\$6.00failed.*){2}\$1.00canceled`, shown.Find("#earlier-refunds").Text())
	shown.want(200, "repay each separate refund only once")

	request := ada.post(path, form).redirect()
	require.Len(t, f.Debts(), 1)
	bob.get(request).want(200, "Mark as settled $12.00")
	bob.post(request, approve).want(303)
	ada.post(ada.openForm(page, undoLink)).want(303)
	require.Empty(t, f.Debts(), "the undo needs approval too")
}

func TestOwedOrder_OffersOnlyWhatIsSafe(t *testing.T) {
	t.Parallel()
	const shipLink = "a[href$='/ship']"
	f := newFixtureWithoutApproval(t)
	ada, order := f.newUser("ada", auth.Operator), f.owed(3600)
	page, intent := "/admin/orders/"+order.SubjectID(), f.IntentID(order)
	dispute := func(status string, amount int64) {
		f.SetDispute(intent, status, amount)
		f.Notify("charge.dispute.updated", intent)
	}
	require.Zero(t, ada.get(page).want(200, "settled with 0").count(shipLink))
	settle := ada.get(page).href(settleLink)
	require.NotContains(t, ada.get(settle).raw, "has an open")

	dispute("warning_needs_response", 0)
	ada.get(settle).want(200, "has an open inquiry", "Maximum $36.00")
	ada.get(refundURL(order)).want(200, "up to $36.00")
	dispute("needs_response", 1000)
	ada.get(settle).want(200, "has an open dispute", "Maximum $26.00")
	ada.get(refundURL(order)).want(200, "up to $26.00", "taken part of the payment")
	dispute("under_review", 3600)
	ada.post(refundURL(order), newForm("amount", "1.00")).want(409, "chargeback has taken the money")

	dispute("won", 0)
	ada.post(ada.openForm(page, settleLink, "amount", "36.00")).want(303)
	require.Zero(t, ada.get(page).want(200, "fully refunded or repaid").count(shipLink))
}

func TestOrphans_AdviseARepaymentOnlyOfWhatIsHeld(t *testing.T) {
	t.Parallel()
	const list = "/admin/payments/orphans"
	f := newFixtureWithoutApproval(t)
	ada, intent := f.newUser("ada", auth.Operator), f.PayInStripe("")
	f.SetRefundStatus(f.RefundInStripe(intent, 777), "failed", "expired_or_canceled_card")
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	ada.get(list).want(200, "was closed", "another way")

	f.SetDispute(intent, "needs_response", 500)
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	require.NotContains(t, ada.get(list).raw, "another way")
	path, form := ada.openForm(list, settleLink, "amount", "2.78")
	ada.get(path).want(200, "has an open dispute", "Maximum $2.77")
	ada.post(path, form).wantInvalid("amount")
}

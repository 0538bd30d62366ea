package admin_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/alerts"
)

func orderPage(order orders.Order) string { return "/admin/orders/" + order.SubjectID() }

func operationPage(key once.Key) string { return "/admin/operations/" + string(key) }

// texts returns the text of each element that matches, with its whitespace collapsed.
func (r response) texts(selector string) (texts []string) {
	for _, e := range r.Find(selector).EachIter() {
		texts = append(texts, strings.Join(strings.Fields(e.Text()), " "))
	}
	return texts
}

// stick runs a refund while the API key lacks the permission for it.
func (f *fixture) stick(refund once.Key) {
	f.Fault("permission_denied", "POST /v1/refunds", 1)
	require.Equal(f.T, once.Stuck, f.Run(refund).State)
}

func TestRefundForm_NeverInvitesASecondRefund(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, bob, order := f.newUser("ada", auth.Operator), f.newUser("bob", auth.Operator), f.Paid()
	path, first := ada.openForm(orderPage(order), "a[href$='/refund']", "amount", "4.00", "confirm", "yes")
	require.Equal(t, "36.00", ada.get(path).want(200, "2 × $18.00", "stops its shipment").value("#amount"))

	confirmation := ada.get(ada.post(path, first).redirect())
	require.Equal(t, []string{"pending"}, confirmation.texts("#result .badge"))
	require.Equal(t, orderPage(order), confirmation.href("a:contains('Back to order')"))
	refund := once.Key(strings.TrimPrefix(confirmation.href("a:contains('View operation')"), operationPage("")))

	unfinished := ada.get(path).want(200, "$4.00 has already been requested")
	require.Equal(t, 1, unfinished.count("#amount[value='']"))
	require.Regexp(t, `\$4.00requested.*UTC.*wired to Ada`, unfinished.Find("#earlier-refunds").Text())
	second := unfinished.form(path, "amount", "4.00", "reason", "again", "confirm", "yes")
	request := ada.post(path, with(second, "action_id", actions.NewID(), "amount", "20.00")).redirect()
	require.Equal(t, request, bob.get(path).href("#earlier-refunds div:contains('awaiting approval') a"))
	require.Equal(t, []string{"$4.00"}, bob.get(request).texts("#earlier-refunds dt"))

	f.stick(refund)
	const stuck = "A refund of $4.00 is stuck"
	for _, page := range []response{ada.get(path).want(200, stuck), ada.post(path, second).want(409, stuck)} {
		require.Zero(t, page.count("#amount"))
		require.Equal(t, operationPage(refund), page.href("a:contains('View stuck operation')"))
	}
	require.Zero(t, bob.get(request).want(200, stuck).count("[value=approve]"))
	bob.post(request, approve).want(409, stuck)
	ada.get(ada.post(path, first).redirect()).want(200, "Already submitted")
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM refunds`))

	f.RequestRefund(order, "rfd_api", 100) // the API is not held
	f.Abandon(refund)
	require.Equal(t, 1, ada.get(path).count("#amount"))
}

func TestRefundForm_FillsInOnlyADebtAfterTheFirstRefund(t *testing.T) {
	t.Parallel()
	f := newFixtureWithoutApproval(t)
	ada, owed, repaid := f.newUser("ada", auth.Operator), f.owed(900), f.owed(900)
	abandoned, succeeded, inStripe := f.Paid(), f.Paid(), f.Paid()
	f.Abandon(f.RequestRefund(abandoned, "rfd_1", 900))
	f.Succeed(f.RequestRefund(succeeded, "rfd_2", 900))
	f.RefundInStripe(f.IntentID(inStripe), 900)
	f.Notify("refund.created", f.IntentID(inStripe))
	_, err := f.Settle(f.IntentID(repaid), 900)
	require.NoError(t, err)

	for name, order := range map[string]orders.Order{
		"abandoned": abandoned, "succeeded": succeeded, "in Stripe": inStripe, "repaid": repaid,
	} {
		require.Equal(t, 1, ada.get(refundURL(order)).count("#amount[value='']"), name)
		ada.post(refundURL(order), newForm("amount", "")).wantInvalid("amount")
	}
	require.Equal(t, "9.00", ada.get(refundURL(owed)).value("#amount"))
	tip := f.Succeed(f.RequestCharge(succeeded, "pay_tip", "tip", 500))
	require.Equal(t, "5.00", ada.get(operationPage(tip.Key)+"/actions/refund").value("#amount"))
}

func TestRefundForm_TrimsTheAmountAndStatesItsFormat(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, path := f.newUser("ada", auth.Operator), refundURL(f.Paid())
	for _, amount := range []string{"", " ", "7.5", "7,50", "7 50", "$7.50", "-7.50"} {
		page := ada.post(path, newForm("amount", amount)).want(422, "in the format 12.30")
		require.Equal(t, amount, page.value("#amount"))
	}
	ada.post(path, newForm("amount", " 0 ")).want(422, "greater than 0")
	ada.post(path, newForm("amount", "\u00a07.50 \t")).want(303)
	require.Equal(t, 750, f.Count(`SELECT sum(amount) FROM refunds`))
}

func TestOrderPage_OffersTheActionsOfEachPayment(t *testing.T) {
	t.Parallel()
	f := newFixtureWithoutApproval(t)
	ada, order := f.newUser("ada", auth.Operator), f.Paid()
	offered := func(b *browser, o orders.Order) []string { return b.get(orderPage(o)).want(200).texts(".actions > a") }
	require.Equal(t, []string{"Ship", "Capture", "Void"}, offered(ada, f.Authorized()))
	require.Equal(t, []string{"Mark as settled", "Refund"}, offered(ada, f.owed(3600)))
	require.Empty(t, offered(f.newUser("vic", auth.Viewer), order))

	refund := f.RequestRefund(order, "rfd_1", 400)
	tip := f.Succeed(f.RequestCharge(order, "pay_tip", "tip", 500))
	require.Equal(t, []string{"Ship", "Refund (order $36.00)", "Refund (tip $5.00)"}, offered(ada, order))
	f.stick(refund)
	require.Equal(t, []string{"Ship", "Refund (tip $5.00)"}, offered(ada, order))
	require.Zero(t, ada.get(operationPage(tip.Key)+"/actions/refund").want(200).count("#earlier-refunds"))

	path, form := ada.openForm(orderPage(order), "a[href$='/ship']")
	ada.get(path).want(200, "2 × $18.00", "Shipping address", "$4.00stuck")
	ada.get(ada.post(path, form).redirect()).want(200, "Unshipped orders")
}

func TestOrderPage_ShowsItsOwnTasksAsTheOverviewDoes(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	expiring := f.Authorized()
	f.Advance(6 * 24 * time.Hour)
	ada, owed := f.newUser("ada", auth.Operator), f.owed(900)
	stuck, late, disputed, reviewed, unapproved := f.Paid(), f.Paid(), f.Paid(), f.Paid(), f.Paid()
	f.stick(f.RequestRefund(stuck, "rfd_stuck", 400))
	f.Exec(`UPDATE operations SET deadline_at = created_at WHERE op_key = $1`, f.RequestRefund(late, "rfd_late", 400))
	f.SetDispute(f.IntentID(disputed), "needs_response", 0)
	f.Notify("charge.dispute.created", f.IntentID(disputed))
	f.addDuplicateRefund(reviewed)
	ada.post(refundURL(unapproved), newForm("amount", "20.00")).want(303)
	f.addOrphan()
	require.NoError(t, alerts.Raise(t.Context(), f.Pool, alerts.Alert{Code: "disk_full", Message: "Free some."}))
	f.Exec(`DELETE FROM outbox_messages`) // no relay runs

	overview := ada.get("/admin").texts(".task-text")
	for want, order := range map[string]orders.Order{
		"Capture or void": expiring, "repay the customer another way": owed, "Grant that permission": stuck,
		"waiting for a worker": late, "Submit evidence": disputed, "unexpected amount": reviewed,
		"needs approval": unapproved,
	} {
		page := ada.get(orderPage(order))
		tasks := page.texts(".task-text")
		require.Len(t, tasks, 1, want)
		require.Contains(t, tasks[0], want)
		require.Contains(t, overview, tasks[0])
		if link := page.href("#tasks a"); strings.HasPrefix(link, "#") {
			require.Equal(t, 1, page.count(link), want)
		}
	}
	require.NotContains(t, ada.get(orderPage(reviewed)).Text(), "Charged once")
	require.Zero(t, ada.get(orderPage(f.Paid())).want(200, "Charged once").count("#tasks"))
}

func TestPages_ShowThatASuccessfulRefundHasSinceFailed(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, order := f.newUser("ada", auth.Operator), f.owed(3600)
	search := ada.get("/admin/operations?q=" + order.Email)
	require.Equal(t, []string{"refund owed", "held", "failed"}, search.texts("main .badge-danger"))
	require.Equal(t, []string{"paid", "refund owed", "held"},
		ada.get("/admin/orders?shipment=unshipped").texts("main .badge"))
	require.Equal(t, []string{"paid", "refund owed", "shipment held"},
		ada.get(orderPage(order)).texts(".admin-head .badge"))

	refund := search.href("#operations a:contains(Refund)")
	page := ada.get(refund).want(200, "did not reach the customer", "is owed $36.00", "another way")
	require.Equal(t, []string{"failed"}, page.texts(".admin-head .badge-danger"))
	require.Subset(t, ada.json(refund), map[string]any{"state": "done", "outcome": "succeeded"})

	_, err := f.Settle(f.IntentID(order), 3600)
	require.NoError(t, err)
	ada.get(refund).want(200, "did not reach the customer", "Nothing is listed as owed")
	page = ada.get(orderPage(order)).want(200, "$36.00 repaid outside Stripe")
	require.Equal(t, []string{"paid", "will not ship"}, page.texts(".admin-head .badge"))
}

func TestOrders_ShowWhetherTheShipmentIsHeldOrDone(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada := f.newUser("ada", auth.Operator)
	shipped, voiding, stuck := f.Paid(), f.Authorized(), f.Paid()
	ada.post(refundURL(f.Paid()), newForm("amount", "36.00")).want(303)
	ada.post(refundURL(f.Paid()), newForm("amount", "35.00")).want(303)
	f.Succeed(f.RequestShipment(shipped))
	ada.post(ada.openForm(orderPage(voiding), "a[href$='/void']", "confirm", "yes")).want(303)
	shipment := f.RequestShipment(stuck)
	f.RequestRefund(stuck, "rfd_1", 3600)
	require.Equal(t, payments.ReasonNotPaid, f.Run(shipment).Reason)

	const column = "[data-label=Shipment]"
	require.Equal(t, []string{"–", "held", "held", "held", "shipped"}, ada.get("/admin/orders").texts(column))
	ada.post(operationPage(shipment)+"/actions/abandon", newForm("outcome", "canceled")).want(303)
	require.Equal(t, "abandoned", ada.get("/admin/orders").texts(column)[2])
}

func TestOrderPage_SaysWhereTheMoneyIs(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, lost, refunding := f.newUser("ada", auth.Operator), f.Paid(), f.Paid()
	f.SetDispute(f.IntentID(lost), "lost", 0)
	f.Notify("charge.dispute.closed", f.IntentID(lost))
	ada.get(orderPage(lost)).want(200, "$36.00 charged back", "Will not ship")

	refund := f.RequestRefund(refunding, "rfd_1", 3600)
	ada.get(orderPage(refunding)).want(200, "$36.00 pending", "shipment held")
	f.Succeed(refund)
	ada.get(orderPage(refunding)).want(200, "$36.00 refunded", "Will not ship")
}

func TestExpiredRequest_NeedsAttentionUntilItIsRejected(t *testing.T) {
	t.Parallel()
	f := newFixtureWithoutApproval(t) // dual approval has since been switched off
	ada, order := f.newUser("ada", auth.Operator), f.Paid()
	f.Exec(`
		INSERT INTO approval_requests (id, action, op_key, subject_type, subject_id, amount, currency, reason,
			requested_by, requested_name, requested_at)
		VALUES ('act_1', 'refund', $1, 'order', $2, 3600, 'usd', 'damaged', 'usr_1', 'Bob', now() - interval '2 days')`,
		payments.InitialChargeKey(order.PublicID, 1), order.SubjectID())

	require.Equal(t, 1, ada.get(refundURL(order)).count("#amount[value='']"))
	const menu = "nav a[href='/admin/approvals']"
	require.Equal(t, 1, ada.get("/admin").want(200, "An expired one must be rejected").count(menu))
	ada.post("/admin/approvals/act_1", reject).want(303)
	require.Zero(t, ada.get("/admin").count(menu+", #tasks"))
}

func TestAdvice_FinishesAnAbandonThatWasDeniedAPermission(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, order := f.newUser("ada", auth.Operator), f.Paid()
	refund := f.RequestRefund(order, "rfd_1", 400)
	f.stick(refund)

	f.Fault("permission_denied", "POST /v1/payment_intents/{id}", 1)
	require.Equal(t, payments.ReasonPermissionDenied, f.Abandon(refund).Reason)
	for _, path := range []string{"/admin", orderPage(order), operationPage(refund)} {
		require.NotContains(t, ada.get(path).want(200, "use Check status instead").Text(), "abandon it", path)
	}
	ada.post(operationPage(refund)+"/actions/check_status", newForm()).want(303)
	require.Equal(t, once.Canceled, f.Run(refund).Outcome)
}

func TestShippingAddress_IsInLinesExceptInJSON(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, order := f.newUser("ada", auth.Operator), f.Paid()
	f.Exec(`UPDATE orders SET shipping_address = '{"line1": "1 Quay St", "city": "Galway", "country": "IE"}'`)
	page := ada.get(orderPage(order))
	for _, page := range []response{page, ada.get(page.href("a[href$='/ship']"))} {
		require.Equal(t, []string{"1 Quay St", "Galway", "Ireland"}, page.texts("#shipping br + bdi"))
	}
	require.Subset(t, ada.json(orderPage(order))["shipping"].([]any)[0],
		map[string]any{"address": "1 Quay St, Galway, Ireland"})
}

//go:build slow

package admin_test

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/supervisor"
	"shop/internal/dev/testutil/binarytest"
	"shop/internal/jobs"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/payments/reconcile"
	"shop/internal/payments/stripe"
)

var binary string

func TestMain(m *testing.M) { os.Exit(binarytest.WithProduction(&binary, m.Run)) }

// An exceptionExit is one way out of one payment exception.
type exceptionExit struct {
	name  string
	types exceptionTypes // one exception of each is open
	cause cause
	wait  time.Duration // how long nobody acts
	way   wayOut
	kept  int64 // charged less refunded at Stripe, in the end
}

type (
	exceptionTypes = []payments.ExceptionType
	cause          = func(*fixture) (intent string)
	// A wayOut starts from the list that the overview links to.
	wayOut = func(b *browser, list response, intent string)
)

const (
	closedCard, refusingCard = "pm_card_refundFail", "pm_card_chargeNotRefundable"
	disputedCard             = "pm_card_createDispute"

	month = 31 * day // longer than we or Stripe keep events
)

var (
	owed     = exceptionTypes{payments.ExceptionOwedRefund}
	overdue  = exceptionTypes{payments.ExceptionPendingRefund}
	orphan   = exceptionTypes{payments.ExceptionOrphan}
	review   = exceptionTypes{payments.ExceptionReview}
	dispute  = exceptionTypes{payments.ExceptionDispute}
	expiring = exceptionTypes{payments.ExceptionExpiringAuthorization}

	exceptionLists = map[payments.ExceptionType]string{
		payments.ExceptionOwedRefund:            "/admin/payments/owed",
		payments.ExceptionPendingRefund:         "/admin/refunds?state=requested",
		payments.ExceptionOrphan:                "/admin/payments/orphans",
		payments.ExceptionReview:                "/admin/payments/reviews",
		payments.ExceptionDispute:               "/admin/payments/disputes",
		payments.ExceptionExpiringAuthorization: "/admin/payments?state=authorized",
	}

	exceptionExits = []exceptionExit{
		{"reversed, repaid", owed, refundTo(closedCard), month, markSettled("amount", "5.00"), 3600},
		{"refused, goods taken instead", owed, refundTo(refusingCard), month, markSettled("amount", "0"), 3600},
		{"refused, reissued", owed, insufficientBalance, month, refundAgain, 3100},
		{"settlement lost, repeated", owed, lostSettlement, month, markSettled("amount", "5.00"), 3600},
		{"failed under review", owed, failedUnderReview, month, markSettled("amount", "4.00"), 3600},

		{"returned", orphan, lostOrder(pt.Visa), month, returnPayment, 0},
		{"refunded in Stripe", orphan, lostOrder(pt.Visa), month, refundAllInStripe, 0},
		{"shipped and kept", orphan, lostOrder(pt.Visa), month, markSettled("amount", "0"), 3600},
		{"card closed, repaid", orphan, failedReturn, month, markSettled("amount", "36.00"), 3600},
		{"charged back", slices.Concat(orphan, dispute), lostOrder(disputedCard), month, acceptDispute, 3600},
		{"duplicate payment, returned", orphan, duplicatePayment, month, returnPayment, 3600},
		{"duplicate payment, repaid", orphan, duplicatePayment, month, markSettled("amount", "36.00"), 7200},

		{"duplicate refund", review, duplicateRefund, month, markSettled(), 2600},
		{"wrong charge, refunded", review, overcharge, month, refundAndCheck, 0},
		{"wrong charge, repaid", review, overcharge, month, markSettled("amount", "36.10"), 3610},
		{"wrong payment, settled", review, misrecordedPayment, month, markSettled(), 3600},
		{"wrong refund, settled", review, misrecordedRefund(pt.Visa), month, markSettled(), 3100},

		{"funds added", overdue, oldPendingRefund, month, addFunds, 3100},
		{"failed, repaid", overdue, oldPendingRefund, month, failAndRepay, 3600},

		{"accepted", dispute, paidWith(disputedCard), month, acceptDispute, 3600},

		{"captured", expiring, oldAuthorization, day, onCharge("Capture", "amount", "36.00"), 3600},
		{"voided", expiring, oldAuthorization, day, onCharge("Void"), 0},
		{"expired", expiring, oldAuthorization, day, func(b *browser, _ response, _ string) { b.pass(month) }, 0},
	}
)

func TestExceptions_CoverEveryType(t *testing.T) {
	covered := map[payments.ExceptionType]int64{}
	for _, e := range exceptionExits {
		covered[e.types[0]] = 0
	}
	require.Equal(t, payments.Exceptions{}.ByType(), covered, "add an exit for each type")
}

func TestExceptions_AlertUntilResolved(t *testing.T) {
	for _, e := range exceptionExits {
		t.Run(fmt.Sprint(e.types[0], "/", e.name), func(t *testing.T) {
			t.Parallel()
			f := newFixtureWithoutApproval(t)
			intent := e.cause(f)
			f.catchUp()
			ada := f.newUser("ada", auth.Operator)
			ada.requireExceptions(e.types)

			f.pass(e.wait)
			ada = f.newSession(ada.user)
			ada.requireExceptions(e.types)

			e.way(ada, ada.openList(e.types[0]), intent)
			f.work()
			f.catchUp()

			require.NoError(t, f.catchUp().Err())
			f.RequireInvariants()
			f.newSession(ada.user).requireExceptions(nil)
			require.Zero(t, f.Count(`SELECT count(*) FROM alerts`))
			require.Equal(t, e.kept, sumOf(f.Charged())-sumOf(f.Refunded()))
		})
	}
}

// The rule on shop_alert_active is a warning, whereas a violated invariant is critical.
func TestExceptions_RefundAfterRepaymentOnlyWarns(t *testing.T) {
	for name, cause := range map[string]cause{"payment": insufficientBalance, "orphan": lostOrder(pt.Visa)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			intent := cause(f)
			f.catchUp()
			_, err := f.Settle(intent, 500)
			require.NoError(t, err)

			f.RefundInStripe(intent, 3600)
			f.pass(month)
			require.Contains(t, f.scrape(), `shop_alert_active{code="settled_payment_changed"} 1`)
			f.RequireInvariants()

			f.newUser("ada", auth.Operator).post("/admin/alerts/settled_payment_changed", newForm()).want(303)
			require.NoError(t, f.catchUp().Err())
			require.Zero(t, f.Count(`SELECT count(*) FROM alerts`))
		})
	}
}

func sumOf(amounts []int64) (sum int64) {
	for _, amount := range amounts {
		sum += amount
	}
	return sum
}

// catchUp reconciles everything, which also fetches Stripe's events, and runs the resulting work.
func (f *fixture) catchUp() reconcile.Report {
	report, err := reconcile.New(f.Pool, f.Ops, f.Gateway, f.Installation, f.Log).All(f.T.Context())
	require.NoError(f.T, err)
	f.work()
	return report
}

// pass lets time pass while the periodic jobs run. It takes two steps, so that no event expires before it is fetched.
func (f *fixture) pass(d time.Duration) {
	for range 2 {
		f.Advance(d / 2)
		f.catchUp()
		require.NoError(f.T, jobs.Cleanup(f.T.Context(), f.Pool, jobs.Config{}, f.Log))
	}
}

func taskLink(typ payments.ExceptionType) string {
	return "#tasks a[href^='" + exceptionLists[typ] + "']"
}

func (b *browser) openList(typ payments.ExceptionType) response {
	return b.get(b.get("/admin").want(200).href(taskLink(typ))).want(200)
}

// requireExceptions checks that the gauge and the overview show one exception of each given type, and no others.
func (b *browser) requireExceptions(types exceptionTypes) {
	b.T.Helper()
	overview := b.get("/admin").want(200)
	gauge := regexp.MustCompile(`(?m)^shop_payment_exceptions.*`).FindAllString(b.scrape(), -1)
	for typ := range (payments.Exceptions{}).ByType() {
		want := 0
		if slices.Contains(types, typ) {
			want = 1
		}
		require.Contains(b.T, gauge, fmt.Sprintf("shop_payment_exceptions{type=%q} %d", typ, want))
		require.Equal(b.T, want, overview.count(taskLink(typ)), "%s on the overview", typ)
	}
}

// scrape starts a web process and returns its metrics. Meanwhile it locks the outbox messages, because that process's
// relay would turn them into jobs, which the fixture does not run.
func (f *fixture) scrape() (metrics string) {
	ctx := f.T.Context()
	tx, err := f.Pool.Begin(ctx)
	require.NoError(f.T, err)
	defer tx.Rollback(ctx)
	_, err = tx.Exec(ctx, `SET LOCAL idle_in_transaction_session_timeout = 0; SELECT FROM outbox_messages FOR UPDATE`)
	require.NoError(f.T, err)

	web := &supervisor.Process{
		Name: "web", Executable: binary, LogDir: f.T.TempDir(), MaxRestartDelay: time.Minute,
		OnExit: func(err error) { f.T.Errorf("the shop exited: %v", err) },
	}
	require.NoError(f.T, web.Listen("127.0.0.1:0"))
	require.NoError(f.T, web.Listen("127.0.0.1:0"))
	defer supervisor.Stop(web)
	web.Start("web", "DATABASE_URL="+f.Pool.Config().ConnString(), "STRIPE_API_BASE="+f.StripeURL,
		"STRIPE_SECRET_KEY="+pt.SecretKey, "STRIPE_PUBLISHABLE_KEY=pk_test_"+pt.Account,
		"STRIPE_WEBHOOK_SECRET=whsec_1", "SHOP_URL="+web.URL(), "SHOP_ADDR=fd:3", "SHOP_INTERNAL_ADDR=fd:4")
	require.NoError(f.T, web.WaitReady(ctx, time.Minute))

	prometheus := (&fixture{Fixture: f.Fixture, url: "http://" + web.Addr(1)}).browser()
	require.Eventually(f.T, func() bool {
		metrics = prometheus.get("/metrics").raw
		return strings.Contains(metrics, "\nshop_database_up 1")
	}, time.Minute, 10*time.Millisecond)
	return metrics
}

func markSettled(fields ...string) wayOut {
	return func(b *browser, list response, _ string) { b.submitAction(list, "Mark as settled", fields...) }
}

func onCharge(label string, fields ...string) wayOut {
	return func(b *browser, list response, _ string) {
		b.submitAction(b.get(list.href("main a[href^='/admin/operations/']")).want(200), label, fields...)
	}
}

func refundAgain(b *browser, list response, _ string) {
	b.submitAction(list, "Refund", "amount", "5.00")
}

func returnPayment(b *browser, list response, _ string) { b.submitAction(list, "Return payment") }

func refundAllInStripe(b *browser, _ response, intent string) {
	b.RefundInStripe(intent, b.Intent(intent).AmountReceived)
}

// refundAndCheck ends a charge that is stuck with the wrong amount.
func refundAndCheck(b *browser, list response, intent string) {
	refundAllInStripe(b, list, intent)
	b.press(b.Op(b.Reviews()[0].OpKey), "Check status")
}

func acceptDispute(b *browser, _ response, intent string) {
	b.API(http.MethodPost, "/v1/disputes/"+b.DisputeID(intent)+"/close", nil, nil)
}

func paidWith(card string) cause {
	return func(f *fixture) string {
		_, key := f.Place(card)
		return f.Succeed(key).ProviderRef
	}
}

func refundTo(card string) cause {
	return func(f *fixture) string {
		order, key := f.Place(card)
		intent := f.Succeed(key).ProviderRef
		f.Run(f.RequestRefund(order, "rfd_1", 500))
		f.Advance(2 * day)
		return intent
	}
}

// insufficientBalance is a refusal that the simulator cannot produce by itself.
func insufficientBalance(f *fixture) string {
	f.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method+" "+r.URL.Path != pt.CreateRefund {
			return false
		}
		http.Error(w, `{"error": {"type": "invalid_request_error", "code": "balance_insufficient"}}`,
			http.StatusBadRequest)
		return true
	})
	defer f.Configure(stripe.Config{})
	return refundTo(pt.Visa)(f)
}

// lostSettlement is a failed refund that was settled. A restore erases both with their order, which is then resent.
func lostSettlement(f *fixture) string {
	restore := f.Backup()
	intent := refundTo(closedCard)(f)
	f.catchUp()
	settlement, err := f.Settle(intent, 500)
	require.NoError(f.T, err)
	restore()
	f.catchUp()
	f.PlaceWith(settlement.OrderPublicID, payments.Method{PaymentMethod: closedCard, ShopURL: "http://shop.example"})
	return intent
}

func lostOrder(card string) cause {
	return func(f *fixture) string {
		restore := f.Backup()
		defer restore()
		return paidWith(card)(f)
	}
}

// failedReturn is an orphan that was returned, and whose refund we see fail on day 10.
func failedReturn(f *fixture) string {
	intent := lostOrder(closedCard)(f)
	f.catchUp()
	bob := f.newUser("bob", auth.Operator)
	returnPayment(bob, bob.openList(payments.ExceptionOrphan), intent)
	f.work()
	require.Empty(f.T, f.Orphans())
	f.Advance(10 * day)
	return intent
}

func withMetadata(form url.Values, metadata map[string]string) url.Values {
	for key, value := range metadata {
		form.Set("metadata["+key+"]", value)
	}
	return form
}

func duplicatePayment(f *fixture) string {
	first := f.Intent(f.IntentID(f.Paid()))
	return f.PayInStripe(withMetadata(url.Values{"amount": {"3600"}}, first.Metadata).Encode())
}

func duplicateRefund(f *fixture) string {
	first, _, err := f.Gateway.RetrieveRefund(f.T.Context(), f.Succeed(refund(f)).ProviderRef)
	require.NoError(f.T, err)
	form := url.Values{"payment_intent": {first.PaymentIntent.ID}, "amount": {"500"}}
	f.API(http.MethodPost, "/v1/refunds", withMetadata(form, first.Metadata), nil)
	return first.PaymentIntent.ID
}

func overcharge(f *fixture) string {
	key, _ := wrongCharge(f)
	return f.Op(key).ProviderRef
}

func misrecordedPayment(f *fixture) string {
	intent := f.IntentID(f.Paid())
	f.Exec(`UPDATE payments SET amount = 3500`)
	return intent
}

func misrecordedRefund(card string) cause {
	return func(f *fixture) string {
		order, key := f.Place(card)
		intent := f.Succeed(key).ProviderRef
		f.Succeed(f.RequestRefund(order, "rfd_1", 500))
		f.Exec(`UPDATE refunds SET amount = 400`)
		return intent
	}
}

// failedUnderReview is a refund of the wrong amount that then fails, which closes its review and leaves a debt.
func failedUnderReview(f *fixture) string {
	intent := misrecordedRefund(closedCard)(f)
	f.catchUp()
	require.Len(f.T, f.Reviews(), 1)
	f.Advance(day)
	return intent
}

func oldAuthorization(f *fixture) string {
	intent := f.IntentID(f.Authorized())
	f.Advance(5*day + time.Hour)
	return intent
}

func oldPendingRefund(f *fixture) string {
	intent, _ := f.pendingRefund()
	f.Advance(7*day + time.Hour)
	return intent
}

// listedRefund returns the Stripe ID of a list's first refund.
func listedRefund(list response) string { return path.Base(list.href("main a[href*='/re_']")) }

func addFunds(b *browser, list response, _ string) {
	b.SetRefundStatus(listedRefund(list), "succeeded", "")
}

func failAndRepay(b *browser, list response, intent string) {
	b.SetRefundStatus(listedRefund(list), "failed", "insufficient_funds")
	b.catchUp()
	markSettled("amount", "5.00")(b, b.openList(payments.ExceptionOwedRefund), intent)
}

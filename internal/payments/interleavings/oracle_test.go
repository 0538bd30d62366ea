//go:build slow

package interleavings

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
	"shop/internal/platform/alerts"
	"shop/internal/verify"
)

// An intent is what Stripe shows of a PaymentIntent. It is read without the shop's gateway.
type intent struct {
	ID         string
	Status     string
	Amount     int64
	Received   int64 `json:"amount_received"`
	Capturable int64 `json:"amount_capturable"`

	refunded      int64  // by refunds that have not failed
	returned      bool   // one of those refunds is the return of an orphan
	failed        int64  // the sum of the failed refunds
	largestFailed int64  // the amount of the largest failed refund
	dispute       string // its status, if there is one
}

func (pi intent) disputed() bool { return pi.dispute == "needs_response" }

// held returns how much of the customer's money is captured or authorized, and has not gone back.
func (pi intent) held() int64 {
	if pi.dispute == "lost" {
		return 0
	}
	return pi.Received + pi.Capturable - pi.refunded
}

func list[T any](w *world, path string) []T {
	var page struct{ Data []T }
	w.API(http.MethodGet, path, nil, &page)
	return page.Data
}

// intents returns the account's PaymentIntents, newest first.
func (w *world) intents() []intent {
	type object struct {
		Amount   int64
		Status   string
		Metadata map[string]string
	}
	intents := list[intent](w, "/v1/payment_intents")
	for i := range intents {
		pi := &intents[i]
		if pi.Received == 0 {
			continue
		}
		pi.refunded = pi.Received - pi.Amount // Stripe lists the uncaptured part as a refund
		for _, r := range list[object](w, "/v1/refunds?payment_intent="+pi.ID) {
			if r.Status == "failed" {
				pi.failed, pi.largestFailed = pi.failed+r.Amount, max(pi.largestFailed, r.Amount)
				continue
			}
			pi.refunded += r.Amount
			if r.Metadata[stripe.MetadataOperation] != "" && r.Metadata[stripe.MetadataRefund] == "" {
				pi.returned = true
			}
		}
		for _, d := range list[object](w, "/v1/disputes?payment_intent="+pi.ID) {
			pi.dispute = d.Status
		}
	}
	return intents
}

// newest and newestID return zero values if there is no PaymentIntent.
func (w *world) newest() intent { return append(w.intents(), intent{})[0] }
func (w *world) newestID() string {
	return append(list[intent](w, "/v1/payment_intents"), intent{})[0].ID
}

// settlements returns those that have not been undone.
func (w *world) settlements() []payments.Settlement {
	all, err := payments.Settlements(w.T.Context(), w.Pool, payments.ListFilter{Limit: 100})
	require.NoError(w.T, err)
	return slices.DeleteFunc(all, func(s payments.Settlement) bool { return s.UndoneAt != nil })
}

// describe summarizes Stripe's state and the shop's, without IDs or times.
func (w *world) describe() string {
	lines := column(w.Fixture, `
		SELECT concat_ws(' ', 'order', state) FROM orders
		UNION ALL
		SELECT concat_ws(' ', 'charge', attempt, state, failure_code, next_generation) FROM charges
		UNION ALL
		SELECT concat_ws(' ', 'refund', amount, state) FROM refunds
		UNION ALL
		SELECT concat_ws(' ', 'orphan', held, finalized_at IS NULL) FROM unclaimed_intents WHERE note IS NOT NULL
		UNION ALL
		SELECT concat_ws(' ', kind, state, reason, error) FROM operations WHERE state <> 'done'
		ORDER BY 1`)
	for _, pi := range w.intents() {
		pi.ID = ""
		lines = append(lines, fmt.Sprintf("Stripe %+v", pi))
	}
	lines = append(lines, fmt.Sprintf("%+v, %d settlements", w.Exceptions(), len(w.settlements())))
	return strings.Join(lines, "\n")
}

func (w *world) require(ok bool, format string, args ...any) {
	w.T.Helper()
	if !ok {
		w.T.Fatalf("%s\n%s", fmt.Sprintf(format, args...), w.describe())
	}
}

// finishAndCheck lets the shop finish its work, and compares its records with Stripe's.
func (w *world) finishAndCheck() {
	w.finish()
	var disputes int64
	var kept int // payments that have never gone back in full
	for _, pi := range w.intents() {
		payment, found, err := payments.PaymentByIntent(w.T.Context(), w.Pool, pi.ID)
		require.NoError(w.T, err)
		settlements := slices.DeleteFunc(w.settlements(),
			func(s payments.Settlement) bool { return s.PaymentIntent != pi.ID })
		orphans := slices.DeleteFunc(w.Orphans(), func(o payments.OrphanPayment) bool { return o.Intent != pi.ID })
		if found {
			w.require(len(orphans) == 0, "a recorded payment is also an orphan")
			w.checkPayment(pi, payment)
			w.checkDebt(pi, payment, settlements)
		} else {
			w.checkOrphan(pi, orphans, len(settlements) > 0)
		}
		if pi.ID == w.settled.ID && len(settlements) > 0 && pi.refunded > w.settled.refunded {
			w.require(settlements[0].ChangedAt != nil, "a refund after a settlement went unnoticed")
		}
		if pi.disputed() {
			disputes++
		}
		if pi.held() > pi.failed {
			kept++
		}
	}
	w.require(kept <= w.payments, "the customer paid twice")

	open := w.Exceptions()
	w.require(open.Disputes == disputes, "Stripe has %d open disputes", disputes)
	w.require(open.Reviews+open.ExpiringAuthorizations == 0, "an exception is false")
	w.require(open.OwedRefunds == int64(len(w.Debts())), "the count of debts differs from their list")
	w.checkAlerts()
}

func (w *world) checkPayment(pi intent, p payments.Payment) {
	want := map[string]orders.State{
		"succeeded": orders.Paid, "requires_capture": orders.Authorized, "canceled": orders.Canceled,
	}[pi.Status]
	w.require(w.Order(w.order).State == want, "the order should be %s", want)
	w.require(p.Amount.Amount == pi.Received, "%s is recorded as captured", p.Amount)
	w.require(p.Refunded.Amount == min(pi.refunded+p.Repaid.Amount, pi.Received) && p.RefundPending.Amount == 0,
		"%s is recorded as refunded", p.Refunded)
	w.require(!pi.returned, "the order adopted a payment that an operator returned")

	disputes := column(w.Fixture, `SELECT state FROM disputes WHERE payment_id = $1`, p.ID)
	w.require(strings.Join(disputes, ",") == pi.dispute, "the recorded disputes are %v", disputes)
}

// checkDebt checks bounds, because Stripe does not show whether one refund reissues another.
func (w *world) checkDebt(pi intent, p payments.Payment, settlements []payments.Settlement) {
	var owed, settled int64
	for _, d := range w.Debts() {
		if d.PaymentIntent == pi.ID {
			owed += d.Amount.Amount
		}
	}
	for _, s := range settlements {
		w.require(!s.Orphan, "the order adopted a settled orphan")
		settled += s.Repaid.Amount
	}
	w.require(p.Repaid.Amount == settled, "%s is recorded as repaid", p.Repaid)

	refused := refundAmount * int64(w.Count(`
		SELECT count(*) FROM refunds WHERE state = 'failed' AND provider_ref IS NULL`))
	least := min(max(pi.largestFailed, min(refused, refundAmount))-pi.refunded, pi.held()) - settled
	most := max(min(pi.failed+refused, pi.held())-settled, 0)
	if pi.disputed() { // the chargeback has taken the whole payment
		least, most = 0, 0
	}
	w.require(least <= owed && owed <= most, "the debt is %d, want %d to %d", owed, least, most)
}

// checkOrphan checks a PaymentIntent that has no payment row.
func (w *world) checkOrphan(pi intent, open []payments.OrphanPayment, settled bool) {
	if settled || pi.held() == 0 {
		w.require(len(open) == 0, "an orphan is open although it is settled or holds nothing")
		return
	}
	w.require(len(open) == 1, "Stripe holds money that belongs to no order, orphan or settlement")
	o := open[0]
	w.require(o.Held.Amount == pi.held() && o.Uncaptured == (pi.Capturable > 0) && o.Disputed == pi.disputed(),
		"the orphan is out of date: held %s, uncaptured %t, disputed %t", o.Held, o.Uncaptured, o.Disputed)
}

// checkAlerts allows only two warnings. One is that a settled payment has changed. The change may precede the
// settlement, if the shop had not heard of it yet. The other is that a partial refund made in Stripe may repeat one of
// the shop's. A whole case can fit in the second to which Stripe dates a refund, so their order is not checked.
func (w *world) checkAlerts() {
	active, err := alerts.Active(w.T.Context(), w.Pool)
	require.NoError(w.T, err)
	for _, a := range active {
		changed := w.settled.ID != "" && !slices.Contains(w.intents(), w.initial)
		both := w.Count(`
			SELECT count(*)
			FROM refunds theirs
			JOIN refunds ours USING (payment_id)
			WHERE theirs.order_id = $1 AND theirs.op_key IS NULL AND ours.op_key IS NOT NULL`, a.OrderID()) > 0
		w.require(a.Code == "settled_payment_changed" && changed || a.Condition() == "refund_possibly_repeated" && both,
			"alert %s is false", a.Code)
	}
}

// checkAnotherCard has the customer of a failed order try a good card. That must pay the order, unless the customer's
// first payment is an open or settled orphan.
func (w *world) checkAnotherCard() {
	if !orderFailed(w) {
		return
	}
	w.T.Log("the customer tries another card")
	charges, hasPaid := len(w.intents()), len(w.settlements())+len(w.Orphans()) > 0
	anotherCard.run(w)
	w.finishAndCheck()
	if hasPaid {
		w.require(len(w.intents()) == charges, "the customer paid again")
	}
	w.require(orderFailed(w) == hasPaid, "the order must stay failed if its customer has paid, and only then")
}

// checkAudits checks that verification and reconciliation report the open orphans and nothing else.
func (w *world) checkAudits() {
	orphans := len(w.Orphans())
	verified, err := verify.Run(w.T.Context(), verify.Sources{
		Pool: w.Pool, Provider: w.Gateway, Simulator: verify.Simulator{URL: w.StripeURL, Account: paymentstest.Account},
	})
	require.NoError(w.T, err)
	brokenByOrphan := []string{verify.NoUnrecordedCharges, verify.NoDuplicateCharges, verify.KeysMatchOperations}
	for _, r := range verified.Results {
		if orphans == 0 || !slices.Contains(brokenByOrphan, r.ID) {
			w.require(r.OK && r.Pending == 0, "%s: %v %v", r.Title, r.Violations, r.PendingItems)
		}
	}

	before, report := w.describe(), w.reconcile()
	w.finish()
	w.require(w.describe() == before, "reconciliation changed the records, which were:\n%s\nand are:", before)
	w.require((report.Err() != nil) == (orphans > 0), "reconciliation reports: %v", report.Err())
}

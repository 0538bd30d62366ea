//go:build slow

package restore

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const pastKeyWindow = 25 * time.Hour

// Every kind of request is made after the backup, lost, and then retried with its original key or form.
func TestRestore_RetriedRequestsHaveNoSecondEffect(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		downtime       time.Duration
		reconcileFirst bool
	}{
		"before reconciliation":       {},
		"after reconciliation":        {reconcileFirst: true},
		"after Stripe's keys expired": {downtime: pastKeyWindow},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t)
			sendRequests := prepareRequests(s)
			want := totals{
				captured: 3*price + 1000 + 2000 + 300 + 400, // three orders, two captures, two tips
				refunded: price + 500 + 200 + 100,
				emails:   5 + 2 + 4 + 1 + 4 + 2, // orders, tips, refunds, a resend, confirmations, cancellations
			}
			s.backUp()
			ids := sendRequests()
			s.requireTotals(want)

			s.restore(tc.downtime)
			if tc.reconcileFirst {
				_ = s.command("reconcile").Run() // exits 1: it finds payments whose requests are lost
				s.start("--with-worker")
				s.waitIdle()
			} else {
				s.start()
			}
			require.Equal(t, ids, sendRequests())
			if !tc.reconcileFirst {
				s.start("--with-worker")
			}
			s.requireTotals(want)
			require.Equal(t, "2", s.query(`SELECT count(*) FROM orders WHERE state = 'canceled'`))
			s.run("reconcile")
		})
	}
}

// prepareRequests creates orders and returns a function that acts on them through the API, the CLI, the dashboard
// and the storefront. The function returns the IDs that the API assigned.
func prepareRequests(s *shop) (send func() []string) {
	paid, fullyRefunded := s.order("a", "automatic"), s.order("b", "automatic")
	var authorized []string
	for _, key := range []string{"c", "d", "e", "f"} {
		authorized = append(authorized, s.order(key, "manual"))
	}
	charge := func(order string) string { return "/charges/" + s.payment(order, "public_id") }
	requests := [][2]string{
		{charge(paid) + "/refunds", `{"amount":500}`},
		{charge(fullyRefunded) + "/refunds", `{}`},
		{charge(authorized[0]) + "/captures", `{"amount":1000}`},
		{charge(authorized[1]) + "/voids", `{}`},
		{"/orders/" + paid + "/charges", `{"purpose":"tip","amount":300,"payment_method":"pm_card_visa"}`},
	}

	s.signIn("admin")
	refundInDashboard := s.form("/admin/operations/"+s.payment(paid, "op_key")+"/actions/refund",
		url.Values{"amount": {"1.00"}, "reason": {"damaged in transit"}, "confirm": {"yes"}})

	s.body(s.browser.PostForm(s.url+"/cart/items", url.Values{"sku": {"wall-clock"}, "quantity": {"1"}}))
	checkOut := s.form("/checkout", url.Values{
		"name": {"Ada"}, "email": {"g@example.com"}, "payment_method": {"pm_card_visa"},
		"line1": {"1 Main Street"}, "city": {"Dublin"}, "country": {"IE"},
	})

	return func() (ids []string) {
		// The form goes first, because the payment's other refunds would make it outdated.
		if s.query(`SELECT count(*) FROM refunds WHERE amount = 100`) == "0" {
			refundInDashboard(http.StatusOK)
		} else {
			refundInDashboard(http.StatusConflict) // reconciliation has recovered the refund, and the page says so
		}
		for _, r := range requests {
			ids = append(ids, s.post("r1", r[0], r[1]))
		}
		s.run("refund", paid, "--payment", strings.Split(requests[0][0], "/")[2],
			"--amount", "2.00", "--reason", "late")
		s.run("capture", authorized[2], "--amount", "20.00", "--reason", "shipped")
		s.run("void", authorized[3], "--reason", "out of stock")
		s.run("charge", paid, "--purpose", "tip", "--amount", "4.00", "--payment-method", "pm_card_visa")
		s.run("resend", paid, "--reason", "not received")
		checkOut(http.StatusOK)
		return ids
	}
}

func TestRestore_QueuedWorkIsFoundAtStripeAfterItsKeysExpired(t *testing.T) {
	s := newShop(t)
	charge := s.payment(s.order("a", "automatic"), "public_id")
	s.start() // no worker, so the next two requests stay queued
	s.order("b", "automatic")
	s.post("r1", "/charges/"+charge+"/refunds", `{"amount":300}`)
	s.backUp()
	want := totals{captured: 2 * price, refunded: 300, emails: 3}
	s.start("--with-worker")
	s.requireTotals(want)

	s.restore(pastKeyWindow)
	s.start("--with-worker")
	s.requireTotals(want)
}

// The runbook tells a merchant to resend an order with ?wait=, and to retry a refund's 404 with the same key.
func TestRestore_ResentRefundFindsItsChargeAfterWaitingForTheOrder(t *testing.T) {
	const order = `{"email":"a@example.com","name":"Ada","payment_method":"pm_card_visa",
		"lines":[{"sku":"wall-clock","quantity":1}]}`
	s := newShop(t)
	s.backUp()
	refunds := "/charges/" + s.payment(s.post("a", "/orders", order), "public_id") + "/refunds"
	refund := s.post("r1", refunds, `{"amount":300}`)
	s.waitIdle()

	s.restore(0)
	s.start()
	lock, err := s.pool.Begin(t.Context())
	require.NoError(t, err)
	defer lock.Rollback(t.Context())
	_, err = lock.Exec(t.Context(), `LOCK TABLE charges IN SHARE MODE`) // keeps the relay from creating the charge
	require.NoError(t, err)
	s.post("a", "/orders", order)
	resp, err := s.send("r1", refunds, `{"amount":300}`)
	require.NoError(t, err)
	resp.Body.Close()
	require.Equal(t, http.StatusNotFound, resp.StatusCode)
	require.NoError(t, lock.Rollback(t.Context()))

	s.start("--with-worker")
	s.waitIdle()
	require.Equal(t, refund, s.post("r1", refunds, `{"amount":300}`), "the 404 was not stored")
	s.waitIdle()

	s.restore(0)
	s.start("--with-worker")
	s.post("a", "/orders?wait=30s", order)
	require.Equal(t, refund, s.post("r1", refunds, `{"amount":300}`))
	s.requireTotals(totals{captured: price, refunded: 300, emails: 2})
}

func TestRestore_ReissuedOrderNumberAffectsNeitherOrder(t *testing.T) {
	s := newShop(t)
	s.backUp()
	lost := s.order("lost", "automatic")
	number, paymentIntent := s.payment(lost, "order_id"), s.payment(lost, "provider_ref")

	s.restore(0)
	s.start("--with-worker")
	other := s.order("other", "automatic")
	require.Equal(t, number, s.payment(other, "order_id"))
	require.Equal(t, lost, s.order("lost", "automatic"))
	require.Equal(t, paymentIntent, s.payment(lost, "provider_ref"))
	s.requireTotals(totals{captured: 2 * price, emails: 2})
}

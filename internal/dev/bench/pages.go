package bench

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/url"
	"strings"
	"time"
)

// page is something of the dashboard that is asked for, with other arguments
// each time so that no answer can be kept.
type page struct {
	name string
	path func(a asked) string
}

// asked is one request for a page.
type asked struct {
	n      int // of the request, from 0
	orders int // in the database, the first with the number 1001
	now    time.Time
}

// order picks an order, spread over all of them.
func (a asked) order() int { return 1 + (a.n*7919)%a.orders }

// key is that of an operation of an order, as package seed derives it.
func (a asked) key(kind string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s%d", kind, a.order()))
	return hex.EncodeToString(sum[:])
}

// deep is a cursor by time, far into the thirty days of the past.
func (a asked) deep() string {
	return fmt.Sprintf("%d.%064x", a.now.Add(-time.Duration(1+(a.n*31)%27)*24*time.Hour).UnixMicro(), 0)
}

// half is a cursor by number, somewhere in the middle of so many for each order.
func (a asked) half(perOrder int) string {
	return fmt.Sprint(max(1, perOrder*(a.orders/4+a.order()/2)))
}

// fixed is a page whose address has no arguments.
func fixed(path string) page {
	return page{name: path, path: func(asked) string { return path }}
}

// Addresses are every page that is measured, asked for the nth time of a database
// that package seed filled with so many orders; for tests that look at the same.
func Addresses(n, orders int, now time.Time) (paths []string) {
	for _, p := range pages() {
		paths = append(paths, p.path(asked{n: n, orders: orders, now: now}))
	}
	return paths
}

// pages are every list with each of its filters and orders, searches, deep
// places, details, spans of the charts and the JSON beside them.
func pages() []page {
	list := []page{fixed("/admin?range=1h"), fixed("/admin?range=24h"), fixed("/admin?range=7d"), fixed("/admin/api/overview?range=7d")}
	for _, query := range []string{"operations", "operations?state=stuck", "operations?state=waiting", "operations?state=running", "operations?state=pending", "operations?state=done",
		"operations?kind=charge", "operations?kind=refund", "operations?kind=capture", "operations?outcome=succeeded", "operations?outcome=declined", "operations?outcome=failed",
		"operations?outcome=canceled", "operations?kind=charge&outcome=declined", "operations?kind=stripe-event&outcome=failed", "operations?age=168h", "operations?claims=2",
		"operations?claims=10", "operations?error=card_declined", "operations?error=nothing+like+it", "operations?due=overdue&sort=due", "operations?sort=oldest", "operations?sort=due",
		"operations?sort=claims", "operations?sort=replays", "operations?kind=receipt-email&state=stuck", "operations?kind=receipt-email&claims=2", "operations?kind=stripe-event&sort=replays",
		"operations?kind=receipt-email&sort=claims", "operations?kind=receipt-email&error=card_declined", "operations?q=evt_nothing", "operations?q=req_nothing",
		"leases", "leases/takeovers", "replays", "orders", "orders?state=paid", "orders?state=payment_failed", "orders?state=expired", "orders?state=needs_review", "orders?q=nobody@example.com",
		"payments", "payments?state=captured", "payments?state=authorized", "refunds", "refunds?state=requested", "refunds?state=failed",
		"receipts", "receipts?kind=refund", "receipts?kind=reminder", "outbox", "outbox?status=pending", "outbox?status=parked", "outbox?status=published",
		"webhooks", "webhooks?standing=handled", "webhooks?standing=parked", "webhooks?standing=orphan", "outgoing", "outgoing?state=done", "outgoing?state=stuck",
		"outgoing?endpoint=we_00000000000000000000000001", "audit", "audit?action=refund", "audit?action=void", "audit?actor=usr_seed3", "audit?about=user+usr_seed3", "requests", "bulk",
		"people", "api-keys", "act-on-many?state=stuck"} {
		list = append(list, fixed("/admin/"+query))
	}
	add := func(name string, path func(a asked) string) { list = append(list, page{name, path}) }
	search := func(list string, name string, text func(a asked) string) {
		add("/admin/"+list+"?q="+name, func(a asked) string { return "/admin/" + list + "?q=" + url.QueryEscape(text(a)) })
	}
	number := func(a asked) string { return fmt.Sprint(1000 + a.order()) }
	mail := func(a asked) string { return fmt.Sprintf("buyer%d@example.com", a.order()%5000) }
	intent := func(a asked) string { return fmt.Sprintf("pi_seed%012d", a.order()) }
	event := func(a asked) string { return fmt.Sprintf("evt_%d", a.order()) }
	request := func(a asked) string { return fmt.Sprintf("req_seed%dx4%s", a.order(), a.key("charge")[:4]) }
	public := func(a asked) string { return "ord_" + a.key("charge")[:26] }
	for name, text := range map[string]func(a asked) string{"{order}": number, "{e-mail}": mail, "{pi_}": intent, "{evt_}": event, "{req_}": request, "{ord_}": public,
		"{key}": func(a asked) string { return a.key("charge")[:8] }} {
		search("operations", name, text)
	}
	search("orders", "{order}", number)
	search("orders", "{e-mail}", mail)
	search("orders", "{ord_}", public)
	search("webhooks", "{evt_}", event)
	search("webhooks", "{pi_}", intent)
	for _, one := range []string{"operations", "operations?state=done", "operations?kind=charge", "operations?outcome=declined", "operations?error=card", "operations?sort=oldest", "webhooks", "outgoing"} {
		add("/admin/"+one+" deep", func(a asked) string { return "/admin/" + one + mark(one) + "after=" + a.deep() })
	}
	for one, perOrder := range map[string]int{"orders": 1, "orders?state=paid": 1, "payments": 1, "receipts": 1, "outbox": 2} {
		add("/admin/"+one+" deep", func(a asked) string { return "/admin/" + one + mark(one) + "after=" + a.half(perOrder) })
	}
	for _, one := range []string{"payments", "refunds", "receipts", "outbox"} {
		add("/admin/"+one+"?order={order}", func(a asked) string { return "/admin/" + one + "?order=" + number(a) })
	}
	add("/admin/audit?about=order {order}", func(a asked) string { return "/admin/audit?about=order+" + number(a) })
	for _, prefix := range []string{"", "api/"} {
		for _, kind := range []string{"charge", "receipt", "event"} {
			add("/admin/"+prefix+"operations/{key} "+kind, func(a asked) string { return "/admin/" + prefix + "operations/" + a.key(kind) })
		}
		add("/admin/"+prefix+"orders/{order}", func(a asked) string { return "/admin/" + prefix + "orders/" + number(a) })
		add("/admin/"+prefix+"receipts/{id}", func(a asked) string { return "/admin/" + prefix + "receipts/" + fmt.Sprint(1+a.order()*9/10) }) // not every order has one
		add("/admin/"+prefix+"outbox/{id}", func(a asked) string { return "/admin/" + prefix + "outbox/" + fmt.Sprint(a.order()) })
	}
	add("/admin/audit/{id}", func(a asked) string { return fmt.Sprintf("/admin/audit/%d", 1+a.order()%max(1, a.orders/20)) })
	for _, one := range []string{"operations", "leases", "replays", "orders", "payments", "refunds", "receipts", "outbox", "webhooks", "outgoing", "audit"} {
		list = append(list, fixed("/admin/api/"+one))
	}
	return list
}

// mark joins another argument to an address.
func mark(address string) string {
	if strings.Contains(address, "?") {
		return "&"
	}
	return "?"
}

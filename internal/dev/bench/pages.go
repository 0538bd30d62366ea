package bench

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// queries lists the query strings to measure for each path under /admin, separated by whitespace.
// Each path is also measured without a query, as HTML and as JSON.
//
// Of the seeded names, all begin with "b", 22% with "buyer 1" and 2% with "buyer 12".
var queries = map[string]string{
	"operations": `
		state=needs_attention
		state=stuck state=waiting state=running state=pending state=done kind=charge kind=refund kind=capture
		outcome=succeeded outcome=declined outcome=failed outcome=canceled age=168h
		due=overdue&sort=due sort=oldest sort=due kind=charge&outcome=declined kind=receipt-email&state=stuck
		q={order} q={email} q={pi_} q={evt_} q={req_} q={ord_} q={key-prefix} q=evt_missing q=req_missing
		q={name} q=b q=nobody
		after={time} state=done&after={time} kind=charge&after={time} outcome=declined&after={time}
		sort=oldest&after={time}`,
	"orders": `
		state=paid state=payment_failed state=expired state=needs_review
		q={order} q={email} q={ord_} q=missing@example.com after={middle} state=paid&after={middle}
		q={name} q=b q=buyer+1 q=buyer+12 q=nobody q=b&after={middle} q=b&state=payment_failed
		q=order+{order} q=b%27uyer`,
	"payments": "state=captured state=authorized order={order} after={middle}",
	"refunds":  "state=requested state=failed order={order}",
	"receipts": "kind=refund kind=reminder order={order} after={middle}",
	"outbox":   "status=pending status=parked status=published order={order} after={middle}",
	"webhooks": "status=handled status=parked status=orphan q={evt_} q={pi_} after={time}",
	"outgoing": "state=done state=stuck endpoint=we_00000000000000000000000001 after={time}",
	"audit":    "action=refund action=void actor=usr_seed3 subject=user+usr_seed3 subject=order+{order}",
	"leases":   "",
	"replays":  "after={time}",

	"payments/owed":        "order={order}",
	"payments/settlements": "order={order} after={middle}",

	"operations/{charge-key}":  "",
	"operations/{receipt-key}": "",
	"operations/{event-key}":   "",
	"orders/{order}":           "",
	"receipts/{receipt}":       "",
	"outbox/{message}":         "",
}

// unindexedPages use rare filters and sort orders. An index narrows them only to the retried, failed or replayed
// operations, all of which they may read.
var unindexedPages = []string{
	"/admin/operations?error=no+match", "/admin/operations?claims=10", "/admin/operations?sort=replays",
}

// pages returns the URL pattern of every measured page.
func pages() []string {
	all := []string{
		"/admin", "/admin?range=1h", "/admin?range=24h", "/admin?range=7d", "/admin/api/overview?range=7d",
		"/admin/leases/takeovers", "/admin/audit/{entry}", "/admin/approvals", "/admin/users",
		"/admin/api-keys",
	}
	all = append(all, unindexedPages...)
	for path, list := range queries {
		all = append(all, "/admin/"+path, "/admin/api/"+path)
		for query := range strings.FieldsSeq(list) {
			all = append(all, "/admin/"+path+"?"+query)
		}
	}
	slices.Sort(all)
	return all
}

// Paths returns the URL paths that a round requests from a database that package seed filled with that many orders.
func Paths(round, orders int, now time.Time) []string {
	paths, values := pages(), placeholders(round, orders, now)
	for i, page := range paths {
		paths[i] = values.Replace(page)
	}
	return paths
}

// placeholders fills in URL patterns with the IDs that package seed generates.
// Each round uses a different order, so that caching does not hide slow queries.
func placeholders(round, orders int, now time.Time) *strings.Replacer {
	n := 1 + round*7919%orders // a large prime spreads the rounds over the table
	key := func(kind string) string { return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, kind, n))) }
	past := now.AddDate(0, 0, -1-round*31%27) // within the 30 days of seeded data

	return strings.NewReplacer(
		"{order}", strconv.Itoa(1000+n),
		"{message}", strconv.Itoa(n),
		"{receipt}", strconv.Itoa(1+n*9/10), // not every order has a receipt
		"{entry}", strconv.Itoa(1+n%max(1, orders/20)),
		"{email}", fmt.Sprintf("buyer%d@example.com", n%5000),
		"{name}", fmt.Sprintf("BUYER+%d", n%5000),
		"{pi_}", fmt.Sprintf("pi_seed%012d", n),
		"{evt_}", fmt.Sprintf("evt_%d", n),
		"{req_}", fmt.Sprintf("req_seed%dx4%s", n, key("charge")[:4]),
		"{ord_}", "ord_"+key("charge")[:26],
		"{key-prefix}", key("charge")[:8],
		"{charge-key}", key("charge"),
		"{receipt-key}", key("receipt"),
		"{event-key}", key("event"),
		// Cursors deep into a list.
		"{time}", fmt.Sprintf("%d.%064x", past.UnixMicro(), 0),
		"{middle}", strconv.Itoa(max(1, orders/4+n/2)),
	)
}

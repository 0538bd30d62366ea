package web_test

import (
	"fmt"
	"net/url"
	"path"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

func TestDashboardLists_ExportEveryTable(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withEveryTable()
	var exported []string
	for _, list := range dashboardLists {
		doc := d.open("/admin/" + list)
		require.Equal(t, "page", doc.Find(`.side li a[href="/admin/`+list+`"]`).AttrOr("aria-current", ""), list)
		require.Contains(t, doc.Find(`nav.side [data-live="waiting"]`).Text(), "1 pending", list)

		for _, section := range doc.Find("section.list:has(tbody tr)").EachIter() {
			link := section.Find("a[download]")
			file := link.AttrOr("href", "")
			exported = append(exported, strings.TrimSuffix(strings.TrimPrefix(file, "/admin/"), ".csv"))
			header, records := d.csv(file)
			rows := d.json(link.Next().AttrOr("href", ""))["data"].([]any)
			require.Len(t, records, section.Find("tbody tr").Length(), file)
			require.Len(t, rows, len(records), file)

			require.Len(t, rows[0], len(header), file)
			for i, name := range header {
				switch value := rows[0].(map[string]any)[name].(type) {
				case nil:
					require.Empty(t, records[0][i], "%s in %s", name, file)
				case string, float64:
					require.Equal(t, fmt.Sprint(value), records[0][i], "%s in %s", name, file)
				}
			}
		}
	}
	require.Subset(t, exported, dashboardLists)
	require.Subset(t, exported, []string{
		"leases/holders", "replays/sources", "payments/orphans", "payments/owed", "payments/settlements",
		"outgoing/endpoints",
	})

	// An embedded list inherits the filters that it supports.
	doc := d.open("/admin/payments?state=captured&order=1001")
	requireLink(t, doc.Find("#disputes"), "/admin/payments/disputes.csv?order=1001")
	require.Zero(t, d.open("/admin/payments?order=99999999999").Find("tbody tr").Length())
}

func TestDashboardLists_CopyFullIDs(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withEveryTable()
	key := string(d.charge)
	for path, ids := range map[string][]string{
		"operations":        {key},
		"operations/" + key: {key, "pi_known", "req_known"},
		"replays":           {key},
		"orders":            {d.order.PublicID},
		"orders/1001":       {d.order.PublicID, "pi_known", "pay" + idSuffix, "rfd" + idSuffix, "cap" + idSuffix},
		"webhooks":          {"evt_1", "pi_known"},
		"outgoing":          {"evt" + idSuffix, "we" + idSuffix},
		"api-keys":          {"key_" + strings.Repeat("a", 24)},
		"audit/100":         {key, "req_audited"},
	} {
		doc := d.open("/admin/" + path)
		for _, id := range ids {
			require.NotZero(t, doc.Find(`[data-copy="`+id+`"]`).Length(), "%s on %s", id, path)
		}
	}
}

func TestDashboardLists_SearchAndFilterOperations(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	d.exec(`UPDATE operations SET updated_at = now() - interval '2 hours', claims = 4 WHERE state = 'stuck'`)
	d.exec(`UPDATE operations SET due_at = now() + interval '1 hour' WHERE state = 'pending'`)
	event, err := payments.EventKey("evt_1")
	require.NoError(t, err)

	expect := func(queries string, want ...once.Key) {
		t.Helper()
		for query := range strings.FieldsSeq(queries) {
			require.Equal(t, want, d.keys(query), query)
		}
	}
	expect("q=1001 q=%231001 q=order+1001 q=ADA@example.com q=req_known q="+d.order.PublicID, d.charge)
	expect("q="+string(d.stuck[:12])+" q="+strings.ToUpper(string(d.stuck)), d.stuck)
	expect("q=pi_known", event, d.charge)
	expect("q=evt_1 sort=due subject=payment+intent+pi_known", event)
	expect("q=nobody@example.com q=req_unknown q=pi_unknown q=evt_unknown q=%25 q=" + url.QueryEscape(hostile))
	expect("state=stuck error=ALERT(1) age=1h claims=3 sort=claims", d.stuck)
	expect("kind=charge&outcome=succeeded sort=replays subject=order+1001&q=1001", d.charge)
	expect("kind=charge kind=charge&limit=1", d.stuck, d.charge)
	expect("kind=charge&sort=oldest&limit=1", d.charge, d.stuck)
	expect("error=alert_1 age=24h due=overdue subject=order+999&q=1001 subject=merchant+store&q=1001")

	key := d.plan(payments.EventKind, "merchant", "acme prints", once.ID{"n": 1}, 1)
	link := d.open("/admin/operations?q=" + string(key)).Find(`td[data-label="Subject"] a`)
	doc := d.open(link.AttrOr("href", ""))
	require.Equal(t, "merchant acme prints", doc.Find("#subject").AttrOr("value", ""))
	require.Equal(t, 1, doc.Find("tbody tr").Length())
}

func TestDashboardLists_FindAnOrderAsEmailsPrintIt(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	for _, text := range []string{
		"Order 1001", " order\u00a0#1001, ", "Order " + d.order.PublicID, "Order ID:   " + d.order.PublicID,
	} {
		query := "q=" + url.QueryEscape(text)
		require.Equal(t, []string{"1001"}, d.column("orders?"+query, "number"), text)
		require.Equal(t, []once.Key{d.charge}, d.keys(query), text)
	}
}

func TestDashboardLists_FindANameUntilItIsErased(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	d.exec(`UPDATE orders SET name = 'Deedee Ramone'`) // "deedee" could also be the beginning of a key
	for _, list := range []string{"orders", "operations"} {
		doc := d.open("/admin/" + list + "?q=deedee")
		requireLink(t, doc.Find("#orders"), "/admin/orders/1001")
		require.Zero(t, doc.Find(".empty").Length(), list)
	}

	require.NoError(t, postgres.InTx(t.Context(), d.pool, func(tx pgx.Tx) error {
		return orders.EraseBuyer(t.Context(), tx, []int64{d.order.ID})
	}))
	for _, list := range []string{"orders", "operations", "products", "webhooks"} {
		require.Contains(t, d.open("/admin/"+list+"?q=deedee").Find(".empty").Text(), "Search by", list)
	}
}

func TestDashboardLists_TabsOmitHandledEvents(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	handled, failed := d.planEvent(stripe.Event{ID: "evt_handled"}), d.planEvent(stripe.Event{ID: "evt_failed"})
	d.finish(handled, nil)
	d.finish(failed, once.Fail(nil))
	require.NotContains(t, d.keys("state=done"), handled)
	require.Contains(t, d.keys("state=done"), failed)
	for _, query := range []string{"events=shown", "q=evt_handled", "kind=" + payments.EventKind} {
		require.Contains(t, d.keys(query), handled, query)
	}

	doc := d.open("/admin/operations")
	require.Contains(t, doc.Find(`td[data-label="Amount"]`).Text(), "$36.00")
	require.Equal(t, 7, doc.Find(".state-tabs a").Length())
	for _, tab := range doc.Find(".state-tabs a").EachIter() {
		rows := d.open(tab.AttrOr("href", "")).Find("tbody tr").Length()
		require.Equal(t, fmt.Sprint(rows), tab.Find(".badge").Text(), tab.Text())
	}
	requireLink(t, d.open("/admin/operations?q=1001").Find(".state-tabs"), "/admin/operations?q=1001&state=stuck")
}

func TestDashboardLists_ShowIdleWorkersAndRecentLeases(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	d.exec(`
		INSERT INTO provider_health (owner, breaker, since, calls, failures, seen_at)
		VALUES ('worker/idle', 'closed', now(), 0, 0, now() + interval '1 hour')`)

	doc := d.open("/admin/leases")
	require.Contains(t, doc.Find("#holders").Text(), "worker/idle")
	requireLink(t, doc.Find("#recent"), operationPath(d.charge))
	require.Zero(t, doc.Find("#takeovers, #fenced_off, #expired").Length())

	d.exec(`INSERT INTO operation_events (op_key, type, fence) VALUES ($1, 'lease_expired', 1), ($1, 'claimed', 2)`,
		d.stuck)
	require.Equal(t, []string{"2"}, d.column("leases/takeovers", "fence"), "a takeover through the sweeper")
}

// addStuckOperations inserts operations for orders 1 to n that tie in every sort order.
func (d *dashboard) addStuckOperations(n int) {
	d.exec(`
		INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint,
			state, error, claims, replays, created_at)
		SELECT repeat(md5(n::text), 2), 'void', '1', 'order', n, '1', '', 'stuck', 'common', 2, 1, now()
		FROM generate_series(1, $1) n`, n)
}

func TestDashboardLists_PaginateAcrossTies(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	d.addStuckOperations(60)
	d.exec(`
		UPDATE operations SET replays = 0 WHERE kind = 'charge';
		DELETE FROM operation_events;
		DELETE FROM outbox_messages;
		CREATE TABLE sample AS
			SELECT o.op_key AS key, o.subject_id::int AS n, p.order_id, p.id
			FROM operations o, payments p
			WHERE o.kind = 'void';
		INSERT INTO operation_events (op_key, at, type, fence)
			SELECT key, now(), unnest(ARRAY['taken_over', 'fenced_off', 'lease_expired']), 1 FROM sample;
		INSERT INTO outbox_messages (topic, subject_type, subject_id, payload)
			SELECT 'order.paid', 'order', order_id, '{}' FROM sample;
		INSERT INTO payment_reviews (provider_ref, order_id, op_key, expected, expected_currency,
				received, received_currency, note, found_at)
			SELECT n, order_id, key, 2, 'usd', 1, 'usd', '', now() FROM sample;
		INSERT INTO disputes (provider_ref, order_id, payment_id, amount, currency, reason, state, opened_at)
			SELECT n, order_id, id, 1, 'usd', '', 'needs_response', now() FROM sample;
		INSERT INTO unclaimed_intents (provider_ref, amount, currency, note, created_at, seen_at)
			SELECT 'pi_' || n, 1, 'usd', '', now(), now() FROM sample;
		INSERT INTO refunds (public_id, order_id, payment_id, amount, currency, state, reason, requested_by)
			SELECT n, order_id, id, 1, 'usd', 'requested', '', '' FROM sample;
		INSERT INTO receipts (order_id, kind, reference, op_key, message_id, recipient, content_hash, provider_response)
			SELECT order_id, 'resend', n, key, n, '', '', '' FROM sample;
		INSERT INTO charges (public_id, order_id, op_key, order_public_id, purpose, sequence, attempt, amount, currency)
			SELECT n, order_id, key, '', 'tip', n, 0, 1, 'usd' FROM sample WHERE n < 60;
		INSERT INTO payments (public_id, order_id, op_key, provider_ref, purpose, sequence, authorized, amount,
				currency, finalized_at)
			SELECT n, order_id, key, n, 'tip', n, 1, 1, 'usd', now() FROM sample WHERE n < 60`)

	lists := []string{
		"operations?kind=void#operations", "operations?kind=void&sort=claims#operations",
		"operations?kind=void&sort=replays#operations", "leases#takeovers", "leases#fenced_off", "leases#expired",
		"replays#replays", "payments#reviews", "payments#disputes", "payments#orphans",
	}
	nextPages := d.json("/admin/api/orders/1001")["more"].(map[string]any)
	for _, name := range []string{"payments", "refunds", "receipts", "messages", "reviews", "disputes"} {
		require.Len(t, d.json(nextPages[name].(string))["data"], 10, name)
		lists = append(lists, "orders/1001#"+name)
	}

	for _, list := range lists {
		path, name, _ := strings.Cut(list, "#")
		first := d.open("/admin/" + path).Find("section#" + name)
		second := d.open(first.Find("a[rel=next]").AttrOr("href", "")).Find("section#" + name)
		require.Zero(t, second.Find("a[rel=next]").Length(), list)

		seen := map[string]bool{}
		for _, row := range first.AddSelection(second).Find("tbody tr").EachIter() {
			id := row.Find("code").First().Text()
			require.NotContains(t, seen, id, list)
			seen[id] = true
		}
		require.Len(t, seen, 60, list)
		_, records := d.csv(first.Find("a[download]").AttrOr("href", ""))
		require.Len(t, records, 60, list)
	}
}

func TestDashboardLists_ExportSpansPages(t *testing.T) {
	t.Parallel()
	d := newDashboard(t)
	d.addStuckOperations(600)

	_, records := d.csv("/admin/operations.csv?state=stuck")
	require.Len(t, records, 600)
}

func TestDashboardLists_FilterStripeEventsByStatus(t *testing.T) {
	t.Parallel()
	d := newDashboard(t)
	event := func(status string) once.Key { return d.planEvent(stripe.Event{ID: "evt_" + status}) }
	event("parked")
	d.markStuck(event("stuck"))
	d.finish(event("handled"), nil)
	d.finish(event("orphan"), once.Fail(nil))
	d.finish(event("canceled"), once.Cancel(nil))

	for _, status := range []string{"parked", "stuck", "handled", "orphan", "canceled"} {
		require.Equal(t, []string{"evt_" + status}, d.column("webhooks?status="+status, "id"))
		require.Equal(t, []string{status}, d.column("webhooks?status="+status, "status"))
	}
}

func TestDashboardReplays_ShowEachAmountOnce(t *testing.T) {
	t.Parallel()
	d := newDashboard(t)
	checkOutThreeTimes := func() orders.Order {
		form := d.checkoutForm()
		d.post("/checkout", form)
		d.post("/checkout", form)
		order, err := d.orders.Order(t.Context(), path.Base(d.location(d.post("/checkout", form))))
		require.NoError(t, err)
		return order
	}
	replay := func(key once.Key) {
		_, err := d.ops.Run(t.Context(), key, nil)
		require.NoError(t, err)
	}
	rows := func() (rows []string) {
		_, records := d.csv("/admin/replays.csv")
		for _, r := range records {
			rows = append(rows, strings.Join(append(r[:1], r[2:7]...), ","))
		}
		return rows
	}

	checkOutThreeTimes()
	charge := d.planCharge()
	require.Equal(t, []string{"form-submission,1001,2,0,,"}, rows(), "nothing has been charged yet")
	d.finish(charge, nil)
	require.Equal(t, []string{"form-submission,1001,2,3600,usd,charge"}, rows())

	declined := d.planOrderCharge(checkOutThreeTimes())
	d.finish(declined, once.Fail(nil))
	refund := d.plan(payments.RefundKind, "order", "1001", once.ID{"n": 1}, money.Money{Amount: 500, Currency: "usd"})
	d.finish(refund, nil)
	event := d.planEvent(stripe.Event{ID: "evt_1", Operation: charge})
	d.finish(event, nil)
	for _, key := range []once.Key{charge, charge, declined, refund, event} {
		replay(key)
	}
	require.Equal(t, []string{
		payments.EventKind + ",1001,1,0,,",
		"refund,1001,1,500,usd,refund",
		"charge,1002,1,0,,",
		"form-submission,1002,2,0,,",
		"charge,1001,2,3600,usd,charge",
		"form-submission,1001,2,0,,",
	}, rows())
	require.Equal(t, []string{"0", "500", "0", "0", "3600", "0"}, d.column("replays?limit=1", "amount"))
	page := d.open("/admin/replays").Text()
	require.Regexp(t, `(?s)\$5\.00\s*refunded only once.*\$36\.00\s*charged only once`, page)

	d.exec(`UPDATE operations SET result = '{"amount": 400, "currency": "usd"}' WHERE kind = 'refund'`)
	require.Contains(t, rows(), "refund,1001,1,400,usd,refund", "the amount that Stripe refunded")
}

func TestDashboardLists_MarkRefundedOrders(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	require.NotContains(t, d.open("/admin/orders").Find("tbody").Text(), "refunded")

	d.addRefund("rfd_1", "re_1", 600)
	require.Equal(t, []string{"partially refunded"}, d.column("orders", "note"))

	d.addRefund("rfd_2", "re_2", 3000)
	d.exec(`UPDATE refunds SET state = 'requested', finalized_at = NULL WHERE public_id = 'rfd_2'`)
	require.Equal(t, []string{"refund pending"}, d.column("orders", "note"))

	d.exec(`UPDATE refunds SET state = 'succeeded', finalized_at = now() WHERE public_id = 'rfd_2'`)
	require.Equal(t, []string{"refunded"}, d.column("orders", "note"))
	require.Contains(t, d.open("/admin/orders/1001").Find(".admin-head").Text(), "refunded")
	require.Equal(t, "Order refunded", d.open("/orders/"+d.order.PublicID).Find("#status-heading").Text())
}

func TestDashboardLists_MarkDisputedOrdersAndPayments(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	d.exec(`
		INSERT INTO disputes (provider_ref, order_id, payment_id, amount, currency, reason, state, opened_at)
		SELECT status, order_id, id, 100, 'usd', 'fraudulent', status, now()
		FROM payments, unnest(ARRAY['needs_response', 'won']) status`)
	for _, list := range []string{"orders", "payments"} {
		require.Equal(t, []string{"needs_response"}, d.column(list, "dispute"))
		require.Contains(t, d.open("/admin/"+list).Find("#"+list).Text(), "dispute needs response")
	}
	page := d.open("/admin/orders/1001")
	require.Contains(t, page.Find(".admin-head").Text(), "disputed")
	require.Contains(t, page.Text(), "The order cannot ship because a payment is disputed.")
	require.Contains(t, d.open(operationPath(d.charge)).Text(), "disputed $1.00 of this payment: needs response.")
}

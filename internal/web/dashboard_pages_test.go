package web_test

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/alerts"
	"shop/internal/receipts"
	"shop/internal/verify"
)

func TestDashboardOverview_ShowsWhatNeedsAttention(t *testing.T) {
	t.Parallel()
	d := newDashboard(t)
	doc := d.open("/admin")
	require.Contains(t, doc.Find("main .notice").Text(), "Nothing needs attention")
	require.Equal(t, len(verify.Invariants()), doc.Find(".invariant-unknown").Length())

	// Two disputes are unanswered. The chargebacks and the one reissue pay only a part of the failed refunds.
	d.withSampleData().exec(`
		INSERT INTO unclaimed_intents (provider_ref, amount, currency, note, created_at, seen_at, finalized_at)
			SELECT id, 777, 'usd', '', now() - interval '8 days', now() - interval '8 days', finalized_at
			FROM (VALUES ('pi_open', NULL), ('pi_returned', now())) o (id, finalized_at);
		INSERT INTO disputes (provider_ref, order_id, payment_id, amount, currency, reason, state, evidence_due_at,
				opened_at, closed_at)
			SELECT status || days, order_id, id, 10, 'usd', 'fraudulent', status, now() + days * interval '1 day',
				now() - interval '8 days', CASE status WHEN 'won' THEN now() END
			FROM payments,
				(VALUES ('needs_response', 1), ('needs_response', -1), ('under_review', 1), ('won', 1))
				d (status, days);
		INSERT INTO refunds (public_id, provider_ref, order_id, payment_id, amount, currency, state, reason,
				requested_by, created_at, finalized_at, reversed_at)
			SELECT hours, hours, order_id, id, n, 'usd', status, '', '', now() - hours * interval '1 hour', now(),
				CASE status WHEN 'failed' THEN now() - (hours - 4) * interval '1 hour' END
			FROM payments, (VALUES ('failed', 5, 100), ('succeeded', 2, 40), ('failed', 7, 40), ('failed', 200, 100))
				r (status, hours, n)`)
	require.NoError(t, d.invariants.RunOnce(t.Context()))

	doc = d.open("/admin")
	require.Regexp(t, `(?s)Needs attention.*1 operation is stuck`, doc.Find("#tasks").Text())
	requireLink(t, doc.Find("#tasks"), "/admin/payments/orphans")
	requireLink(t, doc.Find("#tasks"), operationPath(d.stuck))
	requireLink(t, doc.Find("#invariants > .invariant-broken"), "/admin/orders/1001") // not paid at Stripe
	require.Contains(t, doc.Find(".invariant-list").Text(), "No duplicate charges")
	require.NotContains(t, doc.Text(), verify.NoDuplicateCharges)
	require.Equal(t, map[string]any{
		"disputes": 2.0, "reviews": 0.0, "orphans": 1.0, "owed_refunds": 1.0, "expiring_authorizations": 0.0,
		"pending_refunds": 0.0,
	}, d.json("/admin/api/overview")["exceptions"])
}

func TestDashboardOverview_ShowsLateOperationsAndAlerts(t *testing.T) {
	t.Parallel()
	d := newDashboard(t)
	late := d.planOrderCharge(orders.Order{ID: 1, PublicID: "ord_late"})
	d.exec(`UPDATE operations SET deadline_at = now() - interval '30 minutes'`)
	d.planOrderCharge(orders.Order{ID: 2, PublicID: "ord_new"})

	doc := d.open("/admin")
	require.Regexp(t, `Charge: 1 operation is past the deadline.*waiting for a worker`,
		doc.Find("#tasks").Text())
	require.Contains(t, doc.Find("nav [data-live=attention]").Text(), "1")
	requireLink(t, doc.Find("#tasks"), operationPath(late))
	require.Equal(t, []once.Key{late}, d.keys("state=needs_attention"))
	require.Contains(t, d.open(operationPath(late)).Text(), "past its deadline")

	d.exec(`UPDATE operations SET deadline_at = now() + interval '30 minutes'`)
	require.NoError(t, alerts.Raise(t.Context(), d.pool, alerts.Alert{Code: "test", Message: "The disk is full"}))
	require.Contains(t, d.open("/admin").Find("#tasks").Text(), "The disk is full.")
}

func TestDashboardOverview_TotalsEachCauseByCurrency(t *testing.T) {
	t.Parallel()
	d := newDashboard(t)
	d.addStuckOperations(5)
	d.exec(`
		UPDATE operations
		SET reason = CASE subject_id WHEN '5' THEN 'request_rejected' ELSE 'server_error' END,
			params = jsonb_build_object('amount', CASE subject_id WHEN '4' THEN 0.5 ELSE 1000 END,
				'currency', CASE subject_id WHEN '3' THEN 'eur' ELSE 'usd' END)`)

	task := d.open("/admin").Find(`#tasks li:contains("Error at Stripe")`)
	require.Regexp(t, `4 operations are stuck.*Check status.*€10\.00\s*\$20\.00\s*\d+ \w+\s+old`, task.Text())
	require.Equal(t, 4, d.open(task.Find("a:contains(Review)").AttrOr("href", "")).Find("tbody tr").Length())
}

func TestDashboardOverview_DrawsCharts(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	d.aggregate()

	doc := d.open("/admin?range=24h")
	require.Regexp(t, `^Orders placed\s*1\s*Orders paid\s*1[^%]*$`, doc.Find(".list > .stats").Text())
	require.Equal(t, 2, doc.Find("figure.chart").Length())
	throughput := doc.Find("figure.chart").First()
	require.Equal(t, 5, throughput.Find(".chart-x time[datetime]").Length())
	require.Equal(t, 24, throughput.Find(`tbody time[datetime]:contains("UTC")`).Length())

	charts := d.json("/admin/api/overview?range=7d")["charts"].(map[string]any)
	require.Contains(t, pluck(charts["throughput"], "paid"), "1")
}

func TestDashboardDetails_NotFound(t *testing.T) {
	t.Parallel()
	d := newDashboard(t)
	for _, path := range []string{"operations/none", "orders/7", "orders/x", "outbox/9", "outbox/x", "receipts/x"} {
		for prefix, contentType := range map[string]string{"/admin/": "text/html", "/admin/api/": "problem+json"} {
			resp, _ := d.read(prefix + path)
			require.Equal(t, http.StatusNotFound, resp.StatusCode, prefix+path)
			require.Contains(t, resp.Header.Get("Content-Type"), contentType, prefix+path)
		}
	}
}

func TestDashboardOperation_ExplainsStateAndTimeline(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	require.Equal(t, []string{
		"Form submission", "Order placed", "Message created", "Job queued", "Claimed", "Provider call", "Completed",
		"Order paid", "Message created", "Replayed", "Webhook received",
	}, slices.Compact(pluck(d.json("/admin/api/operations/" + string(d.charge))["timeline"], "title")))
	require.Equal(t, []string{string(d.charge)}, pluck(d.json("/admin/api/outbox/1")["operations"], "key"))

	doc := d.open(operationPath(d.charge))
	require.Contains(t, doc.Find(".next").Text(), "replayed 5 times")
	requireLink(t, doc.Find(".facts"), "http://stripe.example/_sim/objects/acct/pi_known")
	requireLink(t, doc.Find(".facts"), "/admin/orders/1001")
	requireLink(t, doc.Find(".facts"), "/orders/"+d.order.PublicID)

	doc = d.open(operationPath(d.stuck))
	require.Contains(t, doc.Find(".badge-line").Text(), "New code", "a reason without a label is humanized")
	require.Contains(t, doc.Find(".next").Text(), hostile+". The outcome is unknown")
	require.NotZero(t, doc.Find(`.action-list a[href^="`+operationPath(d.stuck)+`/actions/"]`).Length())
}

func TestDashboardOperation_LinksRequestsToOrders(t *testing.T) {
	t.Parallel()
	for kind, label := range map[string]string{"form-submission": "Form submission", "http-request": "HTTP request"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			d := newDashboard(t)
			require.NoError(t, d.auth.AddKey(t.Context(), "shop_k", "demo"))
			path, contentType, body := "/checkout", "application/x-www-form-urlencoded", d.checkoutForm().Encode()
			if kind == "http-request" {
				path, contentType, body = "/api/v1/orders", "application/json", `{"email":"ada@example.com",
					"name":"Ada","lines":[{"sku":"enamel-mug","quantity":2}],"payment_method":"pm_card_visa"}`
			}
			send := func() (requestID string) {
				resp, _ := d.roundTrip(http.MethodPost, path, body, http.Header{
					"Content-Type": {contentType}, "Authorization": {"Bearer shop_k"}, "Idempotency-Key": {"k"},
				})
				return resp.Header.Get("Request-Id")
			}
			original, retry := send(), send()
			request, charge := d.keys("kind=" + kind)[0], d.planOrderCharge(orders.Order{ID: 1001})

			require.Equal(t, []string{"1001"}, d.column("orders?q="+original, "number"))
			require.Empty(t, d.column("orders?q="+retry, "number"))
			require.Equal(t, []once.Key{charge, request}, d.keys("q="+original))
			require.Equal(t, []once.Key{request}, d.keys("q="+retry))
			require.Contains(t, d.open("/admin/replays").Find("#replays tbody").Text(), label)

			timeline := d.open(operationPath(charge)).Find(".timeline")
			require.Contains(t, timeline.Text(), "POST "+path)
			requireLink(t, timeline, operationPath(request))
			timeline = d.open(operationPath(request)).Find(".timeline")
			requireLink(t, timeline, "/admin/orders/1001")
			requireLink(t, timeline, "/admin/operations?q="+retry)

			d.exec(`
				UPDATE operations
				SET result = NULL, params = '{}', location = '/a', expires_at = now()
				WHERE op_key = $1`, request)
			require.Contains(t, d.open(operationPath(request)).Find(".next").Text(), "a 409 that links to /a")
			require.Nil(t, d.json("/admin/api/operations/" + string(request))["result"])
		})
	}
}

func TestDashboardOperation_ShowsRelatedWebhooks(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	params := payments.RefundParams{OrderID: d.order.ID, PaymentIntent: "pi_known", Amount: 100, Currency: "usd"}
	finished := d.plan(payments.RefundKind, "order", "1001", once.ID{"n": 1}, params)
	pending := d.plan(payments.RefundKind, "order", "1001", once.ID{"n": 2}, params)
	d.run(finished, func(_ context.Context, op *once.Op) error { op.SetProviderRef("re_1"); return nil })
	d.addRefund("rfd_1", "re_1", 100)
	d.exec(`UPDATE refunds SET op_key = $1`, finished)
	d.addRefund("re_imported", "re_imported", 100)

	d.planEvent(stripe.Event{ID: "evt_2", Operation: d.charge, RequestKey: string(finished) + ":refund"})
	d.planEvent(stripe.Event{ID: "evt_3", Object: "re_1"})
	d.planEvent(stripe.Event{ID: "evt_4", Object: "re_2", Operation: pending})
	d.planEvent(stripe.Event{ID: "evt_5", Object: "re_imported"})

	events := func(path string) string {
		return strings.Join(regexp.MustCompile(`evt_\d`).FindAllString(d.open(path).Find(".timeline").Text(), -1), " ")
	}
	refundReceipt := func(id string) string {
		return operationPath(d.enqueue(receipts.RefundRequestFor(d.receiptPayload(id))))
	}
	require.Equal(t, "evt_1 evt_2 evt_3 evt_4 evt_5", events("/admin/orders/1001"))
	require.Equal(t, "evt_1 evt_2 evt_3 evt_4 evt_5", events(operationPath(d.charge)))
	require.Equal(t, "evt_2 evt_3", events(operationPath(finished)))
	require.Equal(t, "evt_4", events(operationPath(pending)))
	require.Equal(t, "evt_1", events(operationPath(d.addReceipt())))
	require.Equal(t, "evt_2 evt_3", events(refundReceipt("rfd_1")))
	require.Equal(t, "evt_5", events(refundReceipt("re_imported")))
	require.Empty(t, events(refundReceipt("rfd_unknown")))
}

func TestDashboardOperation_ShowsRedactedEventPayload(t *testing.T) {
	t.Parallel()
	d := newDashboard(t)
	d.receiveEvent("evt_1", stripe.APIVersion, "pi_1", "original")
	d.receiveEvent("evt_1", stripe.APIVersion, "pi_1", "duplicate")
	d.receiveEvent("evt_large", stripe.APIVersion, "pi_1", strings.Repeat("large ", 20_000))
	payload := func(id string) (text string, value any) {
		key := d.keys("q=" + id)[0]
		text = d.open(operationPath(key)).Find(`pre[aria-labelledby="event-heading"]`).Text()
		return text, d.json("/admin/api/operations/" + string(key))["event"]
	}

	text, value := payload("evt_1")
	require.Contains(t, text, `"description": "original"`)
	require.Contains(t, text, "[redacted]")
	require.NotRegexp(t, "_secret_|planted", text)
	require.Equal(t, "evt_1", value.(map[string]any)["id"])

	text, value = payload("evt_large")
	require.Contains(t, text, "truncated from")
	require.Less(t, len(value.(string)), 66_000)
}

func TestDashboardInspector_DerivesKey(t *testing.T) {
	t.Parallel()
	d := newDashboard(t)
	key := d.plan("charge", "order", "1", once.ID{"a": 1, "b": 2}, 1)
	path := "inspector?kind=charge&identity=" + url.QueryEscape(`{"b": 2, "a": 1}`)
	requireLink(t, d.open("/admin/"+path).Selection, operationPath(key))
	require.Equal(t, `{"a":1,"b":2}`, d.json("/admin/api/" + path)["canonical"])
	require.Nil(t, d.json("/admin/api/inspector?kind=charge&identity=1")["operation"])

	for _, prefix := range []string{"/admin/", "/admin/api/"} {
		resp, _ := d.read(prefix + "inspector?kind=charge&identity=bogus")
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	}
}

func TestDashboardReceipt_PreviewsEmailInSandbox(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	emails := receipts.NewService(d.pool, d.orders, nil, receipts.Config{ShopURL: d.url})
	email, hash, err := emails.Preview(t.Context(), d.addReceipt())
	require.NoError(t, err)
	require.Contains(t, d.open("/admin/receipts/1").Find(".admin-head").Text(), "preview differs")

	d.exec(`UPDATE receipts SET content_hash = $1`, hash)
	doc := d.open("/admin/receipts/1")
	require.Contains(t, doc.Find(".admin-head").Text(), "preview matches")
	require.Zero(t, doc.Find("[data-live] iframe").Length(), "live updates must not reload the preview")

	resp, body := d.read(doc.Find("iframe[sandbox]").AttrOr("src", ""))
	require.Equal(t, email.HTML, string(body))
	require.NotContains(t, string(body), "<script>")
	require.Contains(t, resp.Header.Get("Content-Security-Policy"), "sandbox")
	require.Empty(t, resp.Header.Get("Cross-Origin-Opener-Policy"))
}

func TestDashboardEvents_StreamsChanges(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	d.client.Timeout = time.Minute
	resp, err := d.client.Get(d.url + d.open(operationPath(d.charge)).Find("main").AttrOr("data-events", ""))
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Equal(t, "text/event-stream", resp.Header.Get("Content-Type"))

	lines := bufio.NewScanner(resp.Body)
	for i := range 2 {
		d.plan(payments.RefundKind, "order", "1001", once.ID{"n": i}, i)
		require.NoError(t, d.adminFeed.Poll(t.Context()))
		for changed := false; !changed; changed = lines.Text() == "event: changed" {
			require.True(t, lines.Scan(), "the stream ended")
		}
	}
}

func TestDashboard_StuckReceiptTellsItsActionsApart(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	key := d.enqueue(receipts.PaymentRequestFor(d.receiptPayload("")))
	d.finish(key, &once.StuckError{
		Reason: receipts.ReasonPossiblyDelivered, Err: errors.New("no reply"), OutcomeUnknown: true, NeedsConsent: true,
	})

	list := d.open(operationPath(key)).Find(".action-list")
	require.Equal(t, "Mark as delivered", list.Find(".button-first").Text())
	require.Equal(t, "Abandon", list.Find(".button-danger").Text())
	require.Contains(t, list.Find(`a[href$="/retry"] + p`).Text(), "same email")
	require.Contains(t, list.Find(`a[href$="/resend_receipt"] + p`).Text(), "new email")
}

package web_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/PuerkitoBio/goquery"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/operations"
	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

// held makes an operation that somebody has claimed, as it is after do.
func (s *site) held(in operations.Intent, do func(ctx context.Context, l *operations.Lease) error) operations.Key {
	s.t.Helper()
	ctx := context.Background()
	lease, _, err := s.ops.Claim(ctx, in, operations.ClaimOptions{Source: operations.SourceQueue, Outside: true})
	require.NoError(s.t, err)
	if do != nil {
		require.NoError(s.t, do(ctx, lease))
	}
	return in.Key
}

// filled is the form of a page as somebody fills it in who takes what it offers.
func filled(form *goquery.Selection) url.Values {
	values := url.Values{}
	for _, in := range form.Find("input, textarea").EachIter() {
		if name := in.AttrOr("name", ""); in.AttrOr("type", "") != "radio" || !values.Has(name) { // the first of a choice
			values.Set(name, in.AttrOr("value", "ticket 4711"))
		}
	}
	return values
}

// Whatever an operator does is done once, though the form is sent four times at
// once and again later: also when the first has made the action impossible, as
// releasing, giving up and refunding all of a payment do.
func TestDashboard_EachActionOnceForEachForm(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	ctx := context.Background()
	order, charge, _ := s.story()
	number := fmt.Sprint(order.ID)
	charging := func(order int) operations.Intent {
		return s.plan(payments.ChargeKind, "order", fmt.Sprint(order), map[string]int{"orderId": order, "attempt": 1}, map[string]any{"amount": 3600, "currency": "usd"})
	}
	stick := func(unknown bool) func(context.Context, *operations.Lease) error {
		return func(ctx context.Context, l *operations.Lease) error { return s.ops.Stick(ctx, l, "lost", unknown) }
	}
	done := func(ctx context.Context, l *operations.Lease) error {
		return s.ops.Complete(ctx, l, operations.Completion{Outcome: operations.Succeeded, Result: map[string]any{"seen": true}}, nil)
	}
	letter, err := receipts.Intent(fmt.Appendf(nil, `{"order_id":%d}`, order.ID))
	require.NoError(t, err)
	s.exec(`INSERT INTO webhook_endpoints (id, merchant, url, secret) VALUES ('we_aaaaaaaaaaaaaaaaaaaaaaaaaa', 'shop', 'https://merchant.example/', convert_to(repeat('x', 40), 'UTF8'))`)
	s.exec(`INSERT INTO merchant_events (public_id, message_id, merchant, order_id, type, body, occurred_at) VALUES ('evt_aaaaaaaaaaaaaaaaaaaaaaaaaa', 1, 'shop', $1, 'order.paid', '{}', now())`, order.ID)
	told := map[string]string{"endpoint": "we_aaaaaaaaaaaaaaaaaaaaaaaaaa", "event": "evt_aaaaaaaaaaaaaaaaaaaaaaaaaa"}

	holding := func(n int) operations.Key {
		key := s.held(charging(n), done)
		s.exec(`INSERT INTO payments (public_id, order_id, op_key, provider_ref, purpose, sequence, state, authorized, amount, currency)
			VALUES ('pay_' || $1::int, $2, $3, 'pi_' || $1::int, 'tip', $1::int, 'authorized', 3600, 0, 'usd')`, n, order.ID, key)
		return key
	}

	on := map[actions.Name]operations.Key{
		actions.Replay:  s.held(charging(9002), stick(true)),
		actions.LookUp:  s.held(charging(9003), stick(true)),
		actions.Release: s.held(charging(9004), nil),
		actions.GiveUp: s.held(s.plan(payments.EventKind, "payment_intent", "pi_x", map[string]string{"eventId": "evt_x"}, payments.Event{ID: "evt_x", Type: "charge.refunded"}),
			stick(false)),
		actions.Refund: charge.Key, actions.Capture: holding(9005), actions.Void: holding(9006),
		actions.GiveBack: s.held(s.plan(payments.EventKind, "payment_intent", "pi_nobodys", map[string]string{"eventId": "evt_z"},
			payments.Event{ID: "evt_z", Type: "payment_intent.succeeded", PaymentIntent: "pi_nobodys"}), done),
		actions.ResendReceipt: s.held(letter, done),
		actions.Recheck: s.held(s.plan(payments.EventKind, "payment_intent", "pi_known", map[string]string{"eventId": "evt_y"},
			payments.Event{ID: "evt_y", Type: "payment_intent.succeeded", PaymentIntent: "pi_known"}), done),
		actions.Redeliver: s.held(s.plan(webhooks.DeliveryKind, "order", number, told, told), done),
	}
	s.exec(`INSERT INTO orphan_payments (provider_ref, amount, currency, created_at, note) VALUES ('pi_nobodys', 777, 'usd', now(), 'test')`)
	s.exec(`UPDATE operations SET lease_until = clock_timestamp() WHERE op_key = $1`, on[actions.Release])
	s.exec(`UPDATE outbox_messages SET dispatched_at = clock_timestamp()`)
	pages := map[string]string{"publish": "/admin/outbox/1/actions/publish"}
	for _, name := range actions.All {
		require.Contains(t, on, name, "an action that nobody clicks twice here")
		pages[string(name)] = "/admin/operations/" + string(on[name]) + "/actions/" + string(name)
	}

	v := s.operator()
	var final []string
	for name, path := range pages {
		resp, doc := v.get(path)
		require.Equal(t, http.StatusOK, resp.StatusCode, name)
		form := doc.Find("form.act")
		require.Equal(t, 1, form.Length(), "%s: %s", name, doc.Find("main").Text())
		values := filled(form)
		if values.Has("sure") { // whoever has not ticked it, with or without a browser, does nothing
			unsure := maps.Clone(values)
			unsure.Del("sure")
			resp, doc := v.post(form.AttrOr("action", ""), unsure)
			require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, name)
			require.Equal(t, 1, doc.Find("#sure-error").Length(), name)
			require.Equal(t, values.Get("action_id"), doc.Find("[name=action_id]").AttrOr("value", ""), name)
			final = append(final, name)
		}
		places := make(chan string, 5)
		send := func() {
			resp, err := v.client.PostForm(v.url+form.AttrOr("action", ""), values)
			if err != nil {
				t.Errorf("sending the form of %s: %v", name, err)
				return
			}
			_ = resp.Body.Close()
			place, _, _ := strings.Cut(resp.Header.Get("Location"), "?")
			places <- resp.Status + " " + place
		}
		var wg sync.WaitGroup
		for range 4 {
			wg.Go(send)
		}
		wg.Wait()
		send()
		close(places)
		first := <-places
		require.Regexp(t, `^303 See Other /admin/audit/\d+$`, first, name)
		for place := range places {
			require.Equal(t, first, place, name)
		}
		var entries int
		require.NoError(t, s.pool.QueryRow(ctx, `SELECT count(*) FROM audit_entries WHERE action = $1`, name).Scan(&entries))
		require.Equal(t, 1, entries, name)
	}
	require.ElementsMatch(t, []string{"give_up", "refund", "give_back", "capture", "void"}, final)
	var refunded int64
	require.NoError(t, s.pool.QueryRow(ctx, `SELECT sum(amount) FROM refunds`).Scan(&refunded))
	require.EqualValues(t, 3600, refunded, "all of the payment, once")
}

// A second person's word is given once too.
func TestDashboard_ADecisionOnceForEachForm(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	_, charge, _ := s.story()
	v := s.operator()
	s.admin() // asks
	for i, decision := range []string{"approve", "reject"} {
		id := "act_" + strings.Repeat(string(rune('a'+i)), 26)
		s.exec(`INSERT INTO action_requests (action_id, action, op_key, subject_type, subject_id, amount, currency, reason, requested_by, requested_name)
			SELECT $1, 'refund', $2, 'order', '1', 100, 'usd', 'broken', id, name FROM users WHERE email = 'root@example.com'`, id, charge.Key)
		for range 2 {
			resp, doc := v.post("/admin/requests/"+id, url.Values{"decision": {decision}, "why": {"checked"}})
			require.Equal(t, http.StatusSeeOther, resp.StatusCode, "%s: %s", decision, doc.Find("main").Text())
		}
		var entries int
		require.NoError(t, s.pool.QueryRow(context.Background(), `SELECT count(*) FROM audit_entries WHERE action = $1`, decision+".refund").Scan(&entries))
		require.Equal(t, 1, entries, decision)
	}
}

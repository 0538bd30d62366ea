package web_test

import (
	"bytes"
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/PuerkitoBio/goquery"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/auth"
	"shop/internal/dev/demouser"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

const (
	// hostile tries to run a script from HTML text and from an attribute.
	hostile = `"'><img src=x onerror=alert(1)><script>alert(1)</script>`
	// idSuffix makes a well-formed ID when appended to a prefix.
	idSuffix = "_aaaaaaaaaaaaaaaaaaaaaaaaaa"
)

var dashboardLists = []string{
	"operations", "leases", "replays", "orders", "payments", "refunds", "receipts", "outbox", "webhooks", "outgoing",
}

// dashboard is a signed-in admin's browser.
type dashboard struct {
	*visitor

	// Set by withSampleData.
	order         orders.Order
	charge, stuck once.Key
}

func newDashboard(t *testing.T) *dashboard {
	return &dashboard{visitor: newSite(t).signInAs(auth.Admin)}
}

func (s *site) operator() *visitor { return s.signInAs(auth.Operator) }

func (s *site) signInAs(role auth.Role) *visitor {
	s.t.Helper()
	token := "link-for-" + string(role)
	user, err := demouser.Add(s.t.Context(), s.pool, string(role)+"@example.com", "Olga", role)
	require.NoError(s.t, err)
	require.NoError(s.t, demouser.AddLink(s.t.Context(), s.pool, token, user, time.Hour))

	v := s.visitor()
	resp, _ := v.get("/admin/sign-in?token=" + token)
	require.Equal(s.t, http.StatusSeeOther, resp.StatusCode)
	return v
}

func (v *visitor) read(path string) (*http.Response, []byte) {
	v.t.Helper()
	return v.roundTrip(http.MethodGet, path, "", http.Header{})
}

func (v *visitor) json(path string) (object map[string]any) {
	v.t.Helper()
	resp, body := v.read(path)
	require.Equal(v.t, http.StatusOK, resp.StatusCode, "%s: %s", path, body)
	require.Equal(v.t, "application/json; charset=utf-8", resp.Header.Get("Content-Type"))
	require.NoError(v.t, json.Unmarshal(body, &object), path)
	return object
}

func (d *dashboard) csv(path string) (header []string, rows [][]string) {
	d.t.Helper()
	resp, body := d.read(path)
	require.Equal(d.t, http.StatusOK, resp.StatusCode, path)
	require.Contains(d.t, resp.Header.Get("Content-Disposition"), "attachment")
	body, marked := bytes.CutPrefix(body, []byte("\ufeff"))
	require.True(d.t, marked, "%s has no byte order mark", path)
	records, err := csv.NewReader(bytes.NewReader(body)).ReadAll()
	require.NoError(d.t, err, path)
	return records[0], records[1:]
}

// column returns one field of every row of a JSON list, across all of its pages.
func (d *dashboard) column(list, name string) (values []string) {
	d.t.Helper()
	for after := ""; ; {
		page := d.json("/admin/api/" + list + after)
		values = append(values, pluck(page["data"], name)...)
		if page["next"] == nil {
			return values
		}
		after = "&after=" + page["next"].(string)
	}
}

func pluck(rows any, name string) (values []string) {
	for _, row := range rows.([]any) {
		values = append(values, fmt.Sprint(row.(map[string]any)[name]))
	}
	return values
}

// keys returns the operations that a query string selects.
func (d *dashboard) keys(query string) (keys []once.Key) {
	d.t.Helper()
	for _, key := range d.column("operations?"+query, "key") {
		keys = append(keys, once.Key(key))
	}
	return keys
}

func operationPath(key once.Key) string { return "/admin/operations/" + string(key) }

func requireLink(t *testing.T, within *goquery.Selection, href string) {
	t.Helper()
	require.NotZero(t, within.Find(`a[href="`+href+`"]`).Length(), "no link to %s", href)
}

func (s *site) plan(name, subjectType, subjectID string, id once.ID, params any) once.Key {
	s.t.Helper()
	encoded, err := json.Marshal(params)
	require.NoError(s.t, err)
	kind := once.NewKind[json.RawMessage, any](name, func(json.RawMessage) once.ID { return id }).
		WithSubject(func(json.RawMessage) (string, string) { return subjectType, subjectID })
	return s.enqueue(kind.Request(encoded, nil), nil)
}

// enqueue takes the results of a function that builds a request from a message.
func (s *site) enqueue(r once.Request, err error) once.Key {
	s.t.Helper()
	require.NoError(s.t, err)
	r.Source = opstore.SourceRelay
	var results []once.Enqueued
	require.NoError(s.t, postgres.InTx(s.t.Context(), s.pool, func(tx pgx.Tx) (err error) {
		results, err = s.ops.EnqueueManyTx(s.t.Context(), tx, r)
		return err
	}))
	require.NoError(s.t, results[0].Err)
	return results[0].Key
}

func (d *dashboard) planOrderCharge(o orders.Order) once.Key {
	return d.plan(payments.ChargeKind, "order", o.SubjectID(),
		once.ID{"orderId": o.PublicID, "attempt": 1}, map[string]any{"amount": 3600, "currency": "usd"})
}

func (d *dashboard) planEvent(e stripe.Event) once.Key {
	e.PaymentIntent = "pi_known"
	return d.plan(payments.EventKind, "payment_intent", e.PaymentIntent, once.ID{"eventId": e.ID}, e)
}

// receiptPayload returns an outbox payload about the sample order.
func (d *dashboard) receiptPayload(refundID string) []byte {
	return fmt.Appendf(nil, `{"order_id":%d,"public_id":%q,"order_public_id":%[2]q,"refund_id":%q,
		"amount":3600,"currency":"usd"}`, d.order.ID, d.order.PublicID, refundID)
}

// hold leaves an operation running, as a crashed worker would.
func (d *dashboard) hold(key once.Key) {
	_, err := d.ops.Claim(d.t.Context(), key, nil)
	require.NoError(d.t, err)
}

func (d *dashboard) markStuck(key once.Key) {
	d.finish(key, &once.StuckError{Reason: "new_code", Err: errors.New(hostile), OutcomeUnknown: true})
}

// addRefund records a successful refund of the sample order.
func (d *dashboard) addRefund(id, stripeID string, amount int) {
	d.exec(`
		INSERT INTO refunds (public_id, provider_ref, amount, order_id, payment_id, currency, state, reason,
			requested_by, finalized_at)
		SELECT $1, $2, $3, order_id, id, currency, 'succeeded', 'damaged', 'Ada', now() FROM payments`,
		id, stripeID, amount)
}

// addReceipt records the sample order's receipt, with a hash that does not match its content.
func (d *dashboard) addReceipt() once.Key {
	key := d.enqueue(receipts.PaymentRequestFor(d.receiptPayload("")))
	d.exec(`
		INSERT INTO receipts (order_id, kind, op_key, message_id, recipient, content_hash, provider_response)
		VALUES ($1, 'paid', $2, $3, $3, $3, $3)`, d.order.ID, key, hostile)
	return key
}

// receiveEvent posts a signed Stripe event whose PaymentIntent has a client secret.
func (d *dashboard) receiveEvent(id, apiVersion, intent, description string) {
	status, _ := d.deliver(fmt.Appendf(nil, `{"id":%q,"object":"event","type":"payment_intent.succeeded",
		"api_version":%q,"data":{"object":{"id":%q,"object":"payment_intent","description":%q,
		"client_secret":"pi_1_secret_planted"}}}`, id, apiVersion, intent, description), "whsec_a", time.Now())
	require.Equal(d.t, http.StatusOK, status)
}

func (d *dashboard) aggregate() {
	for more := true; more; {
		var err error
		more, err = d.aggregator.RunOnce(d.t.Context())
		require.NoError(d.t, err)
	}
}

// withSampleData adds a paid order whose charge was replayed five times, a Stripe event about it, and a stuck charge.
func (d *dashboard) withSampleData() *dashboard {
	d.t.Helper()
	form := d.checkoutForm()
	form.Set("name", "Ada "+hostile)
	resp, _ := d.post("/checkout", form)
	var err error
	d.order, err = d.orders.Order(d.t.Context(), strings.TrimPrefix(resp.Header.Get("Location"), "/orders/"))
	require.NoError(d.t, err)

	d.charge = d.planOrderCharge(d.order)
	d.run(d.charge, func(ctx context.Context, op *once.Op) error {
		op.SetProviderRef("pi_known")
		op.OnCommit(func(ctx context.Context, tx pgx.Tx) error { return d.orders.MarkPaid(ctx, tx, d.order.ID, 3600) })
		return op.Adapter().Track(ctx, func(context.Context) (once.CallInfo, error) {
			return once.CallInfo{Name: "create", RequestID: "req_known", Status: 200, DurationMS: 12}, nil
		})
	})
	for range 5 {
		_, err := d.ops.Run(d.t.Context(), d.charge, &once.RunOptions{Source: opstore.SourceQueue})
		require.NoError(d.t, err)
	}
	d.exec(`
		WITH charge AS (
			INSERT INTO charges (public_id, order_id, op_key, order_public_id, purpose, sequence, attempt,
				amount, currency, state, provider_ref, finalized_at)
			VALUES ($1, $2, $3, $4, 'order', 0, 1, 3600, 'usd', 'succeeded', 'pi_known', now())
		)
		INSERT INTO payments (public_id, order_id, op_key, provider_ref, authorized, amount, currency, finalized_at)
		VALUES ($1, $2, $3, 'pi_known', 3600, 3600, 'usd', now())`,
		"pay"+idSuffix, d.order.ID, d.charge, d.order.PublicID)
	d.planEvent(stripe.Event{ID: "evt_1", Type: "payment_intent.succeeded", Created: time.Now().Unix()})

	d.stuck = d.planOrderCharge(orders.Order{ID: 999, PublicID: "ord_missing"})
	d.markStuck(d.stuck)
	return d
}

// withEveryTable adds to the sample data until every list has a row, with hostile text wherever it can occur.
func (d *dashboard) withEveryTable() *dashboard {
	d.withSampleData().addReceipt()
	d.addRefund("rfd"+idSuffix, "re_1", 100)
	d.receiveEvent("evt_hostile", hostile, hostile, hostile)
	d.hold(d.plan(webhooks.DeliveryKind, webhooks.EndpointSubject, "we"+idSuffix, once.ID{"n": 1},
		map[string]string{"endpoint": "we" + idSuffix, "event": "evt" + idSuffix}))

	args := pgx.NamedArgs{"text": hostile, "key": d.charge, "id": idSuffix}
	for sql := range strings.SplitSeq(`
		UPDATE orders SET name = @text, email = @text;
		UPDATE operations SET provider_ref = @text WHERE state = 'stuck';
		UPDATE outbox_messages SET last_error = @text, payload = payload || jsonb_build_object('name', @text::text);
		INSERT INTO users (id, email, name, role) VALUES ('usr_hostile', lower(@text), @text, 'viewer');
		INSERT INTO api_keys (key_hash, merchant, hint) VALUES (repeat('a', 64), @text, @text);
		INSERT INTO webhook_endpoints (id, merchant, url, contact, disabled_reason, secret)
			VALUES ('we' || @id, 'acme', 'javascript:' || @text, @text, @text, repeat('hidden', 10)::bytea);
		INSERT INTO provider_health (owner, breaker, since, calls, failures, last_error, last_error_at, seen_at)
			VALUES (@text, 'closed', now(), 1, 1, @text, now(), now());
		INSERT INTO captures (public_id, order_id, payment_id, action, amount, currency, state, reason, requested_by)
			SELECT 'cap' || @id, order_id, id, 'capture', 100, 'usd', 'requested', @text, @text FROM payments;
		INSERT INTO disputes (provider_ref, order_id, payment_id, amount, currency, reason, state, opened_at)
			SELECT 'du_1', order_id, id, 100, 'usd', @text, 'lost', now() FROM payments;
		INSERT INTO unclaimed_intents (provider_ref, order_public_id, amount, currency, note, created_at)
			VALUES ('pi_orphan', @text, 100, 'usd', @text, now());
		INSERT INTO refunds (public_id, order_id, payment_id, amount, currency, state, reason, requested_by,
				failure_message, finalized_at)
			SELECT 'rfd_owed', order_id, id, 500, 'usd', 'failed', @text, @text, @text, clock_timestamp() FROM payments;
		INSERT INTO settlements (provider_ref, order_public_id, amount, owed, repaid, currency, note, settled_by)
			SELECT 'pi_settled', public_id, 100, 100, 0, 'usd', @text, @text FROM orders;
		INSERT INTO approval_requests (id, action, op_key, subject_type, subject_id, amount, currency, reason,
				requested_by, requested_name)
			VALUES ('act' || @id, 'refund', @key, 'order', @text, 100, 'usd', @text, @text, @text);
		INSERT INTO audit_entries (id, action, actor_id, actor_name, actor_role, reason, subject_type, subject_id,
				op_key, request_id, before, after) OVERRIDING SYSTEM VALUE
			VALUES (100, 'retry', @text, @text, 'operator', @text, 'payment_intent', @text,
				@key, 'req_audited', jsonb_build_object(@text::text, @text::text), '{}')`, ";") {
		d.exec(sql, args)
	}
	return d
}

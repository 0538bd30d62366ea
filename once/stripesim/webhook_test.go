package stripesim_test

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76/webhook"

	"once/stripesim"
)

const webhookSecret = "whsec_test"

// receiver is a webhook endpoint. It records each delivery as a response, so that the same assertions apply.
type receiver struct {
	t          testing.TB
	url        string
	deliveries chan response
}

// newReceiver starts an endpoint that responds with the given statuses in order, and then with 200.
func newReceiver(t testing.TB, statuses ...int) *receiver {
	deliveries := make(chan response, 1000)
	var count atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		assert.Equal(t, "/", r.URL.Path, "followed a redirect")
		status := 200
		if i := int(count.Add(1)) - 1; i < len(statuses) {
			status = statuses[i]
		}
		body, _ := io.ReadAll(r.Body)
		deliveries <- response{t, status, r.Header, string(body)}
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(status)
	}))
	t.Cleanup(server.Close)
	return &receiver{t, server.URL, deliveries}
}

func (r *receiver) next() response {
	r.t.Helper()
	select {
	case delivery := <-r.deliveries:
		return delivery
	case <-time.After(time.Minute):
		r.t.Fatal("timed out waiting for a webhook")
		return response{}
	}
}

// startWithReceiver starts a simulator that delivers all events to a new receiver, one at a time.
func startWithReceiver(t *testing.T, cfg stripesim.Config, statuses ...int) (*sim, *receiver) {
	in := newReceiver(t, statuses...)
	cfg.WebhookURL, cfg.WebhookSecret = in.url, webhookSecret
	limits := cfg.Limits()
	limits.WebhookWorkers, limits.WebhookBackoff = 1, cmp.Or(limits.WebhookBackoff, time.Millisecond)
	return start(t, cfg.With(limits)), in
}

func (r response) signedWith(secret string) bool {
	return webhook.ValidatePayload([]byte(r.body), r.header.Get("Stripe-Signature"), secret) == nil
}

func TestWebhook_SignsEachDeliveryWithSystemTime(t *testing.T) {
	t.Parallel()
	s, in := startWithReceiver(t, stripesim.Config{})
	s.advance("240h")
	created := s.withKey("k").withHeader("Stripe-Version", "2020-08-27").post(intents, createForm)

	event := in.next().want(200, fields{
		"created":     s.now.Load() + 240*3600,
		"api_version": "2023-10-16",
		"request":     fields{"id": created.header.Get("Request-Id"), "idempotency_key": "k"},
	})
	require.True(t, event.signedWith(webhookSecret))
	require.False(t, event.signedWith("whsec_other"))
	event.body += " "
	require.False(t, event.signedWith(webhookSecret))

	s.elapse(time.Minute)
	s.control("/_sim/events/shop/"+event.id()+"/resend", fields{})
	resent := in.next().want(200, fields{"id": event.id()})
	require.True(t, resent.signedWith(webhookSecret))
	require.Contains(t, resent.header.Get("Stripe-Signature"), fmt.Sprintf("t=%d,", s.now.Load()))
}

func TestWebhook_RetriesUntil2xx(t *testing.T) {
	t.Parallel()
	s, in := startWithReceiver(t, stripesim.Config{}, 307, 400, 500, 204)
	s.create(createForm)
	s.await("/_sim/deliveries", "deliveries.*.status", []int{204, 500, 400, 307})
	s.await("/v1/events", "data.0.pending_webhooks", 0)
	for range 4 {
		require.True(t, in.next().signedWith(webhookSecret))
	}
}

func TestWebhook_RetriesAfterTimeout(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0") // never responds
	require.NoError(t, err)
	defer listener.Close()
	s := start(t, stripesim.Config{WebhookURL: "http://" + listener.Addr().String()}.With(stripesim.Limits{
		WebhookTimeout: 10 * time.Millisecond, WebhookBackoff: time.Millisecond, WebhookAttempts: 2,
	}))
	s.create(createForm)
	s.await("/_sim/deliveries", "deliveries.*.status", []int{0, 0})
}

func TestWebhook_StopsAfterMaxAttempts(t *testing.T) {
	t.Parallel()
	s, in := startWithReceiver(t, stripesim.Config{Journal: tempJournal(t)}.With(stripesim.Limits{
		WebhookAttempts: 2, CompactAt: 1,
	}), 500, 500)
	s.create(createForm)
	s.await("/_sim/deliveries", "deliveries.#", 2)
	require.Equal(t, in.next().id(), in.next().id())

	s.restart()
	s.restart() // reads the compacted journal
	s.get("/v1/events").want(200, fields{"data.0.pending_webhooks": 1})
	s.post(customers, "")
	in.next().want(200, fields{"type": "customer.created"})
}

func TestWebhook_ResumesPendingDeliveriesAfterRestart(t *testing.T) {
	t.Parallel()
	cfg := stripesim.Config{Journal: tempJournal(t)}.With(stripesim.Limits{
		WebhookBackoff: time.Hour, CompactAt: 1,
	})
	s, in := startWithReceiver(t, cfg, 500, 500)
	s.create(createForm)
	id := in.next().id()
	for range 2 { // the second restart reads the compacted journal
		s.restart()
		require.Equal(t, id, in.next().id())
	}
	s.await("/v1/events/"+id, "pending_webhooks", 0)

	s.restart()
	s.post(customers, "")
	in.next().want(200, fields{"type": "customer.created"})
}

func TestWebhook_DeliversOnlyToSubscribedEndpoints(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	in := newReceiver(t)
	s.control("/_sim/webhooks", fields{"before_response": true})
	endpoint := s.post("/v1/webhook_endpoints", "enabled_events[]=charge.succeeded&url="+in.url)
	path := "/v1/webhook_endpoints/" + endpoint.id()
	wantDeliveries := func(total int) {
		t.Helper()
		s.create(payForm)
		require.Len(t, in.deliveries, total)
	}

	wantDeliveries(1)
	s.post(path, "disabled=true")
	wantDeliveries(1)
	s.post(path, "disabled=false&enabled_events[]=*")
	wantDeliveries(4)
	s.delete(path)
	wantDeliveries(4)
}

func TestWebhook_RolledSecretSignsFor24Hours(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	in := newReceiver(t)
	endpoint := s.post("/v1/webhook_endpoints", "enabled_events[]=*&url="+in.url)
	secrets := []string{endpoint.str("secret")}
	for range 2 {
		s.elapse(12 * time.Hour)
		secrets = append(secrets, s.control("/_sim/webhooks/shop/"+endpoint.id()+"/roll", fields{}).str("secret"))
	}

	for expired := range secrets {
		s.create(createForm)
		event := in.next()
		for i, secret := range secrets {
			require.Equal(t, i >= expired, event.signedWith(secret))
		}
		s.elapse(12 * time.Hour)
	}
	require.NotContains(t, s.get("/v1/webhook_endpoints/"+endpoint.id()).body, "whsec_")
}

func TestWebhook_InjectsDeliveryFaults(t *testing.T) {
	t.Parallel()
	s, in := startWithReceiver(t, stripesim.Config{})
	createWith := func(faults fields) string {
		s.control("/_sim/webhooks", faults)
		return s.create(createForm)
	}

	// Neither of these arrives during the test, but both are listed.
	createWith(fields{"drop": 1, "before_response": true})
	createWith(fields{"delay_ms": 3_600_000})
	s.get("/v1/events").want(200, fields{"data.#": 2})

	want := fields{"data.object.id": createWith(fields{"duplicate": 1})}
	require.Equal(t, in.next().want(200, want).id(), in.next().want(200, want).id())

	want = fields{"data.object.id": createWith(fields{"duplicate_event": 1})}
	require.NotEqual(t, in.next().want(200, want).id(), in.next().want(200, want).id())

	var created, delivered []string
	for range 20 {
		created = append(created, createWith(fields{"shuffle_ms": 300}))
	}
	for range 20 {
		delivered = append(delivered, in.next().str("data.object.id"))
	}
	require.ElementsMatch(t, created, delivered)
	require.NotEqual(t, created, delivered)
}

func TestEvents_MatchEachAction(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	f := s.seed()
	for _, tc := range []struct{ path, form, types string }{
		{intents, payWith + "pm_card_visa", "charge.succeeded payment_intent.created payment_intent.succeeded"},
		{intents, payWith + "pm_card_visa_chargeDeclined",
			"charge.failed payment_intent.created payment_intent.payment_failed"},
		{intents, payWith + "pm_card_threeDSecure2Required", "payment_intent.created payment_intent.requires_action"},
		{intents, createForm + "&confirm=true&capture_method=manual&payment_method=pm_card_visa",
			"charge.succeeded payment_intent.amount_capturable_updated payment_intent.created"},
		{"/v1/payment_intents/{authorized}/capture", "", "charge.captured payment_intent.succeeded"},
		{"/v1/payment_intents/{intent}/cancel", "", "payment_intent.canceled"},
		{"/v1/refunds", "payment_intent={paid}", "charge.refund.updated charge.refunded refund.created"},
		{"/v1/refunds/{refund}", "metadata[a]=b", "charge.refund.updated"},
		{intents, payWith + "pm_card_createDispute", "charge.dispute.created charge.dispute.funds_withdrawn " +
			"charge.succeeded payment_intent.created payment_intent.succeeded"},
		{"/v1/disputes/{dispute}/close", "", "charge.dispute.closed"},
		{"/v1/customers", "", "customer.created"},
		{"/v1/customers/{customer}", "name=A", "customer.updated"},
		{"/v1/payment_methods/{unattached}/attach", "customer={customer}", "payment_method.attached"},
		{"/v1/payment_methods/{method}/detach", "", "payment_method.detached"},
		{"/v1/setup_intents", "confirm=true&payment_method=pm_card_visa",
			"setup_intent.created setup_intent.succeeded"},
		{"/v1/setup_intents", "confirm=true&payment_method=pm_card_visa_chargeDeclined",
			"setup_intent.created setup_intent.setup_failed"},
		{"/v1/payment_intents/{paid}", "metadata[a]=b", ""},
	} {
		latest := s.get("/v1/events?limit=1").str("data.0.id")
		s.post(f.fill(tc.path), f.fill(tc.form))
		types := s.get("/v1/events?ending_before=" + latest).list("data.*.type")
		require.ElementsMatch(t, strings.Fields(tc.types), types, "%s %s", tc.path, tc.form)
	}
}

func TestEvents_KeepSnapshotFor30Days(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	s.create(payForm)
	path := "/v1/events/" + s.get("/v1/events?type=payment_intent.created").str("data.0.id")
	s.advance("720h")
	s.get(path).want(200, fields{"data.object.status": "requires_confirmation"})

	s.advance("2s")
	s.get(path).want(404, nil)
	s.get("/v1/events").want(200, fields{"data.#": 0})
}

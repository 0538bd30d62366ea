package torture

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"shop/internal/payments"
)

// merchant is a webhook endpoint that verifies signatures with the Standard Webhooks library.
type merchant struct {
	server *httptest.Server
	flaky  atomic.Bool // fail one first delivery in ten

	mu         sync.Mutex
	rnd        *rand.Rand
	verifier   *standardwebhooks.Webhook
	attempted  map[string]bool
	received   map[string]merchantEvent // by webhook-id
	deliveries int
	invalid    []string
}

type merchantEvent struct {
	Type string
	Data struct{ Order string }
	body string
}

func (r *run) startMerchant(ctx context.Context) (err error) {
	m := &r.merchant
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rnd, m.attempted, m.received = r.rand(streamMerchant), map[string]bool{}, map[string]merchantEvent{}
	m.server = httptest.NewServer(http.HandlerFunc(r.receiveWebhook))

	const path = "/api/v1/webhook_endpoints"
	var endpoint struct{ ID, Secret string }
	create := postJSON(path, object{"url": m.server.URL + "/events"}).withAuth(r.env.APIKey).withKey("torture-merchant")
	if err := call(ctx, r.env.Web[0].URL(), create, &endpoint); err != nil {
		return fmt.Errorf("registering the webhook endpoint: %w", err)
	}
	reveal := get(path + "/" + endpoint.ID + "/secret").withAuth(r.env.APIKey)
	if err := call(ctx, r.env.Web[0].URL(), reveal, &endpoint); err != nil {
		return fmt.Errorf("reading the signing secret: %w", err)
	}
	m.verifier, err = standardwebhooks.NewWebhook(endpoint.Secret)
	return err
}

func (r *run) receiveWebhook(w http.ResponseWriter, req *http.Request) {
	body, err := io.ReadAll(req.Body)
	if err != nil {
		panic(http.ErrAbortHandler) // the sender was killed
	}
	m := &r.merchant
	m.mu.Lock()
	defer m.mu.Unlock()
	m.deliveries++

	id, event := req.Header.Get(standardwebhooks.HeaderWebhookID), merchantEvent{body: string(body)}
	if err = m.verifier.Verify(body, req.Header); err == nil {
		err = json.Unmarshal(body, &event)
	}
	if err != nil {
		m.invalid = append(m.invalid, fmt.Sprintf("%s: %v", id, err))
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	if previous, ok := m.received[id]; ok && previous != event {
		m.invalid = append(m.invalid, id+": the body changed between deliveries")
	}

	fail := m.flaky.Load() && !m.attempted[id] && m.rnd.IntN(10) == 0
	m.attempted[id] = true
	if fail && m.rnd.IntN(2) == 0 {
		r.countFault(faultMerchantError)
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	m.received[id] = event
	if fail {
		r.countFault(faultMerchantDropped)
		panic(http.ErrAbortHandler)
	}
}

// checkMerchantEvents requires that the merchant received exactly the stored events, including the placement and
// final state of every order.
func (a *auditor) checkMerchantEvents(ctx context.Context) error {
	stored, err := a.queryStrings(ctx, `SELECT public_id FROM merchant_events`)
	if err != nil {
		return fmt.Errorf("reading merchant events: %w", err)
	}
	m, counts := &a.merchant, &a.report.Webhooks
	m.mu.Lock()
	defer m.mu.Unlock()
	counts.Events, counts.Deliveries = len(stored), m.deliveries
	for _, message := range m.invalid {
		a.fail(&counts.Invalid, "the merchant received an invalid event: %s", message)
	}

	unknown := maps.Clone(m.received)
	for _, id := range stored {
		if _, ok := m.received[id]; !ok {
			a.fail(&counts.Missed, "the merchant never received event %s", id)
		}
		delete(unknown, id)
	}
	for id := range unknown {
		a.fail(&counts.Invalid, "the merchant received event %s, which does not exist", id)
	}

	announced := map[string]bool{}
	for _, event := range m.received {
		announced[event.Type+" for "+event.Data.Order] = true
	}
	for _, o := range a.orders {
		for _, state := range []string{"placed", o.State} {
			if event := "order." + state + " for " + o.PublicID; !announced[event] {
				a.fail(&counts.Missed, "the merchant never received %s", event)
			}
		}
	}
	return nil
}

// watchAcks checks recent Stripe webhook deliveries until ctx is done. The final audit alone could miss a lost
// event, because reconciliation fetches it again.
func (r *run) watchAcks(ctx context.Context) {
	for sleep(ctx, time.Second) {
		_ = r.checkRecentAcks(ctx) // the simulator or the database may be restarting
	}
}

// stripeDelivery is an attempt to deliver a Stripe event. Event and Object are IDs.
type stripeDelivery struct {
	Event, Type, Object string
	Status              int
}

func (r *run) checkRecentAcks(ctx context.Context) error {
	var recent struct{ Deliveries []stripeDelivery }
	if err := r.callStripe(ctx, get("/_sim/deliveries"), &recent); err != nil {
		return err
	}
	var acknowledged []stripeDelivery
	for _, delivery := range recent.Deliveries {
		if delivery.Status/100 == 2 {
			acknowledged = append(acknowledged, delivery)
		}
	}
	return r.checkStored(ctx, acknowledged)
}

// checkStored records which of the acknowledged Stripe events have no operation. The shop may drop an event only if it
// reports a new PaymentIntent, or a captured payment that its charge has recorded.
func (r *run) checkStored(ctx context.Context, acknowledged []stripeDelivery) error {
	events := []object{}
	for _, d := range acknowledged {
		key, err := payments.EventKey(d.Event)
		if err != nil {
			return err
		}
		events = append(events, object{"id": d.Event, "key": key, "type": d.Type, "object": d.Object})
	}
	lost, err := r.queryStrings(ctx, `
		SELECT id
		FROM jsonb_to_recordset($1) event (id text, key text, type text, object text)
		WHERE NOT EXISTS (SELECT FROM operations WHERE op_key = key)
			AND type <> 'payment_intent.created'
			AND (type IN ('payment_intent.succeeded', 'charge.succeeded') AND object IN (
				SELECT unnest(ARRAY[provider_ref, result ->> 'charge'])
				FROM operations
				WHERE kind = 'charge' AND outcome = 'succeeded' AND result ->> 'status' IS NULL -- automatic capture
			)) IS NOT TRUE`, events)
	for _, id := range lost {
		r.history.lostAcks.add(id, 1)
	}
	return err
}

func (a *auditor) checkStripeEvents(ctx context.Context) error {
	events, err := a.listStripe(ctx, "/v1/events")
	if err != nil {
		return err
	}
	var acknowledged []stripeDelivery
	for _, event := range events {
		if event.PendingWebhooks == 0 {
			acknowledged = append(acknowledged,
				stripeDelivery{Event: event.ID, Type: event.Type, Object: event.Data.Object.ID})
		}
	}
	if err := a.checkStored(ctx, acknowledged); err != nil {
		return fmt.Errorf("looking up Stripe events: %w", err)
	}
	a.report.Events.Acknowledged = len(acknowledged)
	for id := range a.history.lostAcks.all() {
		a.fail(&a.report.Events.Lost, "Stripe event %s was acknowledged without being stored", id)
	}
	return nil
}

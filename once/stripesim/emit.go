package stripesim

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
)

// payload is an object that a test has passed to [Sim.Emit]. It is stored twice. The event's copy has an internal ID,
// so that emitting the same object again does not replace it. The copy in account.emitted has the object's own ID, and
// is the latest state, which the API serves.
type payload struct {
	ID      string          `json:"id"`
	Created int64           `json:"created"`
	JSON    json.RawMessage `json:"json"`

	customer, status string // for filtering lists; set only on the copy in account.emitted
}

func (p *payload) id() string       { return p.ID }
func (p *payload) createdAt() int64 { return p.Created }
func (p *payload) kind() string     { return kindPayload }
func (p *payload) wire() any        { return p.JSON }

// Emit creates an event, such as "checkout.session.completed", at the simulator's time. Its data.object is the JSON of
// object, which may be a map, a struct of any stripe-go version or a json.RawMessage. The API lists the event for
// 30 days, and DeliverWebhooks sends it.
//
// The API also serves the object as it was last emitted: by its ID, and in a list that filters by customer and status.
// An emitted object never replaces an object that the simulator has created, and is not in the lists of such objects.
func (s *Sim) Emit(eventType string, object any) (eventID string) {
	s.t.Helper()
	if s.emitPauses.Load() > 0 {
		return ""
	}
	data, err := json.Marshal(object)
	if err != nil {
		s.t.Fatal(fmt.Sprintf("stripesim: encoding the object of %s: %v", eventType, err))
	}
	a := s.server.account(testAccount)
	s.mutate(a, func(c *call) { c.keepEmitted(eventType, data) })
	return s.emit(a, eventType, data).ID
}

// keepEmitted makes data the latest state of its object.
func (c *call) keepEmitted(eventType string, data json.RawMessage) {
	var o struct {
		ID, Object, Status string
		Created            int64
		Customer           any
	}
	// The error is ignored because Unmarshal skips a field of an unexpected JSON type, and still fills the others.
	if _ = json.Unmarshal(data, &o); o.ID == "" {
		return
	}
	if expanded, ok := o.Customer.(map[string]any); ok {
		o.Customer = expanded["id"]
	}
	customer, _ := o.Customer.(string)

	// The URL of the object's list depends on its kind. If the object has no "object" field, derive the kind from the
	// event's type: customer.subscription.updated gives "subscription", and so /v1/subscriptions.
	kind := strings.TrimSuffix(eventType, path.Ext(eventType))
	kind = cmp.Or(o.Object, strings.TrimPrefix(strings.TrimPrefix(kind, "customer."), "charge."))
	url := "/v1/" + strings.ReplaceAll(kind, ".", "/") + "s"
	c.acct.emitted[url] = cmp.Or(c.acct.emitted[url], &table[*payload]{})
	c.acct.emitted[url].put(&payload{o.ID, cmp.Or(o.Created, c.now), data, customer, o.Status})
}

// findEmitted returns the emitted object at a URL, such as /v1/invoices/in_1, or nil.
func (a *account) findEmitted(url string) object {
	if objects := a.emitted[path.Dir(url)]; objects != nil {
		return objects.find(path.Base(url))
	}
	return nil
}

const subscriptionsURL = "/v1/subscriptions"

var emittedListSchema = datedListSchema.and("customer", "status")

// listEmitted handles URLs that the simulator does not implement, such as /v1/invoices, by listing the objects that
// Sim.Emit has stored there. It ignores expand[], and returns the objects as the test wrote them.
func (c *call) listEmitted() (any, *apiError) {
	url := c.ep.path
	if c.ep.method != http.MethodGet || c.publishable {
		return c.unknownURL()
	}
	// A URL such as /v1/invoices/in_1 names one object, not a list. Return a 404, which exchange.run replaces with the
	// emitted object if there is one.
	if c.acct.emitted[path.Dir(url)] != nil {
		return nil, noSuch("object", path.Base(url))
	}
	if c.acct.emitted[url] == nil {
		return c.unknownURL()
	}

	if err := emittedListSchema.check(c.reader.p); err != nil {
		return nil, err
	}
	customer, status := c.reader.str("customer"), c.reader.str("status")
	return listOf(c, c.acct.emitted[url], "object", func(p *payload) bool {
		matches := matchesFilter(status, p.status)
		if url == subscriptionsURL { // https://docs.stripe.com/api/subscriptions/list
			switch status {
			case "":
				matches = p.status != "canceled"
			case "ended":
				matches = p.status == "canceled" || p.status == "incomplete_expired"
			case "all":
				matches = true
			}
		}
		return matches && matchesFilter(customer, p.customer)
	})
}

func (s *Sim) emit(a *account, eventType string, data json.RawMessage) (e *event) {
	s.t.Helper()
	s.mutate(a, func(c *call) {
		c.emit(eventType, &payload{ID: newID("payload_", 23), Created: c.now, JSON: data})
		e = c.events[0]
	})
	return e
}

// PauseEmit makes Emit do nothing and return "" until resume is called. oncetest uses it while it repeats a test's
// work, because a client's retry does not make Stripe's events happen again.
func (s *Sim) PauseEmit() (resume func()) {
	s.emitPauses.Add(1)
	return sync.OnceFunc(func() { s.emitPauses.Add(-1) })
}

// DeliveredEvents returns how many events DeliverWebhooks has delivered.
func (s *Sim) DeliveredEvents() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.deliveries)
}

// ReverseEvents forgets which events have been delivered, and makes DeliverWebhooks send the newest first from now on.
func (s *Sim) ReverseEvents() {
	s.delivered.Clear()
	s.reversed.Store(true)
}

// RepeatEvents sends each event that DeliverWebhooks has delivered to the same handler again, followed by a second
// event with the same type and object. The second event has a new ID and the current time, and the API lists it too.
// RepeatEvents does not change the state that the API serves. A response other than a 2xx is an error.
func (s *Sim) RepeatEvents() error {
	s.t.Helper()
	s.mu.Lock()
	deliveries := slices.Clone(s.deliveries)
	s.mu.Unlock()
	for _, d := range deliveries {
		if err := s.deliver(d); err != nil {
			return err
		}
		data, err := json.Marshal(d.event.subject.wire())
		if err != nil {
			return err
		}
		d.event = s.emit(d.acct, d.event.Type, data)
		if err := s.deliver(d); err != nil {
			return err
		}
	}
	return nil
}

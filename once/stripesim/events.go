package stripesim

import (
	"net/url"
	"slices"
	"sync/atomic"
)

// apiVersion is the version of all objects and events. stripe-go v76 rejects events in any other.
const apiVersion = "2023-10-16"

// event is a stored Event. It references an immutable object version and is rendered on demand.
type event struct {
	ID      string       `json:"id"`
	Type    string       `json:"type"`
	Created int64        `json:"created"`
	Request eventRequest `json:"request"`
	Version int          `json:"version"`      // index of the object in the journal record
	Of      string       `json:"of,omitempty"` // the object's ID; set by Server.putEvent instead of writing a copy
	To      []string     `json:"to,omitempty"` // webhook endpoint IDs

	subject object
	account string       // the ID of a connected account, or empty
	pending atomic.Int32 // deliveries not yet acknowledged
}

type eventRequest struct {
	ID             *string `json:"id"`
	IdempotencyKey *string `json:"idempotency_key"`
}

// apiEvent is the API representation of an event, and the body of a webhook.
type apiEvent struct {
	ID              string       `json:"id"`
	Object          string       `json:"object"`
	Account         string       `json:"account,omitempty"`
	APIVersion      string       `json:"api_version"`
	Created         int64        `json:"created"`
	Data            eventData    `json:"data"`
	Livemode        bool         `json:"livemode"`
	PendingWebhooks int          `json:"pending_webhooks"`
	Request         eventRequest `json:"request"`
	Type            string       `json:"type"`
}

type eventData struct {
	Object any `json:"object"`
}

func (e *event) id() string       { return e.ID }
func (e *event) createdAt() int64 { return e.Created }
func (e *event) kind() string     { return "event" }

func (e *event) wire() any {
	return &apiEvent{
		ID:              e.ID,
		Object:          "event",
		Account:         e.account,
		APIVersion:      apiVersion,
		Created:         e.Created,
		Data:            eventData{Object: e.subject.wire()},
		PendingWebhooks: int(e.pending.Load()),
		Request:         e.Request,
		Type:            e.Type,
	}
}

// emit creates an event for an object version, storing the version if this call has not yet done so.
func (c *call) emit(kind string, subject object) {
	version := -1
	for i := len(c.versions) - 1; i >= 0 && version < 0; i-- {
		if c.versions[i] == subject {
			version = i
		}
	}
	if version < 0 {
		c.put(subject)
		version = len(c.versions) - 1
	}

	copies := 1
	if chance(c.srv.hooks.currentFaults().DuplicateEvent) {
		copies = 2
	}

	for range copies {
		e := &event{
			ID:      newID("evt_3", 23),
			Type:    kind,
			Created: c.now,
			Version: version,
			subject: subject,
			account: c.acct.connected,
			Request: eventRequest{ID: optional(c.requestID), IdempotencyKey: optional(c.key)},
			To:      c.srv.hooks.endpointsFor(c.acct, kind),
		}
		e.pending.Store(int32(len(e.To)))
		c.events = append(c.events, e)
		c.acct.events.put(e)
	}
}

// eventTTL is how long events can be retrieved, in seconds.
const eventTTL = 30 * 24 * 60 * 60

func (c *call) retrieveEvent() (any, *apiError) {
	e := c.acct.events.get(c.id)
	if e == nil || e.Created < c.now-eventTTL {
		return nil, noSuch("event", c.id)
	}
	return e.wire(), nil
}

// maxEventTypes is the documented limit of the event list's types parameter.
const maxEventTypes = 20

func (c *call) listEvents() (any, *apiError) {
	kind, kinds := c.reader.str("type"), c.reader.p.all("types[]")
	if len(kinds) > maxEventTypes {
		return nil, invalid("types", "You can specify at most 20 types.")
	}
	oldest := c.now - eventTTL
	return listOf(c, &c.acct.events, "event", func(e *event) bool {
		return e.Created >= oldest && matchesFilter(kind, e.Type) && (len(kinds) == 0 || slices.Contains(kinds, e.Type))
	})
}

// apiWebhookEndpoint is the API representation of a webhook endpoint. Secret is returned only on creation.
type apiWebhookEndpoint struct {
	ID            string            `json:"id"`
	Object        string            `json:"object"`
	APIVersion    *string           `json:"api_version"`
	Application   *string           `json:"application"`
	Created       int64             `json:"created"`
	Description   *string           `json:"description"`
	EnabledEvents []string          `json:"enabled_events"`
	Livemode      bool              `json:"livemode"`
	Metadata      map[string]string `json:"metadata"`
	Secret        string            `json:"secret,omitempty"`
	Status        string            `json:"status"`
	URL           string            `json:"url"`
}

type hook struct {
	apiWebhookEndpoint
	Sim hookSim `json:"_sim"`
}

type hookSim struct {
	Secrets []hookSecret `json:"secrets"` // newest first
	Deleted bool         `json:"deleted,omitempty"`
}

// hookSecret is a signing secret that expires at Until (Unix seconds), or never if Until is 0.
type hookSecret struct {
	Secret string `json:"secret"`
	Until  int64  `json:"until,omitempty"`
}

func (h *hook) id() string       { return h.ID }
func (h *hook) createdAt() int64 { return h.Created }
func (h *hook) kind() string     { return kindEndpoint }

func (h *hook) wire() any {
	if h.Sim.Deleted {
		return &deletedObject{ID: h.ID, Object: "webhook_endpoint", Deleted: true}
	}
	view := h.apiWebhookEndpoint
	view.Secret = ""
	return &view
}

// subscribesTo reports whether the endpoint receives events of the given type.
func (h *hook) subscribesTo(kind string) bool {
	return !h.Sim.Deleted && h.Status == "enabled" && (slices.Contains(h.EnabledEvents, kind) ||
		slices.Contains(h.EnabledEvents, "*"))
}

// secrets returns the unexpired signing secrets.
func (h *hook) secrets(now int64) []string {
	var out []string
	for _, s := range h.Sim.Secrets {
		if s.Until == 0 || now < s.Until {
			out = append(out, s.Secret)
		}
	}
	return out
}

var hookSchema = accepts("url", "enabled_events[]", "api_version", "description", "metadata[*]", "disabled", "connect")

func (c *call) createHook() (any, *apiError) {
	c.reader.required("url")
	if len(c.reader.p.all("enabled_events[]")) == 0 {
		c.reader.fail(missingParam("enabled_events"))
	}

	h := &hook{apiWebhookEndpoint: apiWebhookEndpoint{
		ID:      newID("we_1", 23),
		Object:  "webhook_endpoint",
		Created: c.now,
		Status:  "enabled",
	}}
	if err := c.fillHook(h); err != nil {
		return nil, err
	}

	secret := newID("whsec_", 32)
	h.Sim.Secrets = []hookSecret{{Secret: secret}}
	c.put(h)
	view := h.apiWebhookEndpoint
	view.Secret = secret
	return &view, nil
}

func (c *call) fillHook(h *hook) *apiError {
	r := &c.reader
	if v := r.str("url"); v != "" {
		u, err := url.Parse(v)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			r.fail(invalid("url", "Invalid URL: An explicit scheme (such as https) must be provided.").
				withCode("url_invalid"))
		}
		h.URL = v
	}
	if events := r.p.all("enabled_events[]"); len(events) > 0 {
		h.EnabledEvents = events
	}

	if v := r.str("api_version"); v != "" {
		r.fail(checkVersion("api_version", v))
		h.APIVersion = &v
	}
	r.set("description", 500, &h.Description)
	if _, sent := r.p.get("disabled"); sent {
		h.Status = "enabled"
		if r.bool("disabled") {
			h.Status = "disabled"
		}
	}

	h.Metadata = r.metadata(h.Metadata)
	return r.err
}

func (c *call) findHook() (*hook, *apiError) {
	h := c.acct.endpoints.get(c.id)
	if h == nil || h.Sim.Deleted {
		return nil, noSuch("webhook_endpoint", c.id)
	}
	return h, nil
}

func (c *call) updateHook() (any, *apiError) {
	stored, err := c.findHook()
	if err != nil {
		return nil, err
	}
	next := *stored
	if err := c.fillHook(&next); err != nil {
		return nil, err
	}
	c.put(&next)
	return next.wire(), nil
}

func (c *call) retrieveHook() (any, *apiError) {
	h, err := c.findHook()
	if err != nil {
		return nil, err
	}
	return h.wire(), nil
}

func (c *call) listHooks() (any, *apiError) {
	return listOf(c, &c.acct.endpoints, "webhook_endpoint", func(h *hook) bool { return !h.Sim.Deleted })
}

func (c *call) deleteHook() (any, *apiError) {
	stored, err := c.findHook()
	if err != nil {
		return nil, err
	}
	next := *stored
	next.Sim.Deleted = true
	c.put(&next)
	return next.wire(), nil
}

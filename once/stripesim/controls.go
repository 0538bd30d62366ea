package stripesim

import (
	"bytes"
	"embed"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
)

//go:embed assets
var assets embed.FS

// controls registers the routes that are not part of Stripe's API: pages, assets and the /_sim control API.
func (s *Server) controls(mux *http.ServeMux) {
	mux.HandleFunc("GET /{$}", s.serveOverview)
	mux.HandleFunc("GET /_sim/objects/{account}/{id}", s.serveObject)
	mux.HandleFunc("GET /_sim/requests", s.serveRequests)
	mux.HandleFunc("GET /_sim/ledger", s.serveLedger)
	mux.HandleFunc("GET /_sim/deliveries", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, map[string]any{"deliveries": s.hooks.attempts(keepAttempts)})
	})
	mux.HandleFunc("GET /_sim/stats", s.serveStats)
	mux.HandleFunc("GET /_sim/clock", s.serveClock)
	mux.HandleFunc("POST /_sim/clock", s.moveClock)
	mux.HandleFunc("GET /_sim/faults", s.serveFaults)
	mux.HandleFunc("POST /_sim/faults", s.addFault)
	mux.HandleFunc("POST /_sim/faults/clear", s.clearFaults)
	mux.HandleFunc("DELETE /_sim/faults", s.removeFault)
	mux.HandleFunc("DELETE /_sim/faults/{id}", s.removeFault)
	mux.HandleFunc("GET /_sim/webhooks", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, s.hooks.currentFaults())
	})
	mux.HandleFunc("POST /_sim/webhooks", s.setWebhookFaults)
	mux.HandleFunc("POST /_sim/webhooks/{account}/{id}/roll", s.rollSecret)
	mux.HandleFunc("POST /_sim/events/{account}/{id}/resend", s.resendEvent)
	mux.HandleFunc("POST /_sim/refunds/{account}/{id}", s.serveStatusChange((*call).changeRefund))
	mux.HandleFunc("POST /_sim/payment_intents/{account}/{id}/dispute", s.serveStatusChange((*call).changeDispute))
	mux.HandleFunc("GET /_sim/3ds/{account}/{id}", s.serveThreeDS)
	mux.HandleFunc("POST /_sim/3ds/{account}/{id}", s.serveThreeDS)
	mux.HandleFunc("GET /_sim/receipts/{id}", s.serveReceipt)
	mux.HandleFunc("GET /_sim/js/v3/{$}", serveAsset("stripe.js"))
	mux.HandleFunc("GET /_sim/js/v3/card.css", serveAsset("card.css"))
	mux.HandleFunc("GET /_sim/page.css", serveAsset("page.css"))
}

func serveAsset(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		allowOrigin(w.Header())
		w.Header().Set("Cache-Control", "no-cache")
		http.ServeFileFS(w, r, assets, "assets/"+name)
	}
}

// control is the body of a control request: JSON, or a form submitted from the overview page.
type control struct {
	form url.Values
	json []byte // nil when a form was sent
}

// readControl detects JSON by its first byte, because curl -d always sends a form content type.
func readControl(r *http.Request) control {
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBodyBytes))
	body = bytes.TrimPrefix(body, []byte("\ufeff"))
	if trimmed := bytes.TrimSpace(body); err == nil && len(trimmed) > 0 && trimmed[0] == '{' {
		return control{json: trimmed}
	}
	form, _ := url.ParseQuery(string(body)) // malformed fields are treated as missing
	return control{form: form}
}

// decode decodes the JSON body into v and rejects unknown fields.
func (c control) decode(v any) error {
	dec := json.NewDecoder(bytes.NewReader(c.json))
	dec.DisallowUnknownFields()
	if err := dec.Decode(v); err != nil {
		return fmt.Errorf("decoding JSON body: %w", err)
	}
	return nil
}

// respond redirects a form submission back to the overview page. For other requests it calls show.
func (c control) respond(w http.ResponseWriter, r *http.Request, show http.HandlerFunc) {
	if c.form.Get("back") != "" {
		http.Redirect(w, r, "/", http.StatusSeeOther)
		return
	}
	show(w, r)
}

// respondAfterFlush flushes the journal before responding, so a crash cannot undo state that a client has seen.
func (s *Server) respondAfterFlush(w http.ResponseWriter, respond func()) {
	if err := s.journal.flush(); err != nil {
		http.Error(w, "Journal unavailable: "+err.Error(), http.StatusInternalServerError)
		return
	}
	respond()
}

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	_ = enc.Encode(v) // fails only if the client disconnected
}

// serverStats is the response of GET /_sim/stats. It covers all accounts.
type serverStats struct {
	Accepted    int64 `json:"accepted"`     // API requests within Config.RateLimit, since startup
	RateLimited int64 `json:"rate_limited"` // API requests above it
	Delivered   int   `json:"delivered"`    // webhooks acknowledged by their endpoint
	Undelivered int   `json:"undelivered"`  // webhooks that are queued, failing or abandoned
}

func (s *Server) serveStats(w http.ResponseWriter, _ *http.Request) {
	stats := serverStats{Accepted: s.accepted.Load(), RateLimited: s.rateLimited.Load()}
	for _, a := range s.allAccounts() {
		a.mu.Lock()
		for _, e := range a.events.rows {
			pending := int(e.pending.Load())
			stats.Delivered += len(e.To) - pending
			stats.Undelivered += pending
		}
		a.mu.Unlock()
	}
	writeJSON(w, stats)
}

// serveFaults lists the active rules and the available fault kinds.
func (s *Server) serveFaults(w http.ResponseWriter, _ *http.Request) {
	kinds := map[string]string{}
	for _, k := range faultKinds {
		kinds[k.Kind] = k.Description
	}
	writeJSON(w, map[string]any{"faults": s.faults.list(), "kinds": kinds})
}

// addFault adds a FaultRule from a JSON body or the overview page's form.
func (s *Server) addFault(w http.ResponseWriter, r *http.Request) {
	var rule FaultRule
	body := readControl(r)
	if body.form != nil {
		rule.Kind, rule.Match.Endpoint = body.form.Get("kind"), body.form.Get("endpoint")
		rule.Count, _ = strconv.Atoi(body.form.Get("count"))               // empty is no limit
		rule.DelayMS, _ = strconv.ParseInt(body.form.Get("delay"), 10, 64) // empty is no delay
	} else if err := body.decode(&rule); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	added, err := s.faults.add(rule)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	body.respond(w, r, func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, added) })
}

// removeFault removes the rule named in the path, or all rules if there is no ID.
func (s *Server) removeFault(w http.ResponseWriter, r *http.Request) {
	s.faults.remove(r.PathValue("id"))
	s.serveFaults(w, r)
}

// clearFaults handles the "Remove all faults" button, and "Grant permission", which names one rule.
func (s *Server) clearFaults(w http.ResponseWriter, r *http.Request) {
	s.faults.remove(r.FormValue("id"))
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// webhookPreset is a named set of delivery faults offered on the overview page.
type webhookPreset struct {
	Name, Label   string
	WebhookFaults webhookFaults
}

var webhookPresets = []webhookPreset{
	{"none", "Normal", webhookFaults{}},
	{"duplicate", "Duplicate deliveries", webhookFaults{Duplicate: 1}},
	{"duplicate_event", "Duplicate events", webhookFaults{DuplicateEvent: 1}},
	{"shuffle", "Out of order", webhookFaults{ShuffleMS: 3000}},
	{"late", "Delay 10 seconds", webhookFaults{DelayMS: 10_000}},
	{"early", "Before API response", webhookFaults{BeforeResponse: true}},
	{"drop", "Drop all", webhookFaults{Drop: 1}},
}

// setWebhookFaults replaces the delivery faults with a JSON body or a named preset.
func (s *Server) setWebhookFaults(w http.ResponseWriter, r *http.Request) {
	var t webhookFaults
	body := readControl(r)
	if body.form == nil {
		if err := body.decode(&t); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
	}

	for _, b := range webhookPresets {
		if b.Name == body.form.Get("preset") {
			t = b.WebhookFaults
		}
	}
	if t.DelayMS < 0 || t.ShuffleMS < 0 {
		http.Error(w, "delay_ms and shuffle_ms must not be negative", http.StatusBadRequest)
		return
	}

	s.hooks.setFaults(t)
	body.respond(w, r, func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, t) })
}

// rollSecret rotates an endpoint's signing secret. The old secret stays active for 24 hours.
func (s *Server) rollSecret(w http.ResponseWriter, r *http.Request) {
	a := s.existingAccount(r.PathValue("account"))
	if a == nil {
		http.Error(w, "no such account", http.StatusNotFound)
		return
	}

	secret := ""
	err := s.mutate(a, s.origin(r), func(c *call) {
		stored := a.endpoints.get(r.PathValue("id"))
		if stored == nil || stored.Sim.Deleted {
			return
		}
		secret = newID("whsec_", 32)
		next := *stored
		next.Sim.Secrets = []hookSecret{{Secret: secret}}
		for _, old := range stored.Sim.Secrets {
			if old.Until == 0 {
				old.Until = c.now + int64(keyTTL.Seconds())
			}
			next.Sim.Secrets = append(next.Sim.Secrets, old)
		}
		c.put(&next)
	})
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	case secret == "":
		http.Error(w, "no such webhook endpoint", http.StatusNotFound)
	default:
		writeJSON(w, map[string]string{"secret": secret})
	}
}

// resendEvent redelivers an event to its original endpoints.
func (s *Server) resendEvent(w http.ResponseWriter, r *http.Request) {
	a := s.existingAccount(r.PathValue("account"))
	if a == nil {
		http.Error(w, "no such account", http.StatusNotFound)
		return
	}

	a.mu.Lock()
	e := a.events.get(r.PathValue("id"))
	a.mu.Unlock()
	if e == nil {
		http.Error(w, "no such event", http.StatusNotFound)
		return
	}

	s.hooks.resend(a, e)
	readControl(r).respond(w, r, func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, map[string]int{"deliveries": len(e.To)})
	})
}

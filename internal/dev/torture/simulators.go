package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"shop/internal/payments/stripe"
	"shop/internal/platform/installation"
)

const (
	createEndpoint  = "POST /v1/payment_intents"
	confirmEndpoint = "POST /v1/payment_intents/{id}/confirm"
	captureEndpoint = "POST /v1/payment_intents/{id}/capture"

	// The mail simulator permanently rejects addresses with this prefix, using the fault rejectRecipient.
	undeliverablePrefix = "undeliverable."
	rejectRecipient     = "reject_rcpt"
)

var stripeFaultKinds = []string{
	"drop_before", "drop_after", "slow", "slow_inside", "slow_after", "truncate", "broken_json", "reset",
	"html_502", "html_502_with_effect", "error_500_with_effect", "error_500_without_effect",
	"error_500_with_late_effect", "rate_limit", "conflict", "unavailable", "unauthorized", "duplicate_webhooks",
}

func (c Config) mailFaultKinds() []string {
	if c.Resend {
		return []string{"accept_then_drop", "tempfail", "hang", "rate_limit", "error_with_effect"}
	}
	return []string{"accept_then_drop", "tempfail", "hang", "refuse_connection", "reject_sender"}
}

func (r *run) callStripe(ctx context.Context, q request, result any) error {
	if strings.HasPrefix(q.path, "/v1/") {
		q = q.withAuth(r.env.StripeKey)
	}
	return call(ctx, r.env.StripeSim.URL(), q, result)
}

func (r *run) armStripe(ctx context.Context, endpoint string, rule object) error {
	rule["match"] = object{"endpoint": endpoint}
	return r.callStripe(ctx, postJSON("/_sim/faults", rule), nil)
}

func (r *run) disruptStripe(ctx context.Context, rnd *rand.Rand) {
	kind := pick(rnd, stripeFaultKinds...)
	endpoint := pick(rnd, "", "GET", "POST", createEndpoint, confirmEndpoint, "POST /v1/refunds")
	if kind == "error_500_without_effect" {
		// Stripe replays this error until the key expires, so a refund's outcome would stay unknown for a day.
		endpoint = pick(rnd, "GET", createEndpoint, confirmEndpoint, captureEndpoint)
	}
	if kind == "error_500_with_late_effect" {
		// A restart of the simulator drops the effect, which would leave a refund unknown in the same way.
		endpoint = pick(rnd, createEndpoint, confirmEndpoint)
	}
	rule := object{"kind": kind, "count": 1 + rnd.IntN(4)}
	if strings.HasPrefix(kind, "slow") {
		rule["delay_ms"] = between(rnd, 200*time.Millisecond, stripeTimeout*8/5).Milliseconds()
	}
	r.setStatus(prefixStripe+"%s %s", kind, endpoint)
	_ = r.armStripe(ctx, endpoint, rule)
}

// disruptWebhooks makes Stripe's events arrive twice, early, late, out of order or never.
func (r *run) disruptWebhooks(ctx context.Context, rnd *rand.Rand) {
	settings := pick(rnd, []object{
		{"duplicate": 0.7}, {"duplicate_event": 0.5}, {"shuffle_ms": 2000}, {"before_response": true}, {"drop": 0.5},
		{"delay_ms": 1500}, {"duplicate": 0.5, "duplicate_event": 0.3, "shuffle_ms": 1500, "drop": 0.2},
	}...)
	if r.callStripe(ctx, postJSON("/_sim/webhooks", settings), nil) == nil {
		r.countFault(faultWebhooks)
	}
}

// skewStripeClock stays within the margin between the shop's 20-hour key window and Stripe's 24 hours.
func (r *run) skewStripeClock(ctx context.Context, rnd *rand.Rand) {
	if r.callStripe(ctx, postJSON("/_sim/clock", object{"advance": pick(rnd, "90s", "9m", "-30s", "3h")}), nil) == nil {
		r.countFault(faultStripeClock)
		sleep(ctx, between(rnd, 500*time.Millisecond, 2500*time.Millisecond))
	}
	_ = r.callStripe(ctx, postJSON("/_sim/clock", object{"reset": true}), nil)
}

// createOrphan creates a payment or authorization that belongs to no order.
func (r *run) createOrphan(ctx context.Context, rnd *rand.Rand) {
	inst, err := installation.Load(ctx, r.pool)
	if err != nil {
		return // the database is down
	}
	q := postForm("/v1/payment_intents", url.Values{
		"amount": {strconv.Itoa(700 + rnd.IntN(100))}, "currency": {"usd"}, "confirm": {"true"},
		"payment_method_types[]": {"card"}, "payment_method": {cardValid},
		"capture_method": {pick(rnd, "automatic", "automatic", "manual")},
		"metadata[" + stripe.MetadataInstallation + "]": {inst.ID},
	})
	if r.callStripe(ctx, q, nil) == nil {
		r.countFault(faultOrphan)
	}
}

func (r *run) resetStripe(ctx context.Context) error {
	return errors.Join(
		r.callStripe(ctx, request{method: http.MethodDelete, path: "/_sim/faults"}, nil),
		r.callStripe(ctx, postJSON("/_sim/webhooks", object{}), nil),
		r.callStripe(ctx, postJSON("/_sim/clock", object{"reset": true}), nil),
	)
}

func (r *run) restartSimulator(ctx context.Context, rnd *rand.Rand) {
	p := pick(rnd, r.env.StripeSim, r.env.MailSim)
	if p == r.env.MailSim {
		// The restart loses the armed faults, so count them first and rearm afterward.
		_ = r.resetMail(ctx)
		defer func() { _ = r.resetMail(ctx) }()
	}
	if p.Kill() {
		r.countFault(prefixSimulator + p.Name)
	}
	sleep(ctx, time.Second)
}

// mailFaults tracks the faults armed in the mail simulator, which reports only how many remain.
type mailFaults struct {
	mu       sync.Mutex
	armed    map[string]int
	restarts int // of the simulator, as of the last reset
}

func (r *run) disruptMail(ctx context.Context, rnd *rand.Rand) {
	kind := pick(rnd, r.mailFaultKinds()...)
	r.setStatus(prefixMail+"%s", kind)
	if r.armMail(ctx, kind, 1+rnd.IntN(3)) == nil && kind == "hang" {
		sleep(ctx, between(rnd, 500*time.Millisecond, 4500*time.Millisecond))
		_ = r.resetMail(ctx)
	}
}

func (r *run) armMail(ctx context.Context, kind string, count int) error {
	r.mail.mu.Lock()
	defer r.mail.mu.Unlock()
	err := call(ctx, r.env.MailSim.URL(), postJSON("/api/faults", object{"kind": kind, "count": count}), nil)
	if err == nil {
		r.mail.armed[kind] += count
	}
	return err
}

// resetMail counts the mail faults that took effect, clears the rest, and rearms the undeliverable addresses.
func (r *run) resetMail(ctx context.Context) error {
	m, origin := &r.mail, r.env.MailSim.URL()
	m.mu.Lock()
	defer m.mu.Unlock()
	var remaining struct {
		Faults []struct {
			Kind  string
			Count int
		}
	}
	if err := call(ctx, origin, get("/api/faults"), &remaining); err != nil {
		return err
	}
	restarts := len(r.env.MailSim.Kills())
	if m.armed != nil && restarts == m.restarts {
		for _, f := range remaining.Faults {
			m.armed[f.Kind] -= f.Count
		}
		for kind, n := range m.armed {
			r.history.faults.add(prefixMail+kind, n)
		}
	}
	m.armed, m.restarts = map[string]int{}, restarts

	const unlimited = 1_000_000
	rule := object{"kind": rejectRecipient, "count": unlimited, "match": undeliverablePrefix}
	err := errors.Join(
		call(ctx, origin, request{method: http.MethodDelete, path: "/api/faults"}, nil),
		call(ctx, origin, postJSON("/api/faults", rule), nil),
	)
	if err == nil {
		m.armed[rejectRecipient] = unlimited
	}
	return err
}

type stripeRequest struct {
	N     int
	Fault string
}

// faultedStripeRequests returns the requests to which the simulator applied a fault.
func (r *run) faultedStripeRequests(ctx context.Context) (faulted []stripeRequest, err error) {
	for since := 0; ; {
		var page struct{ Requests []stripeRequest }
		err := r.callStripe(ctx, get(fmt.Sprint("/_sim/requests?limit=1000&since=", since)), &page)
		if err != nil || len(page.Requests) == 0 {
			return faulted, err
		}
		for _, request := range page.Requests {
			since = max(since, request.N)
			if request.Fault != "" {
				faulted = append(faulted, request)
			}
		}
	}
}

// stripeObject has the fields that the audit needs from PaymentIntents, events and ledger entries.
type stripeObject struct {
	ID, Type, Status string
	Amount, Refunded int64
	Capturable       int64 `json:"amount_capturable"`
	PendingWebhooks  int   `json:"pending_webhooks"`
	Metadata         map[string]string
	Data             struct{ Object struct{ ID string } }
}

// listStripe reads every page of a list endpoint. It avoids the shop's gateway, so that a bug there cannot hide.
func (r *run) listStripe(ctx context.Context, path string) (all []stripeObject, err error) {
	for cursor := ""; ; cursor = "&starting_after=" + all[len(all)-1].ID {
		var page struct {
			Data    []stripeObject
			HasMore bool `json:"has_more"`
		}
		err := r.callStripe(ctx, get(path+"?limit=100"+cursor), &page)
		if all = append(all, page.Data...); err != nil || !page.HasMore {
			return all, err
		}
	}
}

type email struct {
	ID        int
	To        []string
	Subject   string
	MessageID string `json:"message_id"`
	EntityRef string `json:"entity_ref_id"` // the shop's Message-ID, if Resend has replaced it
}

func (r *run) listInbox(ctx context.Context) (all []email, err error) {
	for cursor := ""; ; cursor = fmt.Sprint("&before=", all[len(all)-1].ID) {
		var page struct{ Messages []email }
		err := call(ctx, r.env.MailSim.URL(), get("/api/messages?limit=500"+cursor), &page)
		if all = append(all, page.Messages...); err != nil || len(page.Messages) == 0 {
			return all, err
		}
	}
}

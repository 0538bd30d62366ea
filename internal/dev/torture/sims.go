package torture

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"
)

// stripeFaults are all the ways in which the local Stripe misbehaves.
var stripeFaults = []string{"drop_before", "drop_after", "slow", "slow_inside", "slow_after", "truncate", "broken_json", "reset", "html_502",
	"html_502_with_effect", "error_500_with_effect", "error_500_without_effect", "rate_limit", "conflict", "unavailable", "unauthorized"}

// misbehaveStripe lets the next few requests of a kind go wrong.
func misbehaveStripe(ctx context.Context, s *storm, rnd *rand.Rand) {
	kind := choose(rnd, stripeFaults...)
	endpoint := choose(rnd, "", "POST", "POST /v1/payment_intents", "POST /v1/payment_intents/{id}/confirm", "POST /v1/refunds", "GET")
	if kind == "error_500_without_effect" {
		// Stored under its key it is the last word on that key. A charge ends by it, and
		// the shopper pays again; a capture goes on with another key; a refund would wait for hours.
		endpoint = choose(rnd, "POST /v1/payment_intents", "POST /v1/payment_intents/{id}/confirm", "POST /v1/payment_intents/{id}/capture", "GET")
	}
	rule := map[string]any{"kind": kind, "count": 1 + rnd.IntN(4), "match": map[string]any{"endpoint": endpoint}}
	if kind == "slow" || kind == "slow_inside" || kind == "slow_after" {
		rule["delay_ms"] = 200 + rnd.IntN(int(stripeTimeout.Milliseconds()*3/2)) // some are answered too late
	}
	s.say("Stripe: %s on %s", kind, endpoint)
	_ = post(ctx, s.run.w.StripeSim.URL()+"/_sim/faults", rule) // it may be down just now
}

// anyMailFaults are the ways in which the mail server misbehaves towards anybody,
// smtpFaults and resendFaults those that only SMTP or only an API knows. A recipient
// is refused by who it is: see refuseGone.
var (
	anyMailFaults = []string{"accept_then_drop", "tempfail", "hang"}
	smtpFaults    = []string{"refuse_connection"}
	resendFaults  = []string{"rate_limit", "error_with_effect"}
)

// mailFaults are those that can strike, by the way on which letters leave.
func (c Config) mailFaults() []string {
	if c.Resend {
		return slices.Concat(anyMailFaults, resendFaults)
	}
	return slices.Concat(anyMailFaults, smtpFaults)
}

// misbehaveMail lets the next few mails go wrong.
func misbehaveMail(ctx context.Context, s *storm, rnd *rand.Rand) {
	kind := choose(rnd, s.run.mailFaults()...)
	s.say("mail server: %s", kind)
	if s.armMail(ctx, kind, 1+rnd.IntN(3)) == nil && kind == "hang" {
		pause(ctx, time.Duration(500+rnd.IntN(4000))*time.Millisecond)
		_ = s.calmMail(context.WithoutCancel(ctx))
	}
}

// trickWebhooks has events come twice, late, in any order, early or not at all.
func trickWebhooks(ctx context.Context, s *storm, rnd *rand.Rand) {
	tricks := choose(rnd, map[string]any{"duplicate": 0.7}, map[string]any{"twin": 0.5}, map[string]any{"shuffle_ms": 2000},
		map[string]any{"before_answer": true}, map[string]any{"drop": 0.5}, map[string]any{"delay_ms": 1500},
		map[string]any{"duplicate": 0.5, "twin": 0.3, "shuffle_ms": 1500, "drop": 0.2})
	s.say("webhooks: %v", tricks)
	if post(ctx, s.run.w.StripeSim.URL()+"/_sim/webhooks", tricks) == nil {
		s.count(webhookTricks)
	}
}

// skewClock moves the clock of the provider, by no more than what lies between
// the 20 hours in which a key is sent again and the 24 in which it is known.
func skewClock(ctx context.Context, s *storm, rnd *rand.Rand) {
	ahead := choose(rnd, "90s", "9m", "-30s", "3h")
	s.say("Stripe's clock is %s off", ahead)
	clock := s.run.w.StripeSim.URL() + "/_sim/clock"
	if post(ctx, clock, map[string]any{"advance": ahead}) == nil {
		s.count(skewStripe)
		pause(ctx, time.Duration(500+rnd.IntN(2000))*time.Millisecond)
	}
	_ = post(context.WithoutCancel(ctx), clock, map[string]any{"reset": true})
}

// calmSims makes both simulators behave.
func (s *storm) calmSims(ctx context.Context) error {
	stripe := s.run.w.StripeSim.URL()
	return errors.Join(call(ctx, http.MethodDelete, stripe+"/_sim/faults", nil, nil), post(ctx, stripe+"/_sim/webhooks", map[string]any{}),
		post(ctx, stripe+"/_sim/clock", map[string]any{"reset": true}), s.calmMail(ctx))
}

var simClient = &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

func post(ctx context.Context, url string, body any) error {
	return call(ctx, http.MethodPost, url, body, nil)
}

// call speaks JSON to a simulator.
func call(ctx context.Context, method, url string, body, into any) error {
	raw, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("encoding for %s: %w", url, err)
	}
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(raw))
	if err != nil {
		return fmt.Errorf("asking %s: %w", url, err)
	}
	req.Header.Set("Content-Type", "application/json")
	return answerOf(req, into)
}

// answerOf sends a request and decodes its answer; nil does not read it.
func answerOf(req *http.Request, into any) error {
	url := req.URL.String()
	resp, err := simClient.Do(req)
	if err != nil {
		return fmt.Errorf("asking %s: %w", url, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode >= 300 {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 500))
		return fmt.Errorf("asking %s: %s %s", url, strconv.Itoa(resp.StatusCode), text)
	}
	if into == nil {
		return nil
	}
	if err := json.NewDecoder(resp.Body).Decode(into); err != nil {
		return fmt.Errorf("reading the answer of %s: %w", url, err)
	}
	return nil
}

package lab

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// derived is a key that says what the operation is: the same for every attempt.
func derived(kind, identity string) string {
	sum := sha256.Sum256([]byte(kind + ":" + identity))
	return hex.EncodeToString(sum[:])
}

// payAndRetry pays and tries again so often, since no answer comes; key gives the
// idempotency key of an attempt.
func payAndRetry(retries int, key func(attempt int) string) func(context.Context, *stage, *tape) error {
	return func(ctx context.Context, s *stage, t *tape) error {
		if err := s.loseAnswers(ctx, creating, retries); err != nil {
			return err
		}
		for attempt := range retries + 1 {
			k := key(attempt)
			t.step(client, plain, "pay, attempt %d, %s", attempt+1, shown(k))
			s.pay(ctx, t, client, k, price)
		}
		return nil
	}
}

// shown is a key as a timeline has room for it.
func shown(key string) string {
	if key == "" {
		return "no key"
	}
	return "key " + key[:min(8, len(key))]
}

func noKey(int) string         { return "" }
func freshKey(int) string      { return rand.Text() }
func operationKey(int) string  { return derived("charge", `{"attempt":1,"orderId":1042}`) }
func charged(v Variant) string { return times(v.Numbers["charges"]) }

func times(n int64) string {
	switch n {
	case 1:
		return "once"
	case 2:
		return "twice"
	}
	return fmt.Sprintf("%d times", n)
}

var retries = Lesson{Name: "retries", Title: "Pay, and five retries",
	Question: "The answer is lost five times. How often does the shopper pay?",
	Columns:  []string{"requests", "charges", "replays"},
	Why:      "To Stripe a request without a key is a new wish; with a key it is the same wish again, and the stored answer comes back.",
	seen: func(v []Variant) string {
		return fmt.Sprintf("Without a key the card was charged %s; with one key it was charged %s, and %d retries were answered with the same charge: %s.",
			charged(v[0]), charged(v[1]), v[1].Numbers["replays"], strings.Join(slices.Compact(slices.Clone(v[1].Replayed)), ", "))
	},
	variants: []variant{{"naive", false, payAndRetry(5, noKey)}, {"keyed", true, payAndRetry(5, operationKey)}}}

var randomKey = Lesson{Name: "key", Title: "A random key for each attempt, or a derived one",
	Question: "Is any idempotency key enough?",
	Columns:  []string{"requests", "charges", "replays"},
	Why:      "A key that is made up for an attempt names the attempt; only a key derived from what the operation is names the operation.",
	seen: func(v []Variant) string {
		return fmt.Sprintf("With a fresh key for each attempt the card was charged %s, as if there were none; with the derived key %s.", charged(v[0]), charged(v[1]))
	},
	variants: []variant{{"random", false, payAndRetry(3, freshKey)}, {"derived", true, payAndRetry(3, operationKey)}}}

var amount = Lesson{Name: "amount", Title: "The same key with another amount",
	Question: "Between two attempts the cart has changed. What happens to the retry?",
	Columns:  []string{"requests", "charges", "refused", "cents"},
	Why:      "A key that holds the amount is another key when the amount changes; under a key that names the operation Stripe refuses other parameters, and so does this program before it sends anything.",
	seen: func(v []Variant) string {
		return fmt.Sprintf("With the amount in the key the card was charged %s, %d cents in all; with the key of the operation it was charged %s and the changed retry was refused.",
			charged(v[0]), v[0].Numbers["cents"], charged(v[1]))
	},
	variants: []variant{
		{"amount in the key", false, changedRetry(func(amount int64) string { return derived("charge", fmt.Sprint("1042:", amount)) })},
		{"operation in the key", true, changedRetry(func(int64) string { return operationKey(0) })},
	}}

func changedRetry(key func(amount int64) string) func(context.Context, *stage, *tape) error {
	return func(ctx context.Context, s *stage, t *tape) error {
		if err := s.loseAnswers(ctx, creating, 1); err != nil {
			return err
		}
		for _, amount := range []int64{price, price + 4800} {
			t.step(client, plain, "pay %d, %s", amount, shown(key(amount)))
			s.pay(ctx, t, client, key(amount), amount)
		}
		return nil
	}
}

var forgotten = Lesson{Name: "forgotten", Title: "A retry after Stripe has forgotten the key",
	Question: "The answer was lost, and the retry comes 25 hours later. Is the key still good?",
	Columns:  []string{"requests", "charges", "replays", "refused"},
	Why:      "Stripe keeps keys for a day; a PaymentIntent that is created first and confirmed second can succeed once in its life, with or without a key.",
	seen: func(v []Variant) string {
		return fmt.Sprintf("One call that creates and confirms charged %s; created first and confirmed second it charged %s, and the late confirm was refused.", charged(v[0]), charged(v[1]))
	},
	variants: []variant{{"one call", false, lateOneCall}, {"create, then confirm", true, lateConfirm}}}

// aDayPasses moves the clock of the local Stripe past the life of its keys.
func (s *stage) aDayPasses(ctx context.Context, t *tape) error {
	t.step("time", plain, "25 hours pass")
	return s.control(ctx, http.MethodPost, "/_sim/clock", map[string]any{"advance": "25h"}, nil)
}

func lateOneCall(ctx context.Context, s *stage, t *tape) error {
	if err := s.loseAnswers(ctx, creating, 1); err != nil {
		return err
	}
	t.step(client, plain, "create and confirm in one call")
	s.pay(ctx, t, client, operationKey(0), price)
	if err := s.aDayPasses(ctx, t); err != nil {
		return err
	}
	t.step(client, plain, "the same call with the same key")
	s.pay(ctx, t, client, operationKey(0), price)
	return nil
}

func lateConfirm(ctx context.Context, s *stage, t *tape) error {
	create := url.Values{"amount": {fmt.Sprint(price)}, "currency": {"usd"}, "payment_method_types[]": {"card"}}
	pi := s.send(ctx, http.MethodPost, "/v1/payment_intents", create, operationKey(0)+":create")
	t.add("requests", 1)
	t.step(client, plain, "create, and store its id: %s", pi.ID)
	confirm := func() {
		t.add("requests", 1)
		s.send(ctx, http.MethodPost, "/v1/payment_intents/"+pi.ID+"/confirm", url.Values{"payment_method": {"pm_card_visa"}}, operationKey(0)+":confirm").tell(t)
	}
	if err := s.loseAnswers(ctx, confirming, 1); err != nil {
		return err
	}
	t.step(client, plain, "confirm")
	confirm()
	if err := s.aDayPasses(ctx, t); err != nil {
		return err
	}
	t.step(client, plain, "confirm again")
	confirm()
	t.add("requests", 1)
	if a := s.send(ctx, http.MethodGet, "/v1/payment_intents/"+pi.ID, nil, ""); a.State == "succeeded" {
		t.step(client, good, "read it: %s, so book it", a.State)
	}
	return nil
}

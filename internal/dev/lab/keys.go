package lab

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

const noKey = ""

// operationKey is the same for every retry of the order's charge.
var operationKey = deriveKey(`{"attempt":1,"orderId":"ord_1042"}`)

func deriveKey(identity string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte("charge:"+identity)))
}

func describeKey(key string) string {
	if key == noKey {
		return "without a key"
	}
	return "with key " + key[:8]
}

var retries = Experiment{
	Name:     "retries",
	Title:    "Retries after lost responses",
	Question: "The response is lost five times. How many times is the card charged?",
	Columns:  []string{"requests", "charges", "replays"},
	Explanation: "Without an idempotency key, Stripe treats each retry as a new charge. " +
		"With one, it replays the original response.",
	scenarios: []scenario{
		{"naive", chargeWithRetries(5, func() string { return noKey })},
		{"keyed", chargeWithRetries(5, func() string { return operationKey })},
	},
	summarize: func(v []Variant) string {
		ids := strings.Join(slices.Compact(slices.Clone(v[1].Replayed)), ", ")
		return fmt.Sprintf("%s All %d replays returned %s.", summarizeCharges(v), v[1].Numbers["replays"], ids)
	},
}

func summarizeCharges(v []Variant) string {
	return fmt.Sprintf("The card was charged %s without an idempotency key and %s with one.",
		v[0].times("charges"), v[1].times("charges"))
}

var randomKey = Experiment{
	Name:     "key",
	Title:    "Random and derived keys",
	Question: "Does a new random key on each attempt prevent duplicate charges?",
	Columns:  []string{"requests", "charges", "replays"},
	Explanation: "Stripe recognizes a retry only if it has the same key. " +
		"A key derived from the operation is the same on every attempt.",
	scenarios: []scenario{
		{"random", chargeWithRetries(3, rand.Text)},
		{"derived", chargeWithRetries(3, func() string { return operationKey })},
	},
	summarize: func(v []Variant) string {
		return fmt.Sprintf("The card was charged %s with random keys and %s with a derived key.",
			v[0].times("charges"), v[1].times("charges"))
	},
}

// chargeWithRetries loses the first n responses and retries after each.
func chargeWithRetries(n int, nextKey func() string) scenarioFunc {
	return func(ctx context.Context, t *trial) error {
		if err := t.loseResponses(ctx, intentsPath, n); err != nil {
			return err
		}
		for attempt := range n + 1 {
			key := nextKey()
			t.step("client", plain, "sends attempt %d %s", attempt+1, describeKey(key))
			t.record(t.charge(ctx, key, price))
		}
		return nil
	}
}

var changedAmount = Experiment{
	Name:     "amount",
	Title:    "Retry with a different amount",
	Question: "The cart changes between two attempts. What happens to the retry?",
	Columns:  []string{"requests", "charges", "refused", "cents"},
	Explanation: "If the key includes the amount, a new amount makes a new key and a second charge. " +
		"If the key identifies only the operation, Stripe rejects the changed parameters.",
	scenarios: []scenario{
		{"amount in the key", retryNewAmount(func(n int64) string { return deriveKey(fmt.Sprint("ord_1042:", n)) })},
		{"operation in the key", retryNewAmount(func(int64) string { return operationKey })},
	},
	summarize: func(v []Variant) string {
		return fmt.Sprintf("With the amount in the key, the card was charged %s for a total of %d cents. "+
			"With the operation's key, it was charged %s.",
			v[0].times("charges"), v[0].Numbers["cents"], v[1].times("charges"))
	},
}

func retryNewAmount(key func(amount int64) string) scenarioFunc {
	return func(ctx context.Context, t *trial) error {
		if err := t.loseResponses(ctx, intentsPath, 1); err != nil {
			return err
		}
		for _, amount := range []int64{price, price + 4800} {
			t.step("client", plain, "requests %d cents %s", amount, describeKey(key(amount)))
			t.record(t.charge(ctx, key(amount), amount))
		}
		return nil
	}
}

var expiredKey = Experiment{
	Name:     "expired-key",
	Title:    "Retry after the key expires",
	Question: "The response is lost and the retry comes 25 hours later. Is it still safe?",
	Columns:  []string{"requests", "charges", "replays", "refused"},
	Explanation: "Stripe can delete idempotency keys after 24 hours. A PaymentIntent can succeed only once, " +
		"so saving its ID before confirming makes late retries safe.",
	scenarios: []scenario{{"one call", retryCreateLate}, {"create, then confirm", retryConfirmLate}},
	summarize: func(v []Variant) string {
		return fmt.Sprintf("The card was charged %s with a single call and %s with separate create and confirm calls.",
			v[0].times("charges"), v[1].times("charges"))
	},
}

func retryCreateLate(ctx context.Context, t *trial) error {
	t.step("client", plain, "creates and confirms in one call")
	return retryLate(ctx, t, intentsPath, func() response { return t.charge(ctx, operationKey, price) })
}

func retryConfirmLate(ctx context.Context, t *trial) error {
	id := t.send(ctx, http.MethodPost, intentsPath, createForm(price), operationKey+":create").ID
	t.step("client", plain, "creates %s and saves its ID", id)

	t.step("client", plain, "confirms the PaymentIntent")
	err := retryLate(ctx, t, intentsPath+"/{id}/confirm", func() response {
		return t.send(ctx, http.MethodPost, intentsPath+"/"+id+"/confirm", "", operationKey+":confirm")
	})
	if err != nil {
		return err
	}

	intent := t.send(ctx, http.MethodGet, intentsPath+"/"+id, "", noKey)
	t.step("client", good, "retrieves the PaymentIntent: %s", intent.Status)
	return nil
}

// retryLate sends a request, loses its response, and retries it after its key has expired.
func retryLate(ctx context.Context, t *trial, route string, send func() response) error {
	if err := t.loseResponses(ctx, route, 1); err != nil {
		return err
	}
	t.record(send())

	if err := t.control(ctx, http.MethodPost, "clock", `{"advance": "25h"}`, nil); err != nil {
		return err
	}
	t.step("client", plain, "retries with the same key 25 hours later")
	t.record(send())
	return nil
}

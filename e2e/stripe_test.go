package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/payments/stripe"
)

// Test cards and payment methods, from https://docs.stripe.com/testing.
const (
	cardVisa     = "4242424242424242"
	cardDeclined = "4000000000009995"
	card3DS      = "4000000000003220"

	methodVisa     = "pm_card_visa"
	methodDeclined = "pm_card_visa_chargeDeclined"
	method3DS      = "pm_card_threeDSecure2Required"
)

func (d *demo) stripeKey(t *testing.T) string {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join(d.data, "keys.json"))
	require.NoError(t, err)
	var keys map[string]string
	require.NoError(t, json.Unmarshal(raw, &keys))
	return keys["stripe_secret_key"]
}

// callStripe sends a request to the Stripe simulator with the demo's secret key.
func (d *demo) callStripe(t *testing.T, method, path, body string) response {
	t.Helper()
	header := http.Header{"Authorization": {"Bearer " + d.stripeKey(t)}}
	if body != "" {
		header.Set("Content-Type", "application/json")
	}
	r := d.client(t).do(method, d.StripeURL+path, body, header)
	require.Less(t, r.status, 300, r.body)
	return r
}

type ledgerCharge struct {
	PaymentIntent string `json:"payment_intent"`
	Amount        int64
	Currency      string
	Metadata      map[string]string
}

// ledger returns the simulator's successful charges by public order ID.
func (d *demo) ledger(t *testing.T) map[string][]ledgerCharge {
	t.Helper()
	type account struct{ Charges []ledgerCharge }
	ledger := decode[struct{ Accounts []account }](t, d.callStripe(t, http.MethodGet, "/_sim/ledger", ""))

	byOrder := map[string][]ledgerCharge{}
	for _, a := range ledger.Accounts {
		for _, c := range a.Charges {
			id := c.Metadata[stripe.MetadataOrder]
			require.NotEmpty(t, id, "charge without an order: %+v", c)
			byOrder[id] = append(byOrder[id], c)
		}
	}
	return byOrder
}

// faultConfirm injects a fault into the next confirmation for amount, which no concurrent test may use.
// The slow kinds hold the request until release is called.
func (d *demo) faultConfirm(t *testing.T, kind string, amount int) (release func()) {
	t.Helper()
	rule := fmt.Sprintf(`{"kind": %q, "count": 1, "delay_ms": 600000,
		"match": {"endpoint": "POST /v1/payment_intents/{id}/confirm", "amount": %d}}`, kind, amount)
	id := decode[struct{ ID string }](t, d.callStripe(t, http.MethodPost, "/_sim/faults", rule)).ID
	return func() { d.callStripe(t, http.MethodDelete, "/_sim/faults/"+id, "") }
}

// orderInFlight returns an order that Stripe has charged, while its worker is still waiting for the response.
func (d *demo) orderInFlight(t *testing.T) order {
	t.Helper()
	d.faultConfirm(t, "slow_after", 7600)
	o := d.placeOrder(t, "wall-clock", methodVisa)
	waitFor(t, "the charge at Stripe", func() bool { return len(d.ledger(t)[o.PublicID]) > 0 })
	require.Equal(t, "running", d.charge(t, o).State)
	return o
}

func (d *demo) waitForAuthentication(t *testing.T, o order) {
	t.Helper()
	d.waitForRow(t, `operations WHERE subject_id = $1 AND state = 'waiting' AND reason = 'requires_action'`, o.Number)
}

// authenticate approves the order's 3D Secure challenge and returns the return URL without visiting it.
func (d *demo) authenticate(t *testing.T, o order) (returnURL string) {
	t.Helper()
	d.waitForAuthentication(t, o)
	c := d.client(t)
	challenge := c.location(c.get(o.path() + "/authenticate"))
	return c.location(c.post(challenge, url.Values{"result": {"approve"}}))
}

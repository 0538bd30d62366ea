package paymentstest

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/verify"
)

// The fixture's account in the simulator.
const (
	Account   = "fixture"
	SecretKey = "sk_test_" + Account
)

// Stripe endpoints, as named by Fault and Requests.
const (
	CreateIntent   = "POST /v1/payment_intents"
	ConfirmIntent  = "POST /v1/payment_intents/{id}/confirm"
	CancelIntent   = "POST /v1/payment_intents/{id}/cancel"
	CaptureIntent  = "POST /v1/payment_intents/{id}/capture"
	RetrieveIntent = "GET /v1/payment_intents/{id}"
	ListIntents    = "GET /v1/payment_intents"
	CreateRefund   = "POST /v1/refunds"
	ListRefunds    = "GET /v1/refunds"
)

// Configure replaces the gateway and the service, which also resets the circuit breaker. Zero fields get defaults.
func (f *Fixture) Configure(c stripe.Config) {
	c.SecretKey, c.Installation = SecretKey, cmp.Or(c.Installation, f.Installation.ID)
	c.BaseURL, c.Timeout = cmp.Or(c.BaseURL, f.StripeURL), cmp.Or(c.Timeout, 30*time.Second)
	f.Gateway = stripe.NewGateway(c)
	*f.Service = *payments.NewService(payments.Config{
		Pool: f.Pool, Ops: f.Ops, Orders: f.Orders, Gateway: f.Gateway, Log: f.Log,
	})
}

// Intercept routes the service's requests through fn. Those that fn does not handle go on to the simulator.
func (f *Fixture) Intercept(fn func(w http.ResponseWriter, r *http.Request) (handled bool)) {
	target, err := url.Parse(f.StripeURL)
	require.NoError(f.T, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !fn(w, r) {
			proxy.ServeHTTP(w, r)
		}
	}))
	f.T.Cleanup(server.Close)
	f.Configure(stripe.Config{BaseURL: server.URL})
}

// Fault injects a simulator fault into the next count requests to an endpoint. A count of 0 and an empty endpoint
// mean all. Slow requests stay blocked until ClearFaults.
func (f *Fixture) Fault(kind, endpoint string, count int) {
	f.T.Helper()
	rule := map[string]any{"kind": kind, "count": count, "match": map[string]string{"endpoint": endpoint}}
	if strings.HasPrefix(kind, "slow") {
		rule["delay_ms"] = time.Minute.Milliseconds()
	}
	f.Sim(http.MethodPost, "/_sim/faults", rule, nil)
}

// ClearFaults removes all simulator faults.
func (f *Fixture) ClearFaults() { f.Sim(http.MethodDelete, "/_sim/faults", nil, nil) }

// Sim calls the simulator's control API with a JSON body, and decodes the response into out unless it is nil.
func (f *Fixture) Sim(method, path string, in, out any) {
	f.T.Helper()
	body, err := json.Marshal(in)
	require.NoError(f.T, err)
	f.send(method, path, "application/json", string(body), out)
}

// API calls the Stripe API without the gateway, as a user of Stripe's Dashboard would.
func (f *Fixture) API(method, path string, form url.Values, out any) {
	f.T.Helper()
	f.send(method, path, "application/x-www-form-urlencoded", form.Encode(), out)
}

func (f *Fixture) send(method, path, contentType, body string, out any) {
	f.T.Helper()
	req, err := http.NewRequestWithContext(f.T.Context(), method, f.StripeURL+path, strings.NewReader(body))
	require.NoError(f.T, err)
	req.SetBasicAuth(SecretKey, "")
	req.Header.Set("Content-Type", contentType)
	req.Header.Set("Idempotency-Key", "dashboard-"+rand.Text())

	resp, err := http.DefaultClient.Do(req)
	require.NoError(f.T, err)
	defer resp.Body.Close()
	response, err := io.ReadAll(resp.Body)
	require.NoError(f.T, err)
	require.Less(f.T, resp.StatusCode, 300, string(response))
	if out != nil {
		require.NoError(f.T, json.Unmarshal(response, out))
	}
}

// RefundInStripe creates a refund without the shop and returns its ID.
func (f *Fixture) RefundInStripe(intentID string, amount int64) string {
	f.T.Helper()
	var refund struct{ ID string }
	form := url.Values{"payment_intent": {intentID}, "amount": {fmt.Sprint(amount)}}
	f.API(http.MethodPost, "/v1/refunds", form, &refund)
	return refund.ID
}

// SetRefundStatus makes a refund pending, succeeded, failed or canceled in Stripe. It delivers no event.
func (f *Fixture) SetRefundStatus(refundID, status, failureReason string) {
	f.T.Helper()
	change := map[string]any{"status": status, "failure_reason": failureReason}
	f.Sim(http.MethodPost, "/_sim/refunds/"+Account+"/"+refundID, change, nil)
}

// SetDispute opens or changes a PaymentIntent's dispute in Stripe. It delivers no event. If amount is 0, a new dispute
// covers the whole payment, and an existing dispute keeps its amount.
func (f *Fixture) SetDispute(intentID, status string, amount int64) {
	f.T.Helper()
	change := map[string]any{"status": status, "amount": amount}
	f.Sim(http.MethodPost, "/_sim/payment_intents/"+Account+"/"+intentID+"/dispute", change, nil)
}

// CaptureInStripe captures an authorization without the shop.
func (f *Fixture) CaptureInStripe(intentID string, amount int64) {
	f.T.Helper()
	form := url.Values{"amount_to_capture": {fmt.Sprint(amount)}}
	f.API(http.MethodPost, "/v1/payment_intents/"+intentID+"/capture", form, nil)
}

// Intent retrieves a PaymentIntent.
func (f *Fixture) Intent(id string) *sdk.PaymentIntent {
	f.T.Helper()
	intent, _, err := f.Gateway.RetrieveIntent(f.T.Context(), id)
	require.NoError(f.T, err)
	return intent
}

// Authenticate submits the 3D Secure page with a result such as "approve".
func (f *Fixture) Authenticate(intentID, result string) {
	f.T.Helper()
	resp, err := http.PostForm(stripe.ActionURL(f.Intent(intentID)), url.Values{"result": {result}, "stay": {"1"}})
	require.NoError(f.T, err)
	require.NoError(f.T, resp.Body.Close())
}

// Charged returns the amounts that the simulator has captured.
func (f *Fixture) Charged() []int64 { charged, _ := f.ledger(); return charged }

// Refunded returns the amounts that the simulator has refunded.
func (f *Fixture) Refunded() []int64 { _, refunded := f.ledger(); return refunded }

func (f *Fixture) ledger() (charged, refunded []int64) {
	var ledger struct {
		Accounts []struct{ Charges, Refunds []struct{ Amount int64 } }
	}
	f.Sim(http.MethodGet, "/_sim/ledger", nil, &ledger)
	for _, account := range ledger.Accounts {
		for _, c := range account.Charges {
			charged = append(charged, c.Amount)
		}
		for _, r := range account.Refunds {
			refunded = append(refunded, r.Amount)
		}
	}
	return charged, refunded
}

// Request is an entry in the simulator's request log.
type Request struct {
	Method, Endpoint   string
	Key                string `json:"idempotency_key"`
	Status             int
	Executed, Replayed bool
}

// Requests returns the simulator's request log, oldest first.
func (f *Fixture) Requests() []Request {
	var log struct{ Requests []Request }
	f.Sim(http.MethodGet, "/_sim/requests?limit=1000", nil, &log)
	return log.Requests
}

// RequirePaidOnce checks that the charge is the only one, both at Stripe and in the shop's records.
func (f *Fixture) RequirePaidOnce(order orders.Order, key once.Key) {
	f.T.Helper()
	op := f.Op(key)
	require.True(f.T, op.Succeeded(), "the charge is %s %s: %s", op.State, op.Outcome, op.Error)
	require.Equal(f.T, []int64{order.Total.Amount}, f.Charged())
	intent := f.Intent(op.ProviderRef)
	require.Equal(f.T, order.Total.Amount, intent.AmountReceived)
	require.Equal(f.T, order.Total.Currency, string(intent.Currency))

	require.Equal(f.T, orders.Paid, f.Order(order).State)
	require.Equal(f.T, 1, f.Count(`SELECT count(*) FROM payments`))
	require.Equal(f.T, 1, f.Count(`SELECT count(*) FROM payments WHERE provider_ref = $1`, intent.ID))
	require.Equal(f.T, 1, f.Messages(orders.TopicPaid))
}

// RequireInvariants checks every invariant that holds without a relay.
func (f *Fixture) RequireInvariants() {
	f.T.Helper()
	report, err := verify.Run(f.T.Context(), verify.Sources{
		Pool: f.Pool, Provider: f.Gateway, Simulator: verify.Simulator{URL: f.StripeURL, Account: Account},
	})
	require.NoError(f.T, err)
	for _, r := range report.Results {
		if r.ID != verify.NoLostMessages {
			require.True(f.T, r.OK, "%s: %+v", r.Title, r.Violations)
			require.Empty(f.T, r.PendingItems, r.Title)
		}
	}
}

package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v85"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"once"
	"once/onceadmin"
	"once/oncestripe"
	"once/oncetest"
	"once/stripesim"
)

type fixture struct {
	*service
	t      *testing.T
	env    *oncetest.Env
	sim    *stripesim.Sim
	routes http.Handler
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	return setUp(t, oncetest.New(t))
}

// setUp returns a service with the account "ada", whose token is "secret".
func setUp(t *testing.T, env *oncetest.Env) *fixture {
	sim := stripesim.Start(t)
	env.Connect(sim)
	env.Exec(schema)
	env.Exec(`INSERT INTO accounts (id, email, token_hash) VALUES ('ada', 'ada@example.com', sha256('secret'))`)
	db, err := gorm.Open(postgres.New(postgres.Config{Conn: env.DB}), &gorm.Config{Logger: logger.Discard})
	require.NoError(t, err)

	f := &fixture{t: t, env: env, sim: sim}
	config := &oncestripe.Config{URL: sim.URL, HTTPClient: sim.HTTPClient()}
	sdk := newSDK(sim.Key, sim.URL, &http.Client{Transport: withCheckout{sim.HTTPClient().Transport}})
	env.Start(func() {
		payments, err := oncestripe.New(sim.Key, "test", config)
		require.NoError(t, err)
		f.service = &service{
			db: db, ops: env.Client, admin: onceadmin.NewCommands(env.Pool), payments: payments, sdk: sdk,
			syncWait: time.Minute,
		}
		f.routes, err = f.register(t.Context(), sim.WebhookSecret)
		require.NoError(t, err)
	})
	return f
}

func newSDK(key, url string, client *http.Client) *stripe.Client {
	return stripe.NewClient(key, stripe.WithBackends(stripe.NewBackendsWithConfig(&stripe.BackendConfig{
		URL: &url, HTTPClient: client, MaxNetworkRetries: new(int64(0)), LeveledLogger: &stripe.LeveledLogger{},
	})))
}

func (f *fixture) deliverWebhooks(context.Context) error {
	return f.sim.DeliverWebhooks(f.routes, "/webhooks/stripe")
}

// after delivers an event for each object, checks that every operation succeeds, and returns the balance.
func (f *fixture) after(eventType string, objects ...object) balance {
	f.t.Helper()
	for _, o := range objects {
		f.sim.Emit(eventType, o)
	}
	f.env.Do(f.deliverWebhooks)
	ops, err := onceadmin.NewQueries(f.env.Pool).List(f.t.Context(), onceadmin.Filter{})
	require.NoError(f.t, err)
	for _, op := range ops {
		require.Equal(f.t, once.Succeeded, op.Outcome, op.Error)
	}
	return f.balance()
}

func (f *fixture) balance() (b balance) {
	require.NoError(f.t, f.db.Take(&b).Error)
	return b
}

// post sends a request, and runs the operations that it waits for.
func (f *fixture) post(target, token string) (w *httptest.ResponseRecorder) {
	f.drainDuring(func() { w = f.serve("POST", target, token) })
	return w
}

func (f *fixture) serve(method, target, token string) *httptest.ResponseRecorder {
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Minute)
	defer cancel()
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, method, target, nil)
	r.Header.Set("Authorization", "Bearer "+token)
	f.routes.ServeHTTP(w, r)
	return w
}

// drainDuring runs operations until work returns.
func (f *fixture) drainDuring(work func()) {
	var done atomic.Bool
	go func() { work(); done.Store(true) }()
	for !done.Load() {
		f.env.Drain()
	}
}

// checkOut returns the parameters of the session that a request opens.
func (f *fixture) checkOut(target string) url.Values {
	f.t.Helper()
	w := f.post(target, "secret")
	require.Equal(f.t, http.StatusSeeOther, w.Code, w.Body.String())
	location, err := url.Parse(w.Header().Get("Location"))
	require.NoError(f.t, err)
	return location.Query()
}

// withCheckout creates Checkout Sessions, which the simulator cannot. A session's URL has its parameters as the query.
type withCheckout struct{ sim http.RoundTripper }

func (c withCheckout) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path != "/v1/checkout/sessions" {
		return c.sim.RoundTrip(r)
	}
	if err := r.ParseForm(); err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	fmt.Fprintf(w, `{"id": "cs_1", "url": "https://checkout.example/cs_1?%s"}`, r.PostForm.Encode())
	return w.Result(), nil
}

func (f *fixture) attention() []onceadmin.AttentionGroup {
	groups, err := onceadmin.NewQueries(f.env.Pool).Attention(f.t.Context())
	require.NoError(f.t, err)
	return groups
}

// object is the JSON of an object in an event.
type object map[string]any

func (o object) with(name string, value any) object {
	o[name] = value
	return o
}

func metadata(credits string) object {
	return object{"account": "ada", "credits": credits, "installation": "test"}
}

// pack returns a completed session for 100 credits, which cost $10.
func pack(id, paymentStatus string) object {
	return object{
		"id": "cs_" + id, "mode": "payment", "status": "complete", "payment_status": paymentStatus,
		"payment_intent": "pi_" + id, "amount_total": 1000, "metadata": metadata("100"),
	}
}

func refundOf(pack, id string, amount int, status string) object {
	return object{"id": id, "payment_intent": "pi_" + pack, "amount": amount, "status": status}
}

func pro(id, status string) object {
	return object{"id": id, "customer": "cus_1", "status": status, "metadata": metadata("1000")}
}

func bill(id, reason string, metadata object) object {
	parent := object{"subscription_details": object{"metadata": metadata}}
	return object{"id": id, "billing_reason": reason, "parent": parent}
}

package payments_test

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/postgres"
)

// process is one that takes events: connections, memory and address of its own.
type process struct {
	url     string
	taken   atomic.Int64 // deliveries answered with 200
	secrets atomic.Pointer[[]string]
	stop    func()
}

// process starts one on the database of the world. Its endpoint is known to the
// provider as soon as register has been called.
func (w *world) process() *process {
	w.t.Helper()
	pool, err := postgres.Open(context.Background(), w.pool.Config().ConnString(), postgres.Options{MaxConns: 4})
	require.NoError(w.t, err)
	log := slog.New(slog.NewTextHandler(io.Discard, nil))
	events := payments.NewEvents(pool, operations.NewStore(pool, operations.Options{Owner: "web/1", Log: log}), log)
	p := &process{}
	p.secrets.Store(&[]string{"whsec_none"})
	server := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err == nil {
			var e payments.Event
			if e, err = payments.ReadEvent(body, r.Header.Get("Stripe-Signature"), *p.secrets.Load(), time.Now()); err == nil {
				err = events.Receive(r.Context(), e)
			}
		}
		if err != nil {
			http.Error(rw, err.Error(), http.StatusInternalServerError)
			return
		}
		p.taken.Add(1)
	}))
	p.url = server.URL
	p.stop = func() { server.Close(); pool.Close() }
	w.t.Cleanup(p.stop)
	return p
}

// api asks the provider as the account does.
func (w *world) api(method, path string, form url.Values, into any) {
	w.t.Helper()
	req, err := http.NewRequest(method, w.stripe+path, strings.NewReader(form.Encode()))
	require.NoError(w.t, err)
	req.SetBasicAuth(secretKey, "")
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := http.DefaultClient.Do(req)
	require.NoError(w.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(w.t, err)
	require.Equal(w.t, http.StatusOK, resp.StatusCode, string(body))
	require.NoError(w.t, json.Unmarshal(body, into), string(body))
}

// register makes an endpoint of the account and returns its id.
func (w *world) register(p *process) string {
	w.t.Helper()
	var made struct{ ID, Secret string }
	w.api(http.MethodPost, "/v1/webhook_endpoints", url.Values{"url": {p.url}, "enabled_events[]": {"*"}}, &made)
	p.secrets.Store(&[]string{made.Secret})
	return made.ID
}

type sentEvent struct{ ID, Type string }

// sent lists the events of the account.
func (w *world) sent() []sentEvent {
	w.t.Helper()
	var list struct{ Data []sentEvent }
	w.api(http.MethodGet, "/v1/events?limit=100", nil, &list)
	return list.Data
}

// resend delivers every event again and waits until p has taken them.
func (w *world) resend(p *process) {
	w.t.Helper()
	before := p.taken.Load()
	all := w.sent()
	for _, e := range all {
		w.post("/_sim/events/world/"+e.ID+"/resend", nil)
	}
	require.Eventually(w.t, func() bool { return p.taken.Load() >= before+int64(len(all)) }, 60*time.Second, 20*time.Millisecond)
}

// docs/peers.md row 27: deliveries were told apart in the memory of a process.
// Here two processes get every event, one of them is replaced between two
// deliveries, and secrets are rolled: each event has one row and was acted upon once.
func TestRow27_TwoProcessesAndARestartTakeEachEventOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	one, two := w.process(), w.process()
	endpoint := w.register(one)
	w.register(two)
	w.post("/_sim/webhooks", map[string]any{"duplicate": 1, "twin": 1, "shuffle_ms": 50})
	order, key := w.place("pm_card_threeDSecure2Required")
	w.charge(key)
	w.approve(*w.op(key).ProviderRef)
	events := len(w.sent())
	require.Greater(t, events, 4)
	all := func(p *process, atLeast int) {
		t.Helper()
		require.Eventually(t, func() bool { return p.taken.Load() >= int64(atLeast) }, 60*time.Second, 20*time.Millisecond)
	}
	all(one, 2*events)
	all(two, 2*events)
	settled := func() (checks, rows int) {
		return w.checks(), w.count(`SELECT count(*) FROM operations WHERE kind = 'stripe-event' AND state = 'done' AND outcome = 'succeeded'`)
	}
	checks, rows := settled()
	require.Equal(t, events, rows, "a row for each, whoever took it first")
	require.LessOrEqual(t, checks, events)

	// The first process is replaced, and the secret is rolled while both are known.
	var rolled struct{ Secret string }
	w.postFor("/_sim/webhooks/world/"+endpoint+"/roll", &rolled)
	old := *one.secrets.Load()
	one.stop()
	fresh := w.process()
	var moved struct{ ID string }
	w.api(http.MethodPost, "/v1/webhook_endpoints/"+endpoint, url.Values{"url": {fresh.url}}, &moved)
	for _, secrets := range [][]string{append([]string{rolled.Secret}, old...), old, {rolled.Secret}} {
		fresh.secrets.Store(&secrets)
		w.resend(fresh)
		againChecks, againRows := settled()
		require.Equal(t, checks, againChecks, "nothing is acted upon twice")
		require.Equal(t, rows, againRows)
	}
	require.NoError(t, w.pay.Charge(ctx, key, operations.ClaimOptions{Early: true}))
	w.requirePaidOnce(order, key)
}

// postFor posts to a control of the simulator and reads its answer.
func (w *world) postFor(path string, into any) {
	w.t.Helper()
	resp, err := http.Post(w.stripe+path, "application/json", strings.NewReader("{}"))
	require.NoError(w.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(w.t, err)
	require.Equal(w.t, http.StatusOK, resp.StatusCode, string(body))
	require.NoError(w.t, json.Unmarshal(body, into))
}

// No event ever arrives: a comparison fetches them, and the orders that waited
// for one come home. When they arrive late after all, nothing happens.
func TestEventsThatNeverArrivedAreFetched(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	shopper, key := w.place("pm_card_threeDSecure2Required")
	w.charge(key)
	w.approve(*w.op(key).ProviderRef) // and closes the browser
	report, err := w.reconciler().Run(ctx)
	require.NoError(t, err)
	require.NotEmpty(t, report.Missed)
	require.Len(t, w.sent(), report.Events+1, "all but the one that says that we made a PaymentIntent")
	require.Len(t, report.Missed, report.Events)
	require.Positive(t, w.checks())
	require.Equal(t, "reconcile", w.text(`SELECT DISTINCT source FROM operation_events e JOIN operations o USING (op_key) WHERE o.kind = 'stripe-event' AND e.type = 'claimed'`))
	require.NoError(t, w.pay.Charge(ctx, key, operations.ClaimOptions{Source: operations.SourceQueue, Early: true}))
	w.requirePaidOnce(shopper, key)

	again, err := w.reconciler().Run(ctx)
	require.NoError(t, err)
	require.Empty(t, again.Missed)
	require.Equal(t, report.Events, again.Events, "with some overlap")
	whole, err := w.reconciler().All(ctx)
	require.NoError(t, err)
	require.Empty(t, whole.Missed)

	// Deliveries of all of them at last, each twice.
	checks := w.checks()
	late := w.process()
	w.post("/_sim/webhooks", map[string]any{"duplicate": 1})
	for _, e := range w.sent() {
		var body json.RawMessage
		w.api(http.MethodGet, "/v1/events/"+e.ID, nil, &body)
		for range 2 {
			req, err := http.NewRequest(http.MethodPost, late.url, strings.NewReader(string(body)))
			require.NoError(t, err)
			req.Header.Set("Stripe-Signature", sign(body, "whsec_none", time.Now()))
			resp, err := http.DefaultClient.Do(req)
			require.NoError(t, err)
			require.NoError(t, resp.Body.Close())
			require.Equal(t, http.StatusOK, resp.StatusCode)
		}
	}
	require.Equal(t, checks, w.checks(), "late deliveries are repeats")
	require.Equal(t, orders.Paid, w.order(shopper.PublicID).State)
	w.requirePaidOnce(shopper, key)
}

// A run that is cut off begins again where it was, and a week without a single
// run is made up for.
func TestFetchingEventsGoesOnWhereItWasCutOff(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	for range 3 {
		_, key := w.place("pm_card_visa")
		w.charge(key)
		w.pass(49 * time.Hour)
	}
	w.fault("error_500_without_effect", "GET /v1/events", 1)
	_, err := w.reconciler().Run(ctx)
	require.Error(t, err)
	require.Zero(t, w.count(`SELECT count(*) FROM reconciliation_cursors WHERE name = 'stripe-events'`))
	report, err := w.reconciler().Run(ctx)
	require.NoError(t, err)
	require.Len(t, report.Missed, 6, "two for each charge")
	require.Equal(t, 6, w.count(`SELECT count(*) FROM operations WHERE kind = 'stripe-event'`))
	w.pass(31 * 24 * time.Hour)
	report, err = w.reconciler().Run(ctx)
	require.NoError(t, err)
	require.Empty(t, report.Missed)
	require.Zero(t, report.Events, "the provider keeps events for thirty days")
}

func (w *world) text(sql string, args ...any) (text string) {
	w.t.Helper()
	require.NoError(w.t, w.pool.QueryRow(context.Background(), sql, args...).Scan(&text))
	return text
}

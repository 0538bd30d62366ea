package oncetest_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
	"once/oncetest"
	"once/stripesim"
)

// credits is a service that grants credits for each paid Checkout Session.
type credits struct {
	*service
	sim      *stripesim.Sim
	identify func(*stripe.Event) string
}

func byEvent(e *stripe.Event) string  { return e.ID }
func byObject(e *stripe.Event) string { return e.GetObjectValue("id") }

// grantCredits makes the service's work a payment that arrives as a webhook. It leaves the test with no assertion.
func (s *service) grantCredits(identify func(*stripe.Event) string) *credits {
	c := &credits{s, stripesim.Start(s.t), identify}
	s.env.Connect(c.sim)
	s.handle = func(_ context.Context, op *once.Op, _ payout) (string, error) {
		execOnCommit(op, `UPDATE accounts SET balance = balance + 100`)
		return "", nil
	}
	s.request, s.assert = c.pay, func() {}
	return c
}

func (c *credits) emit() { c.sim.Emit("checkout.session.completed", map[string]any{"id": "cs_1"}) }

func (c *credits) pay(context.Context) error {
	c.emit()
	return c.sim.DeliverWebhooks(c, "/")
}

func (c *credits) route(ctx context.Context, event *stripe.Event) error {
	return c.enqueue(ctx, c.identify(event), time.Unix(event.Created, 0))
}

func (c *credits) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var event stripe.Event
	if json.NewDecoder(r.Body).Decode(&event) != nil || c.route(r.Context(), &event) != nil {
		w.WriteHeader(http.StatusInternalServerError)
	}
}

func (c *credits) fetchInBackground() {
	c.env.Client.Every("fetch", 20*time.Minute, func(ctx context.Context) (err error) {
		events := c.sim.API.Events.List(&stripe.EventListParams{})
		for events.Next() {
			err = errors.Join(err, c.route(ctx, events.Event()))
		}
		return errors.Join(err, events.Err())
	})
}

func (c *credits) requireOneGrant() {
	var balance int
	require.NoError(c.t, c.env.Pool.QueryRow(c.t.Context(), `SELECT balance FROM accounts`).Scan(&balance))
	require.Equal(c.t, 1100, balance)
}

// subscriptions is a service with event routes. It grants credits for a session, and keeps a customer's status in
// bills.note. It is correct, until a test replaces one of its parts.
type subscriptions struct {
	*service
	sim     *stripesim.Sim
	events  *oncestripe.Events
	webhook http.Handler
	since   func() time.Time
	routes  []route

	beforeStore []func(op *once.Op, status string) // the Sync handler calls these with what it has read
}

// route registers what a route needs, and returns it.
type route func() oncestripe.Route

type object struct{ ID, Customer, Status string }

const (
	created = "customer.subscription.created"
	updated = "customer.subscription.updated"
	deleted = "customer.subscription.deleted"

	setStatus = `UPDATE bills SET note = $1`
)

// subscribe makes the service's work a subscription that is paid, and then canceled. It leaves the test with no
// assertion.
func (s *service) subscribe() *subscriptions {
	b := &subscriptions{service: s, sim: stripesim.Start(s.t)}
	s.env.Connect(b.sim)
	b.since = func() time.Time { return time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC) }
	b.routes = []route{b.grant, b.sync}
	s.start = b.receiveEvents
	s.request = func(context.Context) error {
		b.sim.Emit("checkout.session.completed", map[string]any{"id": "cs_1"})
		return b.change(created, "active")
	}
	s.assert = func() { s.env.Do(func(context.Context) error { return b.change(deleted, "canceled") }) }
	return b
}

func (b *subscriptions) change(eventType, status string) error {
	b.sim.Emit(eventType, map[string]any{"id": "sub_1", "customer": "cus_1", "status": status})
	return b.sim.DeliverWebhooks(b.webhook, "/")
}

func (b *subscriptions) receiveEvents() {
	var routes []oncestripe.Route
	for _, route := range b.routes {
		routes = append(routes, route())
	}
	client, err := oncestripe.New(b.sim.Key, "test",
		&oncestripe.Config{URL: b.sim.URL, HTTPClient: b.sim.HTTPClient()})
	require.NoError(b.t, err)
	b.events, err = client.ReceiveEvents(b.t.Context(), b.env.Client, routes...)
	require.NoError(b.t, err)
	b.webhook, err = b.events.Webhook(b.sim.WebhookSecret)
	require.NoError(b.t, err)
}

func (b *subscriptions) grant() oncestripe.Route {
	notices.Handle(b.env.Client, func(_ context.Context, op *once.Op, _ payout) (string, error) {
		execOnCommit(op, `UPDATE accounts SET balance = balance + 100`)
		return "", nil
	})
	params := func(o object) (payout, bool, error) { return payout{o.ID}, true, nil }
	return oncestripe.RouteTo(notices, b.since(), params, "checkout.session.completed")
}

func (b *subscriptions) sync() oncestripe.Route {
	read := func(_ context.Context, op *once.Op, customer string) error {
		list := b.sim.API.Subscriptions.List(&stripe.SubscriptionListParams{Customer: &customer})
		status := "canceled"
		if list.Next() {
			status = string(list.Subscription().Status)
		}
		for _, f := range b.beforeStore {
			f(op, status)
		}
		execOnCommit(op, setStatus, status)
		return list.Err()
	}
	customer := func(o object) (string, error) { return o.Customer, nil }
	return oncestripe.Sync("status", b.since(), customer, read, created, updated, deleted)
}

// copyStatus returns a route that stores the status in an event's payload, once for each identity.
func (b *subscriptions) copyStatus(name string, identity func(object) once.ID, types ...string) route {
	kind := once.NewKind[object, string](name, identity)
	return func() oncestripe.Route {
		kind.Handle(b.env.Client, func(_ context.Context, op *once.Op, o object) (string, error) {
			execOnCommit(op, setStatus, o.Status)
			return "", nil
		})
		params := func(o object) (object, bool, error) { return o, true, nil }
		return oncestripe.RouteTo(kind, b.since(), params, types...)
	}
}

func byID(o object) once.ID     { return once.ID{"id": o.ID} }
func byStatus(o object) once.ID { return once.ID{"id": o.ID, "status": o.Status} }

func TestRestore_RestartsTheServiceAndRunsOnlyItsTasks(t *testing.T) {
	t.Parallel()
	env := oncetest.New(t)
	var log []string
	env.Start(func() {
		log = append(log, "start")
		env.Client.Every("task", time.Hour, func(context.Context) error { log = append(log, "task"); return nil })
		payouts.Handle(env.Client, func(context.Context, *once.Op, payout) (string, error) {
			log = append(log, "payout")
			return "", nil
		})
	})
	_, err := payouts.Enqueue(t.Context(), env.Client, payout{"inv_1"}, nil)
	require.NoError(t, err)

	env.Restore(env.Backup())
	env.Drain()
	require.Equal(t, []string{"start", "task", "start", "task", "payout"}, log)
}

func TestDrain_RunsTasksWeeklyOnItsWayToAnOperation(t *testing.T) {
	t.Parallel()
	const week = 7 * 24 * time.Hour
	env := oncetest.New(t)
	var turns, runs int
	env.Client.Every("count", time.Hour, func(context.Context) error { turns++; return nil })
	payouts.Handle(env.Client, func(context.Context, *once.Op, payout) (string, error) { runs++; return "", nil })
	_, err := payouts.Enqueue(t.Context(), env.Client, payout{"inv_1"},
		&once.Options{RunAt: env.Now().Add(210*week + 24*time.Hour)}) // more weeks than Drain has sweeps
	require.NoError(t, err)

	env.Drain()
	require.Equal(t, 1, runs)
	require.Equal(t, 212, turns, "at the start, every week and at the end")
}

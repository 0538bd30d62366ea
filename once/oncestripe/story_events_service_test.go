package oncestripe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"once"
)

// This file has the parties to a story about events: the database, Stripe, the service and its workers' tasks.

// eventTables also replaces the clock with one that gains a microsecond per reading, so that a story does not depend on
// the machine's speed. A restore copies rows back, which running code does not notice, as in a failover.
const eventTables = `
	CREATE SEQUENCE ticks;
	CREATE OR REPLACE FUNCTION public.clock_timestamp() RETURNS timestamptz LANGUAGE sql
		AS $$SELECT timestamptz '2026-01-01Z' + nextval('public.ticks') * interval '1 microsecond'$$;
	CREATE TABLE grants (id text, by_hand boolean);
	CREATE TABLE copies (id text PRIMARY KEY, version int);
	CREATE TABLE backups (
		operations operations[], cursors once_stripe_cursors[], syncs once_stripe_syncs[],
		grants grants[], copies copies[]
	);
	CREATE FUNCTION back_up() RETURNS void LANGUAGE plpgsql AS $$ BEGIN
		DELETE FROM backups;
		INSERT INTO backups SELECT array(SELECT t FROM operations t), array(SELECT t FROM once_stripe_cursors t),
			array(SELECT t FROM once_stripe_syncs t), array(SELECT t FROM grants t), array(SELECT t FROM copies t);
	END $$;
	CREATE FUNCTION restore() RETURNS void LANGUAGE plpgsql AS $$ BEGIN
		DELETE FROM operations; INSERT INTO operations SELECT t.* FROM backups, unnest(operations) t;
		DELETE FROM once_stripe_cursors; INSERT INTO once_stripe_cursors SELECT t.* FROM backups, unnest(cursors) t;
		DELETE FROM once_stripe_syncs; INSERT INTO once_stripe_syncs SELECT t.* FROM backups, unnest(syncs) t;
		DELETE FROM grants; INSERT INTO grants SELECT t.* FROM backups, unnest(grants) t;
		DELETE FROM copies; INSERT INTO copies SELECT t.* FROM backups, unnest(copies) t;
	END $$`

// eventObject is a Checkout Session or a subscription.
type eventObject struct {
	ID      string `json:"id"`
	Paid    bool   `json:"paid"`
	Version int    `json:"version"`
}

type eventAtStripe struct {
	ID      string `json:"id"`
	Type    string `json:"type"`
	Created int64  `json:"created"`
	Data    struct {
		Object eventObject `json:"object"`
	} `json:"data"`

	listedAt  time.Time
	delivered bool
}

// The first release has only the first type of each route.
var (
	eventSaleTypes = []string{"checkout.session.completed", "checkout.session.async_payment_succeeded"}
	eventPlanTypes = []string{"customer.subscription.updated", "customer.subscription.deleted"}
)

// emit stores an object's new state at Stripe, and its event. An object's events are listed in order.
func (w *eventWorld) emit(typ string, object eventObject, listingDelay time.Duration) *eventAtStripe {
	e := &eventAtStripe{
		ID: fmt.Sprintf("evt_%04d", len(w.events)), Type: typ, Created: w.now.Unix(), listedAt: w.now.Add(listingDelay),
	}
	for _, earlier := range w.events {
		if earlier.Data.Object.ID == object.ID && earlier.listedAt.After(e.listedAt) {
			e.listedAt = earlier.listedAt
		}
	}
	e.Data.Object, w.objects[object.ID], w.events = object, object, append(w.events, e)
	return e
}

func (w *eventWorld) event(id string) *eventAtStripe {
	return w.events[slices.IndexFunc(w.events, func(e *eventAtStripe) bool { return e.ID == id })]
}

// RoundTrip is Stripe's API.
func (w *eventWorld) RoundTrip(r *http.Request) (*http.Response, error) {
	var body any
	switch dir, id := path.Split(r.URL.Path); dir {
	case "/v1/subscriptions/":
		body = w.objects[id]
	case "/v1/events/":
		body = w.event(id)
	default:
		body = w.list(r.URL.Query())
		if err := eventPoint(r.Context(), eventListed); err != nil {
			return nil, err
		}
	}
	response := httptest.NewRecorder()
	err := json.NewEncoder(response).Encode(body)
	return response.Result(), err
}

func (w *eventWorld) list(query url.Values) map[string]any {
	types := map[string]bool{}
	for name := range query {
		types[query.Get(name)] = types[query.Get(name)] || strings.HasPrefix(name, "types[")
	}
	from, _ := strconv.ParseInt(query.Get("created[gte]"), 10, 64)
	after, found := query.Get("starting_after"), []*eventAtStripe{}
	for _, e := range slices.Backward(w.events) {
		if types[e.Type] && e.Created >= from && !e.listedAt.After(w.now) && (after == "" || e.ID < after) {
			found = append(found, e)
		}
	}
	return map[string]any{"object": "list", "data": found[:min(len(found), 100)], "has_more": len(found) > 100}
}

const eventSecret, eventGrantKind = "whsec_story", "grant"

// eventWorker is a process of the service.
type eventWorker struct {
	ops     *once.Client
	webhook *Webhook
}

type eventGrant struct {
	Session string `json:"session"`
}

type eventGrantWithPlan struct {
	Session string `json:"session"`
	Plan    string `json:"plan,omitzero"`
}

// deploy starts a process.
func (w *eventWorld) deploy(release eventRelease) eventWorker {
	hooks := once.Hooks{InTx: eventInTx, Fault: eventPoint}
	ops := w.With(once.Config{LeaseTTL: eventLease, Timeout: time.Hour, Hooks: hooks}).Client
	client := mustNew("sk_test_story", NoInstallation,
		&Config{HTTPClient: &http.Client{Transport: w}, Timeout: time.Hour})
	var failure error
	if release.Broken {
		failure, w.wasBroken = errors.New("the route is broken"), true
	}
	types := 1
	if release.AddsTypes {
		types = 2
	}

	var sales Route
	if release.AddsParam {
		withPlan := func(id string) eventGrantWithPlan { return eventGrantWithPlan{id, "pro"} }
		sales = eventSales(ops, types, failure, withPlan)
	} else {
		sales = eventSales(ops, types, failure, func(id string) eventGrant { return eventGrant{id} })
	}
	plans := Sync("plan", eventEpoch, func(o eventObject) (string, error) { return o.ID, failure },
		func(ctx context.Context, op *once.Op, id string) error {
			return w.copySubscription(ctx, client, op, id)
		},
		eventPlanTypes[:types]...)

	events, err := client.ReceiveEvents(context.Background(), ops, sales, plans)
	require.NoError(w.t, err)
	webhook, err := events.Webhook(eventSecret)
	require.NoError(w.t, err)
	return eventWorker{ops, webhook}
}

// eventSales registers the handler of grants with the parameters P, and returns their route.
func eventSales[P any](ops *once.Client, types int, failure error, params func(id string) P) Route {
	id := func(p P) string {
		if p, ok := any(p).(eventGrant); ok {
			return p.Session
		}
		return any(p).(eventGrantWithPlan).Session
	}
	kind := once.NewKind[P, any](eventGrantKind, func(p P) once.ID { return once.ID{"session": id(p)} }).
		WithSubject(func(p P) (string, string) { return "session", id(p) })
	kind.Handle(ops, func(_ context.Context, op *once.Op, p P) (any, error) {
		op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
			_, err := tx.Exec(ctx, `INSERT INTO grants VALUES ($1, false)`, id(p))
			return err
		})
		return nil, nil
	})
	return RouteTo(kind, eventEpoch, func(o eventObject) (P, bool, error) { return params(o.ID), o.Paid, failure },
		eventSaleTypes[:types]...)
}

// copySubscription is the handler of the Sync route.
func (w *eventWorld) copySubscription(ctx context.Context, client *Client, op *once.Op, id string) error {
	object, _, err := client.requests.rawObject(ctx, rawRequest{name: "retrieve", path: "/v1/subscriptions/" + id})
	if err != nil {
		return err
	}
	task := eventTaskOf(ctx)
	task.read = true
	var read eventObject
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		var previous int
		err := tx.QueryRow(ctx, `
			INSERT INTO copies VALUES ($1, $2)
			ON CONFLICT (id) DO UPDATE SET version = $2
			RETURNING coalesce((SELECT version FROM copies WHERE id = $1), 0)`, id, read.Version).Scan(&previous)
		if previous > read.Version {
			task.violation = fmt.Errorf("the copy of %s moved back from %d to %d", id, previous, read.Version)
		}
		task.outdated = read.Version < w.objects[id].Version
		return err
	})
	return json.Unmarshal(object.JSON, &read)
}

// eventTask is a delivery, a fetch or a run. It has a goroutine, but only runs while the story waits for it.
type eventTask struct {
	until           string
	crash           bool
	resume, stopped chan struct{}

	pausedAt  string // empty once it has finished
	ended     once.Operation
	err       error
	violation error

	transactions                      int
	crashed, restored, read, outdated bool
}

type eventTaskKey struct{}

// eventTaskOf returns nil outside a task.
func eventTaskOf(ctx context.Context) *eventTask {
	task, _ := ctx.Value(eventTaskKey{}).(*eventTask)
	return task
}

func newEventTask(fn func(context.Context) (once.Operation, error)) *eventTask {
	task := &eventTask{resume: make(chan struct{}, 1), stopped: make(chan struct{})}
	go func() {
		defer close(task.stopped)
		<-task.resume
		task.ended, task.err = fn(context.WithValue(context.Background(), eventTaskKey{}, task))
	}()
	return task
}

// proceed lets the task run until it pauses or crashes at a point, or else finishes.
func (task *eventTask) proceed(until string, crash bool) {
	task.until, task.crash, task.pausedAt = until, crash, ""
	task.resume <- struct{}{}
	<-task.stopped
}

// eventPoint pauses or crashes the task of ctx, if the story says so.
func eventPoint(ctx context.Context, point string) error {
	task := eventTaskOf(ctx)
	switch {
	case task == nil || task.until == "" || !strings.HasSuffix(point, task.until):
	case task.crash:
		task.crashed = true
		return errCrash
	default:
		task.pausedAt = task.until
		task.stopped <- struct{}{}
		<-task.resume
	}
	return nil
}

// eventInTx is also where a run pauses after its read. A handler that paused could be left behind on a slow machine.
func eventInTx(ctx context.Context, pool *pgxpool.Pool, fn func(pgx.Tx) error) error {
	if task := eventTaskOf(ctx); task != nil {
		point := eventBeforeTx
		if task.read {
			point = eventRead
		}
		if err := eventPoint(ctx, point); err != nil {
			return err
		}
		task.transactions++
	}
	return pgx.BeginFunc(ctx, pool, fn)
}

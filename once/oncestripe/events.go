package oncestripe

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stripe/stripe-go/v76"

	"once"
	"once/internal/store"
)

// The intake turns Stripe's events into operations. See "The event protocol" in once/DESIGN.md.
//
// An event can arrive in two ways, each any number of times. Stripe delivers it to the webhook, and a background task
// fetches Stripe's event list. The fetch recovers events that were never delivered, or whose work a restore has erased.
// Both ways end in the same function:
//
//   - A delivery goes from Webhook.Receive (webhook.go) through Events.receive to Events.recordEvent.
//   - A fetch goes from Events.Fetch (events_fetch.go) through fetchRun.commit to Events.recordEvent.
//
// These are the intake's terms:
//   - A route (route.go) says what work some types of event call for. The work is an operation of the service, or a
//     sync (sync.go). A custom route, from Requests.Route, stores its work itself.
//   - A record (events_record.go) is an operation which says that a route has seen an event, so that a duplicate is
//     ignored. An event that cannot be routed gets a stuck record.
//   - A cursor (events_cursor.go) is the time up to which the list has been fetched, for one route and event type. A
//     new cursor begins at the route's start time, which is the argument since of RouteTo or Sync.
//   - A report (events_cursor.go) is an operation that brings a cursor's trouble to an operator's attention.
//
// Any change must keep three rules:
//   - A record commits together with its work, and only then is a delivery acknowledged. Otherwise a crash loses the
//     work.
//   - A cursor advances in the transaction that records the events which it passes. A restore then rewinds both, and
//     the next fetch redoes what was erased.
//   - The work's RunAt is no later than the first event about its object. The age of idempotency keys counts from
//     RunAt, so after a restore a later time would make an expired key look new.

// Events is the intake for Stripe's events, whether they are delivered or fetched. It is safe for concurrent use.
type Events struct {
	client *Client
	ops    *once.Client
	db     store.DB
	schema store.Schema
	scope  string // the installation and account under which cursors and syncs are stored
	routes []Route

	syncing sync.Map // see takeTurn

	eventReads, serviceReads, visitorReads readLimiter // see admitRead
}

// ReceiveEvents sets up the intake for Stripe's events. Call it before RunSweeper, with the same routes in every
// process that serves [Events.Webhook] or runs a sweeper. Without routes, events only wake the operations that wait for
// a payment or a refund.
//
// Each route records an event once, in the transaction that stores the event's work. A route gets only events of the
// Client's own mode (live or test) and account. It does not get an event whose object names another installation in its
// metadata.
//
// Stripe does not resend an event that was acknowledged, even if a restore has erased its record. One of the sweepers
// therefore also reads the event list every 20 minutes, so the API key must be allowed to read events. For each route
// and event type, a cursor stores how far the list has been read. A restore rewinds the cursors together with the
// records, so the erased events are read again.
//
// A new cursor begins at the route's start time (the argument since), or 30 days back if that is later. Changing the
// start time does not move an existing cursor. An earlier start time has no effect. A start time that is later than the
// cursor stops the cursor, and needs attention as [ReasonSinceTooLate].
//
// A new cursor that begins in the past would repeat whatever other code has done for the events since then.
// ReceiveEvents therefore checks each [RouteTo] route whose start time has passed: all of its event types must already
// have a cursor. If the check fails with a live key, ReceiveEvents returns an error and stores nothing. With a test
// key, it logs the error as a warning. [Config.AllowReadBack] turns the check off.
//
// ReceiveEvents makes no request to Stripe. It returns an error if a route is invalid or the database fails, and panics
// if ops already has a route of the same name.
func (c *Client) ReceiveEvents(ctx context.Context, ops *once.Client, routes ...Route) (*Events, error) {
	if err := cmp.Or(c.requests.checkAccount(), checkRoutes(routes), c.checkMode(routes)); err != nil {
		return nil, err
	}
	ev := &Events{
		client: c, ops: ops, db: dbOf(ops), schema: store.Schema(ops.Config().Schema),
		// The scope leaves out the API key and Config.ScanName, so that changing either does not lose the cursors.
		scope: c.Installation() + "/" + stripe.StringValue(c.requests.account), routes: slices.Clone(routes),
	}
	if len(routes) == 0 {
		return ev, nil
	}
	if err := ev.start(ctx); err != nil {
		return nil, fmt.Errorf("starting to receive Stripe events: %w", err)
	}
	for _, name := range ev.routeNames() {
		ev.records(name).Handle(ops, ev.run)
	}
	ops.Every(ev.taskName(), fetchInterval, ev.Fetch)
	return ev, nil
}

// start checks the routes' start times, and then stores the cursors that are missing.
//
// No cursor is stored until every route has passed, because a stored cursor outlasts a failed startup. A cursor from a
// mistaken start time in the future would stay there after the mistake was corrected. And checkReadBack accepts any
// route that has its cursors, so a refused route would pass at the next startup.
func (ev *Events) start(ctx context.Context) error {
	var now time.Time
	if err := ev.db.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now); err != nil {
		return err
	}
	for _, r := range ev.routes {
		if r.since.Sub(now) > 7*24*time.Hour {
			return fmt.Errorf("the start time (since) of the route %q is over a week away, so no event would be "+
				"fetched until %s; correct it", r.Name, r.since.Format(time.DateOnly))
		}
		if err := ev.checkReadBack(ctx, r, now); err != nil {
			return err
		}
	}
	if _, err := ev.checkCursors(ctx); !errors.Is(err, errCursorMoved) {
		return err
	}
	return nil
}

// checkReadBack returns an error if a new cursor would give r past events, which other code may have acted on already.
// With a test key, it only logs that error.
//
// Only startup checks this. If a running process finds a cursor missing, a restore has erased the cursor together with
// the route's work, so reading back is right.
func (ev *Events) checkReadBack(ctx context.Context, r Route, now time.Time) error {
	// A sync only rereads the current state, and the handler of Requests.Route must accept duplicates anyway.
	repeatable := r.sync != nil || r.custom != nil
	if repeatable || ev.client.config.AllowReadBack || !r.since.Before(now) {
		return nil
	}
	types, err := ev.typesWithoutCursor(ctx, r)
	if err != nil || len(types) == 0 {
		return err
	}
	refusal := fmt.Errorf("the route %q has no cursor for %s, and its start time (since), %s, has passed. It would "+
		"repeat whatever other code has done for the events in between. Route these types with a start time just "+
		"after this rollout, and keep the start time of any type that is already running. Or, for a new service or "+
		"after a restore, start once with oncestripe.Config.AllowReadBack",
		r.Name, strings.Join(types, ", "), r.since.UTC().Format(time.RFC3339))
	if ev.client.isLive() {
		return refusal
	}
	ev.ops.Config().Logger.WarnContext(ctx, "with a live key, ReceiveEvents would refuse to start", "error", refusal)
	return nil
}

func (ev *Events) routeNames() (names []string) {
	for _, r := range ev.routes {
		names = append(names, r.Name)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// routeFor returns the route with the given name and event type. During a rollout, only the newer release may have that
// route. The error is therefore a plain error, so that the record is retried, perhaps by another process.
func (ev *Events) routeFor(name, eventType string) (Route, error) {
	for _, r := range ev.routes {
		if r.Name == name && slices.Contains(r.types, eventType) {
			return r, nil
		}
	}
	return Route{}, fmt.Errorf("the route %q does not have the type %q", name, eventType)
}

// receive stores what a delivered event calls for. After a crash or an error, Stripe delivers it again.
func (ev *Events) receive(ctx context.Context, e event) error {
	if err := wakeFor(ctx, ev.ops, e); err != nil || !slices.Contains(ev.types(), e.Type) {
		return err
	}
	return ev.inTx(ctx, func(tx pgx.Tx) error {
		// Load the cursors in tx. Otherwise a restore could rewind them after we had read them, and the work would get
		// a RunAt that is too late.
		cursors, err := ev.loadCursors(ctx, ev.schema.On(tx))
		if err != nil {
			return err
		}
		for _, c := range cursors {
			if c.eventType != e.Type {
				continue
			}
			// This may not be the first event about its object. An earlier event's work may have sent requests, and
			// then been erased by a restore. If the new work's RunAt were this event's time, its idempotency keys would
			// look newer than they are. The restore has also rewound the cursors to before the erased event, so the
			// route's earliest cursor is a safe RunAt.
			if err := ev.recordEvent(ctx, tx, c.route, e, earliest(cursors, c.route.Name, e.Created)); err != nil {
				return err
			}
		}
		return ev.catchUp(ctx, tx, cursors)
	})
}

// inTx runs fn in a transaction. If the process freezes, PostgreSQL ends the transaction and so releases its locks.
//
// If fn fails on a lock, such as a cursor's, inTx rolls back and calls fn again, for up to a minute. Waiting inside the
// transaction would keep a connection from other work.
func (ev *Events) inTx(ctx context.Context, fn func(pgx.Tx) error) error {
	hooks := ev.ops.Config().Hooks
	_, err := store.RetryLocked(ctx, time.Minute, func() (none struct{}, _ error) {
		return none, hooks.InTx(ctx, ev.ops.Driver().Pool(), func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, `SET LOCAL idle_in_transaction_session_timeout = '15s'`); err != nil {
				return err
			}
			if err := fn(tx); err != nil || hooks.Fault == nil {
				return err
			}
			return hooks.Fault(ctx, "stripe-events.commit.before")
		})
	})
	return err
}

// event is one of Stripe's events (https://docs.stripe.com/api/events/object).
type event struct {
	ID, Type string
	Created  time.Time
	Live     bool
	Account  string          // the connected account, or empty for your own
	Object   json.RawMessage // data.object
	JSON     json.RawMessage // the whole event
}

// decodeEvent decodes an event's JSON. It leaves a field empty if the field is missing or has an unexpected type. That
// happens with Stripe's thin events, which carry no object.
func decodeEvent(body []byte) event {
	var fields struct {
		ID       string `json:"id"`
		Type     string `json:"type"`
		Created  uint32 `json:"created"`
		Livemode bool   `json:"livemode"`
		Account  string `json:"account"`
		Data     struct {
			Object json.RawMessage `json:"object"`
		} `json:"data"`
	}
	_ = json.Unmarshal(body, &fields)
	return event{
		ID: store.CleanText(fields.ID), Type: fields.Type, Created: time.Unix(int64(fields.Created), 0).UTC(),
		Live: fields.Livemode, Account: fields.Account, Object: fields.Data.Object, JSON: body,
	}
}

// decodeFetched decodes an event that was read from the API. Unlike a delivery, such an event does not name its
// account, so decodeFetched fills in the client's account.
func (ev *Events) decodeFetched(body []byte) event {
	e := decodeEvent(body)
	e.Account = stripe.StringValue(ev.client.requests.account)
	return e
}

// owns reports whether e concerns the client's mode, account and installation. A valid signature does not show that. A
// live Connect endpoint also gets test-mode events (https://docs.stripe.com/connect/webhooks), so a test card could buy
// real goods. And a connected account can create an object with any metadata, which could pass for our own.
func (c *Client) owns(e event) bool {
	type holder struct {
		Metadata map[string]string `json:"metadata"`
	}
	var object struct {
		holder
		// An invoice has its subscription's metadata here, and under parent from API version 2025-03-31.
		Subscription holder `json:"subscription_details"`
		Parent       struct {
			Subscription holder `json:"subscription_details"`
		} `json:"parent"`
	}
	_ = json.Unmarshal(e.Object, &object)

	ours := c.Installation()
	for _, h := range []holder{object.holder, object.Subscription, object.Parent.Subscription} {
		// counts says whether the metadata key "installation" really names an installation. A service with
		// NoInstallation may use that key for something else. For such a service, we trust the key only on objects that
		// this library has created, which have a reference or a generation.
		counts := ours != "" || h.Metadata[MetadataReference] != "" || h.Metadata[MetadataGeneration] != ""
		if theirs := h.Metadata[MetadataInstallation]; counts && theirs != "" && theirs != ours {
			return false
		}
	}
	return e.Live == c.isLive() && e.Account == stripe.StringValue(c.requests.account)
}

func (c *Client) secretKey() string { return c.requests.api.Events.Key }

func (c *Client) isLive() bool { return strings.Contains(c.secretKey(), "_live_") }

// checkMode returns an error if the API key does not show whether it is live or for tests, which Client.owns must know.
// Custom routes get the events of both modes, so they accept any key.
func (c *Client) checkMode(routes []Route) error {
	known := c.isLive() || strings.Contains(c.secretKey(), "_test_")
	if !known && slices.ContainsFunc(routes, func(r Route) bool { return r.custom == nil }) {
		return errors.New("routes need a live or a test API key, such as sk_live_… or rk_test_…; pass one to New")
	}
	return nil
}

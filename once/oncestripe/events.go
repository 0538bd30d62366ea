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

// Events is the intake for Stripe's events, whether they are delivered or fetched. It is safe for concurrent use.
type Events struct {
	client *Client
	ops    *once.Client
	db     store.DB
	schema store.Schema
	scope  string // of the cursors and syncs
	routes []Route

	syncing sync.Map // see takeTurn

	eventReads, serviceReads, visitorReads readLimiter // see admitRead
}

// ReceiveEvents sets up the intake for Stripe's events. Call it before RunSweeper, with the same routes in every
// process that serves [Events.Webhook] or runs a sweeper. Without routes, events only wake the operations that wait for
// a payment or a refund.
//
// Each route records an event once, in the transaction that stores its work. It does not get the events of the other
// mode, of another account than the Client's, or of objects whose metadata names another installation.
//
// Stripe does not resend an event that was acknowledged, even if a restore has erased its record. One of the sweepers
// therefore also reads the event list every 20 minutes, so the API key must be allowed to read events. It reads from a
// cursor for each route and type, which a restore rewinds together with the records.
//
// A new cursor starts at the route's since, or 30 days back if that is later. After that, since never moves it: an
// earlier one has no effect, and one that is later than the cursor needs attention as [ReasonSinceTooLate].
//
// A new cursor that starts in the past would repeat whatever other code has done for those events. With a live key,
// ReceiveEvents therefore returns an error, and stores nothing, if a type of a [RouteTo] route has no cursor and the
// route's since has passed. With a test key it logs that error as a warning. [Config.AllowReadBack] turns both off.
//
// ReceiveEvents makes no request to Stripe. It returns an error if a route is invalid or the database fails, and panics
// if ops already has a route of the same name.
func (c *Client) ReceiveEvents(ctx context.Context, ops *once.Client, routes ...Route) (*Events, error) {
	if err := cmp.Or(c.requests.checkAccount(), checkRoutes(routes), c.checkMode(routes)); err != nil {
		return nil, err
	}
	ev := &Events{
		client: c, ops: ops, db: dbOf(ops), schema: store.Schema(ops.Config().Schema),
		// Unlike the scan's scope, this depends on neither the API key nor ScanName, so that cursors outlive them.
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

// start stores the cursors that are missing. It checks every since first, because nothing rewinds a cursor, and because
// the next start would accept a cursor that a refused one had left behind.
func (ev *Events) start(ctx context.Context) error {
	var now time.Time
	if err := ev.db.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now); err != nil {
		return err
	}
	for _, r := range ev.routes {
		if r.since.Sub(now) > 7*24*time.Hour {
			return fmt.Errorf("the since of the route %q is over a week away, so no event would be fetched until %s; "+
				"correct it", r.Name, r.since.Format(time.DateOnly))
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
	refusal := fmt.Errorf("the route %q has no cursor for %s, and its since, %s, has passed, so it would repeat "+
		"whatever other code has done for the events in between. Route these types with a since just after this "+
		"rollout, and keep the since of any type that is already running. Or, for a new service or after a restore, "+
		"start once with oncestripe.Config.AllowReadBack",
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

// routeFor returns the route that has a name and a type. During a rollout, only a newer process may have it.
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
		cursors, err := ev.loadCursors(ctx, ev.schema.On(tx)) // in tx, so that no restore can come in between
		if err != nil {
			return err
		}
		for _, c := range cursors {
			if c.eventType != e.Type {
				continue
			}
			// A restore may have erased the work of an earlier event for the object, which is then yet to be fetched.
			if err := ev.recordEvent(ctx, tx, c.route, e, earliest(cursors, c.route.Name, e.Created)); err != nil {
				return err
			}
		}
		return ev.catchUp(ctx, tx, cursors)
	})
}

// inTx runs fn in a transaction, which PostgreSQL ends if the process freezes. It waits for a locked cursor outside the
// transaction, because the fetch that holds the lock may need the connection.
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

// decodeEvent leaves a field empty if it is missing or has another type, as in a thin event.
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

// decodeFetched decodes an event from the API, which does not name the account that it was read from.
func (ev *Events) decodeFetched(body []byte) event {
	e := decodeEvent(body)
	e.Account = stripe.StringValue(ev.client.requests.account)
	return e
}

// owns reports whether e concerns the client's mode, account and installation. A live Connect endpoint also gets
// test-mode events (https://docs.stripe.com/connect/webhooks), and a connected account writes its own objects. Either
// could otherwise claim your credits.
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
		// A service without an installation may use that key for something else, except on the library's objects.
		counts := ours != "" || h.Metadata[MetadataReference] != "" || h.Metadata[MetadataGeneration] != ""
		if theirs := h.Metadata[MetadataInstallation]; counts && theirs != "" && theirs != ours {
			return false
		}
	}
	return e.Live == c.isLive() && e.Account == stripe.StringValue(c.requests.account)
}

func (c *Client) secretKey() string { return c.requests.api.Events.Key }

func (c *Client) isLive() bool { return strings.Contains(c.secretKey(), "_live_") }

// checkMode returns an error if owns would have to guess the mode.
func (c *Client) checkMode(routes []Route) error {
	known := c.isLive() || strings.Contains(c.secretKey(), "_test_")
	if !known && slices.ContainsFunc(routes, func(r Route) bool { return r.custom == nil }) {
		return errors.New("routes need a live or a test API key, such as sk_live_… or rk_test_…; pass one to New")
	}
	return nil
}

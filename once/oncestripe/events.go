package oncestripe

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/stripe/stripe-go/v76"

	"once"
	"once/internal/store"
)

// Route says what to do with some types of event. Get one from [RouteTo], unless the work is harmless to repeat.
type Route struct {
	// Name identifies the route's position in the event list. A new name, or a new type, starts at the present. Two
	// Stripe accounts that share a database need different names.
	Name string
	// Types are event types, such as "invoice.paid", without wildcards.
	Types []string
	// Since, if set, is the time of the first event to fetch, instead of the route's first start. Changing it moves the
	// position there, forward or back. If other webhook code has done the route's work, as during a rolling deployment
	// or a rollback, choose a time after that has stopped.
	Since time.Time
	// Handle stores the work that an event calls for. It gets each event at least once and usually twice, in any order,
	// including those of connected accounts and other installations. If it returns an error, it gets the event again.
	// once.MarkStuck makes the event need attention.
	Handle func(ctx context.Context, e Event) error

	operation func(e Event) (*eventOperation, error) // replaces Handle; nil if e calls for nothing
}

// Event is one of Stripe's events (https://docs.stripe.com/api/events/object).
type Event struct {
	ID      string
	Type    string
	Created time.Time
	Account string          // the connected account, or empty for your own
	Object  json.RawMessage // data.object, in the API version of the endpoint or, if Fetched, of the account
	JSON    json.RawMessage // the whole event
	Fetched bool            // it was read from the API, not delivered

	inOrder bool // every earlier event has been routed or set aside
}

// RouteTo returns a route that enqueues an operation for the object of each event of the given types.
//
// It decodes the object into a T: a struct of your own with the fields that you read, or a type from any version of
// stripe-go. params returns the operation's parameters, which are all that is stored, or false if the object calls for
// nothing yet, such as a Checkout Session that is not paid. Put the object's ID in the kind's identity. params does not
// see the event, because Stripe sends several for one object. The operation's RunAt is the event's time.
//
// An event is delivered in the endpoint's API version, and fetched in the account's. Keep those the same, or read only
// fields that are the same in both.
//
// After a restore, a later event for the object can arrive before the first is fetched again. While fetching is over an
// hour behind, a delivery therefore reads one page of earlier events for its RunAt, and is left to the fetch if that
// fails or is not enough. RunAt can still be an hour late, which is safe for a once.Step whose KeyLifetime is six hours
// or more. If the API key may not read events, RunAt is the time of the last fetch.
//
// Keep the kind's finished operations for as long as their objects can have events, and for at least 30 days.
//
// If the object cannot be decoded, params returns an error, or the operation exists with other parameters, the event
// needs attention as [ReasonUnroutedEvent]. Events of another account than the Client's are ignored, as are objects
// whose metadata names another Config.Installation.
func RouteTo[T, P, R any](
	kind once.Kind[P, R], params func(object T) (p P, ok bool, err error), types ...string,
) Route {
	return Route{Name: kind.Name(), Types: types, operation: func(e Event) (_ *eventOperation, err error) {
		defer recoverRoute(&err)
		var object T
		if !strings.HasPrefix(string(e.Object), "{") {
			return nil, once.MarkStuck(errors.New("the event has no data.object"))
		}
		if err := json.Unmarshal(e.Object, &object); err != nil {
			return nil, once.MarkStuck(fmt.Errorf("decoding the object: %w", err))
		}
		p, ok, err := params(object)
		if err != nil {
			return nil, once.MarkStuck(err)
		}
		if !ok {
			return nil, nil
		}
		key, err := kind.Request(p, nil).Key()
		if err != nil {
			return nil, once.MarkStuck(err)
		}
		return &eventOperation{key, p, func(ctx context.Context, ops *once.Client, o *once.Options) (once.Key, error) {
			return kind.Enqueue(ctx, ops, p, o)
		}}, nil
	}}
}

// Events passes Stripe's events to routes. It is safe for concurrent use.
type Events struct {
	client *Client
	ops    *once.Client
	routes []Route
	scope  string   // of the cursors
	starts []cursor // one for each route and type, for a database that has none
}

// ReceiveEvents sets up routes for Stripe's events. Call it before RunSweeper, in every process that serves
// [Events.Webhook] or runs a sweeper.
//
// Stripe does not resend an event that was acknowledged, even if a restore has erased its operation. One of the
// sweepers therefore also reads the event list every 20 minutes, from a cursor that a restore rewinds. The API key must
// be allowed to read events. If that fails for hours, an operation needs attention. Stripe keeps events for 30 days, so
// a longer gap does too, as [ReasonEventsExpired]. Only the Client's own account is read.
//
// On a route's first start, ReceiveEvents asks Stripe where the list ends, so that earlier events are never fetched. It
// returns an error if that fails, or if a route is invalid. It panics if ops already has a route of the same name.
func (c *Client) ReceiveEvents(ctx context.Context, ops *once.Client, routes ...Route) (*Events, error) {
	// Unlike the scan's scope, this depends on neither the API key nor ScanName: a new cursor would skip events.
	scope := c.config.Installation + "/" + stripe.StringValue(c.requests.account)
	ev := &Events{client: c, ops: ops, routes: slices.Clone(routes), scope: scope}
	if err := cmp.Or(c.requests.checkAccount(), checkRoutes(routes)); err != nil {
		return nil, err
	}
	if err := ev.start(ctx); err != nil {
		return nil, fmt.Errorf("starting to receive Stripe events: %w", err)
	}
	for i, r := range routes {
		if slices.IndexFunc(routes, func(other Route) bool { return other.Name == r.Name }) == i {
			ev.retries(r.Name).Handle(ops, ev.retry)
		}
	}
	ops.Every(ev.taskName(), fetchInterval, ev.fetchInBackground)
	return ev, nil
}

var eventType = regexp.MustCompile(`^[a-z0-9_]+(\.[a-z0-9_]+)+$`)

func checkRoutes(routes []Route) error {
	if len(routes) == 0 {
		return errors.New("ReceiveEvents needs a route; to only wake operations, use Webhook")
	}
	seen := map[[2]string]bool{}
	for _, r := range routes {
		if r.Name == "" || len(r.Types) == 0 || (r.Handle == nil) == (r.operation == nil) {
			return fmt.Errorf("the route %q needs a name, event types, and either RouteTo or Handle", r.Name)
		}
		for _, t := range r.Types {
			if !eventType.MatchString(t) || seen[[2]string{r.Name, t}] {
				return fmt.Errorf("in the route %q, %q is repeated or is not an event type, such as invoice.paid",
					r.Name, t)
			}
			seen[[2]string{r.Name, t}] = true
		}
	}
	return nil
}

// Webhook is like the function [Webhook], but also routes each event before it acknowledges that. Subscribe the
// endpoint to the routes' types.
func (ev *Events) Webhook(secrets ...string) http.Handler {
	return webhookHandler(ev.ops, secrets, func(ctx context.Context, e Event) error {
		errs := []error{wakeFor(ctx, ev.ops, e)}
		for _, r := range ev.routes {
			err := ev.route(ctx, r, e)
			if _, stuck := errors.AsType[*once.StuckError](err); stuck {
				err = ev.setAside(ctx, r, e, err)
			}
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
}

// route passes e to r, if it is one of its events.
func (ev *Events) route(ctx context.Context, r Route, e Event) (err error) {
	defer recoverRoute(&err)
	switch {
	case !slices.Contains(r.Types, e.Type):
		return nil
	case r.operation == nil:
		return r.Handle(ctx, e)
	case ev.isForeign(e):
		return nil
	}
	return ev.enqueue(ctx, r, e)
}

// recoverRoute, when deferred, turns a panic into an error that needs attention.
func recoverRoute(err *error) {
	if cause := recover(); cause != nil {
		*err = once.MarkStuck(fmt.Errorf("the route panicked: %v", cause))
	}
}

// isForeign reports whether e concerns another account or installation. A connected account writes its own objects, so
// it could otherwise claim your credits.
func (ev *Events) isForeign(e Event) bool {
	ours, metadata := ev.client.config.Installation, decodeObject(e.Object).metadata
	theirs := metadata[MetadataInstallation]
	if ours == "" && metadata[MetadataReference] == "" && metadata[MetadataGeneration] == "" {
		theirs = "" // the service may use that key for something else
	}
	return e.Account != stripe.StringValue(ev.client.requests.account) || theirs != "" && theirs != ours
}

// decodeEvent leaves a field empty if it is missing or has another type, as in a thin event.
func decodeEvent(body []byte) Event {
	var fields struct {
		ID      string `json:"id"`
		Type    string `json:"type"`
		Created uint32 `json:"created"`
		Account string `json:"account"`
		Data    struct {
			Object json.RawMessage `json:"object"`
		} `json:"data"`
	}
	_ = json.Unmarshal(body, &fields)
	return Event{
		ID: store.CleanText(fields.ID), Type: fields.Type, Created: time.Unix(int64(fields.Created), 0).UTC(),
		Account: store.CleanText(fields.Account), Object: fields.Data.Object, JSON: body,
	}
}

package oncestripe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
)

// A route says what work an event calls for. events.go has an overview of the intake, which applies the routes. See
// also "The event protocol" in once/DESIGN.md.

// Route says what to do with some types of event. Get one from [RouteTo] or [Sync].
type Route struct {
	// Name is the name under which the library stores which events the route has seen, and how far it has fetched. A
	// renamed route therefore begins again at its start time. Routes may share a name if they have different event
	// types.
	Name string

	since time.Time
	types []string
	plan  func(object json.RawMessage) (work, error)

	sync   SyncFunc                                                // set only by Sync
	custom func(ctx context.Context, tx pgx.Tx, body []byte) error // set only by Requests.Route, instead of plan
}

// work is what an event calls for: an operation, a sync, or nothing.
type work struct {
	operation *once.Request
	params    json.RawMessage // the operation's parameters
	subject   string          // the subject to sync
}

// RouteTo returns a route for something that happens once, such as a paid Checkout Session, a paid invoice or a refund.
// It enqueues an operation for the object of each event of the given types, such as "invoice.paid". The route has the
// kind's name.
//
// The argument since is the route's start time: events from then on are fetched, in case they were not delivered.
// Choose a time just after the rollout that adds the route, write it as a constant, and keep it. If a new route's start
// time has already passed, [Client.ReceiveEvents] refuses the route, but only with a live key. With a test key it logs
// a warning.
//
// The function params gets the event's object as a T: a struct of your own with the fields that you read, or a type
// from any version of stripe-go. It returns the operation's parameters, or false if the object calls for nothing, such
// as a session that is not paid yet. It must do no I/O. If it returns an error, the event is stuck as
// [ReasonUnroutedEvent].
//
// Stripe sends several events about one object, which is why params does not see the event itself. Put the object's ID
// in the kind's identity and keep the kind's finished operations, so that all of those events find the same operation.
//
// An event is delivered in the endpoint's API version, and fetched in the account's. Keep the two versions the same, or
// read only fields that are the same in both.
//
// The operation's RunAt is no later than the object's first event, even after a restore. It can be earlier, by as much
// as the fetch is behind: normally up to 30 minutes. [once.Call] counts a key's age from RunAt, so each [once.Step] of
// the kind needs a Lookup, or keys that last at least an hour. Otherwise it can be stuck as [once.ReasonKeyExpired]
// before its first request.
func RouteTo[T, P, R any](
	kind once.Kind[P, R], since time.Time, params func(object T) (p P, ok bool, err error), types ...string,
) Route {
	return Route{Name: kind.Name(), since: since, types: types, plan: decoding(func(object T) (work, error) {
		p, ok, err := params(object)
		if err != nil || !ok {
			return work{}, err
		}
		request := kind.Request(p, &once.Options{Source: eventSource})
		encoded, _ := store.Marshal(p) // request.Key reports any encoding error
		_, err = request.Key()
		return work{operation: &request, params: encoded}, err
	})}
}

// decoding returns a plan that decodes the object for fn, and turns a panic into an error.
func decoding[T any](fn func(T) (work, error)) func(json.RawMessage) (work, error) {
	return func(data json.RawMessage) (_ work, err error) {
		defer func() {
			if cause := recover(); cause != nil {
				err = fmt.Errorf("the route panicked: %v", cause)
			}
		}()
		var object T
		if !strings.HasPrefix(string(data), "{") {
			return work{}, errors.New("the event has no data.object")
		}
		if err := json.Unmarshal(data, &object); err != nil {
			return work{}, fmt.Errorf("decoding the object: %w", err)
		}
		return fn(object)
	}
}

// Route returns a route that passes each event's JSON to the function handle, at least once and whatever the event's
// mode, account or installation. The function must store the event's work itself, in tx. The library records only
// failures: once.MarkStuck makes the event need attention, and any other error is retried.
//
// tx is a savepoint, which the library rolls back if handle fails. A fetch saves its progress in the same transaction,
// so an event whose work a restore has erased is fetched again. The function should be quick and must not use the pool:
// simultaneous events could hold every connection while each waits for another. Its locks last until the
// fetch commits, after about 100 events. A panic counts as once.MarkStuck, and so does COMMIT or ROLLBACK as SQL, which
// is refused as in once.Op.OnCommit.
func (Requests) Route(
	name string, since time.Time, handle func(ctx context.Context, tx pgx.Tx, event []byte) error, types ...string,
) Route {
	return Route{Name: name, since: since, types: types, custom: handle}
}

var (
	eventType     = regexp.MustCompile(`^[a-z0-9_]+(\.[a-z0-9_]+)+$`)
	thinEventType = regexp.MustCompile(`^v\d+\.`)
)

func checkRoutes(routes []Route) error {
	seen, handlers := map[[2]string]bool{}, map[string]uintptr{}
	for _, r := range routes {
		if r.Name == "" || len(r.types) == 0 {
			return fmt.Errorf("the route %q needs a name and event types; get it from RouteTo or Sync", r.Name)
		}
		if r.since.Unix() <= 0 {
			return fmt.Errorf("the route %q needs a since argument: a fixed time just after its first rollout", r.Name)
		}
		// Sync routes that share a name must have the same handler. Their events share reads, and every read calls the
		// first route's handler, so a different handler would be silently ignored.
		handler := reflect.ValueOf(r.sync).Pointer()
		if other, shared := handlers[r.Name]; shared && other != handler {
			return fmt.Errorf("the routes named %q have different handlers; pass the same one, or rename one", r.Name)
		}
		handlers[r.Name] = handler

		for _, t := range r.types {
			switch {
			case thinEventType.MatchString(t):
				return fmt.Errorf("in the route %q, %q is a thin event, which has no object; "+
					"use a snapshot event, such as invoice.paid", r.Name, t)
			case !eventType.MatchString(t), seen[[2]string{r.Name, t}]:
				return fmt.Errorf("in the route %q, %q is repeated or is not an event type, such as invoice.paid",
					r.Name, t)
			}
			seen[[2]string{r.Name, t}] = true
		}
	}
	return nil
}

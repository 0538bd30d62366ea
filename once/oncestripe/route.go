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

	"once"
	"once/internal/store"
)

// Route says what to do with some types of event. Get one from [RouteTo] or [Sync].
type Route struct {
	// Name identifies the route's cursors and its records of events, so a route that is renamed starts again from its
	// since. Routes may share a name if they have different types.
	Name string

	since time.Time
	types []string
	plan  func(object json.RawMessage) (work, error)

	sync   SyncFunc                                     // only from Sync
	custom func(ctx context.Context, body []byte) error // only from Requests.Route; replaces plan
}

// work is what an event calls for: an operation, a sync, or nothing.
type work struct {
	operation *once.Request
	params    json.RawMessage // of operation
	subject   string
}

// RouteTo returns a route for something that happens once, such as a paid Checkout Session, a paid invoice or a refund.
// It enqueues an operation for the object of each event of the given types, such as "invoice.paid". The route has the
// kind's name.
//
// since is the fixed time from which events that were not delivered are fetched. Choose a time just after the rollout
// that adds the route, write it as a constant, and keep it. [Client.ReceiveEvents] explains its effect, and refuses a
// new route whose since has passed.
//
// params gets the object as a T: a struct of your own with the fields that you read, or a type from any version of
// stripe-go. It returns the operation's parameters, or false if the object calls for nothing, such as a session that is
// not paid yet. Put the object's ID in the kind's identity, and keep its finished operations. params does not see the
// event, because Stripe sends several for one object. It must do no I/O. If it returns an error, the event is stuck as
// [ReasonUnroutedEvent].
//
// An event is delivered in the endpoint's API version, and fetched in the account's. Keep those the same, or read only
// fields that are the same in both.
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
		encoded, _ := store.Marshal(p) // the request has any error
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

// Route returns a route that passes each event's JSON to handle, at least once and whatever its mode, account or
// installation. handle stores the work itself, in the client's database, and the library records only its failures:
// once.MarkStuck makes the event need attention, and any other error is retried.
//
// The transaction that advances the cursors stays open meanwhile, so that a restore ends it. handle therefore needs a
// second connection.
func (Requests) Route(
	name string, since time.Time, handle func(ctx context.Context, event []byte) error, types ...string,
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
			return fmt.Errorf("the route %q needs a since: a fixed time just after its first rollout", r.Name)
		}
		// One read stands for every event of its subject, whichever route has taken that.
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

package oncestripe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"once"
	"once/internal/store"
)

const (
	eventSource = "stripe_event"

	// maxCursorLag is how far an event may be ahead of the fetch, and still give its operation's RunAt. It is twice the
	// lag of a fetch that keeps up.
	maxCursorLag = time.Hour
	// lookBackTimeout limits the requests that delay a delivery's acknowledgment.
	lookBackTimeout = 5 * time.Second
)

// eventOperation is the operation that an event calls for.
type eventOperation struct {
	key     once.Key
	params  any
	enqueue func(context.Context, *once.Client, *once.Options) (once.Key, error)
}

// enqueue enqueues the operation, if any, that a route of RouteTo has for e.
func (ev *Events) enqueue(ctx context.Context, r Route, e Event) error {
	o, err := r.operation(e)
	if o == nil {
		return err
	}
	runAt := e.Created
	switch exists := ev.isEnqueued(ctx, o); {
	case exists && e.Fetched:
		return nil // enqueueing it would count a replay for every event
	case !exists && !e.inOrder:
		if runAt, err = ev.firstEventTime(ctx, r.Name, o.key, e); err != nil {
			return err
		}
	}
	_, err = o.enqueue(ctx, ev.ops, &once.Options{RunAt: runAt, Source: eventSource})
	if errors.Is(err, once.ErrFingerprint) {
		return once.MarkStuck(err)
	}
	return err
}

func (ev *Events) isEnqueued(ctx context.Context, o *eventOperation) bool {
	op, err := ev.ops.Get(ctx, o.key)
	encoded, _ := store.Marshal(o.params)
	fingerprint, _ := store.Fingerprint(encoded)
	return err == nil && op.Fingerprint == fingerprint
}

// firstEventTime returns the RunAt for an operation that e calls for and that does not exist.
//
// A restore may have erased the operation of an earlier event, together with the age of its idempotency keys. That
// event is then still ahead of the route's cursors, which the restore has rewound too. If the events in between cannot
// be read, the cursors give a time that is too early, which can stop a step for an operator but never repeat it.
func (ev *Events) firstEventTime(ctx context.Context, route string, key once.Key, e Event) (time.Time, error) {
	from, err := ev.position(ctx, route)
	if err != nil {
		return time.Time{}, fmt.Errorf("reading the cursors of the route %q: %w", route, err)
	}
	if e.Created.Sub(from) <= maxCursorLag {
		return e.Created, nil
	}

	ctx, cancel := context.WithTimeout(ctx, lookBackTimeout)
	defer cancel()
	events, complete, err := ev.list(ctx, from.Unix(), e.Created.Unix())
	if err != nil || !complete {
		return from, nil
	}
	for _, earlier := range slices.Backward(events) {
		r, isRouted := ev.routeFor(route, earlier.Type)
		if !isRouted || r.operation == nil || ev.isForeign(earlier) {
			continue
		}
		if o, _ := r.operation(earlier); o != nil && o.key == key {
			return earlier.Created, nil
		}
	}
	return e.Created, nil
}

// routeFor returns the route that has a name and an event type. Several can share the name.
func (ev *Events) routeFor(name, eventType string) (Route, bool) {
	for _, r := range ev.routes {
		if r.Name == name && slices.Contains(r.Types, eventType) {
			return r, true
		}
	}
	return Route{}, false
}

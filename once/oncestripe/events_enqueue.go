package oncestripe

import (
	"context"
	"errors"
	"fmt"
	"net/http"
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
	// lookBackTimeout limits the request that delays a delivery's acknowledgment.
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
	if !ev.isEnqueued(ctx, o) {
		if runAt, err = ev.firstEventTime(ctx, r.Name, o.key, e); err != nil {
			return fmt.Errorf("looking for events before %s: %w", e.ID, err)
		}
	} else if e.Fetched {
		return nil // enqueueing it would count a replay for every event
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
// event has then been set aside, or is still ahead of the route's cursors, which the restore has rewound too.
func (ev *Events) firstEventTime(ctx context.Context, route string, key once.Key, e Event) (time.Time, error) {
	first := e.Created
	if !e.inOrder {
		var err error
		if first, err = ev.lookBack(ctx, route, key, e.Created); err != nil {
			return first, err
		}
	}
	err := store.DBOf(ev.ops).QueryRow(ctx, `
		SELECT least($3::timestamptz, min((params ->> 'created')::timestamptz))
		FROM /* schema */operations
		WHERE kind || '' = $1 AND outcome IS NULL AND params ->> 'object' = $2`,
		ev.retries(route).Name(), objectID(e), first).Scan(&first)
	return first, err
}

// lookBack returns the time of the first event for an operation that is yet to be fetched, or else created. After an
// error, Stripe delivers the event again, and the fetch routes it too.
func (ev *Events) lookBack(ctx context.Context, route string, key once.Key, created time.Time) (time.Time, error) {
	from, err := ev.position(ctx, route)
	until := created.Add(-maxCursorLag)
	if err != nil || !from.Before(until) {
		return created, err
	}

	ctx, cancel := context.WithTimeout(ctx, lookBackTimeout)
	defer cancel()
	events, next, err := ev.listPage(ctx, from.Unix(), until.Unix(), "")
	if e, ok := errors.AsType[*Error](err); ok && e.Status == http.StatusForbidden {
		// Fetching fails too, until an operator acts. A time that is too early can stop a step, but never repeat it.
		return from, nil
	}
	if err != nil {
		return created, err
	}
	if next != "" {
		return created, errors.New("too many are yet to be fetched")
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
	return created, nil
}

func objectID(e Event) string { return store.CleanText(decodeObject(e.Object).ID) }

// routeFor returns the route that has a name and an event type. Several can share the name.
func (ev *Events) routeFor(name, eventType string) (Route, bool) {
	for _, r := range ev.routes {
		if r.Name == name && slices.Contains(r.Types, eventType) {
			return r, true
		}
	}
	return Route{}, false
}

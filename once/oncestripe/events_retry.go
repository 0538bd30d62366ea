package oncestripe

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
)

// An event that a route cannot take becomes an operation, so that it needs attention and does not block the others.
// Only its ID, time and object's ID are stored. A retry reads it from Stripe again.

// EventRetryKind is the prefix of those operations' kinds. A colon and the route's name follow it.
const EventRetryKind = "stripe-event-retry"

// unrouted is an event that a route has not taken, or a cursor that has fallen behind.
type unrouted struct {
	Route       string    `json:"route"`
	Event       string    `json:"event,omitzero"`
	Account     string    `json:"account,omitzero"`
	Object      string    `json:"object,omitzero"` // with Created, for firstEventTime
	Created     time.Time `json:"created,omitzero"`
	StalledAt   time.Time `json:"stalled_at,omitzero"`   // fetching from this position has failed
	MissedSince time.Time `json:"missed_since,omitzero"` // Stripe has dropped the events at this position
}

// retries returns the kind for a route. Each has its own, so that only a process with that route runs them.
func (ev *Events) retries(route string) once.Kind[unrouted, any] {
	name := EventRetryKind + ":" + route
	if account := ev.client.requests.account; account != nil {
		name += "/" + *account
	}
	return once.NewKind[unrouted, any](name, func(u unrouted) once.ID {
		switch {
		case !u.StalledAt.IsZero():
			return once.ID{"stalledAt": u.StalledAt.Format(time.RFC3339)}
		case !u.MissedSince.IsZero():
			return once.ID{"missedSince": u.MissedSince.Format(time.RFC3339)}
		}
		return once.ID{"eventId": u.Event}
	})
}

// setAside enqueues a retry of an event for which r has returned cause.
func (ev *Events) setAside(ctx context.Context, r Route, e Event, cause error) error {
	ev.ops.Config().Logger.WarnContext(ctx, "routing a Stripe event failed",
		"event", e.ID, "route", r.Name, "error", Redact(cause.Error()))
	u := unrouted{Route: r.Name, Event: e.ID, Account: e.Account}
	if r.operation != nil {
		u.Object, u.Created = objectID(e), e.Created
	}
	_, err := ev.retries(r.Name).Enqueue(ctx, ev.ops, u, &once.Options{Source: eventSource})
	if errors.Is(err, once.ErrFingerprint) { // a connected account's own list does not name it
		return nil
	}
	return err
}

// maxStall is how far a cursor may fall behind before a failed fetch is more than a log entry.
const maxStall = 2 * time.Hour

// fetchInBackground hands a fetch that keeps failing to an operation, which needs attention if it fails too.
func (ev *Events) fetchInBackground(ctx context.Context) error {
	failure := ev.Fetch(ctx)
	if failure == nil || ctx.Err() != nil {
		return failure
	}
	var u unrouted
	err := store.DBOf(ev.ops).QueryRow(ctx, `
		SELECT route, to_timestamp(read_to)
		FROM /* schema */once_stripe_cursors
		WHERE scope = $1 AND route = $2 AND event_type = $3
			AND to_timestamp(read_to) < clock_timestamp() - $4::interval`,
		ev.scope, ev.routes[0].Name, ev.routes[0].Types[0], maxStall).Scan(&u.Route, &u.StalledAt)
	if u.StalledAt = u.StalledAt.UTC(); err == nil {
		_, err = ev.retries(u.Route).Enqueue(ctx, ev.ops, u, &once.Options{Source: eventSource})
	}
	if errors.Is(err, pgx.ErrNoRows) {
		return failure
	}
	return errors.Join(failure, err)
}

func (ev *Events) retry(ctx context.Context, op *once.Op, u unrouted) (any, error) {
	if op.CancelRequested {
		return nil, once.Cancel(errors.New("abandoned by an operator"))
	}
	if !u.StalledAt.IsZero() {
		return nil, ev.Fetch(ctx)
	}
	if !u.MissedSince.IsZero() {
		return nil, &once.StuckError{Reason: ReasonEventsExpired, Err: fmt.Errorf(
			"events have not been fetched since %s, and Stripe keeps them for only 30 days; compare your records for "+
				"the older ones with Stripe's, and then abandon this operation", u.MissedSince.Format(time.RFC3339))}
	}

	requests := ev.client.requests
	if u.Account != "" {
		requests = ev.client.Connected(u.Account).requests
	}
	object, err := track(ctx, op, func(ctx context.Context) (Object, once.CallInfo, error) {
		return requests.rawObject(ctx, rawRequest{name: "retrieve", path: "/v1/events/" + url.PathEscape(u.Event)})
	})
	if IsNotFound(err) {
		return nil, unroutedEvent(u, errors.New("the event is over 30 days old, or belongs to another account"))
	}
	if err != nil {
		return nil, Decide(op, err)
	}
	e := decodeEvent(object.JSON)
	e.Account, e.Fetched = u.Account, true
	r, isRouted := ev.routeFor(u.Route, e.Type)
	if !isRouted { // during a rollout, a newer process has it
		return nil, fmt.Errorf("the route %q does not have the type %q", u.Route, e.Type)
	}
	err = ev.route(ctx, r, e)
	if _, stuck := errors.AsType[*once.StuckError](err); stuck {
		return nil, unroutedEvent(u, err)
	}
	return nil, err
}

func unroutedEvent(u unrouted, cause error) error {
	return &once.StuckError{Reason: ReasonUnroutedEvent, Err: fmt.Errorf(
		"routing %s: %s; fix the route and retry, or else do its work yourself and abandon this operation",
		u.Event, Redact(cause.Error()))}
}

package oncestripe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
)

// See "Sync" in once/DESIGN.md, and events.go for the intake that stores a record for each event. This file runs the
// records of Sync routes. A read is one call of the route's handler. It serves every record of its subject that was
// stored before it began, and those records finish without a read of their own.
//
// sync_request.go asks for reads without an event, and sync_limit.go limits the rate of reads.

// SyncFunc reads a subject's current state from Stripe, with your own SDK, and writes it in op.OnCommit or
// oncesql.OnCommit. Its error is treated like the error of any other handler.
//
// It may run any number of times for one change, and would repeat an effect. once.Call and the methods of [Client]
// therefore refuse its op. For an effect, such as an email, enqueue an operation in OnCommit.
type SyncFunc func(ctx context.Context, op *once.Op, subject string) error

// Sync returns a route that keeps a copy of state that changes, such as a subscription's status or plan. Events arrive
// in any order, so the handler never sees one. An event only names a subject, such as a customer's ID, and the handler
// reads the subject from Stripe again.
//
// A read commits only if no other read of its subject has committed since it began, and otherwise runs again. The copy
// therefore never moves backward. One read serves every event that was recorded before it began.
//
// The function subject returns the subject of an event's object, or "" if the object calls for nothing. In other
// respects it follows the rules for the function params of [RouteTo]. The arguments since and types are also as in
// RouteTo, except that a start time in the past is allowed.
//
// Reads are ordered only within one route name and subject, so all routes that write the same copy must agree on both.
// Routes that share a name use the first route's handler.
//
// To read a subject without an event, call [Events.RequestSyncTx] or [Events.SyncAndWait]. Calling the handler in any
// other way bypasses the ordering of reads.
func Sync[T any](
	name string, since time.Time, subject func(object T) (string, error), handler SyncFunc, types ...string,
) Route {
	if handler == nil {
		panic(fmt.Sprintf("oncestripe: the route %q needs a handler", name))
	}
	return Route{Name: name, since: since, types: types, sync: handler, plan: decoding(func(object T) (work, error) {
		s, err := subject(object)
		return work{subject: s}, cmp.Or(err, checkSubject(s))
	})}
}

func checkSubject(subject string) error {
	if subject != store.CleanText(subject) {
		return errors.New("the subject has control characters or over 500 characters; use an ID")
	}
	return nil
}

const reasonSyncing once.Reason = "syncing" // another run is reading the subject, or has just committed its read

// syncHandler returns the handler of the Sync route with the given name, or nil if there is no such route.
func (ev *Events) syncHandler(name string) SyncFunc {
	for _, r := range ev.routes {
		if r.Name == name {
			return r.sync
		}
	}
	return nil
}

// sync is the run of a record that names a subject. It calls handler, unless a read that began after rec.Recorded has
// already committed.
func (ev *Events) sync(ctx context.Context, op *once.Op, handler SyncFunc, rec record) error {
	if !ev.takeTurn(ctx, [2]string{rec.Route, rec.Subject}) {
		return &once.SnoozeError{After: time.Second, Reason: reasonSyncing}
	}
	previous, began, err := ev.lastRead(ctx, rec)
	if err != nil {
		return err
	}
	if previous != nil && rec.Recorded.Before(*previous) {
		return nil
	}
	done, err := ev.admitRead(ctx, op, rec, began)
	if err != nil {
		return err
	}
	defer done()

	// Commit only if no other read of the subject has committed since this read began. Otherwise a slow read could
	// overwrite newer state. Reads are identified by their start time, because a restore would reissue a counter.
	//
	// This statement is registered before the handler's changes, so they are made while it holds the row's lock.
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		tag, err := ev.schema.On(tx).Exec(ctx, `
			INSERT INTO /* schema */once_stripe_syncs AS s (scope, route, subject, read_at)
			VALUES ($1, $2, $3, $4)
			ON CONFLICT (scope, route, subject) DO UPDATE
			SET read_at = excluded.read_at
			WHERE s.read_at = $5`, ev.scope, rec.Route, rec.Subject, began, previous)
		if err == nil && tag.RowsAffected() == 0 {
			return &once.SnoozeError{Reason: reasonSyncing}
		}
		return err
	})
	return handler(store.WithoutEffects(ctx), op, rec.Subject)
}

// lastRead returns when the last committed read of rec's subject began, or nil if there has been none. It also returns
// the database's clock.
func (ev *Events) lastRead(ctx context.Context, rec record) (began *time.Time, now time.Time, _ error) {
	err := ev.db.QueryRow(ctx, `
		SELECT (
			SELECT read_at
			FROM /* schema */once_stripe_syncs
			WHERE scope = $1 AND route = $2 AND subject = $3
		), clock_timestamp()`, ev.scope, rec.Route, rec.Subject).Scan(&began, &now)
	if err != nil {
		return nil, now, fmt.Errorf("reading the last sync of %s: %w", rec.Subject, err)
	}
	return began, now, nil
}

// takeTurn reports whether a run may read a subject, given as the route's name and the subject's ID. It reports false
// while another run in this process has the subject's turn. A turn lasts until the run's context, ctx, is done, which
// is after the commit.
//
// Turns are not needed for safety. They save requests, because only one of several concurrent reads could commit.
func (ev *Events) takeTurn(ctx context.Context, subject [2]string) bool {
	other, taken := ev.syncing.LoadOrStore(subject, ctx)
	if taken && (other.(context.Context).Err() == nil || !ev.syncing.CompareAndSwap(subject, other, ctx)) {
		return false
	}
	context.AfterFunc(ctx, func() { ev.syncing.CompareAndDelete(subject, ctx) })
	return true
}

package oncestripe

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
)

// This file lets a service ask for a sync without an event. See "Requested syncs" in once/DESIGN.md.
//
// A request is stored like the record of an event, as an operation of the route's kind. Events.sync therefore orders
// its read with the reads for events, and Events.purge deletes it along with old records.

const requestSource = "sync_request" // labels a request on the timeline

// RequestSyncTx asks the [Sync] route with the given name to read each subject from Stripe again, once tx has
// committed. Use it for existing subscribers, for a customer whose ID tx has just stored, or to repair a copy after
// [ReasonEventsExpired]. For database/sql, use oncesql.RequestSync.
//
// The read begins after tx has committed, so the route's handler sees what tx has written. Every call makes new
// requests, which need attention if they keep failing. For anything that a visitor can repeat, use
// [Events.SyncAndWait] instead. Finished requests are deleted after 35 days.
//
// RequestSyncTx returns an error, and stores nothing, if there is no such route or a subject is empty or invalid.
func (ev *Events) RequestSyncTx(ctx context.Context, tx pgx.Tx, route string, subjects ...string) error {
	requests := make([]once.Request, len(subjects))
	for i, subject := range subjects {
		rec, err := ev.newRequest(route, subject)
		if err != nil {
			return err
		}
		requests[i] = ev.records(route).Request(rec, &once.Options{Source: requestSource})
	}
	results, err := ev.ops.EnqueueManyTx(ctx, tx, requests...)
	for _, result := range results {
		err = cmp.Or(err, result.Err)
	}
	return err
}

// newRequest returns the record of a new request. Unlike an effect, a read is harmless to repeat, so its identity is
// random. With a derived identity, a later request could find a finished operation and read nothing.
func (ev *Events) newRequest(route, subject string) (record, error) {
	err := checkSubject(subject)
	switch {
	case ev.syncHandler(route) == nil:
		err = errors.New("ReceiveEvents was given no Sync route of that name")
	case subject == "":
		err = errors.New("the subject is empty; pass an ID, such as a customer's")
	}
	if err != nil {
		return record{}, fmt.Errorf("requesting a sync from the route %q: %w", route, err)
	}
	return record{Route: route, Subject: subject, Request: rand.Text()}, nil
}

// firstClaimName names the checkpoint value that holds the time of a request's first claim.
const firstClaimName = "oncestripe:first_claim"

// runRequest is the run of a requested sync.
//
// Only a read that began after the request's first claim can serve it. The time of the insert would be too early: an
// event's read could begin while the caller's transaction is still open, miss the customer that the transaction is
// storing, and yet count as the requested read.
//
// The checkpoint keeps the time of the first claim. If a crash loses that time, the next run uses the time of its own
// claim. At worst, that causes an extra read.
func (ev *Events) runRequest(ctx context.Context, op *once.Op, rec record) error {
	handler := ev.syncHandler(rec.Route)
	if handler == nil {
		return fmt.Errorf("the route %q is not a Sync in this release; if intended, abandon the request", rec.Route)
	}
	rec.Recorded = *op.ClaimedAt
	if err := op.Adapter().Load(firstClaimName, &rec.Recorded); err != nil {
		return err
	}
	op.Adapter().Store(firstClaimName, rec.Recorded)
	return ev.sync(ctx, op, handler, rec)
}

// SyncAndWait asks the [Sync] route with the given name to read a subject from Stripe again, and waits for the result.
// It is for a page that a customer may reach before the event has arrived, such as Checkout's success page. Give ctx a
// deadline of a few seconds, and show your stored copy whatever SyncAndWait returns. Take the subject from the
// signed-in account, not from the URL.
//
// It returns nil once a read that began after the call has committed. It returns an error if ctx is done first, in
// which case the read goes on in the background, or if the read fails. It also returns an error if there is no such
// route, or the subject is empty or invalid.
//
// A visitor can reload a page at will, so repeated requests for a subject are spaced: the second in an hour comes at
// least half a second after the first, and each further gap is four times as long, up to ten minutes. Calls in between
// share one request. A request that keeps failing is logged and canceled instead of needing attention. The subject's
// events still report the failure.
func (ev *Events) SyncAndWait(ctx context.Context, route, subject string) error {
	rec, err := ev.newRequest(route, subject)
	if err != nil {
		return err
	}
	rec.Visitor = true

	var key once.Key
	var calledAt time.Time
	err = ev.inTx(ctx, func(tx pgx.Tx) (err error) {
		key, calledAt, err = ev.enqueueVisitorRequest(ctx, tx, rec)
		return err
	})
	if err == nil {
		err = ev.awaitRead(ctx, rec, key, calledAt)
	}
	if err != nil {
		return fmt.Errorf("syncing %s for the route %q: %w", subject, route, err)
	}
	return nil
}

// Limits on the requests of SyncAndWait.
const (
	minVisitorGap = 500 * time.Millisecond // between a subject's first and second request in an hour
	maxVisitorGap = 10 * time.Minute
	// maxVisitorErrors is how many failed runs cancel a request. Once a run has failed, each wait for Config.SyncRate
	// counts as a failed run too, because waitForLimit repeats the error.
	maxVisitorErrors = 3
	maxVisitorAge    = 5 * time.Minute // an older request is canceled, well before it would need attention
)

// enqueueVisitorRequest returns the key of the request for which the visitor should wait, and the database's clock.
//
// If the subject has a visitor request that is not yet due, its read is still to come, so this visitor shares it.
// Otherwise rec is enqueued, with a delay that grows with the number of requests in the last hour.
func (ev *Events) enqueueVisitorRequest(
	ctx context.Context, tx pgx.Tx, rec record,
) (key once.Key, now time.Time, _ error) {
	// Without the lock, concurrent reloads would not see each other's requests. After store.ErrLocked, inTx tries
	// again.
	kind, locked := ev.records(rec.Route), false
	err := tx.QueryRow(ctx, `SELECT pg_try_advisory_xact_lock(hashtextextended($1, 0))`, kind.Name()+" "+rec.Subject).
		Scan(&locked)
	if err != nil || !locked {
		return key, now, cmp.Or(err, store.ErrLocked)
	}

	// Count the subject's visitor requests of the last hour, and find the one that is due last (created_at holds
	// RunAt). IS TRUE keeps PostgreSQL from using the indexes on kind and created_at instead of the index on the
	// subject.
	var earlier int
	var lastDue time.Time
	err = ev.schema.On(tx).QueryRow(ctx, `
		SELECT count(*), coalesce((array_agg(op_key ORDER BY created_at DESC))[1], ''),
			coalesce(max(created_at), 'epoch'), clock_timestamp()
		FROM /* schema */operations
		WHERE subject_type = $1 AND subject_id = $2 AND (kind = $3 AND params ->> 'visitor' = 'true') IS TRUE
			AND (created_at > (SELECT clock_timestamp() - interval '1 hour')) IS TRUE`,
		requestSubjectType, rec.Subject, kind.Name()).Scan(&earlier, &key, &lastDue, &now)
	if err != nil || lastDue.After(now) {
		return key, now, err
	}

	gap := minVisitorGap
	for range earlier - 1 {
		gap = min(4*gap, maxVisitorGap)
	}
	opts := &once.Options{Source: requestSource}
	if due := lastDue.Add(gap); due.After(now) && !ev.ops.Driver().PacingDisabled() {
		opts.RunAt = due
	}
	key, err = kind.EnqueueTx(ctx, ev.ops, tx, rec, opts)
	return key, now, err
}

// awaitRead waits until a read of rec's subject that began after calledAt has committed, whether for the request with
// the given key or for an event. It runs the request itself when that is due, because a worker might first have to get
// through a backlog.
func (ev *Events) awaitRead(ctx context.Context, rec record, key once.Key, calledAt time.Time) error {
	_, err := store.Poll(ctx, func() (none struct{}, done bool, _ error) {
		op, err := ev.ops.Get(ctx, key)
		if err != nil {
			return none, false, err
		}
		began, now, err := ev.lastRead(ctx, rec)
		if err != nil || began != nil && began.After(calledAt) {
			return none, true, err
		}

		leftByOldWorker := op.State == once.Waiting && op.Reason == once.ReasonUnknownParams
		switch {
		case op.State == once.Done, op.Reason == once.ReasonOutcomeUnknown:
			return none, true, errors.New("the read failed: " + op.Error)
		case op.State == once.Pending, leftByOldWorker, op.DueAt != nil && !op.DueAt.After(now):
			op, err = ev.runDetached(ctx, key)
		}
		return none, op.Succeeded(), err
	})
	return err
}

// runDetached runs an operation, unless another worker has claimed it. If ctx is done first, runDetached returns and
// the run goes on: interrupting a slow read at the page's deadline would waste it.
func (ev *Events) runDetached(ctx context.Context, key once.Key) (once.Operation, error) {
	var op once.Operation
	done := make(chan error, 1)
	go func() {
		var err error
		op, err = ev.ops.Run(context.WithoutCancel(ctx), key, &once.RunOptions{Source: requestSource, Early: true})
		done <- err
	}()
	select {
	case err := <-done:
		if once.IsSkipped(err) {
			return op, nil
		}
		return op, err
	case <-ctx.Done():
		return once.Operation{}, ctx.Err()
	}
}

// runVisitorRequest is runRequest for a request that must never need attention, because a visitor could then page an
// operator by reloading a page. It must therefore neither become stuck nor stay unfinished until its deadline.
func (ev *Events) runVisitorRequest(ctx context.Context, op *once.Op, rec record) error {
	// A 0.4.0 worker cannot run a request. It snoozes the request as ReasonUnknownParams, which adds to op.Errors
	// although no read has failed. So ignore the count if the last run ended that way.
	keepsFailing := op.Errors+op.Expirations >= maxVisitorErrors && op.Reason != once.ReasonUnknownParams
	if keepsFailing || op.Age() > maxVisitorAge {
		ev.ops.Config().Logger.WarnContext(ctx, "requested sync canceled",
			"route", rec.Route, "subject", rec.Subject, "error", op.Error)
		return once.Cancel(errors.New(cmp.Or(op.Error, "the subject was not read in time")))
	}
	op.Adapter().OnRelease(func(cause error) error {
		if snooze, ok := errors.AsType[*once.SnoozeError](cause); ok && snooze.After <= maxVisitorAge {
			return snooze
		}
		return errors.New(cause.Error()) // a plain error, which is retried within seconds
	})
	return ev.runRequest(ctx, op, rec)
}

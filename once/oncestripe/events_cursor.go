package oncestripe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
)

// This file stores and advances the cursors. See events.go for the terms, and "The event protocol" in once/DESIGN.md.
//
// A cursor can be in three kinds of trouble, and each has its report:
//   - Stalled: the cursor is at least maxCursorLag behind. The report runs a fetch, and needs attention only if it has
//     not succeeded by its deadline.
//   - Held: a release has moved the route's start time past the cursor. The report is stuck until the start time is
//     corrected, or an operator ends the report to skip the events in between.
//   - Expired: Stripe has dropped events that the cursor had not reached. The fetch goes on with the remaining events,
//     and the report is stuck until an operator ends it.

const (
	eventRetention = 30 * 24 * time.Hour // how long Stripe lists events: https://docs.stripe.com/api/events/list
	maxCursorLag   = 2 * time.Hour       // a cursor that is this far behind is stalled
)

var errCursorMoved = errors.New("another fetch or a restore has moved a cursor")

// cursor is how far the event list has been read for one route and type. Its times are whole seconds, except for the
// field now.
type cursor struct {
	route     Route
	eventType string
	readTo    time.Time // the position: the fetch has no earlier events left to route
	addedAt   time.Time // when the cursor was first stored
	now       time.Time // the database's clock when the cursor was loaded
}

func (c cursor) since() time.Time { return c.route.since.Truncate(time.Second).UTC() }

// held reports whether the cursor is before its route's start time, and so must not move. We cannot tell whether other
// code has handled the events in between. If it has, fetching them repeats its work. If it has not, skipping them loses
// them.
func (c cursor) held() bool { return c.readTo.Before(c.since()) }

func (c cursor) holdRecord() record {
	return record{Route: c.route.Name, HeldAt: c.readTo, Since: c.since()}
}

// earliest returns the earliest of t, the positions of the route's cursors, and the time at which they were loaded.
// Callers use the result as the RunAt of an event's work. Including the time of loading keeps that RunAt out of the
// future, where it would delay the work.
func earliest(cursors []cursor, route string, t time.Time) time.Time {
	for _, c := range cursors {
		if c.route.Name == route {
			t = minTime(t, minTime(c.readTo, c.now))
		}
	}
	return t
}

func minTime(a, b time.Time) time.Time { return slices.MinFunc([]time.Time{a, b}, time.Time.Compare) }

// loadCursors returns a cursor for each route and type. It stores any cursor that is missing, as for a new route or
// after a restore.
func (ev *Events) loadCursors(ctx context.Context, db store.DB) (cursors []cursor, _ error) {
	var names, types []string
	var since []int64
	for _, r := range ev.routes {
		for _, t := range r.types {
			cursors = append(cursors, cursor{route: r, eventType: t})
			names, types, since = append(names, r.Name), append(types, t), append(since, r.since.Unix())
		}
	}
	rows, _ := db.Query(ctx, `
		WITH cursors AS (
			SELECT n, route, event_type, c.scope IS NULL AS missing, now, coalesce(c.added_at, second) AS added_at,
				coalesce(c.read_to, greatest(since, second - $5)) AS read_to
			FROM unnest($2::text[], $3::text[], $4::bigint[]) WITH ORDINALITY AS wanted (route, event_type, since, n)
			LEFT JOIN (SELECT * FROM /* schema */once_stripe_cursors WHERE scope = $1) c USING (route, event_type),
				clock_timestamp() now, int8(floor(extract(epoch FROM now))) second
		), added AS (
			INSERT INTO /* schema */once_stripe_cursors (scope, route, event_type, read_to, added_at)
			SELECT $1, route, event_type, read_to, added_at FROM cursors WHERE missing ORDER BY route, event_type
			ON CONFLICT DO NOTHING
		)
		SELECT n, read_to, added_at, now FROM cursors`, ev.scope, names, types, since, int64(eventRetention.Seconds()))
	var n, readTo, addedAt int64
	var now time.Time
	_, err := pgx.ForEachRow(rows, []any{&n, &readTo, &addedAt, &now}, func() error {
		c := &cursors[n-1]
		c.readTo, c.addedAt, c.now = time.Unix(readTo, 0).UTC(), time.Unix(addedAt, 0), now
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("loading the cursors: %w", err)
	}
	return cursors, nil
}

// typesWithoutCursor returns the event types of r for which no cursor is stored. Unlike loadCursors, it stores nothing.
func (ev *Events) typesWithoutCursor(ctx context.Context, r Route) ([]string, error) {
	rows, _ := ev.db.Query(ctx, `
		SELECT unnest($3::text[]) AS event_type
		EXCEPT
		SELECT event_type
		FROM /* schema */once_stripe_cursors
		WHERE scope = $1 AND route = $2
		ORDER BY event_type`, ev.scope, r.Name, r.types)
	types, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("looking for the cursors of the route %q: %w", r.Name, err)
	}
	return types, nil
}

// checkCursors loads the cursors, and stores a report for each cursor that is held or expired. A new cursor may begin a
// full 30 days back, and would look expired a moment later, so no cursor counts as expired in its first 30 days.
func (ev *Events) checkCursors(ctx context.Context) ([]cursor, error) {
	cursors, err := ev.loadCursors(ctx, ev.db)
	for i := 0; err == nil && i < len(cursors); i++ {
		c, expired := cursors[i], cursors[i].now.Add(-eventRetention)
		switch {
		case c.held():
			err = ev.inTx(ctx, func(tx pgx.Tx) (err error) {
				cursors[i], err = ev.hold(ctx, tx, c)
				return err
			})
		case c.readTo.Before(expired) && c.addedAt.Before(expired):
			gap := record{Route: c.route.Name, MissedSince: c.readTo}
			err = ev.inTx(ctx, func(tx pgx.Tx) error { return ev.insert(ctx, tx, gap, c.now, gap.expiredError()) })
		}
	}
	return cursors, err
}

// hold stores the report for a held cursor, and returns the cursor.
//
// The report shows the start time that the route had when the report was stored. An operator who ends the report agrees
// to skip the events before that time, so hold then moves the cursor there. A release may have changed the route's
// start time in between:
//
//   - If the new start time is earlier, the cursor moves only as far as the new one.
//   - If it is later, the cursor is still held after the move, and gets a new report.
func (ev *Events) hold(ctx context.Context, tx pgx.Tx, c cursor) (cursor, error) {
	rec := c.holdRecord()
	op, err := ev.find(ctx, tx, rec)
	if err != nil {
		return c, err
	}
	if op.State != once.Done {
		return c, ev.insert(ctx, tx, rec, c.now, rec.heldError())
	}
	accepted, err := ev.records(rec.Route).Params(op)
	if err != nil {
		return c, err
	}
	to := minTime(accepted.Since, c.since())
	if err := ev.advance(ctx, tx, c, to); err != nil {
		return c, err
	}
	if c.readTo = to; c.held() {
		return ev.hold(ctx, tx, c)
	}
	return c, nil
}

// advance moves a cursor to the given time, but never backward, and locks it for the rest of tx.
//
// It returns errCursorMoved unless the stored cursor is still at c.readTo. Without that check, a restore could erase
// one batch of a fetch, and the next batch would move the cursor past the erased events.
//
// A cursor that was held moves again once its route's start time is corrected, but its heldReport is still stuck.
// advance makes that report pending, so that runHeld can end it without an operator.
func (ev *Events) advance(ctx context.Context, tx pgx.Tx, c cursor, to time.Time) error {
	holdKey, err := ev.records(c.route.Name).Key(c.holdRecord())
	if err != nil {
		return err
	}
	tag, err := ev.schema.On(tx).Exec(ctx, `
		WITH advanced AS (
			UPDATE /* schema */once_stripe_cursors
			SET read_to = greatest(read_to, $5)
			WHERE scope = $1 AND route = $2 AND event_type = $3 AND $4 = (
				SELECT read_to
				FROM /* schema */once_stripe_cursors
				WHERE scope = $1 AND route = $2 AND event_type = $3
				FOR UPDATE NOWAIT
			)
			RETURNING read_to
		), released AS (
			UPDATE /* schema */operations
			SET state = 'pending', due_at = clock_timestamp(), deadline_at = clock_timestamp() + interval '30 minutes'
			WHERE op_key = $6 AND (state = 'stuck') IS TRUE AND (TABLE advanced) > $4
		)
		TABLE advanced`, ev.scope, c.route.Name, c.eventType, c.readTo.Unix(), to.Unix(), holdKey)
	if err == nil && tag.RowsAffected() == 0 {
		return errCursorMoved
	}
	return err
}

// catchUp enqueues a stalledReport if a cursor is far behind. The report's run is a fetch. Unlike the background task,
// the report is an operation with a deadline, so it needs attention if the fetch keeps failing or no process runs it.
func (ev *Events) catchUp(ctx context.Context, tx pgx.Tx, cursors []cursor) error {
	for _, c := range cursors {
		if c.held() || c.now.Sub(c.readTo) < maxCursorLag {
			continue
		}
		day := c.now.UTC().Format(time.DateOnly)
		rec := record{Route: c.route.Name, Type: c.eventType, StalledAt: c.readTo, Day: day}
		if existing, err := ev.find(ctx, tx, rec); err != nil || existing.Key != "" {
			return err
		}
		return ev.enqueue(ctx, tx, rec, time.Time{}) // one report is enough, because its fetch covers all cursors
	}
	return nil
}

// runStalled is the run of a stalledReport. It succeeds once a fetch has caught up.
func (ev *Events) runStalled(ctx context.Context, rec record) error {
	// During a rollout, this process may have no route for the stalled cursor's event type. Its fetch would succeed
	// without moving that cursor, so return an error and let another process retry. A report from version 0.3.0 has no
	// Type, and cannot be checked.
	if rec.Type != "" {
		if _, err := ev.routeFor(rec.Route, rec.Type); err != nil {
			return err
		}
	}
	return ev.fetch(ctx)
}

// runHeld is the run of a heldReport. It succeeds once none of the route's cursors is at the reported position.
func (ev *Events) runHeld(ctx context.Context, rec record) error {
	// Check all of the route's stored cursors, including any whose event type only another release has. If this report
	// ended while such a cursor was still held, Events.hold would take that for an operator's decision, and skip
	// events.
	held, err := ev.db.Exec(ctx, `
		SELECT FROM /* schema */once_stripe_cursors
		WHERE scope = $1 AND route = $2 AND read_to = $3`, ev.scope, rec.Route, rec.HeldAt.Unix())
	if err == nil && held.RowsAffected() > 0 {
		return rec.heldError()
	}
	return err
}

// heldError says what an operator must do about a heldReport.
func (r record) heldError() *once.StuckError {
	return &once.StuckError{Reason: ReasonSinceTooLate, Err: fmt.Errorf(
		"events have been fetched only until %s, but the route's since is %s. If that is a mistake, deploy the "+
			"earlier one as a constant. If other code has handled the events in between, abandon this operation",
		r.HeldAt.Format(time.RFC3339), r.Since.Format(time.RFC3339))}
}

// expiredError says what an operator must do about an expiredReport.
func (r record) expiredError() *once.StuckError {
	return &once.StuckError{Reason: ReasonEventsExpired, Err: fmt.Errorf(
		"events have not been fetched since %s, and Stripe keeps them for only 30 days; compare your records for "+
			"the older ones with Stripe's, and then abandon this operation", r.MissedSince.Format(time.RFC3339))}
}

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

const (
	eventRetention = 30 * 24 * time.Hour // https://docs.stripe.com/api/events/list
	maxCursorLag   = 2 * time.Hour       // after which a fetch becomes an operation
)

var errCursorMoved = errors.New("another fetch or a restore has moved a cursor")

// cursor is how far the event list has been read for one route and type. Its times are whole seconds, except now.
type cursor struct {
	route     Route
	eventType string
	readTo    time.Time // every earlier event has been routed
	addedAt   time.Time // no gap is reported until 30 days later, because it may start that far back
	now       time.Time // the database's clock when the cursor was loaded
}

func (c cursor) since() time.Time { return c.route.since.Truncate(time.Second).UTC() }

// held reports whether the cursor must not move. Fetching from it could repeat what other code has done before since,
// and fetching from since could lose events.
func (c cursor) held() bool { return c.readTo.Before(c.since()) }

func (c cursor) holdRecord() record {
	return record{Route: c.route.Name, HeldAt: c.readTo, Since: c.since()}
}

// earliest returns the position of a route's earliest cursor, or t if that is earlier.
func earliest(cursors []cursor, route string, t time.Time) time.Time {
	for _, c := range cursors {
		if c.route.Name == route {
			t = minTime(t, minTime(c.readTo, c.now))
		}
	}
	return t
}

func minTime(a, b time.Time) time.Time { return slices.MinFunc([]time.Time{a, b}, time.Time.Compare) }

// loadCursors returns a cursor for each route and type. It stores those that are missing, as after a restore.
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

// checkCursors loads the cursors, and reports those that are held or have missed events.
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

// hold reports a cursor that is held. If an operator has ended that report, it moves the cursor over the gap instead,
// as far as the since that the operator was shown.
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

// advance moves a cursor forward, if to is later, and locks it for the rest of tx. It returns errCursorMoved unless
// the cursor is where it was loaded. If it was reported as held there, that report runs again and ends.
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

// catchUp enqueues a fetch if a cursor is far behind. That needs attention if it keeps failing, or if nothing runs it.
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
		return ev.enqueue(ctx, tx, rec, time.Time{}) // it fetches for every cursor
	}
	return nil
}

// runStalled is the run of a stalledReport. It succeeds once a fetch has caught up.
func (ev *Events) runStalled(ctx context.Context, rec record) error {
	if rec.Type != "" { // 0.3.0 did not store the type
		if _, err := ev.routeFor(rec.Route, rec.Type); err != nil {
			return err
		}
	}
	return ev.fetch(ctx)
}

// runHeld is the run of a heldReport. It succeeds once none of the route's cursors is at the reported position.
func (ev *Events) runHeld(ctx context.Context, rec record) error {
	// Every release's cursors count, because a report that has ended lets them skip the gap.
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

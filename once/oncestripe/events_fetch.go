package oncestripe

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stripe/stripe-go/v76"

	"once"
	"once/internal/store"
)

const (
	// fetchInterval costs 2,160 requests in 30 days, of at least 10,000 (https://docs.stripe.com/rate-limits).
	fetchInterval = 20 * time.Minute

	eventOverlap   = 10 * 60           // seconds that a fetch rereads, for clock skew and events that are listed late
	eventRetention = 30 * 24 * 60 * 60 // seconds (https://docs.stripe.com/api/events/list)
	maxEventTypes  = 20                // that a list request accepts
	maxBatch       = 1000              // events that a fetch holds at once
)

// cursor is a row of once_stripe_cursors.
type cursor struct {
	Route     string   `json:"route"`
	EventType string   `json:"event_type"`
	ReadTo    int64    `json:"read_to"`
	Earlier   []string `json:"earlier"`
	Since     int64    `json:"since"`
}

func (c cursor) isFor(route, eventType string) bool {
	return c.Route == route && c.EventType == eventType
}

// start stores where new routes start. That precedes their first acknowledgment, so every later backup has it.
func (ev *Events) start(ctx context.Context) error {
	var needsStart bool
	for _, r := range ev.routes {
		for _, t := range r.Types {
			since := max(r.Since.Unix(), 0)
			ev.starts = append(ev.starts, cursor{r.Name, t, since, []string{}, since})
		}
		needsStart = needsStart || r.Since.IsZero()
	}
	if !needsStart {
		return nil
	}
	stored, err := ev.storedCursors(ctx)
	if err != nil {
		return err
	}

	var end cursor
	for i, c := range ev.starts {
		if c.Since != 0 {
			continue
		}
		if at := slices.IndexFunc(stored, func(s cursor) bool { return s.isFor(c.Route, c.EventType) }); at >= 0 {
			ev.starts[i].ReadTo, ev.starts[i].Earlier = stored[at].ReadTo, stored[at].Earlier
			continue
		}
		if end.ReadTo == 0 {
			if end, err = ev.endOfList(ctx); err != nil {
				return err
			}
		}
		ev.starts[i].ReadTo, ev.starts[i].Earlier = end.ReadTo, end.Earlier
	}
	if end.ReadTo != 0 {
		_, err = ev.takeCursors(ctx, "")
	}
	return err
}

func (ev *Events) storedCursors(ctx context.Context) ([]cursor, error) {
	rows, _ := store.DBOf(ev.ops).Query(ctx, `
		SELECT route, event_type, read_to, earlier, since
		FROM /* schema */once_stripe_cursors
		WHERE scope = $1`, ev.scope)
	return pgx.CollectRows(rows, pgx.RowToStructByPos[cursor])
}

// position returns the time before which a route has no events left to fetch.
func (ev *Events) position(ctx context.Context, route string) (time.Time, error) {
	stored, err := ev.storedCursors(ctx)
	if err != nil {
		return time.Time{}, err
	}
	var positions []int64
	for _, c := range ev.starts {
		if at := slices.IndexFunc(stored, func(s cursor) bool { return s.isFor(c.Route, c.EventType) }); at >= 0 {
			c = stored[at]
		}
		if c.Route == route {
			positions = append(positions, c.ReadTo)
		}
	}
	return time.Unix(slices.Min(positions), 0).UTC(), nil
}

// endOfList returns the position after the newest event. A time alone cannot say that: Stripe's has whole seconds, and
// comes from another clock.
func (ev *Events) endOfList(ctx context.Context) (cursor, error) {
	now, err := ev.now(ctx)
	if err != nil {
		return cursor{}, err
	}
	end := cursor{ReadTo: now - eventOverlap, Earlier: []string{}}
	events, _, err := ev.list(ctx, end.ReadTo, present)
	for _, e := range events {
		if e.Created.Equal(events[0].Created) {
			end.ReadTo, end.Earlier = e.Created.Unix(), append(end.Earlier, e.ID)
		}
	}
	return end, err
}

// Fetch routes the events since the cursors, oldest first, so that an operation gets the time of its object's first
// event. The sweepers call it, so you need it only to catch up at once. It is safe to interrupt and to overlap.
func (ev *Events) Fetch(ctx context.Context) error {
	if err := ev.fetch(ctx); err != nil {
		return fmt.Errorf("fetching Stripe events: %w", err)
	}
	return nil
}

func (ev *Events) fetch(ctx context.Context) error {
	now, err := ev.now(ctx)
	if err != nil {
		return err
	}
	reader := rand.Text()
	cursors, err := ev.takeCursors(ctx, reader)
	if err != nil {
		return err
	}
	from := now
	for _, c := range cursors {
		if err := ev.reportGap(ctx, c, now); err != nil {
			return err
		}
		from = min(from, max(c.ReadTo, now-eventRetention))
	}

	// Stripe lists newest first, so a period that is too long to reverse is split. ends is a stack.
	for ends := []int64{present}; len(ends) > 0; {
		until := ends[len(ends)-1]
		events, complete, err := ev.list(ctx, from, until)
		if err != nil {
			return err
		}
		if !complete {
			ends[len(ends)-1] = min(until, events[0].Created.Unix()+1) // leave later events to the next fetch
			split := events[len(events)-1].Created.Unix()
			if len(ends) > 3 { // reading all of a long backlog first could take longer than the task has
				split = (from + split + 1) / 2
			}
			ends = append(ends, split)
			continue
		}
		if err := ev.routeAll(ctx, events, cursors); err != nil {
			return err
		}
		if err := ev.advance(ctx, reader, min(until, now-eventOverlap)); err != nil {
			return err
		}
		from, ends = until, ends[:len(ends)-1]
	}
	return nil
}

// present is the end of a period that has none, because Stripe's clock may be ahead.
const present = math.MaxInt64

// list returns the routes' events from one second to before another, newest first. It stops after maxBatch events,
// unless it has reached the first second.
func (ev *Events) list(ctx context.Context, from, until int64) (events []Event, complete bool, _ error) {
	for next := ""; ; {
		page, after, err := ev.listPage(ctx, from, until, next)
		if err != nil {
			return nil, false, err
		}
		events = append(events, page...)
		if next = after; next == "" || len(events) >= maxBatch && events[len(events)-1].Created.Unix() > from {
			return events, next == "", nil
		}
	}
}

func (ev *Events) listPage(ctx context.Context, from, until int64, after string) (_ []Event, next string, _ error) {
	filter := Params{"created[gte]": strconv.FormatInt(from, 10)}
	if until != present {
		filter["created[lt]"] = strconv.FormatInt(until, 10)
	}
	if types := ev.types(); len(types) <= maxEventTypes {
		for i, t := range types {
			filter[fmt.Sprintf("types[%d]", i)] = t
		}
	}
	page, _, err := ev.client.requests.rawPage(ctx, "/v1/events", filter, after)
	events := make([]Event, len(page.Items))
	for i, item := range page.Items {
		events[i] = decodeEvent(item)
		events[i].Account, events[i].Fetched = stripe.StringValue(ev.client.requests.account), true
	}
	return events, page.Next, err
}

func (ev *Events) types() (types []string) {
	for _, r := range ev.routes {
		types = append(types, r.Types...)
	}
	return slices.Compact(slices.Sorted(slices.Values(types)))
}

// routeAll passes each event, oldest first, to the routes whose cursors have not passed it.
func (ev *Events) routeAll(ctx context.Context, events []Event, cursors []cursor) error {
	for _, e := range slices.Backward(events) {
		e.inOrder = true
		for _, r := range ev.routes {
			isNew := slices.ContainsFunc(cursors, func(c cursor) bool {
				return c.isFor(r.Name, e.Type) && e.Created.Unix() >= c.ReadTo && !slices.Contains(c.Earlier, e.ID)
			})
			if !isNew {
				continue
			}
			if err := ev.route(ctx, r, e); err != nil {
				if err := ev.setAside(ctx, r, e, err); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// reportGap enqueues an operation that needs attention if Stripe may have dropped events that c has not read.
func (ev *Events) reportGap(ctx context.Context, c cursor, now int64) error {
	if c.ReadTo >= now-eventRetention {
		return nil
	}
	gap := unrouted{Route: c.Route, MissedSince: time.Unix(c.ReadTo, 0).UTC()}
	_, err := ev.retries(c.Route).Enqueue(ctx, ev.ops, gap, &once.Options{Source: eventSource})
	return err
}

// takeCursors returns the routes' cursors, after adding those that are missing. Only reader can then advance them. A
// restore undoes that, so a fetch that it has interrupted cannot skip the events whose operations it has erased.
func (ev *Events) takeCursors(ctx context.Context, reader string) ([]cursor, error) {
	encoded, err := store.Marshal(ev.starts)
	if err != nil {
		return nil, err
	}
	db := store.DBOf(ev.ops)
	// A Since takes effect once. A type that is added under the same Since starts at the present.
	_, err = db.Exec(ctx, `
		INSERT INTO /* schema */once_stripe_cursors AS c (scope, route, event_type, read_to, earlier, since)
		SELECT $1, route, event_type, greatest(read_to, (
			SELECT ceil(extract(epoch FROM clock_timestamp()))
			FROM /* schema */once_stripe_cursors other
			WHERE other.scope = $1 AND other.route = s.route AND other.since = s.since AND s.since <> 0
			LIMIT 1
		)), earlier, since
		FROM jsonb_to_recordset($2::text::jsonb)
			AS s (route text, event_type text, read_to bigint, earlier jsonb, since bigint)
		ORDER BY route, event_type
		ON CONFLICT (scope, route, event_type) DO UPDATE
		SET read_to = excluded.since, earlier = '[]', since = excluded.since, reader = NULL
		WHERE excluded.since NOT IN (0, c.since)`, ev.scope, string(encoded))
	if err != nil {
		return nil, err
	}
	rows, _ := db.Query(ctx, `
		UPDATE /* schema */once_stripe_cursors c
		SET reader = $3
		FROM jsonb_to_recordset($2::text::jsonb) AS s (route text, event_type text)
		WHERE (c.scope, c.route, c.event_type) = ($1, s.route, s.event_type)
		RETURNING c.route, c.event_type, read_to, earlier, since`, ev.scope, string(encoded), reader)
	return pgx.CollectRows(rows, pgx.RowToStructByPos[cursor])
}

func (ev *Events) advance(ctx context.Context, reader string, to int64) error {
	_, err := store.DBOf(ev.ops).Exec(ctx, `
		UPDATE /* schema */once_stripe_cursors
		SET read_to = greatest(read_to, $3)
		WHERE scope = $1 AND reader = $2`, ev.scope, reader, to)
	return err
}

// now returns the database's time in Unix seconds.
func (ev *Events) now(ctx context.Context) (int64, error) {
	var now time.Time
	err := store.DBOf(ev.ops).QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now)
	return now.Unix(), err
}

// taskName differs for each set of routes, so that every service and every release in a rollout gets its turn.
func (ev *Events) taskName() string {
	hash := sha256.New()
	for _, r := range ev.routes {
		fmt.Fprintf(hash, "%q%q", r.Name, r.Types)
	}
	return fmt.Sprintf("stripe-events:%s:%.4x", ev.scope, hash.Sum(nil))
}

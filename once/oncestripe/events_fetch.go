package oncestripe

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"once/internal/store"
	"once/onceadmin"
)

const (
	// fetchInterval costs 2,160 requests in 30 days, of at least 10,000 (https://docs.stripe.com/rate-limits).
	fetchInterval = 20 * time.Minute

	eventOverlap  = 10 * time.Minute // that a fetch rereads, for clock skew and events that are listed late
	maxEventTypes = 20               // that a list request accepts
	maxListed     = 1000             // events that a fetch holds at once
	batchSize     = 100              // events in a transaction, unless more share a second

	recordRetention = eventRetention + 5*24*time.Hour // Stripe retries a delivery for three days
)

// Fetch routes the events since the cursors, oldest first. The sweepers call it, so you need it only to catch up at
// once. It is safe to interrupt and to overlap.
func (ev *Events) Fetch(ctx context.Context) error {
	failure := ev.fetch(ctx)
	if failure == nil {
		return ev.purge(ctx)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second) // the fetch may have timed out
	defer cancel()
	cursors, err := ev.loadCursors(ctx, ev.db)
	if err == nil {
		err = ev.inTx(ctx, func(tx pgx.Tx) error { return ev.catchUp(ctx, tx, cursors) })
	}
	return errors.Join(failure, err)
}

// fetch starts again if a cursor moves under it. That is another fetch's progress, so it waits longer each time.
func (ev *Events) fetch(ctx context.Context) error {
	for retries := 0; ; retries++ {
		err := ev.fetchOnce(ctx)
		if err == nil {
			return nil
		}
		delay := store.Backoff(20*time.Millisecond, time.Minute, retries)
		if !errors.Is(err, errCursorMoved) || store.Sleep(ctx, delay) != nil {
			return fmt.Errorf("fetching Stripe events: %w", err)
		}
	}
}

func (ev *Events) fetchOnce(ctx context.Context) error {
	cursors, err := ev.checkCursors(ctx)
	if err != nil {
		return err
	}
	f := fetchRun{Events: ev}
	for _, c := range cursors {
		if c.held() {
			f.held = append(f.held, c)
		} else {
			f.cursors = append(f.cursors, c)
		}
	}
	if len(f.cursors) == 0 {
		return nil
	}
	first := slices.MinFunc(f.cursors, func(a, b cursor) int { return a.readTo.Compare(b.readTo) })
	f.limit = first.now.Add(-eventOverlap).Unix()
	return f.read(ctx, max(first.readTo.Unix(), first.now.Add(-eventRetention).Unix()))
}

// fetchRun is one reading of the event list. Its times are Unix seconds.
type fetchRun struct {
	*Events
	cursors, held []cursor
	limit         int64 // of the cursors' advance
}

// present is the end of a period that has none, because Stripe's clock may be ahead.
const present = math.MaxInt64

// read routes the events from a second on. Stripe lists newest first, so a period that is too long to reverse is split.
func (f fetchRun) read(ctx context.Context, from int64) error {
	for ends := []int64{present}; len(ends) > 0; { // a stack
		until := ends[len(ends)-1]
		events, complete, err := f.list(ctx, from, until)
		if err != nil {
			return err
		}
		if !complete {
			ends[len(ends)-1] = min(until, events[0].Created.Unix()+1) // leave later events to the next fetch
			split := events[len(events)-1].Created.Unix()
			ends = append(ends, split) // these events get a period of their own, so they are read only once more
			// Reading all of a long backlog first could take longer than the task has.
			if middle := (from + split) / 2; len(ends) > 4 && middle > from {
				ends = append(ends, middle)
			}
			continue
		}

		if err := f.route(ctx, events, until); err != nil {
			return err
		}
		from, ends = until, ends[:len(ends)-1]
	}
	return nil
}

// list returns the routes' events from one second to before another, newest first. It stops after maxListed events,
// unless it has reached the first second.
func (f fetchRun) list(ctx context.Context, from, until int64) (events []event, complete bool, _ error) {
	filter := Params{"created[gte]": strconv.FormatInt(from, 10)}
	if until != present {
		filter["created[lt]"] = strconv.FormatInt(until, 10)
	}
	if types := f.types(); len(types) <= maxEventTypes {
		for i, t := range types {
			filter[fmt.Sprintf("types[%d]", i)] = t
		}
	}
	for next := ""; ; {
		page, _, err := f.client.requests.rawPage(ctx, "/v1/events", filter, next)
		if err != nil {
			return nil, false, err
		}
		for _, item := range page.Items {
			events = append(events, f.decodeFetched(item))
		}
		if next = page.Next; next == "" || len(events) >= maxListed && events[len(events)-1].Created.Unix() > from {
			return events, next == "", nil
		}
	}
}

// route commits a period's events in batches, oldest first, so that an operation gets the time of its object's first
// event. A batch has whole seconds, because a cursor cannot show that a restore has erased part of one.
func (f fetchRun) route(ctx context.Context, events []event, until int64) error {
	slices.Reverse(events)
	for {
		n := batchSize
		for n < len(events) && events[n].Created.Equal(events[n-1].Created) {
			n++
		}
		if n >= len(events) {
			return f.commit(ctx, events, until)
		}
		if err := f.commit(ctx, events[:n], events[n].Created.Unix()); err != nil {
			return err
		}
		events = events[n:]
	}
}

// commit stores a batch's records and advances the cursors, in one transaction and only if they are where the batch
// began. A crash or a restore therefore cannot leave a cursor past an event without its work.
func (f fetchRun) commit(ctx context.Context, batch []event, until int64) error {
	to := time.Unix(min(until, f.limit), 0).UTC()
	err := f.inTx(ctx, func(tx pgx.Tx) error {
		for _, c := range f.cursors {
			if err := f.advance(ctx, tx, c, to); err != nil {
				return err
			}
		}
		for _, e := range batch {
			for _, c := range f.cursors {
				if c.eventType != e.Type || e.Created.Before(c.readTo) {
					continue
				}
				if err := f.recordEvent(ctx, tx, c.route, e, earliest(f.held, c.route.Name, e.Created)); err != nil {
					return fmt.Errorf("recording %s: %w", e.ID, err)
				}
			}
		}
		return nil
	})
	for i, c := range f.cursors {
		if err == nil && to.After(c.readTo) {
			f.cursors[i].readTo = to
		}
	}
	return err
}

// purge deletes the finished records whose events Stripe can no longer send or list.
func (ev *Events) purge(ctx context.Context) error {
	const limit = 1000
	commands := onceadmin.NewCommands(ev.db)
	for _, name := range ev.routeNames() {
		for n := limit; n == limit; {
			var err error
			if n, err = commands.Purge(ctx, ev.records(name).Name(), recordRetention, limit); err != nil {
				return err
			}
		}
	}
	return nil
}

func (ev *Events) types() (types []string) {
	for _, r := range ev.routes {
		types = append(types, r.types...)
	}
	return slices.Compact(slices.Sorted(slices.Values(types)))
}

// taskName differs for each set of routes, so that every service and every release in a rollout gets its turn.
func (ev *Events) taskName() string {
	hash := sha256.New()
	for _, r := range ev.routes {
		fmt.Fprintf(hash, "%q%q%d", r.Name, r.types, r.since.UnixNano())
	}
	return fmt.Sprintf("stripe-events:%s:%.4x", ev.scope, hash.Sum(nil))
}

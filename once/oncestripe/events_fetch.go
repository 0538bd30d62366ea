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

// A fetch reads Stripe's event list from the earliest cursor to the present. See events.go for the terms, and "The
// event protocol" in once/DESIGN.md.
//
// Events must be routed oldest first, but Stripe lists them newest first. A fetch therefore divides the time into
// periods, each short enough to reverse in memory. It commits a period's events in batches, one transaction each, so an
// interrupted fetch keeps its progress.

const (
	// fetchInterval is the time between fetches. At one request each, they make 2,160 requests in 30 days. Stripe
	// allows an account at least 10,000 reads in that time (https://docs.stripe.com/rate-limits).
	fetchInterval = 20 * time.Minute

	eventOverlap  = 10 * time.Minute // how far cursors stay behind, for clock skew and events that are listed late
	maxEventTypes = 20               // the most types by which Stripe can filter the list
	maxListed     = 1000             // the number of events at which a period is split
	batchSize     = 100              // events per transaction; exceeded to keep the events of one second together

	// recordRetention is how long a finished record is kept. It must outlast any duplicate of its event: Stripe keeps
	// an event for 30 days, and retries a delivery for three days.
	recordRetention = eventRetention + 5*24*time.Hour
)

// Fetch reads Stripe's event list from where the last fetch ended, and routes the events, oldest first. The sweepers
// call it, so you need it only to catch up at once. It is safe to interrupt, and several calls may run at the same
// time.
func (ev *Events) Fetch(ctx context.Context) error {
	failure := ev.fetch(ctx)
	if failure == nil {
		return ev.purge(ctx)
	}
	// Report any cursor that the failure leaves stalled. That needs a new context, because ctx may have timed out.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	cursors, err := ev.loadCursors(ctx, ev.db)
	if err == nil {
		err = ev.inTx(ctx, func(tx pgx.Tx) error { return ev.catchUp(ctx, tx, cursors) })
	}
	return errors.Join(failure, err)
}

// fetch calls fetchOnce, and starts again if something else has moved a cursor in the meantime. The usual cause is
// another fetch that is making progress, so the wait before each new start grows.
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
	limit         int64 // no cursor advances beyond this time; see eventOverlap
}

// present is the end of a period that includes the newest events. Our current time would not do, because Stripe's clock
// may be ahead of ours.
const present = math.MaxInt64

// read routes all events that were created at or after the given second. It begins with a single period that reaches to
// the present. If a period has too many events, read splits it and continues with the older part.
func (f fetchRun) read(ctx context.Context, from int64) error {
	// This stack holds the end of each remaining period, with the oldest period on top. Each period begins where
	// the previous period ended.
	for ends := []int64{present}; len(ends) > 0; {
		until := ends[len(ends)-1]
		events, complete, err := f.list(ctx, from, until)
		if err != nil {
			return err
		}
		if !complete {
			// The period has too many events, so split it. First make it end just after its newest event, so that it
			// cannot keep growing. Events that Stripe creates from now on are left to the next fetch.
			ends[len(ends)-1] = min(until, events[0].Created.Unix()+1)
			split := events[len(events)-1].Created.Unix()
			// Split at the oldest event that was listed. The newer part is then about small enough to list in full when
			// its turn comes.
			ends = append(ends, split)
			// Each split takes only maxListed events off the period's newer end. With a long backlog, the fetch could
			// time out before it reached the oldest events and committed any. So after a few splits, also cut the older
			// part in half.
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

// list returns the routes' events in the period [from, until), newest first. After maxListed events it gives up, and
// reports the result as incomplete. It does not give up once it has reached the period's first second, because a second
// cannot be split.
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

// route commits a period's events in batches. It goes oldest first, so that the first event about an object is the one
// that enqueues the object's operation and sets its RunAt.
//
// Every batch should move the cursors, because a cursor that has moved back is how the next batch detects a restore.
// Cursors count whole seconds, so the events of one second stay in one batch.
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

// commit stores a batch's records and advances the cursors, in one transaction. It returns errCursorMoved unless the
// cursors are still where the batch began. A crash or a restore therefore cannot leave a cursor past an event without
// its work.
func (f fetchRun) commit(ctx context.Context, batch []event, until int64) error {
	to := time.Unix(min(until, f.limit), 0).UTC()
	err := f.inTx(ctx, func(tx pgx.Tx) error {
		// Lock the cursors now, but move them last. If a custom route commits through tx.Conn, which runCustom cannot
		// refuse, the cursors are then still before the batch.
		if len(batch) > 0 {
			if err := f.advanceAll(ctx, tx, time.Time{}); err != nil {
				return err
			}
		}
		for _, e := range batch {
			for _, c := range f.cursors {
				if c.eventType != e.Type || e.Created.Before(c.readTo) {
					continue
				}
				// This fetch skips the events of held cursors, which may include an earlier event about the same
				// object. The work's RunAt must therefore be no later than any held cursor of the route.
				if err := f.recordEvent(ctx, tx, c.route, e, earliest(f.held, c.route.Name, e.Created)); err != nil {
					return fmt.Errorf("recording %s: %w", e.ID, err)
				}
			}
		}
		return f.advanceAll(ctx, tx, to)
	})
	for i, c := range f.cursors {
		if err == nil && to.After(c.readTo) {
			f.cursors[i].readTo = to
		}
	}
	return err
}

// advanceAll locks the fetch's cursors, and moves those that are before the given time to it.
func (f fetchRun) advanceAll(ctx context.Context, tx pgx.Tx, to time.Time) error {
	for _, c := range f.cursors {
		if err := f.advance(ctx, tx, c, to); err != nil {
			return err
		}
	}
	return nil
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

// taskName returns the name of the background task that fetches. Only one process runs a task in each interval, and it
// fetches only for its own routes. The name therefore depends on the routes, so that neither another service nor
// another release in a rollout can take this process's turns.
func (ev *Events) taskName() string {
	hash := sha256.New()
	for _, r := range ev.routes {
		fmt.Fprintf(hash, "%q%q%d", r.Name, r.types, r.since.UnixNano())
	}
	return fmt.Sprintf("stripe-events:%s:%.4x", ev.scope, hash.Sum(nil))
}

package once

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"once/internal/store"
)

// lease is the part of an Op that the heartbeat also uses, from its own goroutine.
type lease struct {
	key       Key
	token     int64
	claimedAt time.Time
	abandoned bool // CancelRequested, as of the claim

	// expiry is on the local clock. It is measured from before the claim or renewal was sent, so it is never later
	// than the expiry in the database.
	expiry atomic.Pointer[time.Time]
	// While pauses is above zero, the lease is not renewed, and its expiry does not interrupt the run. A lease is
	// paused during Hooks.Fault, to imitate a frozen process, and while OnCommit functions run, because their
	// transaction has locked the operation.
	pauses atomic.Int32
}

func newLease(claimed Operation, expiry time.Time) *lease {
	l := &lease{
		key: claimed.Key, token: claimed.Fence, claimedAt: *claimed.ClaimedAt,
		abandoned: claimed.CancelRequested,
	}
	l.extend(expiry)
	return l
}

func (l *lease) extend(expiry time.Time) { l.expiry.Store(&expiry) }

func (l *lease) pause() (resume func()) {
	l.pauses.Add(1)
	return func() { l.pauses.Add(-1) }
}

// expire marks the lease as expired in this process, after the lease has ended in the database. This stops a handler
// that is still running from sending more requests: Op.checkLease sees the expiry and tries to renew the lease, which
// fails with ErrLeaseLost.
func (l *lease) expire() { l.extend(time.Time{}) }

// remaining returns the time until the lease expires. It takes the lower of the monotonic and the wall clock's answers,
// because the monotonic clock stops while the host is suspended.
func (l *lease) remaining() time.Duration {
	expiry := *l.expiry.Load()
	return min(time.Until(expiry), time.Until(expiry.Round(0)))
}

// watch calls interrupt when the lease is within margin of expiring, so that the handler stops before another worker
// can take over. It returns early if ctx is done.
//
// watch does no I/O, so a renewal that hangs cannot delay it. It reads the clock at least once a second instead of
// setting one timer, because timers stop while the host is suspended.
func (l *lease) watch(ctx context.Context, margin time.Duration, interrupt context.CancelCauseFunc) {
	for {
		wait := max(l.remaining(), 0) - margin
		if l.pauses.Load() > 0 {
			wait = max(wait, margin/2)
		} else if wait <= 0 {
			interrupt(fmt.Errorf("%w: it could not be renewed", ErrLeaseLost))
			return
		}
		if store.Sleep(ctx, min(wait, time.Second)) != nil {
			return
		}
	}
}

var errTimeout = errors.New("the run timed out")

// hold makes the heartbeat renew the lease until release is called. The returned context is canceled when the kind's
// timeout passes, the lease is lost or about to expire, or an operator abandons the operation.
func (op *Op) hold(ctx context.Context) (_ context.Context, release func()) {
	timeout := op.client.Timeout(op.Kind)
	ctx, stop := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("%w after %s", errTimeout, timeout))
	ctx, interrupt := context.WithCancelCause(ctx)
	heartbeat, l := &op.client.heartbeat, op.lease
	heartbeat.add(l, interrupt)
	go l.watch(ctx, op.client.config.LeaseTTL/10, interrupt)
	op.held = true
	return ctx, func() {
		heartbeat.remove(l)
		stop()
	}
}

// heartbeat renews all of a client's leases with one statement, and cancels stalled commits (see stall.go). It has its
// own connection, so that leases do not expire when handlers occupy the whole pool. Its goroutine runs only while there
// is a lease or a commit to look after.
type heartbeat struct {
	client *Client

	mu      sync.Mutex
	leases  map[*lease]context.CancelCauseFunc // each with the function that interrupts its handler
	watches map[*stallWatch]struct{}           // the transactions that are ending a lease
	running bool
}

func (h *heartbeat) add(l *lease, interrupt context.CancelCauseFunc) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.leases[l] = interrupt
	h.startLocked()
}

// startLocked starts the heartbeat's goroutine, unless it is running. The caller holds h.mu.
func (h *heartbeat) startLocked() {
	if !h.running {
		h.running = true
		go h.run()
	}
}

func (h *heartbeat) remove(l *lease) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.leases, l)
}

// current returns the leases. If the heartbeat has nothing left to do, running is false and its goroutine must end.
func (h *heartbeat) current() (_ map[*lease]context.CancelCauseFunc, running bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running = len(h.leases)+len(h.watches) > 0
	return maps.Clone(h.leases), h.running
}

func (h *heartbeat) run() {
	c := h.client
	// The shared pool is the fallback, for example if the server has no connection to spare.
	pools := []store.DB{c.db}
	if own, err := c.dedicatedPool(1); err == nil {
		defer own.Close()
		pools = []store.DB{c.schema.On(own), c.db}
	}

	var previous map[*lease]context.CancelCauseFunc
	ticker := time.NewTicker(max(min(c.config.LeaseTTL/6, 400*time.Millisecond), time.Millisecond))
	defer ticker.Stop()
	for range ticker.C {
		leases, running := h.current()
		if !running {
			return
		}
		// Skip paused leases (see lease.pauses). Also skip a lease on the first tick that sees it. Most runs end before
		// the next tick, so the heartbeat never has to query the database for them.
		lasting := maps.Clone(leases)
		maps.DeleteFunc(lasting, func(l *lease, _ context.CancelCauseFunc) bool {
			return previous[l] == nil || l.pauses.Load() > 0
		})
		if previous = leases; len(lasting) > 0 {
			h.tryPools(pools, func(db store.DB) error { return h.renew(db, lasting) })
		}
		h.tryPools(pools, h.cancelStalled)
	}
}

// tryPools calls fn with each pool in turn, until a call succeeds.
func (h *heartbeat) tryPools(pools []store.DB, fn func(store.DB) error) {
	for _, db := range pools {
		err := fn(db)
		if err == nil {
			break
		}
		h.client.config.Logger.Debug("heartbeat failed", "error", err)
	}
}

// renew extends each lease that has used up a third of its TTL. It also checks every lease, and interrupts the handler
// if the lease is lost or an operator has abandoned the operation.
func (h *heartbeat) renew(db store.DB, leases map[*lease]context.CancelCauseFunc) error {
	start, ttl := time.Now(), h.client.config.LeaseTTL
	ctx, cancel := context.WithTimeout(context.Background(), ttl/5)
	defer cancel()

	var (
		ordered []*lease
		records []map[string]any
	)
	for l := range leases {
		records = append(records, map[string]any{
			"n": len(ordered), "key": l.key, "token": l.token, "claimed": l.claimedAt, "renew": l.remaining() < ttl*2/3,
		})
		ordered = append(ordered, l)
	}
	encoded, err := store.Marshal(records)
	if err != nil {
		return err
	}
	rows, _ := db.Query(ctx, heartbeatSQL, string(encoded), ttl)
	states, err := pgx.CollectRows(rows, pgx.RowToStructByName[struct {
		N                              int
		Held, Renewed, CancelRequested bool
	}])

	for _, state := range states {
		l := ordered[state.N]
		if state.Renewed {
			l.extend(start.Add(ttl))
		}
		if !state.Held {
			leases[l](ErrLeaseLost)
		} else if state.CancelRequested && !l.abandoned {
			leases[l](errAbandoned)
		}
	}
	return err
}

// heartbeatSQL extends the leases in $1 that have renew set, and reports for every lease whether it is still held.
// Waiting for one locked operation would delay every renewal, so a locked operation is left for the next heartbeat. See
// checkpointSQL for the fence.
const heartbeatSQL = `
	WITH leases AS (
		SELECT *
		FROM jsonb_to_recordset($1::text::jsonb) AS (n int, key text, token bigint, claimed timestamptz, renew boolean)
	), unlocked AS (
		SELECT *
		FROM leases
		WHERE renew
			AND key = (SELECT op_key FROM /* schema */operations WHERE op_key = key FOR NO KEY UPDATE SKIP LOCKED)
	), renewed AS (
		UPDATE /* schema */operations
		SET due_at = greatest(due_at, clock_timestamp() + $2::interval)
		FROM unlocked w
		WHERE op_key = w.key
			AND fence = w.token AND claimed_at = w.claimed AND owner IS NOT NULL AND due_at > clock_timestamp()
		RETURNING w.n
	)
	SELECT n, n IN (SELECT n FROM renewed) AS renewed, o.cancel_requested IS TRUE AS cancel_requested,
		n IN (SELECT n FROM renewed) OR o.cancel_requested IS NOT NULL AS held
	FROM leases w
	LEFT JOIN LATERAL (
		SELECT cancel_requested
		FROM /* schema */operations
		WHERE op_key = w.key
			AND fence = w.token AND claimed_at = w.claimed AND owner IS NOT NULL AND due_at > clock_timestamp()
		LIMIT 1
	) o ON true`

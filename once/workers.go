package once

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once/internal/store"
)

const (
	// The number of running handlers grows by at most rampStep per rampInterval. Otherwise, when many operations become
	// due at once, the first process to notice could take all of them while the other processes stay idle.
	rampStep     = 16
	rampInterval = 40 * time.Millisecond

	minPollInterval = 10 * time.Millisecond
)

// workers runs operations for a sweeper that has no Queue. It takes only as many as it can start at once.
type workers struct {
	*Client
	wake      chan struct{} // signaled when an operation is enqueued or a handler returns
	listening atomic.Bool
	group     sync.WaitGroup

	limit    int       // how many handlers may run at present; see rampStep
	raisedAt time.Time // when limit was last set
	busyAt   time.Time // when an operation was last taken

	mu      sync.Mutex
	running map[string]int // by kind
}

func (c *Client) runWorkers(ctx context.Context) {
	handlerCtx, cancel := withGrace(ctx, c.config.ShutdownGrace)
	defer cancel()
	w := &workers{Client: c, wake: make(chan struct{}, 1), running: map[string]int{}}
	defer w.group.Wait()
	w.group.Go(func() { w.listen(ctx) })

	for ctx.Err() == nil {
		wait, err := w.fill(ctx, handlerCtx)
		if err != nil {
			_ = store.Sleep(ctx, c.sweepFailed(ctx, err))
			continue
		}
		if !w.listening.Load() { // poll often while there is work, and rarely when idle
			wait = min(wait, max(time.Since(w.busyAt)/10, minPollInterval))
		}
		select {
		case <-w.wake:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// fill starts handlers until nothing is due or there is no room, and returns how long to wait before the next call.
func (w *workers) fill(ctx, handlerCtx context.Context) (time.Duration, error) {
	kinds, room := w.room()
	if room == 0 {
		return rampInterval, nil
	}
	wait, err := w.untilDue(ctx, kinds)
	if err != nil {
		return 0, err
	}
	if wait > 0 {
		return wait, nil
	}

	for ; room > 0; kinds, room = w.room() {
		due, err := w.sweepBatch(ctx, kinds, room)
		if err != nil {
			return 0, err
		}
		for _, d := range due {
			w.start(handlerCtx, d)
		}
		if len(due) < room {
			break
		}
	}
	return minSweepInterval, nil
}

// room returns the kinds that may start more handlers, and how many operations to take next. If there are several
// kinds, it leaves out any kind that is using three quarters of the capacity. Otherwise one kind's slow handlers could
// take every slot and stop the other kinds.
func (w *workers) room() (kinds []string, n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	capacity, total := w.config.Concurrency, 0
	for _, running := range w.running {
		total += running
	}
	if time.Since(w.raisedAt) >= rampInterval {
		w.limit, w.raisedAt = min(total+rampStep, capacity), time.Now()
	}

	kinds = w.kinds()
	if len(kinds) > 1 {
		kinds = slices.DeleteFunc(kinds, func(kind string) bool { return w.running[kind] >= capacity-capacity/4 })
	}
	return kinds, min(w.limit-total, max(capacity/8, 1))
}

func (w *workers) start(ctx context.Context, d Delivery) {
	count := func(n int) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.running[d.Kind] += n
	}
	count(1)
	w.busyAt = time.Now()
	w.group.Go(func() {
		w.runDelivery(ctx, d)
		count(-1)
		w.signal()
	})
}

func (w *workers) signal() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// notify wakes the sweepers that have no Queue when tx commits.
func notify(ctx context.Context, tx pgx.Tx) error {
	if _, err := tx.Exec(ctx, `NOTIFY once_operations`); err != nil {
		return fmt.Errorf("notifying the sweepers: %w", err)
	}
	return nil
}

// listen signals w.wake for each PostgreSQL notification, until ctx is done. The sweeper also polls, so an error here
// only delays operations.
func (w *workers) listen(ctx context.Context) {
	pool, err := w.dedicatedPool(1)
	if err != nil {
		return
	}
	defer pool.Close()
	for {
		err := pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error { return w.receive(ctx, conn.Conn()) })
		if err == nil || store.Sleep(ctx, 5*time.Second) != nil {
			return
		}
		w.config.Logger.DebugContext(ctx, "listening for operations failed", "error", err)
	}
}

// receive listens on conn until the connection fails or ctx is done. Behind a pooler such as PgBouncer, it returns nil
// without listening, because the pooler would pass the notifications to its other clients.
func (w *workers) receive(ctx context.Context, conn *pgx.Conn) error {
	var pid uint32
	if err := conn.QueryRow(ctx, `SELECT pg_backend_pid()`).Scan(&pid); err != nil {
		return err
	}
	if pid != conn.PgConn().PID() { // a pooler announces a made-up process ID
		return nil
	}
	if _, err := conn.Exec(ctx, `LISTEN once_operations`); err != nil {
		return err
	}
	w.listening.Store(true)
	defer w.listening.Store(false)
	for {
		w.signal()
		if _, err := conn.WaitForNotification(ctx); err != nil {
			return err
		}
	}
}

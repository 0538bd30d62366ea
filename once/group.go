package once

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"once/internal/store"
)

// group combines concurrent writes of one type, claims or checkpoints, into one statement. Most of a write's cost is
// per statement rather than per row, so the writes that arrive while one statement runs are sent together in the next.
// A write that arrives when no statement is running is sent at once.
type group struct {
	client *Client
	// sql takes a JSON array of writes as $1, checks each write's own conditions, and returns the operations that it
	// has updated. $2 says what to do if another transaction has locked an operation: true waits for the lock, and
	// false skips the write, so that it does not hold up the rest of its group.
	//
	// The condition that skips locked operations must have the form key = (SELECT ...). The planner expects an equality
	// to keep one row, and so uses the primary key. With EXISTS or ANY, a plan that was cached while the table was
	// small would go on scanning the whole table.
	sql string

	mu      sync.Mutex
	queue   []*write
	sending bool
}

const maxGroupSize = 64

// writtenRow holds the columns that a group's statement returns.
type writtenRow struct {
	Operation
	Woken bool // only from claimSQL: the operation is running because Wake was called

	sentAt time.Time // when the statement was sent, on the local clock; the lease's expiry is measured from it
}

// write is one caller's part of a group. updated and err are set before done is closed.
type write struct {
	ctx  context.Context
	key  Key
	json string

	done    chan struct{}
	updated writtenRow
	err     error
}

// do performs one write and returns the updated operation, or ErrNotFound if the write's conditions do not hold.
//
// The group's statement skips a write whose row is locked, and fails altogether if any write has an invalid value. In
// both cases do sends the write again on its own, so one operation's trouble affects no other. If the row stays locked
// for lockWait, the error satisfies store.IsLocked.
func (g *group) do(ctx context.Context, key Key, fields any, lockWait time.Duration) (writtenRow, error) {
	encoded, err := store.Marshal(fields)
	if err != nil {
		return writtenRow{}, err
	}
	w := &write{ctx: ctx, key: key, json: string(encoded), done: make(chan struct{})}

	g.mu.Lock()
	g.queue = append(g.queue, w)
	if !g.sending {
		g.sending = true
		go g.drain()
	}
	g.mu.Unlock()

	select {
	case <-ctx.Done():
		return writtenRow{}, ctx.Err()
	case <-w.done:
	}
	if errors.Is(w.err, ErrNotFound) || rolledBack(w.err) {
		return store.RetryLocked(ctx, lockWait, func() (writtenRow, error) { return g.sendAlone(ctx, w) })
	}
	return w.updated, w.err
}

// sendAlone sends one write, and waits briefly if its row is locked. PostgreSQL runs a pgx.Batch as one transaction, so
// the lock timeout applies to the write and to nothing after it.
func (g *group) sendAlone(ctx context.Context, w *write) (updated writtenRow, _ error) {
	var batch pgx.Batch
	batch.Queue(`SELECT set_config('lock_timeout', '20ms', true)`)
	batch.Queue(g.client.schema.Qualify(g.sql), "["+w.json+"]", true).Query(func(rows pgx.Rows) (err error) {
		if rows.Next() {
			updated, err = pgx.RowToStructByNameLax[writtenRow](rows)
		}
		return err
	})
	err := g.withConn(ctx, func(ctx context.Context, conn *pgxpool.Conn) error {
		sentAt := time.Now()
		err := conn.SendBatch(ctx, &batch).Close()
		updated.sentAt = sentAt
		return err
	})
	if err != nil {
		return writtenRow{}, err
	}
	if updated.Key == "" {
		return writtenRow{}, ErrNotFound
	}
	return updated, nil
}

// rolledBack reports whether err proves that a statement changed nothing, so that it can be sent again. A fatal error
// or a pooler's connection error (SQLSTATE class 08) is no proof, because either may arrive after the commit.
func rolledBack(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && e.SeverityUnlocalized == "ERROR" && !strings.HasPrefix(e.Code, "08")
}

// drain sends groups until the queue is empty. A statement can hang, as on a dead connection, and the leases of the
// writes queued behind it would expire. So if a statement takes a tenth of LeaseTTL, a timer calls drain in a new
// goroutine, which takes over the queue. The old call returns when its statement ends.
func (g *group) drain() {
	for writes := g.take(); len(writes) > 0; writes = g.take() {
		takeover := time.AfterFunc(g.client.config.LeaseTTL/10, g.drain)
		g.sendGroup(writes)
		for _, w := range writes {
			close(w.done)
		}
		if !takeover.Stop() {
			return
		}
	}
}

// sendGroup sends writes in one statement, which joins the first write's trace. One caller that gives up must not fail
// the others' writes, so the statement is canceled only when every caller has given up. Running on after that would
// occupy a connection, and could take leases that nobody would use.
func (g *group) sendGroup(writes []*write) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(writes[0].ctx))
	defer cancel()
	go func() {
		for _, w := range writes {
			select {
			case <-w.ctx.Done():
			case <-ctx.Done():
			}
		}
		cancel()
	}()
	g.send(ctx, writes)
}

// take removes the next group's writes from the queue. A statement can update a row only once, so a second write to the
// same operation stays in the queue for a later group.
func (g *group) take() (writes []*write) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var later []*write
	for _, w := range g.queue {
		switch {
		case w.ctx.Err() != nil: // its caller has given up
		case len(writes) == maxGroupSize, slices.ContainsFunc(writes, func(o *write) bool { return o.key == w.key }):
			later = append(later, w)
		default:
			writes = append(writes, w)
		}
	}
	g.queue = later
	g.sending = len(writes) > 0
	return writes
}

// send runs the statement and sets the result of each write.
func (g *group) send(ctx context.Context, writes []*write) {
	encoded := make([]string, len(writes))
	for i, w := range writes {
		encoded[i] = w.json
	}
	updated, err := g.query(ctx, "["+strings.Join(encoded, ",")+"]")

	for _, w := range writes {
		switch i := slices.IndexFunc(updated, func(op writtenRow) bool { return op.Key == w.key }); {
		case err != nil:
			w.err = err
		case i < 0:
			w.err = ErrNotFound
		default:
			w.updated, w.err = updated[i], nil
		}
	}
}

// query runs the statement for writes, a JSON array, and skips the operations that are locked.
func (g *group) query(ctx context.Context, writes string) (updated []writtenRow, err error) {
	err = g.withConn(ctx, func(ctx context.Context, conn *pgxpool.Conn) (err error) {
		sentAt := time.Now()
		rows, _ := conn.Query(ctx, g.client.schema.Qualify(g.sql), writes, false)
		updated, err = pgx.CollectRows(rows, pgx.RowToStructByNameLax[writtenRow])
		for i := range updated {
			updated[i].sentAt = sentAt
		}
		return err
	})
	return updated, err
}

// withConn calls fn with a connection, and gives it LeaseTTL to finish, in case the connection is dead. The wait for a
// busy pool does not count toward that limit, because the heartbeat renews the leases meanwhile.
func (g *group) withConn(ctx context.Context, fn func(context.Context, *pgxpool.Conn) error) error {
	conn, err := g.client.acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release()
	ctx, cancel := context.WithTimeout(ctx, g.client.config.LeaseTTL)
	defer cancel()
	return fn(ctx, conn)
}

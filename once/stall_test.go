package once_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/internal/store"
)

// failoverProxy imitates a failover from a hung primary. The connections that exist at that moment stay open but never
// answer again, and their transactions are lost. New connections work.
type failoverProxy struct {
	mu      sync.Mutex
	servers []net.Conn
	trigger string // the failover happens when a client sends this text
	failed  bool
}

func (p *failoverProxy) configure(c *pgx.ConnConfig) {
	dial := c.DialFunc
	c.TLSConfig = nil
	c.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		server, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.servers = append(p.servers, server)
		client, proxy := net.Pipe()
		go func() { _, _ = io.Copy(proxy, server) }()
		go p.forward(proxy, server)
		return client, nil
	}
}

func (p *failoverProxy) forward(client, server net.Conn) {
	defer server.Close()
	for buffer := make([]byte, 1<<16); ; {
		n, err := client.Read(buffer)
		if err != nil {
			return
		}
		p.mu.Lock()
		if !p.failed && p.trigger != "" && bytes.Contains(buffer[:n], []byte(p.trigger)) {
			p.failed = true
			for _, server := range p.servers {
				_ = server.Close()
			}
		}
		p.mu.Unlock()
		_, _ = server.Write(buffer[:n])
	}
}

func (p *failoverProxy) failAt(trigger string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.trigger = trigger
}

func (p *failoverProxy) hasFailed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failed
}

func TestRun_EndsWhenAFailoverLeavesItOnADeadConnection(t *testing.T) {
	// Each case is named for the text of the statement that hangs, and is the first run's handler.
	type handler func(context.Context, *once.Op, *failoverProxy) error
	succeed := func(context.Context, *once.Op, *failoverProxy) error { return nil }
	cases := map[string]handler{
		"begin": succeed, "SET state = 'done'": succeed, "INSERT INTO changes": succeed, "commit\x00": succeed,
		"rollback": func(_ context.Context, op *once.Op, _ *failoverProxy) error {
			op.OnCommit(func(context.Context, pgx.Tx) error { return errors.New("refused") })
			return nil
		},
		"SET (state, due_at, reason)": func(context.Context, *once.Op, *failoverProxy) error { return once.Snooze(0) },
		"pg_backend_pid": func(_ context.Context, op *once.Op, proxy *failoverProxy) error {
			op.OnCommit(func(context.Context, pgx.Tx) error {
				if proxy.hasFailed() {
					return nil
				}
				return store.ErrLocked // sends the commit to the line
			})
			return nil
		},
		"-- ping": func(ctx context.Context, op *once.Op, _ *failoverProxy) error {
			<-time.After(1100 * time.Millisecond) // pgxpool pings a connection that has been idle for a second
			return op.Save(ctx)
		},
	}

	// The cases mostly wait, so they run together, whatever the limit on parallel tests.
	base := optest.New(t)
	base.Exec(`CREATE TABLE changes (key text PRIMARY KEY)`)
	var runs sync.WaitGroup
	defer runs.Wait()
	for trigger, handle := range cases {
		f, proxy, config := base, new(failoverProxy), base.Pool.Config()
		proxy.configure(config.ConnConfig)
		config.MaxConns = 2 // one commit slot
		var err error
		f.Pool, err = pgxpool.NewWithConfig(ctx, config)
		require.NoError(t, err)
		t.Cleanup(f.Pool.Close)
		f = f.With(once.Config{LeaseTTL: 3 * time.Second, Timeout: time.Hour})
		transfer.Handle(f.Client, func(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
			op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
				_, err := tx.Exec(ctx, `INSERT INTO changes VALUES ($1)`, op.Key)
				return err
			})
			if proxy.hasFailed() {
				return "ok", nil
			}
			proxy.failAt(trigger)
			return "ok", handle(ctx, op, proxy)
		})
		key := base.Enqueue([]byte(trigger))
		runs.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, time.Minute)
			defer cancel()
			for op := (once.Operation{}); !op.Succeeded() && ctx.Err() == nil; base.MakeDue(key) {
				op, _ = f.Run(ctx, key, nil)
			}
			assert.NoError(t, ctx.Err(), "the run hangs at %q", trigger)
			assert.True(t, proxy.hasFailed(), "%q was never sent", trigger)
		})
	}
	runs.Wait()
	require.Equal(t, len(cases), base.Count(`changes`))
}

func TestFinish_KeepsItsResultWhenEveryPooledConnectionIsDead(t *testing.T) {
	proxy := new(failoverProxy)
	f := optest.New(t, proxy.configure).With(once.Config{LeaseTTL: 3 * time.Second})
	var conns []*pgxpool.Conn
	for range 10 {
		conn, err := f.Pool.Acquire(ctx)
		require.NoError(t, err)
		conns = append(conns, conn)
	}
	for _, conn := range conns {
		conn.Release()
	}
	op := f.Lease(f.Enqueue(1))
	f.Advance(-time.Hour) // the lease lasts, however slow the machine is
	proxy.failAt("begin")

	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	require.NoError(t, op.Finish(ctx, "ok", nil))
	require.True(t, op.Succeeded())
}

func TestWithTimeout_EndsEachFormOfStatement(t *testing.T) {
	const hang = `SELECT pg_sleep(60)::text`
	db := store.WithTimeout(optest.New(t).Pool, 20*time.Millisecond)
	_, err := db.Exec(ctx, hang)
	require.Error(t, err)
	require.Error(t, db.QueryRow(ctx, hang).Scan(new(string)))
	rows, _ := db.Query(ctx, hang)
	_, err = pgx.CollectRows(rows, pgx.RowTo[string])
	require.Error(t, err)
}

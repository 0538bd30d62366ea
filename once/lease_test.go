package once_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

// eventually waits for a condition.
func eventually(t *testing.T, condition func() bool) {
	t.Helper()
	require.Eventually(t, condition, time.Minute, 10*time.Millisecond)
}

// startSweeper runs the fixture's sweeper. stop cancels it and waits until it has returned.
func startSweeper(f optest.Fixture) (stop func()) {
	running, cancel := context.WithCancel(ctx)
	var sweeper sync.WaitGroup
	sweeper.Go(func() { f.RunSweeper(running) })
	stop = func() { cancel(); sweeper.Wait() }
	f.T.Cleanup(stop)
	return stop
}

// sendStep performs a step without a lookup.
func sendStep(ctx context.Context, op *once.Op, send func(context.Context) error) (string, error) {
	return once.Call(ctx, op, once.Step[string]{
		Name: "send", Send: func(ctx context.Context, _ *once.CallInfo) (string, error) { return "sent", send(ctx) },
	})
}

// https://github.com/hibiken/asynq/issues/1030, https://github.com/riverqueue/river/issues/695
func TestHeartbeat_RenewsWhileHandlersHoldEveryConnection(t *testing.T) {
	const ttl = 3 * time.Second
	const sleeping = `pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'`
	f := optest.New(t).With(once.Config{LeaseTTL: ttl})
	handlers := int(f.Pool.Config().MaxConns) + 1 // the first only waits for a connection
	var connected sync.WaitGroup
	connected.Add(handlers)
	transfer.Handle(f.Client, func(ctx context.Context, op *once.Op, p optest.Params) (string, error) {
		if op.Claims == 1 {
			connected.Done()
			connected.Wait() // for the other claims, which need a connection
		}
		if p.ID == "0" {
			assert.Eventually(t, func() bool { return f.Count(sleeping) == handlers-1 }, time.Minute, ttl/100)
		} else if _, err := f.Pool.Exec(ctx, `SELECT pg_sleep($1)`, 1.5*ttl.Seconds()); err != nil {
			return "", err
		}
		return sendStep(ctx, op, func(context.Context) error { return nil })
	})
	for id := range handlers {
		f.Enqueue(id)
	}
	f.MustSweep()
	require.Equal(t, handlers, f.Count(`operations WHERE outcome = 'succeeded' AND claims = 1`))
}

func TestHeartbeat_InterruptsAHandlerWhoseLeaseIsLost(t *testing.T) {
	base := optest.New(t)
	f := base.Handling(func(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
		base.MakeDue(op.Key)
		<-ctx.Done()
		assert.ErrorIs(t, context.Cause(ctx), once.ErrLeaseLost)
		return "", ctx.Err()
	})
	_, err := f.Run(ctx, f.Enqueue(1), nil)
	require.ErrorIs(t, err, once.ErrLeaseLost)
}

// hangingNetwork is a tracer. Once cut, it makes every statement hang until the test ends, whatever its context.
type hangingNetwork struct {
	test context.Context
	cut  atomic.Bool
}

func (n *hangingNetwork) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	if n.cut.Load() {
		<-n.test.Done()
	}
	return ctx
}

func (*hangingNetwork) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func TestHeartbeat_InterruptsAHandlerBeforeItsLeaseExpiresWhileRenewalsHang(t *testing.T) {
	network := &hangingNetwork{test: t.Context()}
	f := optest.New(t, func(c *pgx.ConnConfig) { c.Tracer = network }).With(once.Config{LeaseTTL: 3 * time.Second})
	op := f.Lease(f.Enqueue(1))
	err := op.Adapter().Track(ctx, func(ctx context.Context) (once.CallInfo, error) {
		network.cut.Store(true)
		select {
		case <-ctx.Done():
		case <-time.After(time.Until(*op.DueAt)):
		}
		return once.CallInfo{}, context.Cause(ctx)
	})
	require.ErrorIs(t, err, once.ErrLeaseLost)
}

func TestRun_TimeoutLeavesTheOutcomeUnknown(t *testing.T) {
	f := optest.New(t)
	for name, reaction := range map[string]func(error) error{
		"plain":  func(err error) error { return err },
		"final":  once.Fail,
		"snooze": func(error) error { return once.Snooze(time.Second) },
	} {
		f := f.With(f.Config())
		transfer.WithTimeout(50*time.Millisecond).Handle(f.Client,
			func(ctx context.Context, _ *once.Op, _ optest.Params) (string, error) {
				<-ctx.Done()
				return "", reaction(ctx.Err())
			})
		op := f.MustRun(f.Enqueue(name))
		require.Equal(t, []any{once.Waiting, true}, []any{op.State, op.OutcomeUnknown}, name)
	}
}

func TestRun_LeavesAHandlerBehindThatIgnoresItsTimeout(t *testing.T) {
	resume, returned := make(chan struct{}), make(chan error)
	f := optest.New(t).With(once.Config{LeaseTTL: time.Hour, Timeout: 50 * time.Millisecond}).
		Handling(func(_ context.Context, op *once.Op, _ optest.Params) (string, error) {
			<-resume
			err := op.Adapter().Track(ctx, func(context.Context) (once.CallInfo, error) { return send(ctx) })
			returned <- err
			return "", err
		})
	op := f.MustRun(f.Enqueue(1))
	require.Equal(t, []any{once.Waiting, true}, []any{op.State, op.OutcomeUnknown})
	require.Contains(t, op.Error, "timed out after 50ms")
	require.Equal(t, 1, op.Attempts, "the handler may have called its provider")

	close(resume)
	require.ErrorIs(t, <-returned, once.ErrLeaseLost)
}

func TestRun_WaitsForASlowCommitAfterAnInterruption(t *testing.T) {
	running, stop := context.WithCancel(ctx)
	f := optest.New(t).Handling(func(_ context.Context, op *once.Op, _ optest.Params) (string, error) {
		stop()
		op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
			_, err := tx.Exec(ctx, `SELECT pg_sleep(3.5)`)
			return err
		})
		return "ok", nil
	})
	op, err := f.Run(running, f.Enqueue(1), nil)
	require.NoError(t, err)
	require.True(t, op.Succeeded())
}

func TestOnCommit_CanUseThePool(t *testing.T) {
	f := optest.New(t)
	connections := int(f.Pool.Config().MaxConns)
	var started sync.WaitGroup
	started.Add(3 * connections)
	transfer.Handle(f.Client, func(_ context.Context, op *once.Op, _ optest.Params) (string, error) {
		started.Done()
		started.Wait()
		op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, `SELECT pg_sleep(0.2)`); err != nil { // lets the others begin
				return err
			}
			ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
			defer cancel()
			_, err := f.Get(ctx, op.Key)
			return err
		})
		return "ok", nil
	})
	for id := range 3 * connections {
		f.Enqueue(id)
	}
	f.MustSweep()
	require.Equal(t, 3*connections, f.Count(`operations WHERE outcome = 'succeeded'`))
}

func TestOnCommit_ThatHangsIsTakenOver(t *testing.T) {
	f := optest.New(t)
	hung := f.With(once.Config{LeaseTTL: 2 * time.Second}).Lease(f.Enqueue(1))
	other := f.Handling(optest.Succeed)
	hung.OnCommit(func(context.Context, pgx.Tx) error {
		eventually(t, func() bool { other.MustSweep(); return f.Read(hung.Key).Succeeded() })
		return nil
	})
	require.ErrorIs(t, complete(hung), once.ErrLeaseLost)
}

func TestOnCommit_ThatIgnoresItsTimeoutGivesUpItsConnection(t *testing.T) {
	f := optest.New(t).With(once.Config{LeaseTTL: time.Hour, Timeout: time.Second}).
		Handling(func(_ context.Context, op *once.Op, _ optest.Params) (string, error) {
			op.OnCommit(func(context.Context, pgx.Tx) error { <-t.Context().Done(); return nil })
			return "ok", nil
		})
	require.Equal(t, once.Waiting, f.MustRun(f.Enqueue(1)).State)
	eventually(t, func() bool { return f.Pool.Stat().AcquiredConns() == 0 })
}

func TestOnCommit_MayOutlastTheLeaseTTL(t *testing.T) {
	f := optest.New(t).With(once.Config{LeaseTTL: 2 * time.Second}).
		Handling(func(running context.Context, op *once.Op, _ optest.Params) (string, error) {
			op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
				_, err := tx.Exec(ctx, `SELECT pg_sleep(2.5)`)
				assert.NoError(t, err, "a slow transaction is not a stalled one")
				return errors.Join(err, running.Err())
			})
			return "ok", nil
		})
	require.True(t, f.MustRun(f.Enqueue(1)).Succeeded())
}

func TestOnCommit_CannotCommit(t *testing.T) {
	f := optest.New(t)
	op := f.Lease(f.Enqueue(1))
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error { return tx.Commit(ctx) })
	require.NoError(t, complete(op))
	require.Equal(t, once.Waiting, f.Read(op.Key).State)
}

func TestLocks_DoNotHoldConnections(t *testing.T) {
	f := optest.New(t).Handling(optest.Succeed)
	var (
		pending, done, held []once.Key
		calls               sync.WaitGroup
	)
	for id := range int(f.Pool.Config().MaxConns) {
		pending = append(pending, f.Enqueue(id))
		done = append(done, f.Finish(f.Enqueue(100+id), nil).Key)
		held = append(held, f.Enqueue(200+id))
	}
	var leases []once.Lease
	for _, key := range held {
		leases = append(leases, f.Lease(key))
	}
	f.Lock(append(pending, done...)...)
	unlock := f.Lock(held...)

	var finishing sync.WaitGroup
	for i, lease := range leases {
		finishing.Go(func() { assert.NoError(t, complete(lease), "a result waits for the lock") })
		calls.Go(func() {
			_, err := f.Run(ctx, pending[i], nil)
			assert.True(t, once.IsSkipped(err), err)
		})
		calls.Go(func() {
			op, err := f.Run(ctx, done[i], nil)
			assert.NoError(t, err)
			assert.True(t, op.Succeeded())
		})
	}
	calls.Wait()
	require.True(t, f.MustRun(f.Enqueue("unrelated")).Succeeded())

	unlock()
	finishing.Wait()
	require.Zero(t, f.Count(`operations WHERE state = 'running'`))
}

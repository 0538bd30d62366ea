package once_test

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

// together starts writes so that they are queued at the same time, in order. Each channel receives one's error.
func together(f optest.Fixture, writes ...func(context.Context) error) (results []chan error) {
	queued, release := f.HoldGroups()
	defer release()
	for i, write := range writes {
		result := make(chan error, 1)
		results = append(results, result)
		go func() { result <- write(f.T.Context()) }()
		require.Eventually(f.T, func() bool { return queued() == i+1 }, time.Minute, time.Millisecond)
	}
	return results
}

func claim(f optest.Fixture, key once.Key) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := f.Claim(ctx, key, nil)
		return err
	}
}

func TestGroup_ClaimsShareATransaction(t *testing.T) {
	f := optest.New(t)
	first, second, done := f.Enqueue(1), f.Enqueue(2), f.Enqueue(3)
	f.Finish(done, nil)

	results := together(f, claim(f, first), claim(f, done), claim(f, first), claim(f, second))
	require.NoError(t, <-results[0])
	require.ErrorIs(t, <-results[1], once.ErrNotDue)
	require.ErrorIs(t, <-results[2], once.ErrLeaseHeld)
	require.NoError(t, <-results[3])
	require.Equal(t, 1, f.Count(`(SELECT DISTINCT xmin::text FROM operations WHERE state = 'running') transactions`))
	require.Equal(t, []string{"claimed"}, f.EventTypes(first))
}

func TestGroup_EachCheckpointHasItsOwnFenceAndValues(t *testing.T) {
	f := optest.New(t)
	stale := f.Lease(f.Enqueue(1))
	f.MakeDue(stale.Key)
	current, other := f.Lease(stale.Key), f.Lease(f.Enqueue(2))
	stale.Store("by", "stale")
	current.Store("by", "current")
	other.Store("by", "other")

	results := together(f, stale.Save, other.Save, current.Save)
	require.ErrorIs(t, <-results[0], once.ErrLeaseLost)
	require.NoError(t, <-results[1])
	require.NoError(t, <-results[2])
	require.JSONEq(t, `{"handler:by": "current"}`, string(f.Read(stale.Key).Checkpoint))
	require.JSONEq(t, `{"handler:by": "other"}`, string(other.Checkpoint))
}

func TestGroup_AnInvalidWriteFailsAlone(t *testing.T) {
	f := optest.New(t)
	invalid, valid := f.Lease(f.Enqueue(1)), f.Lease(f.Enqueue(2))
	invalid.Store("text", json.RawMessage(`"\ud83d"`))

	results := together(f, invalid.Save, valid.Save)
	require.ErrorAs(t, <-results[0], new(*once.StuckError))
	require.NoError(t, <-results[1])
}

func TestGroup_ALockedRowBlocksOnlyItsOwnWrite(t *testing.T) {
	f := optest.New(t)
	locked, free := f.Enqueue(1), f.Enqueue(2)
	unlock := f.Lock(locked)

	results := together(f, claim(f, locked), claim(f, free))
	require.NoError(t, <-results[1])
	require.NoError(t, claim(f, f.Enqueue(3))(ctx))
	unlock()
	require.NoError(t, <-results[0])
}

func TestGroup_ADuplicateDoesNotWaitForTheLeaseHoldersTransaction(t *testing.T) {
	f := optest.New(t, func(c *pgx.ConnConfig) { c.RuntimeParams["lock_timeout"] = "5s" })
	stale := f.Lease(f.Enqueue(1))
	f.MakeDue(stale.Key)
	current := f.Lease(stale.Key)

	current.OnCommit(func(ctx context.Context, _ pgx.Tx) error {
		assert.ErrorIs(t, claim(f, current.Key)(ctx), once.ErrLeaseHeld)
		assert.ErrorIs(t, stale.Save(ctx), once.ErrLeaseLost)
		return nil
	})
	require.NoError(t, current.Finish(ctx, "ok", nil))
}

// deadConnection is a tracer. Once armed, it makes the next statement hang until its context is done.
type deadConnection struct {
	test  context.Context
	armed atomic.Bool
	hung  chan context.Context
}

func newDeadConnection(t *testing.T) (optest.Fixture, *deadConnection) {
	dead := &deadConnection{test: t.Context(), hung: make(chan context.Context, 1)}
	return optest.New(t, func(c *pgx.ConnConfig) { c.Tracer = dead }), dead
}

func (d *deadConnection) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	if d.armed.Swap(false) {
		d.hung <- ctx
		select {
		case <-ctx.Done():
		case <-d.test.Done():
		}
	}
	return ctx
}

func (*deadConnection) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func TestGroup_AHungStatementDoesNotCostOthersTheirLeases(t *testing.T) {
	f, dead := newDeadConnection(t)
	f = f.With(once.Config{LeaseTTL: 15 * time.Second})
	unlucky, other := f.Lease(f.Enqueue(1)), f.Lease(f.Enqueue(2))

	dead.armed.Store(true)
	go func() { _ = unlucky.Save(t.Context()) }()
	<-dead.hung
	require.NoError(t, other.Save(ctx))
}

func TestGroup_AStatementIsCanceledWithItsLastCaller(t *testing.T) {
	f, dead := newDeadConnection(t)
	first, second := f.Enqueue(1), f.Enqueue(2)
	firstCtx, cancelFirst := context.WithCancel(ctx)
	secondCtx, cancelSecond := context.WithCancel(ctx)

	dead.armed.Store(true)
	results := together(f,
		func(context.Context) error { return claim(f, first)(firstCtx) },
		func(context.Context) error { return claim(f, second)(secondCtx) })
	statement := <-dead.hung

	cancelFirst()
	require.ErrorIs(t, <-results[0], context.Canceled)
	require.NoError(t, statement.Err())

	cancelSecond()
	require.ErrorIs(t, <-results[1], context.Canceled)
	require.Eventually(t, func() bool { return f.Pool.Stat().AcquiredConns() == 0 }, 15*time.Second, time.Millisecond)
	require.Zero(t, f.Count(`operations WHERE state = 'running'`))
}

func TestGroup_ACheckpointTooDeepToReadBackFailsAlone(t *testing.T) {
	const maxDepth = 10000 // of encoding/json; the checkpoint adds one level
	f := optest.New(t)
	deep, valid := f.Lease(f.Enqueue(1)), f.Lease(f.Enqueue(2))
	deep.Store("response", json.RawMessage(strings.Repeat("[", maxDepth)+strings.Repeat("]", maxDepth)))

	saved := together(f, valid.Save, func(ctx context.Context) error {
		assert.ErrorAs(t, deep.Save(ctx), new(*once.StuckError))
		return deep.Save(ctx) // without the value
	})
	require.NoError(t, <-saved[0])
	require.NoError(t, <-saved[1])
}

func TestGroup_DoesNotResendAWriteThatMayHaveCommitted(t *testing.T) {
	f := optest.New(t)
	for name, failure := range map[string]string{
		"from a pooler":   `RAISE connection_failure`,
		"from the server": `PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(60)`,
	} {
		lease := f.Lease(f.Enqueue(name))
		f.Exec(`
			CREATE SEQUENCE writes;
			CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql
				AS $$BEGIN PERFORM nextval('writes'); ` + failure + `; END$$;
			CREATE TRIGGER fail BEFORE UPDATE ON operations EXECUTE FUNCTION fail()`)
		err := lease.Save(ctx)
		require.Error(t, err, name)
		require.False(t, errors.As(err, new(*once.StuckError)), name)
		require.Equal(t, 1, f.Count(`writes WHERE is_called AND last_value = 1`), name)
		f.Exec(`DROP FUNCTION fail CASCADE; DROP SEQUENCE writes`)
	}
}

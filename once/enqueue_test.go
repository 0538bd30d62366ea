package once_test

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/internal/store"
)

func TestEnqueue_DetectsConcurrentFingerprintConflict(t *testing.T) {
	f := optest.New(t)
	first, err := f.Pool.Begin(ctx)
	require.NoError(t, err)
	defer first.Rollback(ctx)
	_, err = transfer.EnqueueTx(ctx, f.Client, first, params(1, 100), nil)
	require.NoError(t, err)

	second := make(chan error, 1)
	go func() {
		_, err := transfer.Enqueue(ctx, f.Client, params(1, 200), nil)
		second <- err
	}()
	require.Eventually(t, func() bool {
		return f.DB.QueryRow(ctx, `SELECT FROM pg_stat_activity
			WHERE datname = current_database() AND wait_event_type = 'Lock'`).Scan() == nil
	}, time.Minute, 5*time.Millisecond)
	require.NoError(t, first.Commit(ctx))
	require.ErrorIs(t, <-second, once.ErrFingerprint)
}

func TestSchema_RejectsIllegalStates(t *testing.T) {
	f := optest.New(t)
	f.Enqueue(1)
	const done = `state = 'done', due_at = NULL, finished_at = now()`
	for constraint, set := range map[string]string{
		"open_has_due_at":    `due_at = NULL`,
		"running_has_owner":  `state = 'running', fence = 1`,
		"running_has_fence":  `state = 'running', owner = 'w'`,
		"waiting_has_reason": `state = 'waiting'`,
		"stuck_has_error":    `state = 'stuck', due_at = NULL`,
		"done_has_outcome":   done,
		"done_is_known":      done + `, outcome = 'failed', outcome_unknown = true`,
	} {
		_, err := f.DB.Exec(ctx, `UPDATE operations SET `+set)
		require.ErrorContains(t, err, constraint)
	}
}

func TestEnqueue_IsIdempotent(t *testing.T) {
	f := optest.New(t)
	request := transfer.Request(params(1, 100), nil)
	results := enqueueMany(f, request, request)
	key := results[0].Key
	require.Equal(t, []once.Enqueued{{Key: key, Created: true}, {Key: key}}, results)
	require.Equal(t, "a1", f.Read(key).SubjectID)

	f.Finish(key, nil)
	require.Equal(t, []once.Enqueued{{Key: key, Done: true}}, enqueueMany(f, request))
	require.Equal(t, []string{"claimed", "completed", "replayed"}, f.EventTypes(key))
}

func TestEnqueue_RefusalAffectsNeitherTheBatchNorTheTransaction(t *testing.T) {
	f := optest.New(t)
	declined := f.Finish(f.Enqueue(1), once.Decline(nil))
	results := enqueueMany(f,
		transfer.Request(params(1, 200), nil), transfer.Request(params("\x00", 100), nil),
		transfer.Request(params(2, 100), nil), transfer.Request(params(2, 200), nil))
	require.ErrorIs(t, results[0].Err, once.ErrFingerprint)
	require.ErrorContains(t, results[1].Err, "NUL")
	require.True(t, results[2].Created)
	require.ErrorIs(t, results[3].Err, once.ErrFingerprint)

	require.NoError(t, pgx.BeginFunc(ctx, f.Pool, func(tx pgx.Tx) error {
		_, err := transfer.EnqueueTx(ctx, f.Client, tx, params(1, 200), nil)
		require.ErrorIs(t, err, once.ErrFingerprint)
		_, err = transfer.EnqueueTx(ctx, f.Client, tx, params(3, 100), nil)
		return err
	}))
	require.Equal(t, 2, f.Count(`operations WHERE state = 'pending' AND params ->> 'amount' = '100'`))
	require.Equal(t, declined, f.Read(declined.Key))
}

func TestEnqueue_AgeStartsAtRunAt(t *testing.T) {
	f := optest.New(t)
	key, err := transfer.Enqueue(ctx, f.Client, params(1, 100), &once.Options{RunAt: time.Now().Add(-25 * time.Hour)})
	require.NoError(t, err)
	op := f.Lease(key)
	require.Greater(t, op.Age(), 24*time.Hour)
	require.WithinDuration(t, op.UpdatedAt.Add(30*time.Minute), op.DeadlineAt, time.Minute,
		"the deadline does not")
}

func TestEnqueue_NothingRunsBeforeRunAt(t *testing.T) {
	var delivered []once.Delivery
	f := withQueue(optest.New(t), func(due []once.Delivery) error { delivered = append(delivered, due...); return nil })
	key, err := transfer.Enqueue(ctx, f.Client, params(1, 100), &once.Options{RunAt: time.Now().Add(48 * time.Hour)})
	require.NoError(t, err)

	f.Advance(47 * time.Hour)
	f.Enqueue(1)
	f.MustSweep()
	require.Empty(t, delivered)
	_, err = f.Run(ctx, key, &once.RunOptions{Early: true})
	require.ErrorIs(t, err, once.ErrNotDue)
	f.Exec(`UPDATE operations SET state = 'pending'`) // in any state
	_, err = f.Driver().ForceRun(ctx, key, &once.RunOptions{Early: true})
	require.ErrorIs(t, err, once.ErrNotDue)
	f.Exec(`UPDATE operations SET state = 'waiting'`)
	attention, err := f.Queries.Attention(ctx)
	require.NoError(t, err)
	require.Empty(t, attention)

	f.Advance(time.Hour + time.Minute)
	f.MustSweep()
	require.Equal(t, []once.Delivery{{Key: key, Kind: "transfer"}}, delivered)
	require.Less(t, f.Lease(key).Age(), time.Hour)
}

func TestEnqueue_RefusesAnIdentityThatJSONLoses(t *testing.T) {
	f := optest.New(t)
	type bill struct{ Sub, month string }
	kind := once.NewKind[bill, string]("bill", func(b bill) once.ID { return once.ID{"sub": b.Sub, "month": b.month} })
	_, err := kind.Enqueue(ctx, f.Client, bill{"sub_1", "2026-05"}, nil)
	require.ErrorContains(t, err, "unexported")

	type tagged struct {
		Month string `json:"-"`
	}
	_, err = once.NewKind[tagged, string]("bill", func(b tagged) once.ID { return once.ID{"month": b.Month} }).
		Enqueue(ctx, f.Client, tagged{"2026-05"}, nil)
	require.ErrorContains(t, err, "identity")
	require.Zero(t, f.Count(`operations`))
}

func TestKind_KeepsParametersAndResultsExact(t *testing.T) {
	f := optest.New(t)
	type values struct {
		UUID  [16]byte
		Wait  time.Duration
		Large int64
	}
	want := values{[16]byte{1, 255}, time.Minute, math.MaxInt64}
	echo := once.NewKind[values, values]("echo", func(values) once.ID { return once.ID{"id": 1} })
	echo.Handle(f.Client, func(_ context.Context, _ *once.Op, v values) (values, error) { return v, nil })
	key, err := echo.Enqueue(ctx, f.Client, want, nil)
	require.NoError(t, err)
	got, err := echo.Result(f.MustRun(key))
	require.NoError(t, err)
	require.Equal(t, want, got)

	want.Large--
	_, err = echo.Enqueue(ctx, f.Client, want, nil)
	require.ErrorIs(t, err, once.ErrFingerprint)
}

func TestEnqueue_LeavesAForeignTransactionsOperationToTheSweeper(t *testing.T) {
	f := withQueue(optest.New(t), func([]once.Delivery) error { return errors.ErrUnsupported })
	require.NoError(t, pgx.BeginFunc(ctx, f.Pool, func(tx pgx.Tx) error {
		_, err := transfer.EnqueueTx(ctx, f.Client, store.ForeignTx{Tx: tx}, params(1, 100), nil)
		return err
	}))
	require.Len(t, sweep(f), 1)
}

func TestEnqueue_DeliversOnlyWhatIsDue(t *testing.T) {
	var batches [][]once.Delivery
	f := withQueue(optest.New(t), func(due []once.Delivery) error { batches = append(batches, due); return nil })
	key := f.Enqueue("now")
	f.EnqueueAt("later", time.Now().Add(time.Hour))
	require.Equal(t, [][]once.Delivery{{{Key: key, Kind: "transfer"}}}, batches)
}

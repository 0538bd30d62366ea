package once_test

import (
	"context"
	"fmt"
	"io"
	"math"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

func TestFinish_OnlyAFinalResultClearsAnUnknownOutcome(t *testing.T) {
	f := optest.New(t)
	key := f.Enqueue(1)
	require.False(t, f.Finish(key, once.Snooze(0)).OutcomeUnknown)
	require.True(t, f.Finish(key, io.EOF).OutcomeUnknown)

	unauthorized := func(context.Context) (once.CallInfo, error) {
		return once.CallInfo{Name: "send", Status: 401}, nil
	}
	for _, cause := range []error{once.Snooze(time.Hour), once.MarkStuck(nil)} {
		op := f.Lease(key)
		require.NoError(t, op.Adapter().Track(ctx, unauthorized))
		require.NoError(t, op.Finish(ctx, nil, cause))
		require.True(t, f.Read(key).OutcomeUnknown, cause)
	}
	require.False(t, f.Finish(key, once.Decline(nil)).OutcomeUnknown)
}

func TestFinish_PlainErrorRetriesWithBackoff(t *testing.T) {
	f := optest.New(t)
	key := f.Enqueue(1)
	f.Finish(key, io.EOF)
	for range 10 { // the backoff counts only consecutive errors
		f.Finish(key, once.Snooze(time.Minute))
	}
	for _, limit := range []time.Duration{time.Second, 2 * time.Second, 4 * time.Second, 8 * time.Second} {
		op := f.Finish(key, io.EOF)
		require.Equal(t, []any{once.Waiting, once.ReasonOutcomeUnknown, "EOF"}, []any{op.State, op.Reason, op.Error})
		require.InDelta(t, limit*3/4, op.DueAt.Sub(op.UpdatedAt), float64(limit/4+400*time.Millisecond))
	}
}

func TestFinish_FailedChangeReplacesTheHandlersResult(t *testing.T) {
	f := optest.New(t)
	f.Exec(`CREATE TABLE changes (op_key text, name text)`)
	declined := fmt.Errorf("wrapped: %w", once.Decline(io.EOF))
	for name, tc := range map[string]struct {
		onCommit, onFailure error
		state               once.State
		outcome             once.Outcome
		unknown             bool
		committed           string
	}{
		"success":      {state: once.Done, outcome: once.Succeeded, committed: "commit"},
		"plain error":  {onCommit: io.EOF, state: once.Waiting, unknown: true},
		"decline":      {onCommit: declined, state: once.Done, outcome: once.Declined, committed: "failure"},
		"snooze":       {onCommit: once.Snooze(time.Hour), state: once.Waiting},
		"stuck":        {onCommit: once.MarkStuck(declined), state: once.Stuck},
		"both failing": {onCommit: declined, onFailure: io.EOF, state: once.Waiting, unknown: true},
	} {
		op := f.Lease(f.Enqueue(name))
		change := func(tx pgx.Tx, name string, result error) error {
			_, err := tx.Exec(ctx, `INSERT INTO changes VALUES ($1, $2)`, op.Key, name)
			require.NoError(t, err)
			return result
		}
		op.OnCommit(func(_ context.Context, tx pgx.Tx) error { return change(tx, "commit", tc.onCommit) })
		op.OnFailure(func(_ context.Context, tx pgx.Tx, cause error) error {
			require.Equal(t, tc.onCommit, cause)
			return change(tx, "failure", tc.onFailure)
		})
		require.NoError(t, complete(op), name)

		got := f.Read(op.Key)
		var committed string
		require.NoError(t, f.Pool.QueryRow(ctx,
			`SELECT coalesce(string_agg(name, ','), '') FROM changes WHERE op_key = $1`, op.Key).Scan(&committed))
		require.Equal(t, []any{tc.state, tc.outcome, tc.unknown, tc.committed},
			[]any{got.State, got.Outcome, got.OutcomeUnknown, committed}, name)
	}
}

// If such a result failed to commit, the effect would run again on every lease.
func TestFinish_DoesNotRetryAResultThatPostgreSQLRejects(t *testing.T) {
	f := optest.New(t)
	op := f.Lease(f.Enqueue("NUL"))
	require.NoError(t, op.Finish(ctx, "a\x00b\xff\\u0000", nil))
	result, err := transfer.Result(f.Read(op.Key))
	require.NoError(t, err)
	require.Equal(t, "a\uFFFDb\uFFFD\\u0000", result)

	op = f.Lease(f.Enqueue("NaN"))
	require.NoError(t, op.Finish(ctx, math.NaN(), nil))
	require.Equal(t, []any{once.Stuck, "invalid_result", true}, []any{op.State, string(op.Reason), op.OutcomeUnknown})

	op = f.Lease(f.Enqueue("stored NaN"))
	op.Store("value", math.NaN())
	require.NoError(t, op.Finish(ctx, nil, once.Snooze(time.Second)))
	require.Equal(t, once.Stuck, op.State)
}

func TestFinish_LetsAnAdapterReplaceAFailedChange(t *testing.T) {
	f := optest.New(t)
	op := f.Lease(f.Enqueue(1))
	op.OnCommit(func(context.Context, pgx.Tx) error { return io.EOF })
	op.Adapter().OnRelease(once.MarkStuck)
	require.NoError(t, complete(op))
	require.Equal(t, []any{once.Stuck, "EOF"}, []any{op.State, op.Error})
}

package once_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
)

func TestPlan_IsIdempotent(t *testing.T) {
	f := newFixture(t)
	results, err := f.planAll(spec(1, 100), spec(1, 100))
	require.NoError(t, err)
	key := results[0].Key
	require.Equal(t, []once.Enqueued{{Key: key, Created: true}, {Key: key}}, results)

	require.NoError(t, complete(ctx, f.claim(key)))
	results, err = f.planAll(spec(1, 100))
	require.NoError(t, err)
	require.Equal(t, []once.Enqueued{{Key: key, Done: true}}, results)
	require.Equal(t, []string{"claimed", "completed", "replayed"}, f.eventTypes(key))

	_, err = f.planAll(spec(2, 100), spec(2, 200))
	require.ErrorIs(t, err, once.ErrFingerprint)
}

func TestPlan_DetectsConcurrentFingerprintConflict(t *testing.T) {
	f := newFixture(t)
	first, err := f.pool.Begin(ctx)
	require.NoError(t, err)
	defer first.Rollback(ctx)
	_, err = f.Plan(ctx, first, "", spec(1, 100))
	require.NoError(t, err)

	second := make(chan error, 1)
	go func() {
		_, err := f.planAll(spec(1, 200))
		second <- err
	}()
	require.Eventually(t, func() bool {
		return f.pool.QueryRow(ctx, `SELECT FROM pg_stat_activity
			WHERE datname = current_database() AND wait_event_type = 'Lock'`).Scan() == nil
	}, time.Minute, 5*time.Millisecond)
	require.NoError(t, first.Commit(ctx))
	require.ErrorIs(t, <-second, once.ErrFingerprint)
}

func TestPlan_AgeStartsAtTheOriginalRequest(t *testing.T) {
	f := newFixture(t)
	old := spec(1, 100)
	old.CreatedAt = time.Now().Add(-25 * time.Hour)
	results, err := f.planAll(old)
	require.NoError(t, err)
	require.Greater(t, f.claim(results[0].Key).Age(), 24*time.Hour)
}

func TestSchema_RejectsIllegalStates(t *testing.T) {
	f := newFixture(t)
	f.plan(1)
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
		_, err := f.pool.Exec(ctx, `UPDATE operations SET `+set)
		require.ErrorContains(t, err, constraint)
	}
}

package main

import (
	"bytes"
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/postgres"
)

// A database whose time can be moved is for tests: a worker with a live key does
// not touch it.
func TestALiveKeyRefusesAClockThatCanBeMoved(t *testing.T) {
	t.Parallel()
	url := dbtest.Clone(t)
	ctx := context.Background()
	shop := func(args ...string) (int, string) {
		var out bytes.Buffer
		return run(ctx, append(args, "--database-url", url), &out, &out), out.String()
	}
	for range 2 {
		code, text := shop("migrate", "--movable-clock")
		require.Equal(t, exitOK, code, text)
		require.Contains(t, text, "can be moved")
	}
	pool, err := postgres.Open(ctx, url, postgres.Options{})
	require.NoError(t, err)
	defer pool.Close()
	var ahead bool
	_, err = pool.Exec(ctx, `UPDATE movable_clock.ahead SET by = '25 hours'`)
	require.NoError(t, err)
	require.NoError(t, pool.QueryRow(ctx, `SELECT clock_timestamp() > now() + interval '24 hours'`).Scan(&ahead))
	require.True(t, ahead)

	code, text := shop("worker", "--stripe-secret-key", "sk_live_x", "--smtp-url", "smtp://127.0.0.1:1")
	require.Equal(t, exitFailed, code)
	require.Contains(t, text, "live key")
}

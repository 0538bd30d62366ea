package demo

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/fault"
	"shop/internal/platform/postgres"
)

// Startup, shutdown and restarts are tested in package e2e.

func TestOrderFeed_PrintsEachStatusOnce(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	pool, url := dbtest.Open(t)
	var out strings.Builder
	feed, err := openOrderFeed(ctx, url, &out)
	require.NoError(t, err)
	defer feed.close()
	poll := func() string {
		out.Reset()
		require.NoError(t, feed.poll(ctx))
		return out.String()
	}

	_, err = pool.Exec(ctx, `
		INSERT INTO orders (public_id, email, name, currency, total)
		VALUES ('ord_' || repeat('a', 26), 'ada@example.com', 'Ada', 'usd', 1800)`)
	require.NoError(t, err)
	require.Contains(t, poll(), "order 1001  $18.00  placed\n")
	require.Empty(t, poll())

	ops := once.NewClient(pool, &once.Config{InTx: postgres.InTx, Hook: fault.Hook, Owner: "test"})
	var planned []once.Enqueued
	require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) (err error) {
		planned, err = ops.Plan(ctx, tx, onceadmin.SourceHTTP, once.Spec{
			Kind: payments.ChargeKind, Identity: map[string]int{"attempt": 1},
			SubjectType: orders.SubjectType, SubjectID: "1001",
		})
		return err
	}))
	_, err = ops.Do(ctx, planned[0].Key, once.RunOptions{}, func(ctx context.Context, l *once.Op) error {
		return l.Wait(ctx, once.WaitParams{After: time.Hour, Reason: payments.ReasonRequiresAction})
	})
	require.NoError(t, err)
	require.Contains(t, poll(), "waiting for 3D Secure\n")
}

func TestEnvFile_IsPrivateAndQuoted(t *testing.T) {
	t.Parallel()
	const value = `it's a=b&c $HOME`
	path := filepath.Join(t.TempDir(), "env")
	require.NoError(t, writeEnvFile(path, []string{"VALUE=" + value}))

	out, err := exec.CommandContext(t.Context(), "sh", "-c", `. "$0" && printenv VALUE`, path).Output()
	require.NoError(t, err)
	require.Equal(t, value+"\n", string(out))

	info, err := os.Stat(path)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode().Perm())
}

package demo

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/dev/fault"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/orders"
	"shop/internal/payments"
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

	ops := once.NewClient(pool, &once.Config{Owner: "test", Hooks: fault.Hooks})
	charge := once.NewKind[int, any](payments.ChargeKind, func(n int) once.ID { return once.ID{"attempt": n} }).
		WithSubject(func(int) (string, string) { return orders.SubjectType, "1001" })
	key, err := charge.Enqueue(ctx, ops, 1, nil)
	require.NoError(t, err)
	op, err := ops.Claim(ctx, key, nil)
	require.NoError(t, err)
	require.NoError(t, op.Finish(ctx, nil, &once.SnoozeError{After: time.Hour, Reason: payments.ReasonRequiresAction}))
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

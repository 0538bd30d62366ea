//go:build slow

package once_test

import (
	"context"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/internal/store"
)

const crashingDatabase = "ONCE_TEST_CRASHING_DATABASE"

// https://github.com/sidekiq/sidekiq/issues/3731
func TestRun_BlamesOnlyTheOperationThatCrashesTheProcess(t *testing.T) {
	if database := os.Getenv(crashingDatabase); database != "" {
		sweepUntilCrash(t, database)
		return
	}
	f := optest.New(t)
	bad := f.Enqueue("bad")
	for id := range 5 {
		f.Enqueue(id)
	}
	for f.Count(`operations WHERE due_at IS NOT NULL`) > 0 {
		worker := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		worker.Env = append(os.Environ(), crashingDatabase+"="+f.Pool.Config().ConnConfig.Database)
		output, _ := worker.CombinedOutput()
		require.Contains(t, []int{0, 3}, worker.ProcessState.ExitCode(), "%s", output)
		f.Advance(2 * time.Hour)
	}
	require.Equal(t, once.Stuck, f.Read(bad).State)
	require.Equal(t, 5, f.Count(`operations WHERE outcome = 'succeeded'`))
}

func sweepUntilCrash(t *testing.T, database string) {
	config, err := pgxpool.ParseConfig(os.Getenv("TEST_DATABASE_URL"))
	require.NoError(t, err)
	config.ConnConfig.Database, config.ConnConfig.RuntimeParams["search_path"] = database, "public, pg_catalog"
	pool, err := pgxpool.NewWithConfig(ctx, config)
	require.NoError(t, err)

	client := once.NewClient(pool, &once.Config{Schema: optest.Schema, LeaseTTL: time.Hour})
	transfer.Handle(client, func(ctx context.Context, _ *once.Op, p optest.Params) (string, error) {
		if p.ID == "bad" {
			time.AfterFunc(50*time.Millisecond, func() { os.Exit(3) })
			select {}
		}
		return "ok", store.Sleep(ctx, 300*time.Millisecond)
	})
	_, err = client.Sweep(ctx)
	require.NoError(t, err)
}

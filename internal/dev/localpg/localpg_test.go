package localpg

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/platform/postgres"
)

func testConfig(t *testing.T) Config {
	parent := t.TempDir()
	require.NoError(t, os.Chmod(parent, 0o700)) // As root, this forces external storage.
	dir := filepath.Join(parent, "pg")
	t.Cleanup(func() { require.NoError(t, Remove(dir)) })
	return Config{
		DataDir: dir, BinDir: os.Getenv("SHOP_PG_BIN"), ExitWithParent: true,
		Settings: map[string]string{"fsync": "off"},
	}
}

func mustStart(t *testing.T, config Config) *Cluster {
	t.Helper()
	c, err := Start(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Stop(context.Background())) })
	return c
}

func execSQL(t *testing.T, url, sql string) error {
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		return err
	}
	defer conn.Close(t.Context())
	_, err = conn.Exec(t.Context(), sql)
	return err
}

// The steps share one cluster because initdb is slow.
func TestCluster_Lifecycle(t *testing.T) {
	t.Parallel()
	config := testConfig(t)
	c := mustStart(t, config)
	config.Port = c.Port()
	url := c.URL("my shop")
	for range 2 {
		require.NoError(t, c.EnsureDatabase(t.Context(), "my shop"))
	}
	require.NoError(t, execSQL(t, url, `CREATE TABLE saved ()`))

	// Connections need the password.
	err := execSQL(t, strings.Replace(url, c.password, "wrong", 1), `SELECT`)
	require.Equal(t, pgerrcode.InvalidPassword, postgres.Code(err))

	// The directory has one owner.
	_, err = Start(t.Context(), config)
	require.ErrorContains(t, err, fmt.Sprintf("in use by process %d", os.Getpid()))
	require.ErrorIs(t, Remove(config.DataDir), ErrInUse)

	// Data survives SIGKILL.
	require.NoError(t, c.server.cmd.Process.Kill())
	<-c.Done()
	c = mustStart(t, config)
	require.NoError(t, execSQL(t, url, `TABLE saved`))
	require.NoError(t, c.Stop(t.Context()))

	// A process that reused the server's PID is not signaled.
	pidFile := filepath.Join(c.dir.pgdata(), "postmaster.pid")
	require.NoError(t, os.WriteFile(pidFile, fmt.Appendln(nil, os.Getpid()), 0o600))
	require.NoError(t, mustStart(t, config).Stop(t.Context()))

	// Startup errors include the server log.
	config.Settings["no_such_setting"] = "1"
	_, err = Start(t.Context(), config)
	require.ErrorContains(t, err, "no_such_setting")

	require.NoError(t, Remove(config.DataDir))
	require.NoDirExists(t, config.DataDir)
	require.NoDirExists(t, c.Dir())
}

func TestStart_CleansUpEphemeralClusterOnCancel(t *testing.T) {
	t.Parallel()
	config := testConfig(t)
	config.Ephemeral = true
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := Start(ctx, config)
	require.ErrorIs(t, err, context.Canceled)
	require.NoDirExists(t, config.DataDir)
}

func TestRemove_RejectsUnrelatedDirectories(t *testing.T) {
	t.Parallel()
	dir, unrelated := t.TempDir(), t.TempDir()
	require.NoError(t, os.Symlink(unrelated, filepath.Join(dir, "storage")))
	require.ErrorContains(t, Remove(dir), "contains other files")

	require.NoError(t, os.WriteFile(filepath.Join(dir, "lock"), nil, 0o600))
	require.ErrorContains(t, Remove(dir), "moved or copied")
	require.DirExists(t, unrelated)
}

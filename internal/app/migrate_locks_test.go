//go:build slow

package app

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
)

// One run meets a lock at each of its stages. Each lock is released only once Migrate has named it.
func TestMigrate_SaysWhichLockItWaitsFor(t *testing.T) {
	t.Parallel()
	pool, url := dbtest.Open(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	// Make the baseline pending. It then waits for any transaction that is creating one of its tables.
	_, err := pool.Exec(ctx, `DROP SCHEMA public CASCADE; CREATE SCHEMA public;
		CREATE TABLE migration_checksums (version bigint PRIMARY KEY, checksum text NOT NULL)`)
	require.NoError(t, err)

	blockers := map[string]*pgx.Conn{} // by the line that must report each
	for awaited, sql := range map[string]string{
		"an advisory lock":              `SELECT pg_advisory_lock(x'5409'::int)`, // as another shop migrate does
		"a lock on migration_checksums": `LOCK migration_checksums`,
		"another transaction to end":    `CREATE TABLE operations ()`,
	} {
		conn, err := pgx.Connect(ctx, url)
		require.NoError(t, err)
		defer conn.Close(ctx)
		_, err = conn.Exec(ctx, `BEGIN; SET application_name = backup; `+sql)
		require.NoError(t, err)
		blockers[fmt.Sprintf(`Waiting for %s, blocked by PostgreSQL process %d (application "backup", user %q).`,
			awaited, conn.PgConn().PID(), conn.Config().User)] = conn
	}

	reader, warnings := io.Pipe()
	defer reader.Close()
	go func() {
		config := MigrateConfig{DatabaseConfig: DatabaseConfig{DatabaseURL: url}}
		warnings.CloseWithError(Migrate(ctx, config, io.Discard, warnings))
	}()
	lines := bufio.NewScanner(reader)
	for lines.Scan() {
		t.Log(lines.Text())
		if conn := blockers[lines.Text()]; conn != nil {
			require.NoError(t, conn.Close(ctx))
			delete(blockers, lines.Text())
		}
	}
	require.NoError(t, lines.Err())
	require.Empty(t, blockers)
}

package oncemigrate_test

import (
	"crypto/rand"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once/internal/testdb"
	"once/oncemigrate"
)

func TestUp_CanRepeatAndRunConcurrently(t *testing.T) {
	pool, ctx := testdb.New(t), t.Context()
	for _, schema := range []string{"Billing $1", ""} {
		var wg sync.WaitGroup
		for range 6 {
			wg.Go(func() { assert.NoError(t, oncemigrate.Up(ctx, pool, schema)) })
		}
		wg.Wait()
		require.NoError(t, oncemigrate.Up(ctx, pool, schema))
	}

	rows, _ := pool.Query(ctx, `SELECT schemaname FROM pg_tables WHERE tablename = 'operations'`)
	schemas, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	require.ElementsMatch(t, []string{"Billing $1", "public"}, schemas)
}

func TestUp_RefusesChangedMigration(t *testing.T) {
	pool, ctx := testdb.New(t), t.Context()
	require.NoError(t, oncemigrate.Up(ctx, pool, ""))
	_, err := pool.Exec(ctx, `UPDATE once_migrations SET checksum = 'other'`)
	require.NoError(t, err)
	require.ErrorIs(t, oncemigrate.Up(ctx, pool, ""), oncemigrate.ErrIncompatible)
}

func TestUp_UpgradesOnlyFromTheMigrationsThatTheBaselineReplaces(t *testing.T) {
	pool, ctx := testdb.New(t), t.Context()
	exec := func(sql string) {
		_, err := pool.Exec(ctx, sql)
		require.NoError(t, err)
	}
	query := func(sql string) (value string) {
		require.NoError(t, pool.QueryRow(ctx, `SELECT (`+sql+`)::text`).Scan(&value))
		return value
	}
	baseline, err := oncemigrate.Files.ReadFile("010_baseline.up.sql")
	require.NoError(t, err)
	exec(string(baseline) + `
		UPDATE once_stripe_scans SET read_from = 1, read_to = 2;
		CREATE TABLE once_migrations (name text PRIMARY KEY, checksum text NOT NULL);
		INSERT INTO once_migrations VALUES ('001_create_operations.sql', 'first')`)

	require.ErrorIs(t, oncemigrate.Up(ctx, pool, ""), oncemigrate.ErrBeforeBaseline)
	require.Equal(t, "{first}", query(`SELECT array_agg(checksum) FROM once_migrations`))

	exec(`INSERT INTO once_migrations VALUES ('010_bound_stripe_search_start.sql', 'last')`)
	for range 2 {
		require.NoError(t, oncemigrate.Up(ctx, pool, ""))
	}
	require.Equal(t, "(1,2)", query(`SELECT (read_from, read_to) FROM once_stripe_scans`))
	require.Equal(t, "0", query(`SELECT count(*) FROM once_migrations WHERE checksum = 'first'`),
		"the previous version must refuse the tables")
}

func TestUp_SuggestsASchemaIfATableNameIsTaken(t *testing.T) {
	pool, ctx := testdb.New(t), t.Context()
	_, err := pool.Exec(ctx, `CREATE TABLE operations (id bigint)`)
	require.NoError(t, err)
	require.ErrorContains(t, oncemigrate.Up(ctx, pool, ""), "use a separate schema")
	require.NoError(t, oncemigrate.Up(ctx, pool, "once"))
}

// golang-migrate needs the suffix, and goose the annotation.
func TestFiles_SuitOtherMigrationTools(t *testing.T) {
	files, err := oncemigrate.Files.ReadDir(".")
	require.NoError(t, err)
	for _, file := range files {
		require.Regexp(t, `^\d{3}_\w+\.up\.sql$`, file.Name())
		sql, err := oncemigrate.Files.ReadFile(file.Name())
		require.NoError(t, err)
		require.True(t, strings.HasPrefix(string(sql), "-- +goose Up\n"), "%s lacks -- +goose Up", file.Name())
	}
}

// https://github.com/timgit/pg-boss/issues/605
func TestUp_NeedsOnlyTheRightsThatItUses(t *testing.T) {
	ownerRole, appRole := newRole(t), newRole(t)
	admin, ctx := testdb.New(t), t.Context()
	exec := func(sql string) {
		_, err := admin.Exec(ctx, sql)
		require.NoError(t, err)
	}
	upAs := func(role string) error {
		config := admin.Config()
		config.ConnConfig.RuntimeParams["role"] = role
		pool, err := pgxpool.NewWithConfig(ctx, config)
		require.NoError(t, err)
		defer pool.Close()
		return oncemigrate.Up(ctx, pool, "billing")
	}

	exec(`CREATE SCHEMA billing AUTHORIZATION ` + ownerRole)
	require.NoError(t, upAs(ownerRole))

	exec(`GRANT USAGE ON SCHEMA billing TO ` + appRole)
	require.ErrorContains(t, upAs(appRole), "SELECT on once_migrations")

	exec(`GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA billing TO ` + appRole)
	require.NoError(t, upAs(appRole))

	exec(`DELETE FROM billing.once_migrations`)
	require.ErrorContains(t, upAs(appRole), "run it as the schema's owner")
}

// newRole creates a role. Call it before testdb.New, so that the role is dropped after the database.
func newRole(t *testing.T) string {
	name := "once_test_" + strings.ToLower(rand.Text()[:12])
	require.NoError(t, testdb.ExecOnServer(`CREATE ROLE `+name, `GRANT `+name+` TO CURRENT_USER`))
	t.Cleanup(func() { assert.NoError(t, testdb.ExecOnServer(`DROP ROLE `+name)) })
	return name
}

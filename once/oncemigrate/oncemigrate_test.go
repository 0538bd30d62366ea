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

package migrations_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/migrations"
)

func TestUp_DoesNothingWhenCurrent(t *testing.T) {
	t.Parallel()
	applied, err := migrations.Up(t.Context(), dbtest.New(t))
	require.NoError(t, err)
	require.Zero(t, applied)
}

func TestUp_AnalyzesLargeTablesWithoutStatistics(t *testing.T) {
	t.Parallel()
	pool := dbtest.NewWithoutAutovacuum(t)
	// Like pg_restore, REINDEX records the number of rows but collects no statistics.
	_, err := pool.Exec(t.Context(), `
		INSERT INTO outbox_messages (topic, subject_type, subject_id, payload)
		SELECT 'order.placed', 'order', n, '{}' FROM generate_series(1, 2000) n;
		REINDEX TABLE outbox_messages`)
	require.NoError(t, err)

	_, err = migrations.Up(t.Context(), pool)
	require.NoError(t, err)
	var analyzed, emptyUntouched bool
	require.NoError(t, pool.QueryRow(t.Context(), `
		SELECT EXISTS (SELECT FROM pg_stats WHERE tablename = 'outbox_messages'),
			(SELECT reltuples < 0 FROM pg_class WHERE oid = 'receipts'::regclass)`).Scan(&analyzed, &emptyUntouched))
	require.True(t, analyzed)
	require.True(t, emptyUntouched)
}

func TestUp_RefusesADatabaseFromBeforeTheBaseline(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	_, err := pool.Exec(t.Context(), `
		TRUNCATE goose_db_version, migration_checksums;
		INSERT INTO goose_db_version (version_id, is_applied) SELECT generate_series(0, 28), true`)
	require.NoError(t, err)
	before := dbtest.Dump(t, pool)

	_, err = migrations.Up(t.Context(), pool)
	require.ErrorContains(t, err, "Upgrade to 0.3.0 first")
	require.ErrorIs(t, migrations.CheckApplied(t.Context(), pool), migrations.ErrBeforeBaseline)
	require.Equal(t, before, dbtest.Dump(t, pool))
}

func TestUp_RefusesChangedMigrations(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	// Each change adds to the previous ones. The last migration is pending, and must stay so.
	for _, change := range []struct{ sql, want string }{
		{`DELETE FROM goose_db_version WHERE version_id = (SELECT max(version_id) FROM goose_db_version);
		  UPDATE migration_checksums SET checksum = 'other' WHERE version = 29`, "migration 29 has changed"},
		{`DROP TABLE migration_checksums`, "migration 29 has no checksum"},
	} {
		_, err := pool.Exec(t.Context(), change.sql)
		require.NoError(t, err)
		before := dbtest.Dump(t, pool)

		_, err = migrations.Up(t.Context(), pool)
		require.ErrorIs(t, err, migrations.ErrIncompatible)
		require.ErrorContains(t, err, change.want)
		require.ErrorIs(t, migrations.CheckApplied(t.Context(), pool), migrations.ErrIncompatible)
		require.Equal(t, before, dbtest.Dump(t, pool))
	}
}

func TestUp_AcceptsChangeToMigrationThatNeverRan(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	_, err := pool.Exec(t.Context(), `
		DROP SCHEMA public CASCADE;
		CREATE SCHEMA public;
		CREATE TABLE migration_checksums (version bigint PRIMARY KEY, checksum text NOT NULL);
		INSERT INTO migration_checksums VALUES (29, 'other')`)
	require.NoError(t, err)

	_, err = migrations.Up(t.Context(), pool)
	require.NoError(t, err)
	require.NoError(t, migrations.CheckApplied(t.Context(), pool))
}

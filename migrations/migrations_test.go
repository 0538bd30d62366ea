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

func TestUp_LeavesPreReleaseSchemaUntouched(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	_, err := pool.Exec(t.Context(),
		`DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE TABLE operations (start_by timestamptz)`)
	require.NoError(t, err)
	before := dbtest.Dump(t, pool)

	_, err = migrations.Up(t.Context(), pool)
	require.ErrorIs(t, err, migrations.ErrIncompatible)
	require.Equal(t, before, dbtest.Dump(t, pool))
}

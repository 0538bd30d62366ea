package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"once/oncetest"
)

func TestApplySchema_LocksTablesOnlyForAChange(t *testing.T) {
	t.Parallel()
	env, ctx := oncetest.New(t), t.Context()
	require.NoError(t, applySchema(ctx, env.Pool, schema))

	// This mode blocks everything that a backup or a running process would.
	busy, err := env.Pool.Begin(ctx)
	require.NoError(t, err)
	defer func() { _ = busy.Rollback(context.Background()) }()
	_, err = busy.Exec(ctx, `LOCK balances, applied_schemas IN ROW EXCLUSIVE MODE`) // includes the view's tables
	require.NoError(t, err)
	require.NoError(t, applySchema(ctx, env.Pool, schema))

	changed := schema + `ALTER TABLE accounts ADD COLUMN name text`
	require.ErrorContains(t, applySchema(ctx, env.Pool, changed), "55P03", "lock_not_available")
	require.NoError(t, busy.Rollback(ctx))
	require.NoError(t, applySchema(ctx, env.Pool, changed))
	env.Exec(`SELECT name FROM accounts`)
}

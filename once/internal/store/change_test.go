package store_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once/internal/optest"
	"once/internal/store"
)

// PostgreSQL supplies the expected result: each string is first sent without RunChange.
func TestRunChange_RefusesTheSQLThatEndsATransaction(t *testing.T) {
	f, ctx := optest.New(t), t.Context()
	ends := func(send func(pgx.Tx) error) (bool, error) {
		tx, err := f.Pool.Begin(ctx)
		require.NoError(t, err)
		defer tx.Rollback(ctx)
		var before, after int64
		require.NoError(t, tx.QueryRow(ctx, `SELECT txid_current()`).Scan(&before))
		err = send(tx)
		require.NoError(t, tx.QueryRow(ctx, `SELECT txid_current()`).Scan(&after))
		return before != after, err
	}

	for _, sql := range []string{
		`COMMIT`, `;;end work;`, `ABORT`, `ROLLBACK TRANSACTION AND NO CHAIN`, `SELECT 1; COMMIT; BEGIN`,
		`/* a */ COMMIT`, `COMMIT/**/AND/**/CHAIN`, "-- it's\nCOMMIT -- b", "--\rCOMMIT", `/* /* ' */ ' */ COMMIT`,
		`SELECT '\'; COMMIT; --'`, `SELECT E'\''; COMMIT; --'`, `SELECT name'\'; COMMIT; --'`,
		`SELECT 1 AS "'"; COMMIT; --'`, `SELECT $$'$$; COMMIT; --'`, `SELECT 1 AS é$$; COMMIT; --$$`,
		`SELECT '--', '/*', 4/2-1; COMMIT`, "SELECT E'a' -- continued\n'\\''; COMMIT; --'",

		`SAVEPOINT "a"; ROLLBACK TO "a"`, `SELECT 1; SELECT CASE WHEN true THEN 1 END;`, `SELECT 1 AS commit`,
		`SELECT 'it''s; COMMIT;'`, `SELECT e'''\'; COMMIT;'`, `SELECT 1 AS "; COMMIT;"`, `SELECT 1 --; COMMIT`,
		`SELECT 1 /* /* */; COMMIT; */`, `DO $$ BEGIN NULL; END; $$`, `SELECT $é$ $$; COMMIT; $é$`,
	} {
		exec := func(tx pgx.Tx) error { _, err := tx.Exec(ctx, sql); return err }
		wouldEnd, err := ends(exec)
		require.NoError(t, err, sql)

		ended, err := ends(func(tx pgx.Tx) error { return store.RunChange(tx, exec) })
		assert.False(t, ended, sql)
		if wouldEnd {
			assert.ErrorIs(t, err, store.ErrEndRefused, sql)
		} else {
			assert.NoError(t, err, sql)
		}
	}

	// A prepared statement is later run by its name, which says nothing about its SQL.
	for _, sql := range []string{`COMMIT`, "\vCOMMIT", `PREPARE TRANSACTION 'a'`, `PREPARE TRANSACTION U&'a'`} {
		prepare := func(tx pgx.Tx) error { _, err := tx.Prepare(ctx, "finish", sql); return err }
		_, err := ends(func(tx pgx.Tx) error { return store.RunChange(tx, prepare) })
		assert.ErrorIs(t, err, store.ErrEndRefused, sql)
	}
}

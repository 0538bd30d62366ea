package audit_test

import (
	"encoding/json"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/audit"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/postgres"
)

func TestAppend_StoresAnExactAndImmutableEntry(t *testing.T) {
	t.Parallel()
	ctx, pool := t.Context(), dbtest.New(t)
	var id int64
	require.NoError(t, postgres.InTx(ctx, pool, func(tx pgx.Tx) (err error) {
		id, err = audit.Append(ctx, tx, audit.Entry{
			Action: "refund", ActorID: "usr_ada", ActorName: "Ada", Reason: " damaged ",
			After: audit.Fields{"amount": int64(1<<53 + 1)},
		})
		return err
	}))

	for _, sql := range []string{
		`UPDATE audit_entries SET reason = 'x'`, `DELETE FROM audit_entries`, `TRUNCATE audit_entries`,
		`SET LOCAL shop.redacting = on; UPDATE audit_entries SET actor_id = 'x'`,
		`SET LOCAL shop.redacting = on; UPDATE audit_entries SET after = '{"amount": 1}'`,
		`SET LOCAL shop.redacting = on; UPDATE audit_entries SET reason = 'not [erased]'`,
		`SET LOCAL shop.redacting = on; UPDATE audit_entries SET reason = '%'`,
		`SET LOCAL shop.redacting = on; UPDATE audit_entries SET after = after || '{"error": "x"}'`,
		`SET LOCAL shop.redacting = on; DELETE FROM audit_entries`,
	} {
		_, err := pool.Exec(ctx, sql)
		require.ErrorContains(t, err, "append-only", sql)
	}

	entry, err := audit.Get(ctx, pool, id)
	require.NoError(t, err)
	require.Equal(t, "damaged", entry.Reason)
	require.Equal(t, json.Number("9007199254740993"), entry.After["amount"])
	_, err = audit.Get(ctx, pool, id+1)
	require.ErrorIs(t, err, audit.ErrNotFound)
}

package opstore_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/opstore"
)

func TestSQL_MatchesTheLibrary(t *testing.T) {
	t.Parallel()
	ctx, pool := t.Context(), dbtest.New(t)
	client := once.NewClient(pool, nil)

	// No state allows every column, so these share the columns out. Distinct values expose a swap.
	states := []string{
		`state = 'pending'`,
		`state = 'running', owner = 'worker', fence = 1, claims = 2, attempts = 3, expirations = 4, failures = 5,
			errors = 6, checkpoint = '{"a": 1}', claimed_at = '2020-01-01', first_sent_at = '2020-01-02'`,
		`state = 'waiting', reason = 'busy', outcome_unknown = true, traceparent = 'trace',
			consented_at = '2020-01-03'`,
		`state = 'stuck', due_at = NULL, error = 'broken', needs_consent = true`,
		`state = 'done', due_at = NULL, outcome = 'succeeded', result = '"ok"', provider_ref = 'ref', replays = 7,
			location = '/1', cancel_requested = true, finished_at = '2020-01-04', expires_at = '2020-01-05'`,
	}
	// These fall on both sides of the default deadline and of an explicit deadline.
	deadlines := []string{
		`deadline_at = NULL, created_at = now() - interval '29 minutes'`,
		`deadline_at = NULL, created_at = now() - interval '30 minutes'`,
		`deadline_at = now() + interval '1 minute', created_at = now() - interval '1 day'`,
		`deadline_at = now()`,
	}
	for i, state := range states {
		for j, deadline := range deadlines {
			require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
				key, err := transfer.EnqueueTx(ctx, client, tx, fmt.Sprint(i, j), nil)
				if err != nil {
					return err
				}
				_, err = tx.Exec(ctx, `UPDATE operations SET `+state+`, `+deadline+` WHERE op_key = $1`, key)
				return err
			}))
		}
	}
	library, shop := onceadmin.NewQueries(pool), opstore.NewQueries(pool)

	want, err := library.List(ctx, onceadmin.Filter{})
	require.NoError(t, err)
	for _, field := range reflect.VisibleFields(reflect.TypeFor[once.Operation]()) {
		isSet := func(op once.Operation) bool { return !reflect.ValueOf(op).FieldByIndex(field.Index).IsZero() }
		require.True(t, slices.ContainsFunc(want, isSet), "set Operation.%s in one of the states", field.Name)
	}
	got, err := shop.List(ctx, opstore.Filter{})
	require.NoError(t, err)
	require.ElementsMatch(t, want, got, "operationColumns differs from the library's column list")

	want, err = library.List(ctx, onceadmin.Filter{NeedsAttention: true})
	require.NoError(t, err)
	require.NotEmpty(t, want)
	got, err = shop.List(ctx, opstore.Filter{NeedsAttention: true})
	require.NoError(t, err)
	require.ElementsMatch(t, want, got, "needsAttention differs from the library's condition")
}

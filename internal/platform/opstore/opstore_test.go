package opstore_test

import (
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/opstore"
)

var transfer = once.NewKind[string, string]("transfer", func(id string) once.ID { return once.ID{"id": id} }).
	WithSubject(func(string) (string, string) { return "account", "a1" })

func TestList_FiltersAndPaginates(t *testing.T) {
	t.Parallel()
	ctx, pool := t.Context(), dbtest.New(t)
	client := once.NewClient(pool, nil)
	enqueue := func(id string) (key once.Key) {
		require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) (err error) {
			key, err = transfer.EnqueueTx(ctx, client, tx, id, nil)
			return err
		}))
		return key
	}
	finish := func(id string, cause error) once.Key {
		key := enqueue(id)
		op, err := client.Claim(ctx, key, nil)
		require.NoError(t, err)
		op.SetProviderRef("ref_" + id)
		require.NoError(t, op.Finish(ctx, nil, cause))
		return key
	}
	done := finish("1", once.Decline(errors.New("100% Declined")))
	stuck := finish("2", once.MarkStuck(nil))
	waiting := finish("3", &once.SnoozeError{After: time.Hour, Reason: "busy", Err: errors.New("1000 declined")})
	pending, late := enqueue("4"), enqueue("5")
	_, err := pool.Exec(ctx, `UPDATE operations SET deadline_at = now(), due_at = now() WHERE op_key = $1`, late)
	require.NoError(t, err)

	attention, err := opstore.NewQueries(pool).List(ctx, opstore.Filter{NeedsAttention: true})
	require.NoError(t, err)
	require.Len(t, attention, 2)

	type keys = []once.Key
	for _, tc := range []struct {
		filter opstore.Filter
		want   keys
	}{
		{opstore.Filter{Limit: 2}, keys{late, pending}},
		{
			opstore.Filter{After: new(opstore.CursorOf(attention[0], opstore.Newest))},
			keys{pending, waiting, stuck, done},
		},
		{opstore.Filter{Open: true, Sort: opstore.Oldest}, keys{waiting, pending, late}},
		{opstore.Filter{Sort: opstore.DueFirst, Keys: keys{done, waiting, late}}, keys{late, waiting}},
		{opstore.Filter{Overdue: true, Keys: keys{waiting, late}}, keys{late}},
		{opstore.Filter{Reason: "busy", SubjectType: "account", SubjectIDs: []string{"a1"}}, keys{waiting}},
		{opstore.Filter{SubjectIDs: []string{}}, nil},
		{opstore.Filter{InState: time.Hour}, nil},
		{opstore.Filter{KeyPrefix: string(pending[:8])}, keys{pending}},
		{opstore.Filter{ProviderRef: "ref_1"}, keys{done}},
		{opstore.Filter{Error: "100% declined"}, keys{done}},
	} {
		ops, err := opstore.NewQueries(pool).List(ctx, tc.filter)
		require.NoError(t, err)
		var got keys
		for _, op := range ops {
			got = append(got, op.Key)
		}
		require.Equal(t, tc.want, got, "%+v", tc.filter)
	}
}

package operations_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/operations"
)

func TestList_FiltersAndPaginates(t *testing.T) {
	f := newFixture(t)
	done, waiting, pending := f.plan(1), f.plan(2), f.plan(3)
	require.NoError(t, f.claim(done).Complete(ctx,
		operations.Completion{Outcome: operations.Declined, ProviderRef: "ref_1", Error: "100% Declined"}, nil))
	require.NoError(t, f.claim(waiting).Wait(ctx, operations.WaitParams{Reason: "busy", Error: "1000 declined"}))

	type keys = []operations.Key
	for _, tc := range []struct {
		filter operations.Filter
		want   keys
	}{
		{operations.Filter{Limit: 2}, keys{pending, waiting}},
		{operations.Filter{After: new(operations.CursorOf(f.get(waiting), operations.Newest))}, keys{done}},
		{operations.Filter{Open: true, Sort: operations.Oldest}, keys{waiting, pending}},
		{operations.Filter{Overdue: true, Sort: operations.DueFirst}, keys{waiting}},
		{operations.Filter{Reason: "busy", SubjectType: "account", SubjectIDs: []string{"a1"}}, keys{waiting}},
		{operations.Filter{SubjectIDs: []string{}}, nil},
		{operations.Filter{InState: time.Hour}, nil},
		{operations.Filter{KeyPrefix: string(pending[:8])}, keys{pending}},
		{operations.Filter{ProviderRef: "ref_1"}, keys{done}},
		{operations.Filter{Error: "100% declined"}, keys{done}},
	} {
		ops, err := f.Queries().List(ctx, tc.filter)
		require.NoError(t, err)
		var got keys
		for _, op := range ops {
			got = append(got, op.Key)
		}
		require.Equal(t, tc.want, got, "%+v", tc.filter)
	}
}

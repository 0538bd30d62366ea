package once_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/once"
)

func TestList_FiltersAndPaginates(t *testing.T) {
	f := newFixture(t)
	done, waiting, pending := f.plan(1), f.plan(2), f.plan(3)
	require.NoError(t, f.claim(done).Complete(ctx,
		once.Completion{Outcome: once.Declined, ProviderRef: "ref_1", Error: "100% Declined"}, nil))
	require.NoError(t, f.claim(waiting).Wait(ctx, once.WaitParams{Reason: "busy", Error: "1000 declined"}))

	type keys = []once.Key
	for _, tc := range []struct {
		filter once.Filter
		want   keys
	}{
		{once.Filter{Limit: 2}, keys{pending, waiting}},
		{once.Filter{After: new(once.CursorOf(f.get(waiting), once.Newest))}, keys{done}},
		{once.Filter{Open: true, Sort: once.Oldest}, keys{waiting, pending}},
		{once.Filter{Overdue: true, Sort: once.DueFirst}, keys{waiting}},
		{once.Filter{Reason: "busy", SubjectType: "account", SubjectIDs: []string{"a1"}}, keys{waiting}},
		{once.Filter{SubjectIDs: []string{}}, nil},
		{once.Filter{InState: time.Hour}, nil},
		{once.Filter{KeyPrefix: string(pending[:8])}, keys{pending}},
		{once.Filter{ProviderRef: "ref_1"}, keys{done}},
		{once.Filter{Error: "100% declined"}, keys{done}},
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

package onceadmin_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
)

func TestList_FiltersAndPaginates(t *testing.T) {
	f := newFixture(t)
	done, waiting, pending := f.plan(1), f.plan(2), f.plan(3)
	require.NoError(t, f.claim(done).Complete(ctx,
		once.Completion{Outcome: once.Declined, ProviderRef: "ref_1", Error: "100% Declined"}, nil))
	require.NoError(t, f.claim(waiting).Wait(ctx, once.WaitParams{Reason: "busy", Error: "1000 declined"}))

	type keys = []once.Key
	for _, tc := range []struct {
		filter onceadmin.Filter
		want   keys
	}{
		{onceadmin.Filter{Limit: 2}, keys{pending, waiting}},
		{onceadmin.Filter{After: new(onceadmin.CursorOf(f.get(waiting), onceadmin.Newest))}, keys{done}},
		{onceadmin.Filter{Open: true, Sort: onceadmin.Oldest}, keys{waiting, pending}},
		{onceadmin.Filter{Overdue: true, Sort: onceadmin.DueFirst}, keys{waiting}},
		{onceadmin.Filter{Reason: "busy", SubjectType: "account", SubjectIDs: []string{"a1"}}, keys{waiting}},
		{onceadmin.Filter{SubjectIDs: []string{}}, nil},
		{onceadmin.Filter{InState: time.Hour}, nil},
		{onceadmin.Filter{KeyPrefix: string(pending[:8])}, keys{pending}},
		{onceadmin.Filter{ProviderRef: "ref_1"}, keys{done}},
		{onceadmin.Filter{Error: "100% declined"}, keys{done}},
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

package onceadmin_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/onceadmin"
)

func TestList_FiltersAndPaginates(t *testing.T) {
	f := optest.New(t)
	done, waiting, pending := f.Enqueue(1), f.Enqueue(2), f.Enqueue(3)
	op := f.Lease(done)
	op.SetProviderRef("ref_1")
	require.NoError(t, op.Finish(ctx, nil, once.Decline(errors.New("100% Declined"))))
	f.Finish(waiting, &once.SnoozeError{Reason: "busy", Err: errors.New("1000 declined")})

	type keys = []once.Key
	for _, tc := range []struct {
		filter onceadmin.Filter
		want   keys
	}{
		{onceadmin.Filter{Limit: 2}, keys{pending, waiting}},
		{onceadmin.Filter{After: new(onceadmin.CursorOf(f.Read(waiting), onceadmin.Newest))}, keys{done}},
		{onceadmin.Filter{Open: true, Sort: onceadmin.Oldest}, keys{waiting, pending}},
		{onceadmin.Filter{Overdue: true, Sort: onceadmin.DueFirst}, keys{pending, waiting}},
		{onceadmin.Filter{Reason: "busy", SubjectType: "account", SubjectIDs: []string{"a1"}}, keys{waiting}},
		{onceadmin.Filter{SubjectIDs: []string{}}, nil},
		{onceadmin.Filter{InState: time.Hour}, nil},
		{onceadmin.Filter{KeyPrefix: string(pending[:8])}, keys{pending}},
		{onceadmin.Filter{ProviderRef: "ref_1"}, keys{done}},
		{onceadmin.Filter{Error: "100% declined"}, keys{done}},
	} {
		ops, err := f.Queries.List(ctx, tc.filter)
		require.NoError(t, err)
		var got keys
		for _, op := range ops {
			got = append(got, op.Key)
		}
		require.Equal(t, tc.want, got, "%+v", tc.filter)
	}
}

package onceadmin_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/onceadmin"
)

func TestList_FiltersNewestFirst(t *testing.T) {
	f := optest.New(t)
	done, waiting, pending := f.Enqueue(1), f.Enqueue(2), f.Enqueue(3)
	op := f.Lease(done)
	op.SetProviderRef("ref_1")
	require.NoError(t, op.Finish(ctx, nil, once.Decline(errors.New("declined"))))
	f.Finish(waiting, &once.SnoozeError{Reason: "busy"})

	type keys = []once.Key
	for _, tc := range []struct {
		filter onceadmin.Filter
		want   keys
	}{
		{onceadmin.Filter{Limit: 2}, keys{pending, waiting}},
		{onceadmin.Filter{Kind: "transfer"}, keys{pending, waiting, done}},
		{onceadmin.Filter{Kind: "other"}, nil},
		{onceadmin.Filter{State: once.Pending}, keys{pending}},
		{onceadmin.Filter{State: once.Done}, keys{done}},
		{onceadmin.Filter{Reason: "busy"}, keys{waiting}},
		{onceadmin.Filter{Outcome: once.Declined}, keys{done}},
		{onceadmin.Filter{Keys: keys{done, pending}}, keys{pending, done}},
		{onceadmin.Filter{Keys: keys{}}, nil},
		{onceadmin.Filter{ProviderRef: "ref_1"}, keys{done}},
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

package outbox_test

import (
	"context"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/outbox"
)

func TestList_FiltersMessagesAndReportsTheirStatus(t *testing.T) {
	f := newFixture(t, "a", "poison")
	f.poison = func(context.Context, pgx.Tx) error { return errors.New("no route") }
	f.runOnce()
	require.NoError(t, pgx.BeginFunc(ctx, f.pool, func(tx pgx.Tx) error {
		return outbox.Append(outbox.WithRequestID(ctx, "req_1"), tx, "note.created", "note", "b", nil)
	}))

	for _, test := range []struct {
		filter outbox.Filter
		want   []string
	}{
		{outbox.Filter{Status: outbox.StatusPending}, []string{"b pending", "poison parked"}},
		{outbox.Filter{Status: outbox.StatusPublished}, []string{"a published"}},
		{outbox.Filter{SubjectType: "note", SubjectID: "a"}, []string{"a published"}},
		{outbox.Filter{RequestID: "req_1"}, []string{"b pending"}},
		{outbox.Filter{IDs: []int64{2}}, []string{"poison parked"}},
		{outbox.Filter{After: 3}, []string{"poison parked", "a published"}},
	} {
		test.filter.Limit = 10
		entries, err := outbox.NewQueries(f.pool).List(ctx, test.filter)
		require.NoError(t, err)
		var got []string
		for _, e := range entries {
			got = append(got, e.SubjectID+" "+e.Status())
			require.Equal(t, e.Status() == outbox.StatusPublished, e.Lag() > 0)
		}
		require.Equal(t, test.want, got, "%+v", test.filter)
	}
}

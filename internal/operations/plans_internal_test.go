//go:build slow

package operations

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/seed"
	"shop/internal/dev/testutil/dbtest"
)

// Every list of the dashboard is read through an index, however many operations
// there are.
func TestListsReadNoTableWhole(t *testing.T) {
	t.Parallel()
	pool := dbtest.Untended(t)
	require.NoError(t, seed.Run(context.Background(), pool, seed.Size{Operations: 24_000, Events: 6}, func(int) {}))
	filters := map[string]Filter{
		"everything": {}, "stuck": {State: Stuck}, "waiting": {State: Waiting}, "pending": {State: Pending}, "running": {State: Running}, "done": {State: Done},
		"kind": {Kind: "charge"}, "a rare kind": {Kind: "refund"}, "declined": {Outcome: Declined}, "succeeded": {Outcome: Succeeded},
		"a kind and an outcome": {Kind: "charge", Outcome: Declined}, "long in its state": {InState: 29 * 24 * time.Hour}, "long running": {State: Running, InState: 30 * time.Second}, "claimed often": {MinClaims: 2},
		"an error": {Error: "card_declined"}, "no such error": {Error: "nobody wrote this", Looks: 1000}, "overdue": {Overdue: true, Sort: DueFirst}, "an order": {SubjectType: "order", SubjectIDs: []string{"1042", "1043"}},
		"one merchant":      {SubjectType: "merchant", SubjectIDs: []string{"store"}},
		"a prefix of a key": {KeyPrefix: "3fa9"}, "a payment": {About: "pi_seed000000000042"}, "a request": {Keys: []Key{"3f"}},
		"oldest": {Sort: Oldest}, "due": {Sort: DueFirst}, "most claims": {Sort: MostClaims}, "most replays": {Sort: MostReplays},
		"parked events": {Kind: "stripe-event", Open: true}, "stuck events": {Kind: "stripe-event", State: Stuck}, "canceled events": {Kind: "stripe-event", Outcome: Canceled},
		"leases": {State: Running, Sort: DueFirst}, "a kind that nobody claimed again": {Kind: "receipt-email", MinClaims: 2},
		"a kind by claims": {Kind: "receipt-email", Sort: MostClaims}, "a kind by replays": {Kind: "stripe-event", Sort: MostReplays},
	}
	for name, f := range filters {
		f.Limit = 51
		for _, after := range []*Cursor{nil, {At: time.Now().Add(-10 * 24 * time.Hour).UnixMicro(), Key: "3f"}} {
			if after != nil && (f.Sort == MostClaims || f.Sort == MostReplays) {
				after = &Cursor{At: 2, Key: "3f"}
			}
			f.After = after
			sql, args := f.listSQL()
			t.Run(name, func(t *testing.T) {
				dbtest.ReadsNoTableWhole(t, pool, sql, args, "operations", "operation_events")
			})
		}
	}
	// What is shown in an order is read in it: to sort it is to read all of it first.
	for _, f := range []Filter{{State: Stuck, Sort: Oldest, Limit: 10}, {State: Running, Sort: DueFirst, Limit: 51}, {Limit: 51}} {
		sql, args := f.listSQL()
		rows, _ := pool.Query(context.Background(), "EXPLAIN "+sql, args)
		plan, err := pgx.CollectRows(rows, pgx.RowTo[string])
		require.NoError(t, err)
		require.NotContains(t, strings.Join(plan, "\n"), "Sort", sql)
	}
	dbtest.ReadsNoTableWhole(t, pool, keysOfRequestSQL, map[string]any{"request": "req_nothing"}, "operation_events")
	dbtest.ReadsNoTableWhole(t, pool, strings.NewReplacer("$1", "@after", "$2", "@limit").Replace(dropAnswersSQL), map[string]any{"after": 90000.0, "limit": 500}, "operations")
	for kind := range notableTypes {
		for _, at := range []any{"infinity", time.Now().Add(-10 * 24 * time.Hour)} {
			args := pgx.NamedArgs{"since": time.Now().Add(-29 * 24 * time.Hour), "at": at, "id": 7, "limit": 51}
			dbtest.ReadsNoTableWhole(t, pool, notableSQL(kind), args, "operations", "operation_events")
		}
	}
	s := NewStore(pool, Options{Owner: "test"})
	n, exact, err := s.Count(context.Background(), Filter{})
	require.NoError(t, err)
	require.False(t, exact)
	require.InDelta(t, 24_000, n, 3000, "the estimate is near the truth")
	n, exact, err = s.Count(context.Background(), Filter{State: Stuck})
	require.NoError(t, err)
	require.True(t, exact)
	require.EqualValues(t, 8, n)
}

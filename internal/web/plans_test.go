//go:build slow

package web_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/stats"
	"shop/internal/dev/bench"
	"shop/internal/dev/seed"
	"shop/internal/dev/testutil/dbtest"
)

// big are the tables that grow with every order; none is read from one end to
// the other to draw a page.
var big = []string{"operations", "operation_events", "orders", "order_lines", "payments", "receipts", "refunds", "outbox_messages", "audit_entries", "river_job", "bulk_items"}

// Whatever a page of the dashboard asks of the database, on every list, filter,
// order, search, detail and chart that is measured, is answered through an index.
func TestDashboard_NoPageReadsABigTableWhole(t *testing.T) {
	t.Parallel()
	const orders = 12_000
	pool := dbtest.Untended(t)
	require.NoError(t, seed.Run(context.Background(), pool, seed.Size{Operations: 3 * orders, Events: 4}, func(int) {}))
	// Refunds are rare in the past; with so few a scan would be the best plan.
	_, err := pool.Exec(context.Background(), `INSERT INTO refunds (public_id, order_id, payment_id, provider_ref, amount, currency, state, reason, requested_by, created_at, finalized_at)
		SELECT 'more' || id, order_id, id, 're_more' || id, 100, currency, 'succeeded', 'many', 'Seed', created_at, created_at FROM payments`)
	require.NoError(t, err)
	_, err = pool.Exec(context.Background(), `VACUUM ANALYZE refunds`)
	require.NoError(t, err)
	const bulk = "blk_aaaaaaaaaaaaaaaaaaaaaaaaaa" // of everything, and it waits for a second person
	_, err = pool.Exec(context.Background(), `INSERT INTO bulks (id, action, selection, created_by, created_name, state, reason, started_by, started_name, started_at)
		VALUES ($1, 'replay', 'all', 'usr_bob', 'Bob', 'asked', 'all that expired', 'usr_bob', 'Bob', now())`, bulk)
	require.NoError(t, err)
	_, err = pool.Exec(context.Background(), `INSERT INTO bulk_items (bulk_id, position, op_key, subject, plan, amount, currency)
		SELECT $1, row_number() OVER (), op_key, subject_type || ' ' || subject_id, 'send', 100, 'usd' FROM operations`, bulk)
	require.NoError(t, err)
	_, err = pool.Exec(context.Background(), `VACUUM ANALYZE bulk_items`)
	require.NoError(t, err)
	var ticked string // as many as somebody can choose by hand
	require.NoError(t, pool.QueryRow(context.Background(), `SELECT string_agg('key=' || op_key, '&') FROM (SELECT op_key FROM operations ORDER BY op_key LIMIT 100) o`).Scan(&ticked))
	heard, ear := dbtest.Listen(t, pool)
	s := newSiteOn(t, heard)
	for more := true; more; {
		more, err = s.keeper.RunOnce(context.Background())
		require.NoError(t, err)
	}
	// An autovacuum that has come by while the keeper wrote knows nothing of the
	// newest minutes, and a chart of them is planned as if there were next to none.
	_, err = pool.Exec(context.Background(), `VACUUM ANALYZE stats_minutes, stats_hours`)
	require.NoError(t, err)
	v := s.operator()
	ear.Heard()
	explained := 0
	for _, path := range append(bench.Addresses(3, orders, time.Now()), "/admin/bulk/"+bulk, "/admin/bulk/"+bulk+"?after=9000", "/admin/act-on-many?filter=&"+ticked,
		fmt.Sprintf("/admin/leases/takeovers?after=%d.7", time.Now().Add(-12*time.Hour).UnixMicro()), "/admin/payments/reviews", "/admin/payments/disputes", "/admin/payments/orphans") {
		resp, body := v.read(path)
		require.Equal(t, http.StatusOK, resp.StatusCode, "%s: %s", path, body)
		statements := ear.Heard()
		t.Run(path, func(t *testing.T) {
			for _, statement := range statements {
				if statement.Reads() {
					explained++
					statement.ReadsNoTableWhole(t, pool, big...)
				}
			}
		})
	}
	require.Greater(t, explained, 150, "every page asks something of its own")

	// And what the feed asks each second while a page is open.
	_, err = stats.NewReader(heard).Marks(context.Background())
	require.NoError(t, err)
	for _, statement := range ear.Heard() {
		statement.ReadsNoTableWhole(t, pool, big...)
	}
}

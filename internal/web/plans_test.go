//go:build slow

package web_test

import (
	"net/http"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/bench"
	"shop/internal/dev/seed"
	"shop/internal/dev/testutil/dbtest"
)

// largeTables grow with the number of orders.
var largeTables = []string{
	"operations", "operation_events", "orders", "order_lines", "payments", "receipts", "refunds", "outbox_messages",
	"audit_entries", "river_job", "charges", "settlements",
}

// Default lists, searches, detail pages and the live feed must use indexes. Other filters and sort orders may scan.
func TestDashboard_QueriesUseIndexes(t *testing.T) {
	t.Parallel()
	const orderCount = 12_000
	pool := dbtest.NewWithoutAutovacuum(t)
	size := seed.Size{Operations: 3 * orderCount, Timelines: true}
	require.NoError(t, seed.Run(t.Context(), pool, size, func(int) {}))
	traced, recorder := dbtest.Record(t, pool)
	d := &dashboard{visitor: newSiteOn(t, traced).operator()}

	// The generated data has so few refunds and settlements that a scan would be the best plan.
	d.exec(`
		INSERT INTO refunds (public_id, order_id, payment_id, provider_ref, amount, currency, state, reason,
			requested_by, created_at, finalized_at)
		SELECT id, order_id, id, id, 100, currency, 'succeeded', '', '', created_at, created_at FROM payments;
		INSERT INTO settlements (provider_ref, order_public_id, amount, owed, repaid, currency, note, settled_by)
		SELECT public_id, order_public_id, 100, 100, 0, currency, 'shipped', '' FROM charges`)
	d.aggregate()
	d.exec(`VACUUM ANALYZE refunds, settlements, stats_minutes, stats_hours`)
	recorder.Statements()

	explained := 0
	checkPlans := func(t *testing.T) {
		for _, statement := range recorder.Statements() {
			if statement.IsReadOnly() {
				explained++
				statement.AssertNoSeqScan(t, pool, largeTables...)
			}
		}
	}
	covered := regexp.MustCompile(
		`^[^?]*(\?((q|order|after|range|claims|error)=[^&]*|state=(stuck|needs_attention)))?$`)
	for _, path := range bench.Paths(3, orderCount, time.Now()) {
		if covered.MatchString(path) {
			resp, body := d.read(path)
			require.Equal(t, http.StatusOK, resp.StatusCode, "%s: %s", path, body)
			t.Run(path, checkPlans)
		}
	}
	require.Greater(t, explained, 80)

	resp, err := d.client.Get(d.url + "/admin/events")
	require.NoError(t, err)
	defer resp.Body.Close()
	require.NoError(t, d.adminFeed.Poll(t.Context()))
	t.Run("live feed", checkPlans)
}

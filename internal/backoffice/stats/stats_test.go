package stats_test

import (
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/stats"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/postgres"
)

type fixture struct {
	*testing.T
	pool *pgxpool.Pool
}

func newFixture(t *testing.T) fixture { return fixture{t, dbtest.New(t)} }

func (f fixture) exec(sql string, args ...any) {
	f.Helper()
	_, err := f.pool.Exec(f.Context(), sql, args...)
	require.NoError(f, err)
}

// addOrders adds a paid order in each of the last n minutes, with a charge and a receipt.
func (f fixture) addOrders(n int, latency time.Duration) {
	f.exec(`
		WITH o AS (
			INSERT INTO orders (public_id, email, name, currency, total, state, placed_at, paid_at)
			SELECT 'ord_' || left(md5(random()::text), 26), '', '', 'usd', 250, 'paid', at, at + $2::interval
			FROM (SELECT now() - generate_series(1, $1) * interval '1 minute') minutes (at)
			RETURNING *, lpad(id::text, 64, '0') AS key
		), charges AS (
			INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint,
				state, outcome, finished_at)
			SELECT key, 'charge', '{}', 'order', id, '{"amount":250,"currency":"usd"}', '', 'done', 'succeeded', paid_at
			FROM o
		)
		INSERT INTO receipts (order_id, kind, op_key, message_id, recipient, content_hash, provider_response, sent_at)
		SELECT id, 'paid', key, key, '', '', '', paid_at FROM o`, n, latency)
}

func (f fixture) aggregate() {
	for more := true; more; {
		var err error
		more, err = stats.NewAggregator(f.pool, slog.Default()).RunOnce(f.Context())
		assert.NoError(f, err)
	}
}

func (f fixture) read(step time.Duration) stats.Report {
	report, err := stats.Read(f.Context(), f.pool, stats.NewSpan(time.Now(), 8*time.Hour, step))
	require.NoError(f, err)
	return report
}

func TestAggregator_CountsEachEventOnce(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.addOrders(120, 2*time.Second)
	f.aggregate()

	var wg sync.WaitGroup
	for range 4 {
		wg.Go(f.aggregate)
	}
	wg.Wait()

	report := f.read(15 * time.Minute)
	for _, series := range []stats.Series{stats.Placed, stats.Paid, stats.Receipts} {
		require.EqualValues(t, 120, report.Total[series].Count, series)
		require.EqualValues(t, 15, report.ByStep[series][report.Steps-4].Count, series)
	}
	require.Equal(t, report.Total, f.read(4*time.Hour).Total, "hourly rollups must match the minutes")
}

func TestAggregator_CountsLateCommits(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	require.NoError(t, postgres.InTx(t.Context(), f.pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), `
			INSERT INTO orders (public_id, email, name, currency, total)
			VALUES ('ord_' || repeat('a', 26), '', '', 'usd', 100)`)
		f.aggregate()
		return err
	}))
	f.aggregate()
	require.EqualValues(t, 1, f.read(time.Minute).Total[stats.Placed].Count)
}

func TestZoom_SeparatesTheOrdersOfANewShop(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	zoom := func() stats.Span {
		now := time.Now()
		span, err := stats.Zoom(t.Context(), f.pool, stats.NewSpan(now, 20*time.Minute, time.Minute), now)
		require.NoError(t, err)
		return span
	}
	require.Equal(t, time.Minute, zoom().Step)

	f.addOrders(2, time.Second)
	require.Less(t, zoom().Step, time.Minute)
	report, err := stats.Read(t.Context(), f.pool, zoom())
	require.NoError(t, err)
	require.EqualValues(t, 2, report.Total[stats.Receipts].Count, "must not wait for the aggregator")

	f.addOrders(11, time.Second)
	require.Equal(t, time.Minute, zoom().Step)
}

func TestHistogram_EstimatesPercentiles(t *testing.T) {
	t.Parallel()
	require.Zero(t, new(stats.Histogram).Percentile(99))

	f := newFixture(t)
	f.addOrders(50, 90*time.Millisecond)
	f.addOrders(10, 40*time.Second)
	f.aggregate()
	h := f.read(time.Minute).Total[stats.Paid]
	require.Equal(t, 88*time.Millisecond, h.Percentile(50))
	require.Equal(t, 51*time.Second, h.Percentile(95))
}

func TestReplays_CombinesRollupsAndTimeline(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.addOrders(90, time.Second)
	replayThreeCharges := func(ago time.Duration) {
		f.exec(`
			INSERT INTO operation_events (op_key, at, type, fence, source)
			SELECT op_key, now() - $1::interval, 'replayed', 1, 'http' FROM operations WHERE subject_id <= '1003'`, ago)
	}
	expectRounds := func(n int64, window time.Duration) {
		t.Helper()
		totals, err := stats.Replays(t.Context(), f.pool, time.Now().Add(-window))
		require.NoError(t, err)
		require.Equal(t, []stats.ReplayTotal{{Kind: "charge", Source: "http", Count: 3 * n}}, totals)
	}

	replayThreeCharges(time.Hour)
	replayThreeCharges(0)
	expectRounds(2, 24*time.Hour)
	f.aggregate()
	f.aggregate()
	expectRounds(2, 24*time.Hour)

	f.exec(`DELETE FROM operation_events WHERE at < now() - interval '30 minutes'`)
	replayThreeCharges(0)
	expectRounds(3, 24*time.Hour)
	expectRounds(2, 30*time.Minute)
}

package stats_test

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/stats"
	"shop/internal/dev/testutil/dbtest"
)

var quiet = slog.New(slog.NewTextHandler(io.Discard, nil))

// orders makes one order in each of n minutes before at, each paid after took.
func orders(t *testing.T, pool *pgxpool.Pool, n int, at time.Time, took time.Duration) {
	t.Helper()
	_, err := pool.Exec(context.Background(), `
		WITH o AS (
			INSERT INTO orders (public_id, checkout_token, email, name, currency, total, state, placed_at, paid_at)
			SELECT 'ord_' || substr(md5(random()::text || i) || 'aaaaaaaaaaaaaaaa', 1, 26), 'cht_' || random() || i, 'a@example.com', 'Ada', 'usd', 100, 'paid',
			       $2::timestamptz - make_interval(mins => i), $2::timestamptz - make_interval(mins => i) + make_interval(secs => $3)
			FROM generate_series(1, $1) i RETURNING id, paid_at
		), p AS (
			INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, outcome, start_by, finished_at)
			SELECT lpad(to_hex(id), 64, '0'), 'charge', '{}', 'order', id::text, '{}', repeat('0', 64), 'done', 'succeeded', paid_at, paid_at FROM o RETURNING op_key, subject_id, finished_at
		)
		INSERT INTO operation_events (op_key, at, type, fence, detail)
		SELECT op_key, finished_at, 'provider_call', 1, CASE WHEN subject_id::bigint % 2 = 0 THEN '{"call":"create","status":200,"duration_ms":40}'::jsonb ELSE '{"call":"create","problem":"reset"}' END FROM p`, n, at, took.Seconds())
	require.NoError(t, err)
}

func drain(t *testing.T, k *stats.Keeper) {
	t.Helper()
	for range 300 {
		more, err := k.RunOnce(context.Background())
		require.NoError(t, err)
		if !more {
			return
		}
	}
	t.Fatal("the keeper never catches up")
}

func TestThePulseCountsEveryEventOnce(t *testing.T) {
	t.Parallel()
	pool, ctx := dbtest.New(t), context.Background()
	now := time.Now()
	orders(t, pool, 120, now, 2*time.Second)
	k := stats.NewKeeper(pool, quiet)
	drain(t, k)
	r := stats.NewReader(pool)
	hours := stats.NewSpan(now, 4*time.Hour, 15*time.Minute)
	read := func() stats.Pulse {
		t.Helper()
		p, err := r.Read(ctx, hours)
		require.NoError(t, err)
		return p
	}
	p := read()
	require.EqualValues(t, 120, p.Whole(stats.Placed).Count)
	require.EqualValues(t, 120, p.Whole(stats.Paid).Count)
	require.Zero(t, p.Whole(stats.Receipts).Count)
	calls := p.Whole(stats.Calls)
	require.EqualValues(t, 120, calls.Count)
	require.EqualValues(t, 60, calls.Failed)
	require.Len(t, p.Tallies[stats.Paid], 16)
	for i, tally := range p.Tallies[stats.Paid] {
		if at := p.At(i); at.After(now.Add(-100*time.Minute)) && at.Add(15*time.Minute).Before(now) {
			require.EqualValues(t, 15, tally.Count, "one a minute at %s", at)
		}
	}
	inHours := func() {
		t.Helper()
		whole, err := r.Read(ctx, stats.NewSpan(now, 8*time.Hour, 4*time.Hour))
		require.NoError(t, err)
		fine, err := r.Read(ctx, stats.NewSpan(now, 8*time.Hour, 30*time.Minute))
		require.NoError(t, err)
		for _, series := range []stats.Series{stats.Placed, stats.Paid, stats.Calls} {
			require.EqualValues(t, 120, whole.Whole(series).Count, series)
			require.Equal(t, fine.Whole(series), whole.Whole(series), "hours are the sum of their minutes")
		}
	}
	inHours()
	median := p.Whole(stats.Paid).Percentile(50)
	require.InDelta(t, 2000, median.Milliseconds(), 500)

	// Counting again, by several processes at once, changes nothing.
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			_, err := stats.NewKeeper(pool, quiet).RunOnce(ctx)
			require.NoError(t, err)
		})
	}
	wg.Wait()
	require.Equal(t, p, read())
	inHours()
}

// A transaction that began before the count and commits after it is counted by the next.
func TestThePulseMissesNoLateCommit(t *testing.T) {
	t.Parallel()
	pool, ctx := dbtest.New(t), context.Background()
	tx, err := pool.Begin(ctx)
	require.NoError(t, err)
	_, err = tx.Exec(ctx, `INSERT INTO orders (public_id, checkout_token, email, name, currency, total)
		VALUES ('ord_aaaaaaaaaaaaaaaaaaaaaaaaaa', 'cht_late', 'a@example.com', 'Ada', 'usd', 100)`)
	require.NoError(t, err)
	k := stats.NewKeeper(pool, quiet)
	more, err := k.RunOnce(ctx)
	require.NoError(t, err)
	require.False(t, more, "a new shop has no past to count")
	require.NoError(t, tx.Commit(ctx))
	drain(t, k)
	p, err := stats.NewReader(pool).Read(ctx, stats.NewSpan(time.Now(), time.Hour, time.Minute))
	require.NoError(t, err)
	require.EqualValues(t, 1, p.Whole(stats.Placed).Count)
}

func TestPercentilesOfNothingAndOfMuch(t *testing.T) {
	t.Parallel()
	require.Zero(t, stats.Tally{}.Percentile(99))
	pool, ctx := dbtest.New(t), context.Background()
	now := time.Now()
	orders(t, pool, 50, now, 90*time.Millisecond)
	orders(t, pool, 10, now.Add(-2*time.Second), 40*time.Second)
	drain(t, stats.NewKeeper(pool, quiet))
	p, err := stats.NewReader(pool).Read(ctx, stats.NewSpan(now, 2*time.Hour, time.Minute))
	require.NoError(t, err)
	paid := p.Whole(stats.Paid)
	require.InDelta(t, 90, paid.Percentile(50).Milliseconds(), 20)
	require.InDelta(t, 45_000, paid.Percentile(99).Milliseconds(), 15_000)
	require.LessOrEqual(t, paid.Percentile(50), paid.Percentile(95))
	require.LessOrEqual(t, paid.Percentile(95), paid.Percentile(99))
}

// Repeats are summed up the same from the minutes as from the timeline, while
// they come in and whether somebody counts or not.
func TestRepeatsAreSummedUpOnce(t *testing.T) {
	t.Parallel()
	pool, ctx := dbtest.New(t), context.Background()
	now := time.Now()
	orders(t, pool, 90, now, time.Second)
	repeat := func(ago time.Duration, source string) {
		t.Helper()
		_, err := pool.Exec(ctx, `UPDATE operations SET params = '{"amount": 250, "currency": "usd"}'`)
		require.NoError(t, err)
		_, err = pool.Exec(ctx, `INSERT INTO operation_events (op_key, at, type, fence, source) SELECT op_key, $1, 'replayed', 1, $2 FROM operations ORDER BY op_key LIMIT 4`, now.Add(-ago), source)
		require.NoError(t, err)
	}
	repeat(time.Hour, "http")
	repeat(30*time.Minute, "http")
	repeat(26*time.Hour, "queue")
	r, k := stats.NewReader(pool), stats.NewKeeper(pool, quiet)
	read := func(ago time.Duration) []stats.Repeated {
		t.Helper()
		found, err := r.Repeats(ctx, now.Add(-ago))
		require.NoError(t, err)
		return found
	}
	day := []stats.Repeated{{Kind: "charge", Source: "http", Currency: "usd", Count: 8, Saved: 8, Amount: 2000}}
	require.Equal(t, day, read(24*time.Hour), "nobody has counted yet")
	drain(t, k)
	require.Equal(t, day, read(24*time.Hour))
	drain(t, k)
	require.Equal(t, day, read(24*time.Hour), "counted twice")
	_, err := pool.Exec(ctx, `DELETE FROM operation_events WHERE type = 'replayed' AND at < $1`, now.Add(-10*time.Minute))
	require.NoError(t, err)
	require.Equal(t, day, read(24*time.Hour), "old minutes are not read from the timeline")
	repeat(0, "http") // after the last count
	day[0].Count, day[0].Saved, day[0].Amount = 12, 12, 3000
	require.Equal(t, day, read(24*time.Hour))
	require.Equal(t, int64(4), read(5 * time.Minute)[0].Count)
	require.Len(t, read(48*time.Hour), 2)
}

// The breaker's past is what was seen of it: counting minutes again keeps it.
func TestThePulseRemembersTheBreaker(t *testing.T) {
	t.Parallel()
	pool, ctx := dbtest.New(t), context.Background()
	k, r := stats.NewKeeper(pool, quiet), stats.NewReader(pool)
	look := func() stats.Tally {
		t.Helper()
		drain(t, k)
		p, err := r.Read(ctx, stats.NewSpan(time.Now(), 2*time.Hour, time.Minute))
		require.NoError(t, err)
		return p.Whole(stats.Breaker)
	}
	require.Zero(t, look().Count, "nobody tells")
	_, err := pool.Exec(ctx, `INSERT INTO provider_health (owner, breaker, since, calls, failures, seen_at) VALUES
		('worker/1', 'open', now(), 5, 5, now()), ('worker/2', 'closed', now(), 5, 0, now()), ('dead', 'open', now(), 0, 0, now() - interval '1 minute')`)
	require.NoError(t, err)
	first := look()
	require.EqualValues(t, 2, first.Count)
	require.EqualValues(t, 1, first.Failed)
	_, err = pool.Exec(ctx, `UPDATE provider_health SET breaker = 'closed', seen_at = now()`)
	require.NoError(t, err)
	_, err = pool.Exec(ctx, `DELETE FROM provider_health WHERE owner = 'dead'`)
	require.NoError(t, err)
	second := look()
	require.EqualValues(t, 4, second.Count)
	require.EqualValues(t, 1, second.Failed, "the provider is back, and that it was away is not forgotten")
}

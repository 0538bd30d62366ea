package lab

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// BenchParams sizes the benchmark. All values must be positive.
type BenchParams struct{ Keys, MemoryRuns, DatabaseRuns int }

// BenchResult compares storing unique keys with replaying one key the same number of times.
type BenchResult struct {
	Keys        int        `json:"keys"`
	Rows        []BenchRow `json:"stores"`
	Summary     string     `json:"summary"`
	Explanation string     `json:"explanation"`
}

// BenchRow holds one store's median times for processing all keys.
type BenchRow struct {
	Store    string  `json:"store"`
	Runs     int     `json:"runs"`
	UniqueMS float64 `json:"unique_ms"`
	ReplayMS float64 `json:"replay_ms"`
	Ratio    float64 `json:"ratio"` // UniqueMS / ReplayMS
}

// published is the reference result for 50,000 keys. It was measured elsewhere and is shown for comparison.
var published = BenchRow{Store: "published, in memory", Runs: 30, UniqueMS: 28.4, ReplayMS: 1.7, Ratio: 16.56}

// RunBench benchmarks a map and a PostgreSQL table as idempotency stores.
func RunBench(ctx context.Context, c Config, p BenchParams) (BenchResult, error) {
	memory, err := measure("in memory", p.MemoryRuns, func() (timing, error) { return benchMemory(p.Keys) })
	if err != nil {
		return BenchResult{}, err
	}

	var database BenchRow
	err = withSchema(ctx, c, func(pool *pgxpool.Pool) (err error) {
		database, err = measure("PostgreSQL", p.DatabaseRuns, func() (timing, error) {
			return benchPostgres(ctx, pool, p.Keys)
		})
		return err
	})
	return BenchResult{
		Keys: p.Keys,
		Rows: []BenchRow{published, memory, database},
		Summary: fmt.Sprintf("A first request took %.2f times as long as a replay in memory, "+
			"and %.2f times as long in PostgreSQL.", memory.Ratio, database.Ratio),
		Explanation: "A first request runs the effect and stores its result. A replay only reads that result.",
	}, err
}

type timing struct{ unique, replay time.Duration }

func measure(store string, runs int, run func() (timing, error)) (BenchRow, error) {
	var unique, replay []time.Duration
	for range runs {
		t, err := run()
		if err != nil {
			return BenchRow{}, fmt.Errorf("benchmarking %s: %w", store, err)
		}
		unique, replay = append(unique, t.unique), append(replay, t.replay)
	}
	row := BenchRow{Store: store, Runs: runs, UniqueMS: medianMS(unique), ReplayMS: medianMS(replay)}
	row.Ratio = row.UniqueMS / row.ReplayMS
	return row, nil
}

func medianMS(times []time.Duration) float64 {
	slices.Sort(times)
	return float64(times[(len(times)-1)/2]+times[len(times)/2]) / 2 / float64(time.Millisecond)
}

func benchMemory(keys int) (t timing, err error) {
	var mu sync.Mutex // uncontended, but part of a real store's cost
	results, effects := map[string]string{}, 0
	do := func(key string) {
		mu.Lock()
		defer mu.Unlock()
		if _, done := results[key]; !done {
			effects++
			results[key] = fmt.Sprintf(`{"charge":"ch_%d"}`, effects)
		}
	}

	start := time.Now()
	for i := range keys {
		do(fmt.Sprintf("charge:%d", i))
	}
	t.unique = time.Since(start)

	start = time.Now()
	for range keys {
		do("charge:0")
	}
	t.replay = time.Since(start)

	if effects != keys {
		return t, fmt.Errorf("%d keys caused %d effects", keys, effects)
	}
	return t, nil
}

func benchPostgres(ctx context.Context, pool *pgxpool.Pool, keys int) (t timing, err error) {
	if err := resetTables(ctx, pool); err != nil {
		return t, err
	}
	t.unique, err = timeBatches(ctx, pool, keys, func(b *pgx.Batch, i int) {
		b.Queue(`
			INSERT INTO work (id, state, fence, result)
			VALUES ($1, 'done', 1, '{"charge":"ch"}')
			ON CONFLICT (id) DO NOTHING`, fmt.Sprintf("charge:%d", i))
	})
	if err != nil {
		return t, err
	}
	t.replay, err = timeBatches(ctx, pool, keys, func(b *pgx.Batch, _ int) {
		b.Queue(`SELECT result FROM work WHERE id = $1`, "charge:0")
	})
	return t, err
}

// timeBatches times n statements. Each batch is one round trip and one transaction.
func timeBatches(ctx context.Context, pool *pgxpool.Pool, n int, queue func(*pgx.Batch, int)) (time.Duration, error) {
	const batchSize = 500
	start := time.Now()
	for from := 0; from < n; from += batchSize {
		b := &pgx.Batch{}
		for i := from; i < min(from+batchSize, n); i++ {
			queue(b, i)
		}
		if err := pool.SendBatch(ctx, b).Close(); err != nil {
			return 0, err
		}
	}
	return time.Since(start), nil
}

// Print writes the result as a table, followed by the summary and explanation.
func (b BenchResult) Print(w io.Writer) error {
	fmt.Fprintf(w, "Median time for %d unique keys and %d replays of one key\n\n", b.Keys, b.Keys)
	fmt.Fprintf(w, "  %-22s %5s %12s %12s %8s\n", "", "runs", "unique", "replay", "ratio")
	for _, r := range b.Rows {
		fmt.Fprintf(w, "  %-22s %5d %9.1f ms %9.1f ms %7.2f×\n", r.Store, r.Runs, r.UniqueMS, r.ReplayMS, r.Ratio)
	}
	_, err := fmt.Fprintf(w, conclusionFormat, b.Summary, b.Explanation)
	return err
}

package lab

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

// Bench is the textbook's benchmark: unique keys against replays of one key.
type Bench struct {
	Keys int          `json:"keys"`
	Rows []BenchStore `json:"stores"`
	Seen string       `json:"seen"`
	Why  string       `json:"why"`
}

// BenchStore is one place to keep keys in. Times are medians in milliseconds for all keys.
type BenchStore struct {
	Store    string  `json:"store"`
	Runs     int     `json:"runs"`
	UniqueMS float64 `json:"unique_ms"`
	ReplayMS float64 `json:"replay_ms"`
	Ratio    float64 `json:"ratio"` // unique by replay
}

// published is what the textbook reports for 50,000 keys in memory.
var published = BenchStore{Store: "published, in memory", Runs: 30, UniqueMS: 28.4, ReplayMS: 1.7, Ratio: 16.56}

// RunBench measures keys operations each way, so many times in memory and in
// PostgreSQL, and lists the published numbers beside.
func RunBench(ctx context.Context, p Place, keys, memoryRuns, databaseRuns int) (Bench, error) {
	b := Bench{Keys: keys, Why: "A first time makes and stores an effect; a replay reads one row that is there."}
	memory, err := measure("in memory", memoryRuns, func() (time.Duration, time.Duration, error) { return inMemory(keys) })
	if err != nil {
		return b, err
	}
	b.Rows = []BenchStore{published, memory}
	err = on(ctx, p, false, func(s *stage) error {
		row, err := measure("PostgreSQL", databaseRuns, func() (time.Duration, time.Duration, error) { return s.inPostgres(ctx, keys) })
		b.Rows = append(b.Rows, row)
		b.Seen = fmt.Sprintf("A first time took %.2f times as long as a replay in memory, and %.2f times as long in PostgreSQL.", memory.Ratio, row.Ratio)
		return err
	})
	return b, err
}

func measure(store string, runs int, once func() (unique, replay time.Duration, err error)) (BenchStore, error) {
	var uniques, replays []time.Duration
	for range runs {
		unique, replay, err := once()
		if err != nil {
			return BenchStore{}, fmt.Errorf("measuring keys %s: %w", store, err)
		}
		uniques, replays = append(uniques, unique), append(replays, replay)
	}
	row := BenchStore{Store: store, Runs: runs, UniqueMS: median(uniques), ReplayMS: median(replays)}
	row.Ratio = row.UniqueMS / row.ReplayMS
	return row, nil
}

// median is in milliseconds. Of an even number of times it is the mean of the two in
// the middle.
func median(times []time.Duration) float64 {
	slices.Sort(times)
	middle := times[(len(times)-1)/2] + times[len(times)/2]
	return float64(middle.Microseconds()) / 2000
}

// record is a stored answer.
type record struct{ result string }

// memory keeps keys as a program does that runs alone and is never stopped.
type memory struct {
	mu   sync.Mutex
	done map[string]record
}

// do carries an operation out unless its key is known.
func (m *memory) do(key string, effect func() string) record {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r, known := m.done[key]; known {
		return r
	}
	r := record{result: effect()}
	m.done[key] = r
	return r
}

func inMemory(keys int) (unique, replay time.Duration, err error) {
	m := &memory{done: map[string]record{}}
	effects := 0
	effect := func() string {
		effects++
		return fmt.Sprintf(`{"charge":"ch_%d"}`, effects)
	}
	start := time.Now()
	for i := range keys {
		m.do(fmt.Sprintf("charge:%d", i), effect)
	}
	unique = time.Since(start)
	start = time.Now()
	for range keys {
		m.do("charge:0", effect)
	}
	replay = time.Since(start)
	if effects != keys {
		return 0, 0, fmt.Errorf("%d keys led to %d effects", keys, effects)
	}
	return unique, replay, nil
}

// batch is how many statements travel to the database together, and commit together:
// each claims a key, or reads what is stored.
const batch = 500

const keep = `INSERT INTO work (id, state, fence, result) VALUES ($1, 'done', 1, $2) ON CONFLICT (id) DO NOTHING`

const stored = `SELECT result FROM work WHERE id = $1`

func (s *stage) inPostgres(ctx context.Context, keys int) (unique, replay time.Duration, err error) {
	if _, err := s.pool.Exec(ctx, `DROP TABLE IF EXISTS work; CREATE TABLE work (id text PRIMARY KEY, state text NOT NULL, fence bigint NOT NULL, result text)`); err != nil {
		return 0, 0, fmt.Errorf("making the table of keys: %w", err)
	}
	if unique, err = s.batches(ctx, keys, func(b *pgx.Batch, i int) { b.Queue(keep, fmt.Sprintf("charge:%d", i), `{"charge":"ch"}`) }); err != nil {
		return 0, 0, err
	}
	replay, err = s.batches(ctx, keys, func(b *pgx.Batch, _ int) { b.Queue(stored, "charge:0") })
	return unique, replay, err
}

func (s *stage) batches(ctx context.Context, keys int, queue func(*pgx.Batch, int)) (time.Duration, error) {
	start := time.Now()
	for from := 0; from < keys; from += batch {
		b := &pgx.Batch{}
		for i := from; i < min(from+batch, keys); i++ {
			queue(b, i)
		}
		if err := s.pool.SendBatch(ctx, b).Close(); err != nil {
			return 0, fmt.Errorf("sending %d statements: %w", b.Len(), err)
		}
	}
	return time.Since(start), nil
}

// Print writes the table.
func (b Bench) Print(w io.Writer) error {
	text := fmt.Sprintf("%d unique keys, and %d replays of one key; medians\n\n", b.Keys, b.Keys)
	text += fmt.Sprintf("  %-22s %5s %12s %12s %8s\n", "", "runs", "unique", "replay", "ratio")
	for _, r := range b.Rows {
		text += fmt.Sprintf("  %-22s %5d %9.1f ms %9.1f ms %7.2f×\n", r.Store, r.Runs, r.UniqueMS, r.ReplayMS, r.Ratio)
	}
	text += fmt.Sprintf("\nSeen: %s\nWhy:  %s\n", b.Seen, b.Why)
	_, err := io.WriteString(w, text)
	return err
}

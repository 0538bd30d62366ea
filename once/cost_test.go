//go:build slow

package once_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once/internal/testdb"
	"once/oncemigrate"
)

// TestStatements_CostTheSameAtAnySize runs a workload, makes the tables ten times as large, and runs it again: first
// with the plans that the connections have cached, then with new ones.
//
// It does not cover a plan that is cached while an analyzed table has only a few pages. PostgreSQL then scans the table
// however a statement is written, until autovacuum analyzes it again.
func TestStatements_CostTheSameAtAnySize(t *testing.T) {
	const small, large = 600, 6000 // operations of each sort; small fills a batch of the sweeper
	for _, statistics := range []string{"absent", "empty", "idle", "current"} {
		t.Run(statistics, func(t *testing.T) {
			t.Parallel()
			db := testdb.New(t)
			exec := func(sql string, args ...any) {
				_, err := db.Exec(t.Context(), sql, args...)
				require.NoError(t, err)
			}
			require.NoError(t, oncemigrate.Up(t.Context(), db, ""))
			for _, table := range []string{"operations", "operation_events", "once_stripe_intents"} {
				exec(`ALTER TABLE ` + table + ` SET (autovacuum_enabled = false)`)
			}
			meter := newCostMeter(t, db)
			w := newWorkload(t, meter.pool, db)
			grow := func(n int) {
				exec(seedSQL, n, rand.Text(), []string{"finished", "scheduled", "waiting", "backlog", "leased"})
				if statistics == "current" {
					exec(`ANALYZE`)
				}
			}

			switch statistics {
			case "absent":
				meter.measure(w.steps()) // caches plans for tables that are almost empty
			case "empty":
				exec(`ANALYZE`)
			case "idle":
				exec(seedSQL, small, rand.Text(), []string{"finished"})
				exec(`ANALYZE`)
			}
			grow(small)
			before := meter.measure(w.steps())
			grow(large - small)
			cached := meter.measure(w.steps())
			meter.pool.Reset()
			replanned := meter.measure(w.steps())

			maps.DeleteFunc(before, func(statement string, _ int) bool { _, ran := cached[statement]; return !ran })
			require.Greater(t, len(before), 30, "statements compared")
			for statement, cost := range before {
				// The margin covers deeper indexes, and dead rows that other tests' transactions keep.
				assert.LessOrEqual(t, max(cached[statement], replanned[statement]), 2*cost+100,
					"%d buffers per call, then %d with cached plans and %d with new ones, in %.300s",
					cost, cached[statement], replanned[statement], statement)
			}
		})
	}
}

// seedSQL adds $1 operations of each of the sorts $3, with distinct IDs that start with $2. None needs attention, and
// only those of the kind "backlog" are due.
const seedSQL = `
	WITH sorts (sort, kind, state, reason, owner, created, due) AS (
		VALUES ('finished', 'job', 'done', NULL, NULL, interval '-1 day', NULL::interval),
			('scheduled', 'job', 'waiting', 'scheduled', NULL, '1 day', '1 day'),
			('waiting', 'job', 'waiting', 'requires_action', NULL, '-1 minute', '1 hour'),
			('backlog', 'backlog', 'pending', NULL, NULL, '-1 minute', '-1 minute'),
			('leased', 'backlog', 'running', NULL, 'another process', '-1 minute', '1 hour')
	), seeded AS (
		INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, provider_ref,
			state, reason, owner, fence, created_at, deadline_at, due_at, outcome, finished_at)
		SELECT encode(sha256(id::bytea), 'hex'), kind, '{}', 'order', id, '{}', '', id,
			state, reason, owner, 1, now() + created, now() + created + '30 minutes', now() + due,
			CASE state WHEN 'done' THEN 'succeeded' END, CASE state WHEN 'done' THEN now() END
		FROM generate_series(1, $1::int) n, sorts, concat($2::text, sort, n) id
		WHERE sort = ANY ($3::text[])
		RETURNING op_key, provider_ref
	), events AS (
		INSERT INTO operation_events (op_key, type, fence)
		SELECT op_key, 'claimed', 1 FROM seeded
	)
	INSERT INTO once_stripe_intents (scope, payment_id, intent_id, generation)
	SELECT 'seeded', provider_ref, provider_ref, 0 FROM seeded`

// costMeter counts the buffers that the statements of a pool use. It has auto_explain, which needs no preloading,
// send each executed plan as a notice.
type costMeter struct {
	pool *pgxpool.Pool

	mu      sync.Mutex
	step    string
	buffers map[string][]int // of each call, by step and statement
}

func newCostMeter(t *testing.T, db *pgxpool.Pool) *costMeter {
	if _, err := db.Exec(t.Context(), `LOAD 'auto_explain'`); err != nil {
		require.Empty(t, os.Getenv("CI"), "auto_explain is required in CI: %v", err)
		t.Skipf("this test needs a superuser and PostgreSQL's auto_explain module: %v", err)
	}
	m := &costMeter{}
	config := db.Config()
	config.MaxConns = 2 // so that each runs a statement often enough to cache its plan
	config.ConnConfig.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { m.record(n.Message) }
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, `
			LOAD 'auto_explain';
			SET auto_explain.log_min_duration = 0;
			SET auto_explain.log_analyze = on;
			SET auto_explain.log_buffers = on;
			SET auto_explain.log_timing = off;
			SET auto_explain.log_format = json;
			SET auto_explain.log_level = notice`)
		return err
	}
	var err error
	m.pool, err = pgxpool.NewWithConfig(context.Background(), config)
	require.NoError(t, err)
	t.Cleanup(m.pool.Close)
	return m
}

var nodeBuffers = regexp.MustCompile(`"Shared Hit Blocks": (\d+),\s*"Shared Read Blocks": (\d+)`)

// record counts a plan's most expensive node. That is not always the root, which leaves out an unread WITH query.
func (m *costMeter) record(notice string) {
	_, plan, _ := strings.Cut(notice, "plan:")
	var explained struct {
		SQL string `json:"Query Text"`
	}
	if json.Unmarshal([]byte(plan), &explained) != nil {
		return // another notice
	}
	buffers := 0
	for _, node := range nodeBuffers.FindAllStringSubmatch(plan, -1) {
		hit, _ := strconv.Atoi(node[1])
		read, _ := strconv.Atoi(node[2])
		buffers = max(buffers, hit+read)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	statement := fmt.Sprintf("%s: %s", m.step, strings.Join(strings.Fields(explained.SQL), " "))
	m.buffers[statement] = append(m.buffers[statement], buffers)
}

// measure repeats each step, and returns the upper quartile of the buffers per call of each of its statements. That
// leaves out the one call that pays for the dead index entries of earlier steps.
func (m *costMeter) measure(steps map[string]func()) map[string]int {
	const repeats = 8 // PostgreSQL may cache a plan from a connection's sixth call on
	buffers := map[string][]int{}
	for _, name := range slices.Sorted(maps.Keys(steps)) {
		m.mu.Lock()
		m.step, m.buffers = name, buffers
		m.mu.Unlock()
		for range repeats {
			steps[name]()
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	perCall := map[string]int{}
	for statement, calls := range buffers {
		slices.Sort(calls)
		perCall[statement] = calls[len(calls)*3/4]
	}
	return perCall
}

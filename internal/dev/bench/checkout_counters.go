package bench

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/prometheus/procfs"
)

const topStatements = 30

// stripeStats is the response of the simulator's GET /_sim/stats.
type stripeStats struct {
	Accepted    int64 `json:"accepted"`
	RateLimited int64 `json:"rate_limited"`
	Delivered   int   `json:"delivered"`
	Undelivered int   `json:"undelivered"`
}

// counters holds running totals. The cost of a run is the difference between two readings.
type counters struct {
	lastOrder              int
	transactions, walBytes float64
	relationBytes          map[string]float64
	stripe                 stripeStats

	postgresCPU, shopCPU, stripeSimCPU, mailSimCPU float64 // milliseconds
	peakRSS                                        uint64
}

func (c *checkout) readCounters(ctx context.Context) (n counters, err error) {
	var backend int
	err = c.db.QueryRow(ctx, `
		SELECT pg_backend_pid(), (SELECT coalesce(max(id), 0) FROM orders),
			pg_snapshot_xmax(pg_current_snapshot())::text::float8, pg_current_wal_insert_lsn() - '0/0',
			jsonb_object_agg(relname, pg_relation_size(oid) + coalesce(pg_relation_size(reltoastrelid), 0))
		FROM pg_class
		WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'i')`,
	).Scan(&backend, &n.lastOrder, &n.transactions, &n.walBytes, &n.relationBytes)
	if err != nil {
		return n, fmt.Errorf("reading database counters: %w", err)
	}

	c.readProcesses(&n, backend)
	n.stripe, err = c.stripeStats(ctx)
	return n, err
}

// readProcesses sets CPU time and memory, excluding the benchmark's PostgreSQL backend. Without /proc they stay zero.
func (c *checkout) readProcesses(n *counters, backend int) {
	processes, _ := procfs.AllProcs()
	stats := map[int]procfs.ProcStat{}
	for _, p := range processes {
		stats[p.PID], _ = p.Stat() // fails if the process has exited
	}
	cpu := func(pid int) float64 {
		const msPerTick = 10
		s := stats[pid]
		return float64(int(s.UTime+s.STime)+s.CUTime+s.CSTime) * msPerTick // includes children that have exited
	}

	postmaster := stats[backend].PPID
	for pid, s := range stats {
		if pid == postmaster || s.PPID == postmaster && pid != backend {
			n.postgresCPU += cpu(pid)
		}
	}
	n.stripeSimCPU, n.mailSimCPU = cpu(c.env.StripeSim.PID()), cpu(c.env.MailSim.PID())
	for _, p := range c.env.Shop() {
		n.shopCPU += cpu(p.PID())
		if process, err := procfs.NewProc(p.PID()); err == nil {
			status, _ := process.NewStatus()
			n.peakRSS = max(n.peakRSS, status.VmHWM)
		}
	}
}

func (c *checkout) stripeStats(ctx context.Context) (stats stripeStats, err error) {
	err = c.call(ctx, http.MethodGet, c.env.StripeSim.URL()+"/_sim/stats", "", &stats)
	return stats, err
}

func (c *checkout) resetStatements(ctx context.Context) error {
	if _, err := c.db.Exec(ctx, `SELECT pg_stat_statements_reset()`); err != nil {
		return fmt.Errorf("resetting pg_stat_statements: %w", err)
	}
	return nil
}

// statements returns the statements since the last reset, with every number divided by divisor.
func (c *checkout) statements(ctx context.Context, divisor float64) (s Statements, err error) {
	rows, _ := c.db.Query(ctx, `
		SELECT trim(regexp_replace(query, '\s+', ' ', 'g')), calls / $1::float8, total_exec_time / $1, wal_bytes / $1
		FROM pg_stat_statements
		ORDER BY total_exec_time DESC`, divisor)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Statement])
	if err != nil {
		return s, fmt.Errorf("reading pg_stat_statements: %w", err)
	}

	for i, statement := range all {
		s.Total += statement.Calls
		verb, _, _ := strings.Cut(strings.ToUpper(statement.Query), " ")
		if verb != "BEGIN" && verb != "COMMIT" && verb != "ROLLBACK" {
			s.Queries += statement.Calls
		}
		if frequent := statement.Calls >= 0.1; c.Profile && (i < topStatements || frequent) {
			s.Top = append(s.Top, statement)
		}
	}
	return s, nil
}

// latencies returns the time from placement to payment and to receipt, for the orders after lastOrder.
func (c *checkout) latencies(ctx context.Context, lastOrder int) (paid, receipt Latency, err error) {
	var p, r [3]time.Duration
	err = c.db.QueryRow(ctx, `
		SELECT percentile_disc($2::float8[]) WITHIN GROUP (ORDER BY o.paid_at - o.placed_at),
			percentile_disc($2::float8[]) WITHIN GROUP (ORDER BY r.sent_at - o.placed_at)
		FROM orders o
		JOIN receipts r ON r.order_id = o.id
		WHERE o.id > $1`, lastOrder, []float64{0.5, 0.95, 0.99}).Scan(&p, &r)
	if err != nil {
		return paid, receipt, fmt.Errorf("reading latencies: %w", err)
	}
	return Latency{p[0], p[1], p[2]}, Latency{r[0], r[1], r[2]}, nil
}

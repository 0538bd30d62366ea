package bench

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"text/tabwriter"
	"time"
)

// CheckoutReport is the result of [Checkout].
type CheckoutReport struct {
	Config   CheckoutConfig `json:"config"`
	CPUs     int            `json:"cpus"`
	Verified bool           `json:"verified"`

	Elapsed         time.Duration `json:"elapsed_ns"`
	OrdersPerSecond float64       `json:"orders_per_second"`
	Paid            Latency       `json:"placed_to_paid"`
	Receipt         Latency       `json:"placed_to_receipt"`
	PerOrder        OrderCost     `json:"per_order"`
	PeakRSS         uint64        `json:"peak_rss_bytes"` // of the largest web server or worker

	StripeRequestsPerSecond float64 `json:"stripe_requests_per_second"` // excluding rate-limited requests
	StripeRateLimited       int64   `json:"stripe_rate_limited"`
	WebhooksDelivered       int     `json:"webhooks_delivered"`

	// Backlog replaces the measurements above, except StripeRateLimited, if Config.BacklogAge is set.
	Backlog BacklogCost `json:"backlog,omitzero"`

	IdleStatements Statements `json:"idle_statements_per_second,omitzero"`
	PgbenchTPS     float64    `json:"pgbench_tps,omitzero"`
	PgbenchRatio   float64    `json:"pgbench_ratio,omitzero"` // OrdersPerSecond / PgbenchTPS
}

// Latency holds nearest-rank percentiles.
type Latency struct {
	P50 time.Duration `json:"p50_ns"`
	P95 time.Duration `json:"p95_ns"`
	P99 time.Duration `json:"p99_ns"`
}

// String formats the percentiles in milliseconds.
func (l Latency) String() string {
	return fmt.Sprintf("p50 %s, p95 %s, p99 %s", ms(l.P50), ms(l.P95), ms(l.P99))
}

// OrderCost is the mean cost of one order, including the shop's background work.
type OrderCost struct {
	Statements        Statements         `json:"statements"`
	WriteTransactions float64            `json:"write_transactions"` // transaction IDs used
	WALBytes          float64            `json:"wal_bytes"`
	DiskBytes         float64            `json:"disk_bytes"`
	Relations         map[string]float64 `json:"relation_bytes,omitempty"` // DiskBytes by table and index, if profiling

	PostgresCPU  float64 `json:"postgres_cpu_ms"`
	ShopCPU      float64 `json:"shop_cpu_ms"`
	StripeSimCPU float64 `json:"stripe_sim_cpu_ms"`
	MailSimCPU   float64 `json:"mail_sim_cpu_ms"`
}

// Statements counts top-level SQL statements per order or per second.
type Statements struct {
	Total   float64     `json:"total"`
	Queries float64     `json:"queries"`       // excluding BEGIN, COMMIT and ROLLBACK
	Top     []Statement `json:"top,omitempty"` // the slowest and most frequent, if profiling
}

// String formats both counts.
func (s Statements) String() string {
	return fmt.Sprintf("%.1f (%.1f without BEGIN and COMMIT)", s.Total, s.Queries)
}

// Statement is a row of pg_stat_statements, per order or per second.
type Statement struct {
	Query    string  `json:"query"`
	Calls    float64 `json:"calls"`
	ExecMS   float64 `json:"exec_ms"` // elapsed time, excluding planning
	WALBytes float64 `json:"wal_bytes"`
}

// Print writes the report as text.
func (r *CheckoutReport) Print(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	if age := r.Config.BacklogAge; age != nil {
		fmt.Fprintf(t, "Backlog\t%d orders, %s old, paid in %.1f s\n",
			r.Config.Orders, age, r.Backlog.Elapsed.Seconds())
		fmt.Fprintf(t, "Stripe requests\t%d accepted, of which %d list PaymentIntents; %d rejected with 429\n",
			r.Backlog.Requests, r.Backlog.Lists, r.StripeRateLimited)
		fmt.Fprintf(t, "Verified\t%t\n", r.Verified)
		return t.Flush()
	}

	cost := r.PerOrder
	fmt.Fprintf(t, "Throughput\t%.1f orders/s (%d orders in %.1f s, %d CPUs)\n",
		r.OrdersPerSecond, r.Config.Orders, r.Elapsed.Seconds(), r.CPUs)
	fmt.Fprintf(t, "Placed to paid\t%s\n", r.Paid)
	fmt.Fprintf(t, "Placed to receipt\t%s\n", r.Receipt)
	fmt.Fprintf(t, "Statements per order\t%s\n", cost.Statements)
	fmt.Fprintf(t, "Writes per order\t%.2f transactions, %.1f KB of WAL, %.1f KB of disk\n",
		cost.WriteTransactions, cost.WALBytes/1024, cost.DiskBytes/1024)
	if r.PeakRSS > 0 {
		fmt.Fprintf(t, "CPU ms per order\tPostgreSQL %.2f, shop %.2f, Stripe simulator %.2f, mail simulator %.2f\n",
			cost.PostgresCPU, cost.ShopCPU, cost.StripeSimCPU, cost.MailSimCPU)
		fmt.Fprintf(t, "Peak memory\t%d MB\n", r.PeakRSS>>20)
	}
	fmt.Fprintf(t, "Stripe requests\t%.1f/s accepted, %d rejected with 429\n",
		r.StripeRequestsPerSecond, r.StripeRateLimited)
	if r.Config.Webhooks {
		fmt.Fprintf(t, "Stripe webhooks\tall %d delivered and processed\n", r.WebhooksDelivered)
	}
	if r.Config.Idle > 0 {
		fmt.Fprintf(t, "Idle statements/s\t%s\n", r.IdleStatements)
	}
	if r.PgbenchTPS > 0 {
		fmt.Fprintf(t, "Ratio to pgbench\t%.4f (%.0f tps)\n", r.PgbenchRatio, r.PgbenchTPS)
	}
	fmt.Fprintf(t, "Verified\t%t\n", r.Verified)

	printStatements(t, "per order", cost.Statements.Top)
	printStatements(t, "per idle second", r.IdleStatements.Top)
	if len(cost.Relations) > 0 {
		fmt.Fprintln(t, "\nbytes\ttable or index (per order)")
	}
	largestFirst := func(a, b string) int { return cmp.Compare(cost.Relations[b], cost.Relations[a]) }
	for _, name := range slices.SortedFunc(maps.Keys(cost.Relations), largestFirst) {
		fmt.Fprintf(t, "%.0f\t%s\n", cost.Relations[name], name)
	}
	return t.Flush()
}

func printStatements(w io.Writer, unit string, statements []Statement) {
	if len(statements) > 0 {
		fmt.Fprintf(w, "\ncalls\tms\tWAL bytes\tstatement (%s)\n", unit)
	}
	for _, s := range statements {
		fmt.Fprintf(w, "%.2f\t%.3f\t%.0f\t%.120s\n", s.Calls, s.ExecMS, s.WALBytes, s.Query)
	}
}

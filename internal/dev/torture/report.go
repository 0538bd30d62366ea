package torture

import (
	"fmt"
	"io"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"shop/internal/verify"
)

const (
	maxProblems = 100

	// The minimum progress of a run with a Duration. Two busy cores achieve about ten times as much.
	minPaidPerMinute  = 30
	minKillsPerMinute = 10

	killsForAnyAction = 100  // a run this long must include a dashboard action
	killsForAllFaults = 1000 // a run this long must include every fault and action
)

// Report is the result of a run.
type Report struct {
	Passed        bool      `json:"passed"`
	Seed          uint64    `json:"seed"`
	Finished      time.Time `json:"finished"`
	Machine       string    `json:"machine"`
	Clients       int       `json:"clients"`
	Lease         float64   `json:"lease_seconds"`
	Kills         int       `json:"kills"`          // during the workload
	KillsByTenth  [10]int   `json:"kills_by_tenth"` // Kills in each tenth of the orders
	IsolatedKills int       `json:"isolated_kills"`
	Actions       int       `json:"dashboard_actions"`

	Orders            Orders     `json:"orders"`
	Charges           Charges    `json:"charges"`
	Refunds           Refunds    `json:"refunds"`
	Receipts          Deliveries `json:"receipts"` // for orders' payments; Emails includes them
	Emails            Emails     `json:"emails"`
	Shipments         Shipments  `json:"shipments"`
	Events            Events     `json:"events"`
	Webhooks          Webhooks   `json:"webhooks"`
	Orphans           Orphans    `json:"orphans"`
	OverlappingLeases int        `json:"overlapping_leases"`
	WrongStock        int        `json:"wrong_stock"` // products that were oversold or lost units
	Stuck             int        `json:"stuck"`
	Unfinished        int        `json:"unfinished"`

	Recovery             Recovery        `json:"recovery"`              // during the workload, including outages
	RecoveryInIsolation  Recovery        `json:"recovery_in_isolation"` // after three expired leases in a row
	IsolatedKillRecovery Recovery        `json:"isolated_kill_recovery"`
	UnderFaults          UnderFaults     `json:"charges_under_faults"`
	Throughput           float64         `json:"orders_per_second"`
	Seconds              Seconds         `json:"seconds"`
	Requests             Requests        `json:"requests"`
	Faults               map[string]int  `json:"faults"` // how often each took effect
	Invariants           []verify.Result `json:"invariants"`

	Problems []string `json:"problems"`           // any entry fails the run; may be truncated
	Warnings []string `json:"warnings,omitempty"` // missed timing targets
	Dir      string   `json:"dir,omitempty"`      // the database and logs, if kept
}

// Orders counts purchases by outcome.
type Orders struct {
	Placed             int `json:"placed"`
	Paid               int `json:"paid"`
	Declined           int `json:"declined"`
	OutOfStock         int `json:"out_of_stock"`
	ManualCapture      int `json:"manual_capture"`
	Unconfirmed        int `json:"unconfirmed"` // the client never got a response
	Lost               int `json:"lost"`        // missing, or in the wrong state
	Duplicate          int `json:"duplicate"`
	WrongAmount        int `json:"wrong_amount"`
	WrongAuthorization int `json:"wrong_authorization"` // the order and Stripe disagree on what is authorized
}

// Charges counts successful charges at Stripe.
type Charges struct {
	Made      int `json:"made"`
	Duplicate int `json:"duplicate"`
}

// UnderFaults counts the charge operations at the moment when the faults stopped.
type UnderFaults struct {
	Requested int `json:"requested"`
	Finished  int `json:"finished"`
}

// Refunds counts refund requests and refunds at Stripe.
type Refunds struct {
	Requested int `json:"requested"`
	Made      int `json:"made"` // includes returns of orphaned payments
	Duplicate int `json:"duplicate"`
	Wrong     int `json:"wrong"` // lost, never requested, or for the wrong amount
}

// Deliveries counts the emails of a category that reached the inbox, and their extra copies.
type Deliveries struct {
	Sent         int `json:"sent"`          // delivered at least once
	SecondCopies int `json:"second_copies"` // with the same Message-ID, which SMTP cannot prevent
}

// add counts an email of which the inbox has the given number of copies.
func (d *Deliveries) add(copies int) {
	d.Sent += min(copies, 1)
	d.SecondCopies += max(copies-1, 0)
}

// Emails counts emails of every kind.
type Emails struct {
	Deliveries
	Duplicate int `json:"duplicate"` // not explained by an SMTP attempt with an unknown outcome
	Missing   int `json:"missing"`
}

// Events counts Stripe's webhook events.
type Events struct {
	Acknowledged int `json:"acknowledged"`
	Lost         int `json:"lost"` // acknowledged but not stored
}

// Webhooks counts the events sent to the merchant.
type Webhooks struct {
	Events     int `json:"events"`
	Deliveries int `json:"deliveries"`
	Missed     int `json:"missed"`
	Invalid    int `json:"invalid"` // bad signature, changed body or unknown ID
}

// Orphans counts the injected payments that belong to no order.
type Orphans struct {
	Payments   int   `json:"payments"`
	Unreturned int64 `json:"unreturned"` // in minor units
}

// Recovery summarizes the time from a worker crash to the next claim of each operation that it held.
type Recovery struct {
	Count   int     `json:"count"`
	P50     float64 `json:"p50_seconds"`
	P99     float64 `json:"p99_seconds"`
	Max     float64 `json:"max_seconds"`
	Slowest string  `json:"slowest,omitempty"` // operation key
}

// String formats the percentiles on one line.
func (r Recovery) String() string {
	if r.Count == 0 {
		return "not measured"
	}
	return fmt.Sprintf("p50 %.1f s, p99 %.1f s, max %.1f s (%d operations)", r.P50, r.P99, r.Max, r.Count)
}

// Seconds holds the durations of a run's phases.
type Seconds struct {
	Placing  float64 `json:"placing"`
	Draining float64 `json:"draining"`
	Total    float64 `json:"total"`
}

// Requests counts the HTTP requests that clients sent more than once.
type Requests struct {
	Retried    int64 `json:"retried"`
	Duplicated int64 `json:"duplicated"` // deliberately
}

func (r *Report) problem(format string, args ...any) {
	if len(r.Problems) < maxProblems {
		r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
	}
}

// conclude sets Passed. A run that did too little to prove anything also fails.
func (r *Report) conclude(c Config) {
	placed, paid, kills := c.Orders, 1, c.Kills
	if minutes := c.Duration.Minutes(); minutes > 0 {
		paid = max(1, min(c.Orders/2, int(minutes*minPaidPerMinute)))
		placed, kills = paid, min(c.Kills, int(minutes*minKillsPerMinute))
	}
	if r.Orders.Placed < placed || r.Orders.Paid < paid || r.Kills < kills {
		r.problem("the run had %d orders, %d payments and %d kills, but needs at least %d, %d and %d",
			r.Orders.Placed, r.Orders.Paid, r.Kills, placed, paid, kills)
	}
	if r.Kills >= killsForAnyAction && r.Actions == 0 {
		r.problem("no dashboard action succeeded")
	}
	missing := slices.DeleteFunc(c.faultNames(), func(name string) bool { return r.Faults[name] > 0 })
	if r.Kills >= killsForAllFaults && len(missing) > 0 {
		r.problem("never exercised: %s", strings.Join(missing, ", "))
	}

	target, recovery := c.Lease+time.Second, r.IsolatedKillRecovery
	if c.IsolatedKills > 0 && (recovery.Count == 0 || recovery.Max > target.Seconds()) {
		r.Warnings = append(r.Warnings, fmt.Sprintf("single-kill recovery missed its %s target: %s", target, recovery))
	}
	if c.Strict {
		r.Problems, r.Warnings = append(r.Problems, r.Warnings...), nil
	}
	r.Passed = len(r.Problems) == 0
}

// Print writes the report as a text table.
func (r *Report) Print(w io.Writer) error {
	var b strings.Builder
	row := func(label, format string, args ...any) {
		fmt.Fprintf(&b, "  %-34s %s\n", label, fmt.Sprintf(format, args...))
	}
	b.WriteString("\nWorkload\n")
	row("orders", "%d (%d paid, %d declined, %d with manual capture, %d unconfirmed)",
		r.Orders.Placed, r.Orders.Paid, r.Orders.Declined, r.Orders.ManualCapture, r.Orders.Unconfirmed)
	row("processes killed", "%d (one every %.1f s), then %d one at a time",
		r.Kills, r.Seconds.Placing/float64(max(r.Kills, 1)), r.IsolatedKills)
	row("kills in each tenth of the orders", "%s", strings.Trim(fmt.Sprint(r.KillsByTenth), "[]"))
	row("charges finished under faults", "%d of %d (%d%%)",
		r.UnderFaults.Finished, r.UnderFaults.Requested, 100*r.UnderFaults.Finished/max(r.UnderFaults.Requested, 1))
	row("dashboard actions", "%d", r.Actions)
	row("requests", "%d retried, %d deliberately duplicated", r.Requests.Retried, r.Requests.Duplicated)
	row("throughput", "%.1f orders/s", r.Throughput)
	row("time", "%.0f s placing, %.0f s draining, %.0f s total", r.Seconds.Placing, r.Seconds.Draining, r.Seconds.Total)
	row("seed, machine", "%d, %s", r.Seed, r.Machine)

	b.WriteString("\nFaults\n")
	for _, name := range slices.Sorted(maps.Keys(r.Faults)) {
		row(name, "%d", r.Faults[name])
	}

	b.WriteString("\nResults\n")
	row("duplicate orders", "%d", r.Orders.Duplicate)
	row("duplicate charges", "%d of %d", r.Charges.Duplicate, r.Charges.Made)
	row("duplicate refunds", "%d of %d", r.Refunds.Duplicate, r.Refunds.Made)
	row("duplicate shipments", "%d of %d (%d requests)", r.Shipments.Duplicate, r.Shipments.Made, r.Shipments.Requests)
	row("extra copies of payment receipts", "%d for %d sent", r.Receipts.SecondCopies, r.Receipts.Sent)
	row("extra copies of all emails", "%d for %d sent", r.Emails.SecondCopies, r.Emails.Sent)
	row("unexplained duplicate emails", "%d", r.Emails.Duplicate)
	row("lost orders", "%d", r.Orders.Lost)
	row("lost or wrong refunds", "%d of %d", r.Refunds.Wrong, r.Refunds.Requested)
	row("lost emails", "%d", r.Emails.Missing)
	row("lost shipments", "%d", r.Shipments.Lost)
	row("lost Stripe events", "%d of %d", r.Events.Lost, r.Events.Acknowledged)
	row("lost merchant events", "%d of %d", r.Webhooks.Missed, r.Webhooks.Events)
	row("invalid merchant deliveries", "%d of %d", r.Webhooks.Invalid, r.Webhooks.Deliveries)
	row("wrong amounts", "%d", r.Orders.WrongAmount)
	row("wrong stock levels", "%d (%d orders refused as out of stock)", r.WrongStock, r.Orders.OutOfStock)
	row("wrong authorizations", "%d", r.Orders.WrongAuthorization)
	row("orphaned amount not returned", "%d (%d payments)", r.Orphans.Unreturned, r.Orphans.Payments)
	row("overlapping leases", "%d", r.OverlappingLeases)
	row("stuck, unfinished", "%d, %d", r.Stuck, r.Unfinished)
	row("recovery after an isolated kill", "%s; lease %.0f s", r.IsolatedKillRecovery, r.Lease)
	row("recovery under compound faults", "%s", r.Recovery)
	row("recovery of isolated operations", "%s", r.RecoveryInIsolation)

	b.WriteString("\nInvariants\n")
	for _, result := range r.Invariants {
		row(result.Title, "%d violations, %d checked", result.Failed, result.Checked)
	}

	b.WriteString("\n")
	for _, warning := range r.Warnings {
		fmt.Fprintln(&b, "warning:", warning)
	}
	for _, problem := range r.Problems {
		fmt.Fprintln(&b, "problem:", problem)
	}
	if r.Passed {
		b.WriteString("PASSED\n")
	} else {
		fmt.Fprintf(&b, "FAILED. The database and logs are in %s\n", r.Dir)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func describeMachine() string {
	description := fmt.Sprintf("%d cores, %s/%s", runtime.NumCPU(), runtime.GOOS, runtime.GOARCH)
	load, _ := os.ReadFile("/proc/loadavg") // Linux only
	if averages := strings.Fields(string(load)); len(averages) > 1 {
		description += ", 5-minute load " + averages[1]
	}
	return description
}

func seconds(d time.Duration) float64 { return float64(d.Milliseconds()) / 1000 }

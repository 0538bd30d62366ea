package torture

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

// Report is what a run found.
type Report struct {
	Passed     bool      `json:"passed"`
	Seed       uint64    `json:"seed"`
	Finished   time.Time `json:"finished"`
	Machine    string    `json:"machine"`
	Clients    int       `json:"clients"`
	Lease      float64   `json:"lease_seconds"`
	Kills      int       `json:"kills"`       // processes of the shop that were ended by kill -9 in the storm
	KillsAlone int       `json:"kills_alone"` // and one at a time after it
	Clicks     int       `json:"clicks"`      // of an operator at the dashboard that were carried out
	Orders     Orders    `json:"orders"`
	Charges    Effects   `json:"charges"`
	Refunds    Refunds   `json:"refunds"`
	Receipts   Receipts  `json:"receipts"`
	Events     Events    `json:"events"`
	Webhooks   Webhooks  `json:"webhooks"`
	Strangers  Strangers `json:"strangers"`
	Stuck      int       `json:"stuck"`      // wait for a person
	Unfinished int       `json:"unfinished"` // still on their way when the patience was over
	// RecoveryChains is from a kill to the next claim of the work that died with the
	// process. Recovery is the same as far as anybody was there, and begins anew when
	// whoever had taken the job was killed or frozen as well. RecoveryAlone is that of
	// the kills one at a time, with nothing else wrong. The webhooks of merchants are in
	// RecoveryTold alone, measured as in Recovery.
	Recovery       Recovery       `json:"recovery"`
	RecoveryChains Recovery       `json:"recovery_chains"`
	RecoveryAlone  Recovery       `json:"recovery_alone"`
	RecoveryTold   Recovery       `json:"recovery_webhooks"`
	Throughput     float64        `json:"orders_per_second"`
	Seconds        Seconds        `json:"seconds"`
	Requests       Requests       `json:"requests"`
	Faults         map[string]int `json:"faults"`
	Invariants     []Invariant    `json:"invariants"`
	Problems       []string       `json:"problems"`
	// Warnings are goals that were missed, and what was not tried. They fail no run.
	Warnings []string `json:"warnings,omitempty"`
	// Dir holds the database and the logs of a run that was kept.
	Dir string `json:"dir,omitempty"`
}

// Orders counts purchases by what became of them.
type Orders struct {
	Placed        int `json:"placed"`
	Paid          int `json:"paid"`
	Declined      int `json:"declined"`
	Held          int `json:"held"` // whose money was held first
	Lost          int `json:"lost"`
	Doubled       int `json:"doubled"`
	WrongAmount   int `json:"wrong_amount"`
	StillHeld     int `json:"still_held"`     // money that the provider holds for nothing, or does not hold any more
	NeverAnswered int `json:"never_answered"` // the client gave up; the order is there once, or lost
}

// Effects counts what was done, and what was done once too often.
type Effects struct {
	Made      int `json:"made"`
	Duplicate int `json:"duplicate"`
}

// Refunds counts money that was given back.
type Refunds struct {
	Asked     int `json:"asked"`
	Made      int `json:"made"`
	Duplicate int `json:"duplicate"`
	Wrong     int `json:"wrong"`
}

// Receipts counts letters.
type Receipts struct {
	Sent         int `json:"sent"`
	Duplicate    int `json:"duplicate"`
	Missing      int `json:"missing"`
	SecondCopies int `json:"second_copies"` // under the same Message-ID: the gap of SMTP
}

// Events counts what Stripe was told is taken.
type Events struct {
	Taken int `json:"taken"`
	Lost  int `json:"lost"` // and is not here
}

// Webhooks counts what the merchant was told.
type Webhooks struct {
	Events     int `json:"events"`
	Deliveries int `json:"deliveries"` // an event may come more than once
	Missed     int `json:"missed"`     // and never told
	Wrong      int `json:"wrong"`      // with a wrong signature, another body, or of nothing that happened
}

// Strangers counts money that no order asked for.
type Strangers struct {
	Payments int   `json:"payments"`
	Kept     int64 `json:"kept"` // minor units that did not go back
}

// Seconds says how long the parts of a run took.
type Seconds struct {
	Placing  float64 `json:"placing"`
	Draining float64 `json:"draining"`
	Total    float64 `json:"total"`
}

// Requests counts what the clients sent more than once.
type Requests struct {
	Repeated int64 `json:"repeated"` // because there was no answer
	Doubled  int64 `json:"doubled"`  // on purpose
}

// mostProblems is how many are named.
const mostProblems = 100

func (r *Report) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

func (r *Report) problem(format string, args ...any) {
	if len(r.Problems) < mostProblems {
		r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
	}
}

// What a run that ends by the clock has to have done in each minute at the least,
// on the slowest machine. Two busy cores do ten times as much.
const (
	leastPaid  = 30 // orders
	leastKills = 10
)

// killsForClick is how long a run is, in kills, in which an operator has to get at
// least one click through. On a busy machine every tenth kill sees one.
const killsForClick = 100

// recoverySlack is what a kill may cost beyond the lease.
const recoverySlack = time.Second

// conclude says whether the shop passed. A run in which nothing was sold, or less
// was done than was asked for, proves nothing.
func (r *Report) conclude(asked Config) {
	if r.Orders.Paid == 0 {
		r.problem("not one order was paid")
	}
	if asked.Duration == 0 && (r.Orders.Placed < asked.Orders || r.Kills < asked.Kills) {
		r.problem("%d orders and %d kills were asked for, and there were %d and %d", asked.Orders, asked.Kills, r.Orders.Placed, r.Kills)
	}
	// A run that ends by the clock was asked for more than it could do.
	paid, kills := min(asked.Orders/2, int(asked.Duration*leastPaid/time.Minute)), min(asked.Kills, int(asked.Duration*leastKills/time.Minute))
	if r.Orders.Paid < paid || r.Kills < kills {
		r.problem("in %s at least %d orders were to be paid and %d processes killed, and there were %d and %d", asked.Duration, paid, kills, r.Orders.Paid, r.Kills)
	}
	if asked.Alone > 0 && r.RecoveryAlone.Count == 0 {
		r.problem("no work died in %d kills one at a time, so recovery was not measured", asked.Alone)
	}
	if most := round(asked.Lease + recoverySlack); r.RecoveryAlone.Max > most {
		r.problem("after one kill work stood still for %.1f s, and a lease and a second are %.1f s", r.RecoveryAlone.Max, most)
	}
	if most := round(asked.Lease + recoverySlack); r.Recovery.P99 > most {
		say := r.warn
		if asked.Strict {
			say = r.problem
		}
		say("recovery missed its goal: while all was destroyed work stood still for %.1f s (p99, without the time in which no worker answered), and a lease and a second are %.1f s; the longest: %s",
			r.Recovery.P99, most, strings.Join(r.Recovery.Longest, ", "))
	}
	if r.Clicks == 0 && r.Kills > 0 {
		say := r.warn
		if r.Kills >= killsForClick {
			say = r.problem
		}
		say("an operator sat at the dashboard, and not one click was carried out in %d kills", r.Kills)
	}
	if missing := r.missing(asked); r.Kills >= killsForEverything && len(missing) > 0 {
		r.problem("in %d kills this never happened, so the run says nothing about it: %s", r.Kills, strings.Join(missing, ", "))
	}
	for _, i := range r.Invariants {
		if !i.OK || i.Pending > 0 {
			for _, v := range i.Violations {
				r.problem("%s: %s: %s", i.ID, v.Subject, v.Detail)
			}
			if i.Pending > 0 {
				r.problem("%s: %d are still pending", i.ID, i.Pending)
			}
		}
	}
	r.Passed = len(r.Problems) == 0 && len(r.Invariants) == 8
}

// Print writes the table.
func (r *Report) Print(w io.Writer) error {
	var b strings.Builder
	row := func(what string, format string, args ...any) {
		fmt.Fprintf(&b, "  %-34s %s\n", what, fmt.Sprintf(format, args...))
	}
	row("orders placed", "%d, of which %d paid and %d declined; with a hold first: %d", r.Orders.Placed, r.Orders.Paid, r.Orders.Declined, r.Orders.Held)
	row("processes killed", "%d, and %d one at a time", r.Kills, r.KillsAlone)
	row("duplicate orders", "%d", r.Orders.Doubled)
	row("duplicate charges", "%d of %d", r.Charges.Duplicate, r.Charges.Made)
	row("duplicate refunds", "%d of %d", r.Refunds.Duplicate, r.Refunds.Made)
	row("lost orders", "%d", r.Orders.Lost)
	row("holds that are not as they should be", "%d", r.Orders.StillHeld)
	row("wrong amounts", "%d", r.Orders.WrongAmount+r.Refunds.Wrong)
	row("duplicate receipts", "%d of %d; second copies in the SMTP gap: %d", r.Receipts.Duplicate, r.Receipts.Sent, r.Receipts.SecondCopies)
	row("receipts that never came", "%d", r.Receipts.Missing)
	row("lost events", "%d of %d that Stripe was told are taken", r.Events.Lost, r.Events.Taken)
	row("news that a merchant missed", "%d of %d, in %d deliveries; wrong ones: %d", r.Webhooks.Missed, r.Webhooks.Events, r.Webhooks.Deliveries, r.Webhooks.Wrong)
	row("money of strangers that was kept", "%d of %d payments", r.Strangers.Kept, r.Strangers.Payments)
	row("stuck", "%d; not finished: %d", r.Stuck, r.Unfinished)
	row("recovery after a kill", "%s (lease %.0f s)", r.Recovery, r.Lease)
	row("… of one kill at a time", "%s", r.RecoveryAlone)
	row("… with all that came between", "%s", r.RecoveryChains)
	row("… of webhooks to a merchant", "%s", r.RecoveryTold)
	row("throughput while destroyed", "%.1f orders/s", r.Throughput)
	row("clicks at the dashboard", "%d", r.Clicks)
	row("requests sent again", "%d, and %d twice on purpose", r.Requests.Repeated, r.Requests.Doubled)
	row("clients never answered", "%d", r.Orders.NeverAnswered)
	row("time", "%.0f s placing, %.0f s draining, %.0f s in all", r.Seconds.Placing, r.Seconds.Draining, r.Seconds.Total)
	row("seed, machine", "%d, %s", r.Seed, r.Machine)
	b.WriteString("\n  What was done to it:\n")
	for _, kind := range slices.Sorted(maps.Keys(r.Faults)) {
		row("  "+kind, "%d", r.Faults[kind])
	}
	b.WriteString("\n")
	for _, i := range r.Invariants {
		verdict := "holds "
		if !i.OK {
			verdict = "BROKEN"
		}
		fmt.Fprintf(&b, "  %s %s  %7d  %s\n", i.ID, verdict, i.Checked, i.Title)
	}
	for _, p := range r.Problems {
		fmt.Fprintf(&b, "  ! %s\n", p)
	}
	for _, w := range r.Warnings {
		fmt.Fprintf(&b, "  ~ %s\n", w)
	}
	if r.Passed {
		b.WriteString("\n  PASSED\n")
	} else {
		fmt.Fprintf(&b, "\n  FAILED; database and logs are kept in %s\n", r.Dir)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// String is the line of the table.
func (r Recovery) String() string {
	if r.Count == 0 {
		return "nothing died with a process"
	}
	return fmt.Sprintf("p50 %.1f s, p99 %.1f s, max %.1f s (%.8s…), over %d operations", r.P50, r.P99, r.Max, r.Slowest, r.Count)
}

// Package lab runs small experiments that compare a naive implementation with the technique that the shop uses.
//
// Each [Experiment] runs its variants against a temporary PostgreSQL schema and a private Stripe simulator. Charges
// and replays are counted from the simulator's records, not from the responses that the client received.
package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Experiment compares several solutions to one problem.
type Experiment struct {
	Name        string   `json:"name"` // as in `shopdev lab NAME`
	Title       string   `json:"title"`
	Question    string   `json:"question"`
	Columns     []string `json:"columns"` // the counters to report
	Explanation string   `json:"explanation"`

	scenarios []scenario // the last one is the technique that the shop uses
	summarize func([]Variant) string
}

// scenario is the code that produces a Variant.
type scenario struct {
	name string
	run  scenarioFunc
}

type scenarioFunc func(context.Context, *trial) error

// All lists the experiments in reading order.
var All = []Experiment{retries, delivery, crash, claim, outbox, randomKey, changedAmount, expiredKey, fencing, storm}

// Result is the outcome of an experiment.
type Result struct {
	Experiment
	Variants []Variant `json:"variants"`
	Summary  string    `json:"summary"`
	Seconds  float64   `json:"seconds"`
}

// Variant is the outcome of one solution.
type Variant struct {
	Name        string
	Recommended bool             // the technique that the shop uses
	Numbers     map[string]int64 // by column
	Replayed    []string         // the charge ID in each replayed response
	Steps       []Step
}

// MarshalJSON flattens Numbers into the variant's object.
func (v Variant) MarshalJSON() ([]byte, error) {
	flat := map[string]any{"name": v.Name, "recommended": v.Recommended, "steps": v.Steps, "replayed": v.Replayed}
	for column, n := range v.Numbers {
		flat[column] = n
	}
	return json.Marshal(flat)
}

// Step is an entry in a variant's timeline.
type Step struct {
	AtMS  int64  `json:"at_ms"` // since the start of the variant
	Actor string `json:"actor"` // such as "client" or "worker 2"
	Kind  string `json:"kind"`  // "", "effect", "bad" or "good"
	Text  string `json:"text"`
}

// Values of Step.Kind.
const (
	plain  = ""
	effect = "effect" // a charge or a write
	bad    = "bad"
	good   = "good"
)

// Run runs the named experiment. If the name is unknown, the error lists the valid ones.
func Run(ctx context.Context, c Config, name string) (Result, error) {
	var names []string
	for _, e := range All {
		if e.Name == name {
			return e.run(ctx, c)
		}
		names = append(names, e.Name)
	}
	return Result{}, fmt.Errorf("unknown experiment %q: choose %s or bench", name, strings.Join(names, ", "))
}

func (e Experiment) run(ctx context.Context, c Config) (Result, error) {
	r := Result{Experiment: e}
	err := withSchema(ctx, c, func(pool *pgxpool.Pool) error {
		start := time.Now()
		for i, s := range e.scenarios {
			v, err := runTrial(ctx, pool, s, e.Columns)
			if err != nil {
				return fmt.Errorf("running variant %q of %s: %w", s.name, e.Name, err)
			}
			v.Recommended = i == len(e.scenarios)-1
			r.Variants = append(r.Variants, v)
		}
		r.Summary, r.Seconds = e.summarize(r.Variants), float64(time.Since(start).Milliseconds())/1000
		return nil
	})
	return r, err
}

// Print writes the result as a table, followed by the summary and explanation.
func (r Result) Print(w io.Writer) error {
	table := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintf(table, "%s\n%s\n\n", r.Title, r.Question)
	fmt.Fprintf(table, "\t%s\n", strings.ReplaceAll(strings.Join(r.Columns, "\t"), "_", " "))
	for _, v := range r.Variants {
		fmt.Fprintf(table, "  %s", v.Name)
		for _, column := range r.Columns {
			fmt.Fprintf(table, "\t%d", v.Numbers[column])
		}
		fmt.Fprintln(table)
	}
	fmt.Fprintf(table, conclusionFormat, r.Summary, r.Explanation)
	return table.Flush()
}

const conclusionFormat = "\nResult: %s\nWhy:    %s\n"

// times formats a counter as "once", "twice" or "6 times".
func (v Variant) times(column string) string {
	switch n := v.Numbers[column]; n {
	case 1:
		return "once"
	case 2:
		return "twice"
	default:
		return fmt.Sprintf("%d times", n)
	}
}

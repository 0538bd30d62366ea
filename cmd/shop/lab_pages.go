package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"shop/internal/dev/lab"
	"shop/internal/platform/fault"
	"shop/internal/verify"
	"shop/internal/web/lab"
	"shop/templates"
)

// experiments shows the lab's experiments to its pages.
type experiments struct{ place lab.Place }

// benchmark is the name of the one that shows times and no charges.
const benchmark = "bench"

// List names the experiments.
func (experiments) List() (list []templates.LabLesson) {
	for _, l := range lab.All {
		list = append(list, templates.LabLesson{Name: l.Name, Title: l.Title, Question: l.Question})
	}
	return append(list, templates.LabLesson{Name: benchmark, Title: "The textbook’s benchmark", Question: "What does a first time cost, and what a replay of it?"})
}

// Run does one beside the shop, in a schema and with a local Stripe of its own.
func (e experiments) Run(ctx context.Context, name string) (templates.LabResult, error) {
	if name == benchmark {
		return e.bench(ctx)
	}
	r, err := lab.Run(ctx, e.place, name)
	if err != nil {
		return templates.LabResult{}, err
	}
	out := templates.LabResult{Columns: r.Columns, Seen: r.Seen, Why: r.Why, At: time.Now(), Took: time.Duration(r.Seconds * float64(time.Second))}
	for _, v := range r.Variants {
		shown := templates.LabVariant{Name: v.Name, Good: v.Good}
		for _, c := range r.Columns {
			shown.Numbers = append(shown.Numbers, fmt.Sprint(v.Numbers[c]))
		}
		for _, s := range v.Steps {
			shown.Steps = append(shown.Steps, templates.LabStep{At: time.Duration(s.AtMS) * time.Millisecond, Lane: s.Lane, Kind: s.Kind, Text: s.Text})
		}
		out.Variants = append(out.Variants, shown)
	}
	return out, nil
}

// bench runs the benchmark with all its keys and few of its runs, so that somebody
// can wait for it.
func (e experiments) bench(ctx context.Context) (templates.LabResult, error) {
	const keys, memoryRuns, databaseRuns = 50_000, 5, 1
	began := time.Now()
	b, err := lab.RunBench(ctx, e.place, keys, memoryRuns, databaseRuns)
	if err != nil {
		return templates.LabResult{}, err
	}
	out := templates.LabResult{Columns: []string{"50,000 first times", "50,000 replays", "ratio"},
		Seen: b.Seen, Why: b.Why, At: time.Now(), Took: time.Since(began)}
	for i, r := range b.Rows {
		out.Variants = append(out.Variants, templates.LabVariant{Name: r.Store + ", " + templates.Counted(r.Runs, "run", "runs"), Good: i == len(b.Rows)-1,
			Numbers: []string{fmt.Sprintf("%.1f ms", r.UniqueMS), fmt.Sprintf("%.1f ms", r.ReplayMS), fmt.Sprintf("%.2f×", r.Ratio)}})
	}
	return out, nil
}

// labPages returns what the lab works with, or nil where there is none: its pages
// let every visitor kill processes, so a shop that is no demo has none of them,
// also where a test arms faults from outside.
func (c *webCmd) labPages(core *core, sources verify.Sources) (*lab.Deps, error) {
	if c.Faults == "" || !c.Demo {
		return nil, nil
	}
	executable, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("finding this program: %w", err)
	}
	folder, err := fault.OpenFolder(c.Faults, "web")
	if err != nil {
		return nil, err
	}
	return &lab.Deps{Experiments: experiments{lab.Place{Executable: executable, DatabaseURL: c.DatabaseURL}}, Faults: folder, Ops: core.ops,
		Sources: sources, StripeURL: c.StripePublicURL, Demo: c.Demo}, nil
}

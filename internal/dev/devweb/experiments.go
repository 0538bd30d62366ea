package devweb

import (
	"context"
	"fmt"
	"time"

	"shop/internal/dev/lab"
	views "shop/templates/lab"
	"shop/templates/ui"
)

// Benchmark is the name of the experiment that lab.RunBench runs.
const Benchmark = "bench"

// Experiments returns the experiments in display order, without results.
func Experiments() (list []views.Experiment) {
	for _, x := range lab.All {
		list = append(list, views.Experiment{Name: x.Name, Title: x.Title, Question: x.Question})
	}
	return append(list, views.Experiment{
		Name: Benchmark, Title: "Benchmark", Question: "What does a replay cost compared with a first request?",
	})
}

func (l *labPages) run(ctx context.Context, name string) (views.Result, error) {
	if name == Benchmark {
		return l.benchmark(ctx)
	}
	start := time.Now()
	r, err := lab.Run(ctx, l.config, name)
	if err != nil {
		return views.Result{}, err
	}

	result := views.Result{
		Columns: r.Columns, Summary: r.Summary, Explanation: r.Explanation,
		At: time.Now(), Duration: time.Since(start),
	}
	for _, v := range r.Variants {
		variant := views.Variant{Name: v.Name, Recommended: v.Recommended}
		for _, column := range r.Columns {
			variant.Numbers = append(variant.Numbers, fmt.Sprint(v.Numbers[column]))
		}
		for _, s := range v.Steps {
			at := time.Duration(s.AtMS) * time.Millisecond
			variant.Steps = append(variant.Steps, views.Step{At: at, Actor: s.Actor, Kind: s.Kind, Text: s.Text})
		}
		result.Variants = append(result.Variants, variant)
	}
	return result, nil
}

// benchmark uses few runs, because a visitor is waiting for the result.
func (l *labPages) benchmark(ctx context.Context) (views.Result, error) {
	start := time.Now()
	b, err := lab.RunBench(ctx, l.config, lab.BenchParams{Keys: 50_000, MemoryRuns: 5, DatabaseRuns: 1})
	if err != nil {
		return views.Result{}, err
	}

	result := views.Result{
		Columns: []string{"50,000 first requests", "50,000 replays", "ratio"},
		Summary: b.Summary, Explanation: b.Explanation, At: time.Now(), Duration: time.Since(start),
	}
	for i, r := range b.Rows {
		result.Variants = append(result.Variants, views.Variant{
			Name:        r.Store + ", " + ui.CountOf(r.Runs, "run", "runs"),
			Recommended: i == len(b.Rows)-1,
			Numbers: []string{
				fmt.Sprintf("%.1f ms", r.UniqueMS), fmt.Sprintf("%.1f ms", r.ReplayMS), fmt.Sprintf("%.2f×", r.Ratio),
			},
		})
	}
	return result, nil
}

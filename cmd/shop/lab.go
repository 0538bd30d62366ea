package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shop/internal/app"
	"shop/internal/dev/lab"
	labviews "shop/templates/lab"
	"shop/templates/ui"
)

const labBenchmark = "bench"

type labCmd struct {
	Name        string `arg:"" optional:"" help:"Experiment to run. Omit to list the experiments."`
	DatabaseURL string `env:"SHOP_LAB_DATABASE_URL" placeholder:"URL" help:"Use a temporary schema in this database instead of starting PostgreSQL."`

	Keys         int `default:"50000" help:"Keys per benchmark run."`
	Runs         int `default:"30" help:"Benchmark runs in memory."`
	DatabaseRuns int `default:"30" help:"Benchmark runs in PostgreSQL."`
	formatFlag
	pgBinFlag
}

func (c *labCmd) Validate() error {
	return errors.Join(
		app.CheckMin("--keys", c.Keys, 1),
		app.CheckMin("--runs", c.Runs, 1),
		app.CheckMin("--database-runs", c.DatabaseRuns, 1),
	)
}

func (c *labCmd) Run(ctx context.Context, e *env) (err error) {
	config := lab.Config{DatabaseURL: c.DatabaseURL, PGBin: c.PGBin}

	var result printable
	switch c.Name {
	case "":
		fmt.Fprint(e.stdout, "Run an experiment with shop lab NAME:\n\n")
		for _, x := range (experiments{}).List() {
			fmt.Fprintf(e.stdout, "  %-10s %s. %s\n", x.Name, x.Title, x.Question)
		}
		return nil
	case labBenchmark:
		result, err = lab.RunBench(ctx, config, lab.BenchParams{
			Keys: c.Keys, MemoryRuns: c.Runs, DatabaseRuns: c.DatabaseRuns,
		})
	default:
		result, err = lab.Run(ctx, config, c.Name)
	}
	if err != nil {
		return err
	}
	return c.print(e, result)
}

// experiments adapts dev/lab to the lab's web pages, which cannot import development packages.
type experiments struct{ config lab.Config }

func (experiments) List() (list []labviews.Experiment) {
	for _, x := range lab.All {
		list = append(list, labviews.Experiment{Name: x.Name, Title: x.Title, Question: x.Question})
	}
	return append(list, labviews.Experiment{
		Name: labBenchmark, Title: "Benchmark", Question: "What does a replay cost compared with a first request?",
	})
}

func (x experiments) Run(ctx context.Context, name string) (labviews.Result, error) {
	if name == labBenchmark {
		return x.benchmark(ctx)
	}
	start := time.Now()
	r, err := lab.Run(ctx, x.config, name)
	if err != nil {
		return labviews.Result{}, err
	}

	result := labviews.Result{
		Columns: r.Columns, Summary: r.Summary, Explanation: r.Explanation,
		At: time.Now(), Duration: time.Since(start),
	}
	for _, v := range r.Variants {
		variant := labviews.Variant{Name: v.Name, Recommended: v.Recommended}
		for _, column := range r.Columns {
			variant.Numbers = append(variant.Numbers, fmt.Sprint(v.Numbers[column]))
		}
		for _, s := range v.Steps {
			at := time.Duration(s.AtMS) * time.Millisecond
			variant.Steps = append(variant.Steps, labviews.Step{At: at, Actor: s.Actor, Kind: s.Kind, Text: s.Text})
		}
		result.Variants = append(result.Variants, variant)
	}
	return result, nil
}

// benchmark uses few runs, because a visitor is waiting for the result.
func (x experiments) benchmark(ctx context.Context) (labviews.Result, error) {
	start := time.Now()
	b, err := lab.RunBench(ctx, x.config, lab.BenchParams{Keys: 50_000, MemoryRuns: 5, DatabaseRuns: 1})
	if err != nil {
		return labviews.Result{}, err
	}

	result := labviews.Result{
		Columns: []string{"50,000 first requests", "50,000 replays", "ratio"},
		Summary: b.Summary, Explanation: b.Explanation, At: time.Now(), Duration: time.Since(start),
	}
	for i, r := range b.Rows {
		result.Variants = append(result.Variants, labviews.Variant{
			Name:        r.Store + ", " + ui.CountOf(r.Runs, "run", "runs"),
			Recommended: i == len(b.Rows)-1,
			Numbers: []string{
				fmt.Sprintf("%.1f ms", r.UniqueMS), fmt.Sprintf("%.1f ms", r.ReplayMS), fmt.Sprintf("%.2f×", r.Ratio),
			},
		})
	}
	return result, nil
}

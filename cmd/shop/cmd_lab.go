package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"shop/internal/dev/lab"
)

type labCmd struct {
	Name         string `arg:"" optional:"" help:"The experiment, such as retries; bench is the benchmark; without a name they are listed."`
	JSON         bool   `name:"json" help:"Print the result as JSON."`
	DatabaseURL  string `name:"database-url" env:"SHOP_LAB_DATABASE_URL" placeholder:"URL" help:"PostgreSQL in which a schema is made for the experiment and dropped after it; a private one when absent."`
	PGBin        string `name:"pg-bin" env:"SHOP_PG_BIN" placeholder:"DIR" help:"Folder of PostgreSQL's programs; by default they are looked for."`
	Keys         count  `name:"keys" default:"50000" help:"Keys of the benchmark."`
	Runs         count  `name:"runs" default:"30" help:"Runs of the benchmark in memory."`
	DatabaseRuns count  `name:"database-runs" default:"30" help:"Runs of the benchmark in PostgreSQL."`
}

// Validate is called by the parser.
func (c *labCmd) Validate() error {
	if c.Keys < 1 || c.Runs < 1 || c.DatabaseRuns < 1 {
		return fmt.Errorf("give --keys, --runs and --database-runs of 1 and more")
	}
	return nil
}

// Run does one experiment and prints what it showed.
func (c *labCmd) Run(ctx context.Context, e *env) error {
	if c.Name == "" {
		return listLessons(e.stdout)
	}
	executable, err := os.Executable()
	if err != nil {
		return fmt.Errorf("finding this program: %w", err)
	}
	place := lab.Place{Executable: executable, DatabaseURL: c.DatabaseURL, PGBin: c.PGBin}
	var result interface{ Print(io.Writer) error }
	if c.Name == "bench" {
		result, err = lab.RunBench(ctx, place, int(c.Keys), int(c.Runs), int(c.DatabaseRuns))
	} else {
		result, err = lab.Run(ctx, place, c.Name)
	}
	if err != nil {
		return err
	}
	return writeReport(e.stdout, c.JSON, result, result.Print)
}

func listLessons(w io.Writer) error {
	text := "Experiments, each on real parts of its own; run one with shop lab NAME:\n\n"
	for _, l := range lab.All {
		text += fmt.Sprintf("  %-10s %s. %s\n", l.Name, l.Title, l.Question)
	}
	text += "  bench      The benchmark: unique keys against replays of one key.\n"
	_, err := io.WriteString(w, text)
	return err
}

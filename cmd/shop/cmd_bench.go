package main

import (
	"context"
	"fmt"
	"os"

	"shop/internal/dev/bench"
	"shop/templates"
)

type benchCmd struct {
	Operations count  `name:"operations" default:"1000000" help:"How many operations there are in the larger database; the smaller one has 1000."`
	Rounds     count  `name:"rounds" default:"60" help:"How often each page is asked for."`
	Only       string `name:"only" placeholder:"TEXT" help:"Ask only for pages whose address contains this."`
	Dir        string `name:"dir" placeholder:"DIR" help:"Folder for both databases, 8 GB with a million operations; they are kept in it for the next run. A temporary one when absent."`
	JSON       bool   `name:"json" help:"Print the report as JSON."`
	PGBin      string `name:"pg-bin" env:"SHOP_PG_BIN" placeholder:"DIR" help:"Folder of PostgreSQL's programs; by default they are looked for."`
}

// fewOperations is what the larger database is compared with.
const fewOperations = 1000

// Validate is called by the parser.
func (c *benchCmd) Validate() error {
	if c.Operations < fewOperations || c.Operations > 100_000_000 {
		return &configError{"--operations", fmt.Sprint(c.Operations), "it must be from 1000 to 100000000", "1000000"}
	}
	if c.Rounds < 1 || c.Rounds > 100_000 {
		return &configError{"--rounds", fmt.Sprint(c.Rounds), "it must be from 1 to 100000", "60"}
	}
	return nil
}

// Run measures, and fails when a page is too slow, too heavy, or grows with the
// number of operations.
func (c *benchCmd) Run(ctx context.Context, e *env) error {
	executable, err := os.Executable()
	if err != nil {
		return fmt.Errorf("finding this program: %w", err)
	}
	report, err := bench.Run(ctx, bench.Config{Executable: executable, Dir: c.Dir, PGBin: c.PGBin, Few: fewOperations, Many: int(c.Operations), Rounds: int(c.Rounds), Only: c.Only, Out: e.stderr})
	if err != nil {
		return err
	}
	if err := writeReport(e.stdout, c.JSON, report, report.Print); err != nil {
		return err
	}
	if failed := report.Failed(); len(failed) > 0 {
		return fmt.Errorf("%s the demands, among them %s", templates.Counted(len(failed), "page does not meet", "pages do not meet"), failed[0].Page)
	}
	return nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"shop/internal/dev/torture"
)

type tortureCmd struct {
	Orders   count    `name:"orders" default:"1000" help:"How many orders to place."`
	Kills    count    `name:"kills" default:"100" help:"How many processes of the shop to end by kill -9 meanwhile."`
	Seed     uint64   `name:"seed" help:"Seed of everything that is drawn; one is made up when absent."`
	Clients  count    `name:"clients" default:"12" help:"Clients that place orders at the same time."`
	Duration duration `name:"duration" placeholder:"TIME" help:"Time after which no more orders begin, whatever their number."`
	Every    duration `name:"every" default:"600ms" help:"Mean time between two kills."`
	Alone    count    `name:"alone" default:"5" help:"Kills one at a time after it all, with nothing else wrong, to measure what one costs."`
	Lease    duration `name:"lease" default:"5s" help:"How long a worker may be silent before another takes over."`
	Mail     string   `name:"mail" default:"smtp" enum:"smtp,resend" help:"How letters leave: smtp, where a crash can let one leave twice, or resend, with idempotency keys."`
	Drain    duration `name:"drain" default:"10m" help:"How long to wait for the last order, once nothing goes wrong any more."`
	Dir      string   `name:"dir" placeholder:"DIR" help:"New or empty folder for database and logs, removed when all was right; a temporary one when absent."`
	Strict   bool     `name:"strict" help:"Fail also when recovery misses its goal while everything is destroyed: a lease and a second. It is a warning otherwise."`
	Keep     bool     `name:"keep" help:"Keep the folder although everything was right."`
	JSON     bool     `name:"json" help:"Print the report as JSON, and what happens meanwhile to standard error."`
	PGBin    string   `name:"pg-bin" env:"SHOP_PG_BIN" placeholder:"DIR" help:"Folder of PostgreSQL's programs; by default they are looked for."`
}

// Validate is called by the parser.
func (c *tortureCmd) Validate() error {
	if c.Orders < 1 || c.Kills < 0 || c.Alone < 0 || c.Clients < 1 || c.Clients > 500 {
		return errors.New("give --orders of 1 and more, --kills of 0 and more, and 1 to 500 --clients")
	}
	if time.Duration(c.Lease) < torture.MinLease {
		return &configError{"--lease", time.Duration(c.Lease).String(), "a lease must hold one call to the provider and the time to record it", torture.MinLease.String()}
	}
	return nil
}

// Run tortures a shop of its own and fails when it did anything twice or lost anything.
func (c *tortureCmd) Run(ctx context.Context, e *env) error {
	executable, err := os.Executable()
	if err != nil {
		return fmt.Errorf("finding this program: %w", err)
	}
	seed := c.Seed
	if seed == 0 {
		seed = uint64(time.Now().UnixNano() % 1_000_000)
	}
	talk := e.stdout
	if c.JSON {
		talk = e.stderr
	}
	report, err := torture.Run(ctx, torture.Config{Executable: executable, Dir: c.Dir, PGBin: c.PGBin, Orders: int(c.Orders), Kills: int(c.Kills),
		Clients: int(c.Clients), Seed: seed, Alone: int(c.Alone), Duration: time.Duration(c.Duration), Every: time.Duration(c.Every), Drain: time.Duration(c.Drain),
		Lease: time.Duration(c.Lease), Resend: c.Mail == viaResend, Strict: c.Strict, Keep: c.Keep, Terminal: isTerminal(talk), Out: talk})
	if report != nil { // also beside an error: it is what there is to go by
		err = errors.Join(writeReport(e.stdout, c.JSON, report, report.Print), err)
	}
	if err != nil {
		return err
	}
	if !report.Passed {
		return fmt.Errorf("%d things are not as they should be; database and logs are in %s; to try again: %s", len(report.Problems), report.Dir, c.again(seed))
	}
	return nil
}

// again is the command that draws the same run once more.
func (c *tortureCmd) again(seed uint64) string {
	text := fmt.Sprintf("shop torture --orders %d --kills %d --seed %d --clients %d --every %s --alone %d --lease %s --mail %s --drain %s", c.Orders, c.Kills, seed,
		c.Clients, time.Duration(c.Every), c.Alone, time.Duration(c.Lease), c.Mail, time.Duration(c.Drain))
	if c.Duration > 0 {
		text += " --duration " + time.Duration(c.Duration).String()
	}
	if c.Strict {
		text += " --strict"
	}
	return text
}

// isTerminal says whether somebody looks at what is written.
func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// Package demo runs the whole shop on one machine without configuration.
//
// [Run] starts a private PostgreSQL server, the Stripe and mail simulators, a web server and two workers. Each is a
// separate process. A process that exits during startup stops the demo, and a process that exits later is restarted.
// Data is kept between runs. A demo without orders places sample orders through the storefront. With a [Sandbox], a
// Stripe test account replaces the Stripe simulator.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"shop/internal/dev/localpg"
	"shop/internal/dev/supervisor"
)

// Config configures a demo.
type Config struct {
	Executable string    // the shopdev binary
	Production string    // optional shop binary for migrate, web and the workers; implies Empty and no Faults
	Sandbox    *Sandbox  // optional Stripe test account; implies Empty and no Faults
	DataDir    string    // for the database, journals, keys and logs
	Addr       string    // of the web server; other processes use the next free ports, or random ones for port 0
	Currency   string    // of the catalog
	PGBin      string    // directory of the PostgreSQL binaries; found automatically if empty
	ReadyFile  string    // optional path that receives the URLs as JSON after startup
	Fresh      bool      // delete the data of earlier runs
	Empty      bool      // do not place sample orders
	Dev        bool      // serve /dev/stories
	Faults     bool      // serve /lab and enable fault injection
	Out        io.Writer // receives the URLs, order updates and restart notices
}

type demo struct {
	Config
	keys     keys
	postgres *supervisor.Postgres

	// startup is canceled when startup ends. Its cause is errStarted, or else the first failure.
	startup    context.Context
	endStartup context.CancelCauseFunc

	smokeResult string // of a sandbox, for the banner

	// The second worker takes over while the first is frozen.
	web, worker, worker2, stripeSim, mailSim *supervisor.Process
}

// Run runs the demo until ctx is canceled and then stops every process. Cancellation is not an error.
func Run(ctx context.Context, c Config) (err error) {
	if c.Production != "" || c.Sandbox != nil {
		c.Empty, c.Faults = true, false
	}
	d := &demo{Config: c}
	if err := d.prepareDataDir(); err != nil {
		return err
	}

	config := localpg.Config{DataDir: d.path("postgres"), BinDir: d.PGBin, ExitWithParent: true}
	if d.postgres, err = supervisor.StartPostgres(ctx, config, d.Out); err != nil {
		return unlessCanceled(ctx, err)
	}
	err = unlessCanceled(ctx, d.serve(ctx))
	return errors.Join(err, d.postgres.Stop(5*time.Second))
}

func (d *demo) serve(ctx context.Context) error {
	// PostgreSQL has locked the data directory, so an existing ready file was left by a killed demo.
	if err := os.Remove(d.ReadyFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("removing the stale ready file: %w", err)
	}

	defer d.stopProcesses()
	if err := d.start(ctx); err != nil {
		return err
	}

	// Open the feed before publishing the URLs, so that it misses no order.
	feed, err := openOrderFeed(ctx, d.databaseURL(), d.Out)
	if err != nil {
		return err
	}
	defer feed.close()

	env := append(d.connectionEnv(), "SHOP_INBOX_URL="+d.mailSim.URL(), "SHOP_API_KEY="+d.keys.API)
	if d.Sandbox == nil {
		env = append(env, "STRIPE_SECRET_KEY="+d.keys.StripeSecret)
	}
	if err := writeEnvFile(d.path("env"), env); err != nil {
		return err
	}
	d.printBanner()
	if d.ReadyFile != "" {
		if err := d.writeReadyFile(); err != nil {
			return err
		}
		defer os.Remove(d.ReadyFile)
	}

	var background sync.WaitGroup
	defer background.Wait()
	if !d.Empty && feed.lastID == 0 {
		fmt.Fprint(d.Out, "  Placing sample orders in the background (--empty skips them).\n\n")
		background.Go(func() {
			if err := unlessCanceled(ctx, d.placeSamples(ctx)); err != nil {
				fmt.Fprintf(d.Out, "  Stopped placing sample orders: %v\n", err)
			}
		})
	}
	feed.run(ctx)
	return nil
}

func (d *demo) printBanner() {
	fmt.Fprintf(d.Out, `
  Shop        %s
  Dashboard   %s
  Stripe      %s
  Inbox       %s
`, d.web.URL(), d.signInURL(), d.stripePage(), d.mailSim.URL())
	if d.Faults {
		fmt.Fprintf(d.Out, "  Lab         %s/lab\n", d.web.URL())
	}
	if d.Sandbox != nil {
		d.printSandboxNotes()
	}

	fmt.Fprintf(d.Out, "\n  Data        %s\n", d.DataDir)
	if !strings.HasPrefix(d.postgres.Dir(), d.DataDir+string(filepath.Separator)) {
		fmt.Fprintf(d.Out, "  Database    %s\n", d.postgres.Dir())
	}
	fmt.Fprintf(d.Out, "\n  To use other commands with this demo, run:  . %s\n", shellQuote(d.path("env")))
	fmt.Fprint(d.Out, "  Press Ctrl-C to stop.\n\n")
}

func (d *demo) path(name string) string { return filepath.Join(d.DataDir, name) }
func (d *demo) databaseURL() string     { return d.postgres.URL() + "&connect_timeout=30" }

func (d *demo) signInURL() string {
	if d.Production != "" {
		return d.web.URL() + "/admin/sign-in"
	}
	return d.web.URL() + "/admin/sign-in?token=" + d.keys.SignIn
}

// unlessCanceled discards err if the user interrupted the demo.
func unlessCanceled(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// Command shop runs and operates the shop. Run "shop --help" for the commands, or "shop demo" to start everything
// locally. This package only parses arguments and prints results; internal/app does the wiring.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"unicode/utf8"

	"github.com/alecthomas/kong"
	"github.com/jackc/pgx/v5/pgconn"

	"shop/internal/app"
	"shop/internal/platform/apperr"
)

// Exit codes.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2 // invalid arguments or settings
)

type cli struct {
	Web     webCmd     `cmd:"" group:"Run" help:"Serve the storefront, dashboard and API."`
	Worker  workerCmd  `cmd:"" group:"Run" help:"Process payments, emails and webhooks."`
	Migrate migrateCmd `cmd:"" group:"Run" help:"Apply database migrations."`
	Health  healthCmd  `cmd:"" group:"Run" help:"Check that a running process is ready."`
	Doctor  doctorCmd  `cmd:"" group:"Run" help:"Check the configuration, database, Stripe and email."`
	Config  configCmd  `cmd:"" group:"Run" help:"Print the configuration reference."`
	Version versionCmd `cmd:"" group:"Run" help:"Print the version."`

	Refund    refundCmd    `cmd:"" group:"Operate" help:"Refund a payment."`
	Capture   captureCmd   `cmd:"" group:"Operate" help:"Capture an authorization."`
	Void      voidCmd      `cmd:"" group:"Operate" help:"Void an authorization."`
	Charge    chargeCmd    `cmd:"" group:"Operate" help:"Make an additional charge on a paid order."`
	Resend    resendCmd    `cmd:"" group:"Operate" help:"Resend a receipt."`
	Reconcile reconcileCmd `cmd:"" group:"Operate" help:"Compare payment records with Stripe."`
	Verify    verifyCmd    `cmd:"" group:"Operate" help:"Check that no effect was duplicated or lost."`
	Products  productsCmd  `cmd:"" group:"Operate" help:"Import the catalog."`
	Customer  customerCmd  `cmd:"" group:"Operate" help:"Manage customer data."`
	User      userCmd      `cmd:"" group:"Operate" help:"Manage dashboard users."`
	APIKey    apiKeyCmd    `cmd:"" group:"Operate" help:"Manage API keys." name:"apikey"`
	Opkey     opkeyCmd     `cmd:"" group:"Operate" help:"Compute an operation's key."`

	Demo      demoCmd      `cmd:"" group:"Develop" help:"Run the shop locally, with PostgreSQL and simulators."`
	StripeSim stripeSimCmd `cmd:"" group:"Develop" help:"Run the Stripe simulator."`
	MailSim   mailSimCmd   `cmd:"" group:"Develop" help:"Run the mail simulator."`
	Lab       labCmd       `cmd:"" group:"Develop" help:"Compare naive and idempotent processing."`
	Torture   tortureCmd   `cmd:"" group:"Develop" help:"Place orders under injected faults, then verify."`
	Seed      seedCmd      `cmd:"" group:"Develop" help:"Generate benchmark data."`
	Bench     benchCmd     `cmd:"" group:"Develop" help:"Benchmark checkout or the dashboard."`
}

// env is what a command needs from its process.
type env struct {
	stdout, stderr io.Writer
	log            *slog.Logger
	command        string // such as "refund"
	executable     string // path of this binary, for commands that start child processes
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	ctx, cancel := context.WithCancel(ctx)

	// The demo's child processes exit when their stdin closes, which happens even if the parent is killed.
	if os.Getenv("SHOP_EXIT_ON_EOF") == "stdin" {
		go func() {
			_, _ = io.Copy(io.Discard, os.Stdin)
			cancel()
		}()
	}

	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	cancel()
	stop()
	os.Exit(code)
}

// run executes a command line and returns its exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	if len(args) == 0 {
		run(ctx, []string{"--help"}, stdout, stderr)
		return exitUsage
	}
	for _, arg := range args {
		// The parser replaces invalid bytes, which could give different arguments the same key.
		if !utf8.ValidString(arg) {
			printError(stderr, fmt.Errorf("argument %q is not valid UTF-8", arg))
			return exitUsage
		}
	}

	printedHelp := false
	parsed, err := kong.Must(&cli{},
		kong.Name("shop"),
		kong.Description("A reference application for exactly-once payments with PostgreSQL and Stripe."),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, NoExpandSubcommands: true}),
		kong.Resolvers(kong.ResolverFunc(resolveFile)),
		kong.Writers(stdout, stderr),
		kong.Exit(func(int) { printedHelp = true }),
		kong.BindTo(ctx, (*context.Context)(nil)),
	).Parse(args)
	if printedHelp {
		return exitOK
	}
	if usage, ok := errors.AsType[*kong.ParseError](err); ok && errors.As(err, new(*app.ConfigError)) {
		if all := validateAll(usage.Context.Selected().Target); all != nil {
			err = all
		}
	}
	if err != nil {
		printError(stderr, err)
		return exitUsage
	}

	e := &env{stdout: stdout, stderr: stderr, log: slog.New(slog.NewTextHandler(stderr, nil)), command: args[0]}
	if e.executable, err = os.Executable(); err != nil {
		e.executable = os.Args[0]
	}
	if err := parsed.Run(e); err != nil {
		printError(stderr, err)
		return exitFailed
	}
	return exitOK
}

// demoEnvFile is where "shop demo" writes its settings by default.
const demoEnvFile = ".demo/env"

// printError prints err, followed by field errors or a hint.
func printError(w io.Writer, err error) {
	fmt.Fprintln(w, "shop:", err)
	invalid, isInvalid := errors.AsType[*apperr.Error](err)
	setting, isSetting := errors.AsType[*app.ConfigError](err)
	usage, isUsage := errors.AsType[*kong.ParseError](err)

	switch {
	case isInvalid:
		for _, field := range invalid.Fields {
			if field.Problem != invalid.Message {
				fmt.Fprintf(w, "  %s: %s\n", field.Name, field.Problem)
			}
		}
	case errors.As(err, new(*pgconn.ConnectError)), isSetting && setting.Name == "DATABASE_URL":
		if _, err := os.Stat(demoEnvFile); err == nil {
			fmt.Fprintf(w, "  To use the demo's database, start the demo and run `. %s`.\n", demoEnvFile)
		}
	case isUsage && !isSetting && usage.Context != nil:
		command := cmp.Or(usage.Context.Selected(), usage.Context.Model.Node)
		fmt.Fprintf(w, "  Run `%s --help` for usage.\n", command.FullPath())
	}
}

// withDB opens the database for the duration of fn.
func (e *env) withDB(ctx context.Context, c app.DatabaseConfig, fn func(*app.DB) error) error {
	db, err := app.Open(ctx, c, e.command, e.log)
	if err != nil {
		return err
	}
	defer db.Close()
	return fn(db)
}

// printable is a command's report.
type printable interface{ Print(io.Writer) error }

type formatFlag struct {
	JSON bool `help:"Print JSON."`
}

func (f formatFlag) print(e *env, report printable) error {
	if !f.JSON {
		return report.Print(e.stdout)
	}
	encoder := json.NewEncoder(e.stdout)
	encoder.SetIndent("", "  ")
	return encoder.Encode(report)
}

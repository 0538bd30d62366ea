package cli

import (
	"context"
	"errors"
	"fmt"

	"shop/internal/app"
	"shop/internal/platform/jsonbody"
	"shop/internal/platform/opstore"
)

// VerifyCmd is the verify command.
type VerifyCmd struct {
	FormatFlag
	app.DatabaseConfig
	app.VerifyConfig
}

// Help returns the details for --help.
func (*VerifyCmd) Help() string { return "Exits with code 1 if an invariant is violated." }

// Run checks the invariants and prints the report.
func (c *VerifyCmd) Run(ctx context.Context, e *Env) error {
	return e.WithDB(ctx, c.DatabaseConfig, func(db *app.DB) error {
		report, err := db.Verify(ctx, c.VerifyConfig)
		if err != nil {
			return err
		}
		return errors.Join(c.Print(e, report), report.Err())
	})
}

type reconcileCmd struct {
	All bool `help:"Compare the full history instead of continuing from the last run."`
	FormatFlag
	app.DatabaseConfig
	app.StripeConfig `group:"Stripe"`
}

func (*reconcileCmd) Help() string {
	return "Schedules a sync for each outdated record. Exits with code 1 if a payment needs attention."
}

func (c *reconcileCmd) Run(ctx context.Context, e *Env) error {
	return e.WithDB(ctx, c.DatabaseConfig, func(db *app.DB) error {
		reconciler, err := db.Reconciler(ctx, c.StripeConfig)
		if err != nil {
			return err
		}
		compare := reconciler.Run
		if c.All {
			compare = reconciler.All
		}

		report, err := compare(ctx)
		if err != nil {
			return err
		}
		return errors.Join(c.Print(e, report), report.Err())
	})
}

type opkeyCmd struct {
	Kind      string `arg:"" help:"Operation kind, such as charge."`
	Identity  string `arg:"" help:"Identity as JSON, such as '{\"orderId\":\"ord_…\",\"attempt\":1}'."`
	Canonical bool   `help:"Also print the canonical JSON."`
}

func (c *opkeyCmd) Run(e *Env) error {
	key, canonical, err := opstore.DeriveKey(c.Kind, jsonbody.TrimBOM([]byte(c.Identity)))
	if err != nil {
		return err
	}
	fmt.Fprintln(e.Stdout, key)
	if c.Canonical {
		fmt.Fprintln(e.Stdout, string(canonical))
	}
	return nil
}

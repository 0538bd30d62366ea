package main

import (
	"context"
	"errors"
	"fmt"

	"shop/internal/app"
	"shop/internal/platform/jsonbody"
	"shop/internal/platform/opstore"
)

type verifyCmd struct {
	formatFlag
	app.DatabaseConfig
	app.VerifyConfig
}

func (*verifyCmd) Help() string { return "Exits with code 1 if an invariant is violated." }

func (c *verifyCmd) Run(ctx context.Context, e *env) error {
	return e.withDB(ctx, c.DatabaseConfig, func(db *app.DB) error {
		report, err := db.Verify(ctx, c.VerifyConfig)
		if err != nil {
			return err
		}
		return errors.Join(c.print(e, report), report.Err())
	})
}

type reconcileCmd struct {
	All bool `help:"Compare the full history instead of continuing from the last run."`
	formatFlag
	app.DatabaseConfig
	app.StripeConfig `group:"Stripe"`
}

func (*reconcileCmd) Help() string {
	return "Schedules a sync for each outdated record. Exits with code 1 if a payment needs attention."
}

func (c *reconcileCmd) Run(ctx context.Context, e *env) error {
	return e.withDB(ctx, c.DatabaseConfig, func(db *app.DB) error {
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
		return errors.Join(c.print(e, report), report.Err())
	})
}

type opkeyCmd struct {
	Kind      string `arg:"" help:"Operation kind, such as charge."`
	Identity  string `arg:"" help:"Identity as JSON, such as '{\"orderId\":\"ord_…\",\"attempt\":1}'."`
	Canonical bool   `help:"Also print the canonical JSON."`
}

func (c *opkeyCmd) Run(e *env) error {
	key, canonical, err := opstore.DeriveKey(c.Kind, jsonbody.TrimBOM([]byte(c.Identity)))
	if err != nil {
		return err
	}
	fmt.Fprintln(e.stdout, key)
	if c.Canonical {
		fmt.Fprintln(e.stdout, string(canonical))
	}
	return nil
}

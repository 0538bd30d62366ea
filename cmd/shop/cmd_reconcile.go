package main

import (
	"context"
	"fmt"
	"io"

	"shop/internal/operations"
	"shop/internal/payments"
	"shop/internal/platform/postgres"
	"shop/templates"
)

type reconcileCmd struct {
	All  bool `name:"all" help:"Compare everything since the store began, and not only what is new since the last time."`
	JSON bool `name:"json" help:"Print the report as JSON."`

	poolConfig
	stripeConfig
}

// Validate is called by the parser.
func (c *reconcileCmd) Validate() error {
	if err := c.poolConfig.Validate(); err != nil {
		return err
	}
	return c.stripeConfig.Validate()
}

// Run compares once; workers then look at what is behind. It fails when
// something is left that a person has to decide.
func (c *reconcileCmd) Run(ctx context.Context, e *env) error {
	pool, err := postgres.Open(ctx, c.DatabaseURL, postgres.Options{Name: "shop reconcile", MaxConns: int32(c.DBConns)})
	if err != nil {
		return err
	}
	defer pool.Close()
	gateway, err := newGateway(ctx, pool, c.stripeConfig)
	if err != nil {
		return err
	}
	reconciler := payments.NewReconciler(pool, operations.NewStore(pool, operations.Options{Owner: "reconcile"}), gateway, e.log)
	run := reconciler.Run
	if c.All {
		run = reconciler.All
	}
	report, err := run(ctx)
	if err != nil {
		return err
	}
	err = writeReport(e.stdout, c.JSON, report, func(w io.Writer) error { return printReconciliation(w, report) })
	if left := report.Left(); err == nil && left != "" {
		err = fmt.Errorf("a person has to decide; the dashboard's payments and stuck operations show each with its evidence: %s", left)
	}
	return err
}

func printReconciliation(out io.Writer, r payments.Reconciliation) error {
	text := fmt.Sprintf("Compared %s of Stripe: %s behind and looked at again, %s refunds that are not here, "+
		"%s read again, %s for a person, %d took another amount than was owed, %s, %s nobody's.\n"+
		"Read %s of Stripe: %d had not arrived and %s handled.\n",
		templates.Counted(r.Compared, "object", "objects"), templates.Counted(len(r.Behind), "charge is", "charges are"),
		templates.Counted(len(r.Refunds), "payment has", "payments have"),
		templates.Counted(len(r.Disputes), "dispute is", "disputes are"), templates.Counted(len(r.Stuck), "operation waits", "operations wait"),
		len(r.Reviews), templates.Counted(len(r.Differ), "refund differs", "refunds differ"), templates.Counted(len(r.Orphans), "is", "are"),
		templates.Counted(r.Events, "event", "events"), len(r.Missed), templates.Noun(len(r.Missed), "was", "were"))
	for _, d := range r.Differ {
		text += fmt.Sprintf("Order %d: %s.\n", d.OrderID, d)
	}
	_, err := io.WriteString(out, text)
	return err
}

package main

import (
	"cmp"
	"context"
	"fmt"
	"os/user"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
)

type resendCmd struct {
	Order  string `arg:"" help:"Number of the order, such as 1001, or its name in addresses, ord_…."`
	Refund given  `name:"refund" placeholder:"rfd_…" help:"Id of a refund, to send its receipt again; without it, the one of the payment."`
	Reason string `name:"reason" required:"" help:"Why; it is kept on the timeline."`
	ID     given  `name:"id" placeholder:"rsd_…" help:"Name of this request; the same name again is the same letter. One is made up when absent."`

	databaseConfig
}

// Run plans the letter; a worker sends it.
func (c *resendCmd) Run(ctx context.Context, e *env) error {
	pool, err := postgres.Open(ctx, c.DatabaseURL, postgres.Options{Name: "shop resend"})
	if err != nil {
		return err
	}
	defer pool.Close()
	order, err := findOrder(ctx, orders.NewStore(pool), c.Order)
	if err != nil {
		return err
	}
	receipt, err := receipts.ReceiptOf(order.ID, string(c.Refund))
	if err != nil {
		return err
	}
	request := receipts.ResendRequest{ID: cmp.Or(string(c.ID), receipts.NewResendID()), Receipt: receipt, Actor: actorOnCommandLine(), Reason: c.Reason}
	ops := operations.NewStore(pool, operations.Options{Owner: "resend"})
	_, repeat, err := writtenDown(ctx, pool, "resend_receipt", c.Reason, order.ID,
		func(tx pgx.Tx) (operations.Key, bool, error) { return receipts.EnterResend(ctx, tx, ops, request) },
		func(letter operations.Key) map[string]any {
			return map[string]any{"letter": request.ID, "letter_key": letter}
		})
	if err != nil {
		return err
	}
	if repeat {
		fmt.Fprintf(e.stdout, "Letter %s for order %d was asked for already; it is not sent twice.\n", request.ID, order.ID)
		return nil
	}
	fmt.Fprintf(e.stdout, "Letter %s for order %d is entered; a worker sends it to %s.\n", request.ID, order.ID, order.Email)
	return nil
}

// actorOnCommandLine names who asks, for timelines.
func actorOnCommandLine() string {
	if me, err := user.Current(); err == nil {
		return "command line, " + me.Username
	}
	return "command line"
}

package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"shop/internal/app"
	"shop/internal/payments"
)

// optionalID is a flag that can be omitted but not empty, so that an unset variable in a script is an error.
type optionalID string

func (id *optionalID) UnmarshalText(text []byte) error {
	if len(bytes.TrimSpace(text)) == 0 {
		return errors.New("must not be empty; pass an ID or omit the flag")
	}
	*id = optionalID(text)
	return nil
}

// orderArgs are shared by the commands that act on an order.
type orderArgs struct {
	Order string     `arg:"" help:"Order number, such as 1001, or ID (ord_…)."`
	ID    optionalID `placeholder:"ID" help:"ID of the new object: rfd_…, cap_…, void_…, pay_… or rsd_…."`
	app.DatabaseConfig
}

func (orderArgs) Help() string {
	return "The ID is derived from the arguments, so running the same command twice has one effect. " +
		"To make a second, identical request, pass a new --id."
}

type orderAction func(*app.DB, context.Context, app.OrderRequest) (app.OrderResult, error)

func (a orderArgs) submit(ctx context.Context, e *Env, action orderAction, r app.OrderRequest) error {
	r.Order, r.ID = a.Order, string(a.ID)
	return e.WithDB(ctx, a.DatabaseConfig, func(db *app.DB) error {
		result, err := action(db, ctx, r)
		if err != nil {
			return err
		}

		subject := e.command + " " + result.ID
		if result.Amount.Amount != 0 {
			subject += " of " + result.Amount.String()
		}
		if result.Duplicate {
			fmt.Fprintf(e.Stdout, "The %s for order %d already exists (%s). To make another, pass a new --id.\n",
				subject, result.Order.ID, cmp.Or(result.State, "requested"))
		} else {
			fmt.Fprintf(e.Stdout, "Queued %s for order %d.\n", subject, result.Order.ID)
		}
		return nil
	})
}

// paymentArgs are shared by the commands that act on an existing payment.
type paymentArgs struct {
	orderArgs
	Reason  string     `required:"" help:"Reason for the audit log."`
	Payment optionalID `placeholder:"pay_…" help:"Payment ID. Required if the order has several payments."`
}

func (a paymentArgs) request(amount *string) app.OrderRequest {
	return app.OrderRequest{Amount: amount, Reason: a.Reason, Payment: string(a.Payment)}
}

// amountArgs require an explicit --all, so that a forgotten --amount does not select the full amount.
type amountArgs struct {
	Amount *string `xor:"amount" placeholder:"12.50" help:"Amount, in the order's currency."`
	All    bool    `xor:"amount" help:"Use the full remaining amount."`
	paymentArgs
}

func (a amountArgs) Validate() error {
	if a.Amount == nil && !a.All {
		return errors.New("pass either --amount or --all")
	}
	return a.DatabaseConfig.Validate()
}

type refundCmd struct{ amountArgs }

func (c *refundCmd) Run(ctx context.Context, e *Env) error {
	return c.submit(ctx, e, (*app.DB).Refund, c.request(c.Amount))
}

type captureCmd struct{ amountArgs }

func (c *captureCmd) Help() string {
	return "A partial capture releases the rest of the authorization. " + c.orderArgs.Help()
}

func (c *captureCmd) Run(ctx context.Context, e *Env) error {
	return c.submit(ctx, e, (*app.DB).Capture, c.request(c.Amount))
}

type voidCmd struct{ paymentArgs }

func (c *voidCmd) Run(ctx context.Context, e *Env) error {
	return c.submit(ctx, e, (*app.DB).Void, c.request(nil))
}

type chargeCmd struct {
	Purpose payments.Purpose `required:"" enum:"balance,partial,tip" help:"balance (amount due), partial or tip."`

	Amount        *string `placeholder:"12.50" help:"Amount, in the order's currency. Optional for a balance."`
	PaymentMethod string  `required:"" placeholder:"pm_…" help:"Stripe PaymentMethod to charge."`
	orderArgs
	app.URLConfig
}

func (c *chargeCmd) Validate() error {
	if c.Amount == nil && c.Purpose != payments.Balance {
		return errors.New("--amount is required unless --purpose is balance")
	}
	return c.DatabaseConfig.Validate()
}

func (c *chargeCmd) Run(ctx context.Context, e *Env) error {
	method := payments.Method{PaymentMethod: c.PaymentMethod, ShopURL: c.ShopURL}
	return c.submit(ctx, e, (*app.DB).Charge, app.OrderRequest{Amount: c.Amount, Purpose: c.Purpose, Method: method})
}

type resendCmd struct {
	Reason string     `required:"" help:"Reason for the audit log."`
	Refund optionalID `placeholder:"rfd_…" help:"Resend this refund's receipt instead of the payment's."`
	Email  *string    `placeholder:"ADDRESS" help:"Corrected address for this and all later emails about the order."`
	orderArgs
}

func (c *resendCmd) Run(ctx context.Context, e *Env) error {
	r := app.OrderRequest{Reason: c.Reason, Refund: string(c.Refund), Email: c.Email}
	return c.submit(ctx, e, (*app.DB).Resend, r)
}

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/app"
	"shop/internal/backoffice/actions"
	"shop/internal/platform/postgres"
)

type customerCmd struct {
	Erase customerEraseCmd `cmd:"" help:"Remove a customer's name, email and address."`
}

type customerEraseCmd struct {
	Email  string `arg:"" help:"The customer's email address."`
	Yes    bool   `help:"Confirm that this cannot be undone. Without it, only show what would be erased."`
	Reason string `default:"requested by the customer" help:"Reason for the audit log."`
	app.DatabaseConfig
}

func (c *customerEraseCmd) Run(ctx context.Context, e *Env) error {
	err := e.WithDB(ctx, c.DatabaseConfig, func(db *app.DB) error {
		action, err := actions.DescribeErasure(ctx, db.Pool, c.Email)
		if err != nil {
			return err
		}
		fmt.Fprintln(e.Stdout, strings.TrimSpace(action.Description+"\n"+action.Warning))
		if !c.Yes {
			return errors.New(cmp.Or(action.Unavailable, "nothing was erased; pass --yes to confirm"))
		}
		request := actions.Erasure{Email: c.Email, Actor: app.Operator(), Reason: c.Reason, Confirmed: true}
		return postgres.InTx(ctx, db.Pool, func(tx pgx.Tx) error {
			_, err := actions.Erase(ctx, tx, request)
			return err
		})
	})
	switch {
	case errors.Is(err, actions.ErrNoCustomer):
		fmt.Fprintln(e.Stdout, err)
		return nil
	case err == nil:
		fmt.Fprintln(e.Stdout, "Erased. Copies at Stripe, at the mail provider and in backups remain.")
	}
	return err
}

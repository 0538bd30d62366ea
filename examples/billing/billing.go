package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/oncestripe"
)

const schema = `
	CREATE TABLE IF NOT EXISTS subscriptions (
		id text PRIMARY KEY, customer text NOT NULL, card text NOT NULL, amount bigint NOT NULL);
	CREATE TABLE IF NOT EXISTS invoices (
		subscription text REFERENCES subscriptions, month text, customer text NOT NULL, card text NOT NULL,
		amount bigint NOT NULL, status text NOT NULL DEFAULT 'open', declined_cards text[] NOT NULL DEFAULT '{}',
		PRIMARY KEY (subscription, month))`

// invoice is an attempt to collect one month of a subscription with one card.
type invoice struct {
	Subscription, Month, Customer, Card string
	Amount                              int64
}

// collect's result is the ID of the PaymentIntent. Another card is another operation, so a decline is not the end.
var collect = once.NewKind[invoice, string]("invoice", func(in invoice) once.ID {
	return once.ID{"subscription": in.Subscription, "month": in.Month, "card": in.Card}
})

type service struct {
	pool   *pgxpool.Pool
	ops    *once.Client
	stripe *oncestripe.Client
}

func newService(pool *pgxpool.Pool, ops *once.Client, stripe *oncestripe.Client) *service {
	s := &service{pool: pool, ops: ops, stripe: stripe}
	collect.Handle(ops, s.charge)
	return s
}

// bill opens the month's missing invoices, and reopens declined ones that have a new card. It is safe to repeat.
func (s *service) bill(ctx context.Context, month string) error {
	due, err := time.Parse("2006-01", month)
	if err != nil {
		return err
	}
	return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		rows, _ := tx.Query(ctx, `
			INSERT INTO invoices (subscription, month, customer, card, amount)
			SELECT id, $1, customer, card, amount FROM subscriptions
			ON CONFLICT (subscription, month) DO UPDATE SET card = excluded.card, status = 'open'
			WHERE invoices.status = 'declined' AND excluded.card <> ALL (invoices.declined_cards)
			RETURNING subscription, month, customer, card, amount`, month)
		invoices, err := pgx.CollectRows(rows, pgx.RowToStructByName[invoice])
		if err != nil {
			return fmt.Errorf("opening the invoices for %s: %w", month, err)
		}
		for _, in := range invoices {
			// The due date survives a restore, so a recreated operation knows that it may have run before.
			if _, err := collect.EnqueueTx(ctx, s.ops, tx, in, &once.Options{RunAt: due}); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *service) charge(ctx context.Context, op *once.Op, in invoice) (string, error) {
	const where = ` WHERE subscription = $1 AND month = $2`
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `UPDATE invoices SET status = 'paid'`+where, in.Subscription, in.Month)
		return err
	})
	op.OnFailure(func(ctx context.Context, tx pgx.Tx, _ error) error {
		_, err := tx.Exec(ctx, `UPDATE invoices SET status = 'declined', declined_cards = declined_cards || card`+where,
			in.Subscription, in.Month)
		return err
	})

	paid, err := s.stripe.Charge(ctx, op, oncestripe.Payment{
		ID:       in.Subscription + "/" + in.Month, // the same for every card
		Customer: in.Customer, PaymentMethod: in.Card, Amount: in.Amount, Currency: "usd", OffSession: true,
	})
	if err != nil {
		return "", err
	}
	return paid.ID, nil
}

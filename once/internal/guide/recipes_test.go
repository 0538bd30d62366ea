package guide

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stripe/stripe-go/v76"
	"github.com/stripe/stripe-go/v76/client"

	"once"
	"once/oncestripe"
)

// service is a subscription service that is made of the guide's recipes. The tests in service_test.go run it.
type service struct {
	ops      *once.Client
	events   *oncestripe.Events
	sdk      *client.API
	log      *slog.Logger
	sendMail func(ctx context.Context, to, text string) error // has no idempotency keys
}

const accountsTable = `
	CREATE TABLE accounts (
		id       text PRIMARY KEY,
		email    text NOT NULL DEFAULT 'ada@example.com',
		customer text UNIQUE,
		plan     text DEFAULT 'free', -- NULL if the customer is older than the route, and has not been read yet
		credits  int NOT NULL DEFAULT 0
	)`

func (s *service) syncPlan(ctx context.Context, op *once.Op, customerID string) error {
	plan := "free"
	params := &stripe.SubscriptionListParams{Customer: &customerID, Status: new("active")}
	params.Context = ctx
	active := s.sdk.Subscriptions.List(params)
	if active.Next() {
		plan = "pro"
	}
	if err := active.Err(); err != nil {
		return err
	}

	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		// Filling in a plan that was unknown is not a change, so the second statement then finds nothing to announce.
		_, err := tx.Exec(ctx, `UPDATE accounts SET plan = $2 WHERE customer = $1 AND plan IS NULL`, customerID, plan)
		if err != nil {
			return err
		}
		n := notice{ID: string(op.Key), Text: "Your plan is now " + plan}
		err = tx.QueryRow(ctx, `UPDATE accounts SET plan = $2 WHERE customer = $1 AND plan <> $2 RETURNING email`,
			customerID, plan).Scan(&n.To)
		if errors.Is(err, pgx.ErrNoRows) {
			return nil // the plan has not changed, or no account has this customer yet
		}
		if err != nil {
			return err
		}
		_, err = notify.EnqueueTx(ctx, s.ops, tx, n, &once.Options{RunAt: op.CreatedAt})
		return err
	})
	return nil
}

type notice struct{ ID, To, Text string }

var notify = once.NewKind[notice, any]("notify", func(n notice) once.ID { return once.ID{"id": n.ID} })

func (s *service) sendNotice(ctx context.Context, op *once.Op, n notice) (any, error) {
	if op.Age() > time.Hour || op.CancelRequested {
		s.log.WarnContext(ctx, "notice dropped", "id", n.ID, "age", op.Age())
		return nil, once.Cancel(errors.New("too old or abandoned; it may have been sent earlier"))
	}
	return nil, s.sendMail(ctx, n.To, n.Text)
}

func (s *service) syncAll(ctx context.Context, tx pgx.Tx) error {
	rows, _ := tx.Query(ctx, `SELECT customer FROM accounts WHERE customer IS NOT NULL`)
	customers, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return err
	}
	return s.events.RequestSyncTx(ctx, tx, "plan", customers...)
}

func (s *service) setCustomer(ctx context.Context, tx pgx.Tx, accountID, customerID string) error {
	if _, err := tx.Exec(ctx, `UPDATE accounts SET customer = $2 WHERE id = $1`, accountID, customerID); err != nil {
		return err
	}
	return s.events.RequestSyncTx(ctx, tx, "plan", customerID)
}

// allowance is the month's credits that an invoice has paid for. ID is the invoice's.
type allowance struct{ ID, Customer string }

var grant = once.NewKind[allowance, any]("grant", func(in allowance) once.ID { return once.ID{"invoice": in.ID} })

func grantCredits(_ context.Context, op *once.Op, in allowance) (any, error) {
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, `UPDATE accounts SET credits = credits + 1000 WHERE customer = $1`, in.Customer)
		if err == nil && tag.RowsAffected() == 0 {
			return errors.New("no account has the customer " + in.Customer)
		}
		return err
	})
	return nil, nil
}

package main

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/backoffice/audit"
)

// writtenDown enters something about an order and its entry in the audit log in
// one transaction, as the dashboard does. A repeat writes nothing more.
func writtenDown[T any](ctx context.Context, pool *pgxpool.Pool, action, reason string, orderID int64,
	enter func(tx pgx.Tx) (thing T, repeat bool, err error), facts func(T) map[string]any) (thing T, repeat bool, err error) {
	err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if thing, repeat, err = enter(tx); err != nil || repeat {
			return err
		}
		after, err := audit.Encode(facts(thing))
		if err != nil {
			return fmt.Errorf("encoding what was entered: %w", err)
		}
		who := commandLine()
		_, err = audit.Append(ctx, tx, audit.Entry{Action: action, ActorID: who.ID, ActorName: who.Name, ActorRole: string(who.Role), Reason: reason,
			SubjectType: "order", SubjectID: fmt.Sprint(orderID), After: after})
		return err
	})
	return thing, repeat, err
}

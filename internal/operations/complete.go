package operations

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/fault"
	"shop/internal/platform/postgres"
)

// Completion is how an operation ended.
type Completion struct {
	Outcome     Outcome
	Result      any    // stored as JSON and given to every repeat; no secrets
	ProviderRef string // the provider's name for the effect; "" keeps what is stored
	Problem     string // redacted text, for outcomes other than succeeded
	RequestID   string // of the HTTP request of ours that the operation is; empty for all others
}

const completeSQL = `
WITH kept AS (
	UPDATE operations SET state = 'done', outcome = @outcome, result = @result, owner = NULL, lease_until = NULL,
	       provider_ref = coalesce(nullif(@ref, ''), provider_ref), error = nullif(@problem, ''),
	       outcome_unknown = false, finished_at = clock_timestamp(), updated_at = clock_timestamp()
	WHERE ` + held + ` RETURNING ` + columns + `
), event AS (
	INSERT INTO operation_events (op_key, type, fence, owner, detail)
	SELECT op_key, 'completed', @fence, @owner, jsonb_strip_nulls(jsonb_build_object('outcome', @outcome::text, 'request_id', nullif(@request, ''))) FROM kept
)
SELECT * FROM kept`

// Complete stores the outcome under the fence and runs effects in the same
// transaction: the row, what it means for the domain and the next outbox
// message commit together. With the lease lost it returns ErrLeaseLost, and
// effects has not run.
//
// When PostgreSQL gives the transaction up because of another one, it is made
// again, effects included, while the lease lasts.
//
// A crash before the commit leaves the lease to pass; the next worker asks the
// provider with the same key and arrives here again.
func (s *Store) Complete(ctx context.Context, l *Lease, c Completion, effects func(ctx context.Context, tx pgx.Tx) error) error {
	err := postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error {
		if _, err := s.completeOperation(ctx, tx, l, c); err != nil {
			return err
		}
		if effects != nil {
			if err := effects(ctx, tx); err != nil {
				return err
			}
		}
		return fault.At(ctx, l.Kind, "complete", "before")
	})
	if err == nil {
		err = fault.At(ctx, l.Kind, "complete", "after")
	}
	return s.noted(ctx, l, "completing", err)
}

// completeOperation writes the outcome and returns the operation as it is then.
func (s *Store) completeOperation(ctx context.Context, tx pgx.Tx, l *Lease, c Completion) (Operation, error) {
	result, err := Canonical(c.Result)
	if err != nil {
		return Operation{}, fmt.Errorf("encoding the result of %s %s: %w", l.Kind, l.Key, err)
	}
	return queryHeld(ctx, s, tx, l, "completing", completeSQL, pgx.NamedArgs{
		"outcome": c.Outcome, "result": result, "ref": c.ProviderRef, "problem": CleanText(c.Problem), "request": c.RequestID}, pgx.RowToStructByName[Operation])
}

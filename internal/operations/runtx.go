package operations

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"shop/internal/platform/fault"
	"shop/internal/platform/postgres"
)

// Errors of PostgreSQL.
const (
	lockNotAvailable = "55P03" // lock_timeout has passed
	uniqueViolation  = "23505"
)

// RunTx does a local effect exactly once: claim, change and result commit in
// one transaction. A repeat after the commit gets the stored operation and
// replayed is true. A repeat during it waits for at most patience and then gets
// ErrInFlight. When effect fails, the claim rolls back with it, so a later
// delivery starts afresh; when PostgreSQL gives the transaction up because of
// another one, effect runs again in a new one. A crash anywhere before the
// commit leaves nothing either.
func (s *Store) RunTx(ctx context.Context, in Intent, source Source, patience time.Duration,
	effect func(ctx context.Context, tx pgx.Tx) (Completion, error)) (op Operation, replayed bool, err error) {
	ctx = fault.About(ctx, string(in.Key))
	for range 3 { // errTaken a second time is next to impossible, and then the row is there
		if op, replayed, err = s.tryTx(ctx, in, source, patience, effect); !errors.Is(err, errTaken) {
			break
		}
	}
	if err == nil {
		err = fault.At(ctx, in.Kind, "commit", "after")
	}
	if err != nil {
		return Operation{}, false, err
	}
	return op, replayed, nil
}

// tryTx is one transaction of RunTx. A new operation, as nearly all are, is
// written behind its effect; one that is there already is claimed like any other.
func (s *Store) tryTx(ctx context.Context, in Intent, source Source, patience time.Duration,
	effect func(ctx context.Context, tx pgx.Tx) (Completion, error)) (op Operation, replayed bool, err error) {
	var e entry
	entered := false
	enter := func(batch *pgx.Batch) {
		entered = false
		queueEnter(batch, in.Key, patience, &e)
	}
	err = postgres.InPipe(ctx, s.pool, enter, func(tx pgx.Tx) (func(*pgx.Batch), error) {
		entered, op, replayed = true, Operation{}, false // what an earlier try has found is not true any more
		var lease *Lease
		if !e.isNew {
			start := time.Now()
			claimed, err := s.claimPatiently(ctx, tx, in, source, patience)
			if errors.Is(err, pgx.ErrNoRows) {
				done, err := s.explainRefusal(ctx, tx, in, ClaimOptions{Source: source})
				if err == nil {
					op, replayed = *done, true
				}
				return nil, err
			}
			if err != nil {
				return nil, fmt.Errorf("claiming %s %s: %w", in.Kind, in.Key, inFlight(err))
			}
			lease = &Lease{Operation: claimed, Deadline: start.Add(s.ttl)}
		}
		completion, err := effect(ctx, tx)
		if err != nil {
			return nil, err
		}
		if err := fault.At(ctx, in.Kind, "commit", "before"); err != nil {
			return nil, err
		}
		if lease == nil {
			return s.queueDone(in, source, e, completion, &op)
		}
		op, err = s.completeOperation(ctx, tx, lease, completion)
		return nil, err
	})
	if err != nil && !entered {
		err = fmt.Errorf("claiming %s %s: %w", in.Kind, in.Key, inFlight(err))
	}
	return op, replayed, err
}

// inFlight is ErrInFlight for a wait that was too long.
func inFlight(err error) error {
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok && pgErr.Code == lockNotAvailable {
		return ErrInFlight
	}
	return err
}

// setLockTimeout bounds, for the rest of a transaction, how long a statement waits for another's row.
const setLockTimeout = `SELECT set_config('lock_timeout', $1, true)`

// lockTimeout writes a patience as PostgreSQL reads it, in whole milliseconds and
// never as 0, which would be to wait for ever.
func lockTimeout(patience time.Duration) string {
	return fmt.Sprintf("%dms", max(1, (patience+time.Millisecond-1)/time.Millisecond))
}

// claimPatiently claims in one round trip. A second caller blocks inside the
// claim, on the first one's uncommitted row: that wait is what patience bounds.
func (s *Store) claimPatiently(ctx context.Context, tx pgx.Tx, in Intent, source Source, patience time.Duration) (claimed Operation, err error) {
	args := s.intentArgs(in, source)
	args["early"], args["proven"], args["outside"] = false, false, false
	batch := &pgx.Batch{}
	batch.Queue(setLockTimeout, lockTimeout(patience))
	batch.Queue(claimSQL, args).Query(func(rows pgx.Rows) (err error) {
		claimed, err = pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Operation])
		return err
	})
	batch.Queue(setLockTimeout, "0")
	return claimed, tx.SendBatch(ctx, batch).Close()
}

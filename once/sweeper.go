package once

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/backoff"
	"shop/internal/platform/postgres"
)

const (
	sweepBatchSize   = 500
	sweepTimeout     = 10 * time.Second // bounds a statement on a dead connection
	sweepIdleTimeout = 2 * time.Second  // releases the row locks of a frozen sweeper
	minSweepInterval = 50 * time.Millisecond
	maxSweepInterval = 500 * time.Millisecond
)

// Overdue is an operation that the sweeper has reset to pending.
type Overdue struct {
	Operation
	// PreviousState is Running if its lease expired, Waiting if its retry is due, and Pending if it was
	// requeued or its message was lost or is still queued.
	PreviousState State
	// PreviousUpdatedAt is UpdatedAt before the sweep.
	PreviousUpdatedAt time.Time
}

// SweeperConfig configures a Sweeper.
type SweeperConfig struct {
	// Kinds lists every kind that has a handler. An overdue operation of another kind is marked stuck.
	Kinds []string
	// Enqueue arranges for Store.Do to be called for each operation. It runs in the sweeper's transaction, which
	// locks the operations, so it must not wait for Do. Duplicate and lost deliveries are both harmless.
	Enqueue func(ctx context.Context, tx pgx.Tx, overdue []Overdue) error
}

// Sweeper redelivers operations that are past their due time. Any number of sweepers can run concurrently.
type Sweeper struct {
	store  *Store
	config SweeperConfig
}

// NewSweeper returns a Sweeper for the operations in store.
func NewSweeper(store *Store, config SweeperConfig) *Sweeper {
	return &Sweeper{store: store, config: config}
}

// Run sweeps whenever an operation is due, until ctx is done. It logs errors and retries.
func (s *Sweeper) Run(ctx context.Context) {
	for {
		wait, err := s.untilDue(ctx)
		if err == nil && wait <= 0 {
			_, err = s.RunOnce(ctx)
		}
		if err != nil && ctx.Err() == nil {
			s.store.log.ErrorContext(ctx, "sweep failed", "error", err)
			wait = maxSweepInterval
		}
		if backoff.Sleep(ctx, max(wait, minSweepInterval)) != nil {
			return
		}
	}
}

// RunOnce sweeps all overdue operations and returns their number.
// A crash leaves the current batch overdue for the next sweep.
func (s *Sweeper) RunOnce(ctx context.Context) (int, error) {
	for total := 0; ; {
		n, err := s.sweepBatch(ctx)
		if err != nil {
			return total, fmt.Errorf("sweeping overdue operations: %w", err)
		}
		if total += n; n < sweepBatchSize {
			return total, nil
		}
	}
}

// untilDue returns the time until the next operation is due, at most maxSweepInterval.
func (s *Sweeper) untilDue(ctx context.Context) (wait time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	err = s.store.pool.QueryRow(ctx, `
		SELECT least(min(due_at) - clock_timestamp(), $1)
		FROM operations
		WHERE state <> 'done'`, maxSweepInterval).Scan(&wait)
	return wait, err
}

func (s *Sweeper) sweepBatch(ctx context.Context) (n int, err error) {
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	err = postgres.InTx(ctx, s.store.pool, func(tx pgx.Tx) error {
		if err := postgres.SetIdleTimeout(ctx, tx, sweepIdleTimeout); err != nil {
			return err
		}
		overdue, err := resetOverdue(ctx, tx, s.store.ttl)
		if err != nil {
			return err
		}
		n = len(overdue)
		var known []Overdue
		for _, op := range overdue {
			if slices.Contains(s.config.Kinds, op.Kind) {
				known = append(known, op)
			} else if err := markUnknownKind(ctx, tx, op.Operation); err != nil {
				return err
			}
		}
		if len(known) == 0 {
			return nil
		}
		return s.config.Enqueue(ctx, tx, known)
	})
	return n, err
}

// resetOverdue makes a batch of overdue operations pending, and due again after ttl in case this delivery is lost.
// An operation that was already pending is probably in a backlog, where sweeping it only adds load. Its interval
// doubles, up to 10 minutes, and it gets no timeline event.
func resetOverdue(ctx context.Context, tx pgx.Tx, ttl time.Duration) ([]Overdue, error) {
	rows, _ := tx.Query(ctx, `
		WITH overdue AS (
			SELECT op_key AS key, state AS previous_state, updated_at AS previous_updated_at,
				due_at AS previous_due_at, owner AS previous_owner
			FROM operations
			WHERE state <> 'done'
				AND due_at <= (SELECT clock_timestamp()) -- a subquery is evaluated once, so the index applies
			ORDER BY due_at
			LIMIT $2
			FOR NO KEY UPDATE SKIP LOCKED
		), swept AS (
			UPDATE operations
			SET state = 'pending', owner = NULL, updated_at = clock_timestamp(),
				due_at = clock_timestamp() + greatest($1::interval,
					CASE state WHEN 'pending' THEN least(2 * (due_at - updated_at), '10 minutes') END),
				`+setExpired+`
			FROM overdue
			WHERE op_key = overdue.key
			RETURNING *
		), events AS (
			INSERT INTO operation_events (op_key, type, fence, owner, source, detail)
			SELECT op_key, CASE previous_state WHEN 'running' THEN 'lease_expired' ELSE 'swept' END,
				fence, previous_owner, 'sweeper',
				CASE previous_state WHEN 'running' THEN jsonb_build_object('lease_until', previous_due_at) END
			FROM swept
			WHERE previous_state <> 'pending'
		)
		SELECT `+columns+`, previous_state, previous_updated_at FROM swept`, ttl, sweepBatchSize)
	return pgx.CollectRows(rows, pgx.RowToStructByName[Overdue])
}

func markUnknownKind(ctx context.Context, tx pgx.Tx, op Operation) error {
	message := fmt.Sprintf("no handler is registered for kind %q; deploy a version that has one, then retry", op.Kind)
	_, err := tx.Exec(ctx, `
		UPDATE operations
		SET state = 'stuck', due_at = NULL, reason = $2, error = $3
		WHERE op_key = $1`, op.Key, ReasonUnknownKind, message)
	if err != nil {
		return err
	}
	return insertEvent(ctx, tx, op.Key, EventStuck, SourceSweeper,
		EventDetail{Reason: ReasonUnknownKind, Error: message, Unknown: op.OutcomeUnknown})
}

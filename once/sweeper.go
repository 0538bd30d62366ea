package once

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"once/internal/store"
)

const (
	sweepBatchSize   = 500
	sweepTimeout     = 10 * time.Second // bounds a statement on a dead connection
	minSweepInterval = 50 * time.Millisecond
	maxSweepInterval = 500 * time.Millisecond
)

// RunSweeper delivers operations as they become due, until ctx is done: scheduled ones, retries, and those whose worker
// or delivery was lost. It hands them to the client's Queue or, without one, runs them itself. It logs errors and
// retries, and it returns after the handlers that it has started.
//
// Run it in every process that has handlers. It leaves other kinds to other processes.
func (c *Client) RunSweeper(ctx context.Context) {
	s := c.newSweeper()
	defer s.running.Wait()
	for {
		wait, err := s.untilDue(ctx)
		if err == nil && wait <= 0 {
			_, err = s.sweep(ctx)
		}
		if err != nil && ctx.Err() == nil {
			c.config.Logger.ErrorContext(ctx, "sweep failed", "error", err)
			wait = maxSweepInterval
		}
		if store.Sleep(ctx, max(wait, minSweepInterval)) != nil {
			return
		}
	}
}

// Sweep is one round of [Client.RunSweeper]. It returns the number of operations that were due.
func (c *Client) Sweep(ctx context.Context) (int, error) {
	s := c.newSweeper()
	defer s.running.Wait()
	return s.sweep(ctx)
}

type sweeper struct {
	*Client
	slots   chan struct{} // one per running handler
	running sync.WaitGroup
}

func (c *Client) newSweeper() *sweeper {
	return &sweeper{Client: c, slots: make(chan struct{}, c.config.Concurrency)}
}

// untilDue returns the time until the next operation is due, at most maxSweepInterval.
func (s *sweeper) untilDue(ctx context.Context) (wait time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	err = s.db.QueryRow(ctx, `
		SELECT least(min(due_at) - clock_timestamp(), $1)
		FROM /* schema */operations
		WHERE state <> 'done' AND array_position($2::text[], kind) IS NOT NULL`,
		maxSweepInterval, s.kinds()).Scan(&wait)
	return wait, err
}

// sweep delivers everything that is due. A crash leaves the current batch for the next sweep.
func (s *sweeper) sweep(ctx context.Context) (total int, _ error) {
	for {
		due, err := s.sweepBatch(ctx)
		if err != nil {
			return total, fmt.Errorf("sweeping operations: %w", err)
		}
		if s.queue == nil {
			s.runAll(ctx, due)
		}
		if total += len(due); len(due) < sweepBatchSize {
			return total, nil
		}
	}
}

func (s *sweeper) runAll(ctx context.Context, due []Delivery) {
	for _, d := range due {
		select {
		case s.slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		s.running.Go(func() {
			defer func() { <-s.slots }()
			if _, err := s.Run(ctx, d.Key, &RunOptions{Source: "sweeper"}); err != nil && !IsSkipped(err) {
				s.config.Logger.ErrorContext(ctx, "operation failed to run", "op_key", d.Key, "error", err)
			}
		})
	}
}

func (s *sweeper) sweepBatch(ctx context.Context) (due []Delivery, err error) {
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	err = s.inTx(ctx, func(tx pgx.Tx) (err error) {
		// This releases the row locks of a frozen sweeper.
		if _, err := tx.Exec(ctx, `SET LOCAL idle_in_transaction_session_timeout = '2s'`); err != nil {
			return err
		}
		if due, err = s.resetOverdue(ctx, tx); err != nil || len(due) == 0 || s.queue == nil {
			return err
		}
		return s.queue.DeliverTx(ctx, tx, due)
	})
	return due, err
}

// resetOverdue makes a batch of overdue operations pending, and due again after a lease TTL in case this delivery is
// lost. An operation that was already pending is probably in a backlog, where sweeping it only adds load. Its interval
// doubles, up to 10 minutes, and it gets no timeline event.
//
// Kinds are matched with array_position, so that the planner keeps to the index of unfinished operations.
func (s *sweeper) resetOverdue(ctx context.Context, tx pgx.Tx) ([]Delivery, error) {
	rows, _ := s.schema.On(tx).Query(ctx, `
		WITH overdue AS (
			SELECT op_key AS key, state AS previous_state, updated_at AS previous_updated_at,
				due_at AS previous_due_at, owner AS previous_owner
			FROM /* schema */operations
			WHERE state <> 'done' AND array_position(@kinds::text[], kind) IS NOT NULL
				AND due_at <= (SELECT clock_timestamp()) -- a subquery is evaluated once, so the index applies
			ORDER BY due_at
			LIMIT @limit
			FOR NO KEY UPDATE SKIP LOCKED
		), swept AS (
			UPDATE /* schema */operations
			SET state = 'pending', owner = NULL, updated_at = clock_timestamp(),
				due_at = clock_timestamp() + greatest(@ttl::interval,
					CASE state WHEN 'pending' THEN least(2 * (due_at - updated_at), '10 minutes') END),
				`+store.SetExpired+`
			FROM overdue
			WHERE op_key = overdue.key
			RETURNING *
		), events AS (
			INSERT INTO /* schema */operation_events (op_key, type, fence, owner, source, detail)
			SELECT op_key, CASE previous_state WHEN 'running' THEN 'lease_expired' ELSE 'swept' END,
				fence, previous_owner, 'sweeper',
				CASE previous_state WHEN 'running' THEN jsonb_build_object('lease_until', previous_due_at) END
			FROM swept
			WHERE previous_state <> 'pending'
		)
		SELECT op_key AS key, kind, coalesce(traceparent, '') AS traceparent, failures > 0 AS recovery,
			-- An operation that was due at once, such as a retried one, has not been delivered yet.
			CASE WHEN previous_state = 'pending' AND previous_due_at - previous_updated_at > @ttl::interval / 2
				THEN updated_at - previous_updated_at ELSE '0' END AS unclaimed
		FROM swept
		ORDER BY previous_due_at`,
		pgx.NamedArgs{"kinds": s.kinds(), "limit": sweepBatchSize, "ttl": s.config.LeaseTTL})
	return pgx.CollectRows(rows, pgx.RowToStructByName[Delivery])
}

package once

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"once/internal/store"
)

// See "An operation's life" in once/DESIGN.md for the sweeper's part in retries and recovery.

const (
	sweepBatchSize   = 500
	statementTimeout = 10 * time.Second // bounds a statement on a dead connection
	minSweepInterval = 50 * time.Millisecond
	maxSweepInterval = 500 * time.Millisecond
)

// RunSweeper delivers operations as they become due, until ctx is done. It covers scheduled operations, retries, and
// operations whose worker or delivery was lost. After an error, it logs the error and tries again. It delivers only the
// kinds for which this client has a handler, so run it in every process that has handlers.
//
// If the client has a Queue, the sweeper hands the operations to it. Otherwise the sweeper runs them itself, sharing
// the work with the sweepers of other processes. When ctx is done, it starts no more handlers and waits for the running
// handlers. It cancels their contexts after Config.ShutdownGrace.
//
// RunSweeper also runs [Client.ReportAttention] and the tasks of [Client.Every].
func (c *Client) RunSweeper(ctx context.Context) {
	var background sync.WaitGroup
	defer background.Wait()
	running, stop := context.WithCancel(ctx)
	defer stop()
	defer c.repeatLateTasks(running)()
	background.Go(func() { c.ReportAttention(running) })
	for _, t := range c.tasks {
		background.Go(func() { c.repeatTask(running, t) })
	}

	if c.queue == nil {
		c.runWorkers(ctx)
		return
	}
	for {
		wait, err := c.untilDue(ctx, c.kinds())
		if err == nil && wait <= 0 {
			_, err = c.sweep(ctx)
		}
		if err != nil {
			wait = c.sweepFailed(ctx, err)
		}
		if store.Sleep(ctx, max(wait, minSweepInterval)) != nil {
			return
		}
	}
}

// sweepFailed logs err and returns the delay before the next sweep.
func (c *Client) sweepFailed(ctx context.Context, err error) time.Duration {
	if ctx.Err() == nil {
		c.config.Logger.ErrorContext(ctx, "sweep failed", "error", err)
	}
	return maxSweepInterval
}

// Sweep is one round of [Client.RunSweeper]. It delivers the operations that are due, then runs the tasks that are due
// and waits for them. It returns the number of operations. After a crash, a later round delivers what was left.
func (c *Client) Sweep(ctx context.Context) (int, error) {
	due, err := c.sweep(ctx)
	c.runTasks(ctx)
	c.runLateTasks(ctx)
	return due, err
}

func (c *Client) sweep(ctx context.Context) (total int, _ error) {
	for {
		due, err := c.sweepBatch(ctx, c.kinds(), sweepBatchSize)
		if err != nil {
			return total, err
		}
		if c.queue == nil {
			c.runAll(ctx, due)
		}
		if total += len(due); len(due) < sweepBatchSize {
			return total, nil
		}
	}
}

// runAll starts the deliveries in order, up to Config.Concurrency at a time, and waits for them.
func (c *Client) runAll(ctx context.Context, due []Delivery) {
	handlerCtx, cancel := withGrace(ctx, c.config.ShutdownGrace)
	defer cancel()
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, c.config.Concurrency)
	for _, d := range due {
		if slots <- struct{}{}; ctx.Err() != nil {
			return
		}
		running.Go(func() {
			defer func() { <-slots }()
			c.runDelivery(handlerCtx, d)
		})
	}
}

func (c *Client) runDelivery(ctx context.Context, d Delivery) {
	if _, err := c.Run(ctx, d.Key, &RunOptions{Source: "sweeper"}); err != nil && !IsSkipped(err) {
		c.config.Logger.ErrorContext(ctx, "operation failed to run", "op_key", d.Key, "error", err)
	}
}

// untilDue returns the time until the next operation of the given kinds is due, at most maxSweepInterval.
func (c *Client) untilDue(ctx context.Context, kinds []string) (wait time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	err = c.db.QueryRow(ctx, `
		SELECT least(min(due_at) - clock_timestamp(), $1::interval)
		FROM unnest((SELECT $2::text[])) handled, (VALUES (false), (true)) leases (unleased), LATERAL (
			SELECT due_at
			FROM /* schema */operations
			WHERE outcome IS NULL AND kind || '' = handled AND (owner IS NULL) = unleased -- see sweepSQL
				AND due_at < (SELECT clock_timestamp() + $1::interval)
			ORDER BY due_at
			LIMIT 1
		) earliest`,
		maxSweepInterval, kinds).Scan(&wait)
	if err != nil {
		return 0, fmt.Errorf("finding the next operation that is due: %w", err)
	}
	return wait, nil
}

// sweepBatch takes up to limit overdue operations of the given kinds, and hands them to the queue if there is one.
func (c *Client) sweepBatch(ctx context.Context, kinds []string, limit int) (due []Delivery, err error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	take := func(db store.DB) ([]Delivery, error) {
		rows, _ := db.Query(ctx, sweepSQL, kinds, limit, c.config.LeaseTTL)
		return pgx.CollectRows(rows, pgx.RowToStructByName[Delivery])
	}
	if c.queue == nil {
		due, err = take(c.db)
	} else {
		err = c.inTx(ctx, func(tx pgx.Tx) (err error) {
			// If this process froze here, its row locks would keep every worker from claiming the operations.
			if _, err := tx.Exec(ctx, `SET LOCAL idle_in_transaction_session_timeout = '2s'`); err != nil {
				return err
			}
			if due, err = take(c.schema.On(tx)); err != nil {
				return err
			}
			if len(due) == 0 {
				return nil
			}
			return c.queue.DeliverTx(ctx, tx, due)
		})
	}
	if err != nil {
		return nil, fmt.Errorf("sweeping operations: %w", err)
	}
	return due, nil
}

// sweepSQL takes up to $2 overdue operations of the kinds $1 and makes them pending. Each is due again after the lease
// TTL $3, in case this delivery is lost. The rest depends on the operation's previous state:
//
//   - A running operation has an expired lease, which is counted as in claimSQL. These operations are taken first.
//   - A waiting operation gets a timeline event, unless it is only waiting for its turn in isolation (see isolate.go).
//   - A pending operation is probably in a queue's backlog, where delivering it again only adds load. The time until
//     its next sweep doubles, up to 10 minutes, and it gets no timeline event.
//
// The statement is shaped for the planner. Its conditions match the index operations_due and no other. The clock is
// read in a subquery, so that its value can bound the index scan. The arguments are in subqueries to hide their values:
// the planner then expects few rows, which it reads in index order and updates by key.
//
// The statement can lock more rows than it takes, because it locks up to $2 of each kind before choosing the earliest.
const sweepSQL = `
	WITH expired AS (
		SELECT due.*
		FROM unnest((SELECT $1::text[])) handled, LATERAL (
			SELECT op_key, state, updated_at, due_at, owner
			FROM /* schema */operations
			WHERE outcome IS NULL AND kind || '' = handled AND (owner IS NULL) IS FALSE
				AND due_at <= (SELECT clock_timestamp())
			ORDER BY due_at
			LIMIT (SELECT $2::int)
			FOR NO KEY UPDATE SKIP LOCKED
		) due
		ORDER BY due_at
		LIMIT (SELECT $2::int)
	), backlog AS (
		SELECT due.*
		FROM unnest((SELECT $1::text[])) handled, LATERAL (
			SELECT op_key, state, updated_at, due_at, owner
			FROM /* schema */operations
			WHERE outcome IS NULL AND kind || '' = handled AND (owner IS NULL) IS TRUE
				AND due_at <= (SELECT clock_timestamp())
			ORDER BY due_at
			LIMIT (SELECT $2::int)
			FOR NO KEY UPDATE SKIP LOCKED
		) due
		ORDER BY due_at
		LIMIT (SELECT $2::int)
	), overdue AS (
		SELECT op_key AS key, state AS previous_state, updated_at AS previous_updated_at,
			due_at AS previous_due_at, owner AS previous_owner, clock_timestamp() AS now
		FROM (TABLE expired UNION ALL TABLE backlog) due
		LIMIT (SELECT $2::int)
	), swept AS (
		UPDATE /* schema */operations
		SET state = 'pending', owner = NULL, updated_at = now,
			due_at = now + greatest($3::interval,
				CASE state WHEN 'pending' THEN least(2 * (due_at - updated_at), '10 minutes') END),
			` + store.CountExpiredLease + `
		FROM overdue
		WHERE op_key = overdue.key
		RETURNING *
	), events AS (
		INSERT INTO /* schema */operation_events (op_key, type, fence, owner, source, detail)
		SELECT op_key, CASE previous_state WHEN 'running' THEN 'lease_expired' ELSE 'swept' END,
			fence, previous_owner, 'sweeper',
			CASE previous_state WHEN 'running' THEN jsonb_build_object('lease_until', previous_due_at) END
		FROM swept
		WHERE previous_state = 'running' OR previous_state = 'waiting' AND reason <> 'isolated'
	)
	SELECT op_key AS key, kind, coalesce(traceparent, '') AS traceparent, failures > 0 AS recovery,
		-- An operation that was due at once, such as a retried one, has not been delivered yet.
		CASE WHEN previous_state = 'pending' AND previous_due_at - previous_updated_at > $3::interval / 2
			THEN updated_at - previous_updated_at ELSE '0' END AS unclaimed
	FROM swept
	ORDER BY previous_state <> 'running', previous_due_at`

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
	statementTimeout = 10 * time.Second // bounds a statement on a dead connection
	minSweepInterval = 50 * time.Millisecond
	maxSweepInterval = 500 * time.Millisecond
)

// RunSweeper delivers operations as they become due, until ctx is done: scheduled ones, retries, and those whose worker
// or delivery was lost. It logs errors and retries. Run it in every process that has handlers. It leaves other kinds to
// other processes.
//
// It hands the operations to the client's Queue. Without one, it runs them itself, and shares them with the sweepers of
// other processes. When ctx is done it starts no more, and returns after the running handlers, whose contexts it
// cancels after Config.ShutdownGrace. It also runs [Client.ReportAttention] and the tasks of [Client.Every].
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

// Sweep is one round of [Client.RunSweeper]. It returns the number of operations that were due. A crash leaves the
// current batch for a later round. It then runs the tasks that are due, and waits for them.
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

// runAll runs a batch in order, and waits for it.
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
			// This releases the row locks of a frozen sweeper.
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

// sweepSQL makes up to $2 overdue operations of the kinds $1 pending, and due again after the lease TTL $3 in case this
// delivery is lost. An operation that was already pending is probably in a backlog, where sweeping it only adds load.
// Its interval doubles, up to 10 minutes, and it gets no timeline event. Nor does one that is waiting for its turn in
// isolation. It ends an expired lease as claimSQL does, and takes those first.
//
// The conditions match operations_due and no other index. The clock is a subquery so that it can bound the scan, and
// the arguments are so that the plan does not depend on them: the planner expects to need few rows, which it reads in
// order and updates by key. Up to $2 operations of each kind are locked, of which the earliest are taken.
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

package lab

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/backoff"
)

const (
	enqueueSQL     = `INSERT INTO queue DEFAULT VALUES`
	acknowledgeSQL = `UPDATE queue SET done = true`
)

var delivery = Experiment{
	Name:        "delivery",
	Title:       "Duplicate delivery",
	Question:    "A worker exceeds the queue's visibility timeout. How many times is the card charged?",
	Columns:     []string{"deliveries", "charges", "replays"},
	Explanation: "Queues deliver at least once. A key derived from the operation turns the duplicate into a replay.",
	scenarios:   []scenario{{"naive", slowWorker(noKey)}, {"keyed", slowWorker(operationKey)}},
	summarize:   summarizeDeliveries,
}

func summarizeDeliveries(v []Variant) string {
	return fmt.Sprintf("The message was delivered %s. %s", v[0].times("deliveries"), summarizeCharges(v))
}

// slowWorker stalls the first worker until the queue has redelivered its message to the second.
func slowWorker(key string) scenarioFunc {
	return func(ctx context.Context, t *trial) error {
		if _, err := t.pool.Exec(ctx, enqueueSQL); err != nil {
			return fmt.Errorf("enqueuing the message: %w", err)
		}

		workers := []string{"worker 1", "worker 2"}
		for _, worker := range workers {
			_, err := t.pollRow(ctx, `
				UPDATE queue
				SET visible_at = clock_timestamp() + interval '60 ms'
				WHERE NOT done AND visible_at <= clock_timestamp()
				RETURNING 1`)
			if err != nil {
				return fmt.Errorf("receiving the message: %w", err)
			}
			t.add("deliveries", 1)
			t.step(worker, plain, "receives the message, which is hidden for 60 ms")
		}

		for _, worker := range workers {
			t.step(worker, plain, "sends the charge %s", describeKey(key))
			t.record(t.charge(ctx, key, price))
			if _, err := t.pool.Exec(ctx, acknowledgeSQL); err != nil {
				return fmt.Errorf("acknowledging the message: %w", err)
			}
			t.step(worker, plain, "acknowledges the message")
		}
		return nil
	}
}

// pollRow runs a statement until it returns a row, and returns the row's only column.
func (t *trial) pollRow(ctx context.Context, sql string) (n int64, err error) {
	for ; err == nil; err = backoff.Sleep(ctx, 5*time.Millisecond) {
		if err := t.pool.QueryRow(ctx, sql).Scan(&n); !errors.Is(err, pgx.ErrNoRows) {
			return n, err
		}
	}
	return 0, err
}

var crash = Experiment{
	Name:     "crash",
	Title:    "Crash before acknowledgment",
	Question: "A worker charges the card and crashes before acknowledging the message. What does the next worker do?",
	Columns:  []string{"deliveries", "charges", "replays"},
	Explanation: "The charge and the acknowledgment cannot share a transaction, so the message is redelivered. " +
		"With the same key, the second worker gets the original response.",
	scenarios: []scenario{{"naive", crashingWorker(noKey)}, {"keyed", crashingWorker(operationKey)}},
	summarize: summarizeDeliveries,
}

// crashingWorker closes the first worker's connection just before its acknowledgment would commit.
func crashingWorker(key string) scenarioFunc {
	return func(ctx context.Context, t *trial) error {
		if _, err := t.pool.Exec(ctx, enqueueSQL); err != nil {
			return fmt.Errorf("enqueuing the message: %w", err)
		}
		err := consume(ctx, t, "worker 1", key, func(tx pgx.Tx) error {
			t.step("worker 1", bad, "crashes before the commit; the message returns to the queue")
			return tx.Conn().Close(ctx)
		})
		if err != nil {
			return err
		}
		return consume(ctx, t, "worker 2", key, func(tx pgx.Tx) error {
			t.step("worker 2", plain, "acknowledges the message")
			return tx.Commit(ctx)
		})
	}
}

// consume dequeues the message in a transaction, charges the card and calls finish to end the transaction.
func consume(ctx context.Context, t *trial, worker, key string, finish func(pgx.Tx) error) error {
	tx, err := t.pool.Begin(ctx)
	if err != nil {
		return fmt.Errorf("beginning a transaction: %w", err)
	}
	defer func() { _ = tx.Rollback(context.WithoutCancel(ctx)) }()

	if err := tx.QueryRow(ctx, acknowledgeSQL+` WHERE NOT done RETURNING done`).Scan(nil); err != nil {
		return fmt.Errorf("receiving the message: %w", err)
	}
	t.add("deliveries", 1)
	t.step(worker, plain, "receives the message and sends the charge %s", describeKey(key))
	t.record(t.charge(ctx, key, price))
	return finish(tx)
}

package lab

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

// A consumer charges for a message; key is what it sends, "" for none.
type consumer struct {
	name string
	key  string
}

var delivery = Lesson{Name: "delivery", Title: "A queue delivers one message twice",
	Question: "The first worker is slower than the visibility timeout. Who charges?",
	Columns:  []string{"deliveries", "charges", "replays"},
	Why:      "Every queue delivers at least once; the second delivery is the same operation only if its key says so.",
	seen: func(v []Variant) string {
		return fmt.Sprintf("One message was delivered %s; without a key the card was charged %s, with the key of the operation %s.",
			times(v[0].Numbers["deliveries"]), charged(v[0]), charged(v[1]))
	},
	variants: []variant{{"naive", false, slowWorker("")}, {"keyed", true, slowWorker(operationKey(0))}}}

const visibility = 60 * time.Millisecond

// slowWorker has two workers poll a queue whose messages become visible again.
func slowWorker(key string) func(context.Context, *stage, *tape) error {
	return func(ctx context.Context, s *stage, t *tape) error {
		if _, err := s.pool.Exec(ctx, `INSERT INTO queue (id) VALUES (1042)`); err != nil {
			return fmt.Errorf("queueing a message: %w", err)
		}
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		var wg sync.WaitGroup
		errs := make(chan error, 2)
		again := make(chan time.Time) // closed when the message is given out a second time
		var given atomic.Int32
		for _, c := range []consumer{{"worker 1", key}, {"worker 2", key}} {
			wg.Go(func() { errs <- c.poll(ctx, s, t, &given, again) })
		}
		wg.Wait()
		return firstOf(errs)
	}
}

// poll takes the message when it is visible, charges slowly and marks it. The first
// who has it is slower than its timeout on any machine: he waits for the second.
func (c consumer) poll(ctx context.Context, s *stage, t *tape, given *atomic.Int32, again chan time.Time) error {
	for {
		tag, err := s.pool.Exec(ctx, `UPDATE queue SET visible_at = clock_timestamp() + make_interval(secs => $1)
			WHERE id = 1042 AND NOT done AND visible_at <= clock_timestamp()`, visibility.Seconds())
		if err != nil {
			return fmt.Errorf("polling the queue: %w", err)
		}
		if tag.RowsAffected() == 1 {
			break
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(5 * time.Millisecond):
		}
	}
	t.add("deliveries", 1)
	t.step(c.name, plain, "gets the message and takes its time")
	ready := (<-chan time.Time)(again)
	if given.Add(1) == 2 {
		close(again)
		ready = time.After(2 * visibility)
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-ready:
	}
	t.step(c.name, plain, "charges, %s", shown(c.key))
	s.pay(ctx, t, c.name, c.key, price)
	if _, err := s.pool.Exec(ctx, `UPDATE queue SET done = true WHERE id = 1042`); err != nil {
		return fmt.Errorf("acknowledging the message: %w", err)
	}
	t.step(c.name, plain, "acknowledges")
	return nil
}

var crash = Lesson{Name: "crash", Title: "A crash between the effect and its acknowledgement",
	Question: "A worker charges and dies before it can say so. What does the next one do?",
	Columns:  []string{"deliveries", "charges", "replays"},
	Why:      "The charge and the acknowledgement cannot be one transaction, so the message comes again; the key makes the second attempt find the first.",
	seen: func(v []Variant) string {
		return fmt.Sprintf("The message came twice; without a key the card was charged %s, with the key of the operation %s, and the second worker got the stored answer.", charged(v[0]), charged(v[1]))
	},
	variants: []variant{{"naive", false, dyingWorker("")}, {"keyed", true, dyingWorker(operationKey(0))}}}

// dyingWorker has the first worker's connection cut where its acknowledgement would commit.
func dyingWorker(key string) func(context.Context, *stage, *tape) error {
	return func(ctx context.Context, s *stage, t *tape) error {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if _, err := s.pool.Exec(ctx, `INSERT INTO queue (id) VALUES (1042)`); err != nil {
			return fmt.Errorf("queueing a message: %w", err)
		}
		for i, dies := range []bool{true, false} {
			if err := (consumer{fmt.Sprintf("worker %d", i+1), key}).work(ctx, s, t, dies); err != nil {
				return err
			}
		}
		return nil
	}
}

// work takes the message under a lock, charges, and acknowledges unless it dies.
func (c consumer) work(ctx context.Context, s *stage, t *tape, dies bool) error {
	tx, err := s.pool.Begin(ctx)
	if err != nil {
		return fmt.Errorf("beginning to work: %w", err)
	}
	defer func() { _ = tx.Rollback(context.WithoutCancel(ctx)) }() // after a commit it does nothing
	var id, pid int64
	for {
		err := tx.QueryRow(ctx, `SELECT id, pg_backend_pid() FROM queue WHERE NOT done ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED`).Scan(&id, &pid)
		if err == nil {
			break
		}
		if !errors.Is(err, pgx.ErrNoRows) || ctx.Err() != nil {
			return fmt.Errorf("taking the message: %w", err)
		}
		wait(ctx, 5*time.Millisecond) // the one who died still holds it for a moment
	}
	t.add("deliveries", 1)
	t.step(c.name, plain, "gets the message")
	t.step(c.name, plain, "charges, %s", shown(c.key))
	s.pay(ctx, t, c.name, c.key, price)
	if _, err := tx.Exec(ctx, `UPDATE queue SET done = true WHERE id = $1`, id); err != nil {
		return fmt.Errorf("acknowledging the message: %w", err)
	}
	if dies {
		if _, err := s.pool.Exec(ctx, `SELECT pg_terminate_backend($1)`, pid); err != nil {
			return fmt.Errorf("ending the worker: %w", err)
		}
		t.step(c.name, bad, "dies before the commit: the message is back in the queue")
		return nil
	}
	t.step(c.name, plain, "acknowledges")
	if err := tx.Commit(ctx); err != nil {
		return fmt.Errorf("acknowledging the message: %w", err)
	}
	return nil
}

func firstOf(errs chan error) error {
	close(errs)
	for err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

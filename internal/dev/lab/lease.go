package lab

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"
)

const (
	rounds     = 40
	contenders = 8
)

var claim = Experiment{
	Name:     "claim",
	Title:    "Concurrent claims",
	Question: "Eight workers try to claim the same operation. How many succeed?",
	Columns:  []string{"rounds", "several_holders", "charges"},
	Explanation: "Between a SELECT and an UPDATE, other workers can read the same state. " +
		"One conditional statement checks and claims under the row lock.",
	scenarios: []scenario{{"check, then act", race(checkThenAct)}, {"atomic claim", race(atomicClaim)}},
	summarize: func(v []Variant) string {
		return fmt.Sprintf("With a separate check, %d of %d rounds had several winners and there were %d charges. "+
			"With an atomic claim, there were %d charges.",
			v[0].Numbers["several_holders"], rounds, v[0].Numbers["charges"], v[1].Numbers["charges"])
	},
}

type claimFunc func(ctx context.Context, t *trial, id string) (claimed bool, err error)

func checkThenAct(ctx context.Context, t *trial, id string) (bool, error) {
	var state string
	err := t.pool.QueryRow(ctx, `SELECT state FROM work WHERE id = $1`, id).Scan(&state)
	if err != nil || state != "pending" {
		return false, err
	}
	_, err = t.pool.Exec(ctx, `UPDATE work SET state = 'running' WHERE id = $1`, id)
	return err == nil, err
}

func atomicClaim(ctx context.Context, t *trial, id string) (bool, error) {
	tag, err := t.pool.Exec(ctx, `UPDATE work SET state = 'running' WHERE id = $1 AND state = 'pending'`, id)
	return tag.RowsAffected() == 1, err
}

func race(tryClaim claimFunc) scenarioFunc {
	return func(ctx context.Context, t *trial) error {
		for round := range rounds {
			if err := raceOnce(ctx, t, round, tryClaim); err != nil {
				return fmt.Errorf("running round %d: %w", round+1, err)
			}
		}
		return nil
	}
}

// raceOnce lets all workers claim one operation concurrently. Every winner charges the card.
func raceOnce(ctx context.Context, t *trial, round int, tryClaim claimFunc) error {
	id := strconv.Itoa(round)
	if _, err := t.pool.Exec(ctx, `INSERT INTO work (id, state) VALUES ($1, 'pending')`, id); err != nil {
		return err
	}
	t.add("rounds", 1)

	var workers errgroup.Group
	var winners atomic.Int64
	start := make(chan struct{})
	for i := range contenders {
		workers.Go(func() error {
			<-start
			if claimed, err := tryClaim(ctx, t, id); !claimed {
				return err
			}
			if winners.Add(1) == 2 {
				t.add("several_holders", 1)
			}
			// Earlier rounds are less representative, because the pool is still opening connections.
			if round == rounds-1 {
				t.step(fmt.Sprint("worker ", i+1), effect, "wins round %d and charges the card", rounds)
			}
			if r := t.charge(ctx, noKey, price); !r.ok() {
				return fmt.Errorf("charging the card: HTTP %d", r.httpStatus)
			}
			return nil
		})
	}
	close(start)
	return workers.Wait()
}

var fencing = Experiment{
	Name:     "fencing",
	Title:    "Write after lease expiry",
	Question: "A worker freezes and another completes its operation. What happens when the first resumes?",
	Columns:  []string{"claims", "stale_writes", "refused"},
	Explanation: "A frozen worker does not know that its lease has expired. " +
		"Checking the fencing token in every write lets the database reject the stale one.",
	scenarios: []scenario{
		{"lease alone", frozenWorker(`UPDATE work SET state = 'done', result = @worker`)},
		{"lease and fencing token",
			frozenWorker(`UPDATE work SET state = 'done', result = @worker WHERE fence = @fence`)},
	},
	summarize: func(v []Variant) string {
		return fmt.Sprintf("Without a fencing token, the stale worker overwrote the result %s. "+
			"With one, its write was rejected %s.", v[0].times("stale_writes"), v[1].times("refused"))
	},
}

// frozenWorker runs completeSQL for the worker that took over, and then for the worker whose lease expired.
func frozenWorker(completeSQL string) scenarioFunc {
	return func(ctx context.Context, t *trial) error {
		staleFence, err := acquireLease(ctx, t, "worker 1")
		if err != nil {
			return err
		}
		t.step("worker 1", bad, "freezes before writing its result")

		fence, err := acquireLease(ctx, t, "worker 2")
		if err != nil {
			return err
		}
		if _, err := t.pool.Exec(ctx, completeSQL, pgx.NamedArgs{"worker": "worker 2", "fence": fence}); err != nil {
			return fmt.Errorf("writing the result: %w", err)
		}
		t.step("worker 2", effect, "writes the result")

		tag, err := t.pool.Exec(ctx, completeSQL, pgx.NamedArgs{"worker": "worker 1", "fence": staleFence})
		switch {
		case err != nil:
			return fmt.Errorf("writing the stale result: %w", err)
		case tag.RowsAffected() == 0:
			t.add("refused", 1)
			t.step("worker 1", good, "resumes; its write with fencing token %d is rejected", staleFence)
		default:
			t.add("stale_writes", 1)
			t.step("worker 1", bad, "resumes and overwrites the result")
		}
		return nil
	}
}

// acquireLease waits for any current lease to expire, claims the operation and returns the fencing token.
func acquireLease(ctx context.Context, t *trial, worker string) (int64, error) {
	fence, err := t.pollRow(ctx, `
		INSERT INTO work (id, state, fence, lease_until)
		VALUES ('charge', 'running', 1, clock_timestamp() + interval '80 ms')
		ON CONFLICT (id) DO UPDATE
		SET fence = work.fence + 1, lease_until = excluded.lease_until
		WHERE work.state = 'running' AND work.lease_until <= clock_timestamp()
		RETURNING fence`)
	if err != nil {
		return 0, fmt.Errorf("claiming the operation: %w", err)
	}
	t.add("claims", 1)
	t.step(worker, plain, "claims the operation with fencing token %d", fence)
	return fence, nil
}

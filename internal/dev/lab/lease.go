package lab

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	rounds     = 40
	contenders = 8
)

var claim = Lesson{Name: "claim", Title: "Several workers and one message",
	Question: "Eight workers look whether the work is free, and take it. How many have it?",
	Columns:  []string{"rounds", "several_holders", "charges"},
	Why:      "Between looking and taking there is time for somebody else to look; one conditional statement looks and takes under the lock of the row.",
	seen: func(v []Variant) string {
		return fmt.Sprintf("In %d of %d rounds looking and then taking gave the work to several workers, and %d charges were made; the single statement gave it to one in every round.",
			v[0].Numbers["several_holders"], v[0].Numbers["rounds"], v[0].Numbers["charges"])
	},
	variants: []variant{{"check, then act", false, race(checkThenAct)}, {"atomic claim", true, race(atomicClaim)}}}

// race lets contenders run for the same work, round by round; whoever gets it charges.
func race(take func(context.Context, *stage, string) (bool, error)) func(context.Context, *stage, *tape) error {
	return func(ctx context.Context, s *stage, t *tape) error {
		for round := range rounds {
			id := fmt.Sprintf("work %d", round)
			if _, err := s.pool.Exec(ctx, `INSERT INTO work (id, state) VALUES ($1, 'pending')`, id); err != nil {
				return fmt.Errorf("planning work: %w", err)
			}
			var wg sync.WaitGroup
			errs := make(chan error, contenders)
			won := make([]bool, contenders)
			start := make(chan struct{})
			for i := range contenders {
				wg.Go(func() {
					<-start
					got, err := take(ctx, s, id)
					won[i] = got
					errs <- err
				})
			}
			close(start)
			wg.Wait()
			if err := firstOf(errs); err != nil {
				return err
			}
			if err := s.settle(ctx, t, round, won); err != nil {
				return err
			}
		}
		return nil
	}
}

func (s *stage) settle(ctx context.Context, t *tape, round int, won []bool) error {
	t.add("rounds", 1)
	holders := 0
	for i, got := range won {
		if !got {
			continue
		}
		holders++
		if a := s.send(ctx, "POST", "/v1/payment_intents", oneCall(price), ""); !a.ok() {
			return fmt.Errorf("charging in round %d: HTTP %d", round, a.Status)
		}
		if round == 0 {
			t.step(fmt.Sprintf("worker %d", i+1), effect, "has the work, and charges")
		}
	}
	if holders > 1 {
		t.add("several_holders", 1)
	}
	return nil
}

func checkThenAct(ctx context.Context, s *stage, id string) (bool, error) {
	var state string
	if err := s.pool.QueryRow(ctx, `SELECT state FROM work WHERE id = $1`, id).Scan(&state); err != nil {
		return false, fmt.Errorf("looking at the work: %w", err)
	}
	if state != "pending" {
		return false, nil
	}
	if _, err := s.pool.Exec(ctx, `UPDATE work SET state = 'running' WHERE id = $1`, id); err != nil {
		return false, fmt.Errorf("taking the work: %w", err)
	}
	return true, nil
}

func atomicClaim(ctx context.Context, s *stage, id string) (bool, error) {
	var fence int64
	err := s.pool.QueryRow(ctx, `INSERT INTO work AS w (id, state, fence) VALUES ($1, 'running', 1)
		ON CONFLICT (id) DO UPDATE SET state = 'running', fence = w.fence + 1 WHERE w.state = 'pending' RETURNING fence`, id).Scan(&fence)
	if errors.Is(err, pgx.ErrNoRows) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("claiming the work: %w", err)
	}
	return true, nil
}

var fencing = Lesson{Name: "fencing", Title: "A worker wakes up after its lease",
	Question: "A worker was frozen, another has finished its work. What does it write when it wakes?",
	Columns:  []string{"claims", "stale_writes", "refused"},
	Why:      "A lease alone does not stop a worker that believes it still has it; a write that asks for the fence of the last claim finds no row.",
	seen: func(v []Variant) string {
		return fmt.Sprintf("Without a fence the sleeper overwrote the result %s; with one it was refused %s, and the result stayed.", times(v[0].Numbers["stale_writes"]), times(v[1].Numbers["refused"]))
	},
	variants: []variant{{"lease alone", false, sleeper(false)}, {"lease and fence", true, sleeper(true)}}}

// shortLease is over while the first worker sleeps.
const shortLease = 80 * time.Millisecond

func sleeper(fenced bool) func(context.Context, *stage, *tape) error {
	return func(ctx context.Context, s *stage, t *tape) error {
		first, err := s.take(ctx, t, "worker 1")
		if err != nil {
			return err
		}
		t.step("worker 1", bad, "is frozen before it can write")
		var second int64
		for second == 0 {
			if second, err = s.take(ctx, t, "worker 2"); err != nil {
				return err
			}
		}
		if err := s.write(ctx, t, "worker 2", second, fenced); err != nil {
			return err
		}
		t.step("worker 1", plain, "wakes up and goes on where it stood")
		return s.write(ctx, t, "worker 1", first, fenced)
	}
}

// take claims the work under a lease; 0 while somebody else has it.
func (s *stage) take(ctx context.Context, t *tape, who string) (fence int64, err error) {
	err = s.pool.QueryRow(ctx, `INSERT INTO work AS w (id, state, owner, fence, lease_until)
		VALUES ('charge', 'running', $1, 1, clock_timestamp() + make_interval(secs => $2))
		ON CONFLICT (id) DO UPDATE SET owner = $1, fence = w.fence + 1, lease_until = excluded.lease_until
		WHERE w.state = 'running' AND w.lease_until <= clock_timestamp() RETURNING fence`, who, shortLease.Seconds()).Scan(&fence)
	if errors.Is(err, pgx.ErrNoRows) {
		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-time.After(10 * time.Millisecond):
			return 0, nil
		}
	}
	if err != nil {
		return 0, fmt.Errorf("claiming the work: %w", err)
	}
	t.add("claims", 1)
	t.step(who, plain, "claims the work, fence %d", fence)
	return fence, nil
}

// write stores the result, asking for the fence or not.
func (s *stage) write(ctx context.Context, t *tape, who string, fence int64, fenced bool) error {
	tag, err := s.pool.Exec(ctx, `UPDATE work SET result = $1, state = 'done' WHERE id = 'charge' AND (NOT $2 OR (fence = $3 AND state = 'running'))`, who, fenced, fence)
	if err != nil {
		return fmt.Errorf("writing the result: %w", err)
	}
	switch {
	case tag.RowsAffected() == 0:
		t.add("refused", 1)
		t.step(who, good, "is refused: its fence is %d, and that is not the last", fence)
	case who == "worker 1":
		t.add("stale_writes", 1)
		t.step(who, bad, "overwrites the result of worker 2")
	default:
		t.step(who, effect, "writes the result")
	}
	return nil
}

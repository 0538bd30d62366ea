package operations_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/operations"
)

// act is what a worker did, and result what it was told.
type act struct {
	what  string // "claim", "heartbeat", "complete", "release" or "expire"
	fence int64  // under which; 0 for a claim and for time
}

type result struct {
	fence int64 // that a claim gave out
	said  string
}

// row is the operation as the claim protocol means it to be.
type row struct {
	state   string // "pending", "running" or "done"
	fence   int64
	expired bool
}

// protocol is the whole of it, for one worker after the other: whoever may claim
// gets the next fence, and a write is taken under the last fence within the lease.
var protocol = porcupine.Model{
	Init: func() any { return row{state: "pending"} },
	Step: func(state, input, output any) (bool, any) {
		s, in, out := state.(row), input.(act), output.(result)
		if in.what == "expire" {
			s.expired = s.state == "running"
			return true, s
		}
		if in.what == "claim" {
			switch {
			case s.state == "done":
				return out.said == "done", s
			case s.state == "running" && !s.expired:
				return out.said == "held", s
			}
			return out.said == "claimed" && out.fence == s.fence+1, row{state: "running", fence: s.fence + 1}
		}
		if s.state != "running" || s.expired || s.fence != in.fence {
			return out.said == "lost", s
		}
		switch in.what {
		case "complete":
			s.state = "done"
		case "release":
			s.state = "pending"
		}
		return out.said == "ok", s
	},
	Equal: func(a, b any) bool { return a == b },
	DescribeOperation: func(input, output any) string {
		return fmt.Sprintf("%+v -> %+v", input, output)
	},
}

// history records what happened between which moments.
type history struct {
	mu    sync.Mutex
	start time.Time
	ops   []porcupine.Operation
}

func (h *history) record(client int, in act, do func() result) result {
	called := time.Since(h.start).Nanoseconds()
	out := do()
	returned := time.Since(h.start).Nanoseconds()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = append(h.ops, porcupine.Operation{ClientId: client, Input: in, Call: called, Output: out, Return: returned})
	return out
}

// racer is a worker that does whatever comes to its mind.
type racer struct {
	id    int
	store *operations.Store
	pool  *pgxpool.Pool
	in    operations.Intent
	rnd   *rand.Rand
	lease *operations.Lease // the last one it was given, however old
}

func (w *racer) act(t *testing.T, h *history) {
	ctx := context.Background()
	switch n := w.rnd.IntN(10); {
	case w.lease == nil || n < 3:
		h.record(w.id, act{what: "claim"}, func() result { return w.claim(t) })
	case n < 5:
		h.record(w.id, act{what: "expire"}, func() result {
			_, err := w.pool.Exec(ctx, `UPDATE operations SET lease_until = clock_timestamp() - interval '1 ms' WHERE op_key = $1 AND state = 'running'`, w.in.Key)
			require.NoError(t, err)
			return result{}
		})
	default:
		what, do := "heartbeat", func() error { return w.store.Heartbeat(ctx, w.lease) }
		switch n {
		case 7, 8:
			what, do = "release", func() error { return w.store.Release(ctx, w.lease) }
		case 9:
			what, do = "complete", func() error {
				return w.store.Complete(ctx, w.lease, operations.Completion{Outcome: operations.Succeeded}, nil)
			}
		}
		h.record(w.id, act{what, w.lease.Fence}, func() result {
			err := do()
			if errors.Is(err, operations.ErrLeaseLost) {
				return result{said: "lost"}
			}
			require.NoError(t, err)
			return result{said: "ok"}
		})
	}
}

func (w *racer) claim(t *testing.T) result {
	lease, done, err := w.store.Claim(context.Background(), w.in, operations.ClaimOptions{Source: operations.SourceQueue})
	switch {
	case errors.Is(err, operations.ErrLeaseHeld):
		return result{said: "held"}
	case done != nil:
		return result{said: "done"}
	}
	require.NoError(t, err)
	w.lease = lease
	return result{said: "claimed", fence: lease.Fence}
}

// Eight workers claim, renew, give back and complete as they like, while leases
// pass: what they were told can be put into one order in which each answer is
// the only right one.
func TestTheHistoriesOfEightWorkersAreLinearizable(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	told := map[string]int{}
	for round := range 25 {
		h := &history{start: time.Now()}
		in := intent(t, "race", round, 1)
		require.NoError(t, pgxPlan(pool, in))
		var wg sync.WaitGroup
		for i := range 8 {
			w := &racer{id: i, store: store(pool, fmt.Sprintf("worker/%d", i), time.Hour), pool: pool, in: in, rnd: rand.New(rand.NewPCG(seed, uint64(round*8+i)))}
			wg.Go(func() {
				for range 8 {
					w.act(t, h)
				}
			})
		}
		wg.Wait()
		verdict := porcupine.CheckOperationsTimeout(protocol, h.ops, time.Minute)
		require.Equal(t, porcupine.Ok, verdict, "round %d: %v", round, h.ops)
		for _, op := range h.ops {
			told[op.Output.(result).said]++
		}
	}
	for _, said := range []string{"claimed", "held", "done", "ok", "lost"} {
		require.Positive(t, told[said], "nobody was ever told %q: %v", said, told)
	}
}

func pgxPlan(pool *pgxpool.Pool, in operations.Intent) error {
	_, err := pool.Exec(context.Background(), `INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, start_by)
		VALUES ($1, $2, $3, $4, $5, $6, $7, 'pending', clock_timestamp())`, in.Key, in.Kind, in.Identity, in.SubjectType, in.SubjectID, in.Params, in.Fingerprint)
	return err
}

// The check itself finds what must never be.
func TestAHistoryWithTwoHoldersIsRefused(t *testing.T) {
	t.Parallel()
	op := func(client int, call, ret int64, in act, out result) porcupine.Operation {
		return porcupine.Operation{ClientId: client, Input: in, Call: call, Output: out, Return: ret}
	}
	claim := act{what: "claim"}
	for name, ops := range map[string][]porcupine.Operation{
		"two holders of one fence": {op(0, 1, 4, claim, result{1, "claimed"}), op(1, 2, 3, claim, result{1, "claimed"})},
		"a write under an old fence": {op(0, 1, 2, claim, result{1, "claimed"}), op(1, 3, 4, act{what: "expire"}, result{}),
			op(1, 5, 6, claim, result{2, "claimed"}), op(0, 7, 8, act{"complete", 1}, result{said: "ok"})},
		"a fence that is left out": {op(0, 1, 2, claim, result{2, "claimed"})},
	} {
		require.Equal(t, porcupine.Illegal, porcupine.CheckOperationsTimeout(protocol, ops, time.Minute), name)
	}
}

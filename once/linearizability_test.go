package once_test

import (
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

// step is one call in a history. For a claim, fence is the token received; otherwise it is the token presented.
type step struct {
	action   string // "claim", "expire", "renew", "wait" or "complete"
	fence    int64
	accepted bool
}

type modelState struct {
	fence      int64
	held, done bool
}

// leaseModel is the sequential specification: a claim succeeds unless the operation is held or done, and a write
// succeeds only under the latest fencing token while the lease is live.
var leaseModel = porcupine.Model{
	Init: func() any { return modelState{} },
	Step: func(state, input, _ any) (bool, any) {
		s, in := state.(modelState), input.(step)
		switch {
		case in.action == "expire":
			s.held = false
			return true, s
		case in.action == "claim" && !s.held && !s.done:
			return in.accepted && in.fence == s.fence+1, modelState{fence: in.fence, held: true}
		case in.action == "claim" || !s.held || in.fence != s.fence:
			return !in.accepted, s
		}
		return in.accepted, modelState{fence: s.fence, held: in.action == "renew", done: in.action == "complete"}
	},
}

// randomWorker performs random steps, reusing its latest lease however stale it is.
func randomWorker(f optest.Fixture, key once.Key, start time.Time) (history []porcupine.Operation) {
	actions := []string{"claim", "claim", "claim", "expire", "expire", "renew", "renew", "wait", "wait", "complete"}
	var lease once.Lease
	for range 8 {
		s := step{action: "claim"}
		if lease.Op != nil {
			s = step{action: actions[rand.N(len(actions))], fence: lease.Fence}
		}
		called := time.Since(start)
		var err error
		switch s.action {
		case "claim":
			var claimed once.Lease
			if claimed, err = f.Claim(ctx, key, nil); err == nil {
				lease, s.fence = claimed, claimed.Fence
			}
		case "expire":
			f.MakeDue(key)
		case "renew":
			err = lease.Adapter().Renew(ctx)
		case "wait":
			err = lease.Finish(ctx, nil, once.Snooze(0))
		case "complete":
			err = complete(lease)
		}
		s.accepted = err == nil
		history = append(history, porcupine.Operation{Input: s, Call: int64(called), Return: int64(time.Since(start))})
	}
	return history
}

func TestLease_HistoriesAreLinearizable(t *testing.T) {
	f := optest.New(t)
	for round := range 25 {
		key, start := f.Enqueue(round), time.Now()
		histories := make([][]porcupine.Operation, 8)
		var wg sync.WaitGroup
		for i := range histories {
			wg.Go(func() { histories[i] = randomWorker(f, key, start) })
		}
		wg.Wait()
		require.True(t, porcupine.CheckOperations(leaseModel, slices.Concat(histories...)), "%+v", histories)
	}
}

func TestLeaseModel_RejectsIllegalHistories(t *testing.T) {
	t.Parallel()
	for name, steps := range map[string][]step{
		"two holders": {{"claim", 1, true}, {"claim", 2, true}},
		"stale write": {{"claim", 1, true}, {action: "expire"}, {"claim", 2, true}, {"complete", 1, true}},
	} {
		var history []porcupine.Operation
		for i, s := range steps {
			history = append(history, porcupine.Operation{Input: s, Call: int64(2 * i), Return: int64(2*i + 1)})
		}
		require.False(t, porcupine.CheckOperations(leaseModel, history), name)
	}
}

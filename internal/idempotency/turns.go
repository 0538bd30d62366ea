package idempotency

import (
	"context"
	"sync"
	"time"

	"shop/internal/operations"
)

// maxWaiting bounds how many requests of one process wait for another one with
// their key; the next is told at once to come again.
const maxWaiting = 1000

// turns lets one request with a key at a time go on to the database. A repeat of
// a slow one waits here, where it holds no connection: as many repeats as there
// are connections would otherwise leave none for anybody else. Processes take
// turns by the lock in the database.
type turns struct {
	mu      sync.Mutex
	taken   map[operations.Key]chan struct{} // closed when the turn is over
	waiting int
	limit   int
}

func newTurns(limit int) *turns {
	return &turns{taken: map[operations.Key]chan struct{}{}, limit: limit}
}

// take returns what ends the turn of a key, or nil and what says that another's is over.
func (t *turns) take(key operations.Key) (end func(), over <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if other, ok := t.taken[key]; ok {
		return nil, other
	}
	mine := make(chan struct{})
	t.taken[key] = mine
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.taken, key)
		close(mine)
	}, nil
}

// wait waits until a turn is over; operations.ErrInFlight when it lasts longer
// than patience, or too many wait already.
func (t *turns) wait(ctx context.Context, over <-chan struct{}, patience time.Duration) error {
	t.mu.Lock()
	full := t.waiting >= t.limit
	if !full {
		t.waiting++
	}
	t.mu.Unlock()
	if full {
		return operations.ErrInFlight
	}
	defer func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.waiting--
	}()
	timer := time.NewTimer(patience)
	defer timer.Stop()
	select {
	case <-over:
		return nil
	case <-timer.C:
		return operations.ErrInFlight
	case <-ctx.Done():
		return ctx.Err()
	}
}

package webhooks

import (
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"once"
	"shop/internal/platform/backoff"
)

// ReasonEndpointSlow means that a delivery is waiting for its turn at a slow endpoint.
const ReasonEndpointSlow once.Reason = "endpoint_slow"

const (
	slowDelivery      = 2 * time.Second
	maxSlowDeliveries = 4 // per merchant and process
)

var slowBackoff = backoff.Policy{Base: 5 * time.Second, Max: 10 * time.Minute}

// fairness keeps one merchant's slow endpoints from occupying every webhook worker.
// Endpoints that respond quickly are not limited.
type fairness struct {
	slow  sync.Map // set of IDs of the endpoints whose latest delivery was slow
	slots sync.Map // merchant → *semaphore.Weighted
}

// admit returns the function that ends op's turn, or a *once.SnoozeError if op must wait for one.
func (f *fairness) admit(op *once.Op, e Endpoint) (release func(), _ error) {
	if _, slow := f.slow.Load(e.ID); !slow {
		return func() {}, nil
	}
	slots := f.slotsOf(e.Merchant)
	if slots.TryAcquire(1) {
		return func() { slots.Release(1) }, nil
	}
	snooze := &once.SnoozeError{After: slowBackoff.Delay(int(op.Claims) - 1), Reason: ReasonEndpointSlow}
	if op.Error != "" {
		snooze.Err = errors.New(op.Error) // keep showing the last attempt's error
	}
	return nil, snooze
}

// observe records how long a request to e took.
func (f *fairness) observe(e Endpoint, elapsed time.Duration) {
	if elapsed > slowDelivery {
		f.slow.Store(e.ID, nil)
	} else {
		f.slow.Delete(e.ID)
	}
}

func (f *fairness) slotsOf(merchant string) *semaphore.Weighted {
	slots, _ := f.slots.LoadOrStore(merchant, semaphore.NewWeighted(maxSlowDeliveries))
	return slots.(*semaphore.Weighted)
}

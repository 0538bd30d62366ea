package jobs

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"once"
	"shop/internal/platform/backoff"
	"shop/internal/webhooks"
)

// ReasonEndpointSlow means that a webhook delivery is waiting for its turn at a slow endpoint.
const ReasonEndpointSlow once.Reason = "endpoint_slow"

const (
	slowDelivery      = 2 * time.Second
	maxSlowDeliveries = 4 // per merchant and process
)

var slowBackoff = backoff.Policy{Base: 5 * time.Second, Max: 10 * time.Minute}

// fairDelivery keeps one merchant's slow endpoints from occupying every webhook worker.
// Endpoints that respond quickly are not limited.
type fairDelivery struct {
	webhooks *webhooks.Service
	slow     sync.Map // set of IDs of the endpoints whose latest delivery was slow
	slots    sync.Map // merchant → *semaphore.Weighted
}

func (f *fairDelivery) deliver(ctx context.Context, lease *once.Op) error {
	endpoint := lease.SubjectID
	if _, slow := f.slow.Load(endpoint); slow {
		merchant, err := f.webhooks.MerchantOf(ctx, endpoint)
		if err != nil {
			return err
		}
		slots := f.slotsOf(merchant)
		if !slots.TryAcquire(1) {
			return lease.Wait(ctx, once.WaitParams{
				After: slowBackoff.Delay(int(lease.Claims) - 1), Reason: ReasonEndpointSlow, Error: lease.Error,
			})
		}
		defer slots.Release(1)
	}

	start, attempts := time.Now(), lease.Attempts
	err := f.webhooks.Deliver(ctx, lease)
	switch {
	case lease.Attempts == attempts: // nothing was sent
	case time.Since(start) > slowDelivery:
		f.slow.Store(endpoint, nil)
	default:
		f.slow.Delete(endpoint)
	}
	return err
}

func (f *fairDelivery) slotsOf(merchant string) *semaphore.Weighted {
	slots, _ := f.slots.LoadOrStore(merchant, semaphore.NewWeighted(maxSlowDeliveries))
	return slots.(*semaphore.Weighted)
}

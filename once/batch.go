package once

import (
	"context"
	"errors"
	"fmt"
)

// Batch holds the leases of operations that share one provider request. Each operation keeps its own key and result,
// so a retry can send any subset.
type Batch []*Lease

// ClaimBatch leases the planned operations among keys, in order. It skips those that are done, stuck, not due or
// already leased. The caller must end each lease with Complete, Wait or MarkStuck; otherwise it expires, as after
// a crash. After an error, any leases already taken are left to expire.
//
// Unlike [Store.Do], ClaimBatch records no replays and does not enforce [MaxFailures].
func (s *Store) ClaimBatch(ctx context.Context, source Source, keys ...Key) (Batch, error) {
	var batch Batch
	for _, key := range keys {
		lease, err := s.claim(ctx, key, DoOptions{Source: source})
		if errors.Is(err, ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("claiming operation %s: %w", key, err)
		}
		batch = append(batch, lease)
	}
	return batch, nil
}

// Call is [Lease.Call] for every lease at once: it runs fn once, renews all leases meanwhile, and adds the call to
// each timeline. If any lease is lost, it cancels fn's context and returns ErrLeaseLost. The others stay usable.
func (b Batch) Call(ctx context.Context, fn func(ctx context.Context) (Call, error)) error {
	// Nest the calls, with the request innermost.
	var call Call
	for _, lease := range b {
		next := fn
		fn = func(ctx context.Context) (Call, error) {
			err := lease.Call(ctx, func(ctx context.Context) (_ Call, err error) {
				call, err = next(ctx)
				return call, err
			})
			return call, err
		}
	}
	_, err := fn(ctx)
	return err
}

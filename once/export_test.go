package once

import "context"

// Claim lets tests hold a lease outside a handler, as a frozen or crashed worker does.
func (s *Store) Claim(ctx context.Context, key Key) (*Lease, error) {
	return s.claim(ctx, key, DoOptions{})
}

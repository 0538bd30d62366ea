package webhooks

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/platform/secrets"
)

// secretPlace is where the secret of an endpoint is kept.
func secretPlace(endpoint string) string { return "webhook_endpoints.secret of " + endpoint }

// WithBox returns the service with the box in which the secrets of endpoints
// are kept.
func (s *Service) WithBox(b *secrets.Box) *Service {
	with := *s
	with.box = b
	return &with
}

// Reseal seals the secrets of endpoints that are not sealed with the first key
// of the box, and returns how many those were. It may run in several processes
// at once. The error names a secret that the box cannot open.
func Reseal(ctx context.Context, pool *pgxpool.Pool, b *secrets.Box) (n int, err error) {
	rows, _ := pool.Query(ctx, `SELECT id, secret FROM webhook_endpoints`)
	type kept struct {
		ID     string
		Secret []byte
	}
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[kept])
	if err != nil {
		return 0, fmt.Errorf("reading the secrets of webhook endpoints: %w", err)
	}
	for _, k := range all {
		if !b.Stale(k.Secret) {
			continue
		}
		secret, err := b.Open(k.Secret, secretPlace(k.ID))
		if err != nil {
			return n, err
		}
		if _, err := pool.Exec(ctx, `UPDATE webhook_endpoints SET secret = $3 WHERE id = $1 AND secret = $2`, k.ID, k.Secret,
			b.Seal(secret, secretPlace(k.ID))); err != nil {
			return n, fmt.Errorf("sealing %s: %w", secretPlace(k.ID), err)
		}
		n++
	}
	return n, nil
}

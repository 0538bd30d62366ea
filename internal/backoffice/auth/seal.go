package auth

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/secrets"
)

// WithBox returns the store with a box in which the secrets of authenticator
// apps are kept; without one they are kept as they are.
func (s *Store) WithBox(b *secrets.Box) *Store { return &Store{pool: s.pool, box: b} }

// totpPlace is where the secret of a user's authenticator app is kept.
func totpPlace(userID string) string { return "users.totp_secret of " + userID }

// Reseal seals the secrets that are not sealed with the first key of the box,
// and returns how many those were. It may run in several processes at once. The
// error names a secret that the box cannot open.
func (s *Store) Reseal(ctx context.Context) (n int, err error) {
	rows, _ := s.pool.Query(ctx, `SELECT id, totp_secret FROM users WHERE totp_secret IS NOT NULL`)
	type kept struct{ ID, Secret string }
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[kept])
	if err != nil {
		return 0, fmt.Errorf("reading the secrets of authenticator apps: %w", err)
	}
	for _, k := range all {
		if !s.box.Stale([]byte(k.Secret)) {
			continue
		}
		secret, err := s.box.Open([]byte(k.Secret), totpPlace(k.ID))
		if err != nil {
			return n, err
		}
		if _, err := s.pool.Exec(ctx, `UPDATE users SET totp_secret = $3 WHERE id = $1 AND totp_secret = $2`, k.ID, k.Secret,
			string(s.box.Seal(secret, totpPlace(k.ID)))); err != nil {
			return n, fmt.Errorf("sealing %s: %w", totpPlace(k.ID), err)
		}
		n++
	}
	return n, nil
}

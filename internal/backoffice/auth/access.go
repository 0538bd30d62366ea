// Package auth knows who may come in: people at the dashboard, by password,
// authenticator app or one-time link, and programs by key. Of what lets
// somebody in by itself it stores hashes only; the secrets of authenticator apps,
// which have to be read again, lie in a box (WithBox).
package auth

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/platform/secrets"
)

// Store keeps links and keys in PostgreSQL.
type Store struct {
	pool *pgxpool.Pool
	box  *secrets.Box // of the secrets that have to be read again; may be nil
	form Form         // that the changes belong to, when there is one
}

// NewStore returns a store on a pool.
func NewStore(pool *pgxpool.Pool) *Store { return &Store{pool: pool} }

// hash is enough for secrets that are random to begin with; passwords would need more.
func hash(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

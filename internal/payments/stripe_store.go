package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/operations"
)

// Store is what the provider knows this database by.
type Store struct {
	ID    string    // 12 hexadecimal digits, minted with the database
	Since time.Time // nothing of ours is older
}

// ReadStore reads the name that the database was given when it was migrated.
func ReadStore(ctx context.Context, pool *pgxpool.Pool) (Store, error) { return readStore(ctx, pool) }

func readStore(ctx context.Context, q rowQuerier) (s Store, err error) {
	if err := q.QueryRow(ctx, `SELECT id, created_at FROM installation`).Scan(&s.ID, &s.Since); err != nil {
		return Store{}, fmt.Errorf("reading the name of the store: %w; is the schema up to date? run shop migrate", err)
	}
	return s, nil
}

// storeMetadata is the metadata by which the objects of one database are told
// from those of another on the same account.
const storeMetadata = "store"

// idempotencyKey is what the provider gets as a key: that of the call, after the
// name of the store. The account is what a key is unique in, and two databases
// may have an order of one number.
func (g *Gateway) idempotencyKey(key operations.CallKey) string {
	if g.store == "" || key.String() == "" {
		return key.String()
	}
	return g.store + "." + key.String()
}

// sign puts the name of the store on an object that is about to be made.
func (g *Gateway) sign(params interface{ AddMetadata(key, value string) }) {
	if g.store != "" {
		params.AddMetadata(storeMetadata, g.store)
	}
}

// foreign says whether an object was made by another database on the same
// account. One without a name may be older than names are, or made by hand.
func (g *Gateway) foreign(metadata map[string]string) bool {
	name := metadata[storeMetadata]
	return g.store != "" && name != "" && name != g.store
}

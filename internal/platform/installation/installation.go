// Package installation identifies one deployment of the shop and derives its public IDs.
package installation

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"strings"
	"time"

	"shop/internal/platform/postgres"
)

// Installation is created by the first migration of a database and is the same in every backup of it.
type Installation struct {
	ID        string // 12 hex digits; distinguishes installations that share a Stripe account
	CreatedAt time.Time

	secret []byte
}

// Load reads the installation. The result never changes, so load it once at startup.
func Load(ctx context.Context, db postgres.DB) (Installation, error) {
	var i Installation
	err := db.QueryRow(ctx, `SELECT id, created_at, id_secret FROM installation`).Scan(&i.ID, &i.CreatedAt, &i.secret)
	if err != nil {
		return i, fmt.Errorf("reading the installation (run shop migrate if the schema is missing): %w", err)
	}
	return i, nil
}

// DeriveID returns a public ID: prefix, an underscore and 26 characters from [a-z2-7].
//
// The seed identifies the request that creates the object, for example by its operation key. A retry therefore gets
// the same ID, and so the same Stripe idempotency key, even after a restore has erased the first request.
// The ID is an HMAC, so it cannot be guessed from the seed. DeriveID panics if i did not come from Load.
func (i Installation) DeriveID(prefix, seed string) string {
	if len(i.secret) == 0 {
		panic("installation: DeriveID called on an Installation that was not loaded")
	}
	mac := hmac.New(sha256.New, i.secret)
	mac.Write([]byte(prefix + ":" + seed))
	return prefix + "_" + strings.ToLower(base32.StdEncoding.EncodeToString(mac.Sum(nil))[:26])
}

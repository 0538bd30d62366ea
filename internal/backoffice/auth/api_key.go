package auth

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/audit"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

// Key is an API key, without its secret.
type Key struct {
	ID         string // key_…
	Merchant   string
	Hint       string // last four characters of the secret
	ReadOnly   bool
	CreatedAt  time.Time
	LastUsedAt *time.Time // updated at most once a minute
	RevokedAt  *time.Time
}

const keyColumns = `id, merchant, hint, read_only, created_at, last_used_at, revoked_at`

func (k Key) snapshot() audit.Fields {
	return audit.Fields{
		"merchant": k.Merchant, "ends_in": k.Hint, "read_only": k.ReadOnly, "revoked": k.RevokedAt != nil,
	}
}

var (
	merchantPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}$`)
	keyPattern      = regexp.MustCompile(`^shop_[a-z2-7]{26}$`)
)

// IsKey reports whether secret has the format that CreateKey generates.
func IsKey(secret string) bool { return keyPattern.MatchString(secret) }

// CheckMerchant returns an Invalid error unless name is a valid merchant name.
func CheckMerchant(name string) error {
	if !merchantPattern.MatchString(name) {
		return apperr.New(apperr.Invalid,
			"%q is not a valid merchant name. Use lowercase letters, digits and hyphens, as in acme-prints.", name)
	}
	return nil
}

// KeyParams are the parameters of [Store.CreateKey].
type KeyParams struct {
	Merchant string
	ReadOnly bool
}

// CreateKey generates an API key. Only a hash of the returned secret is stored.
func (s *Store) CreateKey(ctx context.Context, by Actor, reason string, p KeyParams) (secret string, k Key, err error) {
	if err := CheckMerchant(p.Merchant); err != nil {
		return "", Key{}, err
	}
	secret = "shop_" + randomText()
	err = s.inTx(ctx, func(tx pgx.Tx) error {
		inserted, err := insertKey(ctx, tx, secret, p)
		if err != nil {
			return err
		}
		k = inserted[0]
		_, err = by.Audit(ctx, tx, audit.Entry{
			Action: "key.add", Reason: reason, SubjectType: "key", SubjectID: k.ID, After: k.snapshot(),
		})
		return err
	})
	return secret, k, err
}

// AddKey stores an API key from the configuration. Adding it again has no effect, so a revoked key stays revoked.
func (s *Store) AddKey(ctx context.Context, secret, merchant string) error {
	_, err := insertKey(ctx, s.db, secret, KeyParams{Merchant: merchant})
	return err
}

// RevokeKey revokes an API key, or returns a NotFound error. Revoking it again has no effect.
func (s *Store) RevokeKey(ctx context.Context, by Actor, reason, id string) (k Key, err error) {
	err = s.inTx(ctx, func(tx pgx.Tx) error {
		keys, err := queryKeys(ctx, tx, `SELECT `+keyColumns+` FROM api_keys WHERE id = $1 FOR UPDATE`, id)
		if err != nil {
			return err
		}
		if len(keys) == 0 {
			return apperr.New(apperr.NotFound, "API key %s not found.", id)
		}
		if k = keys[0]; k.RevokedAt != nil {
			return nil
		}

		err = tx.QueryRow(ctx, `UPDATE api_keys SET revoked_at = now() WHERE id = $1 RETURNING revoked_at`, id).
			Scan(&k.RevokedAt)
		if err != nil {
			return fmt.Errorf("revoking API key %s: %w", id, err)
		}
		_, err = by.Audit(ctx, tx, audit.Entry{
			Action: "key.revoke", Reason: reason, SubjectType: "key", SubjectID: id,
			Before: keys[0].snapshot(), After: k.snapshot(),
		})
		return err
	})
	return k, err
}

// Keys returns a merchant's latest 1,000 keys, newest first. An empty merchant matches all.
func (s *Store) Keys(ctx context.Context, merchant string) ([]Key, error) {
	return s.KeysAfter(ctx, merchant, "", 1000)
}

// KeysAfter is Keys with pagination. after is the ID of the last key on the previous page, if any.
func (s *Store) KeysAfter(ctx context.Context, merchant, after string, limit int) ([]Key, error) {
	return queryKeys(ctx, s.db, `
		SELECT `+keyColumns+`
		FROM api_keys
		WHERE ($1 = '' OR merchant = $1)
			AND ($2 = '' OR (created_at, id) < (SELECT created_at, id FROM api_keys WHERE id = $2))
		ORDER BY created_at DESC, id DESC
		LIMIT $3`, merchant, after, limit)
}

// Credential identifies an authenticated API client.
type Credential struct {
	ID       string // Key.ID
	Merchant string
	ReadOnly bool
}

// CheckKey authenticates an API key and records its use. It returns an Unauthorized error for an invalid key.
func (s *Store) CheckKey(ctx context.Context, secret string) (c Credential, err error) {
	var recent bool
	err = s.db.QueryRow(ctx, `
		SELECT id, merchant, read_only, coalesce(last_used_at > clock_timestamp() - interval '1 minute', false)
		FROM api_keys
		WHERE key_hash = $1 AND revoked_at IS NULL`, hashToken(secret)).Scan(&c.ID, &c.Merchant, &c.ReadOnly, &recent)
	if errors.Is(err, pgx.ErrNoRows) {
		return c, apperr.New(apperr.Unauthorized, "The API key is not valid. Send it as Authorization: Bearer KEY.")
	}
	if err == nil && !recent {
		// inTx sets the isolation level, so that concurrent requests cannot cause a serialization failure.
		err = s.inTx(ctx, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, `UPDATE api_keys SET last_used_at = clock_timestamp() WHERE id = $1`, c.ID)
			return err
		})
	}
	if err != nil {
		return Credential{}, fmt.Errorf("checking an API key: %w", err)
	}
	return c, nil
}

// KeyChecker caches valid API keys for one second, which is how long a revocation can take to apply.
type KeyChecker struct {
	store *Store
	cache sync.Map // hash of the secret → cachedKey
}

type cachedKey struct {
	Credential
	expires time.Time
}

// NewKeyChecker returns a KeyChecker backed by store.
func NewKeyChecker(store *Store) *KeyChecker { return &KeyChecker{store: store} }

// CheckKey is [Store.CheckKey] with caching.
func (k *KeyChecker) CheckKey(ctx context.Context, secret string) (Credential, error) {
	hash, now := hashToken(secret), time.Now()
	value, _ := k.cache.Load(hash)
	if cached, ok := value.(cachedKey); ok && now.Before(cached.expires) {
		return cached.Credential, nil
	}
	c, err := k.store.CheckKey(ctx, secret)
	if err == nil {
		k.cache.Store(hash, cachedKey{c, now.Add(time.Second)})
	}
	return c, err
}

// insertKey returns the new key, or nothing if it already exists.
func insertKey(ctx context.Context, db postgres.DB, secret string, p KeyParams) ([]Key, error) {
	hint := ""
	if len(secret) >= 24 { // a hint would reveal too much of a short secret
		hint = secret[len(secret)-4:]
	}
	return queryKeys(ctx, db, `
		INSERT INTO api_keys (key_hash, merchant, hint, read_only)
		VALUES ($1, $2, $3, $4)
		ON CONFLICT DO NOTHING
		RETURNING `+keyColumns, hashToken(secret), p.Merchant, hint, p.ReadOnly)
}

func queryKeys(ctx context.Context, db postgres.DB, sql string, args ...any) ([]Key, error) {
	rows, _ := db.Query(ctx, sql, args...)
	keys, err := pgx.CollectRows(rows, pgx.RowToStructByName[Key])
	if err != nil {
		return nil, fmt.Errorf("querying API keys: %w", err)
	}
	return keys, nil
}

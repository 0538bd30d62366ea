package auth

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
)

// Credential is a program that showed a valid key.
type Credential struct {
	ID       string // names the key without giving it away
	Merchant string
	ReadOnly bool
}

// Key is an API key as lists show it: never the secret itself.
type Key struct {
	ID         string     `db:"id"`
	Merchant   string     `db:"merchant"`
	Hint       string     `db:"hint"` // the last characters of the secret, by which its owner knows it
	ReadOnly   bool       `db:"read_only"`
	CreatedAt  time.Time  `db:"created_at"`
	LastUsedAt *time.Time `db:"last_used_at"` // to the minute
	RevokedAt  *time.Time `db:"revoked_at"`
}

// merchantName is the form of a merchant's name.
var merchantName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}$`)

// keyForm is the form of the keys that are made here: 130 random bits.
var keyForm = regexp.MustCompile(`^shop_[a-z2-7]{26}$`)

// IsKey says whether a text has the form of a key that was made here.
func IsKey(text string) bool { return keyForm.MatchString(text) }

// hintOf is what lists show of a key: its last characters, when the rest still
// holds more than anybody can guess.
func hintOf(key string) string {
	if len(key) < 24 {
		return ""
	}
	return key[len(key)-4:]
}

// AddKey lets a program in. Adding the same key again changes nothing.
func (s *Store) AddKey(ctx context.Context, key, merchant string) error {
	_, err := insertKey(ctx, s.pool, key, merchant, false)
	return err
}

// CheckMerchant is an Invalid error when no merchant can have the name.
func CheckMerchant(name string) error {
	if !merchantName.MatchString(name) {
		return apperr.New(apperr.Invalid, "The merchant's name is %q; write it in lower-case letters, digits and hyphens, such as acme-prints.", name)
	}
	return nil
}

func mintKey(ctx context.Context, q Querier, merchant string, readOnly bool) (secret string, k Key, err error) {
	if err := CheckMerchant(merchant); err != nil {
		return "", Key{}, err
	}
	secret = "shop_" + strings.ToLower(rand.Text())
	k, err = insertKey(ctx, q, secret, merchant, readOnly)
	return secret, k, err
}

const keyColumns = `id, merchant, hint, read_only, created_at, last_used_at, revoked_at`

func insertKey(ctx context.Context, q Querier, key, merchant string, readOnly bool) (Key, error) {
	// The update changes nothing; it makes the row that is there come back.
	rows, _ := q.Query(ctx, `INSERT INTO api_keys (key_hash, merchant, hint, read_only) VALUES (@hash, @merchant, @hint, @read_only)
		ON CONFLICT (key_hash) DO UPDATE SET merchant = api_keys.merchant RETURNING `+keyColumns,
		pgx.NamedArgs{"hash": hash(key), "merchant": merchant, "hint": hintOf(key), "read_only": readOnly})
	k, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Key])
	if err != nil {
		return Key{}, fmt.Errorf("adding an API key: %w", err)
	}
	return k, nil
}

// Keys lists the newest thousand keys of a merchant, or of all when merchant is empty.
func (s *Store) Keys(ctx context.Context, merchant string) ([]Key, error) {
	return s.KeysAfter(ctx, merchant, "", 1000)
}

// KeysAfter lists keys as Keys does: those that come after the one with an id, or
// the first when it is empty.
func (s *Store) KeysAfter(ctx context.Context, merchant, after string, limit int) ([]Key, error) {
	rows, _ := s.pool.Query(ctx, `SELECT `+keyColumns+` FROM api_keys WHERE ($1 = '' OR merchant = $1)
		AND ($2 = '' OR (created_at, id) < (SELECT created_at, id FROM api_keys WHERE id = $2))
		ORDER BY created_at DESC, id DESC LIMIT $3`, merchant, after, limit)
	keys, err := pgx.CollectRows(rows, pgx.RowToStructByName[Key])
	if err != nil {
		return nil, fmt.Errorf("listing API keys: %w", err)
	}
	return keys, nil
}

// revokeKey ends a key by its id; from the commit on it opens nothing. Revoking it
// again changes nothing. The error is NotFound when there is no such key.
func revokeKey(ctx context.Context, q Querier, id string) (Key, error) {
	rows, _ := q.Query(ctx, `UPDATE api_keys SET revoked_at = coalesce(revoked_at, clock_timestamp()) WHERE id = $1 RETURNING `+keyColumns, id)
	k, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Key])
	if errors.Is(err, pgx.ErrNoRows) {
		return Key{}, apperr.New(apperr.NotFound, "There is no API key %s.", id)
	}
	if err != nil {
		return Key{}, fmt.Errorf("revoking the API key %s: %w", id, err)
	}
	return k, nil
}

// CheckKey says whose key it is and notes that it was used; an Unauthorized
// error when it is nobody's. The time of use is kept to the minute, so that a
// busy program does not write a row with every request.
func (s *Store) CheckKey(ctx context.Context, key string) (Credential, error) {
	var c Credential
	var noted bool
	err := s.pool.QueryRow(ctx, `SELECT id, merchant, read_only, coalesce(last_used_at >= clock_timestamp() - interval '1 minute', false)
		FROM api_keys WHERE key_hash = $1 AND revoked_at IS NULL`, hash(key)).Scan(&c.ID, &c.Merchant, &c.ReadOnly, &noted)
	if errors.Is(err, pgx.ErrNoRows) {
		return Credential{}, apperr.New(apperr.Unauthorized, "The API key is not valid. Send it as Authorization: Bearer KEY.")
	}
	if err != nil {
		return Credential{}, fmt.Errorf("checking an API key: %w", err)
	}
	if noted {
		return c, nil
	}
	// Of many requests at once one writes; the others find it written.
	if _, err := s.pool.Exec(ctx, `UPDATE api_keys SET last_used_at = clock_timestamp() WHERE id = $1
		AND (last_used_at IS NULL OR last_used_at < clock_timestamp() - interval '1 minute')`, c.ID); err != nil {
		return Credential{}, fmt.Errorf("noting the use of API key %s: %w", c.ID, err)
	}
	return c, nil
}

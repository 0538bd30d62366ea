package auth

import (
	"context"
	"sync"
	"time"
)

// remembered is how long a valid API key is taken for valid without asking the
// database: a busy program asks once for many requests. A key that is revoked
// opens nothing after this time.
const remembered = time.Second

// KeyChecker is CheckKey for a server that sees the same keys again and again.
type KeyChecker struct {
	store *Store
	mu    sync.Mutex
	valid map[string]validKey // by hash; only of keys that exist, so there are as many
}

type validKey struct {
	Credential
	until time.Time
}

// NewKeyChecker returns a checker that asks s.
func NewKeyChecker(s *Store) *KeyChecker { return &KeyChecker{store: s, valid: map[string]validKey{}} }

// CheckKey says whose key it is, as Store.CheckKey does.
func (k *KeyChecker) CheckKey(ctx context.Context, key string) (Credential, error) {
	name, now := hash(key), time.Now()
	k.mu.Lock()
	known := k.valid[name]
	k.mu.Unlock()
	if now.Before(known.until) {
		return known.Credential, nil
	}
	c, err := k.store.CheckKey(ctx, key)
	k.mu.Lock()
	defer k.mu.Unlock()
	if err != nil {
		delete(k.valid, name)
		return Credential{}, err
	}
	k.valid[name] = validKey{c, now.Add(remembered)}
	return c, nil
}

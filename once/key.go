package once

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"

	"once/internal/store"
)

// Key identifies an operation. It is a SHA-256 hash in 64 lowercase hex digits.
type Key string

// Call returns the idempotency key for the operation's named call: "<operation key>:<name>".
// Each call needs its own key, because providers scope keys by account rather than by endpoint.
func (k Key) Call(name string) string { return string(k) + ":" + name }

// ID is an operation's identity: what distinguishes it from others of its kind. It must come out the same for every
// duplicate, even after a database restore, so avoid sequence numbers and new random IDs.
//
// The values must be strings or integers. Format a time yourself, such as "2026-05", so that its zone and precision
// cannot change the key.
type ID map[string]any

// Key returns sha256(kind + ":" + canonical JSON of id), as defined by RFC 8785 but with integers kept exact.
// It returns an error if id is empty or has an unsupported value.
func (id ID) Key(kind string) (Key, error) {
	key, _, err := id.encode(kind)
	return key, err
}

func (id ID) encode(kind string) (Key, json.RawMessage, error) {
	identity, err := id.marshal()
	if err != nil {
		return "", nil, fmt.Errorf("deriving the key of a %q operation: %w", kind, err)
	}
	key, err := store.Key(kind, identity)
	return Key(key), identity, err
}

// marshal encodes the underlying values, so that adding a MarshalJSON method to a type cannot change a key.
func (id ID) marshal() ([]byte, error) {
	if len(id) == 0 {
		return nil, errors.New("the identity is empty")
	}
	storable := func(s string) bool { return utf8.ValidString(s) && !strings.ContainsRune(s, 0) }
	members := make(map[string]any, len(id))
	for name, value := range id {
		switch v := reflect.ValueOf(value); {
		case v.CanInt():
			members[name] = v.Int()
		case v.CanUint():
			members[name] = v.Uint()
		case v.Kind() != reflect.String:
			return nil, fmt.Errorf("the identity's %q is a %T; use a string or an integer", name, value)
		case !storable(v.String()):
			return nil, fmt.Errorf("the identity's %q contains NUL or invalid UTF-8; encode it as hex", name)
		default:
			members[name] = v.String()
		}
	}
	return json.Marshal(members)
}

type contextKey struct{}

// KeyFromContext returns the key of the operation that ctx belongs to, or "". Use it to label log records.
func KeyFromContext(ctx context.Context) Key {
	key, _ := ctx.Value(contextKey{}).(Key)
	return key
}

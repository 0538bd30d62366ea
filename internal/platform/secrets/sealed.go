// Package secrets keeps secrets that have to be read again, such as those that
// sign, unreadable to whoever reads the database alone.
package secrets

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
)

// KeySize is the length of a key in bytes.
const KeySize = 32

// mark begins whatever is sealed. No secret of ours begins like that.
const mark = "sealed.v1."

// ErrKey: a value was sealed with a key that is not in the box.
var ErrKey = errors.New("it was sealed with a key that SHOP_SECRETS_KEY does not hold; add that key after the first")

// Box seals with its first key and opens with all of them. A nil box seals
// nothing and opens only what was never sealed.
type Box struct{ keys []key }

type key struct {
	prefix []byte // mark and the name of the key, which is no secret
	aead   cipher.AEAD
}

// NewBox returns a box with keys of KeySize bytes; without any it is nil.
func NewBox(keys ...[]byte) (*Box, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	b := &Box{}
	for _, k := range keys {
		if len(k) != KeySize {
			return nil, fmt.Errorf("a key has %d bytes, not %d", len(k), KeySize)
		}
		block, err := aes.NewCipher(k)
		if err != nil {
			return nil, fmt.Errorf("taking a key: %w", err)
		}
		aead, err := cipher.NewGCMWithRandomNonce(block)
		if err != nil {
			return nil, fmt.Errorf("taking a key: %w", err)
		}
		name := sha256.Sum256(append([]byte("name of a key of the shop: "), k...))
		b.keys = append(b.keys, key{prefix: []byte(mark + hex.EncodeToString(name[:4]) + "."), aead: aead})
	}
	return b, nil
}

// Seal makes a secret unreadable; place says where it is kept, such as a column
// and the id of the row, so that it cannot be opened in another place. What
// comes out is printable.
func (b *Box) Seal(secret []byte, place string) []byte {
	if b == nil {
		return secret
	}
	k := b.keys[0]
	return base64.RawStdEncoding.AppendEncode(bytes.Clone(k.prefix), k.aead.Seal(nil, nil, secret, []byte(place)))
}

// Open returns a secret that was sealed in this place, or as it is when it was
// never sealed. ErrKey when no key of the box sealed it.
func (b *Box) Open(stored []byte, place string) ([]byte, error) {
	if !bytes.HasPrefix(stored, []byte(mark)) {
		return stored, nil
	}
	if b == nil {
		return nil, fmt.Errorf("opening %s: %w", place, ErrKey)
	}
	for _, k := range b.keys {
		rest, found := bytes.CutPrefix(stored, k.prefix)
		if !found {
			continue
		}
		raw, err := base64.RawStdEncoding.AppendDecode(nil, rest)
		if err == nil {
			raw, err = k.aead.Open(nil, nil, raw, []byte(place))
		}
		if err != nil {
			return nil, fmt.Errorf("opening %s: it was changed, or moved from another place: %w", place, err)
		}
		return raw, nil
	}
	return nil, fmt.Errorf("opening %s: %w", place, ErrKey)
}

// Stale says whether a stored value should be sealed anew: it is plain, or an
// older key sealed it. To a nil box whatever is sealed is stale, so that Open
// tells what is missing.
func (b *Box) Stale(stored []byte) bool {
	if b == nil {
		return bytes.HasPrefix(stored, []byte(mark))
	}
	return !bytes.HasPrefix(stored, b.keys[0].prefix)
}

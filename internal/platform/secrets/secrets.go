// Package secrets encrypts values stored in the database, such as signing secrets, with AES-256-GCM.
// It supports key rotation.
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

// sealedPrefix distinguishes ciphertext from plaintext. Generated secrets never start with it.
const sealedPrefix = "sealed.v1."

// ErrUnknownKey means that a value was encrypted with a key that the Box does not have.
var ErrUnknownKey = errors.New("encrypted with a key that is not in SHOP_SECRETS_KEY; append that key to the list")

// Box encrypts with its first key and decrypts with any of its keys. A nil Box disables encryption.
type Box struct{ keys []key }

type key struct {
	prefix []byte // sealedPrefix and the key's public ID
	aead   cipher.AEAD
}

// NewBox returns a Box for keys of KeySize bytes, or nil if there are no keys.
func NewBox(keys ...[]byte) (*Box, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	b := &Box{}
	for _, k := range keys {
		if len(k) != KeySize {
			return nil, fmt.Errorf("key is %d bytes, expected %d", len(k), KeySize)
		}
		block, err := aes.NewCipher(k)
		if err != nil {
			return nil, fmt.Errorf("creating cipher: %w", err)
		}
		aead, err := cipher.NewGCMWithRandomNonce(block)
		if err != nil {
			return nil, fmt.Errorf("creating cipher: %w", err)
		}
		id := sha256.Sum256(append([]byte("shop key ID: "), k...))
		b.keys = append(b.keys, key{prefix: []byte(sealedPrefix + hex.EncodeToString(id[:4]) + "."), aead: aead})
	}
	return b, nil
}

// Seal encrypts secret and returns printable ASCII. location, such as a column name and row ID, is authenticated
// as associated data, so ciphertext copied to another row does not decrypt.
func (b *Box) Seal(secret []byte, location string) []byte {
	if b == nil {
		return secret
	}
	k := b.keys[0]
	return base64.RawStdEncoding.AppendEncode(bytes.Clone(k.prefix), k.aead.Seal(nil, nil, secret, []byte(location)))
}

// Open decrypts a value sealed for location.
// It returns plaintext values unchanged, and ErrUnknownKey if no key matches.
func (b *Box) Open(stored []byte, location string) ([]byte, error) {
	if !bytes.HasPrefix(stored, []byte(sealedPrefix)) {
		return stored, nil
	}
	if b == nil {
		return nil, fmt.Errorf("opening %s: %w", location, ErrUnknownKey)
	}
	for _, k := range b.keys {
		rest, found := bytes.CutPrefix(stored, k.prefix)
		if !found {
			continue
		}
		raw, err := base64.RawStdEncoding.AppendDecode(nil, rest)
		if err == nil {
			raw, err = k.aead.Open(nil, nil, raw, []byte(location))
		}
		if err != nil {
			return nil, fmt.Errorf("opening %s: ciphertext was modified or moved: %w", location, err)
		}
		return raw, nil
	}
	return nil, fmt.Errorf("opening %s: %w", location, ErrUnknownKey)
}

// Stale reports whether stored needs re-encryption because it is plaintext or uses an old key.
// A nil Box reports all ciphertext as stale, so that the caller's Open reveals the missing key.
func (b *Box) Stale(stored []byte) bool {
	if b == nil {
		return bytes.HasPrefix(stored, []byte(sealedPrefix))
	}
	return !bytes.HasPrefix(stored, b.keys[0].prefix)
}

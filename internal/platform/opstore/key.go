package opstore

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	"github.com/go-json-experiment/json/jsontext"

	"once"
)

// DeriveKey returns the key of the operation with a kind and an identity in JSON, and the identity's canonical form.
// It computes what [once.ID.Key] does, for any JSON text.
func DeriveKey(kind string, identity []byte) (key once.Key, canonical []byte, err error) {
	if canonical, err = canonicalize(identity); err != nil {
		return "", nil, err
	}
	return once.Key(hash(append([]byte(kind+":"), canonical...))), canonical, nil
}

// Fingerprint returns the once.Operation.Fingerprint of parameters in JSON.
func Fingerprint(params []byte) (string, error) {
	canonical, err := canonicalize(params)
	if err != nil {
		return "", err
	}
	return hash(canonical), nil
}

// canonicalize returns the RFC 8785 form of a JSON text, except that integers keep all of their digits.
func canonicalize(raw []byte) ([]byte, error) {
	canonical := jsontext.Value(bytes.Clone(raw))
	if err := canonical.Canonicalize(jsontext.CanonicalizeRawInts(false)); err != nil {
		return nil, fmt.Errorf("reading JSON: %w", err)
	}
	return canonical, nil
}

func hash(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

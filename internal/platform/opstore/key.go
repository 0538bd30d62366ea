package opstore

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	"github.com/go-json-experiment/json/jsontext"

	"once"
)

// DeriveKey returns the key of the operation with a kind and an identity in JSON, and the identity's canonical form.
// It computes what [once.ID.Key] does, for any JSON text, such as a stored Operation.Identity. It returns an error if
// identity is not valid JSON.
func DeriveKey(kind string, identity []byte) (key once.Key, canonical []byte, err error) {
	if canonical, err = canonicalize(identity); err != nil {
		return "", nil, err
	}
	return once.Key(hash(append([]byte(kind+":"), canonical...))), canonical, nil
}

// Fingerprint returns the Operation.Fingerprint of parameters in JSON, or an error if they are not valid JSON.
func Fingerprint(params []byte) (string, error) {
	canonical, err := canonicalize(params)
	return hash(canonical), err
}

// canonicalize returns the RFC 8785 form of a JSON text. As in the library, integers keep all of their digits.
func canonicalize(text []byte) ([]byte, error) {
	value := jsontext.Value(bytes.Clone(text))
	if err := value.Canonicalize(jsontext.CanonicalizeRawInts(false)); err != nil {
		return nil, fmt.Errorf("reading JSON: %w", err)
	}
	return value, nil
}

func hash(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

package store

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"unicode"

	"github.com/go-json-experiment/json/jsontext"
)

// Canonical returns the RFC 8785 form of a JSON text, except that integers keep all of their digits. The standard
// rounds integers beyond 2^53, which would make distinct values equal.
func Canonical(raw []byte) ([]byte, error) {
	canonical := jsontext.Value(bytes.Clone(raw))
	if err := canonical.Canonicalize(jsontext.CanonicalizeRawInts(false)); err != nil {
		return nil, fmt.Errorf("reading JSON: %w", err)
	}
	return canonical, nil
}

// Key returns sha256(kind + ":" + canonical JSON of identity).
func Key(kind string, identity []byte) (string, error) {
	canonical, err := Canonical(identity)
	return hash(append([]byte(kind+":"), canonical...)), err
}

// Fingerprint returns the SHA-256 of the canonical form of params.
func Fingerprint(params []byte) (string, error) {
	canonical, err := Canonical(params)
	return hash(canonical), err
}

func hash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

var withoutNUL = strings.NewReplacer(`\\`, `\\`, `\u0000`, `\ufffd`)

// Marshal encodes v for a jsonb column. jsonb cannot store NUL, so NUL becomes U+FFFD, as invalid UTF-8 does.
func Marshal(v any) (json.RawMessage, error) {
	encoded, err := json.Marshal(v)
	return json.RawMessage(withoutNUL.Replace(strings.ToValidUTF8(string(encoded), "\uFFFD"))), err
}

// CleanText makes external text, such as a provider's error message, safe to store. It replaces control characters
// and invalid UTF-8, which PostgreSQL would reject on every retry, and truncates the text to 500 characters.
func CleanText(text string) string {
	const maxLength = 500
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text, "\uFFFD"))
	if runes := []rune(text); len(runes) > maxLength {
		return string(runes[:maxLength-1]) + "…"
	}
	return text
}

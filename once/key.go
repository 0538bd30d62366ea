package once

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/big"
	"strconv"
	"strings"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// Key identifies an operation. It is a SHA-256 hash in 64 lowercase hex digits.
type Key string

// CallKey is the idempotency key of one provider call. Only [Key.Call] creates one, so a client that requires a
// CallKey cannot be given a random key.
type CallKey struct{ value string }

// Call returns the idempotency key for the operation's named call, such as "create" or "confirm".
// Each call needs its own key, because providers scope keys by account rather than by endpoint.
func (k Key) Call(name string) CallKey { return CallKey{value: string(k) + ":" + name} }

// String returns the value to send to the provider: "<operation key>:<call name>".
func (c CallKey) String() string { return c.value }

// maxSafeInteger is the largest integer that a JSON number represents exactly (RFC 7493, section 2.2).
var maxSafeInteger = big.NewInt(1<<53 - 1)

// Derive returns sha256(kind + ":" + canonical JSON of identity), and that canonical JSON (RFC 8785).
// The identity is any value that encodes as JSON, or encoded JSON as a []byte.
//
// Derive rejects invalid UTF-8 and integers beyond 2^53-1, because either could give two identities the same key.
func Derive(kind string, identity any) (Key, []byte, error) {
	canonical, err := Canonical(identity)
	if err != nil {
		return "", nil, fmt.Errorf("deriving the key of a %q operation: %w", kind, err)
	}
	return Key(hash(append([]byte(kind+":"), canonical...))), canonical, nil
}

// Canonical returns the RFC 8785 form of a value or of JSON given as []byte.
func Canonical(value any) ([]byte, error) {
	raw, isJSON := value.([]byte)
	if !isJSON {
		encoded, err := jsonv2.Marshal(value, jsonv2.Deterministic(true))
		if err != nil {
			return nil, fmt.Errorf("encoding as JSON: %w", err)
		}
		raw = encoded
	}
	if err := checkNumbers(raw); err != nil {
		return nil, err
	}
	canonical := jsontext.Value(bytes.Clone(raw))
	if err := canonical.Canonicalize(); err != nil {
		return nil, fmt.Errorf("reading JSON: %w", err)
	}
	return canonical, nil
}

// checkNumbers rejects numbers that lose precision as a float64.
func checkNumbers(raw []byte) error {
	dec := jsontext.NewDecoder(bytes.NewReader(raw))
	for {
		token, err := dec.ReadToken()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("reading JSON: %w", err)
		}
		if token.Kind() != '0' {
			continue
		}
		if err := checkNumber(token.String()); err != nil {
			return fmt.Errorf("%w (at %q)", err, dec.StackPointer())
		}
	}
}

func checkNumber(literal string) error {
	if _, err := strconv.ParseFloat(literal, 64); err != nil {
		return fmt.Errorf("the number %s is too large for JSON; send it as a string", literal)
	}
	if strings.ContainsAny(literal, "eE") {
		return nil // exponent notation asks for a float
	}
	whole, fraction, _ := strings.Cut(literal, ".")
	if strings.Trim(fraction, "0") != "" {
		return nil
	}
	n, ok := new(big.Int).SetString(whole, 10)
	if ok && n.CmpAbs(maxSafeInteger) > 0 {
		return fmt.Errorf("the integer %s exceeds 2^53-1 and would lose precision; send it as a string", literal)
	}
	return nil
}

func hash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

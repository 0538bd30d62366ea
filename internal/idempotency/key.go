// Package idempotency does what an HTTP request with an Idempotency-Key asks for
// once, and answers every repeat with the very bytes of the first answer.
//
// It knows the contract of draft-ietf-httpapi-idempotency-key-header and
// nothing of the endpoints: a request is an operation (operations.RunKeyed) whose
// effect, answer and mark commit together.
package idempotency

import (
	"strings"

	"github.com/dunglas/httpsfv"

	"shop/internal/platform/apperr"
)

// Header names the key of a request (draft-ietf-httpapi-idempotency-key-header
// section 2.1).
const Header = "Idempotency-Key"

// maxKey is the longest key in bytes.
const maxKey = 255

// The types of the problems with a key, as docs/api.md lists them.
const (
	TypeKeyMissing   = "idempotency-key-missing"
	TypeKeyMalformed = "idempotency-key-malformed"
	TypeKeyInUse     = "idempotency-key-in-use"
	TypeKeyReused    = "idempotency-key-reused"
)

// ParseKey reads the values of the header. The draft writes a key as a string
// in quotes (RFC 8941 section 3.3.3); most programs send it bare, and both name
// the same key. The error is Malformed and says what a key looks like.
func ParseKey(values []string) (string, error) {
	if len(values) == 0 {
		return "", apperr.New(apperr.Malformed, "Send an Idempotency-Key header with this request, such as a random UUID; a repeat with the same key is answered and not done again. See /api#idempotency.").
			OfType(TypeKeyMissing)
	}
	malformed := func(what string) error {
		return apperr.New(apperr.Malformed, "The Idempotency-Key header %s. Send one of 1 to 255 printable ASCII characters, such as a random UUID. See /api#idempotency.", what).
			OfType(TypeKeyMalformed)
	}
	if len(values) > 1 {
		return "", malformed("comes more than once")
	}
	key := strings.Trim(values[0], " \t")
	if strings.HasPrefix(key, `"`) {
		item, err := httpsfv.UnmarshalItem([]string{key})
		text, isString := item.Value.(string)
		if err != nil || !isString || len(item.Params.Names()) > 0 {
			return "", malformed("begins with a quotation mark and is not one string in quotes")
		}
		key = text
	}
	switch {
	case key == "":
		return "", malformed("is empty")
	case len(key) > maxKey:
		return "", malformed("is longer than 255 bytes")
	case strings.IndexFunc(key, func(r rune) bool { return r < 0x20 || r > 0x7e }) >= 0:
		return "", malformed("holds characters that are not printable ASCII")
	}
	return key, nil
}

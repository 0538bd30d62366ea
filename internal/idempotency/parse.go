package idempotency

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/dunglas/httpsfv"
	"github.com/go-json-experiment/json/jsontext"

	"once"
	"shop/internal/platform/apperr"
)

// Header is the name of the request header that carries the key.
const Header = "Idempotency-Key"

// Values of apperr.Error.Type in this package's errors.
const (
	TypeKeyMissing   = "idempotency-key-missing"
	TypeKeyMalformed = "idempotency-key-malformed"
	TypeKeyInUse     = "idempotency-key-in-use"
	TypeKeyExpired   = "idempotency-key-expired"
	TypeKeyReused    = "idempotency-key-reused"
)

const (
	maxKeyLength = 255
	maxBodyDepth = 16
)

// ParseKey returns the key in the values of an Idempotency-Key header: 1 to 255 printable ASCII characters.
// The IETF draft quotes the key (RFC 8941, section 3.3.3) and most clients do not; both forms are the same key.
// Errors have the kind apperr.Malformed.
func ParseKey(values []string) (string, error) {
	invalid := func(errorType, problem string) (string, error) {
		return "", malformed("The Idempotency-Key header %s. Send one key of 1 to 255 printable ASCII characters, "+
			"such as a UUID, and reuse it when you retry.", problem).WithType(errorType)
	}
	switch {
	case len(values) == 0:
		return invalid(TypeKeyMissing, "is missing")
	case len(values) > 1:
		return invalid(TypeKeyMalformed, "appears more than once")
	}
	key := strings.Trim(values[0], " \t")
	if strings.HasPrefix(key, `"`) {
		item, err := httpsfv.UnmarshalItem([]string{key})
		text, isString := item.Value.(string)
		if err != nil || !isString || len(item.Params.Names()) > 0 {
			return invalid(TypeKeyMalformed, "is not a valid quoted string")
		}
		key = text
	}
	switch {
	case key == "":
		return invalid(TypeKeyMalformed, "is empty")
	case len(key) > maxKeyLength:
		return invalid(TypeKeyMalformed, "is longer than 255 bytes")
	case strings.ContainsFunc(key, func(r rune) bool { return r < ' ' || r > '~' }):
		return invalid(TypeKeyMalformed, "contains characters that are not printable ASCII")
	}
	return key, nil
}

// CanonicalBody validates a JSON request body and returns its RFC 8785 form, in which member order and whitespace
// do not matter. Errors have the kind apperr.Malformed.
func CanonicalBody(raw []byte) ([]byte, error) {
	if len(bytes.TrimSpace(raw)) == 0 {
		return nil, malformed("The body is empty. Send a JSON object.")
	}
	if !utf8.Valid(raw) {
		return nil, malformed("The body is not valid UTF-8.")
	}
	if err := checkTokens(raw); err != nil {
		return nil, err
	}
	canonical, err := once.Canonical(raw)
	switch {
	case errors.Is(err, jsontext.ErrDuplicateName):
		return nil, malformed("The body contains a duplicate field.").WithCause(err)
	case errors.As(err, new(*jsontext.SyntacticError)):
		return nil, malformed(`The body contains invalid Unicode, such as an unpaired surrogate (\ud800).`).
			WithCause(err)
	case err != nil:
		return nil, malformed("The body contains a number that is too large to represent exactly.").WithCause(err)
	}
	return canonical, nil
}

// checkTokens requires exactly one JSON value, of bounded depth and without NUL, which jsonb cannot store.
func checkTokens(raw []byte) error {
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.UseNumber()
	for depth, complete := 0, false; ; complete = depth == 0 {
		token, err := dec.Token()
		switch {
		case errors.Is(err, io.EOF) && depth == 0:
			return nil
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return malformed("The body ends in the middle of a JSON value. It may have been truncated.")
		case err != nil:
			return malformed("The body is not valid JSON.").WithCause(err)
		case complete:
			return malformed("The body contains more than one JSON value.")
		}
		switch token {
		case json.Delim('{'), json.Delim('['):
			depth++
		case json.Delim('}'), json.Delim(']'):
			depth--
		}
		if depth > maxBodyDepth {
			return malformed("The body is nested deeper than %d levels.", maxBodyDepth)
		}
		if text, _ := token.(string); strings.ContainsRune(text, 0) {
			return malformed(`The body contains a NUL character (\u0000), which cannot be stored.`)
		}
	}
}

func malformed(format string, args ...any) *apperr.Error {
	return apperr.New(apperr.Malformed, format, args...)
}

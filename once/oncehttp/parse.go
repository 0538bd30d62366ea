package oncehttp

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"once/internal/store"
)

// Header is the name of the request header that carries the key.
const Header = "Idempotency-Key"

const (
	maxKeyLength = 255
	maxBodyDepth = 16
)

var (
	quotedKey = regexp.MustCompile(`^"([^"\\]|\\["\\])*"$`)
	unescape  = strings.NewReplacer(`\"`, `"`, `\\`, `\`)
)

// ParseKey returns the key in the values of an Idempotency-Key header: 1 to 255 printable ASCII characters.
// The IETF draft quotes the key (RFC 8941, section 3.3.3) and most clients do not; both forms are the same key.
// An error is an [*Error] with CodeKeyMissing or CodeKeyMalformed.
func ParseKey(values []string) (string, error) {
	invalid := func(code, problem string) (string, error) {
		return "", &Error{Code: code, Message: "The Idempotency-Key header " + problem +
			". Send one key of 1 to 255 printable ASCII characters, such as a UUID, and reuse it when you retry."}
	}
	switch {
	case len(values) == 0:
		return invalid(CodeKeyMissing, "is missing")
	case len(values) > 1:
		return invalid(CodeKeyMalformed, "appears more than once")
	}
	key := strings.Trim(values[0], " \t")
	if strings.HasPrefix(key, `"`) {
		if !quotedKey.MatchString(key) {
			return invalid(CodeKeyMalformed, "is not a valid quoted string")
		}
		key = unescape.Replace(key[1 : len(key)-1])
	}
	switch {
	case key == "":
		return invalid(CodeKeyMalformed, "is empty")
	case len(key) > maxKeyLength:
		return invalid(CodeKeyMalformed, "is longer than 255 bytes")
	case strings.ContainsFunc(key, func(r rune) bool { return r < ' ' || r > '~' }):
		return invalid(CodeKeyMalformed, "contains characters that are not printable ASCII")
	}
	return key, nil
}

// CanonicalBody validates a JSON request body and returns its RFC 8785 form, in which member order and whitespace
// do not matter. Unlike in the RFC, integers keep all of their digits. An error is an [*Error] with CodeBodyMalformed.
func CanonicalBody(raw []byte) ([]byte, error) {
	if len(bytes.TrimSpace(raw)) == 0 {
		return nil, malformedBody(nil, "The body is empty. Send a JSON object.")
	}
	if !utf8.Valid(raw) {
		return nil, malformedBody(nil, "The body is not valid UTF-8.")
	}
	if err := checkTokens(raw); err != nil {
		return nil, err
	}
	canonical, err := store.Canonical(raw)
	switch {
	case errors.Is(err, jsontext.ErrDuplicateName):
		return nil, malformedBody(err, "The body contains a duplicate field.")
	case err != nil:
		return nil, malformedBody(err, `The body contains invalid Unicode, such as an unpaired surrogate (\ud800).`)
	}
	return canonical, nil
}

// checkTokens requires exactly one JSON value, with bounded depth and numbers, and without NUL, which jsonb rejects.
func checkTokens(raw []byte) error {
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.UseNumber()
	for depth, complete := 0, false; ; complete = depth == 0 {
		token, err := dec.Token()
		switch {
		case errors.Is(err, io.EOF) && depth == 0:
			return nil
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return malformedBody(nil, "The body ends in the middle of a JSON value. It may have been truncated.")
		case err != nil:
			return malformedBody(err, "The body is not valid JSON.")
		case complete:
			return malformedBody(nil, "The body contains more than one JSON value.")
		}
		switch token {
		case json.Delim('{'), json.Delim('['):
			depth++
		case json.Delim('}'), json.Delim(']'):
			depth--
		}
		if depth > maxBodyDepth {
			return malformedBody(nil, "The body is nested deeper than %d levels.", maxBodyDepth)
		}
		if number, ok := token.(json.Number); ok {
			if _, err := number.Float64(); err != nil { // the canonical form would be another number
				return malformedBody(err, "The body contains a number that is too large.")
			}
		}
		if text, _ := token.(string); strings.ContainsRune(text, 0) {
			return malformedBody(nil, `The body contains a NUL character (\u0000), which cannot be stored.`)
		}
	}
}

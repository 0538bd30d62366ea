package idempotency

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"shop/internal/operations"
	"shop/internal/platform/apperr"
)

// maxDepth is how deep arrays and objects may be nested; an order needs three.
const maxDepth = 16

// CanonicalBody returns a JSON body in the form in which two are compared
// (RFC 8785): the order of members and white space do not matter, numbers do.
// It refuses as Malformed what cannot be stored, shown or compared.
func CanonicalBody(raw []byte) ([]byte, error) {
	if len(bytes.TrimSpace(raw)) == 0 {
		return nil, apperr.New(apperr.Malformed, "The body is empty; send the JSON that this address takes.")
	}
	if err := checkText(raw); err != nil {
		return nil, err
	}
	canonical, err := operations.Canonical(raw)
	switch {
	case errors.Is(err, jsontext.ErrDuplicateName):
		return nil, apperr.New(apperr.Malformed, "The body names a member twice.").Because(err)
	case errors.As(err, new(*jsontext.SyntacticError)):
		return nil, apperr.New(apperr.Malformed, "The body holds text that is not Unicode, such as half of a surrogate pair (\\ud800).").Because(err)
	case err != nil:
		return nil, apperr.New(apperr.Malformed, "The body holds a number that JSON cannot carry exactly.").Because(err)
	}
	return canonical, nil
}

// checkText refuses what cannot be stored or shown: bytes that are no UTF-8,
// the character NUL, which JSON can carry and PostgreSQL cannot, and nesting
// that grows out of all proportion when somebody looks at it.
func checkText(raw []byte) error {
	if !utf8.Valid(raw) {
		return apperr.New(apperr.Malformed, "The body is not valid UTF-8.")
	}
	dec, depth, whole := json.NewDecoder(bytes.NewReader(raw)), 0, false
	dec.UseNumber() // how large a number may be is decided later
	for {
		token, err := dec.Token()
		if errors.Is(err, io.EOF) && depth == 0 {
			return nil
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return apperr.New(apperr.Malformed, "The body ends before its JSON does; it may have been cut off on the way.").Because(err)
		}
		if err != nil {
			return apperr.New(apperr.Malformed, "The body is not JSON.").Because(err)
		}
		if whole {
			return apperr.New(apperr.Malformed, "The body goes on after its JSON has ended; send one request at a time.")
		}
		switch t := token.(type) {
		case string:
			if strings.ContainsRune(t, 0) {
				return apperr.New(apperr.Malformed, "The body contains the character NUL (\\u0000), which cannot be stored.")
			}
		case json.Delim:
			if depth++; t == '}' || t == ']' {
				depth -= 2
			}
			if depth > maxDepth {
				return apperr.New(apperr.Malformed, "The body is nested deeper than %d levels.", maxDepth)
			}
		}
		whole = depth == 0
	}
}

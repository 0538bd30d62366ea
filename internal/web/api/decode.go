package api

import (
	"bytes"
	"errors"
	"reflect"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"shop/internal/platform/apperr"
)

// decode reads a body into a request. Members are matched by their exact names:
// the canonical form by which two bodies are compared knows no others, so that a
// reader who took Amount for amount would see one member where there are two. A
// wrong value is named by its member.
func decode(raw []byte, into any) error {
	if !bytes.HasPrefix(bytes.TrimSpace(raw), []byte("{")) {
		return apperr.New(apperr.Malformed, "The body is not a JSON object; send one like {\"amount\": 1250}.")
	}
	err := json.Unmarshal(raw, into, json.RejectUnknownMembers(true))
	if err == nil {
		return nil
	}
	if refused, ok := errors.AsType[*apperr.Error](err); ok {
		return refused // a value that knows itself what is wrong with it
	}
	wrong, ok := errors.AsType[*json.SemanticError](err)
	switch {
	case !ok:
		return apperr.New(apperr.Malformed, "The body is not the JSON that this address takes.").Because(err)
	case errors.Is(err, json.ErrUnknownName):
		return apperr.InvalidFields(apperr.Field{Name: fieldName(wrong.JSONPointer), Problem: "There is no such member; it may be misspelt."})
	}
	return apperr.InvalidFields(apperr.Field{Name: fieldName(wrong.JSONPointer), Problem: "Give " + expected(wrong.GoType) + "."})
}

// fieldName writes /lines/0/quantity as every other problem does: lines[0].quantity.
func fieldName(at jsontext.Pointer) string {
	var b strings.Builder
	for token := range at.Tokens() {
		if _, err := strconv.Atoi(token); err == nil {
			b.WriteString("[" + token + "]")
			continue
		}
		if b.Len() > 0 {
			b.WriteByte('.')
		}
		b.WriteString(token)
	}
	return b.String()
}

// expected says what a member takes.
func expected(t reflect.Type) string {
	if t == nil {
		return "another value"
	}
	switch t.Kind() {
	case reflect.String:
		return "a text"
	case reflect.Bool:
		return "true or false"
	case reflect.Int, reflect.Int32, reflect.Int64:
		return "a whole number"
	case reflect.Slice, reflect.Array:
		return "a list"
	case reflect.Struct, reflect.Map:
		return "an object"
	}
	return "another value"
}

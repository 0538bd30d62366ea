package api

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/gin-gonic/gin"
	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"shop/internal/platform/apperr"
)

const contentType = "application/json; charset=utf-8"

var typeNames = map[reflect.Kind]string{
	reflect.String: "a string", reflect.Int: "an integer", reflect.Slice: "an array", reflect.Struct: "an object",
}

// decode strictly decodes a canonical request body. Names are case-sensitive, as they are when bodies are compared.
func decode(body []byte, into any) error {
	if !bytes.HasPrefix(body, []byte("{")) {
		return apperr.New(apperr.Malformed, `The body must be a JSON object, such as {"amount": 1250}.`)
	}
	err := jsonv2.Unmarshal(body, into, jsonv2.RejectUnknownMembers(true))
	if invalid, ok := errors.AsType[*apperr.Error](err); ok {
		return invalid
	}
	mismatch, ok := errors.AsType[*jsonv2.SemanticError](err)
	switch {
	case !ok:
		return err
	case errors.Is(err, jsonv2.ErrUnknownName) || mismatch.GoType == nil:
		return apperr.InvalidField(fieldName(mismatch.JSONPointer), "Unknown field.")
	}
	expected := cmp.Or(typeNames[mismatch.GoType.Kind()], "of a different type")
	return apperr.InvalidField(fieldName(mismatch.JSONPointer), "Must be %s.", expected)
}

// fieldName converts /lines/0/quantity to lines[0].quantity.
func fieldName(pointer jsontext.Pointer) (name string) {
	for token := range pointer.Tokens() {
		if _, err := strconv.Atoi(token); err == nil {
			name += "[" + token + "]"
		} else {
			name += "." + token
		}
	}
	return strings.TrimPrefix(name, ".")
}

// amount is a requested amount in minor units. Omitting it means the full amount, so an explicit 0 or null is
// rejected: a client's arithmetic error must not refund or capture everything.
type amount int64

// UnmarshalJSON accepts integers from 1 to 2^53-1.
func (a *amount) UnmarshalJSON(text []byte) error {
	n, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil || n < 1 || n > 1<<53-1 {
		return apperr.InvalidField("amount", "Must be a positive integer in minor units. Omit it for the full amount.")
	}
	*a = amount(n)
	return nil
}

// respond sends value as the response to a GET.
func respond(c *gin.Context, value any) error {
	body, err := json.Marshal(value)
	if err == nil {
		respondRaw(c, body)
	}
	return err
}

// respondRaw sends JSON with an ETag, or 304 if the client already has it (RFC 9110, section 13.1.2).
func respondRaw(c *gin.Context, body []byte) {
	c.Header("ETag", etag(body))
	c.Header("Cache-Control", "private, no-cache")
	if notModified(c, body) {
		c.AbortWithStatus(http.StatusNotModified)
		return
	}
	c.Data(http.StatusOK, contentType, body)
}

func etag(body []byte) string { return fmt.Sprintf(`"%.12x"`, sha256.Sum256(body)) }

func notModified(c *gin.Context, body []byte) bool {
	current := etag(body)
	for value := range strings.SplitSeq(c.GetHeader("If-None-Match"), ",") {
		if value = strings.TrimPrefix(strings.TrimSpace(value), "W/"); value == current || value == "*" {
			return true
		}
	}
	return false
}

// page is one page of a list.
type page struct {
	Data    any    `json:"data"`
	HasMore bool   `json:"has_more"`
	Next    string `json:"next,omitempty"` // URL of the next page
}

func pageSize(c *gin.Context) (int, error) {
	n, err := strconv.Atoi(c.DefaultQuery("limit", "20"))
	if err != nil || n < 1 || n > 100 {
		return 0, apperr.InvalidField("limit", "Must be an integer from 1 to 100.")
	}
	return n, nil
}

func nextPageURL(c *gin.Context, after string) string {
	query := c.Request.URL.Query()
	query.Del("wait")
	query.Set("after", after)
	return c.Request.URL.Path + "?" + query.Encode()
}

// mapSlice converts each item. The result is not nil, so it encodes as a JSON array.
func mapSlice[T, U any](items []T, convert func(T) U) []U {
	converted := make([]U, len(items))
	for i, item := range items {
		converted[i] = convert(item)
	}
	return converted
}

func inUTC(t *time.Time) *time.Time {
	if t == nil {
		return nil
	}
	return new(t.UTC())
}

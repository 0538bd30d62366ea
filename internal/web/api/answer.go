package api

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"shop/internal/platform/apperr"
)

// page is a part of a list. Next is the address of the following part; it is
// absent on the last one.
type page[T any] struct {
	Data    []T    `json:"data"`
	HasMore bool   `json:"has_more"`
	Next    string `json:"next,omitempty"`
}

// encode renders a body.
func encode(what any) (string, error) {
	raw, err := json.Marshal(what)
	if err != nil {
		return "", fmt.Errorf("encoding an answer: %w", err)
	}
	return string(raw), nil
}

// respond answers a GET. The body names itself by an ETag, and a caller that
// has it already gets 304 and no body (RFC 9110 section 13.1.2).
func respond(c *gin.Context, what any) error {
	body, err := encode(what)
	if err != nil {
		return err
	}
	respondText(c, contentType, body)
	return nil
}

func respondText(c *gin.Context, mediaType, body string) {
	etag := entityTag(body)
	c.Header("ETag", etag)
	c.Header("Cache-Control", "private, no-cache") // keep it, and ask each time whether it still holds
	if knows(c, etag) {
		c.Status(http.StatusNotModified)
		c.Writer.WriteHeaderNow()
		return
	}
	c.Data(http.StatusOK, mediaType, []byte(body))
}

// entityTag names a body by what it says.
func entityTag(body string) string {
	sum := sha256.Sum256([]byte(body))
	return `"` + hex.EncodeToString(sum[:12]) + `"`
}

// knows says whether the caller has the body with the given tag already.
func knows(c *gin.Context, etag string) bool {
	for value := range strings.SplitSeq(c.GetHeader("If-None-Match"), ",") {
		if value = strings.TrimPrefix(strings.TrimSpace(value), "W/"); value == etag || value == "*" {
			return true
		}
	}
	return false
}

// pageSize reads how many things a page shall hold, from 1 to 100.
func pageSize(c *gin.Context) (int, error) {
	text, ok := c.GetQuery("limit")
	if !ok {
		return 20, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > 100 {
		return 0, apperr.InvalidFields(apperr.Field{Name: "limit", Problem: "Give a whole number from 1 to 100."})
	}
	return n, nil
}

// nextPage is the address of this list after the thing with the given cursor.
func nextPage(c *gin.Context, after string) string {
	query := url.Values{}
	for name, values := range c.Request.URL.Query() {
		query[name] = values
	}
	query.Del("wait")
	query.Set("after", after)
	return c.Request.URL.Path + "?" + query.Encode()
}

package httpx

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/gin-gonic/gin"

	"shop/internal/platform/apperr"
)

// LimitBody buffers the request body and rejects one larger than limit bytes. Install it before authentication:
// otherwise a client could delay its body and act after its credentials were revoked.
func (k *Kit) LimitBody(limit int64) gin.HandlerFunc {
	return k.Middleware(func(c *gin.Context) error {
		if c.Request.ContentLength == 0 {
			return nil
		}
		if c.Request.ContentLength > limit {
			c.Header("Connection", "close") // the body is left unread
			return tooLarge(limit)
		}
		c.Request.Body = http.MaxBytesReader(c.Writer, c.Request.Body, limit)
		body, err := Body(c)
		if err == nil {
			c.Request.Body = io.NopCloser(bytes.NewReader(body))
		}
		return err
	})
}

// Body reads the request body. It reports a body that is too large, late or truncated as a client error.
func Body(c *gin.Context) ([]byte, error) {
	body, err := io.ReadAll(c.Request.Body)
	switch maxBytes, ok := errors.AsType[*http.MaxBytesError](err); {
	case ok:
		return nil, tooLarge(maxBytes.Limit)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, apperr.New(apperr.RequestTimeout, "The request body timed out. Retry the request.").WithCause(err)
	case err != nil:
		return nil, apperr.New(apperr.Malformed, "The request body is incomplete. Nothing was changed.").WithCause(err)
	}
	return body, nil
}

func tooLarge(limit int64) error {
	return apperr.New(apperr.TooLarge, "The request is larger than the %d KiB limit. Nothing was changed.", limit/1024)
}

// Form parses a form body. It rejects invalid UTF-8 and NUL bytes, which PostgreSQL cannot store.
func Form(c *gin.Context) (url.Values, error) {
	if err := c.Request.ParseForm(); err != nil {
		return nil, apperr.New(apperr.Malformed, "The form could not be read. Nothing was changed.").WithCause(err)
	}
	if !allText(c.Request.PostForm) {
		return nil, apperr.New(apperr.Malformed, "The form contains text that is not valid UTF-8. Nothing was changed.")
	}
	return c.Request.PostForm, nil
}

// ValidateURL rejects invalid UTF-8 and NUL bytes in the path and the query.
func (k *Kit) ValidateURL(c *gin.Context) {
	path := c.Request.URL.Path
	query, err := url.ParseQuery(c.Request.URL.RawQuery)
	switch {
	case !isText(path):
		k.NotFound(c)
	case !allText(query):
		k.Error(c, apperr.New(apperr.Malformed, "The URL contains text that is not valid UTF-8."))
	case err != nil && hasPrefix(path, "/admin", "/api/"):
		// Dropping a malformed filter would match everything. The storefront has no filters, and must tolerate
		// tracking parameters.
		k.Error(c, apperr.New(apperr.Malformed, "The query string could not be read. Write %% as %%25 and ; as %%3B."))
	}
}

func isText(s string) bool { return utf8.ValidString(s) && !strings.ContainsRune(s, 0) }

func allText(fields url.Values) bool {
	for name, values := range fields {
		if !isText(name) || !isText(strings.Join(values, " ")) {
			return false
		}
	}
	return true
}

type (
	headKey     struct{}
	stoppingKey struct{}
)

// WithHead marks a HEAD request that is being served by a GET handler.
func WithHead(ctx context.Context) context.Context { return context.WithValue(ctx, headKey{}, true) }

// IsHead reports whether the request was a HEAD. Link previews send these, so they must not consume one-time links.
func IsHead(ctx context.Context) bool { return ctx.Value(headKey{}) != nil }

// WithStopping attaches a channel that the server closes when it starts to shut down.
func WithStopping(ctx context.Context, stopping <-chan struct{}) context.Context {
	return context.WithValue(ctx, stoppingKey{}, stopping)
}

// Stopping returns the channel set by WithStopping, or nil. Streams and long polls should end when it closes.
func Stopping(ctx context.Context) <-chan struct{} {
	stopping, _ := ctx.Value(stoppingKey{}).(<-chan struct{})
	return stopping
}

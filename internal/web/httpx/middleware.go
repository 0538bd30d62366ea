package httpx

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/outbox"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
	"shop/internal/platform/telemetry"
)

const requestIDKey = "request_id"

// RequestID returns the ID set by AssignRequestID.
func RequestID(c *gin.Context) string { return c.GetString(requestIDKey) }

// AssignRequestID generates an ID for the response, logs and outbox messages. It ignores any ID sent by the client.
func AssignRequestID(c *gin.Context) {
	id := "req_" + strings.ToLower(rand.Text())
	c.Set(requestIDKey, id)
	c.Header("Request-Id", id)
	ctx := telemetry.WithLogAttr(c.Request.Context(), requestIDKey, id)
	c.Request = c.Request.WithContext(outbox.WithRequestID(ctx, id))
}

// LimitDatabaseWaits turns a wait of more than ten seconds for a connection or a statement into a 503. It does not
// limit the request as a whole, so streams, long polls and exports can last longer.
func LimitDatabaseWaits(c *gin.Context) {
	c.Request = c.Request.WithContext(postgres.WithWaitLimit(c.Request.Context(), 10*time.Second))
}

// Recover turns a panic into a 500 response.
func (k *Kit) Recover(c *gin.Context) {
	defer func() {
		if r := recover(); r == http.ErrAbortHandler {
			panic(r) // net/http closes the connection, which tells the client that the response is incomplete
		} else if r != nil {
			k.Error(c, fmt.Errorf("panic: %v", r))
		}
	}()
	c.Next()
}

// SameOrigin protects against cross-site request forgery. See http.CrossOriginProtection.
func (k *Kit) SameOrigin(csrf *http.CrossOriginProtection) gin.HandlerFunc {
	return func(c *gin.Context) {
		if err := csrf.Check(c.Request); err != nil {
			rejected := apperr.New(apperr.Forbidden, "This form came from another site and was rejected.")
			k.pageError(c, rejected.WithCause(err))
		}
	}
}

// SecurityHeaders sets the Content-Security-Policy and related headers, including HSTS if secure is set.
func SecurityHeaders(csp string, secure bool) gin.HandlerFunc {
	return func(c *gin.Context) {
		if secure {
			c.Header("Strict-Transport-Security", "max-age=31536000")
		}
		c.Header("Content-Security-Policy", csp)
		c.Header("X-Content-Type-Options", "nosniff")
		c.Header("Referrer-Policy", "strict-origin-when-cross-origin")
		c.Header("Permissions-Policy", "camera=(), microphone=(), geolocation=()")
		c.Header("Cross-Origin-Opener-Policy", "same-origin")
	}
}

package httpx

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5/pgconn"

	"shop/internal/platform/apperr"
	"shop/templates"
)

// statusOf is the one switch from kinds of error to statuses.
func statusOf(err error) int {
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return http.StatusRequestEntityTooLarge
	}
	// Canceled: this server stops, or nobody waits for the answer any more.
	if databaseAway(err) || errors.Is(err, context.Canceled) {
		return http.StatusServiceUnavailable
	}
	switch apperr.KindOf(err) {
	case apperr.Invalid:
		return http.StatusUnprocessableEntity
	case apperr.Malformed:
		return http.StatusBadRequest
	case apperr.NotFound:
		return http.StatusNotFound
	case apperr.Unauthorized:
		return http.StatusUnauthorized
	case apperr.Forbidden:
		return http.StatusForbidden
	case apperr.Conflict, apperr.InFlight:
		return http.StatusConflict
	case apperr.TooLarge:
		return http.StatusRequestEntityTooLarge
	case apperr.MethodNotAllowed:
		return http.StatusMethodNotAllowed
	case apperr.Unavailable:
		return http.StatusServiceUnavailable
	case apperr.TooMany:
		return http.StatusTooManyRequests
	case apperr.TooSlow:
		return http.StatusRequestTimeout
	}
	return http.StatusInternalServerError
}

// databaseAway says whether the database could not be reached or went away in the
// middle of a request, for a moment as a rule: it starts, stops, fails over or has
// no place for another connection.
func databaseAway(err error) bool {
	if errors.As(err, new(*pgconn.ConnectError)) {
		return true
	}
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok {
		// admin_shutdown, crash_shutdown, cannot_connect_now, too_many_connections, connection exceptions
		return slices.Contains([]string{"57P01", "57P02", "57P03", "53300"}, refused.Code) || strings.HasPrefix(refused.Code, "08")
	}
	if errors.As(err, new(*apperr.Error)) {
		return false // a connection of the caller's may have been lost as well
	}
	return errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, new(*net.OpError)) || pgconn.SafeToRetry(err)
}

// messageOf is what a person may read of an error. Faults of ours are not
// explained to strangers; the log has them under the request id.
func messageOf(err error, status int) string {
	if e, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return tooLarge(e.Limit)
	}
	if e, ok := errors.AsType[*apperr.Error](err); ok && status < 500 {
		return e.Message
	}
	return ""
}

func tooLarge(limit int64) string {
	return fmt.Sprintf("The request is larger than the %d KiB that are read here. Nothing was changed.", limit/1024)
}

func (k *Kit) logError(c *gin.Context, err error, status int) {
	if status < 500 || errors.Is(err, context.Canceled) {
		return
	}
	k.log.ErrorContext(c.Request.Context(), "answering a request", "method", c.Request.Method, "path", loggedPath(c),
		"request_id", RequestID(c), "error", err)
}

// Error answers with a page, or as programs read it where they call, for middleware
// that serves both.
func (k *Kit) Error(c *gin.Context, err error) {
	if strings.HasPrefix(c.Request.URL.Path, "/admin/jobs/api/") {
		k.TextError(c, err)
		return
	}
	for _, prefix := range []string{"/api/", "/admin/api/", "/webhooks/"} {
		if strings.HasPrefix(c.Request.URL.Path, prefix) {
			k.ProblemError(c, err)
			return
		}
	}
	k.PageError(c, err)
}

// TextError answers with a sentence. River's page of jobs shows what it gets as it
// is, unless that is application/json, which a problem is not.
func (k *Kit) TextError(c *gin.Context, err error) {
	status := statusOf(err)
	k.logError(c, err, status)
	c.Header("Cache-Control", "no-store")
	c.Abort()
	c.String(status, "%s", cmp.Or(messageOf(err, status), http.StatusText(status)))
}

// PageError answers with the page of an error.
func (k *Kit) PageError(c *gin.Context, err error) {
	status := statusOf(err)
	k.logError(c, err, status)
	if status == http.StatusServiceUnavailable {
		c.Header("Retry-After", "1")
	}
	view := templates.ErrorView{Shell: templates.Shell{Demo: k.demo}, Status: status, Text: messageOf(err, status),
		RequestID: RequestID(c)}
	if e, ok := errors.AsType[*apperr.Error](err); ok && len(e.Fields) > 0 && status < 500 {
		view.Text = e.Fields[0].Problem
	}
	if renderErr := Render(c, status, errorPage(c, view)); renderErr != nil {
		k.log.ErrorContext(c.Request.Context(), "rendering an error page", "error", renderErr)
		c.String(status, "%s", http.StatusText(status))
	}
	c.Abort()
}

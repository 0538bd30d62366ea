package httpx

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gin-gonic/gin"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"shop/internal/platform/telemetry"
)

var requestTimer = telemetry.NewTimer("http_request_duration", "HTTP requests, except assets, probes and streams.")

// Observe logs, traces and measures requests, except those for assets. Event streams are only logged.
// Unlike otelgin, it records no path or client address: an order's URL grants access to the order.
func Observe(log *slog.Logger) gin.HandlerFunc {
	return func(c *gin.Context) {
		start := time.Now()
		method, route := routeOf(c)
		client := c.Request.Context()
		switch {
		case strings.HasPrefix(route, "/assets/"):
			return
		case strings.HasSuffix(route, "/events") && !strings.HasPrefix(route, "/api/"):
			c.Next()
		default:
			traceRequest(client, c, method, route)
			requestTimer.Since(c.Request.Context(), start,
				"method", method, "route", route, "status", strconv.Itoa(statusOf(client, c)))
		}
		log.InfoContext(c.Request.Context(), "request", "method", method, "route", route,
			"status", statusOf(client, c), "duration_ms", time.Since(start).Milliseconds())
	}
}

// traceRequest runs the handlers in a new trace. A client's traceparent becomes a link rather than the parent, so
// that clients cannot control sampling or add spans to another trace.
func traceRequest(client context.Context, c *gin.Context, method, route string) {
	ctx, span := telemetry.Tracer.Start(client, method+" "+route,
		trace.WithSpanKind(trace.SpanKindServer),
		trace.WithLinks(trace.Link{SpanContext: telemetry.Parse(c.GetHeader("Traceparent"))}),
		trace.WithAttributes(attribute.String("http.request.method", method), attribute.String("http.route", route),
			attribute.String(requestIDKey, RequestID(c))))
	defer span.End()

	c.Request = c.Request.WithContext(ctx)
	c.Next()

	status := statusOf(client, c)
	span.SetAttributes(attribute.Int("http.response.status_code", status))
	if status >= http.StatusInternalServerError {
		span.SetStatus(codes.Error, "")
	}
}

// statusClientClosed is nginx's status for a request whose client left before the response.
const statusClientClosed = 499

// statusOf returns the status to record. A disconnect cancels the client's context, which fails the handler in
// whatever it was doing. That is no server error, and anyone can cause it.
func statusOf(client context.Context, c *gin.Context) int {
	if c.Writer.Status() >= http.StatusInternalServerError && errors.Is(client.Err(), context.Canceled) {
		return statusClientClosed
	}
	return c.Writer.Status()
}

// routeOf describes a request with values from a fixed set, such as "GET" and "/orders/:id".
func routeOf(c *gin.Context) (method, route string) {
	method = c.Request.Method
	if !slices.Contains([]string{"GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"}, method) {
		method = "_OTHER"
	}
	return method, cmp.Or(c.FullPath(), "unmatched")
}

package httpx

import (
	"cmp"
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

// Observe logs, traces and measures requests, except those for assets and health checks. Event streams are only
// logged. Unlike otelgin, it records no path or client address: an order's URL grants access to the order.
func Observe(log *slog.Logger) gin.HandlerFunc {
	return func(c *gin.Context) {
		start := time.Now()
		method, route := routeOf(c)
		switch {
		case strings.HasPrefix(route, "/assets/") || route == "/healthz" || route == "/readyz":
			return
		case strings.HasSuffix(route, "/events") && !strings.HasPrefix(route, "/api/"):
			c.Next()
		default:
			traceRequest(c, method, route)
			requestTimer.Since(c.Request.Context(), start,
				"method", method, "route", route, "status", strconv.Itoa(c.Writer.Status()))
		}
		log.InfoContext(c.Request.Context(), "request", "method", method, "route", route,
			"status", c.Writer.Status(), "duration_ms", time.Since(start).Milliseconds())
	}
}

// traceRequest runs the handlers in a new trace. A client's traceparent becomes a link rather than the parent, so
// that clients cannot control sampling or add spans to another trace.
func traceRequest(c *gin.Context, method, route string) {
	ctx, span := telemetry.Tracer.Start(c.Request.Context(), method+" "+route,
		trace.WithSpanKind(trace.SpanKindServer),
		trace.WithLinks(trace.Link{SpanContext: telemetry.Parse(c.GetHeader("Traceparent"))}),
		trace.WithAttributes(attribute.String("http.request.method", method), attribute.String("http.route", route),
			attribute.String(requestIDKey, RequestID(c))))
	defer span.End()

	c.Request = c.Request.WithContext(ctx)
	c.Next()

	span.SetAttributes(attribute.Int("http.response.status_code", c.Writer.Status()))
	if c.Writer.Status() >= http.StatusInternalServerError {
		span.SetStatus(codes.Error, "")
	}
}

// routeOf describes a request with values from a fixed set, such as "GET" and "/orders/:id".
func routeOf(c *gin.Context) (method, route string) {
	method = c.Request.Method
	if !slices.Contains([]string{"GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"}, method) {
		method = "_OTHER"
	}
	return method, cmp.Or(c.FullPath(), "unmatched")
}

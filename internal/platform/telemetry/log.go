package telemetry

import (
	"context"
	"io"
	"log/slog"
	"regexp"
	"slices"

	"go.opentelemetry.io/otel/trace"

	"once"
)

// NewLogger returns a logger that writes JSON, or key=value pairs if format is "text". It adds the context's trace
// ID and [WithLogAttr] attributes to each record, and masks sensitive values that errors tend to quote.
func NewLogger(w io.Writer, format string, level slog.Level) *slog.Logger {
	opts := &slog.HandlerOptions{Level: level, ReplaceAttr: redact}
	if format == "text" {
		return slog.New(contextHandler{slog.NewTextHandler(w, opts)})
	}
	return slog.New(contextHandler{slog.NewJSONHandler(w, opts)})
}

type logAttrsKey struct{}

// WithLogAttr returns a context whose log records carry an attribute, unless they set it themselves.
func WithLogAttr(ctx context.Context, key, value string) context.Context {
	attrs, _ := ctx.Value(logAttrsKey{}).([]slog.Attr)
	return context.WithValue(ctx, logAttrsKey{}, slices.Concat([]slog.Attr{slog.String(key, value)}, attrs))
}

type contextHandler struct{ slog.Handler }

func (h contextHandler) Handle(ctx context.Context, r slog.Record) error {
	r = r.Clone()
	attrs, _ := ctx.Value(logAttrsKey{}).([]slog.Attr)
	for _, attr := range attrs {
		if !hasAttr(r, attr.Key) {
			r.AddAttrs(attr)
		}
	}
	if key := once.KeyFromContext(ctx); key != "" && !hasAttr(r, "op_key") {
		r.Add("op_key", string(key))
	}
	if span := trace.SpanContextFromContext(ctx); span.IsValid() {
		r.Add("trace_id", span.TraceID().String(), "span_id", span.SpanID().String())
	}
	return h.Handler.Handle(ctx, r)
}

func (h contextHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return contextHandler{h.Handler.WithAttrs(attrs)}
}

func (h contextHandler) WithGroup(name string) slog.Handler {
	return contextHandler{h.Handler.WithGroup(name)}
}

func hasAttr(r slog.Record, key string) bool {
	for attr := range r.Attrs {
		if attr.Key == key {
			return true
		}
	}
	return false
}

// sensitive matches text to mask. The groups are kept.
var sensitive = regexp.MustCompile(`(ord_[0-9a-z]{8})[0-9a-z]{18}` + // a full ID grants access to the order
	`|[^\s<>"@/]+@[\pL\d.-]+\.\pL{2,}` + // an email address
	`|(->)[\d.a-f:\[\]]+:\d+`) // the peer in a net.OpError

func redact(_ []string, attr slog.Attr) slog.Attr {
	_, isError := attr.Value.Any().(error)
	switch kind := attr.Value.Kind(); {
	case isError || kind == slog.KindString:
		return slog.String(attr.Key, sensitive.ReplaceAllString(attr.Value.String(), "${1}${2}…"))
	case kind == slog.KindDuration:
		return slog.String(attr.Key, attr.Value.String()) // JSON would show nanoseconds
	}
	return attr
}

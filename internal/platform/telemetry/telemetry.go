// Package telemetry provides spans, metrics and correlated logs.
//
// It uses only the OpenTelemetry API, so spans and metrics do nothing until a program installs an SDK, as package
// export does. Attributes must not contain secrets or personal data, and metric labels must come from a fixed set.
package telemetry

import (
	"context"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// Tracer and Meter delegate to the global providers.
var (
	Tracer = otel.Tracer("shop")
	Meter  = otel.Meter("shop")
)

// Traceparent encodes the span in ctx for storage (https://www.w3.org/TR/trace-context/). It is empty without one.
func Traceparent(ctx context.Context) string {
	carrier := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, carrier)
	return carrier["traceparent"]
}

// Resume returns a context whose spans are children of traceparent, or ctx if traceparent is empty or invalid.
func Resume(ctx context.Context, traceparent string) context.Context {
	return propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{"traceparent": traceparent})
}

// Parse decodes a traceparent. It returns the zero value for an invalid one.
func Parse(traceparent string) trace.SpanContext {
	return trace.SpanContextFromContext(Resume(context.Background(), traceparent))
}

// End ends a span, as failed if err is not nil. The error's text belongs in the logs.
func End(span trace.Span, err error) {
	if err != nil {
		span.SetStatus(codes.Error, "")
	}
	span.End()
}

// Must returns an instrument, and panics if its definition is invalid.
func Must[T any](instrument T, err error) T {
	if err != nil {
		panic(err)
	}
	return instrument
}

// Labels converts alternating names and values to a measurement's attributes.
func Labels(pairs ...string) metric.MeasurementOption {
	attrs := make([]attribute.KeyValue, len(pairs)/2)
	for i := range attrs {
		attrs[i] = attribute.String(pairs[2*i], pairs[2*i+1])
	}
	return metric.WithAttributes(attrs...)
}

// Timer is a histogram of durations.
type Timer struct{ histogram metric.Float64Histogram }

// NewTimer defines the metric shop_NAME_seconds.
func NewTimer(name, help string) Timer {
	return Timer{Must(Meter.Float64Histogram(name, metric.WithDescription(help), metric.WithUnit("s"),
		metric.WithExplicitBucketBoundaries(.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30)))}
}

// Since records the time since start, with the given [Labels].
func (t Timer) Since(ctx context.Context, start time.Time, labels ...string) {
	t.histogram.Record(ctx, time.Since(start).Seconds(), Labels(labels...))
}

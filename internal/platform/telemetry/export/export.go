// Package export installs the OpenTelemetry SDK. It serves metrics to Prometheus, and sends traces over OTLP/HTTP
// as the standard OTEL_* variables direct. Without an endpoint it installs no tracer.
package export

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/pprof"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/exaring/otelpgx"
	"github.com/jackc/pgx/v5"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/exporters/prometheus"
	"go.opentelemetry.io/otel/metric/noop"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"
	"go.opentelemetry.io/otel/sdk/trace"
)

// flushTimeout keeps an unreachable collector from delaying shutdown.
const flushTimeout = 2 * time.Second

// Start installs the global providers. service is the default for OTEL_SERVICE_NAME. stop sends the remaining spans.
func Start(ctx context.Context, service string, log *slog.Logger) (stop func(), err error) {
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) { log.Warn("telemetry export failed", "error", err) }))
	if err := startMetrics(); err != nil {
		return nil, fmt.Errorf("creating the metrics exporter: %w", err)
	}
	if !tracingEnabled() {
		return func() {}, nil
	}

	res, err := resource.New(ctx,
		resource.WithAttributes(attribute.String("service.name", service)), resource.WithHost(), resource.WithFromEnv())
	if err != nil {
		return nil, fmt.Errorf("reading OTEL_RESOURCE_ATTRIBUTES: %w", err)
	}
	exporter, err := otlptracehttp.New(ctx)
	if err != nil {
		return nil, fmt.Errorf("creating the trace exporter: %w", err)
	}
	provider := trace.NewTracerProvider(
		trace.WithResource(res), trace.WithSpanProcessor(redactor{trace.NewBatchSpanProcessor(exporter)}))
	otel.SetTracerProvider(provider)

	return func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTimeout)
		defer cancel()
		if err := provider.Shutdown(ctx); err != nil {
			otel.Handle(err)
		}
	}, nil
}

// startMetrics uses Prometheus's default registry, which also has the Go runtime's metrics.
var startMetrics = sync.OnceValue(func() error {
	reader, err := prometheus.New(
		prometheus.WithNamespace("shop"), prometheus.WithoutScopeInfo(), prometheus.WithoutTargetInfo())
	if err == nil {
		otel.SetMeterProvider(metric.NewMeterProvider(metric.WithReader(reader)))
	}
	return err
})

func tracingEnabled() bool {
	return os.Getenv("OTEL_EXPORTER_OTLP_ENDPOINT")+os.Getenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT") != "" &&
		os.Getenv("OTEL_TRACES_EXPORTER") != "none" && !strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true")
}

// QueryTracer returns a tracer for SQL statements, or nil if tracing is off. It omits arguments, and ignores
// statements outside a trace, such as polling.
func QueryTracer() pgx.QueryTracer {
	if !tracingEnabled() {
		return nil
	}
	return otelpgx.NewTracer(otelpgx.WithMeterProvider(noop.NewMeterProvider()),
		otelpgx.WithDisableAcquireTracer(), otelpgx.WithDisableConnectionDetailsInAttributes())
}

// Register adds /metrics and /debug/pprof to mux. They have no authentication, so mux must not be public.
// It omits pprof's command line page, because flags can hold secrets.
func Register(mux *http.ServeMux) {
	mux.Handle("GET /metrics", promhttp.Handler())
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
}

// redactor removes the error messages that libraries add to spans, which can quote SQL arguments and recipients.
type redactor struct{ trace.SpanProcessor }

func (r redactor) OnEnd(span trace.ReadOnlySpan) { r.SpanProcessor.OnEnd(redactedSpan{span}) }

type redactedSpan struct{ trace.ReadOnlySpan }

func (redactedSpan) Events() []trace.Event { return nil }

func (s redactedSpan) Status() trace.Status { return trace.Status{Code: s.ReadOnlySpan.Status().Code} }

package app

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"strings"
	"time"

	"go.opentelemetry.io/otel/metric"

	"once/onceadmin"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/alerts"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	"shop/internal/platform/telemetry"
	"shop/internal/verify"
)

// LogConfig configures the logs of web and worker processes.
type LogConfig struct {
	LogFormat string     `env:"SHOP_LOG_FORMAT" default:"json" enum:"json,text" help:"json or text."`
	LogLevel  slog.Level `env:"SHOP_LOG_LEVEL" default:"info" help:"debug, info, warn or error."`
}

// NewLogger returns a logger that writes to w.
func (c LogConfig) NewLogger(w io.Writer) *slog.Logger {
	return telemetry.NewLogger(w, c.LogFormat, c.LogLevel)
}

// TelemetryConfig holds a web process's telemetry settings. The standard OTEL_* variables configure tracing.
type TelemetryConfig struct {
	InternalAddr string `env:"SHOP_INTERNAL_ADDR" placeholder:"ADDR" help:"Private listen address for web's /metrics and /debug/pprof."`
	TraceURL     string `env:"SHOP_TRACE_URL" placeholder:"URL" help:"Link to a trace, such as http://localhost:16686/trace/{trace_id}."`
}

// Validate checks the settings.
func (c TelemetryConfig) Validate() error {
	valid := strings.HasPrefix(c.TraceURL, "http") && strings.Contains(c.TraceURL, "{trace_id}")
	return errors.Join(
		checkURLFor(valid || c.TraceURL == "", "SHOP_TRACE_URL", c.TraceURL, "expected a URL that contains {trace_id}"),
		checkOptionalAddr("SHOP_INTERNAL_ADDR", c.InternalAddr),
	)
}

// checkTraceEndpoints checks the URLs that the OpenTelemetry SDK reads itself, and would log if they were malformed.
func checkTraceEndpoints() error {
	const all, traces = "OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"
	return errors.Join(CheckURL(all, os.Getenv(all)), CheckURL(traces, os.Getenv(traces)))
}

// scrapeTimeout is shorter than Prometheus's, so that a database outage does not hide the other metrics.
const scrapeTimeout = 3 * time.Second

// gauges holds the instruments that are read on each scrape.
type gauges struct{ all []metric.Observable }

func (g *gauges) count(name, help string) metric.Int64Observable {
	gauge := telemetry.Must(telemetry.Meter.Int64ObservableGauge(name, metric.WithDescription(help)))
	g.all = append(g.all, gauge)
	return gauge
}

func (g *gauges) seconds(name, help string) metric.Float64Observable {
	gauge := telemetry.Must(telemetry.Meter.Float64ObservableGauge(name+"_seconds", metric.WithDescription(help)))
	g.all = append(g.all, gauge)
	return gauge
}

// report returns a task that calls observe on each scrape.
func (g *gauges) report(observe func(context.Context, metric.Observer)) task {
	return func(ctx context.Context) error {
		registration, err := telemetry.Meter.RegisterCallback(func(_ context.Context, o metric.Observer) error {
			ctx, cancel := context.WithTimeout(ctx, scrapeTimeout)
			defer cancel()
			observe(ctx, o)
			return nil
		}, g.all...)
		if err != nil {
			return err
		}
		<-ctx.Done()
		return registration.Unregister()
	}
}

func oneIf(condition bool) int64 {
	if condition {
		return 1
	}
	return 0
}

func breakerMetrics(gateway *stripe.Gateway) task {
	var g gauges
	open := g.count("stripe_breaker_open", "1 if the worker's circuit breaker is open or half-open.")
	return g.report(func(_ context.Context, o metric.Observer) {
		o.ObserveInt64(open, oneIf(gateway.Breaker() != stripe.BreakerClosed))
	})
}

func (p *process) poolMetrics() task {
	waited := telemetry.Must(telemetry.Meter.Float64ObservableCounter("db_pool_wait_seconds",
		metric.WithDescription("Time spent waiting for a connection.")))
	g := gauges{all: []metric.Observable{waited}}
	connections := g.count("db_pool_connections", "Open connections.")
	limit := g.count("db_pool_max_connections", "Size of the pool.")

	return g.report(func(_ context.Context, o metric.Observer) {
		stat := p.Pool.Stat()
		o.ObserveInt64(connections, int64(stat.AcquiredConns()), telemetry.Labels("state", "used"))
		o.ObserveInt64(connections, int64(stat.IdleConns()), telemetry.Labels("state", "idle"))
		o.ObserveInt64(limit, int64(stat.MaxConns()))
		o.ObserveFloat64(waited, stat.EmptyAcquireWaitTime().Seconds())
	})
}

// stateMetrics reports the installation's state. Every process does so, which keeps it visible without a worker.
func (p *process) stateMetrics() task {
	var (
		g          gauges
		up         = g.count("database_up", "1 if this scrape could read the database.")
		diskFull   = g.count("database_disk_full", "1 if the database server is out of disk space.")
		unfinished = g.count("operations", "Unfinished operations.")
		oldest     = g.seconds("attention_oldest_age", "Age of the oldest operation that needs attention.")
		exceptions = g.count("payment_exceptions", "Payment exceptions that need an operator.")
		messages   = g.count("outbox_messages", "Messages that have not been dispatched.")
		lag        = g.seconds("outbox_lag", "Age of the oldest pending message that is not parked.")
		alerting   = g.count("alert_active", "1 for each alert on the dashboard.")
		violations = g.count("invariant_violations", "Violations in the stored verification result.")
		age        = g.seconds("verification_age", "Time since the latest completed verification.")
		interval   = g.seconds("verification_interval", "Configured time between verifications.")
	)
	return g.report(func(ctx context.Context, o metric.Observer) {
		o.ObserveInt64(diskFull, oneIf(errors.Is(p.connector.monitor.Err(), postgres.ErrDiskFull)))
		counts, countErr := opstore.NewQueries(p.Pool).CountUnfinishedByKind(ctx)
		groups, attentionErr := onceadmin.NewQueries(p.Pool).Attention(ctx)
		open, openErr := payments.OpenExceptions(ctx, p.Pool)
		backlog, backlogErr := outbox.NewQueries(p.Pool).Backlog(ctx)
		active, alertsErr := alerts.Active(ctx, p.Pool)
		status, statusErr := verify.LoadStatus(ctx, p.Pool)
		err := cmp.Or(countErr, attentionErr, openErr, backlogErr, alertsErr, statusErr)
		o.ObserveInt64(up, oneIf(err == nil))
		if err != nil {
			p.log.WarnContext(ctx, "collecting metrics failed", "error", err)
			return // zeros would look healthy
		}

		for _, c := range counts {
			o.ObserveInt64(unfinished, c.Count, telemetry.Labels("kind", c.Kind, "state", string(c.State)))
		}
		var longest time.Duration
		for _, group := range groups {
			longest = max(longest, time.Since(group.Oldest))
		}
		o.ObserveFloat64(oldest, longest.Seconds())
		for typ, n := range open.ByType() {
			o.ObserveInt64(exceptions, n, telemetry.Labels("type", string(typ)))
		}

		o.ObserveInt64(messages, backlog.Pending-backlog.Parked, telemetry.Labels("status", outbox.StatusPending))
		o.ObserveInt64(messages, backlog.Parked, telemetry.Labels("status", outbox.StatusParked))
		o.ObserveFloat64(lag, backlog.Lag.Seconds())

		for _, alert := range active {
			o.ObserveInt64(alerting, 1, telemetry.Labels("code", alert.Condition()))
		}
		for _, result := range status.Report.Results {
			o.ObserveInt64(violations, result.Failed, telemetry.Labels("invariant", result.Title))
		}
		if since := cmp.Or(status.Report.CheckedAt, status.FailingSince); !since.IsZero() {
			o.ObserveFloat64(age, time.Since(since).Seconds())
			o.ObserveFloat64(interval, status.Interval.Seconds())
		}
	})
}

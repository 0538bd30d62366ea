package once

import (
	"cmp"
	"context"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"once/internal/store"
)

// The tracer and the metrics use OpenTelemetry's global configuration. They do nothing until the program installs an
// OpenTelemetry SDK.
var (
	tracer = otel.Tracer("once")

	takeovers    = store.NewCounter("takeovers", "Claims of an operation whose previous lease expired.")
	fencedWrites = store.NewCounter("fenced_writes", "Writes rejected because the lease was lost.")
	runs         = store.NewCounter("operation_runs", "Runs of an operation, by the outcome or state they left.")

	callDuration, _ = store.Meter.Float64Histogram("provider_call_duration",
		metric.WithDescription("Provider calls made under a lease."), metric.WithUnit("s"),
		metric.WithExplicitBucketBoundaries(.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30))

	attention, _ = store.Meter.Int64ObservableGauge("attention_operations",
		metric.WithDescription("Operations that are stuck or past their deadline."))
)

// attentionTimeout limits the query behind the gauge attention_operations. It is shorter than Prometheus's default
// scrape timeout. Otherwise a database that hangs would fail the whole scrape, and hide all other metrics too.
const attentionTimeout = 3 * time.Second

// ReportAttention exports the OpenTelemetry gauge attention_operations until ctx is done. It counts the operations of
// every kind that are stuck or past their deadline, as onceadmin's Attention does, and has the attribute "schema" if
// Config.Schema is set. Each collection runs one query. If that fails, the error is logged and the gauge has no value.
//
// [Client.RunSweeper] calls it. Call it in a process without a sweeper to keep the gauge while the workers are down.
func (c *Client) ReportAttention(ctx context.Context) {
	var attributes []attribute.KeyValue
	if c.schema != "" {
		attributes = append(attributes, attribute.String("schema", c.config.Schema))
	}
	registration, err := store.Meter.RegisterCallback(func(_ context.Context, o metric.Observer) error {
		ctx, cancel := context.WithTimeout(ctx, attentionTimeout)
		defer cancel()
		var count int64
		err := c.db.QueryRow(ctx, `
			SELECT count(*)
			FROM /* schema */operations
			WHERE `+store.NeedsAttention).Scan(&count)
		if err != nil {
			c.config.Logger.WarnContext(ctx, "counting operations that need attention failed", "error", err)
			return nil // after an error, a periodic reader would export none of the program's metrics
		}
		o.ObserveInt64(attention, count, metric.WithAttributes(attributes...))
		return nil
	}, attention)
	if err == nil {
		<-ctx.Done()
		err = registration.Unregister()
	}
	if err != nil {
		otel.Handle(err)
	}
}

// initCounters exports the counters of rare events as zero. Otherwise a rate would miss the first event.
func initCounters() {
	takeovers.Add(context.Background(), 0)
	fencedWrites.Add(context.Background(), 0)
}

// traceparent encodes the span in ctx for storage (https://www.w3.org/TR/trace-context/). It is empty without one.
func traceparent(ctx context.Context) string {
	carrier := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, carrier)
	return carrier["traceparent"]
}

// observe starts a tracing span for this run, in the trace that is stored with the operation (Operation.Traceparent).
// If ctx belongs to another trace, such as a webhook's, the span links to that trace.
//
// When the run is over, call end with the Op that ended the lease and the run's error. end closes the span, counts the
// run in the metrics, and logs a failed attempt.
func (op *Op) observe(ctx context.Context) (_ context.Context, end func(*Op, error)) {
	if op.Failures > 0 {
		takeovers.Add(ctx, 1)
	}

	var links []trace.Link
	own := propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{"traceparent": op.Traceparent})
	if trace.SpanContextFromContext(own).TraceID() != trace.SpanContextFromContext(ctx).TraceID() {
		links, ctx = append(links, trace.LinkFromContext(ctx)), own
	}
	ctx, span := tracer.Start(ctx, "operation "+op.Kind, trace.WithLinks(links...), trace.WithAttributes(
		attribute.String("operation.key", string(op.Key)), attribute.Int64("operation.fence", op.Fence)))

	return ctx, func(op *Op, err error) {
		defer span.End()
		countRun(ctx, op.Operation)
		span.SetAttributes(attribute.String("operation.state", string(op.State)),
			attribute.String("operation.outcome", string(op.Outcome)),
			attribute.String("operation.reason", string(op.Reason)))

		retrying := op.State == Waiting && op.Error != "" && (op.called || op.Reason == ReasonOutcomeUnknown)
		if err != nil {
			span.SetStatus(codes.Error, "")
		} else if retrying || op.State == Stuck || op.Outcome == Failed {
			// Client.Run returns no error once it has stored a handler's failure, so its caller cannot log the failure.
			op.client.config.Logger.WarnContext(ctx, "operation attempt failed",
				"kind", op.Kind, "op_key", op.Key, "state", op.State, "reason", op.Reason, "error", op.Error)
		}
	}
}

func countRun(ctx context.Context, op Operation) {
	result := cmp.Or(string(op.Outcome), string(op.State))
	runs.Add(ctx, 1, metric.WithAttributes(attribute.String("kind", op.Kind), attribute.String("result", result)))
}

// observeCall records the tracing span and the duration of a provider call that began at start and has now returned.
// The span is not opened in advance, because the call may turn out to send nothing, which an empty call.Name signals.
func (op *Op) observeCall(ctx context.Context, call CallInfo, start time.Time) {
	if call.Name == "" {
		return
	}
	_, span := tracer.Start(ctx, op.Kind+" "+call.Name,
		trace.WithTimestamp(start), trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(
			attribute.Int("provider.status", call.Status), attribute.Bool("provider.replayed", call.Replayed),
			attribute.String("provider.request_id", store.CleanText(call.RequestID))))
	defer span.End()

	result := "ok"
	if call.Error != "" {
		result = "error"
		span.SetStatus(codes.Error, "")
	}
	callDuration.Record(ctx, time.Since(start).Seconds(), metric.WithAttributes(
		attribute.String("kind", op.Kind), attribute.String("call", call.Name), attribute.String("result", result)))
}

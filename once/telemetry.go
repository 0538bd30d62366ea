package once

import (
	"cmp"
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"shop/internal/platform/telemetry"
)

var (
	takeovers    = telemetry.NewCounter("takeovers", "Claims of an operation whose previous lease expired.")
	fencedWrites = telemetry.NewCounter("fenced_writes", "Writes rejected because the lease was lost.")
	replayCount  = telemetry.NewCounter("replays", "Duplicates served from a stored result.")
	runCount     = telemetry.NewCounter("operation_runs", "Runs of an operation, by the outcome or state they left.")
	callTimer    = telemetry.NewTimer("provider_call_duration", "Provider calls made under a lease.")
)

// initCounters exports the counters of rare events as zero. Otherwise a rate would miss the first event.
func initCounters() {
	takeovers.Add(context.Background(), 0)
	fencedWrites.Add(context.Background(), 0)
}

// observe starts the lease's span in the operation's own trace. If something else prompted the claim, such as a
// webhook, the span links to that trace.
func (l *Lease) observe(ctx context.Context) (_ context.Context, end func(error)) {
	if l.Failures > 0 {
		takeovers.Add(ctx, 1)
	}

	var links []trace.Link
	if telemetry.Parse(l.Traceparent).TraceID() != trace.SpanContextFromContext(ctx).TraceID() {
		links = append(links, trace.LinkFromContext(ctx))
		ctx = telemetry.Resume(ctx, l.Traceparent)
	}
	ctx, span := telemetry.Tracer.Start(ctx, "operation "+l.Kind, trace.WithLinks(links...), trace.WithAttributes(
		attribute.String("operation.key", string(l.Key)), attribute.Int64("operation.fence", l.Fence)))

	return telemetry.WithLogAttr(ctx, "op_key", string(l.Key)), func(err error) {
		countRun(ctx, l.Operation)
		span.SetAttributes(attribute.String("operation.state", string(l.State)),
			attribute.String("operation.outcome", string(l.Outcome)),
			attribute.String("operation.reason", string(l.Reason)))
		telemetry.End(span, err)

		// Such a run returns no error, so its caller logs nothing.
		if err == nil && (l.State == Stuck || l.Outcome == Failed || l.State == Waiting && l.called && l.Error != "") {
			l.store.log.WarnContext(ctx, "operation attempt failed",
				"kind", l.Kind, "op_key", l.Key, "state", l.State, "reason", l.Reason)
		}
	}
}

func countRun(ctx context.Context, op Operation) {
	runCount.Add(ctx, 1, telemetry.Labels("kind", op.Kind, "result", cmp.Or(string(op.Outcome), string(op.State))))
}

// observeCall records a call after the fact, because only then is it known whether a request was sent.
func (l *Lease) observeCall(ctx context.Context, call Call, start time.Time) {
	if call.Name == "" {
		return
	}
	_, span := telemetry.Tracer.Start(ctx, l.Kind+" "+call.Name,
		trace.WithTimestamp(start), trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(
			attribute.Int("provider.status", call.Status), attribute.Bool("provider.replayed", call.Replayed),
			attribute.String("provider.request_id", CleanText(call.RequestID))))
	defer span.End()

	result := "ok"
	if call.Error != "" {
		result = "error"
		span.SetStatus(codes.Error, "")
	}
	callTimer.Since(ctx, start, "kind", l.Kind, "call", call.Name, "result", result)
}

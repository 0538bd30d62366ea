package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"github.com/riverqueue/river"
	"github.com/riverqueue/river/rivertype"
	"github.com/riverqueue/rivercontrib/otelriver"
	"go.opentelemetry.io/otel/metric/noop"

	"once/onceriver"
	"shop/internal/platform/telemetry"
)

var jobTimer = telemetry.NewTimer("job_duration", "Job attempts.")

// observeJobs traces and measures jobs, and logs their failures.
func observeJobs(log *slog.Logger) river.WorkerMiddlewareFunc {
	// otelriver's metrics are labeled by attempt number, which reaches 1,000 here.
	tracing := otelriver.NewMiddleware(&otelriver.MiddlewareConfig{MeterProvider: noop.NewMeterProvider()})

	return func(ctx context.Context, job *rivertype.JobRow, work func(context.Context) error) (err error) {
		var args onceriver.Args                    // syncArgs has the same Traceparent field
		_ = json.Unmarshal(job.EncodedArgs, &args) // work reports malformed arguments
		ctx = telemetry.Resume(ctx, args.Traceparent)

		err = errPanicked
		defer func(start time.Time) {
			result := "ok"
			if err != nil && !errors.As(err, new(*river.JobSnoozeError)) {
				result = "error"
				log.WarnContext(ctx, "job failed",
					"job_id", job.ID, "job_kind", job.Kind, "attempt", job.Attempt, "op_key", args.Key, "error", err)
			}
			jobTimer.Since(ctx, start, "queue", job.Queue, "result", result)
		}(time.Now())

		if args.Key == "" && args.Traceparent == "" {
			return work(ctx) // periodic jobs mostly poll
		}
		return tracing.Work(ctx, job, work)
	}
}

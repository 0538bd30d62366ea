package webhooks

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/outbox"
	"shop/internal/platform/backoff"
	"shop/internal/platform/postgres"
)

// Reasons for which a delivery waits.
const (
	ReasonEndpointFailing once.Reason = "endpoint_failing" // its last attempt failed
	ReasonAwaitingProbe   once.Reason = "awaiting_probe"   // another delivery is probing the failing endpoint
)

const (
	retryPeriod  = 72 * time.Hour
	disableAfter = retryPeriod - time.Hour // shorter, because it counts from the first failure
	outageAfter  = 10 * time.Minute        // longer failures are attributed to the endpoint, not to single events
	probeTTL     = 2 * requestTimeout      // frees the probe of a crashed worker
)

var (
	retryBackoff = backoff.Policy{Base: 5 * time.Second, Max: 10 * time.Hour}
	probeBackoff = backoff.Policy{Base: 10 * time.Second, Max: time.Hour}
)

// handleFailure returns the error that schedules a retry. After retryPeriod or a 410 response, it fails the delivery
// instead and may disable the endpoint.
func (s *Service) handleFailure(ctx context.Context, op *once.Op, call once.CallInfo) error {
	_, err := s.pool.Exec(ctx, `
		UPDATE webhook_endpoints
		SET failing_since = coalesce(failing_since, clock_timestamp()), last_error = $2,
			probe_key = nullif(probe_key, $3), probe_until = CASE WHEN probe_key <> $3 THEN probe_until END
		WHERE id = $1`, op.SubjectID, call.Error, op.Key)
	if err != nil {
		return fmt.Errorf("recording a failure of %s: %w", op.SubjectID, err)
	}

	cause := errors.New(call.Error)
	if remaining := retryPeriod - op.Age(); remaining > 0 && call.Status != http.StatusGone {
		delay := min(retryBackoff.Delay(op.Attempts), remaining)
		return &once.SnoozeError{After: delay, Reason: ReasonEndpointFailing, Err: cause}
	}
	op.OnFailure(func(ctx context.Context, tx pgx.Tx, _ error) error {
		if call.Status == http.StatusGone {
			return disable(ctx, tx, op.SubjectID, 0, "it returned 410 Gone")
		}
		return disable(ctx, tx, op.SubjectID, disableAfter, "every delivery failed for three days; "+call.Error)
	})
	return once.Fail(cause)
}

// disable disables an endpoint and requests a notice, if the endpoint has been failing for at least failingFor.
func disable(ctx context.Context, tx pgx.Tx, id string, failingFor time.Duration, reason string) error {
	endpoint, err := first(queryEndpoints(ctx, tx, `
		UPDATE webhook_endpoints
		SET state = 'disabled', disabled_at = clock_timestamp(), disabled_reason = $3,
			disabled_times = disabled_times + 1
		WHERE id = $1 AND state = 'enabled' AND failing_since <= clock_timestamp() - $2::interval
		RETURNING `+endpointColumns, id, failingFor, reason))
	if errors.Is(err, ErrEndpointNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return outbox.Append(ctx, tx, TopicDisabled, EndpointSubject, id,
		Notice{Endpoint: id, Times: endpoint.DisabledTimes})
}

// recordSuccess marks an endpoint healthy. To avoid contention, it updates a healthy one at most once a minute.
func recordSuccess(ctx context.Context, tx pgx.Tx, id string) error {
	_, err := tx.Exec(ctx, `
		UPDATE webhook_endpoints
		SET failing_since = NULL, last_error = '', last_success_at = clock_timestamp(),
			probe_key = NULL, probe_until = NULL
		WHERE id = $1 AND (failing_since IS NOT NULL OR last_success_at IS NULL
			OR last_success_at < clock_timestamp() - interval '1 minute')`, id)
	if err != nil {
		return fmt.Errorf("recording a success of %s: %w", id, err)
	}
	return nil
}

// acquireProbe lets one delivery at a time try a failing endpoint, so that the endpoint occupies only one worker.
// It returns a *once.SnoozeError if another delivery has the probe.
func acquireProbe(ctx context.Context, db postgres.DB, op *once.Op, id string) error {
	tag, err := db.Exec(ctx, `
		UPDATE webhook_endpoints
		SET probe_key = $2, probe_until = clock_timestamp() + $3::interval
		WHERE id = $1 AND (probe_key IS NULL OR probe_key = $2 OR probe_until <= clock_timestamp())`,
		id, op.Key, probeTTL)
	if err != nil {
		return fmt.Errorf("acquiring the probe of %s: %w", id, err)
	}
	if tag.RowsAffected() == 0 {
		return &once.SnoozeError{After: probeBackoff.Delay(int(op.Claims - 1)), Reason: ReasonAwaitingProbe}
	}
	return nil
}

// rescheduleBacklog retries the waiting deliveries of a recovered endpoint. before is its state before recovery.
func rescheduleBacklog(ctx context.Context, db postgres.DB, before Endpoint, now time.Time) error {
	if before.FailingSince == nil {
		return nil
	}
	reasons := []once.Reason{ReasonAwaitingProbe}
	if now.Sub(*before.FailingSince) > outageAfter {
		reasons = append(reasons, ReasonEndpointFailing)
	}
	_, err := onceadmin.NewCommands(db).Reschedule(ctx, onceadmin.RescheduleParams{
		Reasons: reasons, SubjectType: EndpointSubject, SubjectID: before.ID, Within: 5 * time.Second,
	})
	return err
}

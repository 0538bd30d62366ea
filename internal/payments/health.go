package payments

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/onceadmin"
	"shop/internal/payments/stripe"
	"shop/internal/platform/postgres"
)

const (
	healthInterval = time.Second      // between checks for a due probe
	healthRefresh  = 5 * time.Second  // between reports while the breaker is closed
	healthTTL      = 30 * time.Second // after which a process that has not reported is ignored
	recoverySpread = 3 * time.Second  // period over which retries resume after an outage
)

// HealthReporter shares a process's view of Stripe with the dashboard. It also probes a half-open circuit
// breaker, and reschedules waiting operations when Stripe recovers. Every worker runs one.
//
// Each process has its own breaker, because an outage may be one host's network.
type HealthReporter struct {
	pool       *pgxpool.Pool
	owner      string
	gateway    *stripe.Gateway
	log        *slog.Logger
	breaker    string // as last reported
	reportedAt time.Time
	probes     int // since the breaker was last closed
	nextProbe  time.Time
}

// NewHealthReporter returns a HealthReporter that reports under the owner name of ops.
func NewHealthReporter(pool *pgxpool.Pool, ops *once.Client, g *stripe.Gateway, log *slog.Logger) *HealthReporter {
	return &HealthReporter{pool: pool, owner: ops.Config().Owner, gateway: g, log: log, breaker: stripe.BreakerClosed}
}

// Run reports until ctx is done, and then deletes the process's report. It logs errors and retries.
func (r *HealthReporter) Run(ctx context.Context) {
	for ctx.Err() == nil {
		if time.Since(r.reportedAt) >= healthRefresh || r.gateway.Breaker() != stripe.BreakerClosed {
			if err := r.RunOnce(ctx); err != nil && ctx.Err() == nil {
				r.log.ErrorContext(ctx, "Stripe health report failed", "error", err)
			}
		}
		select {
		case <-r.gateway.HealthChanged():
			r.reportedAt = time.Time{}
		case <-time.After(healthInterval):
		case <-ctx.Done():
		}
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_, _ = r.pool.Exec(ctx, `DELETE FROM provider_health WHERE owner = $1`, r.owner) // it expires anyway
}

// RunOnce probes Stripe if a probe is due, and reports.
// A crash before it reschedules operations only leaves them on their normal backoff.
func (r *HealthReporter) RunOnce(ctx context.Context) error {
	r.probe(ctx)

	health := r.gateway.Health()
	if health.Breaker != r.breaker {
		r.log.WarnContext(ctx, "Stripe circuit breaker changed state",
			"from", r.breaker, "to", health.Breaker, "last_error", health.LastError)
	}
	if health.Breaker != r.breaker && health.Breaker == stripe.BreakerClosed {
		_, err := onceadmin.NewCommands(r.pool).Reschedule(ctx, onceadmin.RescheduleParams{
			Reasons: []once.Reason{ReasonProviderUnavailable, ReasonOutcomeUnknown, ReasonProviderBusy},
			Within:  recoverySpread,
		})
		if err != nil {
			return err
		}
	}
	r.breaker, r.reportedAt = health.Breaker, time.Now()

	return r.save(ctx, health)
}

// probe tests a half-open breaker. The nth probe of an outage is followed by n²/10 seconds without one, so that an
// idle worker sends about 140 in a day and 430 in a month. Any other request also tests the breaker.
func (r *HealthReporter) probe(ctx context.Context) {
	switch state := r.gateway.Breaker(); {
	case state == stripe.BreakerClosed:
		r.probes, r.nextProbe = 0, time.Time{}
	case state == stripe.BreakerHalfOpen && time.Now().After(r.nextProbe):
		r.gateway.Probe(ctx)
		r.probes++
		r.nextProbe = time.Now().Add(time.Duration(r.probes*r.probes) * time.Second / 10)
	}
}

func (r *HealthReporter) save(ctx context.Context, h stripe.Health) error {
	_, err := r.pool.Exec(ctx, `
		WITH purged AS (
			DELETE FROM provider_health WHERE owner <> @owner AND seen_at < clock_timestamp() - interval '1 hour'
		)
		INSERT INTO provider_health (owner, breaker, since, calls, failures, last_error, last_error_at, seen_at)
		SELECT @owner, @breaker, t - @age::interval, @calls, @failures,
			nullif(@error, ''), CASE WHEN @error <> '' THEN t - @error_age::interval END, t
		FROM clock_timestamp() t
		ON CONFLICT (owner) DO UPDATE
		SET breaker = @breaker, since = excluded.since, calls = @calls, failures = @failures,
			last_error = excluded.last_error, last_error_at = excluded.last_error_at, seen_at = excluded.seen_at`,
		pgx.NamedArgs{
			"owner": r.owner, "breaker": h.Breaker, "age": h.BreakerAge, "calls": h.Calls,
			"failures": h.Failures, "error": postgres.CleanText(h.LastError), "error_age": h.LastErrorAge,
		})
	if err != nil {
		return fmt.Errorf("saving Stripe health: %w", err)
	}
	return nil
}

// ProcessHealth is one process's latest [stripe.Health], on the database clock.
type ProcessHealth struct {
	Owner       string     `json:"owner"`
	Breaker     string     `json:"breaker"`
	Since       time.Time  `json:"since"` // when the breaker entered its state
	Calls       int64      `json:"calls"`
	Failures    int64      `json:"failures"`
	LastError   *string    `json:"last_error,omitempty"`
	LastErrorAt *time.Time `json:"last_error_at,omitempty"`
	SeenAt      time.Time  `json:"seen_at"`
}

// ProviderHealth combines the reports of all live processes.
type ProviderHealth struct {
	Breaker   string          `json:"breaker"` // the worst state; empty if no process is reporting
	Since     time.Time       `json:"since"`   // when the first process entered that state
	Calls     int64           `json:"calls"`
	Failures  int64           `json:"failures"`
	Processes []ProcessHealth `json:"processes"` // sorted by owner
}

// FailuresPerMille returns the failures per thousand calls.
func (h ProviderHealth) FailuresPerMille() int64 { return h.Failures * 1000 / max(h.Calls, 1) }

// Health returns Stripe's health as seen by the processes that have reported in the last 30 seconds.
func Health(ctx context.Context, db postgres.DB) (h ProviderHealth, err error) {
	h.Processes, err = collectRows(ctx, db, "reading Stripe health", pgx.RowToStructByName[ProcessHealth], `
		SELECT owner, breaker, since, calls, failures, last_error, last_error_at, seen_at
		FROM provider_health
		WHERE seen_at > clock_timestamp() - $1::interval
		ORDER BY owner`, healthTTL)

	severity := map[string]int{stripe.BreakerClosed: 1, stripe.BreakerHalfOpen: 2, stripe.BreakerOpen: 3}
	for _, p := range h.Processes {
		h.Calls += p.Calls
		h.Failures += p.Failures
		if severity[p.Breaker] > severity[h.Breaker] || p.Breaker == h.Breaker && p.Since.Before(h.Since) {
			h.Breaker, h.Since = p.Breaker, p.Since
		}
	}
	return h, err
}

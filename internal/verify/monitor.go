package verify

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"shop/internal/platform/backoff"
	"shop/internal/platform/postgres"
)

// Monitor checks the invariants periodically and keeps the latest report. It is safe for concurrent use.
type Monitor struct {
	sources  Sources
	interval time.Duration
	window   time.Duration
	log      *slog.Logger

	mu     sync.Mutex
	status Status
}

// Status is a Monitor's latest state. It is zero until the first check has ended.
type Status struct {
	Report       Report        // of the latest check that completed
	Duration     time.Duration // of that check
	AttemptedAt  time.Time     // end of the latest check, even if it failed
	Error        string        // why the latest check could not complete; empty if it did
	FailingSince time.Time     // end of the first of the consecutive failed checks; zero without an Error
}

// NewMonitor returns a Monitor that checks records newer than window, or all records if window is 0.
func NewMonitor(sources Sources, interval, window time.Duration, log *slog.Logger) *Monitor {
	return &Monitor{sources: sources, interval: interval, window: window, log: log}
}

// Status returns the latest state.
func (m *Monitor) Status() Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.status
}

// Interval returns the minimum time between checks.
func (m *Monitor) Interval() time.Duration { return m.interval }

// Run checks until ctx is done. To limit load, it pauses at least ten times as long as the previous check took.
func (m *Monitor) Run(ctx context.Context) {
	for {
		start := time.Now()
		if err := m.RunOnce(ctx); err != nil && ctx.Err() == nil {
			m.log.WarnContext(ctx, "invariant check failed", "error", err)
		}
		if backoff.Sleep(ctx, max(m.interval, 10*time.Since(start))) != nil {
			return
		}
	}
}

// RunOnce checks once and logs any violations. If it returns an error, the previous report is kept.
func (m *Monitor) RunOnce(ctx context.Context) error {
	start := time.Now()
	report, err := m.check(ctx)
	for _, result := range report.Violated() {
		m.log.ErrorContext(ctx, "invariant violated", "invariant", result.ID, "violations", result.Failed)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		m.status = Status{Report: report, Duration: time.Since(start), AttemptedAt: time.Now()}
		return nil
	}
	m.status.AttemptedAt, m.status.Error = time.Now(), err.Error()
	if m.status.FailingSince.IsZero() {
		m.status.FailingSince = m.status.AttemptedAt
	}
	return err
}

func (m *Monitor) check(ctx context.Context) (Report, error) {
	sources := m.sources
	if m.window > 0 {
		now, err := postgres.Now(ctx, sources.Pool)
		if err != nil {
			return Report{}, err
		}
		sources.Since = now.Add(-m.window)
	}
	return Run(ctx, sources)
}

package verify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/postgres"
)

const (
	// readCost is the cost of one Stripe request. A listed object costs 1, because a page holds 100.
	readCost = 100
	// activityCredit is how many old objects may be reread for each new one. Stripe's allocation grows with sales.
	activityCredit = 10

	saveTimeout = 5 * time.Second
)

// Monitor checks the invariants in the background and stores the result for [LoadStatus].
//
// An incremental check covers what is new since the previous check. A full check covers the whole window and any
// older violations, and is the only kind that can clear a violation. Full checks are spaced so that in an idle shop
// they add at most one Stripe request per run on average. With less than a page of history, every check is full.
type Monitor struct {
	sources  Sources
	interval time.Duration
	window   time.Duration
	log      *slog.Logger
}

// Status is the stored state of background verification. It is zero until the first check has ended.
type Status struct {
	Report       Report        `json:"report"`        // includes earlier violations that have not been rechecked
	Duration     time.Duration `json:"duration"`      // of the latest check that completed
	Interval     time.Duration `json:"interval"`      // between checks
	AttemptedAt  time.Time     `json:"attempted_at"`  // start of the latest check, even if it failed
	Error        string        `json:"error"`         // why that check could not complete; empty if it did
	FailingSince time.Time     `json:"failing_since"` // first of the consecutive failed checks; zero without an Error

	FullCheckAt   time.Time `json:"full_check_at"`  // start of the latest full check that completed
	ViolatedSince time.Time `json:"violated_since"` // a Sources.Since that covers every violation; zero without any
	Debt          int       `json:"debt"`           // cost of the latest full check that later runs have yet to cover
}

// LoadStatus returns the state that a Monitor last stored. It does not call Stripe.
func LoadStatus(ctx context.Context, db postgres.DB) (s Status, err error) {
	err = db.QueryRow(ctx, `SELECT status FROM verification_status`).Scan(&s)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return s, fmt.Errorf("reading the verification status: %w", err)
	}
	return s, nil
}

// NewMonitor returns a Monitor that is to be run every interval. Its window is at least two intervals long.
func NewMonitor(sources Sources, interval, window time.Duration, log *slog.Logger) *Monitor {
	return &Monitor{sources: sources, interval: interval, window: max(window, 2*interval), log: log}
}

// RunOnce checks once and logs any violations. An error or crash keeps the previous report, so the next check covers
// the same records.
func (m *Monitor) RunOnce(ctx context.Context) error {
	s, err := LoadStatus(ctx, m.sources.Pool)
	if err != nil {
		return err
	}
	if s.AttemptedAt, err = postgres.Now(ctx, m.sources.Pool); err != nil {
		return err
	}

	s.Interval = m.interval
	if err = m.check(ctx, &s); err != nil {
		s.Error, s.FailingSince = postgres.CleanText(err.Error()), cmp.Or(s.FailingSince, s.AttemptedAt)
	} else {
		s.Error, s.FailingSince = "", time.Time{}
	}
	for _, result := range s.Report.Violated() {
		m.log.ErrorContext(ctx, "invariant violated", "invariant", result.ID, "violations", result.Failed)
	}
	return errors.Join(err, m.save(ctx, s))
}

// check runs a full or incremental check and updates s.
func (m *Monitor) check(ctx context.Context, s *Status) error {
	s.Debt -= readCost
	full := s.Debt <= 0

	sources := m.sources
	sources.Since = s.AttemptedAt.Add(-m.window)
	if full {
		sources.Since = earliest(sources.Since, s.ViolatedSince)
	} else if s.Report.CheckedAt.After(sources.Since) {
		sources.Since = s.Report.CheckedAt.Add(-time.Minute) // covers transactions that committed late
	}

	var cost int
	start := time.Now()
	report, err := runMetered(ctx, sources, &cost)
	if full {
		s.Debt = cost // even after a timeout, so that incremental checks continue
	}
	if err != nil {
		return err
	}

	if full {
		s.FullCheckAt, s.ViolatedSince = report.CheckedAt, time.Time{}
	}
	if len(report.Violated()) > 0 {
		s.ViolatedSince = earliest(sources.Since, s.ViolatedSince)
	}
	if !full {
		s.Debt -= activityCredit * cost
		report.carryOver(s.Report)
	}
	s.Report, s.Duration = report, time.Since(start)
	return nil
}

// earliest returns the earlier of two times, or t if optional is zero.
func earliest(t, optional time.Time) time.Time {
	if optional.IsZero() || t.Before(optional) {
		return t
	}
	return optional
}

// carryOver adds the violations of an earlier report. The reports can overlap, so the counts become lower bounds.
func (r *Report) carryOver(earlier Report) {
	for _, old := range earlier.Results {
		i := slices.IndexFunc(r.Results, func(result Result) bool { return result.ID == old.ID })
		if i < 0 {
			continue
		}
		result := &r.Results[i]
		for _, v := range old.Violations {
			if len(result.Violations) < maxListed && !slices.Contains(result.Violations, v) {
				result.addViolation(v)
			}
		}
		result.Checked, result.Failed = max(result.Checked, old.Checked), max(result.Failed, old.Failed)
		result.OK = result.Failed == 0
	}
}

// save stores s even if the check used up ctx.
func (m *Monitor) save(ctx context.Context, s Status) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTimeout)
	defer cancel()
	status, err := json.Marshal(s)
	if err != nil {
		return err
	}
	_, err = m.sources.Pool.Exec(ctx, `
		INSERT INTO verification_status (status)
		VALUES ($1)
		ON CONFLICT (singleton) DO UPDATE SET status = excluded.status`, string(status))
	if err != nil {
		return fmt.Errorf("saving the verification status: %w", err)
	}
	return nil
}

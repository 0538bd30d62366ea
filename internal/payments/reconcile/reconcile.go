// Package reconcile compares the shop's records with Stripe's, and fetches the events whose webhooks never arrived.
//
// A [Reconciler] does not repair records itself. It requests a sync for outdated records, and its [Report]
// lists what needs an operator. Runs are safe to repeat, interrupt and overlap.
package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/onceadmin"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/installation"
	"shop/internal/platform/postgres"
)

// Names in reconciliation_cursors.
const (
	cursorCompleted = "stripe"               // start time of the last complete scan
	cursorStarted   = "stripe-scan-started"  // start time of the unfinished scan
	cursorPosition  = "stripe-scan-position" // creation time up to which that scan has compared objects
)

const (
	objectOverlap = 26 * time.Hour // a PaymentIntent can succeed long after it was created

	minWindow = time.Minute
	maxWindow = 24 * time.Hour
	pageSize  = 100
)

// Reconciler reconciles one installation with its Stripe account. It is safe for concurrent use.
type Reconciler struct {
	pool         *pgxpool.Pool
	ops          onceadmin.Queries
	opsConfig    once.Config
	gateway      *stripe.Gateway
	comparer     *payments.Comparer
	events       *payments.Events
	installation string
	installedAt  time.Time
	maxRechecks  int // how many open orphans, pending refunds and open disputes one run retrieves, of each
	log          *slog.Logger
}

// New returns a Reconciler for inst.
func New(
	pool *pgxpool.Pool, ops *once.Client, g *stripe.Gateway, inst installation.Installation, log *slog.Logger,
) *Reconciler {
	return &Reconciler{
		pool: pool, ops: onceadmin.NewQueries(pool), opsConfig: ops.Config(), gateway: g, maxRechecks: 100, log: log,
		installation: inst.ID, installedAt: inst.CreatedAt,
		comparer: payments.NewComparer(pool, ops, g, log), events: payments.NewEvents(pool, ops, inst, log),
	}
}

// WithMaxRechecks returns a copy of r whose runs retrieve at most n each of the open orphans, pending refunds and open
// disputes, instead of 100.
func (r *Reconciler) WithMaxRechecks(n int) *Reconciler {
	limited := *r
	limited.maxRechecks = n
	return &limited
}

// Run compares the objects created since 26 hours before the last complete run, and fetches missed events.
// It saves its progress, so the next run resumes after an error or crash. With an error, the report is partial.
func (r *Reconciler) Run(ctx context.Context) (Report, error) {
	cursors, err := r.loadCursors(ctx)
	if err != nil {
		return Report{}, err
	}
	return r.runFrom(ctx, cursors)
}

func (r *Reconciler) loadCursors(ctx context.Context) (map[string]time.Time, error) {
	var (
		name    string
		at      time.Time
		cursors = map[string]time.Time{}
	)
	rows, _ := r.pool.Query(ctx, `SELECT name, at FROM reconciliation_cursors`)
	if _, err := pgx.ForEachRow(rows, []any{&name, &at}, func() error { cursors[name] = at; return nil }); err != nil {
		return nil, fmt.Errorf("reading reconciliation cursors: %w", err)
	}
	return cursors, nil
}

// All is like Run, but compares the objects since the creation of the installation.
func (r *Reconciler) All(ctx context.Context) (Report, error) { return r.runFrom(ctx, nil) }

// Since compares the objects created since the given time, or all if it is zero. It fetches no events and does not
// affect later runs.
func (r *Reconciler) Since(ctx context.Context, since time.Time) (Report, error) {
	s := r.newScan(since)
	_, err := s.compareRange(ctx, stripe.Range{Since: since})
	if err == nil {
		err = s.recheckOpen(ctx)
	}
	return s.report, err
}

func (r *Reconciler) runFrom(ctx context.Context, cursors map[string]time.Time) (Report, error) {
	now, err := postgres.Now(ctx, r.pool)
	if err != nil {
		return Report{}, err
	}
	s := r.newScan(cmp.Or(cursors[cursorCompleted], r.installedAt).Add(-objectOverlap))
	err = errors.Join(s.compareObjects(ctx, cursors, now), r.FetchEvents(ctx, &s.report))
	return s.report, err
}

// compareObjects starts or resumes a scan. It leaves half of ctx's remaining time for fetching events.
func (s *scan) compareObjects(ctx context.Context, cursors map[string]time.Time, now time.Time) error {
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	from, started, window := s.report.Since, now, maxWindow
	if position := cursors[cursorPosition]; !position.Before(from) {
		// The interrupted window may have been too large for the time available.
		from, started, window = position, cursors[cursorStarted], minWindow
	}

	err := eachWindow(from, now, window, func(created stripe.Range) (int, error) {
		if err := s.savePosition(ctx, started, created.Since); err != nil {
			return 0, err
		}
		return s.compareRange(ctx, created)
	})
	if err == nil {
		err = s.recheckOpen(ctx)
	}
	if err != nil {
		return fmt.Errorf("comparing with Stripe (the next run will resume): %w", cmp.Or(ctx.Err(), err))
	}

	return postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `DELETE FROM reconciliation_cursors WHERE name IN ($1, $2)`,
			cursorStarted, cursorPosition)
		if err != nil {
			return fmt.Errorf("clearing the scan position: %w", err)
		}
		return advanceCursor(ctx, tx, cursorCompleted, started)
	})
}

// eachWindow calls fn for consecutive time ranges, oldest first; the last is open-ended. Stripe lists newest first,
// so a cursor can advance only after a whole range. fn returns the number of objects read, and the window adapts to
// hold between one and ten pages.
func eachWindow(from, now time.Time, window time.Duration, fn func(stripe.Range) (int, error)) error {
	for until := from.Add(window); until.Before(now); from, until = until, until.Add(window) {
		switch n, err := fn(stripe.Range{Since: from, Until: until}); {
		case err != nil:
			return err
		case n < pageSize:
			window = min(2*window, maxWindow)
		case n > 10*pageSize:
			window = max(window/2, minWindow)
		}
	}
	_, err := fn(stripe.Range{Since: from})
	return err
}

// savePosition records a scan's progress. Of concurrent scans, it keeps the earliest start and the furthest position.
func (r *Reconciler) savePosition(ctx context.Context, started, position time.Time) error {
	_, err := r.pool.Exec(ctx, `
		INSERT INTO reconciliation_cursors AS c (name, at)
		VALUES ($1, $2), ($3, $4)
		ON CONFLICT (name) DO UPDATE
		SET at = CASE c.name WHEN $1 THEN least(c.at, $2) ELSE greatest(c.at, $4) END`,
		cursorStarted, started, cursorPosition, position)
	if err != nil {
		return fmt.Errorf("saving the scan position: %w", err)
	}
	return nil
}

func advanceCursor(ctx context.Context, db postgres.DB, name string, at time.Time) error {
	_, err := db.Exec(ctx, `
		INSERT INTO reconciliation_cursors AS c (name, at)
		VALUES ($1, $2)
		ON CONFLICT (name) DO UPDATE SET at = greatest(c.at, $2)`, name, at)
	if err != nil {
		return fmt.Errorf("advancing cursor %s: %w", name, err)
	}
	return nil
}

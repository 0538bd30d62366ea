// Package verify audits the shop from outside: it checks invariants against the database and Stripe's API.
//
// [Run] first copies Stripe's records into temporary tables, then compares them with one read-only snapshot of the
// database. In that order, everything that Stripe shows was already requested here, so a busy shop causes no false
// positives. A difference that work in progress may still resolve is reported as pending, not as a violation.
//
// A database restore erases operations whose effects remain at Stripe. Those that moved money are violations until
// the request is retried or the money is returned. The others, such as declined payments and emails, are not.
//
// This package reads the once library's private tables on purpose, because an audit must not depend on the queries of
// the code that it checks. Another service should use onceadmin or the view once_operations instead.
package verify

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once/onceadmin"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/backoff"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

// Invariant IDs.
const (
	NoDuplicateCharges   = "no_duplicate_charges"
	NoUnrecordedCharges  = "no_unrecorded_charges"
	OrdersMatchPayments  = "orders_match_payments"
	NoLostMessages       = "no_lost_messages"
	NoDuplicateEmails    = "no_duplicate_emails"
	NoDuplicateShipments = "no_duplicate_shipments"
	NoStaleWrites        = "no_stale_writes"
	KeysMatchOperations  = "keys_match_operations"
	RefundsMatchStripe   = "refunds_match_stripe"
	StockIsConserved     = "stock_is_conserved"
)

// Invariant describes a property that must always hold.
type Invariant struct {
	ID          string `json:"id"`
	Title       string `json:"title"` // the name to display
	Description string `json:"description"`
}

// Invariants returns all invariants in report order.
func Invariants() []Invariant {
	all := make([]Invariant, len(checks))
	for i, c := range checks {
		all[i] = c.Invariant
	}
	return all
}

// A check tests one invariant. Its queries can use the arguments from queryArgs.
type check struct {
	Invariant
	count   string   // returns the number of records examined
	queries []string // return one row per finding: its subject, its detail and whether it is only pending
	// extra, if not nil, does what SQL alone cannot.
	extra func(*snapshot, context.Context, *Result) error
}

var checks = []check{
	duplicateChargesCheck, unrecordedChargesCheck, ordersCheck, messagesCheck,
	emailsCheck, shipmentsCheck, staleWritesCheck, keysCheck, refundsCheck, stockCheck,
}

// snapshot is a consistent view of the database and the temporary tables.
type snapshot struct {
	Sources
	tx   pgx.Tx
	args pgx.NamedArgs
}

// Run checks every invariant once. Violations are in the report; an error means that a source could not be read.
func Run(ctx context.Context, sources Sources) (Report, error) {
	return runMetered(ctx, sources, new(int))
}

// runMetered is Run that adds what it reads from Stripe to cost. See readCost.
func runMetered(ctx context.Context, sources Sources, cost *int) (Report, error) {
	pooled, err := sources.Pool.Acquire(ctx)
	if err != nil {
		return Report{}, fmt.Errorf("connecting to the database: %w", err)
	}
	defer pooled.Release()
	conn := pooled.Conn()
	defer conn.Close(context.WithoutCancel(ctx))                         // drops the temporary tables
	if _, err := conn.Exec(ctx, `SET enable_seqscan = on`); err != nil { // the checks may read whole tables
		return Report{}, fmt.Errorf("configuring the session: %w", err)
	}

	var report Report
	if report.CheckedAt, err = postgres.Now(ctx, conn); err != nil {
		return Report{}, err
	}
	args := queryArgs(sources.Since, report.CheckedAt)
	if err := sources.load(ctx, conn, args, cost); err != nil {
		return Report{}, err
	}

	options := pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}
	err = pgx.BeginTxFunc(ctx, conn, options, func(tx pgx.Tx) error {
		s := &snapshot{Sources: sources, tx: tx, args: args}
		for _, c := range checks {
			result, err := s.run(ctx, c)
			if err != nil {
				return fmt.Errorf("checking %s: %w", c.ID, err)
			}
			report.Results = append(report.Results, result)
		}
		if report.Attention, err = onceadmin.NewQueries(tx).Attention(ctx); err != nil {
			return err
		}
		report.Open, err = countOpen(ctx, tx)
		return err
	})
	if err != nil {
		return Report{}, err
	}
	report.Drained = report.Open == Open{Stuck: report.Open.Stuck}
	return report, nil
}

func queryArgs(since, checkedAt time.Time) pgx.NamedArgs {
	return pgx.NamedArgs{
		"since":    since,
		"start":    checkedAt,                    // Stripe's copy may lack anything that happened later
		"retained": checkedAt.AddDate(0, 0, -29), // messages and merchant events are purged after 30 days

		"charge":       payments.ChargeKind,
		"max_attempts": orders.MaxAttempts,
		"refund":       payments.RefundKind,
		"email":        receipts.Kind,

		"shipment": payments.ShipmentKind,
		"shipped":  orders.TopicShipped,

		"placed":          orders.TopicPlaced,
		"paid":            orders.TopicPaid,
		"authorized":      orders.TopicAuthorized,
		"canceled":        orders.TopicCanceled,
		"charged":         payments.TopicCharged,
		"refunded":        payments.TopicRefunded,
		"refund_failed":   payments.TopicRefundFailed,
		"disputed":        payments.TopicSyncDispute,
		"merchant_topics": webhooks.Types,
	}
}

func (s *snapshot) run(ctx context.Context, c check) (Result, error) {
	r := Result{Invariant: c.Invariant, Violations: []Violation{}, PendingItems: []Violation{}, Notes: []string{}}
	if err := s.tx.QueryRow(ctx, c.count, s.args).Scan(&r.Checked); err != nil {
		return r, err
	}
	for _, query := range c.queries {
		var (
			finding Violation
			pending *bool // NULL means false
		)
		rows, _ := s.tx.Query(ctx, query+"\nORDER BY 1, 2", s.args)
		_, err := pgx.ForEachRow(rows, []any{&finding.Subject, &finding.Detail, &pending}, func() error {
			if pending != nil && *pending {
				r.addPending(finding)
			} else {
				r.addViolation(finding)
			}
			return nil
		})
		if err != nil {
			return r, err
		}
	}
	if c.extra != nil {
		if err := c.extra(s, ctx, &r); err != nil {
			return r, err
		}
	}
	r.OK = r.Failed == 0
	return r, nil
}

// WaitIdle waits until no message or operation is in progress, and returns the last counts that it read.
// It does not wait for stuck operations, for 3D Secure, or for Stripe events that match no payment, such as an
// orphan's. Reaching the timeout is not an error.
func WaitIdle(ctx context.Context, pool *pgxpool.Pool, timeout time.Duration) (Open, error) {
	for deadline := time.Now().Add(timeout); ; {
		open, err := countOpen(ctx, pool)
		if err != nil || open.Operations+open.Messages == 0 || time.Now().After(deadline) {
			return open, err
		}
		if err := backoff.Sleep(ctx, 200*time.Millisecond); err != nil {
			return open, err
		}
	}
}

func countOpen(ctx context.Context, db postgres.DB) (o Open, err error) {
	err = db.QueryRow(ctx, `
		SELECT count(*) FILTER (WHERE state <> 'stuck' AND NOT (state = 'waiting' AND reason IN ($1, $2))),
			count(*) FILTER (WHERE state = 'waiting' AND reason = $1),
			count(*) FILTER (WHERE state = 'stuck'),
			(SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL)
		FROM operations
		WHERE state <> 'done'`, payments.ReasonRequiresAction, payments.ReasonUnmatchedEvent).
		Scan(&o.Operations, &o.Authenticating, &o.Stuck, &o.Messages)
	if err != nil {
		return o, fmt.Errorf("counting unfinished work: %w", err)
	}
	return o, nil
}

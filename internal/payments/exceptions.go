package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/orders"
	"shop/internal/platform/postgres"
)

// ExceptionType names a kind of payment exception: money that needs a person although no operation is stuck. An
// exception lasts until its cause has ended or an operator has settled it, however long that takes.
type ExceptionType string

// Exception types.
const (
	ExceptionDispute               ExceptionType = "dispute"
	ExceptionReview                ExceptionType = "review"
	ExceptionOrphan                ExceptionType = "orphan"
	ExceptionOwedRefund            ExceptionType = "owed_refund"
	ExceptionPendingRefund         ExceptionType = "pending_refund"
	ExceptionExpiringAuthorization ExceptionType = "expiring_authorization"
)

// Exceptions counts the open payment exceptions.
type Exceptions struct {
	Disputes    int64 `json:"disputes"` // awaiting evidence
	Reviews     int64 `json:"reviews"`
	Orphans     int64 `json:"orphans"`
	OwedRefunds int64 `json:"owed_refunds"` // payments with a Debt
	// ExpiringAuthorizations are over five days old and have no capture or void. Most expire after seven.
	ExpiringAuthorizations int64 `json:"expiring_authorizations"`
	// ExpiringCursor is the ListFilter.After at which those authorizations start, or 0 if there are none.
	ExpiringCursor int64 `json:"-"`
	// Inquiries counts the Disputes that are not chargebacks.
	Inquiries int64 `json:"-"`
	// PendingRefunds have been pending for over a week, and were made in Stripe or lost their operation in a restore.
	PendingRefunds int64 `json:"pending_refunds"`
	// PendingCursor is the ListFilter.After at which those refunds start, or 0 if there are none.
	PendingCursor int64 `json:"-"`
	// PendingOrphans counts the PendingRefunds that have no payment, and so are in no list.
	PendingOrphans int64 `json:"-"`
	// PendingOrphan is the PaymentIntent ID of one of them.
	PendingOrphan string `json:"-"`
}

// ByType returns the count of every type, including those that are zero.
func (e Exceptions) ByType() map[ExceptionType]int64 {
	return map[ExceptionType]int64{
		ExceptionDispute:               e.Disputes,
		ExceptionReview:                e.Reviews,
		ExceptionOrphan:                e.Orphans,
		ExceptionOwedRefund:            e.OwedRefunds,
		ExceptionPendingRefund:         e.PendingRefunds,
		ExceptionExpiringAuthorization: e.ExpiringAuthorizations,
	}
}

// isOverdueRefund is true if the row r of refunds is an ExceptionPendingRefund. A refund that the shop has requested
// needs no exception, because its operation has a deadline.
const isOverdueRefund = `r.state = 'requested' AND r.op_key IS NULL
	AND coalesce(r.provider_created_at, r.created_at) < ` + overdueCutoff

const overdueCutoff = `(SELECT clock_timestamp() - interval '7 days')`

// OpenExceptions counts the open exceptions. It reads none that has ended.
func OpenExceptions(ctx context.Context, db postgres.DB) (Exceptions, error) {
	return countExceptions(ctx, db, "true", "true")
}

// OrderExceptions is [OpenExceptions] for one order, including the orphans whose metadata names it.
func OrderExceptions(ctx context.Context, db postgres.DB, o orders.Order) (Exceptions, error) {
	return countExceptions(ctx, db, "order_id = $1", "order_public_id = $2", o.ID, o.PublicID)
}

// countExceptions counts the open exceptions that two SQL conditions select. ofOrphan applies to unclaimed_intents,
// and ofOrder to the tables that have an order_id.
func countExceptions(ctx context.Context, db postgres.DB, ofOrder, ofOrphan string, args ...any) (Exceptions, error) {
	rows, _ := db.Query(ctx, `
		WITH actionable_disputes AS (
			SELECT state
			FROM `+allDisputes+`
			WHERE closed_at IS NULL AND `+needsResponse+` AND `+ofOrder+`
		), expiring AS (
			SELECT id
			FROM payments p
			WHERE state = 'authorized' AND `+ofOrder+`
				AND least(created_at, authorized_at) < (SELECT clock_timestamp() - interval '5 days')
				AND NOT EXISTS (SELECT FROM captures c WHERE c.payment_id = p.id AND c.state = 'requested')
		), requested_refunds AS MATERIALIZED ( -- keeps the planner off the index on op_key, which has finished refunds
			SELECT * FROM refunds WHERE state = 'requested' AND `+ofOrder+`
		), overdue AS (
			SELECT id FROM requested_refunds r WHERE `+isOverdueRefund+`
		), overdue_orphans AS (
			SELECT provider_ref
			FROM unclaimed_intents u
			WHERE refund_pending_since < `+overdueCutoff+` AND `+ofOrphan+`
				AND NOT EXISTS (SELECT FROM payments WHERE provider_ref = u.provider_ref OFFSET 0)
		)
		SELECT (SELECT count(*) FROM actionable_disputes),
			(SELECT count(*) FROM payment_reviews WHERE `+isOpenReview+` AND `+ofOrder+`),
			(SELECT count(*) FROM unclaimed_intents u WHERE `+isOpenOrphan+` AND `+ofOrphan+`),
			(SELECT count(*) FROM debts d WHERE (SELECT `+ofOrder+` FROM payments WHERE id = d.payment_id)),
			(SELECT count(*) FROM expiring),
			(SELECT coalesce(max(id) + 1, 0) FROM expiring),
			(SELECT count(*) FROM actionable_disputes WHERE `+isInquiry+`),
			(SELECT count(*) FROM overdue) + (SELECT count(*) FROM overdue_orphans),
			(SELECT coalesce(max(id) + 1, 0) FROM overdue),
			(SELECT count(*) FROM overdue_orphans),
			(SELECT coalesce(min(provider_ref), '') FROM overdue_orphans)`, args...)
	open, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByPos[Exceptions])
	if err != nil {
		return open, fmt.Errorf("counting payment exceptions: %w", err)
	}
	return open, nil
}

// ExceptionFilter selects a page of reviews, disputes, debts or orphans.
type ExceptionFilter struct {
	OrderID int64 // 0 matches every order
	// AfterAt and AfterRef are the sort time and Stripe ID of the previous page's last row, if any.
	AfterAt  time.Time
	AfterRef string
	Limit    int
}

func (f ExceptionFilter) args() pgx.NamedArgs {
	args := pgx.NamedArgs{"order": f.OrderID, "at": "infinity", "ref": f.AfterRef, "limit": f.Limit}
	if !f.AfterAt.IsZero() {
		args["at"] = f.AfterAt
	}
	return args
}

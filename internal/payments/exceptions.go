package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/postgres"
)

// Exceptions counts the payment problems that need an operator.
type Exceptions struct {
	Disputes int64 `json:"disputes"` // awaiting evidence and not past the deadline
	Reviews  int64 `json:"reviews"`
	Orphans  int64 `json:"orphans"`
	// ReversedRefunds counts payments with a refund that was reversed in the last week and has not been reissued.
	ReversedRefunds int64 `json:"reversed_refunds"`
	// ExpiringAuthorizations are over five days old and have no capture or void. Most expire after seven.
	ExpiringAuthorizations int64 `json:"expiring_authorizations"`
	// ExpiringCursor is the ListFilter.After at which those authorizations start, or 0 if there are none.
	ExpiringCursor int64 `json:"-"`
}

// OpenExceptions counts the unresolved exceptions.
func OpenExceptions(ctx context.Context, db postgres.DB) (Exceptions, error) {
	rows, _ := db.Query(ctx, `
		WITH actionable_disputes AS (
			SELECT
			FROM disputes
			WHERE closed_at IS NULL AND state IN ('needs_response', 'warning_needs_response')
				AND coalesce(evidence_due_at, 'infinity') > clock_timestamp()
		), reversals AS (
			SELECT order_id, payment_id, sum(amount) AS amount, min(reversed_at) AS since
			FROM refunds
			WHERE reversed_at > (SELECT clock_timestamp() - interval '7 days')
			GROUP BY order_id, payment_id
		), owed AS (
			SELECT
			FROM reversals v
			WHERE v.amount > (
				-- Include reversed reissues: they are part of v.amount too, so they cancel out.
				SELECT coalesce(sum(r.amount), 0)
				FROM refunds r
				WHERE r.order_id = v.order_id AND r.payment_id = v.payment_id AND r.created_at > v.since
					AND (r.state = 'succeeded' OR r.reversed_at IS NOT NULL)
			)
		), expiring AS (
			SELECT id
			FROM payments p
			WHERE state = 'authorized' AND created_at < (SELECT clock_timestamp() - interval '5 days')
				AND NOT EXISTS (SELECT FROM captures c WHERE c.payment_id = p.id AND c.state = 'requested')
		)
		SELECT (SELECT count(*) FROM actionable_disputes),
			(SELECT count(*) FROM payment_reviews WHERE finalized_at IS NULL),
			(SELECT count(*) FROM unclaimed_intents WHERE note IS NOT NULL AND finalized_at IS NULL),
			(SELECT count(*) FROM owed),
			(SELECT count(*) FROM expiring),
			(SELECT coalesce(max(id) + 1, 0) FROM expiring)`)
	open, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByPos[Exceptions])
	if err != nil {
		return open, fmt.Errorf("counting payment exceptions: %w", err)
	}
	return open, nil
}

// ExceptionFilter selects a page of reviews, disputes or orphans.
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

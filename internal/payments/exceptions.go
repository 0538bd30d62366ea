package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// ExceptionFilter selects money that did not come as agreed or did not stay:
// reviews, disputes and orphans, newest first.
type ExceptionFilter struct {
	OrderID int64 // 0 is of all
	// AfterAt and AfterRef are a place in the list: only what is older follows, and
	// of the same moment what has a lower name at the provider. A zero AfterAt
	// starts at the newest.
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

// Exceptions counts the money that waits for a person, however long it has.
type Exceptions struct {
	Disputes int64 `db:"disputes" json:"disputes"` // that are lost unless somebody answers in time
	Reviews  int64 `db:"reviews" json:"reviews"`
	Orphans  int64 `db:"orphans" json:"orphans"`
	// Returned are the payments of which a refund came back in the last week, unless as much
	// was given back since: the shopper has to be asked for another way.
	Returned int64 `db:"returned" json:"returned"`
	// Holds are those that run out within two days, as most do after seven, and that
	// nobody has asked to end.
	Holds int64 `db:"holds" json:"holds"`
	// HoldsBefore is the number of a payment above all of those, from where a list of
	// what is held begins with them; 0 when there is none.
	HoldsBefore int64 `db:"holds_before" json:"-"`
}

// OpenExceptions counts what is open. A dispute whose time to answer is over can
// only be waited for.
func OpenExceptions(ctx context.Context, pool *pgxpool.Pool) (Exceptions, error) {
	rows, _ := pool.Query(ctx, `SELECT
		(SELECT count(*) FROM disputes WHERE closed_at IS NULL AND state IN ('needs_response', 'warning_needs_response')
			AND coalesce(evidence_due_at, 'infinity') > clock_timestamp()) AS disputes,
		(SELECT count(*) FROM payment_reviews WHERE finalized_at IS NULL) AS reviews,
		(SELECT count(*) FROM orphan_payments WHERE finalized_at IS NULL) AS orphans,
		(SELECT count(*) FROM (
			SELECT order_id, payment_id, sum(amount) AS amount, min(reversed_at) AS since FROM refunds
			WHERE reversed_at IS NOT NULL AND reversed_at > (SELECT clock_timestamp() - interval '7 days') GROUP BY order_id, payment_id) b
		-- What was tried again and came back too is among what came back, and owed once.
		WHERE b.amount > (SELECT coalesce(sum(n.amount), 0) FROM refunds n WHERE n.order_id = b.order_id AND n.payment_id = b.payment_id
			AND n.created_at > b.since AND (n.state = 'succeeded' OR n.reversed_at IS NOT NULL))) AS returned,
		h.n AS holds, h.last + 1 AS holds_before
		FROM (SELECT count(*) AS n, coalesce(max(id), -1) AS last FROM payments p WHERE state = 'authorized' AND created_at < (SELECT clock_timestamp() - interval '5 days')
			AND NOT EXISTS (SELECT FROM captures c WHERE c.payment_id = p.id AND c.state = 'requested')) h`)
	open, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Exceptions])
	if err != nil {
		return open, fmt.Errorf("counting the money that waits for a person: %w", err)
	}
	return open, nil
}

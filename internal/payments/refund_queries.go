package payments

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

// FindRefund returns the refund with a public ID, or a NotFound error.
func FindRefund(ctx context.Context, db postgres.DB, id string) (Refund, error) {
	refund, found, err := queryRefund(ctx, db, "r.public_id = $1", id)
	if err == nil && !found {
		err = apperr.New(apperr.NotFound, "There is no such refund.")
	}
	return refund, err
}

// ListRefunds returns the refunds that match f, newest first.
func ListRefunds(ctx context.Context, db postgres.DB, f ListFilter) ([]Refund, error) {
	where, args := f.clauses("r")
	return queryRefunds(ctx, db, where, args)
}

// RefundsOfPayment returns all of a payment's refunds, oldest first.
func RefundsOfPayment(ctx context.Context, db postgres.DB, p Payment) ([]Refund, error) {
	return queryRefunds(ctx, db, "r.order_id = $1 AND r.payment_id = $2 ORDER BY r.created_at, r.id", p.OrderID, p.ID)
}

// RefundsByOrder returns all refunds of the given orders, oldest first, by order number.
func RefundsByOrder(ctx context.Context, db postgres.DB, orderIDs ...int64) (map[int64][]Refund, error) {
	all, err := queryRefunds(ctx, db, "r.order_id = ANY($1) ORDER BY r.created_at, r.id", orderIDs)
	byOrder := map[int64][]Refund{}
	for _, r := range all {
		byOrder[r.OrderID] = append(byOrder[r.OrderID], r)
	}
	return byOrder, err
}

// SamplePendingRefunds returns Stripe's IDs of up to limit pending refunds that were created there, chosen at random.
func SamplePendingRefunds(ctx context.Context, db postgres.DB, limit int) ([]string, error) {
	return collectRows(ctx, db, "sampling pending refunds", pgx.RowTo[string], `
		SELECT provider_ref
		FROM refunds
		WHERE state = 'requested' AND op_key IS NULL
		ORDER BY random()
		LIMIT $1`, limit)
}

// RefundedOrders returns an entry for each of the orders that has a successful refund or a repayment. The value is
// true if everything captured for the order, including tips, has been refunded.
func RefundedOrders(ctx context.Context, db postgres.DB, orderIDs []int64) (map[int64]bool, error) {
	rows, _ := db.Query(ctx, `
		SELECT order_id, `+fullyRefunded("refunded.order_id", refundScope{tips: true})+`
		FROM (
			SELECT order_id FROM refunds WHERE order_id = ANY($1) AND state = 'succeeded'
			UNION
			SELECT order_id FROM payments WHERE order_id = ANY($1) AND repaid > 0
		) refunded`, orderIDs)
	var (
		id       int64
		full     bool
		refunded = map[int64]bool{}
	)
	if _, err := pgx.ForEachRow(rows, []any{&id, &full}, func() error { refunded[id] = full; return nil }); err != nil {
		return nil, fmt.Errorf("finding refunded orders: %w", err)
	}
	return refunded, nil
}

const selectRefunds = `
	SELECT r.id, r.public_id, r.order_id,
		(SELECT order_public_id FROM charges WHERE op_key = p.op_key) AS order_public_id,
		` + isOverdueRefund + ` AS overdue,
		r.state = 'requested' AND (SELECT state = 'stuck' FROM once_operations WHERE op_key = r.op_key) IS TRUE
			AS stuck,
		r.state = 'failed' AND (SELECT outcome = 'canceled' FROM once_operations WHERE op_key = r.op_key) IS TRUE
			AS abandoned,
		(SELECT true FROM debts WHERE payment_id = p.id) IS TRUE AS payment_owes,
		r.payment_id, p.public_id AS payment, p.provider_ref AS payment_intent,
		coalesce(r.op_key, '') AS op_key, coalesce(r.provider_ref, '') AS provider_ref,
		(r.amount, r.currency) AS amount, r.state, r.reason, r.requested_by,
		coalesce(r.failure_code, '') AS failure_code,
		coalesce(r.failure_message, '') AS failure_message, r.created_at, r.finalized_at, r.reversed_at
	FROM refunds r
	JOIN payments p ON p.id = r.payment_id
	WHERE `

func queryRefunds(ctx context.Context, db postgres.DB, where string, args ...any) ([]Refund, error) {
	return collectRows(ctx, db, "reading refunds", pgx.RowToStructByName[Refund], selectRefunds+where, args...)
}

func queryRefund(ctx context.Context, db postgres.DB, where string, args ...any) (Refund, bool, error) {
	return firstRow(queryRefunds(ctx, db, where, args...))
}

package payments

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// Payment states. An authorized payment is captured or canceled exactly once.
const (
	PaymentAuthorized = "authorized"
	PaymentCaptured   = "captured"
	PaymentCanceled   = "canceled"
)

// Payment is the record of a successful charge.
type Payment struct {
	ID            int64
	PublicID      string // pay_…
	OrderID       int64
	OrderPublicID string
	OpKey         once.Key // the charge
	ProviderRef   string   // PaymentIntent ID
	Purpose       string   // a Purpose, or "order" for the initial charge
	State         string
	Authorized    money.Money
	Amount        money.Money // captured
	Refunded      money.Money // includes RefundPending and Repaid; at most Amount
	RefundPending money.Money
	Repaid        money.Money // outside Stripe; see Settle
	RefundFailed  bool        // one of its refunds is in StateFailed
	CreatedAt     time.Time
	FinalizedAt   *time.Time // nil while authorized
}

// IsInitial reports whether p is an order's initial payment.
func (p Payment) IsInitial() bool { return p.Purpose == "order" }

// Refundable returns the captured amount that is neither refunded nor reserved for a refund.
func (p Payment) Refundable() money.Money {
	return money.Money{Amount: max(p.Amount.Amount-p.Refunded.Amount, 0), Currency: p.Amount.Currency}
}

// Capturable returns the amount of an open authorization, and otherwise zero.
func (p Payment) Capturable() money.Money {
	if p.State != PaymentAuthorized {
		return money.Money{Currency: p.Amount.Currency}
	}
	return p.Authorized
}

// ListFilter selects payments or refunds. Zero fields other than Limit match everything.
type ListFilter struct {
	OrderID int64
	State   string
	After   int64 // ID of the last row of the previous page
	Limit   int
}

// clauses returns the SQL that follows WHERE, for a table alias.
func (f ListFilter) clauses(alias string) (string, pgx.NamedArgs) {
	sql := "true"
	if f.OrderID > 0 {
		sql += " AND " + alias + ".order_id = @order"
	}
	if f.State != "" {
		sql += " AND " + alias + ".state = @state"
	}
	if f.State == StateRequested || f.State == StateFailed {
		sql += " AND " + alias + ".state <> 'succeeded'" // lets a generic plan use the partial index
	}
	if f.After > 0 {
		sql += " AND " + alias + ".id < @after"
	}
	sql += postgres.NewestFirst(alias+".id", f.OrderID > 0) + " LIMIT @limit"
	return sql, pgx.NamedArgs{"order": f.OrderID, "state": f.State, "after": f.After, "limit": f.Limit}
}

// ListPayments returns the payments that match f, newest first.
func ListPayments(ctx context.Context, db postgres.DB, f ListFilter) ([]Payment, error) {
	where, args := f.clauses("p")
	return queryPayments(ctx, db, where, args)
}

// PaymentByKey returns the payment that a charge operation recorded.
func PaymentByKey(ctx context.Context, db postgres.DB, key once.Key) (p Payment, found bool, err error) {
	return firstRow(queryPayments(ctx, db, "p.op_key = $1", key))
}

// PaymentByIntent returns the payment for a PaymentIntent ID.
func PaymentByIntent(ctx context.Context, db postgres.DB, intentID string) (p Payment, found bool, err error) {
	return firstRow(queryPayments(ctx, db, "p.provider_ref = $1", intentID))
}

// selectPayments limits the refund totals to the payment, because a refund made in Stripe can take an amount that one
// of our requests has reserved.
const selectPayments = `
	SELECT p.id, p.public_id, p.order_id, p.op_key, p.provider_ref, p.purpose, p.state, p.created_at, p.finalized_at,
		(SELECT order_public_id FROM charges WHERE op_key = p.op_key) AS order_public_id,
		(p.authorized, p.currency) AS authorized, (p.amount, p.currency) AS amount,
		(r.refunded::bigint, p.currency) AS refunded, (p.repaid, p.currency) AS repaid,
		((r.refunded - r.succeeded)::bigint, p.currency) AS refund_pending, r.failed AS refund_failed
	FROM payments p
	CROSS JOIN LATERAL (
		SELECT least(p.amount, p.repaid + coalesce(sum(amount) FILTER (WHERE state <> 'failed'), 0)) AS refunded,
			least(p.amount, p.repaid + coalesce(sum(amount) FILTER (WHERE state = 'succeeded'), 0)) AS succeeded,
			count(*) FILTER (WHERE state = 'failed') > 0 AS failed
		FROM refunds
		WHERE order_id = p.order_id AND payment_id = p.id
	) r
	WHERE `

func queryPayments(ctx context.Context, db postgres.DB, where string, args ...any) ([]Payment, error) {
	return collectRows(ctx, db, "reading payments", pgx.RowToStructByName[Payment], selectPayments+where, args...)
}

// finalizePayment ends an authorization. A captured amount of 0 cancels it.
func finalizePayment(ctx context.Context, tx pgx.Tx, id, captured int64) error {
	err := tx.QueryRow(ctx, `
		UPDATE payments
		SET state = CASE WHEN $2::bigint > 0 THEN 'captured' ELSE 'canceled' END,
			amount = $2, finalized_at = clock_timestamp()
		WHERE id = $1 AND state = 'authorized'
		RETURNING id`, id, captured).Scan(nil)
	if err != nil {
		return fmt.Errorf("finalizing payment %d: %w", id, err)
	}
	return nil
}

// lockOrderPayments serializes changes to an order's refunds, captures and voids.
//
// Amounts must be read in a later statement: this one's snapshot predates the wait for the lock. That requires READ
// COMMITTED, which postgres.InTx guarantees.
func lockOrderPayments(ctx context.Context, tx pgx.Tx, orderID int64) error {
	_, err := tx.Exec(ctx, `SELECT FROM payments WHERE order_id = $1 ORDER BY id FOR NO KEY UPDATE`, orderID)
	if err != nil {
		return fmt.Errorf("locking the payments of order %d: %w", orderID, err)
	}
	return nil
}

// LockPayments locks the payments of an operation's order until tx ends, which holds off refunds and settlements.
func LockPayments(ctx context.Context, tx pgx.Tx, op once.Operation) error {
	return lockOrderPayments(ctx, tx, orderIDOf(op))
}

// lockPaymentByIntent locks a payment and then reads it. It returns pgx.ErrNoRows if there is none.
func lockPaymentByIntent(ctx context.Context, tx pgx.Tx, intentID string) (Payment, error) {
	err := tx.QueryRow(ctx, `SELECT id FROM payments WHERE provider_ref = $1 FOR NO KEY UPDATE`, intentID).Scan(nil)
	if err != nil {
		return Payment{}, fmt.Errorf("locking payment %s: %w", intentID, err)
	}
	p, _, err := PaymentByIntent(ctx, tx, intentID)
	return p, err
}

// lockRequestedPayment locks the payment that a request refers to. If publicID is empty, at most one of the order's
// payments may be in the wanted state. The result can be in another state, which the caller must check.
func lockRequestedPayment(ctx context.Context, tx pgx.Tx, orderID int64, publicID, wanted string) (Payment, error) {
	all, err := queryPayments(ctx, tx, "p.order_id = $1 AND $2 IN ('', p.public_id) ORDER BY p.id", orderID, publicID)
	if err != nil {
		return Payment{}, err
	}
	if len(all) == 0 {
		return Payment{}, noPaymentError(ctx, tx, orderID, publicID)
	}

	chosen := all[0]
	var candidates []string
	for _, p := range all {
		if p.State == wanted {
			chosen, candidates = p, append(candidates, fmt.Sprintf("%s (%s)", p.PublicID, p.Amount))
		}
	}
	if len(candidates) > 1 {
		return Payment{}, apperr.InvalidField("payment",
			"The order has several payments. Specify one of: %s.", strings.Join(candidates, ", "))
	}
	// The payment may have been recorded after the caller's lockOrderPayments, which then did not lock it.
	return lockPaymentByIntent(ctx, tx, chosen.ProviderRef)
}

func noPaymentError(ctx context.Context, db postgres.DB, orderID int64, publicID string) error {
	if publicID == "" {
		return apperr.New(apperr.Conflict, "The order has not been paid or authorized.")
	}
	unpaid := []ChargeState{ChargeDeclined, ChargeCanceled, ChargeFailed}
	c, found, err := findCharge(ctx, db, publicID)
	switch {
	case err != nil:
		return err
	case found && c.OrderID == orderID && !slices.Contains(unpaid, c.State):
		return pendingError("The charge " + publicID + " has not succeeded yet.")
	case found && c.OrderID == orderID:
		return apperr.New(apperr.Conflict, "The charge %s has not succeeded.", publicID)
	}
	return apperr.New(apperr.NotFound, "The order has no payment %s.", publicID)
}

// collectRows scans every row of a query. action describes the query in errors.
func collectRows[T any](
	ctx context.Context, db postgres.DB, action string, scan pgx.RowToFunc[T], sql string, args ...any,
) ([]T, error) {
	rows, _ := db.Query(ctx, sql, args...)
	all, err := pgx.CollectRows(rows, scan)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", action, err)
	}
	return all, nil
}

// firstRow returns the first result of a query, if there is one.
func firstRow[T any](rows []T, err error) (first T, found bool, _ error) {
	if err != nil || len(rows) == 0 {
		return first, false, err
	}
	return rows[0], true, nil
}

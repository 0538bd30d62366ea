package payments

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// ChargeState is the state that users see. It also covers what has become of an authorization.
type ChargeState string

// Charge states.
const (
	ChargeRequested  ChargeState = "requested"
	ChargeAuthorized ChargeState = "authorized"
	ChargeSucceeded  ChargeState = "succeeded"
	ChargeDeclined   ChargeState = "declined"
	ChargeCanceled   ChargeState = "canceled" // includes voided and expired authorizations
	ChargeFailed     ChargeState = "failed"
	ChargeStuck      ChargeState = "stuck"
)

// Charge is an attempt at an order's initial charge, or an additional charge.
type Charge struct {
	ID            string // pay_…; also the ID of its Payment
	OrderID       int64
	Attempt       int     // initial charge only, from 1
	Purpose       Purpose // additional charge only
	Sequence      int     // additional charge only, from 1 within the purpose
	RequestedBy   string  // additional charge only
	OpKey         once.Key
	Amount        money.Money // requested
	Capture       CaptureMethod
	PaymentIntent string // empty until it is created
	State         ChargeState
	CreatedAt     time.Time
	FinalizedAt   *time.Time // nil while it is unfinished or authorized

	// Set when the attempt ends.
	Outcome        once.Outcome
	Adopted        bool // see oncestripe.ChargeDetails
	NextGeneration int  // likewise

	// From its payment.
	Captured      money.Money
	Refunded      money.Money // includes RefundPending and Repaid
	RefundPending money.Money
	Repaid        money.Money
	RefundFailed  bool     // one of its refunds has the state StateFailed
	Disputes      Disputes `db:"-"` // set only by Charges and FindCharge

	// From its operation.
	Running        bool
	Reason         once.Reason // why it waits or is stuck
	RequiresAction bool        // waiting for 3D Secure
	FailureMessage string      // the latest error
}

// selectCharges reads the operation for a charge's progress and its error message. OFFSET 0 keeps each join a lookup
// by key, whatever the statistics say, so a condition must select by a column of c.
const selectCharges = `
	SELECT c.public_id AS id, c.order_id, c.attempt, c.sequence, c.requested_by, c.op_key, c.created_at,
		CASE c.purpose WHEN 'order' THEN '' ELSE c.purpose END AS purpose,
		(c.amount, c.currency) AS amount, c.capture_method AS capture, c.adopted, c.next_generation,
		coalesce(c.provider_ref, op.provider_ref, '') AS payment_intent,
		CASE c.state WHEN 'requested' THEN '' ELSE c.state END AS outcome,
		CASE WHEN op.state = 'stuck' THEN 'stuck' WHEN p.state <> 'captured' THEN p.state ELSE c.state END AS state,
		CASE WHEN p.id IS NULL THEN c.finalized_at ELSE p.finalized_at END AS finalized_at,
		coalesce(p.amount, (0::bigint, c.currency)) AS captured,
		coalesce(p.refunded, (0::bigint, c.currency)) AS refunded,
		coalesce(p.refund_pending, (0::bigint, c.currency)) AS refund_pending,
		coalesce(p.repaid, (0::bigint, c.currency)) AS repaid,
		coalesce(p.refund_failed, false) AS refund_failed,
		op.state = 'running' AS running, coalesce(op.reason, '') AS reason,
		op.state = 'waiting' AND op.reason = 'requires_action' AS requires_action,
		coalesce(op.error, '') AS failure_message
	FROM charges c
	CROSS JOIN LATERAL (SELECT * FROM once_operations WHERE op_key = c.op_key OFFSET 0) op
	LEFT JOIN LATERAL (` + selectPayments + `p.op_key = c.op_key OFFSET 0) p ON true
	WHERE `

func queryCharges(ctx context.Context, db postgres.DB, where string, args ...any) ([]Charge, error) {
	return collectRows(ctx, db, "reading charges", pgx.RowToStructByName[Charge], selectCharges+where, args...)
}

// queryChargesWithDisputes is queryCharges for the charges of one order.
func queryChargesWithDisputes(ctx context.Context, db postgres.DB, where string, arg any) ([]Charge, error) {
	all, err := queryCharges(ctx, db, where, arg)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	disputes, err := DisputesByOrder(ctx, db, all[0].OrderID)
	for i, c := range all {
		all[i].Disputes = disputes[c.OrderID].Of(c.ID)
	}
	return all, err
}

// Charges returns an order's charges, oldest first.
func Charges(ctx context.Context, db postgres.DB, orderID int64) ([]Charge, error) {
	return queryChargesWithDisputes(ctx, db, `c.order_id = $1 ORDER BY c.created_at, c.op_key`, orderID)
}

// FindCharge returns the charge with a public ID, or a NotFound error.
func FindCharge(ctx context.Context, db postgres.DB, id string) (Charge, error) {
	c, found, err := findCharge(ctx, db, id)
	if err == nil && !found {
		err = apperr.New(apperr.NotFound, "There is no such charge.")
	}
	return c, err
}

func findCharge(ctx context.Context, db postgres.DB, id string) (Charge, bool, error) {
	return firstRow(queryChargesWithDisputes(ctx, db, `c.public_id = $1`, postgres.CleanText(id)))
}

// ChargesByKey returns the charges that have these operations. It omits other keys.
func ChargesByKey(ctx context.Context, db postgres.DB, keys ...once.Key) (map[once.Key]Charge, error) {
	all, err := queryCharges(ctx, db, `c.op_key = ANY($1)`, keys)
	byKey := map[once.Key]Charge{}
	for _, c := range all {
		byKey[c.OpKey] = c
	}
	return byKey, err
}

// LastCharge returns the latest attempt at an order's initial charge.
func LastCharge(ctx context.Context, db postgres.DB, orderID int64) (last Charge, found bool, err error) {
	return firstRow(queryCharges(ctx, db,
		`c.order_id = $1 AND c.purpose = 'order' ORDER BY c.attempt DESC LIMIT 1`, orderID))
}

// OpenCharges returns an order's charges that are in progress and have a PaymentIntent. Those waiting for 3D Secure
// come first.
func OpenCharges(ctx context.Context, db postgres.DB, orderID int64) ([]Charge, error) {
	return queryCharges(ctx, db, `
		c.order_id = $1 AND c.state = 'requested' AND op.state <> 'stuck' AND op.provider_ref IS NOT NULL
		ORDER BY requires_action DESC, c.created_at`, orderID)
}

// OrdersRequiringAction returns the subset of orders that have a charge waiting for 3D Secure.
func OrdersRequiringAction(ctx context.Context, db postgres.DB, orderIDs ...int64) (map[int64]bool, error) {
	open, err := queryCharges(ctx, db, `c.order_id = ANY($1) AND c.state = 'requested'`, orderIDs)
	waiting := map[int64]bool{}
	for _, c := range open {
		if c.RequiresAction {
			waiting[c.OrderID] = true
		}
	}
	return waiting, err
}

// RequiresAction reports whether a charge is waiting for the customer to complete 3D Secure.
func RequiresAction(op once.Operation) bool {
	return op.State == once.Waiting && op.Reason == ReasonRequiresAction
}

// chargeByIntent returns the charge that has checkpointed a PaymentIntent.
func chargeByIntent(ctx context.Context, db postgres.DB, intent string) (Charge, bool, error) {
	return firstRow(queryCharges(ctx, db, `
		c.op_key = ANY(ARRAY(SELECT op_key FROM once_operations WHERE provider_ref = $1))
		ORDER BY c.created_at`, intent))
}

type chargeProgress struct{ Running, Succeeded bool }

// automaticChargeProgress is a cheaper chargeByIntent, for the events of every payment. It returns the zero value
// unless the PaymentIntent has a charge with automatic capture.
func automaticChargeProgress(ctx context.Context, db postgres.DB, intent string) (chargeProgress, error) {
	progress, _, err := firstRow(collectRows(ctx, db, "reading a charge", pgx.RowToStructByPos[chargeProgress], `
		SELECT op.state = 'running', c.state = 'succeeded'
		FROM once_operations op
		CROSS JOIN LATERAL (SELECT * FROM charges WHERE op_key = op.op_key OFFSET 0) c
		WHERE op.provider_ref = $1 AND c.capture_method = 'automatic'`, intent))
	return progress, err
}

// chargeOf is chargeByIntent, but falls back to the latest attempt at the payment in the PaymentIntent's metadata.
func chargeOf(ctx context.Context, db postgres.DB, intent, orderID, payment string) (Charge, bool, error) {
	charge, found, err := chargeByIntent(ctx, db, intent)
	if err != nil || found || payment == "" {
		return charge, found, err
	}
	return latestAttempt(ctx, db, orderID, payment)
}

// latestAttempt returns the latest charge of a payment, given the public IDs in a PaymentIntent's metadata.
func latestAttempt(ctx context.Context, db postgres.DB, orderID, payment string) (Charge, bool, error) {
	if payment != orderID {
		return firstRow(queryCharges(ctx, db, `c.public_id = $1 AND c.order_public_id = $2 AND c.purpose <> 'order'`,
			postgres.CleanText(payment), postgres.CleanText(orderID)))
	}
	return firstRow(queryCharges(ctx, db, `
		c.order_id = (SELECT order_id FROM charges WHERE op_key = $1) AND c.purpose = 'order'
		ORDER BY c.attempt DESC
		LIMIT 1`, InitialChargeKey(orderID, 1)))
}

package payments

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/orders"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
)

// ChargeState is the combined state of a charge's operation and payment.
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
	ID             string // pay_…; also the ID of its payment
	OrderID        int64
	Attempt        int     // initial charge only, from 1
	Purpose        Purpose // additional charge only
	Sequence       int     // additional charge only, from 1 within the purpose
	RequestedBy    string  // additional charge only
	OpKey          once.Key
	PaymentIntent  string // empty until it is created
	State          ChargeState
	RequiresAction bool        // waiting for 3D Secure
	Amount         money.Money // requested
	Captured       money.Money
	Refunded       money.Money // includes RefundPending
	RefundPending  money.Money
	Disputes       Disputes
	FailureMessage string // the operation's latest error
	CreatedAt      time.Time
	FinalizedAt    *time.Time
}

// Charges returns an order's charges, oldest first.
func Charges(ctx context.Context, db postgres.DB, orderID int64) ([]Charge, error) {
	ops, err := chargeOperations(ctx, db, orderID)
	if err != nil {
		return nil, err
	}
	additional, err := queryAdditionalCharges(ctx, db, "order_id = $1", orderID)
	if err != nil {
		return nil, err
	}
	paid, err := queryPayments(ctx, db, "p.order_id = $1", orderID)
	if err != nil {
		return nil, err
	}
	disputes, err := DisputesByOrder(ctx, db, orderID)
	if err != nil {
		return nil, err
	}

	all := make([]Charge, len(ops))
	for i, op := range ops {
		c := Charge{ID: PaymentID(op.Key), OrderID: orderID, OpKey: op.Key, Attempt: AttemptOf(op)}
		if at := slices.IndexFunc(additional, func(a Charge) bool { return a.OpKey == op.Key }); at >= 0 {
			c = additional[at]
		} else if c.Amount, err = OperationAmount(op); err != nil {
			return nil, err
		}
		c.applyOperation(op)
		if at := slices.IndexFunc(paid, func(p Payment) bool { return p.OpKey == op.Key }); at >= 0 {
			c.applyPayment(paid[at])
			c.Disputes = disputes[orderID].Of(paid[at].PublicID)
		}
		all[i] = c
	}
	return all, nil
}

func (c *Charge) applyOperation(op once.Operation) {
	zero := money.Money{Currency: c.Amount.Currency}
	c.Captured, c.Refunded, c.RefundPending = zero, zero, zero
	c.PaymentIntent, c.FailureMessage, c.RequiresAction = op.ProviderRef, op.Error, RequiresAction(op)
	c.CreatedAt, c.FinalizedAt = op.CreatedAt, op.FinishedAt
	c.State = cmp.Or(ChargeState(op.Outcome), ChargeRequested)
	if op.State == once.Stuck {
		c.State = ChargeStuck
	}
}

func (c *Charge) applyPayment(p Payment) {
	c.Captured, c.Refunded, c.RefundPending, c.FinalizedAt = p.Amount, p.Refunded, p.RefundPending, p.FinalizedAt
	c.State = ChargeState(p.State)
	if p.State == PaymentCaptured {
		c.State = ChargeSucceeded
	}
}

func queryAdditionalCharges(ctx context.Context, db postgres.DB, where string, arg any) ([]Charge, error) {
	return collectRows(ctx, db, "reading additional charges", pgx.RowToStructByNameLax[Charge], `
		SELECT public_id AS id, order_id, purpose, sequence, op_key, (amount, currency) AS amount, requested_by
		FROM additional_charges
		WHERE `+where, arg)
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
	c, found, err := firstRow(queryAdditionalCharges(ctx, db, "public_id = $1", id))
	if prefix := strings.TrimPrefix(id, "pay_"); err == nil && !found && len(prefix) == paymentIDLength {
		var op once.Operation
		filter := opstore.Filter{Kind: ChargeKind, KeyPrefix: prefix}
		op, found, err = firstRow(opstore.NewQueries(db).List(ctx, filter))
		c.OrderID = orderIDOf(op)
	}
	if !found {
		return Charge{}, false, err
	}
	all, err := Charges(ctx, db, c.OrderID)
	return firstRow(slices.DeleteFunc(all, func(c Charge) bool { return c.ID != id }), err)
}

func chargeOperations(ctx context.Context, db postgres.DB, orderID int64) ([]once.Operation, error) {
	return opstore.NewQueries(db).OfKind(ctx, ChargeKind, orders.SubjectType, fmt.Sprint(orderID))
}

// LastCharge returns the latest attempt at an order's initial charge.
func LastCharge(ctx context.Context, db postgres.DB, orderID int64) (last once.Operation, found bool, err error) {
	ops, err := chargeOperations(ctx, db, orderID)
	for _, op := range ops {
		if AttemptOf(op) > AttemptOf(last) {
			last, found = op, true
		}
	}
	return last, found, err
}

// OpenCharges returns an order's charges that are in progress and have a PaymentIntent. Those waiting for 3D Secure
// come first.
func OpenCharges(ctx context.Context, db postgres.DB, orderID int64) ([]once.Operation, error) {
	ops, err := chargeOperations(ctx, db, orderID)
	var authenticating, others []once.Operation
	for _, op := range ops {
		switch {
		case RequiresAction(op):
			authenticating = append(authenticating, op)
		case op.ProviderRef != "" && op.State != once.Done && op.State != once.Stuck:
			others = append(others, op)
		}
	}
	return append(authenticating, others...), err
}

// OrdersRequiringAction returns the subset of orders that have a charge waiting for 3D Secure.
func OrdersRequiringAction(ctx context.Context, db postgres.DB, orderIDs ...int64) (map[int64]bool, error) {
	subjects := make([]string, len(orderIDs))
	for i, id := range orderIDs {
		subjects[i] = fmt.Sprint(id)
	}
	ops, err := opstore.NewQueries(db).List(ctx, opstore.Filter{
		Kind: ChargeKind, State: once.Waiting, Reason: ReasonRequiresAction,
		SubjectType: orders.SubjectType, SubjectIDs: subjects,
	})
	waiting := map[int64]bool{}
	for _, op := range ops {
		waiting[orderIDOf(op)] = true
	}
	return waiting, err
}

// RequiresAction reports whether a charge is waiting for the customer to complete 3D Secure.
func RequiresAction(op once.Operation) bool {
	return op.State == once.Waiting && op.Reason == ReasonRequiresAction
}

// IsInitialCharge reports whether op is an attempt at an order's initial charge.
func IsInitialCharge(op once.Operation) bool { return AttemptOf(op) > 0 }

// AttemptOf returns the attempt number of an initial charge, and 0 for any other operation.
func AttemptOf(op once.Operation) int {
	var id struct{ Attempt int }
	if op.Kind != ChargeKind || json.Unmarshal(op.Identity, &id) != nil {
		return 0
	}
	return id.Attempt
}

// CaptureMethodOf returns the capture method of a charge.
func CaptureMethodOf(op once.Operation) CaptureMethod {
	var p ChargeParams
	_ = json.Unmarshal(op.Params, &p) // a corrupt field does not stop the others from being decoded
	return cmp.Or(p.Capture, CaptureAutomatic)
}

// resultOf returns the stored result of a charge, or the zero value if it has none.
func resultOf(op once.Operation) ChargeResult {
	result, _ := charges.Result(op)
	return result
}

// chargeOf returns the charge that has checkpointed a PaymentIntent or, failing that, the latest attempt at the payment
// in its metadata. It returns once.ErrNotFound if there is neither.
func chargeOf(ctx context.Context, db postgres.DB, intent, orderID, payment string) (once.Operation, error) {
	charge, err := opstore.NewQueries(db).ByProviderRef(ctx, ChargeKind, intent)
	if !errors.Is(err, once.ErrNotFound) || payment == "" {
		return charge, err
	}
	queries := onceadmin.NewQueries(db)
	if payment != orderID {
		key, err := charges.Key(ChargeParams{OrderPublicID: orderID, PaymentID: payment})
		if err != nil {
			return charge, err
		}
		return queries.Get(ctx, key)
	}

	if charge, err = queries.Get(ctx, InitialChargeKey(orderID, 1)); err != nil {
		return charge, err
	}
	charge, _, err = LastCharge(ctx, db, orderIDOf(charge))
	return charge, err
}

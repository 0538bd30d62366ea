package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
)

// Charge topics. The result of an initial charge is published by the orders package.
const (
	TopicCheck        outbox.Topic = "payment.check_requested" // a status check
	TopicCharged      outbox.Topic = "charge.succeeded"
	TopicChargeFailed outbox.Topic = "charge.failed"
)

// TypeUndecided is the problem type for charging an order whose previous charge has no outcome yet.
const TypeUndecided = "payment-undecided"

// TypePending is the problem type for a request that needs a payment that has yet to succeed or be captured. Do not
// store this response. After a restore, the request may be the retry of one that succeeded, and a stored refusal
// would make the client retry with a new key.
const TypePending = "payment-pending"

func pendingError(message string) error {
	return apperr.New(apperr.Conflict, "%s", message).WithType(TypePending)
}

// Purpose is what an additional charge is for.
type Purpose string

// Purposes of additional charges.
const (
	Balance Purpose = "balance" // the rest of the order's total
	Partial Purpose = "partial" // part of the balance
	Tip     Purpose = "tip"     // on top of the total
)

func (p Purpose) valid() bool { return p == Balance || p == Partial || p == Tip }

// Check is the payload of TopicCheck.
type Check struct {
	OpKey once.Key `json:"op_key"`
	Kind  string   `json:"kind,omitempty"` // empty means ChargeKind
}

// RequestCheck requests an immediate status check of a charge, unless it has ended.
func RequestCheck(ctx context.Context, tx pgx.Tx, c Charge) error {
	if c.Outcome != "" {
		return nil
	}
	return publish(ctx, tx, TopicCheck, c.OrderID, Check{OpKey: c.OpKey})
}

// RequestRetry starts the attempt after failedAttempt at an order's initial charge. It does nothing if the order is
// not in the payment_failed state or that attempt already exists. It returns a Conflict if [CheckPayable]
// refuses the order.
func RequestRetry(
	ctx context.Context, tx pgx.Tx, ops *once.Client, store *orders.Store,
	order orders.Order, failedAttempt int, m Method,
) (started bool, err error) {
	order, err = orders.Lock(ctx, tx, order.ID)
	if err != nil || order.State != orders.PaymentFailed {
		return false, err
	}
	last, found, err := LastCharge(ctx, tx, order.ID)
	if err != nil || !found || last.Attempt != failedAttempt {
		return false, err
	}

	switch refusal, err := orphanRefusal(ctx, tx, order); {
	case err != nil:
		return false, err
	case refusal != nil:
		return false, refusal
	}
	if _, err := store.Reopen(ctx, tx, order.ID); err != nil {
		return false, err
	}
	err = submitAttempt(ctx, tx, ops, opstore.SourceHTTP, order, last, m)
	return err == nil, err
}

// submitAttempt enqueues the attempt that follows last. The caller has locked and reopened the order.
func submitAttempt(
	ctx context.Context, tx pgx.Tx, ops *once.Client, source string,
	order orders.Order, last Charge, m Method,
) error {
	m.Capture = last.Capture
	p := laterChargeParams(order, m)
	p.Attempt, p.Generation, p.PlacedAt = last.Attempt+1, last.NextGeneration, order.PlacedAt.UTC()
	if err := enqueueCharge(ctx, tx, ops, p.freeze(), source, ""); err != nil {
		return fmt.Errorf("starting attempt %d of order %d: %w", p.Attempt, order.ID, err)
	}
	return nil
}

// enqueueCharge records a charge's operation and its row.
func enqueueCharge(ctx context.Context, tx pgx.Tx, ops *once.Client, p ChargeParams, source, actor string) error {
	key, err := charges.EnqueueTx(ctx, ops, tx, p, &once.Options{Source: source})
	if err != nil {
		return err
	}
	return insertCharges(ctx, tx, newCharge{ChargeParams: p, Key: key, RequestedBy: actor})
}

func laterChargeParams(order orders.Order, m Method) ChargeParams {
	return ChargeParams{
		OrderID: order.ID, OrderPublicID: order.PublicID,
		Amount: order.Total.Amount, Currency: order.Total.Currency, Method: m,
	}
}

// ChargeRequest is a request to charge an existing order.
type ChargeRequest struct {
	ID      string // pay_…; a retry must use the same ID
	OrderID int64
	Purpose Purpose
	Amount  int64 // minor units; optional for Balance
	Method  Method
	Actor   string
	Source  string
}

// RequestCharge requests an order's next charge and returns its public ID. For the Balance of an order whose payment
// failed, that is a new attempt at the initial charge, which ignores r.ID, so the caller must deduplicate requests.
// Anything else goes to [RequestAdditionalCharge].
func RequestCharge(
	ctx context.Context, tx pgx.Tx, ops *once.Client, store *orders.Store, r ChargeRequest,
) (id string, err error) {
	if err := r.validate(); err != nil {
		return "", err
	}
	order, err := orders.Lock(ctx, tx, r.OrderID)
	if err != nil {
		return "", err
	}
	if order.State != orders.PaymentFailed || r.Purpose != Balance {
		additional, _, err := RequestAdditionalCharge(ctx, tx, ops, r)
		return additional.ID, err
	}

	if r.Amount != 0 && r.Amount != order.Total.Amount {
		return "", apperr.InvalidField("amount",
			"The order is unpaid. Omit the amount or use its total, %s.", order.Total)
	}
	last, found, err := LastCharge(ctx, tx, order.ID)
	if err != nil {
		return "", err
	}
	if !found {
		return "", fmt.Errorf("order %d failed without a charge", order.ID)
	}
	if _, err := RequestRetry(ctx, tx, ops, store, order, last.Attempt, r.Method); err != nil {
		return "", err
	}
	return InitialChargeID(InitialChargeKey(order.PublicID, last.Attempt+1)), nil
}

// RequestAdditionalCharge requests another charge for a paid order. It reserves the amount under a lock, so
// concurrent requests, other than tips, cannot exceed the order's total.
//
// If r.ID exists, it returns that charge as a duplicate, or a Conflict if the request differs. While the initial
// charge has no outcome, it returns a Conflict of TypeUndecided for a Balance, and otherwise of TypePending.
func RequestAdditionalCharge(
	ctx context.Context, tx pgx.Tx, ops *once.Client, r ChargeRequest,
) (c Charge, duplicate bool, err error) {
	if err := r.validate(); err != nil {
		return c, false, err
	}
	order, err := orders.Lock(ctx, tx, r.OrderID)
	if err != nil {
		return c, false, err
	}

	c, found, err := findCharge(ctx, tx, r.ID)
	switch {
	case err != nil:
		return c, false, err
	case found && (c.OrderID != r.OrderID || c.Purpose != r.Purpose || r.Amount != 0 && c.Amount.Amount != r.Amount):
		return Charge{}, false, idConflict(r.ID)
	case found:
		return c, true, nil
	case order.State == orders.Authorized, order.State == orders.Placed && r.Purpose != Balance:
		return c, false, pendingError("The order has not been paid yet. Only a paid order can have additional charges.")
	case order.State == orders.Placed:
		return c, false, apperr.New(apperr.Conflict, "The order's payment is in progress or its outcome is unknown. "+
			"Wait for the result to avoid charging twice.").WithType(TypeUndecided)
	case order.State != orders.Paid:
		return c, false, apperr.New(apperr.Conflict,
			"The order is %s. Only a paid order can have additional charges.", order.State)
	}

	if r.Amount, err = r.checkedAmount(ctx, tx, order); err != nil {
		return c, false, err
	}
	if err := createAdditionalCharge(ctx, tx, ops, order, r); err != nil {
		return c, false, err
	}
	c, err = FindCharge(ctx, tx, r.ID)
	return c, false, err
}

// checkedAmount returns the amount to charge to a paid order that the caller has locked.
func (r ChargeRequest) checkedAmount(ctx context.Context, tx pgx.Tx, order orders.Order) (int64, error) {
	balance, err := openBalance(ctx, tx, order)
	if err != nil {
		return 0, err
	}
	if err := r.validateAmount(balance); err != nil || r.Amount != 0 {
		return r.Amount, err
	}

	// After a restore, this may be a retry of the request that made the initial payment with another card.
	initial, _, err := LastCharge(ctx, tx, order.ID)
	if initial.Adopted {
		return 0, apperr.InvalidField("amount",
			"The order's payment was recovered from Stripe. To charge the remaining %s, specify the amount.", balance)
	}
	return balance.Amount, err
}

// openBalance returns the part of an order's total that is neither captured nor reserved by an additional charge.
func openBalance(ctx context.Context, db postgres.DB, order orders.Order) (money.Money, error) {
	var reserved int64
	err := db.QueryRow(ctx, `
		SELECT coalesce(sum(amount), 0)
		FROM charges
		WHERE order_id = $1 AND state = 'requested' AND purpose IN ('balance', 'partial')`, order.ID).Scan(&reserved)
	if err != nil {
		return money.Money{}, fmt.Errorf("summing the additional charges of order %d: %w", order.ID, err)
	}
	amount := order.Total.Amount - order.AmountCaptured.Amount - reserved
	return money.Money{Amount: amount, Currency: order.Total.Currency}, nil
}

// createAdditionalCharge reserves the amount and enqueues the operation. The caller has locked the order.
func createAdditionalCharge(
	ctx context.Context, tx pgx.Tx, ops *once.Client, order orders.Order, r ChargeRequest,
) error {
	p := laterChargeParams(order, r.Method)
	p.AdditionalID, p.Purpose, p.Amount = r.ID, r.Purpose, r.Amount
	err := tx.QueryRow(ctx, `
		SELECT coalesce(max(sequence), 0) + 1
		FROM charges
		WHERE order_id = $1 AND purpose = $2`, order.ID, r.Purpose).Scan(&p.Sequence)
	if err != nil {
		return fmt.Errorf("numbering the additional charges of order %d: %w", order.ID, err)
	}
	return insertError(r.ID, enqueueCharge(ctx, tx, ops, p.freeze(), r.Source, r.Actor))
}

func (r ChargeRequest) validate() error {
	switch {
	case !r.Purpose.valid():
		return apperr.InvalidField("purpose", "Use balance, partial or tip.")
	case r.Amount == 0 && r.Purpose != Balance:
		return apperr.InvalidField("amount", "The amount must be positive.")
	case !IsPaymentMethodID(r.Method.PaymentMethod + r.Method.ConfirmationToken):
		return apperr.InvalidField("payment_method", "Use a payment method ID, such as pm_card_visa.")
	case r.Method.Capture == CaptureManual:
		return apperr.New(apperr.Invalid, "Only an order's initial charge supports manual capture.")
	}
	return validateRequest(r.ID, "pay", r.Actor, r.Amount)
}

func (r ChargeRequest) validateAmount(balance money.Money) error {
	minimum := money.Money{Amount: money.MinAmount(balance.Currency), Currency: balance.Currency}
	maximum := money.Money{Amount: money.MaxAmount(balance.Currency), Currency: balance.Currency}
	switch {
	case r.Purpose != Tip && (balance.Amount == 0 || r.Amount > balance.Amount):
		return apperr.InvalidField("amount", "Only %s is left to charge.", balance)
	case r.Amount == 0:
		return nil
	case r.Purpose == Balance && r.Amount != balance.Amount:
		return apperr.InvalidField("amount", "The balance is %s. To charge less, use the purpose partial.", balance)
	case r.Amount < minimum.Amount || r.Amount > maximum.Amount:
		return apperr.InvalidField("amount", "The amount must be at least %s and at most %s.", minimum, maximum)
	}
	return validateStep(r.Amount, balance.Currency)
}

// AdditionalChargeEvent is the payload of TopicCharged and TopicChargeFailed.
type AdditionalChargeEvent struct {
	ID            string    `json:"id"`
	OrderID       int64     `json:"order_id"`
	OrderPublicID string    `json:"order_public_id"`
	Purpose       Purpose   `json:"purpose"`
	Sequence      int       `json:"sequence"`
	Amount        int64     `json:"amount"` // minor units
	Currency      string    `json:"currency"`
	ChargedAt     time.Time `json:"charged_at,omitzero"` // zero if the charge failed
}

func (p ChargeParams) event(chargedAt time.Time) AdditionalChargeEvent {
	return AdditionalChargeEvent{
		ID: p.AdditionalID, OrderID: p.OrderID, OrderPublicID: p.OrderPublicID, Purpose: p.Purpose,
		Sequence: p.Sequence, Amount: p.Amount, Currency: p.Currency, ChargedAt: chargedAt,
	}
}

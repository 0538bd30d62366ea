package payments

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// Capture and void topics. Their payload is CaptureParams.
const (
	TopicCaptured      outbox.Topic = "capture.succeeded"
	TopicCaptureFailed outbox.Topic = "capture.failed"
	TopicVoided        outbox.Topic = "void.succeeded"
	TopicVoidFailed    outbox.Topic = "void.failed"
)

// CaptureRequest is a request to capture an authorization.
type CaptureRequest struct {
	ID      string // cap_…; a retry must use the same ID
	OrderID int64
	Payment string // pay_…; optional
	Amount  int64  // minor units; 0 captures everything, and a partial capture releases the rest
	Reason  string
	Actor   string
	Source  string
}

// VoidRequest is a request to cancel an authorization.
type VoidRequest struct {
	ID      string // void_…; a retry must use the same ID
	OrderID int64
	Payment string // pay_…; optional
	Reason  string
	Actor   string
	Source  string
}

// Capture is the record of a capture or void.
type Capture struct {
	ID             string // cap_… or void_…, or the PaymentIntent's ID if it happened in Stripe
	OrderID        int64
	Payment        string   // pay_…
	OpKey          once.Key // empty if it happened in Stripe
	Void           bool
	Amount         money.Money // zero for a void
	State          string      // StateRequested, StateSucceeded or StateFailed
	Reason         string
	RequestedBy    string
	FailureMessage string
	CreatedAt      time.Time
	FinalizedAt    *time.Time
}

// CaptureParams are the frozen parameters of a capture or void.
type CaptureParams struct {
	ID            string `json:"id"`
	OrderID       int64  `json:"order_id"`
	OrderPublicID string `json:"order_public_id"`
	PaymentIntent string `json:"payment_intent"`
	Amount        int64  `json:"amount"` // minor units; 0 for a void
	Currency      string `json:"currency"`
}

// authorizationAction holds what differs between a capture and a void.
type authorizationAction struct {
	kind              once.Kind[CaptureParams, CaptureResult]
	idPrefix          string
	succeeded, failed outbox.Topic
}

var (
	captureAction = &authorizationAction{authorizationKind(CaptureKind), "cap", TopicCaptured, TopicCaptureFailed}
	voidAction    = &authorizationAction{authorizationKind(VoidKind), "void", TopicVoided, TopicVoidFailed}
)

func authorizationKind(name string) once.Kind[CaptureParams, CaptureResult] {
	return once.NewKind[CaptureParams, CaptureResult](name, func(p CaptureParams) once.ID {
		return once.ID{"orderId": p.OrderPublicID, name + "Id": p.ID}
	}).WithSubject(func(p CaptureParams) (string, string) { return orderSubject(p.OrderID) })
}

// RequestCapture requests a capture in tx. It returns a Conflict if another capture or void of the payment is in
// progress or has succeeded.
//
// If r.ID exists, it returns that capture as a duplicate, or a Conflict if r names another order, payment or amount.
func RequestCapture(
	ctx context.Context, tx pgx.Tx, ops *once.Client, r CaptureRequest,
) (c Capture, duplicate bool, err error) {
	return captureAction.request(ctx, tx, ops, r)
}

// RequestVoid requests a void in tx, under the same rules as [RequestCapture].
func RequestVoid(
	ctx context.Context, tx pgx.Tx, ops *once.Client, r VoidRequest,
) (c Capture, duplicate bool, err error) {
	return voidAction.request(ctx, tx, ops, CaptureRequest{
		ID: r.ID, OrderID: r.OrderID, Payment: r.Payment, Reason: r.Reason, Actor: r.Actor, Source: r.Source,
	})
}

func (a *authorizationAction) request(
	ctx context.Context, tx pgx.Tx, ops *once.Client, r CaptureRequest,
) (c Capture, duplicate bool, err error) {
	if err := validateAdjustment(r.ID, a.idPrefix, r.Actor, r.Reason, r.Amount); err != nil {
		return c, false, err
	}
	if err := lockOrderPayments(ctx, tx, r.OrderID); err != nil {
		return c, false, err
	}

	c, found, err := queryCapture(ctx, tx, "c.public_id = $1", r.ID)
	if found && !r.matches(c) {
		return Capture{}, false, idConflict(r.ID)
	}
	if found || err != nil {
		return c, found, err
	}

	pay, err := lockRequestedPayment(ctx, tx, r.OrderID, r.Payment, PaymentAuthorized)
	if err != nil {
		return c, false, err
	}
	if a == captureAction {
		r.Amount = cmp.Or(r.Amount, pay.Authorized.Amount)
	} else if duplicate, err = adoptVoid(ctx, tx, ops, pay, r); err != nil {
		return c, false, err
	}
	if !duplicate {
		if err := checkCapturable(ctx, tx, pay, r.Amount); err != nil {
			return c, false, err
		}
		if err := createCapture(ctx, tx, ops, pay, a, r); err != nil {
			return c, false, err
		}
	}
	c, err = FindCapture(ctx, tx, r.ID)
	return c, duplicate, err
}

func (r CaptureRequest) matches(existing Capture) bool {
	return r.OrderID == existing.OrderID &&
		(r.Payment == "" || r.Payment == existing.Payment) &&
		(r.Amount == 0 || r.Amount == existing.Amount.Amount)
}

func checkCapturable(ctx context.Context, tx pgx.Tx, pay Payment, amount int64) error {
	other, found, err := liveCapture(ctx, tx, pay.ID)
	switch {
	case err != nil:
		return err
	case pay.State == PaymentCaptured:
		return apperr.New(apperr.Conflict, "The payment has already been captured (%s).", pay.Amount)
	case pay.State == PaymentCanceled:
		return apperr.New(apperr.Conflict, "The authorization has been voided or has expired.")
	case found:
		return apperr.New(apperr.Conflict, "Another capture or void is already in progress: %s.", other.ID)
	case amount > pay.Authorized.Amount:
		return apperr.InvalidField("amount", "Only %s is authorized.", pay.Authorized)
	}
	return validateStep(amount, pay.Amount.Currency)
}

// createCapture inserts a capture or void and enqueues its operation. The caller has locked the payment.
func createCapture(
	ctx context.Context, tx pgx.Tx, ops *once.Client, pay Payment, a *authorizationAction, r CaptureRequest,
) error {
	key, err := a.kind.EnqueueTx(ctx, ops, tx, CaptureParams{
		ID: r.ID, OrderID: pay.OrderID, OrderPublicID: pay.OrderPublicID,
		PaymentIntent: pay.ProviderRef, Amount: r.Amount, Currency: pay.Amount.Currency,
	}, &once.Options{Source: r.Source})
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, `
		INSERT INTO captures
			(public_id, order_id, payment_id, op_key, action, amount, currency, reason, requested_by, state)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, 'requested')`,
		r.ID, pay.OrderID, pay.ID, key, a.kind.Name(), r.Amount, pay.Amount.Currency, r.Reason, r.Actor)
	return insertError(r.ID, err)
}

// adoptVoid handles the retry of a void that a restore erased and importCapture has since recorded. Stripe's cancel
// endpoint takes no metadata, so the imported record lacks the original ID. The retried request replaces it, and its
// operation finds the PaymentIntent already canceled.
func adoptVoid(
	ctx context.Context, tx pgx.Tx, ops *once.Client, pay Payment, r CaptureRequest,
) (adopted bool, err error) {
	tag, err := tx.Exec(ctx, `
		DELETE FROM captures
		WHERE payment_id = $1 AND action = 'void' AND state <> 'failed' AND op_key IS NULL AND requested_by = $2`,
		pay.ID, actorRecovery)
	if err != nil {
		return false, fmt.Errorf("adopting the void of %s: %w", pay.PublicID, err)
	}
	if tag.RowsAffected() == 0 {
		return false, nil
	}
	return true, createCapture(ctx, tx, ops, pay, voidAction, r)
}

// finalizeCapture ends a capture or void request and publishes its result. cause is the handler's error.
func finalizeCapture(ctx context.Context, tx pgx.Tx, key once.Key, cause error) error {
	rows, _ := tx.Query(ctx, `
		UPDATE captures c
		SET `+setFinalized+`
		FROM payments p, orders o
		WHERE c.op_key = @key AND c.state = 'requested' AND p.id = c.payment_id AND o.id = c.order_id
		RETURNING c.public_id, o.id, o.public_id, p.provider_ref, c.amount, c.currency`,
		pgx.NamedArgs{"key": key, "failure": failureMessage(cause)})
	p, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByPos[CaptureParams])
	if err != nil {
		return fmt.Errorf("finalizing capture or void %s: %w", key, err)
	}
	if err := wakeShipment(ctx, tx, p.OrderID); err != nil {
		return err
	}

	action := captureAction
	if p.Amount == 0 {
		action = voidAction
	}
	if cause != nil {
		return publish(ctx, tx, action.failed, p.OrderID, p)
	}
	return publish(ctx, tx, action.succeeded, p.OrderID, p)
}

// Captures returns an order's captures and voids, oldest first.
func Captures(ctx context.Context, db postgres.DB, orderID int64) ([]Capture, error) {
	return queryCaptures(ctx, db, "c.order_id = $1 ORDER BY c.id", orderID)
}

// FindCapture returns the capture or void with a public ID, or a NotFound error.
func FindCapture(ctx context.Context, db postgres.DB, id string) (Capture, error) {
	c, found, err := queryCapture(ctx, db, "c.public_id = $1", id)
	if err == nil && !found {
		err = apperr.New(apperr.NotFound, "There is no such capture.")
	}
	return c, err
}

// liveCapture returns the payment's capture or void that is in progress or has succeeded.
func liveCapture(ctx context.Context, db postgres.DB, paymentID int64) (Capture, bool, error) {
	return queryCapture(ctx, db, "c.payment_id = $1 AND c.state <> 'failed'", paymentID)
}

func queryCapture(ctx context.Context, db postgres.DB, where string, arg any) (Capture, bool, error) {
	return firstRow(queryCaptures(ctx, db, where, arg))
}

func queryCaptures(ctx context.Context, db postgres.DB, where string, arg any) ([]Capture, error) {
	return collectRows(ctx, db, "reading captures", pgx.RowToStructByName[Capture], `
		SELECT c.public_id AS id, c.order_id, p.public_id AS payment, coalesce(c.op_key, '') AS op_key,
			c.action = 'void' AS void, (c.amount, c.currency) AS amount, c.state, c.reason, c.requested_by,
			coalesce(c.failure_message, '') AS failure_message, c.created_at, c.finalized_at
		FROM captures c
		JOIN payments p ON p.id = c.payment_id
		WHERE `+where, arg)
}

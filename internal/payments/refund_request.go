package payments

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"shop/internal/outbox"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/opstore"
)

// Refund topics.
const (
	TopicRefunded     outbox.Topic = "refund.succeeded"
	TopicRefundFailed outbox.Topic = "refund.failed"
)

// RefundRequest is a request to refund a payment.
type RefundRequest struct {
	ID      string // rfd_…; a retry must use the same ID
	OrderID int64
	Payment string // pay_…; optional if the order has one payment
	Amount  int64  // minor units; 0 refunds the remaining amount
	Reason  string
	Actor   string
	Source  string
}

// Refund is the record of a refund.
type Refund struct {
	ID             int64
	PublicID       string // rfd_…, or Stripe's ID if it was created in Stripe
	OrderID        int64
	OrderPublicID  string
	PaymentID      int64
	Payment        string // pay_…
	PaymentIntent  string
	OpKey          once.Key // empty if it was created in Stripe
	ProviderRef    string   // Stripe's ID; for one that the shop requested, only once finalized
	Amount         money.Money
	State          string // StateRequested, StateSucceeded or StateFailed
	Reason         string
	RequestedBy    string
	FailureCode    string // Stripe's failure_reason or a refusal's code, if known; see also Canceled
	FailureMessage string
	CreatedAt      time.Time
	FinalizedAt    *time.Time
	ReversedAt     *time.Time // set if it failed after it had succeeded
	Overdue        bool       // it is an ExceptionPendingRefund
	Stuck          bool       // its operation has stopped, and needs an operator
	Abandoned      bool       // an operator has ended its operation; State is then StateFailed
	PaymentOwes    bool       // its payment has a Debt, which may stem from another refund
}

// pendingInStripe reports whether r was created in Stripe and has not ended. No operation follows it, so a sync must.
func (r Refund) pendingInStripe() bool { return r.State == StateRequested && r.OpKey == "" }

// RefundParams are the frozen parameters of a refund, and the payload of TopicRefundFailed.
type RefundParams struct {
	RefundID      string `json:"refund_id"`
	OrderID       int64  `json:"order_id"`
	OrderPublicID string `json:"order_public_id"`
	PaymentIntent string `json:"payment_intent"`
	Amount        int64  `json:"amount"` // minor units
	Currency      string `json:"currency"`
}

// Refunded is the payload of TopicRefunded.
type Refunded struct {
	RefundParams
	Paid int64     `json:"paid"` // total captured for the order, in minor units
	Net  int64     `json:"net"`  // Paid minus this and all earlier refunds and repayments
	At   time.Time `json:"refunded_at"`
}

var refunds = once.NewKind[RefundParams, RefundResult](RefundKind, func(p RefundParams) once.ID {
	return once.ID{"orderId": p.OrderPublicID, "refundId": p.RefundID}
}).WithSubject(func(p RefundParams) (string, string) { return orderSubject(p.OrderID) })

func (p Payment) refundParams(id string, amount int64) RefundParams {
	return RefundParams{
		RefundID: id, OrderID: p.OrderID, OrderPublicID: p.OrderPublicID,
		PaymentIntent: p.ProviderRef, Amount: amount, Currency: p.Amount.Currency,
	}
}

func (r Refund) params() RefundParams {
	return RefundParams{
		RefundID: r.PublicID, OrderID: r.OrderID, OrderPublicID: r.OrderPublicID,
		PaymentIntent: r.PaymentIntent, Amount: r.Amount.Amount, Currency: r.Amount.Currency,
	}
}

// RequestRefund requests a refund in tx, which must come from postgres.InTx. It reserves the amount under a lock, so
// concurrent requests cannot exceed the payment.
//
// If r.ID exists, it returns that refund as a duplicate, or a Conflict if r names another order, payment or amount.
func RequestRefund(
	ctx context.Context, tx pgx.Tx, ops *once.Client, r RefundRequest,
) (refund Refund, duplicate bool, err error) {
	if err := validateAdjustment(r.ID, "rfd", r.Actor, r.Reason, r.Amount); err != nil {
		return refund, false, err
	}
	if err := lockOrderPayments(ctx, tx, r.OrderID); err != nil {
		return refund, false, err
	}

	refund, found, err := queryRefund(ctx, tx, "r.public_id = $1", r.ID)
	if found && !r.matches(refund) {
		return Refund{}, false, idConflict(r.ID)
	}
	if found || err != nil {
		return refund, found, err
	}

	pay, err := lockRequestedPayment(ctx, tx, r.OrderID, r.Payment, PaymentCaptured)
	if err != nil {
		return refund, false, err
	}
	if err := checkRefundable(pay, r.Amount); err != nil {
		return refund, false, err
	}
	if err := checkNotSettling(ctx, tx, r.OrderID); err != nil {
		return refund, false, err
	}
	r.Amount = cmp.Or(r.Amount, pay.Refundable().Amount)
	if err := createRefund(ctx, tx, ops, pay, r); err != nil {
		return refund, false, err
	}
	refund, err = FindRefund(ctx, tx, r.ID)
	return refund, false, err
}

func (r RefundRequest) matches(existing Refund) bool {
	return r.OrderID == existing.OrderID &&
		(r.Payment == "" || r.Payment == existing.Payment) &&
		(r.Amount == 0 || r.Amount == existing.Amount.Amount)
}

func checkRefundable(pay Payment, amount int64) error {
	switch remaining := pay.Refundable(); {
	case pay.State == PaymentAuthorized:
		return pendingError("The payment has not been captured. To release an authorization, void it.")
	case pay.State != PaymentCaptured:
		return apperr.New(apperr.Conflict, "The authorization has been voided or has expired.")
	case remaining.Amount == 0 || amount > remaining.Amount:
		return apperr.New(apperr.Invalid, "Only %s is left to refund.", remaining)
	}
	return validateStep(amount, pay.Amount.Currency)
}

// createRefund reserves the amount and enqueues the operation. The caller has locked the payment.
func createRefund(ctx context.Context, tx pgx.Tx, ops *once.Client, pay Payment, r RefundRequest) error {
	key, err := refunds.EnqueueTx(ctx, ops, tx, pay.refundParams(r.ID, r.Amount), &once.Options{Source: r.Source})
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, `
		INSERT INTO refunds (public_id, order_id, payment_id, op_key, amount, currency, reason, requested_by, state)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, 'requested')`,
		r.ID, pay.OrderID, pay.ID, key, r.Amount, pay.Amount.Currency, r.Reason, r.Actor)
	return insertError(r.ID, err)
}

// importRefund records a refund found at Stripe, or the outcome of one that it has recorded as pending.
//
// If the refund is ours but a restore erased the request, importRefund recreates the request under its original ID.
// The operation then finds the refund at Stripe, and the client's retry is an ordinary duplicate.
func (s *Service) importRefund(ctx context.Context, tx pgx.Tx, pay Payment, r *sdk.Refund) error {
	if err := lockOrderPayments(ctx, tx, pay.OrderID); err != nil {
		return err
	}
	recorded, found, err := queryRefund(ctx, tx, "r.provider_ref = $1", r.ID)
	if err != nil {
		return err
	}
	if found {
		return finalizeImportedRefund(ctx, tx, recorded, r)
	}

	id := r.Metadata[stripe.MetadataRefund]
	if key, err := refunds.Key(pay.refundParams(id, r.Amount)); err == nil && key == stripe.OperationOf(r) {
		existing, found, err := queryRefund(ctx, tx, "r.public_id = $1", id)
		if err != nil || existing.OpKey == key && existing.PaymentID == pay.ID && existing.State == StateRequested {
			return err // its operation will record it
		}
		if !found {
			return createRefund(ctx, tx, s.ops, pay, RefundRequest{
				ID: id, Amount: r.Amount,
				Reason: reasonRecovered, Actor: actorRecovery, Source: opstore.SourceReconcile,
			})
		}
	}

	if err := warnOfRefund(ctx, tx, r); err != nil {
		return err
	}
	if err := warnIfRepeated(ctx, tx, pay, r); err != nil {
		return err
	}
	if err := recordFailedDuplicate(ctx, tx, pay, r); err != nil {
		return err
	}
	state, failure := refundState(r), failureOfRefund(r)
	_, err = tx.Exec(ctx, `
		INSERT INTO refunds (public_id, provider_ref, order_id, payment_id, amount, currency, state, requested_by,
			reason, failure_code, failure_message, finalized_at)
		VALUES ($1, $1, $2, $3, $4, $5, $6, $7, 'created in Stripe', $8, $9,
			CASE WHEN $6 <> 'requested' THEN clock_timestamp() END)`,
		r.ID, pay.OrderID, pay.ID, r.Amount, r.Currency, state, actorProvider, failure.code, failure.message)
	if err != nil || state != StateSucceeded {
		return insertError(r.ID, err)
	}
	return recordRefunded(ctx, tx, pay.refundParams(r.ID, r.Amount))
}

// refundState returns the state that corresponds to a Stripe refund's status.
func refundState(r *sdk.Refund) string {
	switch {
	case r.Status == sdk.RefundStatusSucceeded:
		return StateSucceeded
	case stripe.Unsuccessful(r):
		return StateFailed
	}
	return StateRequested
}

// finalizeImportedRefund records and publishes the outcome of a refund that was imported while pending, if it has one.
// The caller has locked the order's payments.
func finalizeImportedRefund(ctx context.Context, tx pgx.Tx, local Refund, remote *sdk.Refund) error {
	if !local.pendingInStripe() || refundState(remote) == StateRequested {
		return nil
	}
	failure := failureOfRefund(remote)
	_, err := tx.Exec(ctx, `
		UPDATE refunds
		SET failure_code = @code, `+setFinalized+`
		WHERE id = @id`, pgx.NamedArgs{"id": local.ID, "code": failure.code, "failure": failure.message})
	if err != nil {
		return fmt.Errorf("finalizing refund %s: %w", local.PublicID, err)
	}
	if stripe.Unsuccessful(remote) {
		return publish(ctx, tx, TopicRefundFailed, local.OrderID, local.params())
	}
	return recordRefunded(ctx, tx, local.params())
}

// finalizeRefund ends the request and publishes its result.
func finalizeRefund(
	ctx context.Context, tx pgx.Tx, key once.Key, orderID int64, r RefundResult, failure refundFailure,
) error {
	if err := lockOrderPayments(ctx, tx, orderID); err != nil {
		return err
	}
	var id string
	err := tx.QueryRow(ctx, `
		UPDATE refunds
		SET provider_ref = nullif(@ref, ''), amount = @amount, failure_code = @code, `+setFinalized+`
		WHERE op_key = @key AND state = 'requested'
		RETURNING public_id`,
		pgx.NamedArgs{
			"key": key, "ref": r.Refund, "amount": r.Amount, "code": failure.code, "failure": failure.message,
		}).Scan(&id)
	if err != nil {
		return fmt.Errorf("finalizing refund %s: %w", key, err)
	}

	refund, err := FindRefund(ctx, tx, id)
	if err != nil {
		return err
	}
	if refund.State == StateFailed {
		if topic := syncAfterFailure(refund.FailureCode); topic != "" {
			if err := publish(ctx, tx, topic, orderID, SyncRequest{PaymentIntent: refund.PaymentIntent}); err != nil {
				return err
			}
		}
		return publish(ctx, tx, TopicRefundFailed, refund.OrderID, refund.params())
	}
	if err := warnIfSettled(ctx, tx, refund.PaymentIntent); err != nil {
		return err
	}
	return recordRefunded(ctx, tx, refund.params())
}

// recordRefunded applies a successful refund to the order's stock, and publishes it with the order's current totals.
// The caller has locked the order's payments.
func recordRefunded(ctx context.Context, tx pgx.Tx, p RefundParams) error {
	if err := syncStock(ctx, tx, p.OrderID); err != nil {
		return err
	}
	event := Refunded{RefundParams: p}
	err := tx.QueryRow(ctx, `
		SELECT sum(amount),
			greatest(0,
				sum(amount - repaid) - (SELECT sum(amount) FROM refunds WHERE order_id = $1 AND state = 'succeeded')),
			clock_timestamp()
		FROM payments
		WHERE order_id = $1`, p.OrderID).Scan(&event.Paid, &event.Net, &event.At)
	if err != nil {
		return fmt.Errorf("summing the payments of order %d: %w", p.OrderID, err)
	}
	return publish(ctx, tx, TopicRefunded, p.OrderID, event)
}

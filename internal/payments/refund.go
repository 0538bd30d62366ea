package payments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/payments/stripe"
	"shop/internal/platform/money"
)

// RefundResult is the stored result of a refund.
type RefundResult struct {
	Refund   string `json:"refund"` // Stripe's ID; empty if Stripe refused to create it
	Amount   int64  `json:"amount"` // minor units
	Currency string `json:"currency"`
}

// refundCheckpoint is the state that a refund keeps between leases.
type refundCheckpoint struct {
	// ServerError means that Stripe responded with a 500. It may still create the refund at any later time
	// (https://docs.stripe.com/error-low-level#server-errors).
	ServerError bool `json:"server_error"`
}

// Refund is the [once.Handler] for RefundKind.
//
// Unlike a charge, a refund moves money in a single call and cannot be canceled. Refund therefore always lists the
// payment's refunds first, which finds one left by a crash or a restore even after its idempotency key has expired.
// A request to abandon it succeeds only if that list does not have it.
func (s *Service) Refund(ctx context.Context, lease *once.Op) error {
	var p RefundParams
	if err := lease.DecodeParams(&p); err != nil {
		return err
	}
	return s.handleError(ctx, lease, s.runRefund(ctx, lease, p))
}

func (s *Service) runRefund(ctx context.Context, lease *once.Op, p RefundParams) error {
	if err := s.checkRetryBudget(lease); err != nil {
		return err
	}
	if lease.ProviderRef != "" {
		return s.resumeRefund(ctx, lease, p, lease.ProviderRef)
	}

	existing, err := s.listRefunds(ctx, lease, p.PaymentIntent)
	if err != nil {
		return err
	}
	for _, refund := range slices.Backward(existing) { // oldest first, in case the metadata was copied
		if refund.Operation == lease.Key {
			return recordRefund(ctx, lease, p, refund)
		}
	}
	if lease.CancelRequested {
		canceled := once.Completion{Outcome: once.Canceled, Error: AbandonedMessage}
		return completeRefund(ctx, lease, p, canceled, AbandonedMessage)
	}
	if s.keyExpired(lease) {
		return markRefundExpired(ctx, lease)
	}
	if stuck, err := s.holdIfReplaced(ctx, lease, existing); stuck || err != nil {
		return err
	}

	refund, err := post(ctx, lease, func(ctx context.Context) (stripe.Refund, once.CallInfo, error) {
		return s.gateway.CreateRefund(ctx, lease.Key, stripe.RefundParams{
			PaymentIntent: p.PaymentIntent,
			Amount:        p.Amount,
			Metadata:      map[string]string{stripe.MetadataOrder: p.OrderPublicID, stripe.MetadataRefund: p.RefundID},
		})
	})
	switch {
	case errors.Is(err, errReplayed):
		return s.resumeRefund(ctx, lease, p, refund.ID)
	case err != nil:
		return handleRefundError(ctx, lease, p, err)
	}
	return recordRefund(ctx, lease, p, refund)
}

// holdIfReplaced marks an unsent refund stuck if a restore has erased a later refund of the same payment. In the
// erased history this one did not succeed, so the later one may be its replacement. An operator's retry sends it.
func (s *Service) holdIfReplaced(
	ctx context.Context, lease *once.Op, existing []stripe.Refund,
) (stuck bool, _ error) {
	if lease.Reason == ReasonPossiblyReplaced {
		return false, nil
	}
	for _, other := range existing {
		id := other.Metadata[stripe.MetadataRefund]
		if id == "" || other.Unsuccessful() || other.Created.Before(lease.CreatedAt.Truncate(time.Second)) {
			continue
		}
		local, found, err := queryRefund(ctx, s.pool, "r.public_id = $1", id)
		if err != nil {
			return false, err
		}
		if !found || local.RequestedBy == actorRecovery && local.CreatedAt.After(lease.CreatedAt) {
			return true, lease.MarkStuck(ctx, once.StuckParams{
				Reason: ReasonPossiblyReplaced, OutcomeUnknown: lease.OutcomeUnknown,
				Error: fmt.Sprintf("A database restore erased the later refund %s of %s, which may have replaced this "+
					"one. Abandon this refund, or replay it to send both.", id, amountOf(other)),
			}, nil)
		}
	}
	return false, nil
}

// resumeRefund records the current state of a refund that exists at Stripe.
func (s *Service) resumeRefund(ctx context.Context, lease *once.Op, p RefundParams, id string) error {
	refund, err := call(ctx, lease, func(ctx context.Context) (stripe.Refund, once.CallInfo, error) {
		return s.gateway.RetrieveRefund(ctx, id)
	})
	if err != nil {
		lease.OutcomeUnknown = true
		return err
	}
	return recordRefund(ctx, lease, p, refund)
}

func recordRefund(ctx context.Context, lease *once.Op, p RefundParams, refund stripe.Refund) error {
	actual := money.Money{Amount: refund.Amount, Currency: refund.Currency}
	if expected := (money.Money{Amount: p.Amount, Currency: p.Currency}); actual != expected {
		return lease.MarkStuck(ctx, mismatchParams(refund.ID, actual, expected), nil)
	}

	result := once.Completion{Outcome: once.Succeeded, ProviderRef: refund.ID}
	switch refund.Status {
	case stripe.StatusSucceeded:
		return completeRefund(ctx, lease, p, result, "")
	case stripe.StatusFailed, stripe.StatusCanceled:
		result.Outcome, result.Error = once.Failed, "the refund's status at Stripe is "+refund.Status
		return completeRefund(ctx, lease, p, result, "the card issuer did not accept the refund")
	}

	if err := lease.SaveCheckpoint(ctx, once.Checkpoint{ProviderRef: refund.ID}); err != nil {
		return err
	}
	return pollLater(ctx, lease)
}

// completeRefund commits the operation's result, the refund's state and the outbox message together.
func completeRefund(
	ctx context.Context, lease *once.Op, p RefundParams, c once.Completion, failureMessage string,
) error {
	c.Result = RefundResult{Refund: c.ProviderRef, Amount: p.Amount, Currency: p.Currency}
	return complete(ctx, lease, c, func(ctx context.Context, tx pgx.Tx) error {
		return finalizeRefund(ctx, tx, lease.Operation, c.ProviderRef, failureMessage)
	})
}

// handleRefundError fails the refund if Stripe definitely refused to create it. Otherwise it returns the error.
func handleRefundError(ctx context.Context, lease *once.Op, p RefundParams, cause error) error {
	e, ok := errors.AsType[*stripe.Error](cause)
	if !ok {
		return cause
	}
	if message := refundRefusal(e); message != "" {
		failed := once.Completion{Outcome: once.Failed, Error: e.Error()}
		return completeRefund(ctx, lease, p, failed, message)
	}
	if e.Status == http.StatusInternalServerError || e.Replayed && e.Status > http.StatusInternalServerError {
		checkpoint := once.Checkpoint{Data: refundCheckpoint{ServerError: true}}
		return cmp.Or(lease.SaveCheckpoint(ctx, checkpoint), cause)
	}
	return cause
}

// refundRefusal explains a definite refusal to the merchant. It returns "" for any other error.
func refundRefusal(e *stripe.Error) string {
	switch {
	case stripe.Classify(e, 0) != stripe.ClassInvalid:
		return ""
	case e.Code == "balance_insufficient" || strings.Contains(e.Message, "Stripe balance"): // may have no code
		return "the Stripe balance is too low; add funds and request the refund again"
	case e.Code == "charge_disputed" || e.Code == "refund_disputed_payment":
		return "the payment is disputed and cannot be refunded"
	case e.Code == "charge_already_refunded":
		return "the payment has already been refunded in full"
	case e.Param == "amount":
		return "Stripe cannot refund this amount"
	}
	return ""
}

// markRefundExpired stops a refund that Stripe does not list and that can no longer be retried with its key.
// After a 500 its outcome stays unknown, so it cannot be abandoned and its amount stays reserved.
func markRefundExpired(ctx context.Context, lease *once.Op) error {
	var saved refundCheckpoint
	if err := decodeCheckpoint(lease, &saved); err != nil {
		return err
	}
	stuck := once.StuckParams{
		Reason: ReasonKeyExpired,
		Error: fmt.Sprintf("Stripe has no refund for this operation, first sent at %s, and its idempotency key is too "+
			"old to retry. Abandon it to allow a new request.", lease.FirstSentAt.UTC().Format(time.RFC3339)),
	}
	if saved.ServerError {
		stuck.OutcomeUnknown = true
		stuck.Error = fmt.Sprintf("Stripe returned a server error and may still create this refund. Contact Stripe "+
			"support. Only if they confirm that it will not be created, create it in Stripe with the metadata %s=%s.",
			stripe.MetadataOperation, lease.Key)
	}
	return lease.MarkStuck(ctx, stuck, nil)
}

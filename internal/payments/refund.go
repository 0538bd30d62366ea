package payments

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/jackc/pgx/v5"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
	"shop/internal/payments/stripe"
)

// RefundResult is the stored result of a refund.
type RefundResult struct {
	Refund   string `json:"refund"` // Stripe's ID; empty if Stripe did not create it
	Amount   int64  `json:"amount"` // minor units
	Currency string `json:"currency"`
}

// refund sends a refund. Its result, the refund's state and the outbox message commit together.
func (s *Service) refund(ctx context.Context, op *once.Op, p RefundParams) (RefundResult, error) {
	refunded, err := s.stripe.Refund(ctx, op, oncestripe.RefundParams{
		PaymentIntent: p.PaymentIntent, Amount: p.Amount,
		Metadata: map[string]string{stripe.MetadataOrder: p.OrderPublicID, stripe.MetadataRefund: p.RefundID},
	})
	result := RefundResult{Refund: refunded.ID, Amount: p.Amount, Currency: p.Currency}
	// After a restore, a request for the remaining amount can come out differently than it did the first time.
	// Abandoning the operation then records Stripe's amount.
	if acceptsMismatch(op, err) && refunded.Status == string(sdk.RefundStatusSucceeded) {
		var actual sdk.Refund
		err = json.Unmarshal(refunded.JSON, &actual)
		result.Amount = actual.Amount
	}

	finalize := func(ctx context.Context, tx pgx.Tx, cause error) error {
		return finalizeRefund(ctx, tx, op.Key, p.OrderID, result, failureOfRequest(refunded, cause))
	}
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error { return finalize(ctx, tx, nil) })
	op.OnFailure(finalize)
	if result.Amount != p.Amount {
		op.OnCommit(func(ctx context.Context, tx pgx.Tx) error { return resolveReview(ctx, tx, refunded.ID) })
	}
	return result, err
}

// acceptsMismatch reports whether err is a wrong amount at Stripe, and an operator has abandoned the request for it.
func acceptsMismatch(op *once.Op, err error) bool {
	return op.CancelRequested && errors.Is(err, oncestripe.ErrAmountMismatch)
}

package payments

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	sdk "github.com/stripe/stripe-go/v76"

	"once/oncestripe"
	"shop/internal/outbox"
	"shop/internal/payments/stripe"
	"shop/internal/platform/postgres"
)

// failureCanceled is the Refund.FailureCode of a refund that was canceled in Stripe.
const failureCanceled = "canceled"

// Canceled reports whether r was canceled in Stripe. Its State is then StateFailed, but it is not owed.
func (r Refund) Canceled() bool { return r.FailureCode == failureCanceled }

// refundFailure is why a refund did not reach the customer, as the columns failure_code and failure_message store it.
// Both are nil unless the refund has failed.
type refundFailure struct{ code, message *string }

// failureOfRefund returns the failure that Stripe shows for a refund.
func failureOfRefund(r *sdk.Refund) refundFailure {
	if !stripe.Unsuccessful(r) {
		return refundFailure{}
	}
	code := postgres.CleanText(cmp.Or(string(r.FailureReason), "unknown"))
	if r.Status == sdk.RefundStatusCanceled {
		code = failureCanceled
	}
	return refundFailure{&code, new(oncestripe.DescribeRefundFailure(string(r.Status), code))}
}

// failureOfRequest returns the failure of a refund whose operation has ended with the error cause. refunded is empty
// if Stripe has created no refund.
func failureOfRequest(refunded oncestripe.Object, cause error) refundFailure {
	var remote sdk.Refund
	if json.Unmarshal(refunded.JSON, &remote) == nil && stripe.Unsuccessful(&remote) {
		return failureOfRefund(&remote)
	}
	failure := refundFailure{message: failureMessage(cause)}
	if refusal, ok := errors.AsType[*oncestripe.Failure](cause); ok {
		failure.code = &refusal.Code
	}
	return failure
}

// backfillFailure stores the cause of a refund that 0.5.0 has recorded as failed. Until then, the refund is owed even
// if it was canceled. The caller has locked the order's payments.
func backfillFailure(ctx context.Context, tx pgx.Tx, remote *sdk.Refund) error {
	failure := failureOfRefund(remote)
	_, err := tx.Exec(ctx, `
		UPDATE refunds
		SET failure_code = $2, failure_message = $3
		WHERE provider_ref = $1 AND state = 'failed' AND failure_code IS NULL`,
		remote.ID, failure.code, failure.message)
	if err != nil {
		return fmt.Errorf("recording why refund %s failed: %w", remote.ID, err)
	}
	return nil
}

// Advice tells an operator why an orphan's latest refund has failed, and what to do. It is empty if none has failed,
// and during a chargeback, when nothing should be repaid.
func (o OrphanPayment) Advice() string {
	if o.FailureCode == "" || o.FailureCode == failureCanceled || o.Contested.Amount > 0 {
		return ""
	}
	cause := oncestripe.DescribeRefundFailure(string(sdk.RefundStatusFailed), o.FailureCode)
	return "The last refund did not arrive: " + cause + ". " + refundAdvice(o.FailureCode)
}

func causedByDispute(code string) bool {
	return slices.Contains(
		[]string{"charge_disputed", "refund_disputed_payment", "charge_for_pending_refund_disputed"}, code)
}

// syncAfterFailure returns the topic of the sync to request if a FailureCode suggests a dispute or another refund that
// we may not have recorded, and otherwise "". Until that is recorded, the amount listed as owed is wrong.
func syncAfterFailure(code string) outbox.Topic {
	switch {
	case causedByDispute(code):
		return TopicSyncDispute
	case code == "charge_already_refunded", code == "invalid_amount", code == "earlier_refund_failed":
		return TopicSyncIntent
	}
	return ""
}

// RepaymentAdvice gives an operator the steps of a repayment outside Stripe. Their order matters: settling before
// paying keeps a colleague from paying too, but it ends the alert, so everything else must be arranged first.
const RepaymentAdvice = "To repay the customer another way, first agree on how. When the money is ready to send, " +
	"use Mark as settled and wait for any approval. Then pay at once."

// refundAdvice tells an operator, in full sentences, how to pay a customer whose refund has the given FailureCode.
func refundAdvice(code string) string {
	if causedByDispute(code) {
		return "If the dispute is open, respond to it in Stripe and repay nothing. " +
			"If you have won it, refund again. If you have lost it, repay what is still owed. " + RepaymentAdvice
	}
	switch code {
	case "expired_or_canceled_card", "lost_or_stolen_card", "declined":
		return "Another refund to this card is unlikely to succeed. " + RepaymentAdvice
	case "earlier_refund_failed", "charge_not_refundable":
		return "Stripe refuses further refunds. " + RepaymentAdvice
	case "insufficient_funds", "balance_insufficient":
		return "Add funds to your Stripe balance, then refund again."
	case "merchant_request":
		return "If the refund was not meant to be paid, mark the payment as settled with 0. Otherwise refund again."
	}
	return "Check the payment's refunds in Stripe. If the money is due, refund again or repay it outside Stripe. " +
		RepaymentAdvice
}

package oncestripe

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/stripe/stripe-go/v76"

	"once"
)

// refusalDetails explains the codes with which a refund is refused. An ended marker keeps only the code.
var refusalDetails = map[string]string{
	"balance_insufficient":    "the Stripe balance is too low; add funds and request the refund again",
	"charge_already_refunded": "the payment has already been refunded in full",
	"charge_disputed":         "Stripe refused the refund because the payment was disputed",
	"refund_disputed_payment": "Stripe refused the refund because the payment was disputed",
	"charge_not_refundable":   "Stripe does not allow this payment to be refunded",
	"earlier_refund_failed":   "Stripe refuses to refund this payment because an earlier refund of it has failed",
	"payment_not_captured":    "the payment has not been paid or captured",
	"invalid_amount":          "Stripe cannot refund this amount",
}

// refusalCode returns a code that says why Stripe has refused a refund, or "" if e is not a refusal. status is the
// PaymentIntent's status.
func refusalCode(e *Error, status stripe.PaymentIntentStatus) string {
	switch {
	case e.Status != http.StatusBadRequest && e.Status != http.StatusPaymentRequired:
		return ""
	case strings.Contains(e.Message, "previous attempt to refund"):
		// Only the message identifies this refusal. It has been reported without a code, and with the misleading code
		// charge_already_refunded: https://github.com/Automattic/woocommerce-payments/issues/2286
		return "earlier_refund_failed"
	case refusalDetails[e.Code] != "":
		return e.Code
	case status != stripe.PaymentIntentStatusSucceeded: // Stripe sends no code for this refusal
		return "payment_not_captured"
	case strings.Contains(e.Message, "Stripe balance"): // this refusal may have no code
		return "balance_insufficient"
	case e.Param == "amount":
		return "invalid_amount"
	case e.Executed, e.replayed:
		return cmp.Or(e.Code, "refund_refused")
	}
	return ""
}

// failure returns the Failure of a refund that was refused with the given code. An empty code means that the refund was
// abandoned.
func (r refundRun) failure(refusal string) *Failure {
	if refusal == "" {
		return failureAbandoned
	}
	f := &Failure{
		Outcome: once.Failed, Code: refusal,
		Detail: cmp.Or(refusalDetails[refusal], "Stripe refused the refund: "+refusal),
	}
	if r.op.CancelRequested {
		f.Outcome = once.Canceled
	}
	return f
}

// failureDetails explains the values of a refund's failure_reason: https://docs.stripe.com/refunds#failed-refunds
var failureDetails = map[string]string{
	"charge_for_pending_refund_disputed": "the customer disputed the payment while the refund was pending",
	"declined":                           "the refund was declined by one of Stripe's financial partners",
	"expired_or_canceled_card":           "the card has expired or was closed",
	"insufficient_funds":                 "the Stripe balance stayed too low to pay the refund",
	"lost_or_stolen_card":                "the card was reported lost or stolen",
	"merchant_request":                   "the refund was stopped at the merchant's request",
	"unknown":                            "the refund failed, and Stripe gives no reason",
}

// DescribeRefundFailure tells an operator why a refund has the status "failed" or "canceled", in a lowercase clause
// such as "the card has expired or was closed". The arguments are the refund's status and failure_reason. A reason
// that this package does not know is included as it is.
func DescribeRefundFailure(status, reason string) string {
	if status == string(stripe.RefundStatusCanceled) {
		return "the refund was canceled in Stripe"
	}
	return cmp.Or(failureDetails[cmp.Or(reason, "unknown")], "the refund failed in Stripe: "+reason)
}

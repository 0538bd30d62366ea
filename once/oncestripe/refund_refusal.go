package oncestripe

import (
	"cmp"
	"strings"

	"once"
)

// refusalDetails explains the codes with which a refund is refused. An ended marker keeps only the code.
var refusalDetails = map[string]string{
	"balance_insufficient":    "the Stripe balance is too low; add funds and request the refund again",
	"charge_already_refunded": "the payment has already been refunded in full",
	"charge_disputed":         "the payment is disputed and cannot be refunded",
	"refund_disputed_payment": "the payment is disputed and cannot be refunded",
	"invalid_amount":          "Stripe cannot refund this amount",
}

// refusalCode returns the code of the refusal that e is, or "" if it is another error.
func refusalCode(e *Error) string {
	switch {
	case e.Class() != ClassInvalid:
		return ""
	case refusalDetails[e.Code] != "":
		return e.Code
	case strings.Contains(e.Message, "Stripe balance"): // may have no code
		return "balance_insufficient"
	case e.Param == "amount":
		return "invalid_amount"
	}
	return ""
}

// failure describes a refund that has ended with a refusal's code or, if that is empty, by being abandoned.
func (r refundRun) failure(refusal string) *Failure {
	if refusal == "" {
		return &Failure{Outcome: once.Canceled, Code: "abandoned", Detail: "abandoned by an operator"}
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

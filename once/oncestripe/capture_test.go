package oncestripe

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// authorize prepares a capture of $5 from an authorization of $9, and returns the PaymentIntent.
func (p *purchase) authorize() string {
	p.payment.ManualCapture = true
	p.capture = CaptureParams{PaymentIntent: p.plant(goodCard), Amount: 500}
	return p.capture.PaymentIntent
}

func TestCapture_SucceedsOnlyIfItsAmountIsCaptured(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"someone else captures the same amount first": func(p *purchase) {
			p.authorize()
			p.before("capture", func(id string) { p.captureElsewhere(id, 500) })
			p.try("capture", "succeeded")
		},
		"someone else has captured another amount": func(p *purchase) {
			p.captureElsewhere(p.authorize(), 900)
			p.try("capture", "failed authorization_ended")
		},
		"Stripe captures another amount": func(p *purchase) {
			p.authorize()
			p.report("capture", "amount_received", 900)
			p.try("capture", "stuck amount_mismatch")
		},
		"voided": func(p *purchase) {
			p.cancelElsewhere(p.authorize(), "abandoned")
			p.try("capture", "failed authorization_ended")
			require.Equal(p.t, "canceled", p.details.Status)
		},
		"canceled by Stripe during the capture": func(p *purchase) {
			p.authorize()
			p.report("capture", "status", "canceled")
			p.try("capture", "failed authorization_ended")
		},
		"expired": func(p *purchase) {
			p.authorize()
			p.refuse("capture", Error{Code: "charge_expired_for_capture"})
			p.try("capture", "failed charge_expired_for_capture")
		},
		"more than is authorized": func(p *purchase) {
			p.authorize()
			p.capture.Amount = 901
			p.try("capture", "failed amount_too_large")
		},
		"an erased run has used the key": func(p *purchase) {
			p.authorize()
			p.refuse("capture", Error{Type: "idempotency_error"})
			p.try("capture", "waiting outcome_unknown")
			p.refuse("capture", Error{Executed: true, replayed: true})
			p.try("capture", "waiting outcome_unknown")
			p.try("capture", "succeeded")
		},
		"reserved metadata": func(p *purchase) {
			p.authorize()
			p.capture.Metadata = map[string]string{MetadataPayment: "another"}
			p.try("capture", "stuck invalid_params")
			p.requireIntents("requires_capture")
		},
		"no PaymentIntent": func(p *purchase) {
			p.try("capture", "stuck invalid_params")
		},
		"abandoned before any request": func(p *purchase) {
			p.authorize()
			p.abandon("capture")
			p.try("capture", "canceled")
			p.requireIntents("requires_capture")
		},
	}.run(t)
}

func TestVoid_FailsIfTheAuthorizationIsCaptured(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"earlier": func(p *purchase) {
			p.captureElsewhere(p.authorize(), 900)
			p.try("void", "failed authorization_ended")
			require.Equal(p.t, "succeeded", p.details.Status)
		},
		"just before the request": func(p *purchase) {
			p.authorize()
			p.before("cancel", func(id string) { p.captureElsewhere(id, 900) })
			p.try("void", "failed authorization_ended")
		},
	}.run(t)
}

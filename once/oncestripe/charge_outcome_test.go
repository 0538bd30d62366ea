package oncestripe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCharge_ChecksItsPaymentBeforeItWrites(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"nothing to find it by": func(p *purchase) {
			for _, payment := range []Payment{{Since: p.Now()}, {ID: "inv_1"}, {ID: "inv\x00", Since: p.Now()}} {
				p.payment = payment
				p.try(goodCard, "stuck invalid_params")
				require.Empty(p.t, p.sent)
			}
		},
		"metadata that could overwrite the protocol's": func(p *purchase) {
			for _, key := range []string{"", "a][b", MetadataPayment, MetadataGeneration, "refund_sent_1"} {
				p.payment.Metadata = map[string]string{key: ""}
				p.try(goodCard, "stuck invalid_params")
			}
			p.requireIntents()
		},
		"metadata that repeats the protocol's": func(p *purchase) {
			p.payment.Metadata = map[string]string{MetadataPayment: p.payment.ID}
			p.try(goodCard, "succeeded")
		},
		"no card": func(p *purchase) {
			p.try(withoutCard, "failed payment_missing")
			p.requireIntents()
		},
	}.run(t)
}

func TestCharge_SucceedsOnlyWithItsAmount(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"less is received": func(p *purchase) {
			p.report("confirm", "amount_received", 899)
			p.try(goodCard, "stuck amount_mismatch")
		},
		"another currency is received": func(p *purchase) {
			p.report("confirm", "currency", "eur")
			p.try(goodCard, "stuck amount_mismatch")
		},
		"less is authorized": func(p *purchase) {
			p.payment.ManualCapture = true
			p.report("confirm", "amount_capturable", 899)
			p.try(goodCard, "stuck amount_mismatch")
		},
		"authorized instead of paid": func(p *purchase) {
			p.report("confirm", "status", "requires_capture")
			p.try(goodCard, "stuck unexpected_status")
		},
		"the authorization has since been captured in part": func(p *purchase) {
			p.payment.ManualCapture = true
			p.captureElsewhere(p.stopAfter("confirm", goodCard), 500)
			p.try(goodCard, "succeeded")
		},
		"the amount has been captured from a larger authorization": func(p *purchase) {
			p.payment.ManualCapture = true
			p.captureElsewhere(p.plant(goodCard), 500)
			p.payment.Amount = 500
			p.try(withoutCard, "succeeded")
		},
		"the amount changes before confirming": func(p *purchase) {
			p.stopAt("confirm", goodCard)
			p.payment.Amount = 500
			p.try(goodCard, "failed amount_mismatch")
			p.requireIntents("canceled")
		},
		"the currency changes before confirming": func(p *purchase) {
			p.stopAt("confirm", goodCard)
			p.payment.Currency = "eur"
			p.try(goodCard, "failed amount_mismatch")
			p.requireIntents("canceled")
		},
	}.run(t)
}

func TestCharge_EndsWhenItsTimeIsUp(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"in time": func(p *purchase) {
			p.payment.Timeout = time.Hour
			p.stopAt("confirm", goodCard)
			p.Advance(50 * time.Minute)
			p.try(goodCard, "succeeded")
		},
		"before creating": func(p *purchase) {
			p.payment.Timeout = time.Hour
			p.stopAt("create", goodCard)
			p.Advance(2 * time.Hour)
			p.try(goodCard, "canceled provider_unavailable")
			p.requireIntents()
		},
		"before confirming": func(p *purchase) {
			p.payment.Timeout = time.Hour
			p.stopAt("confirm", goodCard)
			p.Advance(2 * time.Hour)
			p.try(goodCard, "canceled provider_unavailable")
			p.requireIntents("canceled")
		},
		"3D Secure has its own limit": func(p *purchase) {
			p.payment.Timeout = time.Minute
			p.challenge()
			p.Advance(10 * time.Minute)
			p.try(secureCard, "waiting requires_action")
			p.Advance(6 * time.Minute)
			p.try(secureCard, "canceled authentication_abandoned")
			p.requireIntents("canceled")
		},
		"3D Secure has failed in the meantime": func(p *purchase) {
			p.sim.Reject(p.challenge())
			p.Advance(time.Hour)
			p.try(secureCard, "declined payment_intent_authentication_failure")
			p.requireIntents("canceled")
		},
		"3D Secure succeeds at the last moment": func(p *purchase) {
			p.challenge()
			p.Advance(time.Hour)
			p.before("cancel", p.sim.Approve)
			p.try(secureCard, "succeeded")
		},
	}.run(t)
}

func TestCharge_WhenAbandoned(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"before it is due": func(p *purchase) {
			p.runAt = p.Now().Add(time.Hour)
			p.abandon(goodCard)
			p.try(goodCard, "canceled abandoned")
			require.Empty(p.t, p.sent)
		},
		"a single attempt stays ended after a restore": func(p *purchase) {
			p.runAt, p.history.SingleAttempt = p.Now().Add(time.Hour), true
			p.abandon(goodCard)
			p.try(goodCard, "canceled abandoned")
			p.erase()
			p.Advance(2 * time.Hour)
			p.try(goodCard, "canceled canceled")
			p.requireIntents("canceled")
		},
		"an erased run has paid": func(p *purchase) {
			p.try(goodCard, "succeeded")
			p.erase()
			p.abandon(goodCard)
			p.try(goodCard, "succeeded")
			p.requireIntents("succeeded")
		},
		"an erased run has left a PaymentIntent open": func(p *purchase) {
			p.challenge()
			p.erase()
			p.abandon(secureCard)
			p.try(secureCard, "canceled abandoned")
			p.requireIntents("canceled", "canceled")
		},
		"it waits for an answer, which may be a rejection": func(p *purchase) {
			p.abandon(goodCard)
			p.stopAt("create", goodCard)
			p.refuse("create", Error{})
			p.try(goodCard, "canceled abandoned")
		},
	}.run(t)
}

package oncestripe

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"
)

func TestCharge_AdoptsWhatAnotherAttemptHasPaid(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"a payment": func(p *purchase) {
			id := p.plant(goodCard)
			require.Equal(p.t, id, p.try(withoutCard, "succeeded").ProviderRef)
			require.True(p.t, p.details.Adopted)
			require.Equal(p.t, 1, p.details.NextGeneration)
		},
		"an authorization": func(p *purchase) {
			p.payment.ManualCapture = true
			id := p.plant(goodCard)
			require.Equal(p.t, id, p.try(withoutCard, "succeeded").ProviderRef)
		},
		"a replayed PaymentIntent": func(p *purchase) {
			p.try(goodCard, "succeeded")
			p.try(secureCard, "succeeded")
			require.True(p.t, p.details.Adopted)
		},
		"a PaymentIntent that names no charge": func(p *purchase) {
			p.plant(goodCard)
			p.report("retrieve", "latest_charge", nil)
			p.try(withoutCard, "succeeded")
			require.Equal(p.t, 1, p.details.NextGeneration)
		},
		"a payment with other parameters": func(p *purchase) {
			p.try(goodCard, "succeeded")
			p.payment.Description = "changed"
			p.try(secureCard, "succeeded")
			require.Equal(p.t, []string{"create", "list", "retrieve"}, p.sent)
		},
		"a payment that is still processing": func(p *purchase) {
			p.signUp()
			p.plant(goodCard)
			p.report("retrieve", "status", "processing")
			p.try(goodCard, "waiting processing")
			p.try(goodCard, "succeeded")
			p.requireIntents("succeeded")
		},
		"a payment just before the cancellation": func(p *purchase) {
			p.challenge()
			p.before("cancel", p.sim.Approve)
			p.try(goodCard, "succeeded")
			p.requireIntents("succeeded")
		},
	}.run(t)
}

func TestCharge_CancelsWhatAnotherAttemptHasLeftOpen(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"with a card attached": func(p *purchase) {
			p.updateElsewhere(p.plant(withoutCard), &stripe.PaymentIntentParams{PaymentMethod: stripe.String(goodCard)})
			p.try(withoutCard, "failed payment_missing")
			p.requireIntents("canceled")
		},
		"before its checkpoint": func(p *purchase) {
			p.stopAfter("create", secureCard)
			p.try(goodCard, "succeeded")
			p.requireIntents("canceled", "succeeded")
		},
		"after a decline": func(p *purchase) {
			p.confirmElsewhere(p.stopAfter("create", goodCard), declinedCard)
			p.try(goodCard, "succeeded")
			p.requireIntents("canceled", "succeeded")
		},
		"during 3D Secure": func(p *purchase) {
			p.confirmElsewhere(p.stopAfter("create", goodCard), secureCard)
			p.try(goodCard, "succeeded")
			p.requireIntents("canceled", "succeeded")
		},
		"and goes no further until that has worked": func(p *purchase) {
			p.challenge()
			p.refuse("cancel", Error{Status: 403})
			p.try(goodCard, "stuck permission_denied")
			p.refuse("cancel", wrongState)
			p.try(goodCard, "waiting outcome_unknown")
			p.requireIntents("requires_action")
		},
	}.run(t)
}

func TestCharge_CollectsAnEndedPaymentAgainOnlyFromALaterGeneration(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"voided, and found by its key": func(p *purchase) {
			p.payment.ManualCapture = true
			p.cancelElsewhere(p.try(goodCard, "succeeded").ProviderRef, "abandoned")
			p.erase()
			p.try(goodCard, "canceled canceled")
			p.requireIntents("canceled")
		},
		"voided, and known to the caller": func(p *purchase) {
			p.payment.ManualCapture = true
			p.history.Known = []string{p.plant(goodCard)}
			p.cancelElsewhere(p.history.Known[0], "abandoned")
			p.try(secureCard, "canceled canceled")
			p.history.Generation = p.details.NextGeneration
			p.try(goodCard, "succeeded")
			p.requireIntents("canceled", "requires_capture")
		},
		"a single attempt was declined": func(p *purchase) {
			p.signUp()
			p.plant(declinedCard)
			p.history.SingleAttempt = true
			p.try(goodCard, "declined generic_decline")
			p.requireIntents("canceled")
		},
		"a single attempt was declined, and a failover erases the record of its PaymentIntent": func(p *purchase) {
			p.history.SingleAttempt = true
			p.confirmElsewhere(p.stopAfter("create", goodCard), declinedCard)
			p.before("cancel", func(string) { p.Exec(`DELETE FROM once_stripe_intents`) })
			p.try(goodCard, "declined generic_decline")
			p.requireIntents("canceled")
		},
		"refunded": func(p *purchase) {
			p.signUp()
			_, err := p.sim.API.Refunds.New(&stripe.RefundParams{PaymentIntent: new(p.plant(goodCard))})
			require.NoError(p.t, err)
			p.try(secureCard, "succeeded")
			p.history.Generation = p.details.NextGeneration
			p.try(goodCard, "succeeded")
			p.requireIntents("succeeded", "succeeded")
		},
		"disputed": func(p *purchase) {
			p.plant("pm_card_createDispute")
			p.try(withoutCard, "succeeded")
			require.Equal(p.t, 2, p.details.NextGeneration)
		},
	}.run(t)
}

func TestCharge_AdoptsOnlyItsOwnPayment(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"the customer's other payment": func(p *purchase) {
			p.signUp()
			p.plant(goodCard)
			p.payment.ID = "another"
			p.try(withoutCard, "failed payment_missing")
		},
		"another installation's payment": func(p *purchase) {
			p.updateElsewhere(p.plant(goodCard), &stripe.PaymentIntentParams{
				Metadata: map[string]string{MetadataInstallation: "staging"},
			})
			p.try(withoutCard, "failed payment_missing")
		},
		"another customer's payment, even if it is known": func(p *purchase) {
			p.signUp()
			p.history.Known = []string{p.plant(goodCard)}
			p.signUp()
			p.try(goodCard, "stuck customer_mismatch")
			p.Exec(`UPDATE operations SET consented_at = now()`) // as for the retry of an earlier step
			p.try(goodCard, "stuck customer_mismatch")
			p.abandon(secureCard)
			p.try(secureCard, "stuck customer_mismatch")
		},
		"a guest adopts a customer's payment only if it is known": func(p *purchase) {
			p.signUp()
			id := p.plant(goodCard)
			p.payment.Customer = ""
			p.try(withoutCard, "stuck customer_mismatch")
			p.history.Known = []string{id}
			p.try(withoutCard, "succeeded")
		},
		"a guest has just paid, and signs up": func(p *purchase) {
			p.try(goodCard, "succeeded")
			p.erase()
			p.signUp()
			p.try(goodCard, "stuck customer_mismatch")
			p.requireIntents("succeeded")
		},
		"a declined guest may sign up": func(p *purchase) {
			p.try(declinedCard, "declined generic_decline")
			p.signUp()
			p.try(goodCard, "succeeded")
			p.requireIntents("canceled", "succeeded")
		},
	}.run(t)
}

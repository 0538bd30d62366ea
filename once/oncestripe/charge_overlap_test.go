package oncestripe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCharge_GivesWayToAnotherAttempt(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"the newer attempt is found by its key": func(p *purchase) {
			p.stopAt("create", goodCard)
			p.stopAt("confirm", secureCard)
			p.try(goodCard, "canceled replaced")
			p.requireIntents("requires_payment_method")
		},
		"the newer attempt is found by the search": func(p *purchase) {
			p.signUp()
			p.stopAt("create", goodCard)
			p.challenge()
			p.Advance(25 * time.Hour)
			p.try(goodCard, "canceled replaced")
			p.requireIntents("requires_action")
		},
		"unless a third attempt has paid": func(p *purchase) {
			p.signUp()
			p.stopAt("create", goodCard)
			p.challenge()
			p.plant(goodCard)
			p.try(goodCard, "succeeded")
			p.requireIntents("requires_action", "succeeded")
		},
		"a declined attempt keeps its reason": func(p *purchase) {
			p.stopAt("cancel", declinedCard)
			p.challenge()
			p.try(declinedCard, "declined generic_decline")
			p.requireIntents("canceled", "requires_action")
		},
		"an abandoned attempt spares an older one": func(p *purchase) {
			p.challenge()
			p.abandon(goodCard)
			p.try(goodCard, "canceled abandoned")
			p.requireIntents("requires_action")
		},
		"an attempt without a card spares an older one": func(p *purchase) {
			p.signUp()
			p.challenge()
			p.try(withoutCard, "canceled replaced")
			p.requireIntents("requires_action")
		},
		"an attempt that has timed out spares an older one": func(p *purchase) {
			p.signUp()
			p.challenge()
			p.payment.Timeout = time.Minute
			p.stopAt("cancel", goodCard)
			p.Advance(2 * time.Minute)
			p.try(goodCard, "canceled replaced")
			p.requireIntents("requires_action")
		},
	}.run(t)
}

func TestCharge_DoesNotConfirmBesideARival(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"a paid rival": func(p *purchase) {
			p.plantAfterTheSearch(goodCard)
			p.try(goodCard, "succeeded")
			p.requireIntents("succeeded", "canceled")
		},
		"an open rival does not end a single attempt": func(p *purchase) {
			p.history.SingleAttempt = true
			p.plantAfterTheSearch(secureCard)
			p.try(goodCard, "succeeded")
			p.requireIntents("canceled", "canceled", "succeeded")
		},
		"a lost cancel request could void the payment later": func(p *purchase) {
			p.signUp()
			p.stopAt("confirm", goodCard)
			rival := p.plant(secureCard)
			p.stopAt("cancel", goodCard)
			p.cancelElsewhere(rival, "duplicate")
			p.try(goodCard, "succeeded")
			p.requireIntents("canceled", "canceled", "succeeded")
		},
		"a delayed request pays before the cancellation": func(p *purchase) {
			p.plantAfterTheSearch(withoutCard)
			p.before("cancel", func(id string) { p.confirmElsewhere(id, goodCard) })
			p.try(goodCard, "succeeded")
			require.False(p.t, p.details.Adopted)
		},
	}.run(t)
}

func (p *purchase) plantAfterTheSearch(card string) {
	p.signUp()
	p.before("create", func(string) { p.plant(card) })
}

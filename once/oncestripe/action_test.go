package oncestripe

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func (p *purchase) nextAction(card string) *Action {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), 10*time.Second)
	defer cancel()
	next, err := p.client.NextAction(ctx, p.Client, p.operation(card).Key)
	require.NoError(p.t, err)
	return next
}

func (p *purchase) requireNextActionBlocks(card string) {
	p.t.Helper()
	key := p.operation(card).Key
	ctx, cancel := context.WithTimeout(p.t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err := p.client.NextAction(ctx, p.Client, key)
	require.Error(p.t, err)
	require.Error(p.t, ctx.Err())
}

func TestNextAction_SaysWhatTheCustomerMustDo(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"no answer until a woken charge has run": func(p *purchase) {
			p.challenge()
			require.NoError(p.t, p.Client.Wake(p.t.Context(), p.operation(secureCard).Key))
			p.requireNextActionBlocks(secureCard)
		},
		"only a client secret without a ReturnURL": func(p *purchase) {
			id := p.challenge()
			next := p.nextAction(secureCard)
			require.Contains(p.t, next.ClientSecret, id+"_secret_")
			require.Empty(p.t, next.RedirectURL)
			p.report("retrieve", "next_action", nil)
			require.Equal(p.t, next, p.nextAction(secureCard))
		},
		"nothing while Stripe is processing": func(p *purchase) {
			p.report("confirm", "status", "processing")
			p.try(goodCard, "waiting processing")
			require.Nil(p.t, p.nextAction(goodCard))
			require.NotContains(p.t, p.sent, "retrieve")
		},
		"nothing if the charge is stuck": func(p *purchase) {
			p.refuse("create", Error{})
			p.try(goodCard, "stuck request_rejected")
			require.Nil(p.t, p.nextAction(goodCard))
		},
		"no answer before a retry": func(p *purchase) {
			p.stopAt("confirm", secureCard)
			p.requireNextActionBlocks(secureCard)
		},
	}.run(t)
}

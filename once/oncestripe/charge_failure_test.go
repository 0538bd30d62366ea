package oncestripe

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCharge_FailsOnlyOnADefiniteRefusal(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"a decline": func(p *purchase) {
			p.try(declinedCard, "declined generic_decline")
			require.Equal(p.t, []string{"create", "confirm", "cancel"}, p.sent)
		},
		"an unknown card": func(p *purchase) {
			p.try("pm_invented", "declined resource_missing")
			p.requireIntents("canceled")
		},
		"an unknown token": func(p *purchase) {
			p.payment.ConfirmationToken = "ctoken_invented"
			p.try(withoutCard, "declined resource_missing")
		},
		"too small an amount": func(p *purchase) {
			p.refuse("create", Error{Code: "amount_too_small"})
			p.try(goodCard, "failed amount_too_small")
		},
		"too large an amount": func(p *purchase) {
			p.refuse("create", Error{Code: "amount_too_large"})
			p.try(goodCard, "failed amount_too_large")
		},
		"a customer's email address": func(p *purchase) {
			p.payment.ConfirmParams = Params{"receipt_email": "guest"}
			p.refuse("confirm", Error{Code: "email_invalid", Param: "receipt_email"})
			p.try(goodCard, "failed email_invalid")
		},
		"a customer's shipping address": func(p *purchase) {
			p.payment.ConfirmParams = Params{"shipping[name]": "Guest"}
			p.refuse("confirm", Error{Code: "parameter_missing", Param: "shipping[address]"})
			p.try(goodCard, "failed parameter_missing")
		},
		"a server error that names a parameter": func(p *purchase) {
			p.payment.ConfirmParams = Params{"receipt_email": "guest@example.com"}
			p.refuse("confirm", Error{Status: 500, Type: "api_error", Param: "receipt_email"})
			p.try(goodCard, "waiting outcome_unknown")
		},
		"a second rejection": func(p *purchase) {
			p.refuse("confirm", Error{})
			p.try(goodCard, "stuck request_rejected")
			p.refuse("confirm", Error{})
			p.try(goodCard, "failed request_rejected")
			p.requireIntents("canceled")
		},
		"an outage after a rejection": func(p *purchase) {
			p.refuse("confirm", Error{})
			p.try(goodCard, "stuck request_rejected")
			p.stopAt("confirm", goodCard)
			p.try(goodCard, "succeeded")
		},
		"a replayed refusal": func(p *purchase) {
			p.refuse("confirm", Error{Code: "charge_exceeds_source_limit", Executed: true, replayed: true})
			p.try(goodCard, "failed charge_exceeds_source_limit")
		},
	}.run(t)
}

func TestCharge_RecoversFromAnUnfinishedRequest(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"a lost create response": func(p *purchase) {
			p.stopAfter("create", goodCard)
			p.try(goodCard, "succeeded")
			p.requireIntents("succeeded")
			require.False(p.t, p.details.Adopted)
		},
		"a stored 500 on create": func(p *purchase) {
			p.refuse("create", Error{Status: 500, Type: "api_error", replayed: true})
			p.try(goodCard, "succeeded")
			require.Equal(p.t, 2, p.details.NextGeneration)
		},
		"a lost decline, whose key has expired": func(p *purchase) {
			p.stopAfter("confirm", declinedCard)
			p.Advance(25 * time.Hour)
			p.try(declinedCard, "declined generic_decline")
			require.NotContains(p.t, p.sent, "confirm")
		},
		"the confirm key is that of earlier versions": func(p *purchase) {
			op := p.stopAt("confirm", goodCard)
			p.script("confirm", func(r *http.Request) (*http.Response, error) {
				require.Equal(p.t, op.Key.Call("confirm-"+op.ProviderRef), r.Header.Get("Idempotency-Key"))
				return p.forward(r)
			})
			p.try(goodCard, "succeeded")
		},
		"a step that version 0.3.0 began is noted before money moves": func(p *purchase) {
			noted := p.stopAt("confirm", goodCard).Checkpoint
			p.Exec(`UPDATE operations SET checkpoint = jsonb_build_object('charge', checkpoint->'charge')`)
			p.before("confirm", func(string) { require.Equal(p.t, noted, p.operation(goodCard).Checkpoint) })
			p.try(goodCard, "succeeded")
		},
		"a conflict on the confirm key": func(p *purchase) {
			p.refuse("confirm", Error{Type: "idempotency_error"})
			p.try(goodCard, "succeeded")
			p.requireIntents("succeeded")
		},
		"a delayed request pays first": func(p *purchase) {
			p.before("confirm", func(id string) { p.confirmElsewhere(id, goodCard) })
			p.try(goodCard, "succeeded")
			p.requireIntents("succeeded")
		},
		"a stale read after a refusal": func(p *purchase) {
			p.refuse("confirm", wrongState)
			p.try(goodCard, "waiting outcome_unknown")
		},
		"stale reads around a replay": func(p *purchase) {
			p.stopAfter("confirm", goodCard)
			p.report("retrieve", "status", "requires_payment_method")
			p.report("retrieve", "status", "requires_payment_method")
			require.Contains(p.t, p.try(goodCard, "waiting outcome_unknown").Error, "has not changed yet")
			p.try(goodCard, "succeeded")
		},
		"an interruption before creating": func(p *purchase) {
			p.signUp()
			p.interruptAfter("list")
			p.try(goodCard, "waiting outcome_unknown")
			require.ErrorIs(p.t, p.err, context.Canceled)
		},
		"an interruption before confirming": func(p *purchase) {
			p.stopAt("confirm", goodCard)
			p.interruptAfter("retrieve")
			p.try(goodCard, "waiting outcome_unknown")
			require.ErrorIs(p.t, p.err, context.Canceled)
		},
	}.run(t)
}

func (p *purchase) interruptAfter(request string) {
	p.after(request, func(map[string]any) error {
		p.interrupt()
		return nil
	})
}

func TestCharge_FailsOnlyOnceItsPaymentIntentIsCanceled(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"the cancel request is lost": func(p *purchase) {
			p.refuse("confirm", Error{Code: "amount_too_large"})
			p.stopAt("cancel", goodCard)
			p.try(goodCard, "failed amount_too_large")
			p.requireIntents("canceled")
		},
		"the cancel request is forbidden": func(p *purchase) {
			p.refuse("cancel", Error{Status: 403})
			p.try(declinedCard, "stuck permission_denied")
		},
		"the PaymentIntent still reads as open": func(p *purchase) {
			p.refuse("cancel", wrongState)
			p.try(declinedCard, "waiting outcome_unknown")
		},
	}.run(t)
}

func TestCharge_StartsOverOnlyIfReplacedBeforeItsCardIsTried(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"canceled as a duplicate": func(p *purchase) {
			p.before("confirm", func(id string) { p.cancelElsewhere(id, "duplicate") })
			p.try(goodCard, "succeeded")
			p.requireIntents("canceled", "succeeded")
		},
		"canceled for another reason": func(p *purchase) {
			p.before("confirm", func(id string) { p.cancelElsewhere(id, "fraudulent") })
			p.try(goodCard, "canceled canceled")
		},
		"during 3D Secure": func(p *purchase) {
			p.cancelElsewhere(p.challenge(), "duplicate")
			p.try(secureCard, "canceled canceled")
		},
		"after a decline": func(p *purchase) {
			p.before("confirm", func(id string) {
				p.confirmElsewhere(id, declinedCard)
				p.cancelElsewhere(id, "duplicate")
			})
			p.try(declinedCard, "declined generic_decline")
			p.requireIntents("canceled")
		},
		"after a refusal": func(p *purchase) {
			p.refuse("confirm", Error{Code: "amount_too_large"})
			p.before("cancel", func(id string) { p.cancelElsewhere(id, "duplicate") })
			p.try(goodCard, "failed amount_too_large")
		},
	}.run(t)
}

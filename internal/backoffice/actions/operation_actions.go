package actions

import (
	"context"
	"fmt"
	"strings"

	"once"
	"once/onceadmin"
	"shop/internal/effects"
	"shop/internal/payments"
	"shop/internal/platform/opstore"
	"shop/internal/requests"
	"shop/internal/webhooks"
)

// The actions here run or end the operation itself, through package onceadmin.

var retry = definition{
	name:    Retry,
	applies: func(target) bool { return true },
	describe: func(t target) Action {
		switch {
		case t.Kind == requests.RequestKind || t.Kind == requests.FormKind:
			return unavailable("Only the client can retry a request, with the same Idempotency-Key or form token.")
		case t.State == once.Done:
			return Action{
				Description: "The operation is done, so a retry only replays its stored result. Nothing is sent.",
			}
		}
		a := t.nextAttempt("Runs the operation again, with the same idempotency key.")
		if t.commands.Retry.NeedsConsent {
			a.Description = "Sends the request again, on your word that it is safe."
			a.Warning = strings.TrimSpace(
				a.Warning + " If an earlier request also takes effect, this one is a duplicate. " + t.whatToCheck())
		}
		if effects.KindNamed(t.Kind).Provider == effects.Mail {
			a.Description = t.nextAttempt("Tries again to send this same email, to finish this operation.").Description
		}
		if t.beingAbandoned() {
			a.Description, a.Irreversible = "Withdraws the request to abandon the operation. "+a.Description, true
		}
		return under(t.commands.Retry, a)
	},
	perform: func(ctx context.Context, c change) (once.Key, error) {
		if c.target.State == once.Done {
			return "", onceadmin.NewCommands(c.tx).RecordReplay(ctx, c.Key, opstore.SourceOperator)
		}
		return "", c.admin.Retry(ctx, c.target.Operation, c.consent())
	},
}

var checkStatus = definition{
	name:    CheckStatus,
	applies: target.movesMoney,
	describe: func(t target) Action {
		a := t.nextAttempt("Fetches the outcome from Stripe. If Stripe has not carried out the request, " +
			"this can send it, as Retry does.")
		switch {
		case t.beingAbandoned():
			a = Action{Description: "Fetches the outcome from Stripe, and tries again to cancel the operation."}
		case t.commands.Retry.NeedsConsent:
			a.Description = "Records the outcome if Stripe now shows one."
		case t.Attempts == 0 && !t.OutcomeUnknown:
			a = unavailable("No request to Stripe has been recorded. Retry the operation instead.")
		}
		return under(t.commands.Resume, a)
	},
	perform: resume,
}

var releaseLease = definition{
	name:    ReleaseLease,
	applies: func(t target) bool { return t.State == once.Running },
	describe: func(t target) Action {
		a := t.nextAttempt("Ends the expired lease of " + t.Owner + " and retries the operation.")
		if t.beingAbandoned() {
			a = Action{Description: "Ends the expired lease of " + t.Owner + " and tries again to cancel."}
		}
		return under(t.commands.Resume, a)
	},
	perform: resume,
}

func resume(ctx context.Context, c change) (once.Key, error) {
	return "", onceadmin.NewCommands(c.tx).Resume(ctx, c.target.Operation)
}

// abandon leaves the operation to a worker, which finds out whether its effect has happened. If the kind has
// AbandonAtOnce, the operation is resolved instead.
var abandon = definition{
	name: Abandon,
	applies: func(t target) bool {
		return t.State == once.Stuck || t.State != once.Done && t.Kind != payments.ShipmentKind
	},
	describe: func(t target) Action {
		if !t.abandonsAtOnce() {
			return t.describeCancellation()
		}
		a := Action{
			Description:  "Permanently ends the operation with the outcome you select.",
			Irreversible: true, Outcomes: []once.Outcome{once.Failed, once.Canceled},
		}
		switch {
		case t.Kind == payments.ShipmentKind:
			a.Description += " The order can then never be marked shipped."
		case t.isMessage() && t.OutcomeUnknown:
			a.Description += " An earlier attempt may have been delivered."
		}
		return under(t.commands.Resolve, a)
	},
	perform: func(ctx context.Context, c change) (once.Key, error) {
		op := c.target.Operation
		if !c.target.abandonsAtOnce() {
			return "", c.admin.Abandon(ctx, op, c.consent())
		}
		err := c.admin.Resolve(ctx, op, onceadmin.Resolution{Outcome: c.Outcome, Note: payments.AbandonedMessage})
		if err != nil || op.Kind != payments.ShipmentKind {
			return "", err
		}
		return "", payments.AbandonShipment(ctx, c.tx, op)
	},
}

func (t target) describeCancellation() Action {
	if t.CancelRequested && t.State != once.Stuck {
		return unavailable("Cancellation has already been requested.")
	}

	request, consequence := "Asks a worker to cancel the operation.", "the amount can be requested again."
	if t.State == once.Running {
		request = "Interrupts the running attempt and asks a worker to cancel the operation."
	}
	if t.charge.Attempt > 0 {
		consequence = "the customer can try another card."
	}
	ending := "If the worker finds that it has taken effect, it succeeds. If no request can still take effect, it is " +
		"canceled. Otherwise, canceling it takes your consent."
	risk := "If an earlier request takes effect after all, the operation stays canceled. "
	if t.movesMoney() {
		ending = "If Stripe has already executed it, the worker records it as succeeded. Otherwise it is canceled, " +
			"and " + consequence
		risk = "If an earlier request takes effect later, money moves for a canceled operation. "
	}
	a := Action{Irreversible: true, Description: request + " " + ending}
	if t.commands.Abandon.AcceptsConsent {
		a.Warning = risk + t.whatToCheck()
	}
	return under(t.commands.Abandon, a)
}

// nextAttempt adds the consequences of running the operation again.
func (t target) nextAttempt(description string) Action {
	switch {
	case t.amount.Amount > 0:
		description += fmt.Sprintf(" It moves at most %s, including earlier attempts.", t.amount)
	case t.Kind == webhooks.DeliveryKind && t.mayHaveHappened():
		description += " The endpoint may receive a duplicate with the same webhook-id."
	case t.isMessage() && t.mayHaveHappened():
		description += " Over SMTP, the recipient may receive a duplicate with the same Message-ID."
	}
	a := Action{Description: description, Amount: t.amount}
	if t.refundedInStripe.Amount > 0 {
		a.Warning = fmt.Sprintf("Since this refund was requested, the shop has learned of %s refunded in Stripe. "+
			"If that was for the same thing, abandon this operation instead of refunding twice.", t.refundedInStripe)
	}
	return a
}

// whatToCheck tells an operator what to do before giving consent.
func (t target) whatToCheck() string {
	switch kind := effects.KindNamed(t.Kind); {
	case kind.IsGeneric():
		return "Check the provider's log. If the effect has happened, use Resolve instead."
	case kind.Provider == effects.Stripe:
		return "Check the payment and the request log in Stripe. After a 5xx or no response, ask Stripe support."
	}
	return "Check the provider's log."
}

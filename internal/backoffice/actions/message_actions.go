package actions

import (
	"context"
	"strconv"

	"once"
	"shop/internal/platform/opstore"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

// The actions here concern emails and merchant webhooks.

var markDelivered = definition{
	name: MarkDelivered,
	applies: func(t target) bool {
		return (t.Kind == receipts.Kind || t.Kind == webhooks.NoticeKind) && t.State != once.Done && t.OutcomeUnknown
	},
	describe: func(t target) Action {
		if receipts.AwaitsRecipient(t.Operation) {
			return unavailable("The email is still being retried.")
		}
		return under(t.commands.Resolve, Action{
			Irreversible: true,
			Description:  "Records the email as sent, without sending it again.",
			Warning:      "Check in the mail server's log that it arrived.",
		})
	},
	perform: func(ctx context.Context, c change) (once.Key, error) {
		return "", c.config.Emails.MarkDelivered(ctx, c.tx, c.target.Operation)
	},
}

var resendReceipt = definition{
	name:    ResendReceipt,
	applies: func(t target) bool { return receipts.IsReceipt(t.Operation) },
	describe: describeCopy("Sends another copy as a new email, and leaves this operation as it is. " +
		"If you enter a corrected address, this copy and all later emails about the order go there."),
	perform: func(ctx context.Context, c change) (once.Key, error) {
		key, _, err := receipts.RequestResend(ctx, c.tx, c.config.Ops, receipts.ResendRequest{
			ID: c.deriveID("rsd"), Receipt: c.Key, Actor: c.Actor.Name, Reason: c.Reason,
		})
		if err != nil || c.Recipient == "" {
			return key, err
		}
		orderID, _ := strconv.ParseInt(c.target.SubjectID, 10, 64) // a receipt's subject is its order
		_, err = CorrectEmail(ctx, c.tx, orderID, c.Recipient, c.Actor, c.Reason)
		return key, err
	},
}

var redeliver = definition{
	name:     Redeliver,
	applies:  func(t target) bool { return t.Kind == webhooks.DeliveryKind },
	describe: describeCopy("Sends the event to the endpoint again, with the same webhook-id."),
	perform: func(ctx context.Context, c change) (once.Key, error) {
		redelivery, err := webhooks.RedeliveryOf(c.target.Operation, c.deriveID("rdl"))
		if err != nil {
			return "", err
		}
		return webhooks.RequestRedelivery(ctx, c.tx, c.config.Ops, opstore.SourceOperator, redelivery)
	},
}

// describeCopy describes an action that sends a message again as a new operation.
func describeCopy(description string) func(target) Action {
	return func(t target) Action {
		if t.inProgress() && !receipts.AwaitsRecipient(t.Operation) { // which a corrected address can help
			return unavailable("The original is still being sent. Retry it instead.")
		}
		return Action{Description: description}
	}
}

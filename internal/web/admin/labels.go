package admin

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"once"
	"once/oncestripe"
	"shop/internal/effects"
	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/webhooks"
	"shop/templates/ui"
)

// kindLabel returns a label such as "Form submission".
func kindLabel(kind string) string { return ui.Label(kind) }

// operationLabel is kindLabel, except that it says which email an operation sends.
func operationLabel(op once.Operation) string { return cmp.Or(receipts.Label(op), kindLabel(op.Kind)) }

type reasonText struct{ label, explanation string }

// libraryReasons describes the reasons that an operation of any kind can have.
var libraryReasons = map[once.Reason]reasonText{
	once.ReasonOutcomeUnknown: {"Outcome unknown",
		"The last request may or may not have taken effect. Retries use the same key and parameters."},
	once.ReasonUnknownParams: {"Unknown parameters",
		"The parameters have a field that this version lacks. It runs once a worker that knows the field is deployed."},
	"isolated": {"Waiting its turn",
		"Its last three attempts crashed or outlasted their lease. Each worker runs such operations one at a time."},
	once.ReasonInvalidParams: {label: "Invalid parameters"},
}

// shopReasons describes the reasons of the shop's own kinds.
var shopReasons = map[once.Reason]reasonText{
	payments.ReasonRequiresAction: {"Requires authentication",
		"The customer must complete 3D Secure authentication."},
	payments.ReasonProcessing:   {"Processing", "Stripe has accepted the request and is still processing it."},
	payments.ReasonProviderBusy: {"Not accepted", "Stripe did not execute the request. It is safe to retry."},
	payments.ReasonProviderUnavailable: {"Stripe unavailable",
		"Requests to Stripe are paused after repeated errors, or slowed by its rate limit. They resume automatically."},
	payments.ReasonSearching: {"Searching Stripe",
		"Stripe's recent payments are being read, in case this one has already been made."},
	payments.ReasonAwaitingCapture: {"Awaiting capture", "The order is marked shipped once its payment is captured."},
	payments.ReasonUnmatchedEvent: {"No matching payment",
		"The event may have arrived before its payment was recorded, so it will be retried."},
	receipts.ReasonMailConfiguration: {"Mail configuration error",
		"A mail setting or server policy blocks this email. It is sent automatically once that is fixed."},
	receipts.ReasonMailRefused: {"Refused by the mail server",
		"The address or a server policy blocks this email. It is retried for 30 days, and then fails."},
	receipts.ReasonRecipientUnavailable: {"Recipient unavailable",
		"The recipient's mailbox is full or unavailable. The email is retried for three days, and then fails."},
	receipts.ReasonMailUnavailable: {"Mail server unavailable", "The mail server did not confirm delivery."},
	receipts.ReasonRenderFailed:    {"Rendering failed", "The email could not be rendered and was not sent."},
	webhooks.ReasonEndpointFailing: {"Endpoint failing", "The endpoint is not accepting deliveries."},
	webhooks.ReasonAwaitingProbe:   {"Endpoint paused", "Another delivery is testing whether the endpoint is back."},
	webhooks.ReasonEndpointSlow:    {"Endpoint slow", "The merchant has reached its limit of concurrent deliveries."},

	// A stuck operation is explained by its error message.
	payments.ReasonRequestRejected:   {label: "Rejected by Stripe"},
	payments.ReasonDisputed:          {label: "Dispute or inquiry"},
	payments.ReasonServerError:       {label: "Error at Stripe"},
	payments.ReasonRefundUnconfirmed: {label: "Refund not confirmed"},
	oncestripe.ReasonUnroutedEvent:   {label: "Event not stored"},
	oncestripe.ReasonEventsExpired:   {label: "Events expired at Stripe"},
}

// describeReason returns the text for a reason, if it has any. An added kind may use one of the shop's codes, such as
// "processing", with a meaning of its own.
func describeReason(kind string, reason once.Reason) reasonText {
	if effects.KindNamed(kind).IsGeneric() {
		return libraryReasons[reason]
	}
	return cmp.Or(shopReasons[reason], libraryReasons[reason])
}

// reasonLabel falls back to the humanized code, such as "Too many failures".
func reasonLabel(kind string, reason once.Reason) string {
	return cmp.Or(describeReason(kind, reason).label, ui.Label(string(reason)))
}

func tooLateToAbandon(op once.Operation) bool { return op.CancelRequested && op.Succeeded() }

// awaitsAuthentication reports whether op is a charge that waits for 3D Secure. Its DueAt is then not the time of a
// retry, but the time at which the charge is canceled.
func awaitsAuthentication(op once.Operation) bool {
	return op.Kind == payments.ChargeKind && payments.RequiresAction(op)
}

// statusLabel qualifies an operation's state, such as "Outcome unknown". It may be empty.
func statusLabel(op once.Operation) string {
	switch {
	case tooLateToAbandon(op):
		return "Too late to abandon"
	case op.CancelRequested && op.State != once.Done:
		return "Cancellation requested"
	}
	return reasonLabel(op.Kind, currentReason(op))
}

// explainState says why an operation is in its current state.
func explainState(op once.Operation, now time.Time) (text string) {
	switch op.State {
	case once.Pending:
		text = "Queued for a worker."
	case once.Running:
		text = fmt.Sprintf("%s holds the lease with fencing token %d.", op.Owner, op.Fence)
	case once.Waiting:
		text = cmp.Or(describeReason(op.Kind, op.Reason).explanation, reasonLabel(op.Kind, op.Reason)+".")
	case once.Stuck:
		text = sentence("Automatic retries have stopped", op.Error)
		if op.OutcomeUnknown {
			text += " The outcome is unknown: an earlier attempt may have taken effect, or still may."
		}
	default:
		text = sentence(ui.Label(string(op.Outcome)), op.Error)
		if op.Replays > 0 {
			text += " The stored result was replayed " + ui.CountOf(op.Replays, "time.", "times.")
		}
	}

	movesMoney, canceling := effects.KindNamed(op.Kind).MovesMoney, op.CancelRequested && op.State != once.Done
	switch {
	case tooLateToAbandon(op) && movesMoney:
		text += " It was too late to abandon: Stripe had already executed it."
	case tooLateToAbandon(op):
		text += " It was too late to abandon: it had already taken effect."
	case canceling && movesMoney:
		text = "Cancellation was requested, and a worker must first check with Stripe. Until then, the same amount " +
			"cannot be paid or requested again. " + text
	case canceling:
		text = "Cancellation was requested, but an effect must first be ruled out. " + text
	}
	if op.DueAt != nil && !now.Before(op.DeadlineAt) {
		text += " " + sentence("It is past its deadline and needs attention", op.Error)
	}
	if op.DueAt != nil && now.Sub(*op.DueAt) > 2*time.Second {
		text += " Overdue by " + formatDuration(now.Sub(*op.DueAt)) + ". Check that a worker is running."
	}
	return text
}

// explainNextStep says what will happen to an operation without an operator's help. It uses now's time zone.
func explainNextStep(op once.Operation, now time.Time) string {
	dueAt, layout := deref(op.DueAt).In(now.Location()), "15:04:05 MST"
	if dueAt.YearDay() != now.YearDay() {
		layout += " on January 2"
	}
	due := dueAt.Format(layout)

	switch {
	case op.State == once.Pending:
		return "If no worker claims it by " + due + ", the sweeper requeues it."
	case op.State == once.Running:
		return "Unless the lease is renewed, it expires at " + due + " and another worker takes over."
	case awaitsAuthentication(op):
		return "If the customer has not authenticated by " + due + ", the payment is canceled."
	case op.State == once.Waiting && isPendingRefund(op.Kind, op.Reason):
		return "It will be checked again at " + due + ". " + advicePendingRefund
	case op.State == once.Waiting:
		return "It will be retried with the same key at " + due + "."
	case op.State == once.Stuck:
		return stuckAdvice(op.Kind, op.Reason)
	case tooLateToAbandon(op):
		return tooLateAdvice(op.Kind)
	case op.ExpiresAt != nil && op.ExpiresAt.Before(now) && op.Location != "":
		return "The response has expired. Duplicates receive a 409 that links to " + op.Location + "."
	case op.ExpiresAt != nil && op.ExpiresAt.Before(now):
		return "The idempotency key has expired. Reusing it replaces this operation."
	}
	return "No further steps. Duplicates receive the stored result."
}

// sentence returns "summary: detail." or, without a detail, "summary."
func sentence(summary, detail string) string {
	if detail == "" {
		return summary + "."
	}
	return summary + ": " + strings.TrimSuffix(detail, ".") + "."
}

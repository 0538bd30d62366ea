package actions

import (
	"context"
	"fmt"
	"slices"
	"time"

	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/payments"
	"shop/internal/platform/money"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

// Safe lists the actions that make sense for an operation, with those that are
// safe now for this person and why the others are not. It decides nothing:
// Perform asks again under the lock on the operation.
func (s *Service) Safe(ctx context.Context, op operations.Operation, who auth.Actor) ([]Action, error) {
	f, err := s.gather(ctx, s.pool, op)
	if err != nil {
		return nil, err
	}
	return s.decide(op, f, who), nil
}

// decide is the one place that says what is safe.
func (s *Service) decide(op operations.Operation, f facts, who auth.Actor) []Action {
	var list []Action
	for _, name := range All {
		a, ok := s.describe(name, op, f)
		if !ok {
			continue
		}
		list = append(list, s.allow(a, name, f, who))
	}
	return list
}

// allow says whether somebody may do what is described, and whether alone.
func (s *Service) allow(a Action, name Name, f facts, who auth.Actor) Action {
	a.Name, a.Allowed = name, a.WhyNot == ""
	if !who.Role.Covers(needed(name)) {
		a.Allowed, a.WhyNot = false, fmt.Sprintf("It takes the role %s, and yours is %s.", needed(name), who.Role)
	}
	counts := f.countTowards(a.Moves, name)
	if a.SecondPerson = s.config.needsSecond(counts); a.SecondPerson && name == Refund {
		before := counts.Amount - a.Moves.Amount
		a.Alone = money.Money{Amount: max(0, s.config.SecondPersonAbove[a.Moves.Currency]-before), Currency: a.Moves.Currency}
	}
	return a
}

// countTowards is what is held against the limit of one person: with what was
// given back of the same payment before, so that many small refunds are one
// large one.
func (f facts) countTowards(m money.Money, name Name) money.Money {
	switch {
	case name == Capture || name == Void:
		return f.refund.Held // what is not taken of it is released for good
	case name == Refund && m.Amount > 0:
		m.Amount += f.refund.Paid.Amount - f.refund.Left.Amount
	}
	return m
}

func (s *Service) describe(name Name, op operations.Operation, f facts) (Action, bool) {
	switch name {
	case Replay:
		if why := whyNoReplay(op); why != "" {
			return Action{Label: "Replay", WhyNot: why}, true
		}
		return s.describeReplay(op, f), true
	case LookUp:
		return s.describeLookUp(op, f), movesMoney(op.Kind)
	case Release:
		return describeRelease(op, f), op.State == operations.Running
	case GiveUp:
		return describeGiveUp(op), op.State != operations.Done && slices.Contains(mayEnd, op.Kind)
	case Refund:
		return describeRefund(op, f), op.Kind == payments.ChargeKind
	case Capture:
		return describeCapture(f), f.refund.Held.Amount > 0
	case Void:
		return describeVoid(f), f.refund.Held.Amount > 0
	case GiveBack:
		return describeGiveBack(op.SubjectID, f.orphan), f.orphan.Amount > 0
	case ResendReceipt:
		return describeResend(op), receipts.IsReceipt(op.Kind)
	case Recheck:
		return describeRecheck(op), op.Kind == payments.EventKind && op.State == operations.Done
	case Redeliver:
		return describeRedeliver(op), op.Kind == webhooks.DeliveryKind
	}
	return Action{}, false
}

// requestKind is the kind of a request with an idempotency key: its caller
// repeats it, nobody else can.
const requestKind = "http-request"

// whyNoReplay says of the kinds that no operator delivers again who does, and what
// to do instead; empty for all others.
func whyNoReplay(op operations.Operation) string {
	switch {
	case op.Kind == requestKind:
		return "Only its caller can repeat it, by sending the request again under the same Idempotency-Key. It is answered with the stored answer then."
	case op.Kind != BulkKind:
		return ""
	case op.State == operations.Done:
		return "The bulk is over; its page shows what became of each operation. Begin another on the list of operations."
	case op.State == operations.Stuck:
		return ""
	}
	return "The bulk goes on by itself. Its page shows how far it is, and stops it."
}

// mayEnd are the kinds of which it is known what their end means for the rest.
var mayEnd = append([]string{payments.ChargeKind, payments.RefundKind, payments.CaptureKind, payments.VoidKind, payments.ReturnKind, payments.EventKind,
	webhooks.DeliveryKind, webhooks.NoticeKind}, receipts.Kinds()...)

// isLetter says whether a kind leaves by a mail server.
func isLetter(kind string) bool {
	return kind == webhooks.NoticeKind || slices.Contains(receipts.Kinds(), kind)
}

// harmless says whether a kind does no harm if it has happened, though nobody knows:
// somebody has read something.
func harmless(kind string) bool { return isLetter(kind) || kind == webhooks.DeliveryKind }

// readerOf is who reads what a harmless kind sends.
func readerOf(kind string) string {
	if kind == webhooks.NoticeKind || kind == webhooks.DeliveryKind {
		return "the merchant"
	}
	return "the shopper"
}

// movesMoney says whether a kind asks the provider to move or to release money.
func movesMoney(kind string) bool {
	return slices.Contains([]string{payments.ChargeKind, payments.RefundKind, payments.CaptureKind, payments.VoidKind, payments.ReturnKind}, kind)
}

func (s *Service) describeReplay(op operations.Operation, f facts) Action {
	a := Action{Label: "Replay", WhatItWillDo: "Delivers the operation again under the same key."}
	switch {
	case op.State == operations.Done:
		a.WhatItWillDo = "Answers from the stored result. Nothing is sent to anybody; the repeat is counted."
	case op.State == operations.Running && leasePassed(op, f.now):
		a.WhyNot = "Its lease has passed; release it instead."
	case op.State == operations.Running:
		a.WhyNot = held(op)
	case s.unknownTooLong(op, f.now):
		a.WhyNot = fmt.Sprintf("Its outcome is unknown, and the key was first sent more than %d hours ago: the provider may have forgotten it, so nothing is sent again. Look it up instead.", s.config.Resend/time.Hour)
	case op.Kind == BulkKind:
		a.WhatItWillDo = "Lets the bulk go on with the operations that are still open. What was done stays done. To end it instead, stop it on its page."
	case taken(op):
		a.WhatItWillDo = "Enters the letter as sent. The mail server took it, so it is not sent again."
	case !movesMoney(op.Kind) && mayHaveArrived(op):
		a.WhatItWillDo = "Sends it again under the same key." + secondCopy(op.Kind)
	case op.OutcomeUnknown:
		a.Moves = f.asks
		a.WhatItWillDo += " The provider is asked first what became of the first try; only what it does not know is sent again" + asksFor(op, f) + "."
	default:
		a.Moves = f.asks
		a.WhatItWillDo = "Lets a worker take it now instead of later, under the same key" + asksFor(op, f) + "."
	}
	return a
}

func (s *Service) describeLookUp(op operations.Operation, f facts) Action {
	a := Action{Label: "Look up at the provider", WhatItWillDo: "Asks the provider what became of it and records the answer."}
	switch {
	case op.State == operations.Done:
		a.WhyNot = "It is done, and the stored result says how."
	case op.State == operations.Running && !leasePassed(op, f.now):
		a.WhyNot = held(op)
	case op.State == operations.Running:
		a.WhyNot = "Its lease has passed; release it instead."
	case op.FirstSentAt == nil:
		a.WhyNot = "It was never sent, so the provider knows nothing of it."
	case s.tooLong(op, f.now):
		a.WhatItWillDo += " Nothing is sent again: the key is older than the provider's memory. A payment that was begun and not confirmed is canceled."
	default:
		a.Moves = f.asks
		a.WhatItWillDo += " If it has not happened, it goes on under the same key" + asksFor(op, f) + "."
	}
	return a
}

func describeRelease(op operations.Operation, f facts) Action {
	a := Action{Label: "Release the lease", Moves: f.asks,
		WhatItWillDo: fmt.Sprintf("Takes the lease from %s, which let it pass. Another worker goes on under the same key; what the old one still writes is refused.", text(op.Owner))}
	if !movesMoney(op.Kind) && !taken(op) && mayHaveArrived(op) {
		a.WhatItWillDo += secondCopy(op.Kind)
	}
	if !leasePassed(op, f.now) {
		a.Moves, a.WhyNot = money.Money{}, held(op)
	}
	return a
}

func describeGiveUp(op operations.Operation) Action {
	a := Action{Label: "Give up", Final: true, Outcomes: []operations.Outcome{operations.Failed, operations.Canceled},
		WhatItWillDo: "Ends the operation for good with the outcome that you choose. Every later delivery is answered with it."}
	switch op.Kind {
	case payments.ChargeKind:
		if payments.IsFirst(op) {
			a.WhatItWillDo += " The order's payment counts as failed; the shopper may try another card, as a new attempt."
			break
		}
		a.WhatItWillDo += " The order stays paid; the amount may be asked for again, as a charge of its own."
	case payments.CaptureKind, payments.VoidKind:
		a.WhatItWillDo += " The hold is what it was, and may be ended by another request."
	case payments.RefundKind:
		a.WhatItWillDo += " The amount is free for another refund."
	}
	letter, delivery := isLetter(op.Kind), op.Kind == webhooks.DeliveryKind
	sendsOutside := op.Kind != payments.EventKind && !delivery // a delivery is never looked up
	switch {
	case op.State == operations.Running:
		a.WhyNot = "Somebody holds it. Release the lease first, when it has passed."
	case letter && op.ProviderRef != nil:
		a.WhyNot = "The mail server has taken the letter. Replay it: it is entered then, and not sent again."
	case delivery && op.State != operations.Stuck:
		a.WhyNot = "The delivery is still on its way by itself."
	case harmless(op.Kind) && op.State == operations.Stuck && op.OutcomeUnknown:
		a.WhatItWillDo += " A copy may have reached " + readerOf(op.Kind) + ", and no other is sent by this operation."
	case letter && op.OutcomeUnknown:
		a.WhyNot = "A copy may have left, and the letter is still on its way by itself."
	case op.OutcomeUnknown:
		a.WhyNot = "Nobody knows whether it happened. Find out first: look it up at the provider."
	case sendsOutside && op.ProviderRef != nil:
		a.WhyNot = fmt.Sprintf("%s exists at the provider, so this is not the end of it. Look it up instead.", *op.ProviderRef)
	case sendsOutside && op.State != operations.Stuck && op.FirstSentAt != nil:
		a.WhyNot = "It was sent before, and what became of that is not recorded. Look it up first."
	}
	return a
}

func describeCapture(f facts) Action {
	return Action{Label: "Take the money", Moves: f.refund.Held, TakesAmount: true, Final: true,
		WhatItWillDo: fmt.Sprintf("The bank has set %s aside. Takes it, or a part of it, as an operation of its own; the rest is released.", f.refund.Held)}
}

func describeVoid(f facts) Action {
	return Action{Label: "Release the money", Moves: f.refund.Held, Final: true,
		WhatItWillDo: fmt.Sprintf("The bank has set %s aside. Releases it, as an operation of its own: nothing is charged, and the order is canceled.", f.refund.Held)}
}

func describeRefund(op operations.Operation, f facts) Action {
	free := money.Money{Amount: max(0, f.refund.Left.Amount-f.asked), Currency: f.refund.Left.Currency}
	asked := money.Money{Amount: f.refund.Left.Amount - free.Amount, Currency: free.Currency}
	a := Action{Label: "Refund", Moves: free, TakesAmount: true, Final: true,
		WhatItWillDo: "Gives money back to the card that was charged, as a refund operation of its own with its own key."}
	switch {
	case !op.Succeeded() || !f.paid:
		a.Moves, a.WhyNot = money.Money{}, "It has made no payment, so there is nothing to give back."
	case f.refund.Paid.Amount == 0:
		a.WhyNot = "The money is only held, so there is nothing to give back."
	case f.refund.Left.Amount == 0:
		a.WhyNot = "All of the payment has been given back, or is on its way."
	case free.Amount == 0:
		a.WhyNot = fmt.Sprintf("Somebody has asked to give %s back, which is all that is left. It waits for a second person, under Approvals.", asked)
	default:
		a.WhatItWillDo += fmt.Sprintf(" Of %s, %s can be given back.", f.refund.Paid, free)
		if asked.Amount > 0 {
			a.WhatItWillDo += fmt.Sprintf(" Another %s waits for a second person, under Approvals.", asked)
		}
	}
	return a
}

func describeResend(op operations.Operation) Action {
	a := Action{Label: "Send receipt again", WhatItWillDo: "Sends the letter once more, as an operation of its own. The shopper gets a second letter, not a second charge."}
	if op.State != operations.Done && op.State != operations.Stuck {
		a.WhyNot = "The receipt is still on its way by itself."
	}
	return a
}

func describeRecheck(op operations.Operation) Action {
	a := Action{Label: "Check again", WhatItWillDo: "Looks once more for the payment that the event is about, and makes a worker compare it with the provider."}
	if op.Outcome != nil && *op.Outcome == operations.Succeeded && len(op.Result) == 0 {
		a.WhyNot = "The event was not about a payment."
	}
	return a
}

func describeRedeliver(op operations.Operation) Action {
	a := Action{Label: "Deliver again", WhatItWillDo: "Sends the event to the endpoint once more, as a delivery of its own with the same webhook-id, by which the receiver knows it."}
	if op.State != operations.Done && op.State != operations.Stuck {
		a.WhyNot = "The delivery is still on its way by itself. Replay it to send it now."
	}
	return a
}

// mayHaveArrived says whether a try has gone out whose answer nobody knows. A
// holder whose lease has passed may have sent it too.
func mayHaveArrived(op operations.Operation) bool {
	return op.OutcomeUnknown || (op.State == operations.Running && op.FirstSentAt != nil)
}

// taken says whether a mail server took a letter that nobody has entered yet.
func taken(op operations.Operation) bool {
	return op.ProviderRef != nil && op.State != operations.Done && isLetter(op.Kind)
}

// secondCopy says what a repeat may do where nobody can be asked about the first
// try: a mail server and an endpoint keep no account of what they took.
func secondCopy(kind string) string {
	switch {
	case isLetter(kind):
		return " An earlier try may have arrived, and no mail server can be asked. Over SMTP " + readerOf(kind) + " may get a second copy, with the same Message-ID; a provider that takes idempotency keys delivers one."
	case kind == webhooks.DeliveryKind:
		return " An earlier try may have arrived. The endpoint knows the repeat by its webhook-id."
	}
	return ""
}

// asksFor is the amount as the end of a sentence.
func asksFor(op operations.Operation, f facts) string {
	switch {
	case f.asks.Amount == 0:
		return ""
	case op.Kind == payments.CaptureKind:
		return ", and takes " + f.asks.String() + " that is held"
	case op.Kind == payments.RefundKind:
		return ", and gives back " + f.asks.String() + " at most"
	}
	return ", and charges " + f.asks.String() + " at most"
}

func (s *Service) tooLong(op operations.Operation, now time.Time) bool {
	return op.FirstSentAt != nil && now.Sub(*op.FirstSentAt) > s.config.Resend
}

// unknownTooLong says whether sending again could move money a second time.
// What was claimed and never answered counts as unknown too.
func (s *Service) unknownTooLong(op operations.Operation, now time.Time) bool {
	return movesMoney(op.Kind) && s.tooLong(op, now) && (op.OutcomeUnknown || op.State != operations.Stuck)
}

func leasePassed(op operations.Operation, now time.Time) bool {
	return op.LeaseUntil != nil && !op.LeaseUntil.After(now)
}

func held(op operations.Operation) string {
	until := ""
	if op.LeaseUntil != nil {
		until = " until " + op.LeaseUntil.UTC().Format("15:04:05 UTC")
	}
	return fmt.Sprintf("%s is working on it and holds the lease%s.", text(op.Owner), until)
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

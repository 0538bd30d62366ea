package actions

import (
	"context"
	"fmt"
	"slices"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/money"
	"shop/internal/platform/opstore"
)

// The actions here request a change to a payment, which a new operation carries out.

// ship leaves stock and voids in progress to payments.RequestShipment, which checks them under a lock.
var ship = definition{
	name:    Ship,
	applies: func(t target) bool { return t.payment.IsInitial() },
	describe: func(t target) Action {
		description, capturable := "Marks the order shipped and emails the customer.", t.payment.Capturable()
		switch disputed := t.disputes.CheckShipment(); {
		case t.order.Shipment.State == orders.Shipped:
			return unavailable("The order has already shipped.")
		case disputed != nil:
			return unavailable("%s", disputed)
		case t.order.Shipment.State == orders.ShipmentRequested:
			return unavailable("The shipment has already been requested.")
		case t.settling != "":
			return unavailable("%s", t.settling)
		case t.order.Erased():
			return unavailable("The customer's name and address were erased.")
		case t.unshippable != "":
			return unavailable("%s", t.unshippable)
		case t.payment.State == payments.PaymentCanceled:
			return unavailable("The authorization was voided or has expired.")
		case capturable.Amount > 0:
			description = fmt.Sprintf("Captures %s, then marks the order shipped and emails the customer.", capturable)
		case t.order.Shipment.State == orders.ShipmentFailed:
			description += " If the payment is in doubt, this accepts the reasons that the shipment shows."
		}
		a := Action{Description: description, Amount: capturable, Irreversible: capturable.Amount > 0}
		if o := t.order; o.State == orders.Paid && o.AmountCaptured.Amount < o.Total.Amount {
			a.Warning = fmt.Sprintf("Only %s of the order's %s was captured. Shipping does not charge the rest.\n",
				o.AmountCaptured, o.Total)
		}
		if t.debt.Amount.Amount > 0 {
			a.Warning += fmt.Sprintf(
				"The customer is owed %s from a refund that failed. Shipping does not change that.", t.debt.Amount)
		}
		return a
	},
	perform: func(ctx context.Context, c change) (once.Key, error) {
		_, _, err := payments.RequestShipment(ctx, c.tx, c.config.Ops, payments.ShipmentRequest{
			OrderID: c.target.payment.OrderID, Tracking: c.Tracking, AcceptDoubts: true,
			Actor: c.Actor.Name, Source: opstore.SourceOperator,
		})
		return payments.ShipmentKey(c.target.payment.OrderPublicID), err
	},
}

func isAuthorized(t target) bool { return t.payment.Capturable().Amount > 0 }

var capture = definition{
	name:    Capture,
	applies: isAuthorized,
	describe: func(t target) Action {
		return Action{
			Amount: t.payment.Capturable(), Suggested: t.payment.Capturable(), Partial: true, Irreversible: true,
			Description: fmt.Sprintf("Captures up to %s and releases the rest.", t.payment.Capturable()),
		}
	},
	perform: func(ctx context.Context, c change) (once.Key, error) {
		requested, _, err := payments.RequestCapture(ctx, c.tx, c.config.Ops, payments.CaptureRequest{
			ID: c.deriveID("cap"), OrderID: c.target.payment.OrderID, Payment: c.target.payment.PublicID,
			Amount: c.Amount, Reason: c.Reason, Actor: c.Actor.Name, Source: opstore.SourceOperator,
		})
		return requested.OpKey, err
	},
}

var void = definition{
	name:    Void,
	applies: isAuthorized,
	describe: func(t target) Action {
		return Action{
			Amount: t.payment.Capturable(), Irreversible: true,
			Description: fmt.Sprintf("Releases the authorization of %s and cancels the order.", t.payment.Capturable()),
		}
	},
	perform: func(ctx context.Context, c change) (once.Key, error) {
		requested, _, err := payments.RequestVoid(ctx, c.tx, c.config.Ops, payments.VoidRequest{
			ID: c.deriveID("void"), OrderID: c.target.payment.OrderID, Payment: c.target.payment.PublicID,
			Reason: c.Reason, Actor: c.Actor.Name, Source: opstore.SourceOperator,
		})
		return requested.OpKey, err
	},
}

var refund = definition{
	name:    Refund,
	applies: func(t target) bool { return t.Kind == payments.ChargeKind },
	describe: func(t target) Action {
		// A stuck refund is still sent when someone retries it. A second request for the same money would have another
		// idempotency key, so both would be paid.
		if i := slices.IndexFunc(t.refunds, func(r payments.Refund) bool { return r.Stuck }); i >= 0 {
			a := unavailable("A refund of %s is stuck, and can still be paid. Follow that refund's advice instead "+
				"of requesting another, or the customer could be refunded twice.", t.refunds[i].Amount)
			a.BlockedBy = t.refunds[i].OpKey
			return a
		}

		available := t.held
		switch {
		case t.payment.Amount.Amount == 0:
			return unavailable("Nothing has been captured.")
		case t.payment.Refundable().Amount == 0:
			return unavailable("The payment is fully refunded, including pending refunds and repayments.")
		case available.Amount == 0:
			return unavailable("A chargeback has taken the money, so nothing is left to refund unless you win the " +
				"dispute. Do not repay the customer another way.")
		case t.settling != "":
			return unavailable("%s", t.settling)
		case available.Amount <= t.awaitingApproval:
			return unavailable("A refund of the remaining %s is awaiting approval.", available)
		}

		available.Amount -= t.awaitingApproval
		description := fmt.Sprintf("Refunds up to %s of the %s captured.", available, t.payment.Amount)
		if t.payment.IsInitial() && t.order.Shipment.State != orders.Shipped {
			description += " A full refund of the order stops its shipment."
		}
		if t.held != t.payment.Refundable() {
			description += " A chargeback has taken part of the payment, so Stripe may refuse unless you win it."
		}
		if t.awaitingApproval > 0 {
			pending := money.Money{Amount: t.awaitingApproval, Currency: available.Currency}
			description += fmt.Sprintf(" Another %s is awaiting approval.", pending)
		}
		a := Action{
			Description: description, Amount: available, Partial: true, Irreversible: true,
			used: t.refunded(), // splitting a refund must not avoid approval
		}
		// After any refund, even an abandoned one, the rest of the payment says nothing about what is due.
		if len(t.refunds) == 0 && !t.refundUndecided {
			a.Suggested = available
		}
		if owed := t.debt.Amount.Amount; owed > t.awaitingApproval {
			a.Suggested = money.Money{Amount: owed - t.awaitingApproval, Currency: available.Currency}
			a.Description += fmt.Sprintf(" The customer is owed %s from a refund that failed: %s. "+
				"A refund first pays what is owed. Only the rest counts as a new refund.",
				a.Suggested, t.debt.Cause)
			a.Warning = t.debt.Advice()
		} else {
			a.Warning = repaidWarning(t.payment) // a debt's advice includes the repayment
		}
		if unfinished := t.payment.RefundPending; unfinished.Amount > 0 {
			a.Suggested = money.Money{}
			a.Warning = fmt.Sprintf("%s has already been requested, and is still being refunded. Do not request "+
				"it again: any amount that you enter is refunded in addition.\n%s", unfinished, a.Warning)
		}
		return a
	},
	perform: func(ctx context.Context, c change) (once.Key, error) {
		requested, _, err := payments.RequestRefund(ctx, c.tx, c.config.Ops, payments.RefundRequest{
			ID: c.deriveID("rfd"), OrderID: c.target.payment.OrderID, Payment: c.target.payment.PublicID,
			Amount: c.Amount, Reason: c.Reason, Actor: c.Actor.Name, Source: opstore.SourceOperator,
		})
		return requested.OpKey, err
	},
}

var returnPayment = definition{
	name:    ReturnPayment,
	applies: func(t target) bool { return t.orphan.Intent != "" },
	describe: func(t target) Action {
		if t.settling != "" {
			return unavailable("%s", t.settling)
		}
		if t.orphan.Contested.Amount > 0 {
			return unavailable("A chargeback has taken %s, and Stripe refuses a refund while it is open. "+
				"Do not repay the customer. If you win the dispute, you can return the payment.", t.orphan.Contested)
		}
		return Action{
			Amount: t.orphan.Held, Irreversible: true, Warning: t.orphan.Advice(),
			Description: fmt.Sprintf("Refunds or voids %s (%s), which has no order.", t.SubjectID, t.orphan.Held),
			used:        t.orphan.Amount.Amount - t.orphan.Held.Amount, // as for a refund
		}
	},
	perform: func(ctx context.Context, c change) (once.Key, error) {
		return payments.RequestReturn(ctx, c.tx, c.config.Ops, c.PaymentIntent, c.deriveID("ret"))
	},
}

var recheck = definition{
	name:    Recheck,
	applies: func(t target) bool { return t.Kind == payments.EventKind && t.State == once.Done },
	describe: func(target) Action {
		return Action{Description: "Matches the event to its payment again and syncs that payment with Stripe."}
	},
	perform: func(ctx context.Context, c change) (once.Key, error) {
		events := payments.NewEvents(c.config.Pool, c.config.Ops, c.config.Installation, c.config.Log)
		_, err := events.Recheck(ctx, c.tx, c.target.Operation)
		return "", err
	},
}

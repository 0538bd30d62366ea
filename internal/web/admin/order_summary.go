package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"once"
	"once/onceadmin"
	"shop/internal/backoffice/actions"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/alerts"
	"shop/internal/platform/money"
	"shop/internal/platform/opstore"
	"shop/internal/receipts"
	"shop/internal/verify"
	views "shop/templates/admin"
	"shop/templates/ui"
)

// The top of an order's page answers what customers ask: whether they were charged twice, and where their refund,
// parcel or receipt is.

// paymentStat shows the order's total, how often it was charged, and how often its checkout was submitted.
func (o orderData) paymentStat() views.Stat {
	s := views.Stat{Label: "Payment", Text: o.Total.Format()}
	settledOrphan := slices.ContainsFunc(o.settlements, func(s payments.Settlement) bool { return s.Orphan })
	authenticating := slices.IndexFunc(o.ops, awaitsAuthentication)
	switch {
	case o.exceptions.Orphans+o.exceptions.Reviews > 0 || settledOrphan:
		s.Note, s.Tone = "Stripe's records differ from the order's. See below.", ui.NoticeWarn
	case len(o.payments) == 0 && authenticating >= 0:
		s.Note = "Unless they complete 3D Secure, the payment of " + s.Text + " will be canceled on"
		s.Text, s.Time = "Waiting for the customer", deref(o.ops[authenticating].DueAt)
	case len(o.payments) == 0 && o.State == orders.Placed:
		s.Text, s.Note = "In progress", "The card may already have been charged "+s.Text+"."
	case len(o.payments) == 0:
		s.Text, s.Note = "Unpaid", "No payment of "+s.Text+" is recorded."
		if o.Reason != "" {
			s.Note += " The customer was told: “" + o.Reason + "”"
		}
	case len(o.payments) > 1:
		var each []string
		for _, p := range o.payments {
			each = append(each, describePayment(p))
		}
		s.Text, s.Note = ui.CountOf(len(each), "payment", "payments"), sentence("Charged", strings.Join(each, ", "))
	case o.payments[0].State == payments.PaymentAuthorized:
		s.Note = "Authorized once, and not captured yet."
	case o.payments[0].State == payments.PaymentCanceled:
		s.Text, s.Note = "Released", "The authorization of "+s.Text+" was voided or has expired."
	case o.payments[0].Amount != o.Total:
		s.Text, s.Note = o.payments[0].Amount.Format()+" of "+s.Text, "Charged once."
	default:
		s.Note = "Charged once."
	}

	for _, request := range o.timeline.requests {
		if request.Replays > 0 && newReplayRow(request).startedAttempt == 1 {
			s.Note = fmt.Sprintf("Checkout submitted %d times. %s", request.Replays+1, s.Note)
		}
	}
	return s
}

// describePayment tells an order's payments apart, as in "tip $5.00".
func describePayment(p payments.Payment) string {
	return ui.Humanize(p.Purpose) + " " + p.Amount.Format()
}

// refundStat totals the order's refunds by state, and shows the most urgent total first. It leaves out a canceled
// refund once its payment has a later one, which may have replaced it.
func (o orderData) refundStat() views.Stat {
	totals := map[string]int64{}
	for i, r := range o.refunds {
		samePayment := func(later payments.Refund) bool { return later.PaymentID == r.PaymentID }
		switch {
		case (r.Abandoned || r.Canceled()) && !slices.ContainsFunc(o.refunds[i+1:], samePayment):
			totals["canceled"] += r.Amount.Amount
		case r.Stuck:
			totals["stuck"] += r.Amount.Amount
		case r.State == payments.StateRequested:
			totals["pending"] += r.Amount.Amount
		case r.State == payments.StateSucceeded:
			totals["refunded"] += r.Amount.Amount
		}
	}
	for _, d := range o.debts {
		totals["owed"] += d.Amount.Amount
	}
	for _, p := range o.payments {
		totals["repaid outside Stripe"] += p.Repaid.Amount
	}
	for _, d := range o.disputes {
		if d.HasTakenFunds() && d.Amount.Currency == o.Total.Currency {
			totals["charged back"] += d.Amount.Amount
		}
	}
	for _, request := range o.approvals {
		if request.Action == actions.Refund {
			totals["awaiting approval"] += request.Amount
		}
	}

	var parts []string
	for _, state := range []string{
		"stuck", "owed", "awaiting approval", "pending", "refunded", "repaid outside Stripe", "charged back",
	} {
		if total := (money.Money{Amount: totals[state], Currency: o.Total.Currency}); total.Amount > 0 {
			parts = append(parts, total.Format()+" "+state)
		}
	}
	if len(parts) == 0 {
		parts = []string{"Nothing refunded"}
	}
	if canceled := (money.Money{Amount: totals["canceled"], Currency: o.Total.Currency}); canceled.Amount > 0 {
		parts = append(parts, canceled.Format()+" canceled")
	}
	s := views.Stat{Label: "Refunds", Text: parts[0], Note: strings.Join(parts[1:], ", "), Tone: o.stateCell().NoteTone}
	if len(o.refunds) > 0 {
		s.URL = "#refunds"
	}
	return s
}

func (o orderData) shipmentStat() views.Stat {
	state := o.shipmentCell()
	return views.Stat{
		Label: "Shipment", Text: ui.Label(cmp.Or(state.Text, "not shipped")), Tone: state.Tone,
		Note: o.Shipment.Tracking.String(), Time: deref(o.Shipment.ShippedAt),
	}
}

// receiptStat shows what became of the order's receipt or, if that was resent, of the latest copy.
func (o orderData) receiptStat() views.Stat {
	for _, op := range slices.Backward(o.ops) {
		if receipts.OriginalKey(op) == o.receipt {
			state := cmp.Or(stateCell(op).Extra, string(op.State))
			return views.Stat{
				Label: operationLabel(op), Text: ui.Label(state), Tone: stateTone(state), Note: statusLabel(op),
				Time: deref(op.FinishedAt), URL: operationURL(op.Key),
			}
		}
	}
	return views.Stat{Label: "Receipt email", Text: "None"}
}

// orderTasks returns the overview's tasks as they would be if the shop had only this order, except that each
// operation has a task of its own.
func (a *Admin) orderTasks(ctx context.Context, o orderData) (tasks []views.Task, _ error) {
	intents := []string{}
	for _, p := range o.payments {
		intents = append(intents, p.ProviderRef)
	}
	events, eventsErr := opstore.NewQueries(a.Pool).List(ctx,
		opstore.Filter{SubjectType: payments.SubjectPaymentIntent, SubjectIDs: intents, NeedsAttention: true})
	raised, alertsErr := alerts.Active(ctx, a.Pool)
	invariants, invariantsErr := verify.LoadStatus(ctx, a.Pool)

	overview := overviewData{
		oneOrder: true, now: o.now, exceptions: o.exceptions, debts: o.debts, approvals: len(o.approvals),
		raised: slices.DeleteFunc(raised, func(r alerts.Record) bool { return r.OrderID() != o.ID }),
	}
	namesOrder := func(v verify.Violation) bool {
		return v.Subject == orders.SubjectType+" "+o.SubjectID() || slices.Contains(intents, v.Subject)
	}
	overview.invariants.Report.Results = slices.DeleteFunc(invariants.Report.Results,
		func(r verify.Result) bool { return !slices.ContainsFunc(r.Violations, namesOrder) })
	for _, m := range o.timeline.messages {
		switch b := &overview.backlog; m.Status() {
		case outbox.StatusParked:
			b.Pending, b.Parked = b.Pending+1, b.Parked+1
		case outbox.StatusPending:
			b.Pending, b.Lag = b.Pending+1, max(b.Lag, o.now.Sub(*cmp.Or(m.RepublishedAt, &m.CreatedAt)))
		}
	}
	for _, op := range slices.Concat(o.ops, events) {
		switch {
		case op.State == once.Stuck, op.State != once.Done && !o.now.Before(op.DeadlineAt):
			task := overview.operationTask(groupOf(op, o.now))
			if amount := amountOf(op.Params); amount.Amount > 0 {
				task.Amounts = []money.Money{amount}
			}
			tasks = append(tasks, task)
		case tooLateToAbandon(op) && o.now.Sub(stateSince(op)) < tooLateWindow:
			overview.tooLate++
		}
	}
	return append(tasks, overview.tasks()...), errors.Join(eventsErr, alertsErr, invariantsErr)
}

// groupOf returns the group that onceadmin.Queries.Attention would report if only op needed attention.
func groupOf(op once.Operation, now time.Time) onceadmin.AttentionGroup {
	stuck := op.State == once.Stuck
	return onceadmin.AttentionGroup{
		Kind: op.Kind, Reason: op.Reason, Stuck: stuck, Count: 1, Oldest: op.CreatedAt, OldestKey: op.Key,
		Error: op.Error, Unclaimed: !stuck && (op.Claims == 0 || now.Sub(deref(op.DueAt)) > time.Minute),
	}
}

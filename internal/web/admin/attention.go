package admin

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"once"
	"once/onceadmin"
	"once/oncestripe"
	"shop/internal/backoffice/actions"
	"shop/internal/effects"
	"shop/internal/payments"
	"shop/internal/platform/money"
	"shop/internal/receipts"
	views "shop/templates/admin"
	"shop/templates/ui"
)

// tasks returns the problems that need an operator, one per cause.
func (o overviewData) tasks() (tasks []views.Task) {
	for _, r := range o.invariants.Report.Violated() {
		tasks = append(tasks, views.Task{
			Title: "Invariant violated: " + r.Title, Advice: "Compare the affected records with Stripe.",
			URL: o.link("#invariants", "/admin#invariants"),
		})
	}
	outage := o.invariants.AttemptedAt.Sub(o.invariants.FailingSince)
	if o.invariants.Error != "" && outage >= maxVerifyOutage {
		tasks = append(tasks, views.Task{
			Title: "Invariants could not be checked for " + formatDuration(outage), Cause: brief(o.invariants.Error),
			Advice: adviceRetrying, Since: o.invariants.FailingSince, URL: "#invariants",
		})
	}
	for _, g := range o.attention {
		tasks = append(tasks, o.operationTask(g))
	}
	for _, r := range o.raised {
		task := views.Task{
			Title: ui.Label(r.Condition()), Since: r.FirstSeenAt, DismissURL: "/admin/alerts/" + url.PathEscape(r.Code),
			Advice: brief(r.Message) + " Last seen " + formatDuration(o.now.Sub(r.LastSeenAt)) + " ago.",
		}
		if order := r.OrderID(); order != 0 {
			task.Title, task.URL = fmt.Sprintf("%s: order %d", task.Title, order), o.link(orderURL(order), "#payments")
		}
		tasks = append(tasks, task)
	}
	return append(tasks, o.countedTasks()...)
}

// link chooses where a task leads: from the overview to a list, and from an order's page to the order's own records.
func (o overviewData) link(fromOverview, fromOrder string) string {
	if o.oneOrder {
		return fromOrder
	}
	return fromOverview
}

// countedTasks returns the tasks that count something, and lead to a list of it.
func (o overviewData) countedTasks() (tasks []views.Task) {
	add := func(n int64, one, many, predicate, advice, link string) {
		if n > 0 {
			title := ui.CountOf(n, one, many) + " " + predicate
			tasks = append(tasks, views.Task{Title: title, Advice: advice, URL: link})
		}
	}

	add(o.tooLate, "operation", "operations", "could not be abandoned in time",
		"The effect had already happened. Open each operation to see what you can do about it.",
		o.link("/admin/operations?abandon=too_late", "#operations"))

	e := o.exceptions
	add(e.Disputes-e.Inquiries, "dispute needs", "disputes need", "a response",
		"Submit evidence in Stripe before the deadline, or accept the dispute there.",
		o.link("/admin/payments/disputes", "#disputes"))
	add(e.Inquiries, "inquiry needs", "inquiries need", "a response",
		"No money has been taken. Respond in Stripe before the deadline, or it may become a chargeback.",
		o.link("/admin/payments/disputes", "#disputes"))
	add(e.Reviews, "payment has", "payments have", "an unexpected amount",
		"Compare the payment in Stripe with its order. Correct it there, or mark it as settled.",
		o.link("/admin/payments/reviews", "#reviews"))
	add(e.Orphans, "payment has", "payments have", "no order",
		"Find out who paid. Return the payment, or mark it as settled if they already have the goods or money. "+
			payments.RepaymentAdvice+" "+adviceOrphanChargeback,
		o.link("/admin/payments/orphans", "#orphans"))
	add(e.PendingRefunds-e.PendingOrphans, "refund has", "refunds have", "been pending for over a week",
		advicePendingRefund,
		o.link(fmt.Sprintf("/admin/refunds?state=requested&after=%d", e.PendingCursor), "#refunds"))
	add(e.PendingOrphans, "orphan payment has", "orphan payments have", "had a refund pending for over a week",
		"Start with "+e.PendingOrphan+". "+advicePendingRefund, "/admin/webhooks?q="+e.PendingOrphan)
	add(e.ExpiringAuthorizations, "authorization expires", "authorizations expire", "within two days",
		"Capture or void the payment.",
		o.link(fmt.Sprintf("/admin/payments?state=authorized&after=%d", e.ExpiringCursor), "#payments"))
	add(e.OwedRefunds, "refund is", "refunds are", "owed",
		"See why each refund failed, and follow its advice to pay the customer.",
		o.link("/admin/payments/owed", "#owed"))
	if e.OwedRefunds == 1 && len(o.debts) == 1 { // save the operator a look at the list
		t, d := &tasks[len(tasks)-1], o.debts[0]
		t.Cause, t.Advice, t.Since, t.Amounts = brief(d.Cause), d.Advice(), d.Since, []money.Money{d.Amount}
	}
	add(int64(o.approvals), "request needs", "requests need", "approval",
		"Approve or reject each request. An expired one must be rejected, or it can keep its order from shipping.",
		o.link("/admin/approvals", "#approvals"))

	if n := o.undeliveredWithin(time.Hour); n >= emailFailureSpike {
		add(n, "email", "emails", "failed in the last hour", "Check the mail server, then resend.", "#undelivered")
	}
	add(o.backlog.Parked, "outbox message", "outbox messages", "could not be published",
		"Fix the error shown on the message.", o.link("/admin/outbox?status=parked", "#messages"))
	if o.backlog.Lag >= maxOutboxLag {
		add(o.backlog.Pending-o.backlog.Parked, "outbox message is", "outbox messages are", "waiting for a relay",
			"Check that a worker is running.", o.link("/admin/outbox?status=pending", "#messages"))
	}
	return tasks
}

const (
	adviceRetrying         = "Fix the cause. Retries continue automatically."
	adviceOrphanChargeback = "If a chargeback is open, respond to it in Stripe and wait for its result."
	advicePendingRefund    = "Check your Stripe balance: a refund stays pending while it is too low. Add funds, or " +
		"ask Stripe support. Do not repay the customer, because the refund can still succeed."
)

// isPendingRefund reports whether an operation that waits for the given reason has a refund pending at Stripe.
func isPendingRefund(kind string, reason once.Reason) bool {
	return reason == payments.ReasonProcessing && (kind == payments.RefundKind || kind == payments.ReturnKind)
}

// stuckAdvice returns the way out for an operation of a kind that is stuck for the given reason.
func stuckAdvice(kind string, reason once.Reason) string {
	if effects.KindNamed(kind).IsGeneric() {
		return genericAdvice(reason)
	}
	switch reason {
	case payments.ReasonServerError, payments.ReasonRefundUnconfirmed:
		return "Read Stripe's answers under Events, and compare them with Stripe's request log. A 4xx had no effect. " +
			"After a 5xx or no response, ask Stripe support whether the refund can still be created. If it exists, " +
			"use Check status. If it never will, abandon it, or retry to send it. Stripe repeats a 500 for 24 hours."
	case once.ReasonKeyExpired:
		return "Check at the provider whether it has happened. Retry it only if it has not."
	case payments.ReasonUnexpectedStatus:
		return "Capture or cancel the payment in Stripe, then use Check status."
	case oncestripe.ReasonCustomerMismatch:
		return "If that PaymentIntent is this order's, run shop reconcile and retry. Otherwise abandon the charge, " +
			"and again with your consent when it stops."
	case oncestripe.ReasonMetadataFull:
		return "In Stripe, delete a metadata key of the payment that is no longer needed. Then retry or abandon it."
	case oncestripe.ReasonUnroutedEvent:
		return "Fix the cause and retry. If Stripe no longer has the event, run shop reconcile --all and abandon it."
	case oncestripe.ReasonEventsExpired:
		return "Run shop reconcile --all, which compares every payment with Stripe. Then abandon it."
	case once.ReasonInvalidParams, once.ReasonInvalidResult:
		return "Deploy a version that can read the operation, then retry or abandon it."
	case once.ReasonStepSkipped:
		if kind == payments.RefundKind {
			return "Version 0.3.0 ran this refund during an upgrade. Find the refund in Stripe, then retry with your " +
				"consent. That records the existing refund, and does not send another."
		}
	case once.ReasonTooManyFailures:
		return genericAdvice(reason)
	case once.ReasonAbandoned:
		return "Fix the cause, then abandon the operation again. If that asks for your consent, an earlier request " +
			"may still take effect, so check the provider's request log first."
	case once.ReasonTransactionEnded:
		return "Check whether the request's changes were saved, then abandon it."
	case payments.ReasonPermissionDenied: // Abandon also calls Stripe, and may need the same permission
		advice := "Grant that permission in Stripe, then retry."
		if effects.KindNamed(kind).MovesMoney {
			advice += " If cancellation has been requested, use Check status instead of Retry, which would withdraw it."
		}
		if kind == payments.RefundKind {
			advice += " Do not refund in Stripe while this refund is stuck."
		}
		return advice
	case payments.ReasonNotPaid: // the error, which is shown before the advice, names the cause
		return "Hold the parcel. Once that cause has ended, ship the order again. If it cannot end, abandon the " +
			"shipment."
	case payments.ReasonOutOfStock:
		return "Hold the parcel. Restock and ship the order again, or refund it and abandon the shipment."
	case payments.ReasonDisputed:
		return "Hold the parcel. Ship the order again if the dispute is won or the inquiry closes. " +
			"Abandon the shipment if the dispute is lost."
	case payments.ReasonPaymentInDoubt:
		return "Hold the parcel and check the payment in Stripe. To send it anyway, ship the order again."
	case payments.ReasonAmountMismatch:
		if kind == payments.ChargeKind {
			return "Refund or cancel the payment in Stripe, then use Check status. The customer can then pay again. " +
				"If the card takes no refund, repay it another way, from the order's page. " +
				payments.RepaymentAdvice
		}
		return "Abandon the operation to record Stripe's amount."
	case receipts.ReasonPossiblyDelivered:
		return "Look for the email in the mail server's log. If it arrived, or has been resent, mark it as " +
			"delivered. Otherwise retry."
	}
	return "Fix the cause and retry the operation, or abandon it."
}

// genericAdvice is stuckAdvice for a kind of which the dashboard knows only what the library records.
func genericAdvice(reason once.Reason) string {
	const orResolve = " To end it without its handler, check at the provider and resolve it."
	switch reason {
	case once.ReasonKeyExpired:
		return "Check at the provider whether it has happened. If it has, resolve it as succeeded. If not, retry or " +
			"abandon it with your consent."
	case once.ReasonAbandoned:
		return "Check at the provider. If nothing has happened or still can, abandon it again with your consent. " +
			"If any of it has happened, resolve it, or retry it to continue."
	case once.ReasonStepSkipped:
		return "Deploy a version whose handler reaches that step again, then retry it." + orResolve
	case once.ReasonInvalidStep, once.ReasonInvalidParams, once.ReasonInvalidResult:
		return "Deploy a version that fixes the error, then retry it." + orResolve
	case once.ReasonTooManyFailures:
		return "Look in the worker logs for what crashes it. Fix that, then retry or abandon it."
	case once.ReasonTransactionEnded:
		return "Check which of the handler's changes were saved, then resolve it."
	}
	return "Fix the cause and retry the operation, or abandon it." + orResolve
}

// tooLateAdvice returns the recommended action for an operation that succeeded although it was being abandoned.
func tooLateAdvice(kind string) string {
	if !effects.KindNamed(kind).MovesMoney {
		return "Do not request it again. If the effect is not wanted, undo it at the provider."
	}
	if kind == payments.ChargeKind || kind == payments.CaptureKind {
		return "Do not request it again. If the payment is not wanted, refund it, or void it if it is only authorized."
	}
	return "Do not request it again. The customer has the money back, and that cannot be undone."
}

// operationTask links to the group's only operation, or to a list of them.
func (o overviewData) operationTask(g onceadmin.AttentionGroup) views.Task {
	status, advice := "past the deadline", adviceRetrying
	if g.Stuck {
		status, advice = "stuck", stuckAdvice(g.Kind, g.Reason)
	} else if isPendingRefund(g.Kind, g.Reason) {
		advice = advicePendingRefund
	}
	t := views.Task{
		Title:  kindLabel(g.Kind) + ": " + ui.CountOf(g.Count, "operation is ", "operations are ") + status,
		Reason: reasonLabel(g.Kind, g.Reason), Cause: brief(g.Cause()), Advice: advice, Since: g.Oldest,
		URL: operationURL(g.OldestKey),
	}
	if g.Count > 1 && slices.Contains(effects.KindNames(), g.Kind) { // the list rejects unknown kinds
		group := actions.Group{Kind: g.Kind, Reason: g.Reason, Stuck: g.Stuck}
		t.URL = groupListURL(group)
		if group.AllowsRetryAll() && !g.NeedsConsent {
			t.RetryAllURL = groupURL(group) + "/actions/" + string(actions.RetryAll)
		}
	}
	for _, s := range o.amounts {
		if s.Kind == g.Kind && s.Reason == g.Reason && s.Stuck == g.Stuck {
			t.Amounts = append(t.Amounts, money.Money{Amount: s.Sum, Currency: s.Unit})
		}
	}
	return t
}

// brief shortens a message to one line that ends a sentence.
func brief(message string) string {
	line := strings.Join(strings.Fields(message), " ")
	if short := fmt.Sprintf("%.300s", line); short != line {
		return short + "…"
	}
	return strings.TrimSuffix(line, ".") + "."
}

func (o overviewData) undeliveredWithin(d time.Duration) (n int64) {
	for _, op := range o.undelivered {
		if o.now.Sub(*op.FinishedAt) < d {
			n++
		}
	}
	return n
}

func (o overviewData) emailSection() views.Section {
	latest := o.undelivered[:min(len(o.undelivered), maxUndeliveredShown)]
	return views.Section{
		Name: "undelivered", Heading: "Undelivered emails",
		Lead: "The latest failures of the last seven days that have not been resent.",
		Table: tableOf(latest, func(op once.Operation) []field {
			return append(identifyOperation(op),
				col("error", "Error", errorCell(op.Error)),
				num("finished_at", "Age", optionalAgeCell(op.FinishedAt)),
			)
		}),
	}
}

// badgeCount formats a count for the navigation. It is empty for 0.
func badgeCount(n int64) string {
	switch {
	case n > 99:
		return "99+"
	case n > 0:
		return strconv.FormatInt(n, 10)
	}
	return ""
}

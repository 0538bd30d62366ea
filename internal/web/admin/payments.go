package admin

import (
	"context"
	"slices"
	"strings"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/payments"
	views "shop/templates/admin"
	"shop/templates/ui"
)

// paymentFilter parses the filters of the payments and refunds lists.
func paymentFilter(q query, states ...string) (payments.ListFilter, []views.FilterField) {
	order, number := orderField(q)
	state := stateField(q, states...)
	f := payments.ListFilter{OrderID: number, State: state.Value, After: q.afterID(), Limit: q.limit + 1}
	return f, filters(order, state)
}

func (a *Admin) paymentsList() listing {
	return listing{
		path: "payments", title: "Payments", read: a.readPayments,
		lead: "Authorized and captured payments, owed refunds, disputes and mismatches with Stripe.",
		extend: func(ctx context.Context, q query, r *listResult) error {
			return r.embed(ctx, q, a.exceptionLists()...)
		},
	}
}

func (a *Admin) readPayments(ctx context.Context, q query) (listResult, error) {
	f, fields := paymentFilter(q, "authorized", "captured")
	list, err := payments.ListPayments(ctx, a.Pool, f)
	if err != nil {
		return listResult{}, err
	}
	list, next := paginateByID(list, q.limit, func(p payments.Payment) int64 { return p.ID })
	numbers := make([]int64, len(list))
	for i, p := range list {
		numbers[i] = p.OrderID
	}
	byOrder, err := payments.DisputesByOrder(ctx, a.Pool, numbers...)

	table := tableOf(list, func(p payments.Payment) []field {
		purpose, authorized, refunded := textCell(p.Purpose), moneyCell(p.Authorized), optionalMoneyCell(p.Refunded)
		purpose.Muted, authorized.Muted = p.Purpose == "order", p.Authorized == p.Amount
		if p.RefundPending.Amount > 0 {
			p.Refunded.Amount -= p.RefundPending.Amount // the exported value still includes it
			refunded.Text, refunded.Note = p.Refunded.Format(), p.RefundPending.Format()+" pending"
		}
		disputes := byOrder[p.OrderID].Of(p.PublicID)
		return []field{
			col("id", "Payment", shortIDCell(p.PublicID, operationURL(p.OpKey))),
			col("order", "Order", orderCell(p.OrderID)),
			col("provider_ref", "Stripe ID", a.stripeCell(p.ProviderRef)),
			col("purpose", "Purpose", purpose),
			col("state", "State", withDispute(badgeCell(p.State), disputes)),
			disputeField(disputes),
			num("authorized", "Authorized", authorized),
			num("amount", "Captured", optionalMoneyCell(p.Amount)),
			num("refunded", "Refunded", refunded),
			data("refund_pending", p.RefundPending.Amount),
			data("currency", p.Amount.Currency),
			data("op_key", p.OpKey),
			num("created_at", "Created", ageCell(p.CreatedAt)),
		}
	})
	return listResult{fields: fields, next: next, sections: oneSection("payments", table, "No payments yet.")}, err
}

func (a *Admin) refundsList() listing {
	return listing{path: "refunds", title: "Refunds", lead: "Refunds issued here or in Stripe.", read: a.readRefunds}
}

func (a *Admin) readRefunds(ctx context.Context, q query) (listResult, error) {
	f, fields := paymentFilter(q, "requested", "succeeded", "failed")
	list, err := payments.ListRefunds(ctx, a.Pool, f)
	list, next := paginateByID(list, q.limit, func(r payments.Refund) int64 { return r.ID })

	table := tableOf(list, func(r payments.Refund) []field {
		return []field{
			col("id", "Refund", shortIDCell(r.PublicID, operationURL(r.OpKey))),
			col("order", "Order", orderCell(r.OrderID)),
			col("state", "State", refundStateCell(r)),
			num("amount", "Amount", moneyCell(r.Amount)),
			data("currency", r.Amount.Currency),
			col("reason", "Reason", withNote(textCell(r.Reason), "by "+r.RequestedBy)),
			data("requested_by", r.RequestedBy),
			col("provider_ref", "Stripe ID", a.stripeCell(r.ProviderRef)),
			data("op_key", r.OpKey),
			data("failure_message", r.FailureMessage),
			num("created_at", "Created", ageCell(r.CreatedAt)),
			num("finalized_at", "Finalized", optionalAgeCell(r.FinalizedAt)),
		}
	})
	return listResult{fields: fields, next: next, sections: oneSection("refunds", table, "No refunds.")}, err
}

func captureFields(c payments.Capture) []field {
	action := "capture"
	if c.Void {
		action = "void"
	}
	return []field{
		col("id", "ID", shortIDCell(c.ID, operationURL(c.OpKey))),
		col("action", "Type", textCell(action)),
		col("payment", "Payment", shortIDCell(c.Payment, "")),
		col("state", "State", badgeCell(c.State)),
		num("amount", "Amount", optionalMoneyCell(c.Amount)),
		data("currency", c.Amount.Currency),
		col("reason", "Reason", withNote(textCell(c.Reason), "by "+c.RequestedBy)),
		data("requested_by", c.RequestedBy),
		data("op_key", c.OpKey),
		col("failure_message", "Error", errorCell(c.FailureMessage)),
		num("created_at", "Created", ageCell(c.CreatedAt)),
	}
}

// exceptionLists returns the lists of payment exceptions, and that of their settlements.
func (a *Admin) exceptionLists() []listing {
	return []listing{a.owedList(), a.reviewsList(), a.disputesList(), a.orphansList(), a.settlementsList()}
}

// exceptionFilter parses the filters of the lists of payment exceptions.
func exceptionFilter(q query) (payments.ExceptionFilter, []views.FilterField) {
	order, number := orderField(q)
	at, ref := q.timeCursor()
	return payments.ExceptionFilter{OrderID: number, AfterAt: at, AfterRef: ref, Limit: q.limit + 1}, filters(order)
}

func (a *Admin) reviewsList() listing {
	return listing{
		path: "payments/reviews", title: "Amount mismatches", read: a.readReviews,
		lead: "Stripe reports a different amount than expected. Each stays here until it is corrected or settled.",
	}
}

func (a *Admin) readReviews(ctx context.Context, q query) (listResult, error) {
	f, fields := exceptionFilter(q)
	list, err := payments.Reviews(ctx, a.Pool, f)
	list, next := paginate(list, q.limit, func(r payments.Review) string {
		return formatTimeCursor(r.FoundAt, r.ProviderRef)
	})

	table := tableOf(list, func(r payments.Review) []field {
		return []field{
			col("order", "Order", orderCell(r.OrderID)),
			col("provider_ref", "Stripe ID", a.stripeCell(r.ProviderRef)),
			num("expected", "Expected", moneyCell(r.Expected)),
			data("expected_currency", r.Expected.Currency),
			num("received", "Received", moneyCell(r.Received)),
			data("received_currency", r.Received.Currency),
			col("note", "Details", textCell(r.Note)),
			col("op_key", "Operation", keyCell(r.OpKey)),
			num("found_at", "Detected", ageCell(r.FoundAt)),
			col("settle_url", "Action", actionCell(intentURL(r.PaymentIntent), actions.MarkSettled)),
		}
	})
	return listResult{fields: fields, next: next, sections: oneSection("reviews", table, "No mismatches.")}, err
}

func (a *Admin) disputesList() listing {
	return listing{
		path: "payments/disputes", title: "Disputes", read: a.readDisputes,
		lead: "Chargebacks, which take the money, and inquiries, which do not. Respond in the Stripe Dashboard.",
	}
}

func (a *Admin) readDisputes(ctx context.Context, q query) (listResult, error) {
	f, fields := exceptionFilter(q)
	list, err := payments.OrderDisputes(ctx, a.Pool, f)
	list, next := paginate(list, q.limit, func(d payments.Dispute) string { return formatTimeCursor(d.OpenedAt, d.ID) })

	table := tableOf(list, func(d payments.Dispute) []field {
		due := dataCell(d.EvidenceDueAt)
		if d.ClosedAt == nil {
			due = countdownCell(d.EvidenceDueAt)
		}
		state := badgeCell(d.State)
		if d.IsInquiry() {
			state.Text = disputeLabel(d)
		}
		order := optionalOrderCell(d.OrderID)
		if d.OrderID == 0 {
			order.Note = ui.ShortKey(d.PaymentIntent)
		}
		return []field{
			col("id", "Dispute", a.stripeCell(d.ID)),
			col("order", "Order", order),
			data("payment", d.Payment),
			col("state", "State", state),
			num("amount", "Amount", moneyCell(d.Amount)),
			data("currency", d.Amount.Currency),
			col("reason", "Reason", textCell(ui.Humanize(d.Reason))),
			col("evidence_due_at", "Evidence due", due),
			num("opened_at", "Opened", ageCell(d.OpenedAt)),
			num("closed_at", "Closed", optionalAgeCell(d.ClosedAt)),
			data("payment_intent", d.PaymentIntent),
		}
	})
	return listResult{fields: fields, next: next, sections: oneSection("disputes", table, "No disputes.")}, err
}

// disputeLabel returns a label such as "dispute won" or "inquiry needs response".
func disputeLabel(d payments.Dispute) string {
	if d.IsInquiry() {
		return "inquiry " + ui.Humanize(strings.TrimPrefix(d.State, "warning_"))
	}
	return "dispute " + ui.Humanize(d.State)
}

// mainDispute returns the newest dispute that has taken funds, or else that blocks shipment, or else the newest.
// disputes must not be empty.
func mainDispute(disputes payments.Disputes) payments.Dispute {
	if i := slices.IndexFunc(disputes, payments.Dispute.HasTakenFunds); i >= 0 {
		return disputes[i]
	}
	return disputes[max(0, slices.IndexFunc(disputes, payments.Dispute.BlocksShipment))]
}

// disputeField exports the state of an order's or a payment's dispute, if it has one.
func disputeField(disputes payments.Disputes) field {
	if len(disputes) == 0 {
		return data("dispute", nil)
	}
	return data("dispute", mainDispute(disputes).State)
}

// withDispute marks the state badge of a disputed order or payment.
func withDispute(state cell, disputes payments.Disputes) cell {
	if len(disputes) == 0 {
		return state
	}
	d := mainDispute(disputes)
	switch {
	case d.BlocksShipment() && !d.IsInquiry():
		state.Text, state.Tone = "disputed", ui.NoticeDanger
	case d.BlocksShipment():
		state.Text, state.Tone = "inquiry", ui.NoticeWarn
	}
	if state.Note != "" {
		state.Note += ", "
	}
	state.Note += disputeLabel(d)
	return state
}

// explainDisputes returns a sentence, with a leading space, about each dispute of the payment that op made.
func (a *Admin) explainDisputes(ctx context.Context, op once.Operation) (text string, err error) {
	payment, found, err := payments.PaymentByKey(ctx, a.Pool, op.Key)
	if !found {
		return "", err
	}
	byOrder, err := payments.DisputesByOrder(ctx, a.Pool, payment.OrderID)
	for _, d := range byOrder[payment.OrderID].Of(payment.PublicID) {
		action, state := "The customer disputed ", ui.Humanize(d.State)
		if d.IsInquiry() {
			action, state = "The customer's bank asked about ", disputeLabel(d)
		}
		text += " " + sentence(action+d.Amount.Format()+" of this payment", state)
	}
	return text, err
}

func (a *Admin) orphansList() listing {
	return listing{
		path: "payments/orphans", title: "Orphan payments", read: a.readOrphans,
		lead: "Payments in Stripe that match no order. Unless its order will be sent again, return a payment, " +
			"or mark it as settled if the customer already has the goods or money. " + adviceOrphanChargeback,
	}
}

func (a *Admin) readOrphans(ctx context.Context, q query) (listResult, error) {
	f, fields := exceptionFilter(q)
	list, err := payments.OrphanPayments(ctx, a.Pool, f)
	list, next := paginate(list, q.limit, func(o payments.OrphanPayment) string {
		return formatTimeCursor(o.SeenAt, o.Intent)
	})

	table := tableOf(list, func(o payments.OrphanPayment) []field {
		form, settle := returnURL(o.Intent), actionCell(intentURL(o.Intent), actions.MarkSettled)
		state, amount := badgeCell("captured"), moneyCell(o.Amount)
		giveBack := cell{Value: form, Text: "Return payment", URL: form}
		if held := o.Available(); held != o.Amount {
			amount.Note = held.Format() + " held"
		}
		switch {
		case o.Uncaptured:
			state, settle = badgeCell("authorized"), cell{}
		case o.Contested.Amount > 0:
			state = badgeCell("disputed")
			giveBack = cell{Text: "Charged back", Note: "Do not repay"}
		case o.Disputed:
			state = cell{Value: "disputed", Text: "inquiry", Badge: true, Tone: ui.NoticeWarn}
		}
		return []field{
			col("provider_ref", "Stripe ID", a.stripeCell(o.Intent)),
			col("state", "State", state),
			num("amount", "Amount", amount),
			data("held", o.Held.Amount),
			data("currency", o.Amount.Currency),
			col("order_id", "Order ID", shortIDCell(o.OrderPublicID, "")),
			col("note", "Details", withNote(textCell(o.Note), o.Advice())),
			num("created_at", "Created", ageCell(o.CreatedAt)),
			data("seen_at", o.SeenAt),
			col("return_url", "In Stripe", giveBack),
			col("settle_url", "Outside Stripe", settle),
		}
	})
	return listResult{fields: fields, next: next, sections: oneSection("orphans", table, "No orphan payments.")}, err
}

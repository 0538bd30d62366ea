package admin

import (
	"cmp"
	"context"
	"fmt"

	"shop/internal/backoffice/actions"
	"shop/internal/orders"
	"shop/internal/payments"
)

func (a *Admin) owedList() listing {
	return listing{
		path: "payments/owed", title: "Owed refunds", read: a.readOwed,
		lead: "Refunds that did not reach the customer. How to pay each one depends on why it failed.",
	}
}

func (a *Admin) readOwed(ctx context.Context, q query) (listResult, error) {
	f, fields := exceptionFilter(q)
	list, err := payments.Debts(ctx, a.Pool, f)
	if err != nil {
		return listResult{}, err
	}
	list, next := paginate(list, q.limit, func(d payments.Debt) string {
		return formatTimeCursor(d.Since, d.PaymentIntent)
	})
	numbers := make([]int64, len(list))
	for i, d := range list {
		numbers[i] = d.OrderID
	}
	owed, err := a.Orders.List(ctx, orders.Filter{IDs: numbers, Limit: q.limit})
	byNumber := map[int64]orders.Order{}
	for _, o := range owed {
		byNumber[o.ID] = o
	}

	table := tableOf(list, func(d payments.Debt) []field {
		o := byNumber[d.OrderID]
		return []field{
			col("order", "Order", orderCell(d.OrderID)),
			col("name", "Customer", withNote(textCell(cmp.Or(o.Name, "Erased")), o.Email)),
			data("email", o.Email),
			num("amount", "Owed", moneyCell(d.Amount)),
			data("currency", d.Amount.Currency),
			col("cause", "Cause", withNote(textCell(d.Cause), d.Advice())),
			data("payment", d.Payment),
			data("provider_ref", d.PaymentIntent),
			num("since", "Age", ageCell(d.Since)),
			col("refund_url", "In Stripe", actionCell(operationURL(d.OpKey), actions.Refund)),
			col("settle_url", "Outside Stripe", actionCell(intentURL(d.PaymentIntent), actions.MarkSettled)),
			data("advice", d.Advice()),
		}
	})
	return listResult{fields: fields, next: next, sections: oneSection("owed", table, "No refunds are owed.")}, err
}

func (a *Admin) settlementsList() listing {
	return listing{
		path: "payments/settlements", title: "Settlements", read: a.readSettlements,
		lead: "Payments on which an operator has stated that nothing more is owed.",
	}
}

func (a *Admin) readSettlements(ctx context.Context, q query) (listResult, error) {
	order, number := orderField(q)
	f := payments.ListFilter{OrderID: number, After: q.afterID(), Limit: q.limit + 1}
	list, err := payments.Settlements(ctx, a.Pool, f)
	list, next := paginateByID(list, q.limit, func(s payments.Settlement) int64 { return s.ID })

	table := tableOf(list, func(s payments.Settlement) []field {
		var undo cell
		if s.UndoneAt == nil {
			undo = actionCell(settlementURL(s.ID), actions.UndoSettlement)
		}
		return []field{
			col("provider_ref", "Stripe ID", a.stripeCell(s.PaymentIntent)),
			data("id", s.ID),
			col("order", "Order", optionalOrderCell(s.OrderID)),
			data("order_id", s.OrderPublicID),
			col("state", "State", settlementStateCell(s)),
			num("amount", "Amount", moneyCell(s.Amount)),
			num("repaid", "Repaid", moneyCell(s.Repaid)),
			data("currency", s.Amount.Currency),
			col("note", "Note", withNote(textCell(s.Note), "by "+s.SettledBy)),
			data("settled_by", s.SettledBy),
			num("settled_at", "Settled", ageCell(s.SettledAt)),
			data("changed_at", s.ChangedAt),
			data("undone_by", s.UndoneBy),
			data("undone_at", s.UndoneAt),
			col("undo_url", "Action", undo),
		}
	})
	sections := oneSection("settlements", table, "No settlements.")
	return listResult{fields: filters(order), next: next, sections: sections}, err
}

func settlementStateCell(s payments.Settlement) cell {
	switch {
	case s.UndoneAt != nil:
		return withNote(badgeCell("undone"), "by "+s.UndoneBy)
	case s.ChangedAt != nil:
		return withNote(badgeCell("settled"), "later refunded or disputed")
	}
	return badgeCell("settled")
}

// addDebts adds what is still owed on an order, and its settlements.
func (t *timeline) addDebts(debts []payments.Debt, settlements []payments.Settlement) {
	for _, d := range debts {
		t.add(timelineEntry{
			At: d.Since, Category: "order", Type: "refund_owed", Note: d.Amount.Format(), Failed: true,
			Facts: nonEmpty(d.PaymentIntent, d.Cause),
		})
	}

	for _, s := range settlements {
		e := timelineEntry{
			At: s.SettledAt, Category: "operator", Type: "operator_action", Title: "Marked as settled",
			Note:  fmt.Sprintf("by %s, %s of %s repaid", s.SettledBy, s.Repaid.Format(), s.Amount.Format()),
			Facts: []string{s.PaymentIntent},
		}
		t.add(e)
		if s.UndoneAt != nil {
			e.At, e.Title, e.Note = *s.UndoneAt, "Settlement undone", "by "+s.UndoneBy
			t.add(e)
		}
	}
}

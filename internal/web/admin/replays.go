package admin

import (
	"context"
	"maps"
	"slices"
	"strings"

	"once"
	"once/onceadmin"
	"once/oncehttp"
	"shop/internal/backoffice/kinds"
	"shop/internal/backoffice/stats"
	"shop/internal/orders"
	"shop/internal/platform/money"
	views "shop/templates/admin"
	"shop/templates/ui"
)

func (a *Admin) replaysList() listing {
	return listing{
		path: "replays", title: "Replays", scenario: duplicateSubmit,
		lead: "Duplicate requests, form submissions and messages served from a stored result in the last 24 hours.",
		read: a.eventReader("replays", onceadmin.EventReplayed, replayFields),
		extend: func(ctx context.Context, q query, r *listResult) error {
			r.sections[0].Heading = "Recent replays"
			err := r.embed(ctx, q, a.replaySourcesList())
			hideIfEmpty(r.sections[1:])
			return err
		},
	}
}

func replayFields(e onceadmin.ListedEvent) []field {
	var amount money.Money
	if e.Outcome == once.Succeeded {
		amount = amountOf(e.Params)
	}

	// A checkout form's subject is the merchant, but its stored redirect names the order.
	subject := subjectCell(e.SubjectType, e.SubjectID)
	if id, ok := strings.CutPrefix(decodeOrZero[oncehttp.Response](e.Result).Location, "/orders/"); ok {
		subject = subjectCell(orders.SubjectType, id)
		subject.URL = "/admin/orders?q=" + id
	}
	return []field{
		col("kind", "Operation", operationCell(e.Kind, e.Key)),
		data("key", e.Key),
		col("subject", "Subject", subject),
		col("source", "Source", textCell(string(e.Source))),
		col("outcome", "Stored outcome", badgeCell(string(e.Outcome))),
		num("amount", "Amount", optionalMoneyCell(amount)),
		data("currency", amount.Currency),
		num("at", "Age", ageCell(e.At)),
	}
}

func (a *Admin) replaySourcesList() listing {
	return listing{
		path: "replays/sources", title: "Replays by source", read: a.readReplaySources,
		lead: "A replay counts as a prevented duplicate if the original operation succeeded.",
	}
}

func (a *Admin) readReplaySources(ctx context.Context, q query) (listResult, error) {
	totals, err := stats.Replays(ctx, a.Pool, q.now.Add(-eventWindow))
	table := tableOf(totals, func(t stats.ReplayTotal) []field {
		return []field{
			col("source", "Source", textCell(t.Source)),
			col("kind", "Kind", cell{Value: t.Kind, Text: kindLabel(t.Kind)}),
			num("count", "Replays", numberCell(t.Count)),
			num("prevented", "Duplicates prevented", numberCell(t.Prevented)),
			num("amount", "Amount", optionalMoneyCell(money.Money{Amount: t.Amount, Currency: t.Currency})),
			data("currency", t.Currency),
		}
	})
	return listResult{stats: preventedStats(totals), sections: oneSection("sources", table, "No replays.")}, err
}

// preventedStats returns the number and total amount of prevented duplicates for each kind that has any.
func preventedStats(totals []stats.ReplayTotal) (all []views.Stat) {
	for _, kind := range kinds.Names() {
		var prevented int64
		byCurrency := map[string]int64{}
		for _, t := range totals {
			if t.Kind == kind {
				prevented += t.Prevented
				byCurrency[t.Currency] += t.Amount
			}
		}
		if prevented == 0 {
			continue
		}

		var amounts []string
		for _, currency := range slices.Sorted(maps.Keys(byCurrency)) {
			if amount := byCurrency[currency]; currency != "" && amount > 0 {
				amounts = append(amounts, money.Money{Amount: amount, Currency: currency}.Format())
			}
		}
		all = append(all, views.Stat{
			Name: kind, Label: kindLabel(kind), Value: prevented, Tone: ui.NoticeOK,
			Text: ui.CountOf(prevented, "duplicate", "duplicates") + " prevented",
			Note: strings.Join(amounts, " and "),
		})
	}
	return all
}

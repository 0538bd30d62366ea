package admin

import (
	"context"
	"encoding/json"

	"shop/internal/backoffice/stats"
	"shop/internal/operations"
	"shop/internal/payments"
	"shop/internal/platform/money"
	"shop/internal/receipts"
	"shop/templates"
)

func (a *Admin) replaysList() listing {
	return listing{path: "replays", title: "Replays", read: a.readReplays,
		lead: "Every repeat of the last day that was answered from the stored result, and the effect that it would have had."}
}

func (a *Admin) readReplays(ctx context.Context, q query) (found, error) {
	events, next, err := a.lastDay(ctx, q, "replayed")
	if err != nil {
		return found{}, err
	}
	t := templates.Table{Columns: []templates.Column{{Name: "kind", Label: "Operation"}, {Name: "key"}, {Name: "subject", Label: "Subject"},
		{Name: "source", Label: "Came by"}, {Name: "saved", Label: "Not done again"}, {Name: "amount"}, {Name: "currency"},
		{Name: "at", Label: "When", Number: true}}}
	for _, e := range events {
		saved, worth := savedBy(e)
		amount, currency := cell{}, cell{}
		if worth.Amount > 0 {
			saved += " over " + worth.Format()
			amount, currency = dataCell(worth.Amount), dataCell(worth.Currency)
		}
		t.Rows = append(t.Rows, []cell{operationCell(e.Kind, e.Key), dataCell(e.Key), subjectCell(e.SubjectType, e.SubjectID), textCell(text(e.Source)),
			textCell(saved), amount, currency, ageCell(e.At)})
	}
	out := found{next: next, sections: []templates.Section{{Name: "replays", Heading: "One by one", Table: t, Lead: notListed,
		Empty: "No stored result was asked for in the last day. Send a request of the API twice with one Idempotency-Key, or kill a worker, to see one here."}}}
	if q.after() == "" {
		err = out.begin(ctx, q, a.repeatSourcesList())
	}
	return out, err
}

// notListed: the second of two such forms is led to what the first one made. Often
// there is no stored result yet that could answer it, and what it saved is known
// only when the charge or the refund is done.
const notListed = "Not among them: a form of the shop or of this dashboard that was sent twice. The second one finds what the first one has begun, and begins nothing."

func (a *Admin) repeatSourcesList() listing {
	return listing{path: "replays/sources", title: "Repeats by source", read: a.readRepeatSources,
		lead: "A repeat of something that was refused or canceled saves nothing and is counted as a repeat only."}
}

func (a *Admin) readRepeatSources(ctx context.Context, q query) (found, error) {
	sums, err := a.Pulse.Repeats(ctx, q.now.Add(-recently))
	if err != nil {
		return found{}, err
	}
	t := templates.Table{Columns: []templates.Column{{Name: "source", Label: "Came by"}, {Name: "kind", Label: "Operation"},
		{Name: "count", Label: "Repeats", Number: true}, {Name: "saved", Label: "Not done again", Number: true}, {Name: "amount", Label: "Amount", Number: true}, {Name: "currency"}}}
	for _, r := range sums {
		amount := cell{}
		if r.Currency != "" && r.Amount > 0 {
			amount = moneyCell(money.Money{Amount: r.Amount, Currency: r.Currency})
		}
		t.Rows = append(t.Rows, []cell{textCell(r.Source), textCell(templates.Words(r.Kind)), numberCell(r.Count), numberCell(r.Saved), amount, dataCell(orNil(r.Currency))})
	}
	return found{stats: savedStats(sums), sections: []templates.Section{{Name: "sources", Table: t, Empty: "No repeats."}}}, nil
}

// effects names what a repeat would have done again, for one and for many.
var effects = map[string][2]string{payments.ChargeKind: {"charge", "charges"}, payments.RefundKind: {"refund", "refunds"},
	receipts.Kind: {"receipt", "receipts"}, payments.EventKind: {"event", "events"}, "http-request": {"request", "requests"}}

func effectName(kind string, n int64) string {
	names, ok := effects[kind]
	if !ok {
		names = [2]string{templates.Words(kind), templates.Words(kind) + "s"}
	}
	return templates.Counted(n, names[0], names[1])
}

// savedBy is the effect that one repeat would have had, and the money that it moves.
func savedBy(e operations.Notable) (effect string, worth money.Money) {
	var params struct {
		Amount   int64  `json:"amount"`
		Currency string `json:"currency"`
	}
	if e.Outcome == nil || *e.Outcome != operations.Succeeded {
		return "", worth // it had not happened, so nothing was saved
	}
	if json.Unmarshal(e.Params, &params) == nil && params.Currency != "" {
		worth = money.Money{Amount: params.Amount, Currency: params.Currency}
	}
	return effectName(e.Kind, 1), worth
}

// savedStats says for each kind what repeats did not do: "5 charges not made, ¥40,000".
func savedStats(sums []stats.Repeated) (stats []templates.Stat) {
	at := map[string]int{}
	counts := map[string]int64{}
	for _, r := range sums {
		if r.Saved == 0 {
			continue
		}
		if _, ok := at[r.Kind]; !ok {
			at[r.Kind] = len(stats)
			stats = append(stats, templates.Stat{Name: r.Kind, Tone: templates.NoticeOK})
		}
		counts[r.Kind] += r.Saved
		s := &stats[at[r.Kind]]
		s.Label, s.Value, s.Text = templates.Capital(r.Kind), counts[r.Kind], effectName(r.Kind, counts[r.Kind])+" not made again"
	}
	for kind, i := range at {
		byCurrency := map[string]int64{}
		for _, r := range sums {
			if r.Kind == kind && r.Currency != "" && r.Amount > 0 {
				byCurrency[r.Currency] += r.Amount
			}
		}
		stats[i].Note = amounts(byCurrency)
	}
	return stats
}

// amounts prints sums of several currencies, in the order of their codes.
func amounts(byCurrency map[string]int64) string {
	out := ""
	for _, currency := range sortedKeys(byCurrency) {
		if out != "" {
			out += " and "
		}
		out += money.Money{Amount: byCurrency[currency], Currency: currency}.Format()
	}
	return out
}

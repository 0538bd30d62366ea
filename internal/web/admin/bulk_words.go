package admin

import (
	"context"
	"fmt"
	"strings"

	"shop/internal/backoffice/actions"
	"shop/internal/platform/money"
	"shop/templates"
)

// bulkList is every bulk there was.
func (a *Admin) bulkList() listing {
	return listing{path: "bulk", title: "Bulks", read: a.readBulks,
		lead: "One action on many operations. Begin one on the list of operations."}
}

func (a *Admin) readBulks(ctx context.Context, q query) (found, error) {
	after := q.after()
	if after != "" && !strings.HasPrefix(after, "blk_") {
		q.refuse("after", notACursor)
	}
	all, err := a.Actions.Bulks(ctx, after, q.limit+1)
	if err != nil {
		return found{}, err
	}
	out := found{}
	if len(all) > q.limit {
		all = all[:q.limit]
		out.next = all[q.limit-1].ID
	}
	t := templates.Table{Columns: []templates.Column{{Name: "id", Label: "Bulk"}, {Name: "action", Label: "Action"}, {Name: "state", Label: "State"},
		{Name: "selection", Label: "With which"}, {Name: "by", Label: "By"}, {Name: "reason", Label: "Reason"}, {Name: "created_at", Label: "Age", Number: true}}}
	for _, b := range all {
		t.Rows = append(t.Rows, []cell{idCell(b.ID, "/admin/bulk/"+b.ID), {Value: b.Action, Text: bulkLabel(b.Action)}, badgeCell(b.State), textCell(b.Selection),
			textCell(b.CreatedName), textCell(text(b.Reason)), ageCell(b.CreatedAt)})
	}
	out.sections = []templates.Section{{Name: "bulks", Table: t, Empty: "Nobody has acted on many operations at once yet."}}
	return out, nil
}

func bulkLabel(name actions.Name) string {
	for _, c := range bulkChoices {
		if c.Name == string(name) {
			return c.Label
		}
	}
	return templates.Capital(string(name))
}

// planWords says what a plan would do, and how much each part of it may move:
// "31 answer from the stored result", "2 are sent now and move ¥6,140 at most".
func planWords(t actions.Tally) (lines []string) {
	add := func(n int, what string) {
		if n > 0 {
			lines = append(lines, fmt.Sprintf("%d %s", n, what))
		}
	}
	add(t.Stored, "answer from the stored result; nothing is sent")
	add(t.Look, "look up first what became of them"+atMost("; what has not happened yet moves ", t.MovesBy[actions.PlanLook]))
	add(t.Send, "are sent now"+atMost(" and move ", t.MovesBy[actions.PlanSend]))
	add(t.Again, "are sent again; an earlier copy may have arrived, and nobody can be asked")
	add(t.PlannedNot, "are left alone; the list says why")
	return lines
}

// planJSON is the same for programs: how many there are of each plan, and what they
// may move at most.
func planJSON(t actions.Tally) (plan object) {
	for _, one := range []struct {
		name  string
		items int
	}{{actions.PlanStored, t.Stored}, {actions.PlanLook, t.Look}, {actions.PlanSend, t.Send}, {actions.PlanAgain, t.Again}, {actions.PlanRefused, t.PlannedNot}} {
		plan = append(plan, member{one.name, object{{"items", one.items}, {"moves", sumsJSON(t.MovesBy[one.name])}}})
	}
	return plan
}

// atMost is the end of a line about what moves money; empty when none is moved.
func atMost(words string, sums []money.Money) string {
	if len(sums) == 0 {
		return ""
	}
	return words + movesWords(sums) + " at most"
}

func movesWords(sums []money.Money) string {
	var all []string
	for _, m := range sums {
		all = append(all, m.String())
	}
	return strings.Join(all, " and ")
}

func bulkRow(i actions.BulkItem) templates.BulkRow {
	r := templates.BulkRow{Position: i.Position, Key: string(i.OpKey), Subject: i.Subject, State: i.State, Note: i.Note,
		Plan: map[string]string{actions.PlanStored: "Answer from the stored result", actions.PlanLook: "Look up first", actions.PlanSend: "Send now", actions.PlanAgain: "Send again, perhaps a second copy",
			actions.PlanRefused: "Leave alone"}[i.Plan]}
	if i.Amount > 0 {
		r.Amount = money.Money{Amount: i.Amount, Currency: i.Currency}.String()
	}
	if i.AuditEntry != nil {
		r.EntryURL = fmt.Sprintf("/admin/audit/%d", *i.AuditEntry)
	}
	return r
}

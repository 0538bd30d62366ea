package admin

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/audit"
	"shop/templates"
)

// auditActions are what the filter of the audit log offers: each action on an
// operation, also as somebody asked for it and as a second person decided, and
// whatever else is written down.
func auditActions() []string {
	list := []string{"refund", "capture", "void", "charge"}
	for _, name := range actions.All {
		if !slices.Contains(list, string(name)) {
			list = append(list, string(name))
		}
	}
	list = append(list, string(actions.Publish), "bulk", "request.bulk", "approve.bulk", "reject.bulk", "bulk.stop")
	for _, step := range []string{"request.", "approve.", "reject."} {
		for _, name := range actions.All {
			list = append(list, step+string(name))
		}
	}
	return append(list, "job.retry", "job.cancel", "job.delete", "queue.pause", "queue.resume", "sign_in", "sign_in.code_refused", "user.add", "user.role", "user.disable", "user.enable",
		"user.password", "user.second_factor", "user.sign_out_everywhere", "key.add", "key.revoke")
}

// auditList is what people did, newest first.
func (a *Admin) auditList() listing {
	return listing{path: "audit", title: "Audit log", read: a.readAudit,
		lead: "What people did, and why. An entry commits with what it did and is never changed."}
}

func (a *Admin) readAudit(ctx context.Context, q query) (found, error) {
	var options []templates.FilterOption
	for _, name := range auditActions() {
		options = append(options, templates.FilterOption{Value: name, Label: templates.ActionWords(name)})
	}
	action, about := choice(q, "action", "Action", "Any action", options), entry(q, "about", "About", "order 1042")
	actor, operation, bulk := folded(entry(q, "actor", "Account", "usr_…")), folded(entry(q, "operation", "Operation", "its whole key")), folded(entry(q, "bulk", "Bulk", "blk_…"))
	f := audit.Filter{Action: action.Value, ActorID: strings.TrimSpace(actor.Value), OpKey: strings.TrimSpace(operation.Value),
		BulkID: strings.TrimSpace(bulk.Value), Before: q.afterID(), Limit: q.limit + 1}
	if subjectType, id, ok := readSubject(about.Value); ok {
		f.SubjectType, f.SubjectID = subjectType, id
	} else if about.Value != "" {
		q.refuse(about.Name, "Write what it is and its id, like order 1042 or message 17.")
	}
	entries, err := audit.List(ctx, a.Pool, f)
	if err != nil {
		return found{}, err
	}
	out := found{fields: []templates.FilterField{action, about, actor, operation, bulk}}
	entries, out.next = part(entries, q.limit, func(e audit.Entry) int64 { return e.ID })
	out.sections = []templates.Section{{Name: "entries", Table: auditTable(entries), Empty: "Nobody has done anything yet. The first entry is the first sign-in."}}
	return out, nil
}

func auditTable(entries []audit.Entry) templates.Table {
	t := templates.Table{Columns: []templates.Column{{Name: "action", Label: "Action"}, {Name: "id"}, {Name: "actor", Label: "Who"}, {Name: "actor_id"},
		{Name: "role"}, {Name: "subject", Label: "About"}, {Name: "operation"}, {Name: "bulk"}, {Name: "reason", Label: "Reason"},
		{Name: "request"}, {Name: "before"}, {Name: "after"}, {Name: "at", Label: "When", Number: true}}}
	for _, e := range entries {
		name := linkCell(e.Action, "/admin/audit/"+strconv.FormatInt(e.ID, 10))
		name.Text = templates.ActionWords(e.Action)
		who := linkCell(e.ActorName, address("/admin/audit", map[string][]string{"actor": {e.ActorID}}))
		who.Note = e.ActorRole
		subject := subjectCell(e.SubjectType, e.SubjectID)
		subject.URL = auditSubjectURL(e)
		t.Rows = append(t.Rows, []cell{name, dataCell(e.ID), who, dataCell(e.ActorID), dataCell(e.ActorRole), subject,
			dataCell(orNil(text(e.OpKey))), dataCell(orNil(text(e.BulkID))), textCell(e.Reason), dataCell(orNil(e.RequestID)), dataCell(e.Before), dataCell(e.After), ageCell(e.At)})
	}
	return t
}

package admin

import (
	"context"
	"strconv"
	"time"

	"shop/internal/operations"
	views "shop/templates/admin"
)

// eventWindow is how far back the lists of lease events and replays go.
const eventWindow = 24 * time.Hour

func (a *Admin) leasesList() listing {
	return listing{
		path: "leases", title: "Leases", lead: "Active leases, expirations and takeovers.",
		read: a.readLeases, extend: a.addLeaseHistory,
	}
}

func (a *Admin) readLeases(ctx context.Context, q query) (listResult, error) {
	f := operations.Filter{State: operations.Running, Sort: operations.DueFirst, After: q.cursor()}
	ops, next, err := a.listOperations(ctx, f, q.limit)
	table := tableOf(ops, func(op operations.Operation) []field {
		return append(identifyOperation(op.Kind, op.Key, op.SubjectType, op.SubjectID),
			col("owner", "Worker", textCell(op.Owner)),
			col("expires_at", "Expires", countdownCell(op.DueAt)),
			num("fence", "Fence", numberCell(op.Fence)),
			num("claims", "Claims", numberCell(op.Claims)),
			num("claimed_at", "Claimed", optionalAgeCell(op.ClaimedAt)),
		)
	})
	return listResult{next: next, sections: oneSection("leases", table, "No active leases.")}, err
}

func (a *Admin) addLeaseHistory(ctx context.Context, q query, r *listResult) error {
	r.sections[0].Heading = "Active leases"
	if err := r.embed(ctx, q, append([]listing{a.holdersList()}, a.leaseEventLists()...)...); err != nil {
		return err
	}
	for _, s := range r.sections[2:] { // the event lists
		stat := countStat(s.Name, s.Heading, int64(len(s.Table.Rows)))
		stat.Note, stat.URL = "last 24 hours", "#"+s.Name
		if s.Footer.NextURL != "" {
			stat.Text += "+"
		}
		r.stats = append(r.stats, stat)
	}
	return nil
}

func countStat(name, label string, n int64) views.Stat {
	return views.Stat{Name: name, Label: label, Value: n, Text: formatInt(n)}
}

func (a *Admin) holdersList() listing {
	return listing{path: "leases/holders", title: "Workers", lead: "Processes that hold leases.", read: a.readHolders}
}

func (a *Admin) readHolders(ctx context.Context, _ query) (listResult, error) {
	holders, err := a.Ops.Queries().Holders(ctx)
	table := tableOf(holders, func(h operations.Holder) []field {
		return []field{
			col("owner", "Worker", textCell(h.Owner)),
			num("leases", "Leases", numberCell(h.Leases)),
			num("expired", "Expired", numberCell(h.Expired)),
			col("next_expiry", "Next expiration", countdownCell(&h.NextExpiry)),
			num("last_write", "Last write", ageCell(h.LastWrite)),
		}
	})

	var held, expired int64
	for _, h := range holders {
		held, expired = held+h.Leases, expired+h.Expired
	}
	overdue := countStat("overdue", "Overdue", expired)
	overdue.Tone, overdue.Note = warnIf(expired > 0), "awaiting takeover"
	return listResult{
		stats:    []views.Stat{countStat("active", "Active", held-expired), overdue},
		sections: oneSection("holders", table, "No worker holds a lease."),
	}, err
}

func (a *Admin) leaseEventLists() []listing {
	list := func(name, eventType, title, lead string) listing {
		read := a.eventReader(name, eventType, leaseEventFields)
		return listing{path: "leases/" + name, title: title, lead: lead, read: read}
	}
	return []listing{
		list("takeovers", operations.EventTakenOver, "Takeovers", "Expired leases claimed by another worker."),
		list("fenced_off", operations.EventFencedOff, "Rejected writes", "Writes by a worker that had lost its lease."),
		list("expired", operations.EventLeaseExpired, "Expirations", "Expired leases requeued by the sweeper."),
	}
}

func leaseEventFields(e operations.ListedEvent) []field {
	return append(identifyOperation(e.Kind, e.Key, e.SubjectType, e.SubjectID),
		col("owner", "Worker", textCell(e.Owner)),
		num("fence", "Fence", numberCell(e.Fence)),
		col("detail", "Details", cell{Value: e.Detail, Code: string(e.Detail)}),
		num("at", "Age", ageCell(e.At)),
	)
}

// eventReader returns the read function of a list of recent timeline events.
func (a *Admin) eventReader(
	name, eventType string, row func(operations.ListedEvent) []field,
) func(context.Context, query) (listResult, error) {
	return func(ctx context.Context, q query) (listResult, error) {
		at, id := q.timeCursor()
		events, err := a.Ops.Queries().ListEvents(ctx, operations.EventFilter{
			Type: eventType, Since: q.now.Add(-eventWindow),
			After: operations.EventCursor{At: at, ID: q.cursorNumber(id)}, Limit: q.limit + 1,
		})
		events, next := paginate(events, q.limit, func(e operations.ListedEvent) string {
			return formatTimeCursor(e.At, strconv.FormatInt(e.ID, 10))
		})
		sections := oneSection(name, tableOf(events, row), "None in the last 24 hours.")
		return listResult{next: next, sections: sections}, err
	}
}

package admin

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"once"
	"once/onceadmin"
	"shop/internal/payments"
	"shop/internal/platform/opstore"
	views "shop/templates/admin"
	"shop/templates/ui"
)

// eventWindow is how far back lease events and replay totals go.
const eventWindow = 24 * time.Hour

func (a *Admin) leasesList() listing {
	return listing{
		path: "leases", title: "Leases", lead: "Workers, their leases, expirations and takeovers.",
		read: a.readLeases, extend: a.addLeaseHistory,
	}
}

func (a *Admin) readLeases(ctx context.Context, q query) (listResult, error) {
	f := opstore.Filter{State: once.Running, Sort: opstore.DueFirst, After: q.cursor()}
	ops, next, err := a.listOperations(ctx, f, q.limit)
	table := tableOf(ops, func(op once.Operation) []field {
		return append(identifyOperation(op),
			col("owner", "Worker", textCell(op.Owner)),
			col("expires_at", "Expires", countdownCell(op.DueAt)),
			num("fence", "Fencing token", numberCell(op.Fence)),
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
	hideIfEmpty(r.sections[2:])
	for _, s := range r.sections[2 : len(r.sections)-1] { // between the workers and the recent leases
		stat := countStat(s.Name, s.Heading, int64(len(s.Table.Rows)))
		stat.Note, stat.URL = "last 24 hours", "/admin/leases/"+s.Name
		if s.Footer.NextURL != "" {
			stat.Text += "+"
		}
		r.stats = append(r.stats, stat)
	}
	return nil
}

func countStat(name, label string, n int64) views.Stat {
	return views.Stat{Name: name, Label: label, Value: n, Text: ui.Thousands(n)}
}

func (a *Admin) holdersList() listing {
	return listing{path: "leases/holders", title: "Workers", read: a.readHolders}
}

func (a *Admin) readHolders(ctx context.Context, _ query) (listResult, error) {
	holders, err := opstore.NewQueries(a.Pool).Holders(ctx)
	if err != nil {
		return listResult{}, err
	}

	// An idle worker holds no lease, but still reports its health.
	health, err := payments.Health(ctx, a.Pool)
	seenAt := map[string]time.Time{}
	for _, p := range health.Processes {
		seenAt[p.Owner] = p.SeenAt
		if !slices.ContainsFunc(holders, func(h opstore.Holder) bool { return h.Owner == p.Owner }) {
			holders = append(holders, opstore.Holder{Owner: p.Owner})
		}
	}
	slices.SortFunc(holders, func(a, b opstore.Holder) int { return cmp.Compare(a.Owner, b.Owner) })

	table := tableOf(holders, func(h opstore.Holder) []field {
		var expiry cell
		if h.Leases > 0 {
			expiry = countdownCell(&h.NextExpiry)
		}
		lastSeen := slices.MaxFunc([]time.Time{h.LastWrite, seenAt[h.Owner]}, time.Time.Compare)
		return []field{
			col("owner", "Worker", textCell(h.Owner)),
			num("leases", "Leases", numberCell(h.Leases)),
			num("expired", "Expired", counterCell(h.Expired, 0)),
			num("next_expiry", "Next expiration", expiry),
			num("seen_at", "Last seen", ageCell(lastSeen)),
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
		sections: oneSection("holders", table, "No worker has reported recently."),
	}, err
}

func (a *Admin) leaseEventLists() []listing {
	list := func(name, eventType, title, lead string) listing {
		read := a.eventReader(name, eventType)
		return listing{path: "leases/" + name, title: title, lead: lead, read: read}
	}
	return []listing{
		list("takeovers", onceadmin.EventTakenOver, "Takeovers",
			"Operations claimed again after a lease expired."),
		list("fenced_off", onceadmin.EventFencedOff, "Rejected writes",
			"Writes by a worker that had lost its lease."),
		list("expired", onceadmin.EventLeaseExpired, "Expirations",
			"Expired leases requeued by the sweeper."),
		list("recent", onceadmin.EventClaimed, "Recent leases", "Claims in the last 24 hours."),
	}
}

func leaseEventFields(e opstore.ListedEvent) []field {
	op := once.Operation{Kind: e.Kind, Key: e.Key, SubjectType: e.SubjectType, SubjectID: e.SubjectID}
	return append(identifyOperation(op),
		col("owner", "Worker", textCell(e.Owner)),
		num("fence", "Fencing token", numberCell(e.Fence)),
		col("outcome", "Operation outcome", badgeCell(string(e.Outcome))),
		data("detail", e.Detail),
		num("at", "Age", ageCell(e.At)),
	)
}

// eventReader returns the read function of a list of recent timeline events.
func (a *Admin) eventReader(name, eventType string) func(context.Context, query) (listResult, error) {
	return func(ctx context.Context, q query) (listResult, error) {
		at, id := q.timeCursor()
		events, err := opstore.NewQueries(a.Pool).ListEvents(ctx, opstore.EventFilter{
			Type: eventType, Since: q.now.Add(-eventWindow),
			After: opstore.EventCursor{At: at, ID: q.cursorNumber(id)}, Limit: q.limit + 1,
		})
		events, next := paginate(events, q.limit, func(e opstore.ListedEvent) string {
			return formatTimeCursor(e.At, strconv.FormatInt(e.ID, 10))
		})
		sections := oneSection(name, tableOf(events, leaseEventFields), "None in the last 24 hours.")
		return listResult{next: next, sections: sections}, err
	}
}

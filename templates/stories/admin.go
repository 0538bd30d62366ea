package stories

import (
	"strings"
	"time"

	"shop/templates/admin"
	"shop/templates/ui"
)

func adminStories() []Story {
	shell := admin.Shell{Demo: true, SignedIn: true, Path: "/admin/operations/story"}
	list := storyOperations(shell)
	filtered := list
	filtered.Filtered = true
	filtered.Sections = []admin.Section{{Name: "operations",
		Table: admin.Table{Columns: list.Sections[0].Table.Columns, Rows: list.Sections[0].Table.Rows[3:4]},
		Foot: admin.ListFooter{CSVURL: "/admin/operations.csv?state=stuck",
			JSONURL: "/admin/api/operations?state=stuck", NewestURL: "/admin/operations?state=stuck"}}}
	nothing := filtered
	nothing.Sections = []admin.Section{{Name: "operations"}}
	first := admin.ListView{Shell: list.Shell, Now: storyNow, Title: "Operations", Path: "/admin/operations",
		Sections: []admin.Section{{Name: "operations",
			Empty: "No operation yet. The first appears when someone buys something."}}}
	return []Story{
		{"operations", "Dashboard", admin.ListPage(list)},
		{"operations, filtered", "Dashboard", admin.ListPage(filtered)},
		{"operations, nothing found", "Dashboard", admin.ListPage(nothing)},
		{"operations, none yet", "Dashboard", admin.ListPage(first)},
		{"operation just planned", "Dashboard",
			admin.OperationPage(admin.OperationView{Shell: shell, Now: storyNow, Operation: storyRows()[4],
				Why:  "It is planned, its job is queued, and no worker has claimed it yet.",
				Next: "A worker picks it up within a second."})},
		{"list of stories", "Dashboard", IndexPage([]StoryLink{{"Order", "paid", "/dev/stories/order-paid"},
			{"Order", "placed", "/dev/stories/order-placed"}})},
	}
}

func storyRows() []admin.OperationRow {
	key := func(c string) string { return strings.Repeat(c, 16) }
	row := func(k, kind, subject, state string, ago time.Duration) admin.OperationRow {
		return admin.OperationRow{
			Key: key(k), URL: "/admin/operations/" + key(k), Kind: kind, Subject: subject,
			SubjectURL: "/orders/ord_story",
			State:      state, Fence: 1, Claims: 1, CreatedAt: storyNow.Add(-ago),
		}
	}
	running := row("9f2c", "charge_order", "order 1042", "running", 4*time.Second)
	running.Owner, running.LeaseUntil, running.Fence, running.Claims = "worker-2@shop-7",
		storyNow.Add(26*time.Second), 2, 2
	waiting := row("03be", "charge_order", "order 1041", "waiting", 3*time.Minute)
	waiting.Reason, waiting.LastError, waiting.Claims,
		waiting.Fence = "the provider has not said whether it charged",
		"confirming pi_3Qk: connection reset after the request was sent", 3, 3
	done := row("c41d", "send_receipt", "order 1040", "done", 40*time.Minute)
	done.Outcome, done.Replays = "succeeded", 2
	stuck := row("7aa0", "charge_order", "order 1038", "stuck", 27*time.Hour)
	stuck.Reason, stuck.LastError, stuck.Fence, stuck.Claims = "sent more than 20 h ago, only looking is safe",
		hostileName(), 12, 12
	pending := row("5e11", "stripe-event", "evt_1QkR2eK", "pending", 0)
	pending.SubjectURL, pending.Fence, pending.Claims = "", 0, 0
	declined := row("b80f", "charge_order", "order 1039", "done", 26*time.Hour)
	declined.Outcome = "declined"
	return []admin.OperationRow{running, waiting, done, stuck, pending, declined}
}

func storyOperation(shell admin.Shell) admin.OperationView {
	return admin.OperationView{
		Shell: shell, Now: storyNow, Operation: storyRows()[0],
		Next:        "worker-2@shop-7 is asking the provider. If it says nothing before the lease ends, another worker takes over with the same key.",
		DueAt:       storyNow.Add(26 * time.Second),
		Identity:    `{"attempt":1,"orderId":1042}`,
		Params:      `{"amount":28500,"currency":"usd","confirmation_token":"ctoken_1QkR2eK","metadata":{"order":"ord_01jdy3m2q8"}}`,
		Fingerprint: strings.Repeat("d3", 32), ProviderRef: "pi_3QkR2eKZvKYlo2C",
		ProviderURL: "http://localhost:8082/#pi_3QkR2eKZvKYlo2C",
		FirstSentAt: storyNow.Add(310 * time.Millisecond), OutcomeUnknown: true,
		Why:     "worker-2@shop-7 holds the lease under fence 2 and has not written a result yet.",
		ShopURL: "/orders/ord_story", JSONURL: "/admin/api/operations/story",
		Timeline: storyTimeline(),
	}
}

func storyTimeline() []admin.TimelineEntry {
	at := func(ms int) time.Time { return storyNow.Add(time.Duration(ms) * time.Millisecond) }
	event := func(ms int, lane, kind, title string, facts ...string) admin.TimelineEntry {
		return admin.TimelineEntry{At: at(ms), Lane: lane, Type: kind, Title: title, Facts: facts}
	}
	placed := event(-40, "request", "order_placed", "Order placed")
	placed.URL, placed.Note = "/admin/orders/1042", "order 1042 over $285.00"
	message := event(-38, "outbox", "message_written", "Message written", "message 77", "committed with its cause")
	message.Note = "order.placed"
	job := event(90, "job", "job_started", "Job started", "job 31", "attempt 1 of 3", "worker-1@shop-7")
	job.Note = "charge_order"
	call := event(310, "provider", "provider_call", "Provider call", "fence 1", "HTTP 200", "212 ms")
	call.Note, call.Ref, call.RefURL, call.Detail = "create → requires_confirmation", "req_Yp1",
		"https://dashboard.stripe.com/test/logs/req_Yp1", `{"call":"create","status":200,"request_id":"req_Yp1"}`
	again := event(30700, "provider", "provider_call", "Provider call", "fence 2", "HTTP 200",
		"answered from the provider's own record", "95 ms")
	again.Note, again.Ref = "create → requires_confirmation", "req_Yp7"
	failed := event(31000, "provider", "provider_call", "Provider call", "fence 2")
	failed.Note, failed.Bad = "confirm: "+hostileName(), true
	webhook := event(31200, "webhook", "webhook", "Webhook came in", "evt_1QkR2eK", "done succeeded")
	webhook.Note, webhook.URL = "payment_intent.succeeded", "/admin/operations/story"
	receipt := event(32600, "related", "related", "Receipt email")
	receipt.Note, receipt.URL = "succeeded", "/admin/operations/story"
	return []admin.TimelineEntry{placed, message,
		event(0, "operation", "planned", "Planned", "by relay", "fence 0"), job,
		event(120, "operation", "claimed", "Claimed", "by queue", "fence 1", "worker-1@shop-7"), call,
		event(30120, "operation", "lease_expired", "Lease expired", "by sweeper", "fence 1"),
		event(30450, "operation", "taken_over", "Taken over", "by queue", "fence 2", "worker-2@shop-7"), again,
		failed, webhook,
		event(31900, "operation", "fenced_off", "Fenced off", "fence 1", "worker-1@shop-7"), receipt}
}

// storyOperations is the list of operations as the dashboard's handler fills it.
func storyOperations(shell admin.Shell) admin.ListView {
	shell.Path = "/admin/operations"
	options := func(values ...string) (o []admin.FilterOption) {
		for _, v := range values {
			o = append(o, admin.FilterOption{v, ui.Label(v)})
		}
		return o
	}
	v := admin.ListView{Shell: shell, Now: storyNow, Title: "Operations",
		Lead: "Each row is one effect that must happen once.",
		Path: "/admin/operations", Fields: []admin.FilterField{
			{Name: "q", Label: "Search", Hint: "Order, e-mail, pi_…, key, req_…"},
			{Name: "state", Label: "State", Any: "Any state",
				Options: options("pending", "running", "waiting", "stuck", "done")},
			{Name: "kind", Label: "Kind", Any: "Any kind", Options: options("charge", "receipt-email")},
			{Name: "age", Label: "Age", Any: "Any age", Options: options("30s"), More: true}}}
	t := admin.Table{Columns: []admin.Column{{Name: "kind", Label: "Operation"},
		{Name: "subject", Label: "Subject"}, {Name: "state", Label: "State"},
		{Name: "owner", Label: "Holder"}, {Name: "fence", Label: "Fence", Number: true},
		{Name: "claims", Label: "Claims", Number: true},
		{Name: "replays", Label: "Replays", Number: true}, {Name: "error", Label: "Last error"},
		{Name: "created_at", Label: "Age", Number: true}}}
	for _, r := range storyRows() {
		holder := admin.Cell{Text: r.Owner}
		if !r.LeaseUntil.IsZero() {
			holder.Until, holder.UntilLabel = r.LeaseUntil, "lease ends"
		}
		t.Rows = append(t.Rows, []admin.Cell{{Text: ui.Label(r.Kind), URL: r.URL, Code: ui.ShortKey(r.Key),
			Copy: r.Key}, {Text: r.Subject, URL: r.SubjectURL},
			{Text: r.State, Badge: true, Tone: r.Tone(), Extra: r.Outcome, Note: r.Reason}, holder,
			{Text: ui.Number(r.Fence)}, {Text: ui.Number(r.Claims)},
			{Text: ui.Number(r.Replays)}, {Text: r.LastError, Error: true}, {At: r.CreatedAt}})
	}
	v.Sections = []admin.Section{{Name: "operations", Table: t,
		Foot: admin.ListFooter{Total: "about 48,210 operations", OlderURL: "/admin/operations?after=story",
			CSVURL: "/admin/operations.csv", JSONURL: "/admin/api/operations"}}}
	return v
}

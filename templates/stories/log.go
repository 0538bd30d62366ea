package stories

import (
	"strings"
	"time"

	"shop/templates/admin"
	"shop/templates/ui"
)

// logStories are the lists of what people did, and of what they asked for.
func logStories() []Story {
	entry := func(id, action, who, role string, about admin.Cell, reason string, ago time.Duration) []admin.Cell {
		return []admin.Cell{{Text: admin.ActionTitle(action), URL: "/admin/audit/" + id},
			{Text: who, URL: "/admin/audit?actor=usr_story", Note: role}, about, textCell(reason), agoCell(ago)}
	}
	audit := storyList("audit", "Audit log",
		"What people did, and why. An entry commits with what it did and is never changed.",
		admin.Section{Name: "entries",
			Table: storyTable("Action, Who, About, Reason, #When",
				entry("4713", "approve.refund", "Grace Hopper", "operator",
					admin.Cell{Text: "order 1042", URL: "/admin/orders/1042"}, "checked the photos", 2*time.Minute),
				entry("4712", "user.role", hostileName(), "admin",
					admin.Cell{Text: "user", Code: ui.ShortKey("usr_k3f7aq2mzxb4"), URL: "/admin/people"},
					"she is on call from now on", 3*time.Hour),
				entry("4711", "sign_in", "Ada Lovelace", "operator", admin.Cell{Text: "user",
					Code: ui.ShortKey("usr_m2n3p4q5r6s7"), URL: "/admin/people"}, "", 26*time.Hour))})
	audit.Fields = []admin.FilterField{{Name: "action", Label: "Action", Any: "Any action",
		Options: []admin.FilterOption{{"refund", admin.ActionTitle("refund")}}},
		{Name: "about", Label: "About", Hint: "order 1042"},
		{Name: "actor", Label: "Account", Hint: "usr_…", More: true}}

	const twoPeople = "Actions and bulks that move more than one person may move alone. Somebody else approves them, within a day."
	approvals := storyList("requests", "Approvals", twoPeople,
		admin.Section{Name: "requests", Table: storyTable("Action, #Amount, About, Asked for by, Reason, #Age",
			[]admin.Cell{{Text: "Refund", URL: "/admin/requests/act_story"}, textCell("$850.00"),
				{Text: "order 1042", URL: "/admin/orders/1042"}, textCell("Ada Lovelace"),
				textCell("the lamp arrived broken, photos in ticket 4711"), agoCell(20 * time.Minute)},
			[]admin.Cell{{Text: "Replay", URL: "/admin/bulk/blk_story"}, textCell("$12,040.00 and ¥6,140"),
				{Text: "bulk", Code: ui.ShortKey("blk_k3f7aq2mzxb4"), URL: "/admin/bulk/blk_story",
					Note: "37 operations"}, textCell(hostileName()), textCell("all that expired"), agoCell(3 * time.Hour)})})
	agreed := storyList("requests", "Approvals", twoPeople,
		admin.Section{Name: "requests", Empty: "Nothing waits for a second person."})

	bulk := func(id, action, state string, tone ui.NoticeKind, which, reason string, ago time.Duration) []admin.Cell {
		return []admin.Cell{{Code: id, URL: "/admin/bulk/" + id, Copy: id}, textCell(action),
			stateCell(state, tone), textCell(which), textCell("Ada Lovelace"), textCell(reason), agoCell(ago)}
	}
	bulks := storyList("bulk", "Bulks", "One action on many operations. Begin one on the list of operations.",
		admin.Section{Name: "bulks", Table: storyTable("Bulk, Action, State, With which, By, Reason, #Age",
			bulk("blk_k3f7aq2mzxb4c5dm2n3p4q5r6s", "Replay", "running", ui.NoticeInfo,
				"All that matched state=waiting, error="+strings.Repeat("reset", 30)+".", "all that expired", time.Minute),
			bulk("blk_m2n3p4q5r6sk3f7aq2mzxb4c5d", "Look up at the provider", "planned", "", "Chosen by hand.", "",
				time.Hour))})

	return []Story{
		{"audit log", "People", admin.ListPage(audit)},
		{"approvals", "People", admin.ListPage(approvals)},
		{"approvals, none", "People", admin.ListPage(agreed)},
		{"bulks", "People", admin.ListPage(bulks)},
	}
}

package stories

import (
	"strings"

	"shop/templates/admin"
)

// endedBulkStories are bulks that do not go on: one went through, one was stopped, one is stuck.
func endedBulkStories() []Story {
	row := func(key, subject, state, note string) admin.BulkRow {
		r := admin.BulkRow{Key: strings.Repeat(key, 16), Subject: subject, Plan: "Look up first", Amount: "¥1,535",
			State: state, Note: note}
		if state == "done" {
			r.EntryURL = "/admin/audit/4711"
		}
		return r
	}
	done := admin.BulkView{Shell: admin.Shell{Demo: true, SignedIn: true, Name: "Ada Lovelace", Role: "operator"},
		Now: storyNow, ID: "blk_story",
		Action: "Replay", State: "done", Selection: "All that matched state=waiting.", By: "Ada Lovelace",
		Approver: "Grace Hopper", Reason: hostileName(),
		Items: 37, Done: 35, Refused: 1, Failed: 1, MayAct: true, Operation: "/admin/operations/x",
		Rows: []admin.BulkRow{
			row("9f2c", "order 1042", "done", ""),
			row("c41d", "order 1040", "rejected",
				"worker-2@shop-7 is working on it and holds the lease until 18:53:26 UTC."),
			row("03be", "order 1041", "failed", "locking operation 03be: the connection was lost")}}
	stopped := done
	stopped.State, stopped.Done, stopped.Skipped, stopped.Failed, stopped.Approver = "stopped", 22, 14, 0, ""
	stopped.Rows = []admin.BulkRow{done.Rows[0], done.Rows[1], row("7aa0", "order 1038", "skipped", "")}
	stuck := done
	stuck.State, stuck.Open, stuck.Done, stuck.Stuck = "running", 14, 21,
		"the stored parameters cannot be read: unexpected end of JSON input"
	return []Story{
		{"bulk done", "People", admin.BulkPage(done)},
		{"bulk stopped", "People", admin.BulkPage(stopped)},
		{"bulk stuck", "People", admin.BulkPage(stuck)},
	}
}

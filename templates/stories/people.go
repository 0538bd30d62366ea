package stories

import (
	"strings"
	"time"

	"shop/internal/platform/money"
	"shop/templates/admin"
	"shop/templates/ui"
)

func peopleStories() []Story {
	out := admin.Shell{Demo: true}
	in := admin.Shell{Demo: true, SignedIn: true, Waiting: "2", Name: "Ada Lovelace", Role: "operator"}
	wrong := ui.Notice{Kind: ui.NoticeDanger, Text: "The e-mail address or the password is not right."}
	throttled := ui.Notice{Kind: ui.NoticeDanger, Title: "Too many attempts",
		Text: "Wait 28 seconds and try again. A right password is not taken before that either."}
	act := admin.ActionView{Shell: in, ListURL: "/admin/operations", List: "Operations", Operation: storyRows()[3],
		Action: admin.ActionForm{Name: "check_status", Label: "Look up at the provider",
			URL: "/admin/operations/x/actions/check_status", ActionID: "act_story",
			Does: "Asks the provider what became of it and records the answer."}}
	refund := act
	refund.Action = admin.ActionForm{Name: "refund", Label: "Refund", URL: "/admin/operations/x/actions/refund",
		ActionID: "act_story", Final: true,
		Amount: "40.00", Moves: money.Money{Amount: 8500, Currency: "usd"},
		Does: "Gives money back to the card that was charged, as a refund operation of its own with its own key. Of $85.00, $85.00 can be given back."}
	second := refund
	second.Action.SecondPerson = true
	partly := second
	partly.Action.Alone = money.Money{Amount: 5000, Currency: "usd"}
	mistake := refund
	mistake.Errors = []ui.FieldError{{"amount", "Of this payment, $85.00 is left to give back."},
		{"reason", "Say why; the reason is kept in the audit log."}}
	giveUp := act
	giveUp.Action = admin.ActionForm{Name: "abandon", Label: "Give up", URL: "/admin/operations/x/actions/abandon",
		ActionID: "act_story", Final: true,
		Outcomes: []string{"failed", "canceled"},
		Does:     "Ends the operation for good with the outcome that you choose. Every later delivery is answered with it."}
	not := act
	not.Action.Why = "Nobody knows whether it happened. Find out first: look it up at the provider."
	entry := admin.AuditEntryView{Shell: in,
		Notice: ui.Notice{Kind: ui.NoticeOK, Title: "Done", Text: "A worker goes on with it within a second or two."},
		Row: admin.AuditRow{ID: 4711, At: storyNow, Actor: "Ada Lovelace", Role: "operator",
			Action: "check_status", Reason: hostileName(), Subject: "order 1038",
			OpKey: strings.Repeat("7aa0", 16), RequestID: "req_story"},
		Changes: []admin.AuditChange{{"state", "stuck", "pending"}, {"due at", "", "2026-11-30T12:00:00Z"}}}
	asked := admin.Approval{ID: "act_story", URL: "/admin/requests/act_story", Action: "refund", Amount: "$850.00",
		Subject: "order 1042", OperationURL: "/admin/operations/x",
		Reason: "the lamp arrived broken, photos in ticket 4711", RequestedBy: "Ada Lovelace",
		RequestedAt: storyNow.Add(-20 * time.Minute), State: "pending"}
	approved := asked
	approved.State, approved.DecidedBy, approved.Decision = "approved", "Grace Hopper", "checked the photos"
	account := admin.AccountView{Shell: in, Email: "ada@example.com", HasPassword: true}
	withApp := account
	withApp.HasApp, withApp.RecoveryLeft = true, 9
	wrongRemoval := withApp
	wrongRemoval.Errors = []ui.FieldError{{"remove_code",
		"The code is not right, or it was used already. Wait for the next one and try again."}}
	codes := withApp
	codes.RecoveryCodes = []string{"k3f7a-q2mzx-b4c5d", "m2n3p-4q5r6-s7t2u", "v3w4x-5y6z7-a2b3c", "d4e5f-6g7h2-i3j4k"}
	people := admin.UsersView{Shell: in, Now: storyNow, Rows: []admin.UserRow{
		{"usr_ada", "ada@example.com", "Ada Lovelace", "operator", true, true, true, storyNow.Add(-time.Hour), "act_1"},
		{"usr_grace", "grace@example.com", "Grace Hopper", "admin", true, false, false,
			storyNow.Add(-26 * time.Hour), "act_2"},
		{"usr_eve", "eve@example.com", hostileName(), "viewer", false, false, false, time.Time{}, "act_3"}}}
	admins := people
	admins.MayChange, admins.NewName, admins.NewPassword = true, "Joan Clarke", "k3f7aq-2mzxb4-c5dm2n-3p4q5r6s"
	lastAdmin := people
	lastAdmin.Typed = admin.UserForm{ID: "usr_grace", Role: "viewer", Reason: hostileName()}
	lastAdmin.MayChange, lastAdmin.Notice = true, ui.Notice{Kind: ui.NoticeDanger, Title: "Nothing was changed",
		Text: "grace@example.com is the last admin; make somebody else one first."}
	admins.AsksPassword = true
	prove := admin.ReauthView{Shell: in, URL: "/admin/people", What: "Let in with the role viewer:",
		Whom: "joan@example.com", Email: "ada@example.com",
		Typed: []admin.HiddenField{{"name", hostileName()}, {"reason", "hired"}}}
	notTaken := prove
	notTaken.Problem = "This is not your password."
	inspector := admin.InspectorView{Shell: in, Kinds: []string{"charge", "refund"}}
	inspected := inspector
	inspected.Kind, inspected.Identity, inspected.Canonical = "charge", `{"orderId": 1042, "attempt": 1}`,
		`{"attempt":1,"orderId":1042}`
	inspected.Key, inspected.Operation = strings.Repeat("9f2c", 16), &storyRows()[0]
	bad := inspector
	bad.Kind, bad.Identity, bad.Problem = "charge", "{orderId: 1042}",
		"This is not JSON. Names and texts stand in double quotes."
	choose := admin.BulkNewView{Shell: in, BulkID: "blk_story", Filter: "state=waiting",
		ListURL: "/admin/operations?state=waiting", Rows: storyRows(), Total: "37 operations",
		Most: 100, Action: "replay", Actions: []admin.BulkChoice{{"replay", "Replay",
			"Delivers each again under its own key. What is done answers from its stored result."},
			{"check_status", "Look up at the provider",
				"Asks the provider what became of each; what has not happened goes on under its own key."}}}
	further := choose
	further.After, further.Next, further.Elsewhere = "here", "there", storyRows()[:2]
	further.Ticked = []string{further.Elsewhere[0].Key, further.Elsewhere[1].Key, further.Rows[2].Key}
	further.Rows = further.Rows[2:]
	tooMany := further
	tooMany.Notice = ui.Notice{Kind: ui.NoticeWarn, Title: "Too many are ticked",
		Text: "103 are ticked, and 100 can be chosen by hand. Untick some, or narrow the filter and take all that match."}
	none := choose
	none.Rows = nil
	bulk := admin.BulkView{Shell: in, Now: storyNow, ID: "blk_story", Action: "Replay", State: "planned",
		Selection: "All that matched state=waiting.", By: "Ada Lovelace",
		Plan: []string{"31 answer from the stored result; nothing is sent", "4 look up first what became of them",
			"2 are sent now", "At most ¥6,140 moves: the part that has not happened yet."},
		Items: 37, Open: 37, Moves: "¥6,140", MayAct: true, Rows: []admin.BulkRow{
			{1, strings.Repeat("9f2c", 16), "order 1042", "Answer from the stored result", "", "pending", "", ""},
			{2, strings.Repeat("03be", 16), "order 1041", "Look up first", "¥1,535", "pending", "", ""},
			{3, strings.Repeat("c41d", 16), "order 1040", "Leave alone", "", "rejected",
				"worker-2@shop-7 is working on it and holds the lease until 12:00:26 UTC.", ""}}}
	running := bulk
	running.State, running.Open, running.Done, running.Refused, running.Reason, running.Operation = "running", 14,
		22, 1, "all that expired", "/admin/operations/x"
	running.Rows = append([]admin.BulkRow(nil), bulk.Rows...)
	running.Rows[0].State, running.Rows[0].EntryURL = "done", "/admin/audit/4711"
	planning := bulk
	planning.State = "planning"
	bulkSecond := bulk
	bulkSecond.Second = true
	bulkAsked := bulkSecond
	bulkAsked.State, bulkAsked.Reason = "awaiting_approval", "all that expired"
	keys := admin.APIKeysView{Shell: in, Now: storyNow, Rows: []admin.APIKeyRow{
		{"key_7f3a", "store", "q2mz", false, storyNow.Add(-90 * time.Hour), storyNow.Add(-time.Minute), false},
		{"key_11c0", "acme-prints", "b4c5", true, storyNow.Add(-9 * time.Hour), time.Time{}, true}}}
	adminKeys := keys
	adminKeys.MayChange, adminKeys.AsksPassword, adminKeys.NewSecret = true, true, "shop_k3f7aq2mzxb4c5dm2n3p4q5r6s"
	noMerchant := keys
	noMerchant.Merchant, noMerchant.ReadOnly, noMerchant.Reason = "Acme Prints", true, "their shop goes live"
	noMerchant.MayChange, noMerchant.Notice = true,
		ui.Notice{Kind: ui.NoticeDanger, Title: "Nothing was changed",
			Text: `The merchant's name is "Acme Prints"; write it in lower-case letters, digits and hyphens, such as acme-prints.`}
	app := admin.TOTPView{Shell: in, Secret: "JBSWY3DPEHPK3PXP",
		Picture: "data:image/gif;base64,R0lGODlhAQABAIAAAAAAAP///yH5BAEAAAAALAAAAAABAAEAAAIBRAA7"}
	wrongCode := app
	wrongCode.Problem = "The code is not right, or it was used already. Wait for the next one and try again."
	return []Story{
		{"sign in", "People",
			admin.SignInPage(admin.SignInView{Shell: out, State: admin.SignInNeeded, Next: "/admin"})},
		{"sign in, outside a demo", "People",
			admin.SignInPage(admin.SignInView{State: admin.SignInNeeded, Next: "/admin"})},
		{"sign in, wrong password", "People", admin.SignInPage(admin.SignInView{State: admin.SignInNeeded,
			Next: "/admin", Email: "ada@example.com", Notice: wrong})},
		{"sign in, too many attempts", "People", admin.SignInPage(admin.SignInView{State: admin.SignInNeeded,
			Next: "/admin", Email: "ada@example.com", Notice: throttled})},
		{"sign in, code", "People", admin.SignInPage(admin.SignInView{State: admin.SignInCode, Next: "/admin"})},
		{"sign in, link used", "People", admin.SignInPage(admin.SignInView{Shell: out, State: admin.SignInLinkUsed})},
		{"sign in, link expired", "People",
			admin.SignInPage(admin.SignInView{Shell: out, State: admin.SignInLinkExpired})},
		{"action", "People", admin.ActionPage(act)},
		{"action, refund", "People", admin.ActionPage(refund)},
		{"action, refund with a second person", "People", admin.ActionPage(second)},
		{"action, refund with a second person above an amount", "People", admin.ActionPage(partly)},
		{"action, refund with mistakes", "People", admin.ActionPage(mistake)},
		{"action, give up", "People", admin.ActionPage(giveUp)},
		{"action, not now", "People", admin.ActionPage(not)},
		{"audit entry", "People", admin.AuditEntryPage(entry)},
		{"approval", "People", admin.ApprovalPage(admin.ApprovalView{Shell: in, Row: asked})},
		{"approval of one's own", "People", admin.ApprovalPage(admin.ApprovalView{Shell: in, Row: asked,
			WhyNot: "You asked for this yourself, so somebody else has to approve it. You may take it back."})},
		{"approval, decided", "People", admin.ApprovalPage(admin.ApprovalView{Shell: in, Row: approved})},
		{"account", "People", admin.AccountPage(account)},
		{"account with an app", "People", admin.AccountPage(withApp)},
		{"account with an app, wrong code", "People", admin.AccountPage(wrongRemoval)},
		{"account, recovery codes", "People", admin.AccountPage(codes)},
		{"set up an app", "People", admin.TOTPPage(app)},
		{"set up an app, wrong code", "People", admin.TOTPPage(wrongCode)},
		{"people", "People", admin.UsersPage(people)},
		{"people, for an admin", "People", admin.UsersPage(admins)},
		{"people, nothing was changed", "People", admin.UsersPage(lastAdmin)},
		{"password before a change", "People", admin.ReauthPage(prove)},
		{"password before a change, wrong", "People", admin.ReauthPage(notTaken)},
		{"API keys", "People", admin.APIKeysPage(keys)},
		{"API keys, for an admin", "People", admin.APIKeysPage(adminKeys)},
		{"API keys, nothing was changed", "People", admin.APIKeysPage(noMerchant)},
		{"API keys, none", "People", admin.APIKeysPage(admin.APIKeysView{Shell: in, Now: storyNow})},
		{"act on many", "People", admin.BulkNewPage(choose)},
		{"act on many, a further page", "People", admin.BulkNewPage(further)},
		{"act on many, too many ticked", "People", admin.BulkNewPage(tooMany)},
		{"act on many, none match", "People", admin.BulkNewPage(none)},
		{"bulk planned", "People", admin.BulkPage(bulk)},
		{"bulk planned in part", "People", admin.BulkPage(planning)},
		{"bulk planned, two people", "People", admin.BulkPage(bulkSecond)},
		{"bulk waits for approval", "People", admin.BulkPage(bulkAsked)},
		{"bulk running", "People", admin.BulkPage(running)},
		{"jobs, the door", "People", admin.JobsPage(admin.JobsView{Shell: in, Minutes: 15})},
		{"jobs, open to changes", "People",
			admin.JobsPage(admin.JobsView{Shell: in, Minutes: 15, Reason: hostileName(), Until: storyNow})},
		{"key inspector", "People", admin.InspectorPage(inspector)},
		{"key inspector, found", "People", admin.InspectorPage(inspected)},
		{"key inspector, not JSON", "People", admin.InspectorPage(bad)},
	}
}

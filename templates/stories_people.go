package templates

import (
	"strings"
	"time"

	"shop/internal/platform/money"
)

func peopleStories() []Story {
	out := AdminShell{Demo: true}
	in := AdminShell{Demo: true, SignedIn: true, Waiting: "2", Name: "Ada Lovelace", Role: "operator"}
	wrong := Notice{Kind: NoticeDanger, Text: "The e-mail address or the password is not right."}
	throttled := Notice{Kind: NoticeDanger, Title: "Too many attempts", Text: "Wait 28 seconds and try again. A right password is not taken before that either."}
	act := AdminActionView{AdminShell: in, ListURL: "/admin/operations", List: "Operations", Operation: storyRows()[3], Action: AdminActionForm{Name: "check_status", Label: "Look up at the provider",
		URL: "/admin/operations/x/actions/check_status", ActionID: "act_story", Does: "Asks the provider what became of it and records the answer."}}
	refund := act
	refund.Action = AdminActionForm{Name: "refund", Label: "Refund", URL: "/admin/operations/x/actions/refund", ActionID: "act_story", Final: true,
		Amount: "40.00", Moves: money.Money{Amount: 8500, Currency: "usd"}, Does: "Gives money back to the card that was charged, as a refund operation of its own with its own key. Of $85.00, $85.00 can be given back."}
	second := refund
	second.Action.SecondPerson = true
	partly := second
	partly.Action.Alone = money.Money{Amount: 5000, Currency: "usd"}
	mistake := refund
	mistake.Errors = []FieldError{{"amount", "Of this payment, $85.00 is left to give back."}, {"reason", "Say why; the reason is kept in the audit log."}}
	giveUp := act
	giveUp.Action = AdminActionForm{Name: "abandon", Label: "Give up", URL: "/admin/operations/x/actions/abandon", ActionID: "act_story", Final: true,
		Outcomes: []string{"failed", "canceled"}, Does: "Ends the operation for good with the outcome that you choose. Every later delivery is answered with it."}
	not := act
	not.Action.Why = "Nobody knows whether it happened. Find out first: look it up at the provider."
	entry := AdminAuditEntryView{AdminShell: in, Notice: Notice{Kind: NoticeOK, Title: "Done", Text: "A worker goes on with it within a second or two."},
		Row: AuditRow{ID: 4711, At: storyNow, Actor: "Ada Lovelace", Role: "operator", Action: "check_status", Reason: hostileName(), Subject: "order 1038",
			OpKey: strings.Repeat("7aa0", 16), RequestID: "req_story"},
		Changes: []AuditChange{{"state", "stuck", "pending"}, {"due at", "", "2026-11-30T12:00:00Z"}}}
	asked := AskedRow{ID: "act_story", URL: "/admin/requests/act_story", Action: "refund", Amount: "$850.00", Subject: "order 1042", OperationURL: "/admin/operations/x",
		Reason: "the lamp arrived broken, photos in ticket 4711", RequestedBy: "Ada Lovelace", RequestedAt: storyNow.Add(-20 * time.Minute), State: "pending"}
	approved := asked
	approved.State, approved.DecidedBy, approved.Decision = "approved", "Grace Hopper", "checked the photos"
	account := AdminAccountView{AdminShell: in, Email: "ada@example.com", HasPassword: true}
	withApp := account
	withApp.HasApp, withApp.RecoveryLeft = true, 9
	wrongRemoval := withApp
	wrongRemoval.Errors = []FieldError{{"remove_code", "The code is not right, or it was used already. Wait for the next one and try again."}}
	codes := withApp
	codes.RecoveryCodes = []string{"k3f7a-q2mzx-b4c5d", "m2n3p-4q5r6-s7t2u", "v3w4x-5y6z7-a2b3c", "d4e5f-6g7h2-i3j4k"}
	people := AdminPeopleView{AdminShell: in, Now: storyNow, Rows: []PersonRow{
		{"usr_ada", "ada@example.com", "Ada Lovelace", "operator", true, true, true, storyNow.Add(-time.Hour), "act_1"},
		{"usr_grace", "grace@example.com", "Grace Hopper", "admin", true, false, false, storyNow.Add(-26 * time.Hour), "act_2"},
		{"usr_eve", "eve@example.com", hostileName(), "viewer", false, false, false, time.Time{}, "act_3"}}}
	admins := people
	admins.MayChange, admins.NewName, admins.NewPassword = true, "Joan Clarke", "k3f7aq-2mzxb4-c5dm2n-3p4q5r6s"
	lastAdmin := people
	lastAdmin.Typed = PersonForm{ID: "usr_grace", Role: "viewer", Reason: hostileName()}
	lastAdmin.MayChange, lastAdmin.Notice = true, Notice{Kind: NoticeDanger, Title: "Nothing was changed", Text: "grace@example.com is the last admin; make somebody else one first."}
	admins.AsksPassword = true
	prove := AdminProveView{AdminShell: in, URL: "/admin/people", What: "Let in with the role viewer:", Whom: "joan@example.com", Email: "ada@example.com", Typed: []TypedField{{"name", hostileName()}, {"reason", "hired"}}}
	notTaken := prove
	notTaken.Problem = "This is not your password."
	inspector := AdminInspectorView{AdminShell: in, Kinds: []string{"charge", "refund"}}
	inspected := inspector
	inspected.Kind, inspected.Identity, inspected.Canonical = "charge", `{"orderId": 1042, "attempt": 1}`, `{"attempt":1,"orderId":1042}`
	inspected.Key, inspected.Operation = strings.Repeat("9f2c", 16), &storyRows()[0]
	bad := inspector
	bad.Kind, bad.Identity, bad.Problem = "charge", "{orderId: 1042}", "This is not JSON. Names and texts stand in double quotes."
	choose := AdminBulkNewView{AdminShell: in, BulkID: "blk_story", Filter: "state=waiting", ListURL: "/admin/operations?state=waiting", Rows: storyRows(), Total: "37 operations",
		Most: 100, Action: "replay", Actions: []BulkChoice{{"replay", "Replay", "Delivers each again under its own key. What is done answers from its stored result."},
			{"check_status", "Look up at the provider", "Asks the provider what became of each; what has not happened goes on under its own key."}}}
	further := choose
	further.After, further.Next, further.Elsewhere = "here", "there", storyRows()[:2]
	further.Ticked = []string{further.Elsewhere[0].Key, further.Elsewhere[1].Key, further.Rows[2].Key}
	further.Rows = further.Rows[2:]
	tooMany := further
	tooMany.Notice = Notice{Kind: NoticeWarn, Title: "Too many are ticked", Text: "103 are ticked, and 100 can be chosen by hand. Untick some, or narrow the filter and take all that match."}
	none := choose
	none.Rows = nil
	bulk := AdminBulkView{AdminShell: in, Now: storyNow, ID: "blk_story", Action: "Replay", State: "planned", Selection: "All that matched state=waiting.", By: "Ada Lovelace",
		Plan:  []string{"31 answer from the stored result; nothing is sent", "4 look up first what became of them", "2 are sent now", "At most ¥6,140 moves: the part that has not happened yet."},
		Items: 37, Open: 37, Moves: "¥6,140", MayAct: true, Rows: []BulkRow{
			{1, strings.Repeat("9f2c", 16), "order 1042", "Answer from the stored result", "", "pending", "", ""},
			{2, strings.Repeat("03be", 16), "order 1041", "Look up first", "¥1,535", "pending", "", ""},
			{3, strings.Repeat("c41d", 16), "order 1040", "Leave alone", "", "rejected", "worker-2@shop-7 is working on it and holds the lease until 12:00:26 UTC.", ""}}}
	running := bulk
	running.State, running.Open, running.Done, running.Refused, running.Reason, running.Operation = "running", 14, 22, 1, "all that expired", "/admin/operations/x"
	running.Rows = append([]BulkRow(nil), bulk.Rows...)
	running.Rows[0].State, running.Rows[0].EntryURL = "done", "/admin/audit/4711"
	planning := bulk
	planning.State = "planning"
	bulkSecond := bulk
	bulkSecond.Second = true
	bulkAsked := bulkSecond
	bulkAsked.State, bulkAsked.Reason = "awaiting_approval", "all that expired"
	keys := AdminKeysView{AdminShell: in, Now: storyNow, Rows: []KeyRow{
		{"key_7f3a", "store", "q2mz", false, storyNow.Add(-90 * time.Hour), storyNow.Add(-time.Minute), false},
		{"key_11c0", "acme-prints", "b4c5", true, storyNow.Add(-9 * time.Hour), time.Time{}, true}}}
	adminKeys := keys
	adminKeys.MayChange, adminKeys.AsksPassword, adminKeys.NewSecret = true, true, "shop_k3f7aq2mzxb4c5dm2n3p4q5r6s"
	noMerchant := keys
	noMerchant.Merchant, noMerchant.ReadOnly, noMerchant.Reason = "Acme Prints", true, "their shop goes live"
	noMerchant.MayChange, noMerchant.Notice = true, Notice{Kind: NoticeDanger, Title: "Nothing was changed", Text: `The merchant's name is "Acme Prints"; write it in lower-case letters, digits and hyphens, such as acme-prints.`}
	app := AdminAppView{AdminShell: in, Secret: "JBSWY3DPEHPK3PXP", Picture: "data:image/gif;base64,R0lGODlhAQABAIAAAAAAAP///yH5BAEAAAAALAAAAAABAAEAAAIBRAA7"}
	wrongCode := app
	wrongCode.Problem = "The code is not right, or it was used already. Wait for the next one and try again."
	return []Story{
		{"sign in", "People", AdminSignInPage(AdminSignInView{AdminShell: out, State: SignInNeeded, Next: "/admin"})},
		{"sign in, outside a demo", "People", AdminSignInPage(AdminSignInView{State: SignInNeeded, Next: "/admin"})},
		{"sign in, wrong password", "People", AdminSignInPage(AdminSignInView{State: SignInNeeded, Next: "/admin", Email: "ada@example.com", Notice: wrong})},
		{"sign in, too many attempts", "People", AdminSignInPage(AdminSignInView{State: SignInNeeded, Next: "/admin", Email: "ada@example.com", Notice: throttled})},
		{"sign in, code", "People", AdminSignInPage(AdminSignInView{State: SignInCode, Next: "/admin"})},
		{"sign in, link used", "People", AdminSignInPage(AdminSignInView{AdminShell: out, State: SignInLinkUsed})},
		{"sign in, link expired", "People", AdminSignInPage(AdminSignInView{AdminShell: out, State: SignInLinkExpired})},
		{"action", "People", AdminActionPage(act)},
		{"action, refund", "People", AdminActionPage(refund)},
		{"action, refund with a second person", "People", AdminActionPage(second)},
		{"action, refund with a second person above an amount", "People", AdminActionPage(partly)},
		{"action, refund with mistakes", "People", AdminActionPage(mistake)},
		{"action, give up", "People", AdminActionPage(giveUp)},
		{"action, not now", "People", AdminActionPage(not)},
		{"audit entry", "People", AdminAuditEntryPage(entry)},
		{"approval", "People", AdminRequestPage(AdminRequestView{AdminShell: in, Row: asked})},
		{"approval of one's own", "People", AdminRequestPage(AdminRequestView{AdminShell: in, Row: asked, WhyNot: "You asked for this yourself, so somebody else has to approve it. You may take it back."})},
		{"approval, decided", "People", AdminRequestPage(AdminRequestView{AdminShell: in, Row: approved})},
		{"account", "People", AdminAccountPage(account)},
		{"account with an app", "People", AdminAccountPage(withApp)},
		{"account with an app, wrong code", "People", AdminAccountPage(wrongRemoval)},
		{"account, recovery codes", "People", AdminAccountPage(codes)},
		{"set up an app", "People", AdminAppPage(app)},
		{"set up an app, wrong code", "People", AdminAppPage(wrongCode)},
		{"people", "People", AdminPeoplePage(people)},
		{"people, for an admin", "People", AdminPeoplePage(admins)},
		{"people, nothing was changed", "People", AdminPeoplePage(lastAdmin)},
		{"password before a change", "People", AdminProvePage(prove)},
		{"password before a change, wrong", "People", AdminProvePage(notTaken)},
		{"API keys", "People", AdminKeysPage(keys)},
		{"API keys, for an admin", "People", AdminKeysPage(adminKeys)},
		{"API keys, nothing was changed", "People", AdminKeysPage(noMerchant)},
		{"API keys, none", "People", AdminKeysPage(AdminKeysView{AdminShell: in, Now: storyNow})},
		{"act on many", "People", AdminBulkNewPage(choose)},
		{"act on many, a further page", "People", AdminBulkNewPage(further)},
		{"act on many, too many ticked", "People", AdminBulkNewPage(tooMany)},
		{"act on many, none match", "People", AdminBulkNewPage(none)},
		{"bulk planned", "People", AdminBulkPage(bulk)},
		{"bulk planned in part", "People", AdminBulkPage(planning)},
		{"bulk planned, two people", "People", AdminBulkPage(bulkSecond)},
		{"bulk waits for approval", "People", AdminBulkPage(bulkAsked)},
		{"bulk running", "People", AdminBulkPage(running)},
		{"jobs, the door", "People", AdminJobsPage(AdminJobsView{AdminShell: in, Minutes: 15})},
		{"jobs, open to changes", "People", AdminJobsPage(AdminJobsView{AdminShell: in, Minutes: 15, Reason: hostileName(), Until: storyNow})},
		{"key inspector", "People", AdminInspectorPage(inspector)},
		{"key inspector, found", "People", AdminInspectorPage(inspected)},
		{"key inspector, not JSON", "People", AdminInspectorPage(bad)},
	}
}

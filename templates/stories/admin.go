package stories

import (
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/a-h/templ"

	"shop/internal/platform/money"
	"shop/templates/admin"
	"shop/templates/lab"
	"shop/templates/ui"
)

var (
	adminShell = admin.Shell{SignedIn: true, Name: "Ada Lovelace", Role: "admin", PendingApprovals: "2"}

	sampleOperations = []admin.OperationRow{
		sampleOperation(admin.OperationRow{
			Key: "9f2c", State: "running", Owner: "worker-2", LeaseUntil: storyNow.Add(26 * time.Second),
		}),
		sampleOperation(admin.OperationRow{Key: "5e11", State: "pending"}),
		sampleOperation(admin.OperationRow{Key: "03be", State: "waiting", Reason: "Outcome unknown"}),
		sampleOperation(admin.OperationRow{Key: "7aa0", State: "stuck", LastError: hostileText}),
		sampleOperation(admin.OperationRow{Key: "c41d", State: "done", Outcome: "succeeded"}),
	}

	sampleTimeline = []admin.TimelineEntry{
		{At: storyNow, Category: "request", Title: "Order placed", URL: "/admin/orders/1042", Ref: "req_1"},
		{At: storyNow, Category: "provider", Title: "Request", Note: hostileText, Failed: true,
			Detail: `{"status":502}`, Error: hostileText},
		{At: storyNow.Add(30 * time.Second), Category: "operation", Type: "taken_over", Title: "Taken over",
			Facts: []string{"fencing token 2", "worker-2"}},
	}

	sampleWaterfall = admin.Waterfall{
		Summary: "worker-2 took over with fencing token 2.", Ticks: []admin.WaterfallTick{{X: 70, Label: "30 s"}},
		Rows: []*admin.WaterfallRow{
			{Heading: "Charge", URL: "/admin/operations", Label: "worker-1", Note: "Fencing token 1",
				Marks: []admin.Mark{
					{Shape: admin.ShapeLease, Width: 20, Labels: []string{"Fencing token 1", "1"}},
					{Shape: admin.ShapeExpired, Tone: ui.NoticeWarn, X: 20, Width: 50, Labels: []string{"Expired"}},
				}},
			{Label: "Call", Note: hostileText, Nested: true, Marks: []admin.Mark{{Shape: admin.ShapeCall, Width: 9}}},
		},
	}

	sampleFacts = admin.OrderFacts{
		Title: "Order 1042", URL: "/admin/orders/1042", Customer: hostileText,
		Badges: []admin.Cell{
			{Text: "paid", Badge: true, Tone: ui.NoticeOK, Note: "refund stuck", NoteTone: ui.NoticeDanger},
		},
		Items: []admin.Item{{Name: hostileText, SKU: "stool", Quantity: 3, UnitPrice: usd(7900), Total: sampleTotal}},
		Refunds: []admin.Refund{{
			Amount: usd(900), CreatedAt: storyNow, Reason: hostileText, URL: "/admin/operations",
			State: admin.Cell{Text: "stuck", Badge: true, Tone: ui.NoticeDanger},
		}},
	}

	refundForm = admin.ActionForm{
		Label: "Refund", URL: "/admin/operations", Description: "Refunds up to $237.00 to the original card.",
		Partial: true, Amount: "237.00", MaxAmount: sampleTotal,
		Irreversible: true, Destructive: true, RequiresApproval: true,
	}
	unavailableForm = admin.ActionForm{Label: "Release lease", Unavailable: "The lease has not expired."}
)

// sampleOperation expands r.Key to full length and fills in the common fields.
func sampleOperation(r admin.OperationRow) admin.OperationRow {
	r.Key = strings.Repeat(r.Key, 16)
	r.URL, r.Kind, r.Subject = "/admin/operations/"+r.Key, "charge", "order 1042"
	r.Fence, r.Claims, r.CreatedAt = 2, 2, storyNow.Add(-4*time.Minute)
	return r
}

func operationsSection() admin.Section {
	table := admin.Table{Columns: []admin.Column{
		{Label: "Operation"}, {Label: "State"}, {Label: "Lease"}, {Label: "Last error"}, {Label: "Age", Number: true},
	}}
	for _, r := range sampleOperations {
		table.Rows = append(table.Rows, []admin.Cell{
			{Text: "Charge", URL: r.URL, Code: ui.ShortKey(r.Key), Copy: r.Key},
			{Text: r.State, Badge: true, Tone: r.Tone(), Extra: r.Outcome, Note: r.Reason},
			{Text: r.Owner, Until: r.LeaseUntil, UntilLabel: "expires"},
			{Text: r.LastError, Error: true},
			{At: r.CreatedAt},
		})
	}
	return admin.Section{Name: "operations", Heading: "Operations", Table: table, Footer: admin.ListFooter{
		Total: "37 operations", NextURL: "?after=1", CSVURL: "/admin/operations.csv", JSONURL: "/admin/api/operations",
	}}
}

func overviewStories() []Story {
	const invariant = "a paid order has exactly one succeeded PaymentIntent"
	healthy := admin.OverviewView{
		Shell: adminShell, Now: storyNow, CheckedAt: storyNow,
		Health:     ui.Notice{Kind: ui.NoticeOK, Title: "Nothing needs attention"},
		Stats:      []admin.Stat{{Label: "Running", Text: "12"}, {Label: "Outbox", Text: "2", Note: "pending"}},
		Invariants: []admin.InvariantView{{Title: invariant, State: "holds", Checked: "480 checked"}},
		Ranges:     []admin.RangeLink{{Label: "1 hour", Current: true}, {Label: "7 days", URL: "?range=7d"}},
		Totals:     []admin.Stat{{Label: "Orders placed", Text: "480"}},
		Processes:  admin.Section{Name: "processes", Heading: "Workers", Empty: "No workers."},
		Charts: []admin.Chart{{ID: "to-paid", Title: "Time to payment", Empty: true}, {
			Zone: "UTC",
			ID:   "throughput", Title: "Throughput", YLabels: []string{"400", "300", "200", "100", "0"},
			XLabels: []admin.ChartTick{{At: storyNow, Text: "18:53"}},
			Buckets: []admin.ChartBucket{{Width: 1000, At: storyNow, Text: "480 orders"}},
			Lines: []admin.ChartLine{{
				Name: "Orders", Summary: "480", Path: "M50 180L350 90L650 120",
				Dots: []admin.ChartDot{{X: 850, Y: 20}},
			}},
		}},
	}
	unhealthy := healthy
	unhealthy.Health = ui.Notice{Kind: ui.NoticeDanger, Title: "Needs attention"}
	unhealthy.NeedsAttention, unhealthy.Tasks = "37", []admin.Task{{
		Title: "Charge: 37 operations are stuck", Reason: "Permission denied", Cause: hostileText,
		RetryAllURL: "/admin/groups/charge/stuck/permission_denied/actions/retry_all",
		Advice:      "Fix the API key.", Since: storyNow, Amounts: []money.Money{usd(23700)}, URL: "/admin/operations",
	}, {
		Title: "Many declines", Advice: "Review recent orders.", Since: storyNow, DismissURL: "/admin/alerts/declines",
	}}
	unhealthy.CanAct = true
	unhealthy.Invariants = []admin.InvariantView{{
		Title: invariant, State: "broken", More: "and 3 more",
		Violations: []admin.Violation{{Subject: "order 1042", URL: "/admin/orders/1042", Detail: hostileText}},
	}}

	return []Story{
		{"healthy", "Overview", admin.OverviewPage(healthy)},
		{"needs attention", "Overview", admin.OverviewPage(unhealthy)},
	}
}

func operationStories() []Story {
	list := admin.ListView{Shell: adminShell, Now: storyNow, Title: "Operations", Path: "/admin/operations"}
	list.Shell.Path, list.Sections = list.Path, []admin.Section{operationsSection()}
	list.Fields = []admin.FilterField{
		{Name: "state", Label: "State", Any: "Any", Options: []admin.FilterOption{{Value: "stuck", Label: "Stuck"}}},
		{Name: "age", Label: "Age", More: true},
	}
	list.Tabs = []admin.Tab{{Label: "All", Count: "37", Current: true}, {Label: "Stuck", URL: "?state=stuck"}}
	empty := list
	empty.Sections = []admin.Section{{Name: "operations", Empty: "No operations."}}
	filtered := empty
	filtered.Filtered, filtered.Fields = true, slices.Clone(list.Fields)
	filtered.Fields[0].Value, filtered.Fields[1].Value = "stuck", "30s"

	order := admin.OrderView{
		Shell: adminShell, Now: storyNow, Title: "Order 1042", Customer: hostileText, ID: "ord_1", PlacedAt: storyNow,
		Email: "ada@example.com", Badges: sampleFacts.Badges, Items: sampleFacts.Items, Address: []string{hostileText},
		Stats:  []admin.Stat{{Label: "Shipment", Text: "Shipped", Time: storyNow}},
		Tasks:  []admin.Task{{Title: "Refund: 1 operation is stuck", Advice: "Fix the API key.", URL: "#operations"}},
		CanAct: true, Actions: []admin.ActionForm{refundForm, unavailableForm},
		Erase:   admin.ActionForm{Label: "Erase customer", URL: "/admin/orders"},
		Records: list.Sections, Timeline: sampleTimeline, Waterfall: sampleWaterfall,
	}
	receipt := admin.DetailView{
		Shell: adminShell, Back: "Receipts", Title: "Receipt 7", Frame: "Email", FrameURL: "email-receipt",
		Texts: []admin.TextBlock{{Name: "text", Heading: "Plain text", Text: "Payment received."}},
	}

	const identity = `{"attempt":1,"orderId":1042}`
	found := admin.InspectorView{Shell: adminShell, Kind: "charge", Identity: identity, Canonical: identity}
	found.Key, found.Operation = sampleOperations[0].Key, &sampleOperations[0]
	invalid := admin.InspectorView{Shell: adminShell, Kind: "charge", Identity: hostileText, Error: "Invalid JSON."}

	stories := []Story{
		{"default", "List", admin.ListPage(list)},
		{"empty", "List", admin.ListPage(empty)},
		{"no matches", "List", admin.ListPage(filtered)},
		{"order", "Detail", admin.OrderPage(order)},
		{"receipt", "Detail", admin.DetailPage(receipt)},
		{"found", "Inspector", admin.InspectorPage(found)},
		{"invalid", "Inspector", admin.InspectorPage(invalid)},
	}
	for _, op := range sampleOperations {
		v := admin.OperationView{
			Shell: adminShell, Operation: op, DueAt: op.LeaseUntil, Timeline: sampleTimeline,
			Waterfall:   sampleWaterfall,
			Explanation: "The charge is " + op.State + ".", Next: "Duplicates use the same key.",
			Identity: identity, Params: `{"amount": 23700}`, Fingerprint: op.Key, ProviderRef: "pi_1",
			OutcomeUnknown: op.State == "waiting", Actions: []admin.ActionForm{unavailableForm},
		}
		if op.State == "done" {
			v.Result, v.Actions = `{"payment_intent":"pi_1"}`, append(v.Actions, refundForm)
		}
		stories = append(stories, Story{op.State, "Operation", admin.OperationPage(v)})
	}
	return stories
}

func actionStories() []Story {
	action := func(form admin.ActionForm, errs ...ui.FieldError) templ.Component {
		return admin.ActionPage(admin.ActionView{
			Shell: adminShell, List: "Operations", Operation: sampleOperations[4], Action: form, Errors: errs,
			Order: sampleFacts,
		})
	}
	threshold := refundForm
	threshold.ApprovalThreshold = usd(5000)
	abandon := admin.ActionForm{
		Label: "Abandon", Outcomes: []string{"failed", "canceled"}, Irreversible: true, Destructive: true,
	}
	entry := admin.AuditEntryView{
		Shell: adminShell,
		Row: admin.AuditRow{
			ID: 47, At: storyNow, Actor: "Ada Lovelace", Role: "admin", Action: "check_status", Reason: hostileText,
			Subject: "order 1042", OpKey: sampleOperations[3].Key, RequestID: "req_1",
		},
		Result: &sampleOperations[2], Links: []ui.Link{{Text: "Back to order 1042", URL: "/admin/orders/1042"}},
		Changes: []admin.AuditChange{
			{Name: "state", Before: "stuck", After: "pending"}, {Name: "due at", After: "2026-11-30T19:53:00+01:00"},
		},
	}
	jobs := admin.JobsView{Shell: adminShell, Minutes: 15, Reason: hostileText, Until: storyNow}

	stories := []Story{
		{"refund", "Action", action(refundForm)},
		{"invalid", "Action", action(threshold, fieldError("reason", "Enter a reason."))},
		{"abandon", "Action", action(abandon)},
		{"settle", "Action", action(admin.ActionForm{Label: "Mark as settled", Settles: true, MaxAmount: usd(900)})},
		{"unavailable", "Action", action(unavailableForm)},
		{"audit entry", "Action", admin.AuditEntryPage(entry)},
		{"jobs", "Action", admin.JobsPage(jobs)},
	}
	for _, state := range []string{"pending", "outdated", "approved", "rejected"} {
		v := admin.ApprovalView{Shell: adminShell, Row: admin.Approval{
			State: state, Action: "refund", Amount: "$237.00", Subject: "order 1042", Reason: "Arrived damaged",
			RequestedBy: "Grace Hopper", RequestedAt: storyNow, DecidedBy: "Ada Lovelace",
		}}
		if state == "outdated" {
			v.Row.State, v.Row.Outdated, v.CannotApprove = "pending", true, "The payment has changed."
		}
		stories = append(stories, Story{state, "Approval", admin.ApprovalPage(v)})
	}
	return stories
}

func accessStories() []Story {
	signIn := func(state admin.SignInState) templ.Component {
		return templ.ComponentFunc(func(ctx context.Context, w io.Writer) error {
			ctx = ui.OtherSignIn.Fill(ctx, lab.SignInForm())
			return admin.SignInPage(admin.SignInView{State: state}).Render(ctx, w)
		})
	}
	account := admin.AccountView{Shell: adminShell, Email: "ada@example.com", HasPassword: true}
	enrolled := account
	enrolled.HasTOTP, enrolled.RecoveryLeft, enrolled.RecoveryCodes = true, 1, []string{"k3f7a-q2mzx-b4c5d"}
	totp := admin.TOTPView{
		Shell: adminShell, Secret: "JBSWY3DPEHPK3PXP", Error: "Invalid code.",
		QRCode: "data:image/gif;base64,R0lGODlhAQABAIAAAAAAAP///yH5BAEAAAAALAAAAAABAAEAAAIBRAA7",
	}
	reauth := admin.ReauthView{
		Shell: adminShell, Action: "Add user", Target: "joan@example.com", Error: "Incorrect password.",
		Submitted: []admin.HiddenField{{Name: "name", Value: hostileText}},
	}
	users := admin.UsersView{
		Shell: adminShell, Now: storyNow, CanEdit: true, RequiresReauth: true,
		NewName: "Joan Clarke", NewPassword: "k3f7aq-2mzxb4",
		Submitted: admin.UserForm{ID: "usr_2", Reason: hostileText},
		Rows: []admin.UserRow{
			{ID: "usr_1", Email: "ada@example.com", Name: "Ada Lovelace", Role: "admin", Active: true, Self: true},
			{ID: "usr_2", Email: "eve@example.com", Name: hostileText, Role: "viewer", LastSignIn: storyNow},
		},
	}
	keys := admin.APIKeysView{
		Shell: adminShell, Now: storyNow, CanEdit: true, DualApproval: true, NewSecret: "shop_k3f7aq2mz",
		Rows: []admin.APIKeyRow{
			{ID: "key_1", Merchant: "store", Hint: "q2mz", CreatedAt: storyNow, UsedAt: storyNow},
			{ID: "key_2", Merchant: "acme-prints", CreatedAt: storyNow, ReadOnly: true, Revoked: true},
		},
	}

	return []Story{
		{"password", "Sign in", admin.SignInPage(admin.SignInView{State: admin.SignInNeeded})},
		{"demo", "Sign in", signIn(admin.SignInNeeded)},
		{"code", "Sign in", signIn(admin.SignInCode)},
		{"default", "Account", admin.AccountPage(account)},
		{"TOTP enrollment", "Account", admin.TOTPPage(totp)},
		{"recovery codes", "Account", admin.AccountPage(enrolled)},
		{"reauthentication", "Account", admin.ReauthPage(reauth)},
		{"users", "Access", admin.UsersPage(users)},
		{"edit product", "Catalog", admin.ProductPage(admin.ProductView{
			Shell: adminShell, CanEdit: true, SKU: "oak-stool", Title: hostileText, Currency: "usd",
			Values: map[string]string{"price": "98.00", "stock": "12"},
		})},
		{"API keys", "Access", admin.APIKeysPage(keys)},
		{"no API keys", "Access", admin.APIKeysPage(admin.APIKeysView{Shell: adminShell})},
	}
}

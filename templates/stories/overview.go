package stories

import (
	"strings"
	"time"

	"shop/templates/admin"
	"shop/templates/ui"
)

func overviewStories() []Story {
	shell := admin.Shell{Demo: true, SignedIn: true, Name: "Ada", Role: "operator", Path: "/admin"}
	calm := admin.OverviewView{Shell: shell, Now: storyNow,
		Verdict: ui.Notice{Kind: ui.NoticeOK, Title: "Nothing is stuck", Text: "Whatever is open goes on by itself."},
		Stats: []admin.Stat{{Label: "Stuck", Text: "0", Note: "a person has to decide",
			URL: "/admin/operations?state=stuck"},
			{Label: "Overdue", Text: "0", Note: "something should have happened"},
			{Label: "Waiting", Text: "3", Note: "for the bank, the provider or the mail"},
			{Label: "Running", Text: "12", Note: "under a lease"}, {Label: "Pending", Text: "4", Note: "in the queue"},
			{Label: "Outbox", Text: "2", Note: "pending, the oldest for 14 ms"},
			{Label: "Breaker", Text: "closed", Note: "0 % of 26 calls failed of late"}},
		CheckedAt: storyNow, CheckNote: "This process checks every 1 min in the background.",
		JSONURL: "/admin/api/overview",
		Ranges: []admin.RangeLink{{"1 hour", "/admin?range=1h", true}, {"24 hours", "/admin?range=24h", false},
			{"7 days", "/admin?range=7d", false}},
		Funnel: []admin.FunnelStep{{"orders placed", 48210, 100, "every one is answered for"},
			{"charges succeeded", 47100, 97, "97.7 % of what was placed"},
			{"receipts sent", 47098, 97, "99.9 % of what was paid"}},
		Charts: []admin.Chart{storyChart("throughput", "Throughput, each 2 min", false),
			storyChart("to-paid", "From placed to paid", true)},
		Processes: admin.Section{Name: "processes", Heading: "The provider, as each process sees it",
			Empty: "No process tells how its calls go."}}
	for _, id := range strings.Fields("I1 I2 I3 I4 I5 I6 I7 I8") {
		calm.Invariants = append(calm.Invariants, admin.InvariantView{ID: id,
			Title: "a paid order has exactly one succeeded PaymentIntent", State: "holds", Checked: "48,210 checked"})
	}
	broken := calm
	broken.Verdict = ui.Notice{Kind: ui.NoticeDanger, Title: "Something needs you",
		Text:  "Invariant I1 does not hold; 1 operation waits for a person.",
		Links: []ui.Link{{"Stuck operations", "/admin/operations?state=stuck"}}}
	broken.Waiting = admin.Section{Name: "waiting", Heading: "Waiting for a person",
		Table: storyOperations(shell).Sections[0].Table}
	broken.Waiting.Table.Rows = broken.Waiting.Table.Rows[3:4]
	broken.Invariants = append([]admin.InvariantView{{ID: "I1", Title: calm.Invariants[0].Title, State: "broken",
		Checked: "48,210 checked", More: "and 3 more",
		Offenders: []admin.Violation{{"order 1042", "/admin/orders/1042", "it has 2 succeeded PaymentIntents: " +
			hostileName()}}},
		{ID: "I2", Title: "no succeeded PaymentIntent lacks a paid order", State: "pending",
			Checked: "48,210 checked", Offenders: []admin.Violation{{"pi_3Qk", "", "its order is placed"}}}},
		calm.Invariants[2:]...)
	fresh := calm
	fresh.CheckedAt, fresh.Charts = time.Time{}, []admin.Chart{{ID: "throughput", Title: "Throughput", Empty: true}}
	return []Story{
		{"overview", "Dashboard", admin.OverviewPage(calm)},
		{"overview, something is wrong", "Dashboard", admin.OverviewPage(broken)},
		{"overview, nothing happened yet", "Dashboard", admin.OverviewPage(fresh)},
		{"order", "Dashboard", admin.DetailPage(storyThing(shell))},
	}
}

// storyChart has two lines, one of them with a gap and a lonely value.
func storyChart(id, title string, gap bool) admin.Chart {
	begin := time.Date(2026, 11, 30, 18, 0, 0, 0, time.UTC)
	later := begin.Add(30 * time.Minute)
	c := admin.Chart{ID: id, Title: title, YLabels: []string{"400", "300", "200", "100", "0"},
		Lines: []admin.ChartLine{{Name: "p50", Whole: "120",
			Path: "M50 180L150 160L250 170L350 90L450 120L550 100L650 60L750 80L850 40L950 50"},
			{Name: "p99", Whole: "310", Path: "M50 150L150 100L250 120L350 30"}},
		Steps: []admin.ChartBucket{{0, 500, begin, "30 Nov 18:00 UTC, p50 120"},
			{500, 500, later, "30 Nov 18:30 UTC, p50 90"}},
		Table: admin.Table{Columns: []admin.Column{{Name: "from", Label: "From"},
			{Name: "p50", Label: "p50", Number: true}},
			Rows: [][]admin.Cell{{{Text: "30 Nov 18:00 UTC", Moment: begin}, {Text: "120"}},
				{{Text: "30 Nov 18:30 UTC", Moment: later}, {}}}}}
	for i := range 5 {
		at := begin.Add(time.Duration(i) * 15 * time.Minute)
		c.XLabels = append(c.XLabels, admin.ChartTick{at, at.Format("15:04")})
	}
	if gap {
		c.Lines[1].Dots = []admin.ChartDot{{X: 850, Y: 20}}
	}
	return c
}

func storyThing(shell admin.Shell) admin.DetailView {
	shell.Path = "/admin/orders/1042"
	return admin.DetailView{Shell: shell, Now: storyNow, BackURL: "/admin/orders", Back: "Orders",
		Title: "Order 1042", Subject: hostileName(),
		Badge: admin.Cell{Text: "paid", Badge: true, Tone: ui.NoticeOK}, Stats: []admin.Stat{{Label: "Total",
			Text: "$285.00"}, {Label: "Buyer", Text: hostileName(), Note: "ruth@example.com"}},
		Sections: []admin.Section{{Name: "operations", Heading: "Operations",
			Table: storyOperations(shell).Sections[0].Table},
			{Name: "refunds", Heading: "Refunds", Empty: "Nothing was given back."}},
		Texts: []admin.TextBlock{{"payload", "Payload", `{"order_id":1042}`}}, Timeline: storyTimeline(),
		JSONURL: "/admin/api/orders/1042"}
}

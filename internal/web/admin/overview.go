package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/stats"
	"shop/internal/operations"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/verify"
	"shop/internal/web/httpx"
	"shop/templates"
)

// glance is what the overview reads.
type glance struct {
	now      time.Time
	open     map[operations.State]int64
	overdue  int64
	stuck    []operations.Operation
	backlog  outbox.Backlog
	health   payments.ProviderHealth
	foreign  []payments.ForeignEvents
	look     verify.Look
	money    payments.Exceptions
	requests int // that a second person may approve
	lookback lookback
	pace     stats.Pulse
}

// stuckShown is how many of those that wait for a person the overview lists.
const stuckShown = 10

func (a *Admin) readOverview(ctx context.Context, name string) (g glance, err error) {
	g.lookback, g.open = chosenLookback(name), map[operations.State]int64{}
	if g.now, err = a.Ops.Now(ctx); err != nil {
		return g, err
	}
	counts, err := a.Ops.OpenCounts(ctx)
	if err != nil {
		return g, err
	}
	for _, c := range counts {
		g.open[c.State] = c.Count
	}
	if g.overdue, _, err = a.Ops.Count(ctx, operations.Filter{Overdue: true}); err != nil {
		return g, err
	}
	if g.stuck, err = a.Ops.List(ctx, operations.Filter{State: operations.Stuck, Sort: operations.Oldest, Limit: stuckShown}); err != nil {
		return g, err
	}
	if g.backlog, err = a.Outbox.Backlog(ctx); err != nil {
		return g, err
	}
	if g.health, err = payments.Health(ctx, a.Pool); err != nil {
		return g, err
	}
	if g.foreign, err = payments.ForeignEventsSince(ctx, a.Pool, 24*time.Hour); err != nil {
		return g, err
	}
	if g.money, err = payments.OpenExceptions(ctx, a.Pool); err != nil {
		return g, err
	}
	if g.requests, err = a.Actions.CountWaiting(ctx, 1000); err != nil {
		return g, err
	}
	if a.Invariants != nil {
		g.look = a.Invariants.Last()
	}
	g.pace, err = a.readPace(ctx, g.lookback, g.now)
	return g, err
}

func (a *Admin) overview(c *gin.Context) error {
	g, err := a.readOverview(c.Request.Context(), c.Query("range"))
	if err != nil {
		return err
	}
	v := templates.AdminOverviewView{AdminShell: a.shell(c), Now: g.now, Verdict: verdict(g), Stats: g.stats(),
		Waiting: templates.Section{Name: "waiting", Heading: "Waiting for a person", Table: operationTable(g.stuck)},
		Charts:  paceCharts(g.pace), Funnel: funnel(g.pace), Processes: healthSection(g.health),
		CheckedAt: g.look.Report.CheckedAt, CheckNote: a.checkNote(g), Invariants: a.scoreboard(g.look), JSONURL: "/admin/api/overview?range=" + g.lookback.name}
	for _, l := range lookbacks {
		v.Ranges = append(v.Ranges, templates.RangeLink{Label: l.label, URL: "/admin?range=" + l.name, Current: l.name == g.lookback.name})
	}
	return httpx.Render(c, http.StatusOK, templates.AdminOverviewPage(v))
}

func (a *Admin) overviewJSON(c *gin.Context) error {
	g, err := a.readOverview(c.Request.Context(), c.Query("range"))
	if err != nil {
		return err
	}
	var charts object
	for _, one := range paceCharts(g.pace) {
		charts = append(charts, member{strings.ReplaceAll(one.ID, "-", "_"), rowObjects(one.Table)})
	}
	said := verdict(g)
	return writeJSON(c, object{{"verdict", said.Title}, {"detail", said.Text}, {"open", g.open}, {"overdue", g.overdue}, {"waiting", rowObjects(operationTable(g.stuck))}, {"money_waiting", g.money}, {"requests", g.requests},
		{"outbox", object{{"pending", g.backlog.Pending}, {"parked", g.backlog.Parked}, {"lag_ms", g.backlog.Lag.Milliseconds()}}},
		{"invariants", g.look.Report}, {"invariants_problem", orNil(g.look.Problem)}, {"provider", g.health}, {"foreign_events", g.foreign}, {"range", g.lookback.name},
		{"orders_placed", g.pace.Whole(stats.Placed).Count}, {"charges_succeeded", g.pace.Whole(stats.Paid).Count},
		{"receipts_sent", g.pace.Whole(stats.Receipts).Count}, {"whole_range", wholeRange(g.pace)}, {"charts", charts}, {"at", g.now}})
}

// wholeRange are the figures beside the charts: each is of all the time that they show.
func wholeRange(p stats.Pulse) (all object) {
	for _, one := range []struct {
		name   string
		series stats.Series
	}{{"to_paid", stats.Paid}, {"to_receipt", stats.Receipts}, {"outbox_lag", stats.Messages}, {"provider_time", stats.Calls}} {
		t := p.Whole(one.series)
		figures := object{{"count", t.Count}, {"failed", t.Failed}}
		for _, percent := range []int64{50, 95, 99} {
			figures = append(figures, member{fmt.Sprintf("p%d_ms", percent), t.Percentile(percent).Milliseconds()})
		}
		all = append(all, member{one.name, figures})
	}
	return all
}

// unchecked is how long the invariants may go without a check before somebody has
// to look why. A provider that is away for a moment comes back by itself.
const unchecked = 10 * time.Minute

// verdict answers the first question of whoever opens the dashboard.
func verdict(g glance) templates.Notice {
	var bad, slow []string
	var links []templates.Link
	for _, r := range g.look.Report.Broken() {
		bad = append(bad, fmt.Sprintf("invariant %s does not hold", r.ID))
	}
	if failing := g.look.TriedAt.Sub(g.look.FailingSince); g.look.Problem != "" && failing >= unchecked {
		bad = append(bad, "the invariants could not be checked for "+spell(failing))
		links = append(links, templates.Link{Text: "Why they could not be checked", URL: "#invariants"})
	}
	waits := func(n int64, one, many, list, path string) {
		if n > 0 {
			bad = append(bad, counted(n, true, one, many))
			links = append(links, templates.Link{Text: list, URL: "/admin/" + path})
		}
	}
	waits(g.open[operations.Stuck], "operation waits for a person", "operations wait for a person", "Stuck operations", "operations?state=stuck")
	waits(g.money.Disputes, "dispute is lost unless somebody answers it", "disputes are lost unless somebody answers them", "Disputes", "payments/disputes")
	waits(g.money.Reviews, "amount is not what was owed or booked", "amounts are not what was owed or booked", "Received is not what was owed", "payments/reviews")
	waits(g.money.Orphans, "payment came that no order asked for", "payments came that no order asked for", "Money that no order asked for", "payments/orphans")
	waits(g.money.Holds, "hold runs out within two days", "holds run out within two days", "Money that is held",
		fmt.Sprintf("payments?state=authorized&after=%d", g.money.HoldsBefore))
	waits(g.money.Returned, "refund came back, and the shopper waits for another way", "refunds came back, and the shoppers wait for another way", "Refunds that failed", "refunds?state=failed")
	waits(int64(g.requests), "request waits for a second person", "requests wait for a second person", "Approvals", "requests")
	for _, f := range g.foreign {
		bad = append(bad, counted(f.Count, true, "event", "events")+" of the last day came in API version "+f.APIVersion+
			", which this program was not built for: set the webhook endpoint to "+payments.APIVersion)
	}
	if g.overdue > 0 {
		slow = append(slow, counted(g.overdue, true, "operation is overdue", "operations are overdue")+": look whether a worker runs")
	}
	if g.health.Breaker == payments.BreakerOpen {
		slow = append(slow, "calls to the provider are paused because it keeps failing")
	}
	if g.backlog.Parked > 0 {
		slow = append(slow, counted(g.backlog.Parked, true, "message cannot be published", "messages cannot be published"))
	}
	if g.backlog.Lag > 30*time.Second {
		slow = append(slow, "the oldest message has waited for "+spell(g.backlog.Lag))
	}
	sentence := func(parts []string) string {
		return strings.ToUpper(parts[0][:1]) + strings.Join(parts, "; ")[1:] + "."
	}
	switch {
	case len(bad) > 0:
		return templates.Notice{Kind: templates.NoticeDanger, Title: "Something needs you", Text: sentence(append(bad, slow...)), Links: links}
	case len(slow) > 0:
		return templates.Notice{Kind: templates.NoticeWarn, Title: "Something is slow, and goes on by itself", Text: sentence(slow)}
	}
	return templates.Notice{Kind: templates.NoticeOK, Title: "Nothing is stuck", Text: "Whatever is open goes on by itself."}
}

func (g glance) stats() []templates.Stat {
	state := func(s operations.State, note string, tone templates.NoticeKind) templates.Stat {
		n := g.open[s]
		if n == 0 {
			tone = ""
		}
		return templates.Stat{Label: templates.Capital(string(s)), Text: grouped(n), Note: note, Tone: tone, URL: "/admin/operations?state=" + string(s)}
	}
	breaker, tone := g.health.Breaker, templates.NoticeKind("")
	switch breaker {
	case "":
		breaker = "no process tells"
	case payments.BreakerOpen:
		tone = templates.NoticeDanger
	case payments.BreakerHalfOpen:
		tone = templates.NoticeWarn
	}
	return []templates.Stat{
		state(operations.Stuck, "a person has to decide", templates.NoticeDanger),
		{Label: "Overdue", Text: grouped(g.overdue), Note: "past their time", Tone: warnIf(g.overdue > 0), URL: "/admin/operations?due=overdue&sort=due"},
		state(operations.Waiting, "for bank, Stripe or mail", ""),
		state(operations.Running, "under a lease", ""),
		state(operations.Pending, "in the queue", ""),
		{Label: "Outbox", Text: grouped(g.backlog.Pending), Note: "the oldest waits " + spell(g.backlog.Lag), Tone: warnIf(g.backlog.Lag > 10*time.Second), URL: "/admin/outbox?status=pending"},
		{Label: "Breaker", Text: breaker, Note: perMille(g.health.FailuresPerMille()) + " of calls fail", Tone: tone, URL: "#processes"},
	}
}

func healthSection(h payments.ProviderHealth) templates.Section {
	t := templates.Table{Columns: []templates.Column{{Name: "owner", Label: "Process"}, {Name: "breaker", Label: "Breaker"}, {Name: "since", Label: "Since", Number: true},
		{Name: "calls", Label: "Calls", Number: true}, {Name: "failures", Label: "Failed", Number: true}, {Name: "last_error", Label: "Last error"}, {Name: "seen_at", Label: "Heard of", Number: true}}}
	for _, p := range h.Processes {
		breaker := badgeCell(p.Breaker)
		breaker.Tone = map[string]templates.NoticeKind{payments.BreakerClosed: templates.NoticeOK, payments.BreakerOpen: templates.NoticeDanger}[p.Breaker]
		if p.PausedUntil != nil {
			breaker.Until, breaker.UntilLabel = *p.PausedUntil, "goes on"
		}
		t.Rows = append(t.Rows, []cell{textCell(p.Owner), breaker, ageCell(p.Since), numberCell(p.Calls), numberCell(p.Failures), errorCell(text(p.LastError)), ageCell(p.SeenAt)})
	}
	return templates.Section{Name: "processes", Heading: "The provider, as each process sees it", Table: t, Empty: "No process tells how its calls go. Workers do so every few seconds."}
}

package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"once"
	"once/onceadmin"
	"shop/internal/backoffice/auth"
	"shop/internal/backoffice/stats"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/alerts"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
	"shop/internal/verify"
	"shop/internal/web/httpx"
	"shop/internal/webhooks"
	views "shop/templates/admin"
	"shop/templates/ui"
)

const (
	maxUndeliveredShown = 10
	maxOutboxLag        = 30 * time.Minute // older messages need attention
	maxViolationsShown  = 8                // per invariant
	maxVerifyOutage     = 10 * time.Minute // failing invariant checks need attention after this
	emailFailureSpike   = 10               // this many undelivered emails in an hour need attention
	tooLateWindow       = 24 * time.Hour   // an operation that it was too late to abandon is a task for this long
)

// overviewData is everything that the overview page shows. An order's page fills in only what tasks reads, with the
// facts about that order, so that both pages give the same advice.
type overviewData struct {
	oneOrder    bool
	now         time.Time
	unfinished  map[once.State]int64
	overdue     int64
	tooLate     int64
	attention   []onceadmin.AttentionGroup
	amounts     []opstore.AttentionSum
	undelivered []once.Operation
	raised      []alerts.Record
	backlog     outbox.Backlog
	health      payments.ProviderHealth
	exceptions  payments.Exceptions
	debts       []payments.Debt // needed only if there is exactly one
	approvals   int
	invariants  verify.Status
	report      stats.Report
}

func (a *Admin) readOverview(ctx context.Context, r chartRange) (o overviewData, err error) {
	ops := opstore.NewQueries(a.Pool)
	if o.now, err = postgres.Now(ctx, a.Pool); err != nil {
		return o, err
	}
	if o.unfinished, err = ops.CountUnfinished(ctx); err != nil {
		return o, err
	}
	if o.overdue, _, err = ops.Count(ctx, opstore.Filter{Overdue: true}); err != nil {
		return o, err
	}
	tooLate := opstore.Filter{CancelRequested: true, Outcome: once.Succeeded, DoneWithin: tooLateWindow}
	if o.tooLate, _, err = ops.Count(ctx, tooLate); err != nil {
		return o, err
	}
	if o.attention, err = onceadmin.NewQueries(a.Pool).Attention(ctx); err != nil {
		return o, err
	}
	if o.amounts, err = ops.SumAttention(ctx, "amount", "currency"); err != nil {
		return o, err
	}
	if o.undelivered, err = receipts.NewReader(a.Pool).Undelivered(ctx, webhooks.NoticeKind); err != nil {
		return o, err
	}
	if o.raised, err = alerts.Active(ctx, a.Pool); err != nil {
		return o, err
	}
	if o.backlog, err = outbox.NewQueries(a.Pool).Backlog(ctx); err != nil {
		return o, err
	}
	if o.health, err = payments.Health(ctx, a.Pool); err != nil {
		return o, err
	}
	if o.exceptions, err = payments.OpenExceptions(ctx, a.Pool); err != nil {
		return o, err
	}
	if o.exceptions.OwedRefunds == 1 {
		if o.debts, err = payments.Debts(ctx, a.Pool, payments.ExceptionFilter{Limit: 1}); err != nil {
			return o, err
		}
	}
	if o.approvals, err = a.Actions.CountPendingApprovals(ctx, 1000); err != nil {
		return o, err
	}
	if o.invariants, err = verify.LoadStatus(ctx, a.Pool); err != nil {
		return o, err
	}
	span := stats.NewSpan(o.now, r.length, r.step)
	if r == chartRanges[0] {
		if span, err = stats.Zoom(ctx, a.Pool, span, o.now); err != nil {
			return o, err
		}
	}
	o.report, err = stats.Read(ctx, a.Pool, span)
	return o, err
}

func (a *Admin) overview(c *gin.Context) error {
	i := slices.IndexFunc(chartRanges, func(r chartRange) bool { return r.name == c.Query("range") })
	selected := chartRanges[max(i, 0)]
	o, err := a.readOverview(c.Request.Context(), selected)
	if err != nil {
		return err
	}

	if isAPI(c) {
		return writeJSON(c, append(o.object(), member{"range", selected.name}))
	}
	v := views.OverviewView{
		Shell: a.shell(c), Now: o.now, Health: o.banner(), Stats: o.figures(),
		Tasks: o.tasks(), CanAct: actorOf(c).Role.Covers(auth.Operator), Undelivered: o.emailSection(),
		CheckedAt: o.invariants.Report.CheckedAt, CheckNote: invariantsNote(o.invariants),
		Invariants: a.invariantRows(o.invariants.Report), Totals: periodTotals(o.report),
		Charts: overviewCharts(o.report, ui.Zone(c.Request.Context())),
		Processes: views.Section{
			Name: "processes", Heading: "Stripe health by worker", Table: tableOf(o.health.Processes, healthFields),
			Empty: "No worker has reported recently.",
		},
		JSONURL: "/admin/api/overview?range=" + selected.name,
	}
	for _, r := range chartRanges {
		link := views.RangeLink{Label: r.label, URL: "/admin?range=" + r.name, Current: r == selected}
		v.Ranges = append(v.Ranges, link)
	}
	return httpx.Render(c, http.StatusOK, views.OverviewPage(v))
}

func (o overviewData) object() object {
	var charts object
	for _, c := range overviewCharts(o.report, time.UTC) {
		charts = append(charts, member{strings.ReplaceAll(c.ID, "-", "_"), rowObjects(c.Table)})
	}
	totals := map[stats.Series]object{}
	for series, h := range o.report.Total {
		totals[series] = object{{"count", h.Count}}
	}
	for _, percent := range percentiles {
		latency := o.report.Total[stats.Paid].Percentile(percent)
		totals[stats.Paid] = append(totals[stats.Paid], member{fmt.Sprintf("p%d_ms", percent), latency.Milliseconds()})
	}

	banner, b := o.banner(), o.backlog
	return object{
		{"status", banner.Title}, {"detail", banner.Text}, {"open", o.unfinished}, {"overdue", o.overdue},
		{"needs_attention", o.attention}, {"tasks", o.tasks()},
		{"undelivered_emails", rowObjects(o.emailSection().Table)}, {"alerts", o.raised},
		{"exceptions", o.exceptions}, {"pending_approvals", o.approvals},
		{"outbox", object{{"pending", b.Pending}, {"parked", b.Parked}, {"lag_ms", b.Lag.Milliseconds()}}},
		{"invariants", o.invariants.Report}, {"invariants_error", orNil(o.invariants.Error)},
		{"provider", o.health}, {"totals", totals}, {"charts", charts}, {"at", o.now},
	}
}

// banner summarizes the state of the shop at the top of the page.
func (o overviewData) banner() ui.Notice {
	n := ui.Notice{Text: strings.Join(o.delays(), "\n")}
	switch {
	case len(o.tasks()) > 0:
		n.Kind, n.Title = ui.NoticeDanger, "Needs attention"
	case n.Text != "":
		n.Kind, n.Title = ui.NoticeWarn, "Processing is delayed"
	default:
		n.Kind, n.Title, n.Text = ui.NoticeOK, "Nothing needs attention", "No work is stuck or late."
	}

	// Mistyped addresses are routine. If they changed the status, it would always be red.
	if count := int64(len(o.undelivered)); count > 0 {
		n.Text += "\n" + ui.CountOf(count, "email", "emails") + " could not be delivered in the last seven days."
		n.Links = append(n.Links, ui.Link{Text: "Undelivered emails", URL: "#undelivered"})
	}
	return n
}

// delays describes the problems that are being retried automatically.
func (o overviewData) delays() (delays []string) {
	if o.overdue > 0 {
		count := ui.CountOf(o.overdue, "operation is", "operations are")
		delays = append(delays, count+" overdue. Check that a worker is running.")
	}
	if o.health.Breaker == stripe.BreakerOpen {
		delays = append(delays, "Requests to Stripe are paused after repeated errors.")
	}
	if o.backlog.Lag > 30*time.Second {
		delays = append(delays, "The outbox lag is "+formatDuration(o.backlog.Lag)+".")
	}
	return delays
}

var breakerTones = map[string]ui.NoticeKind{
	stripe.BreakerOpen:     ui.NoticeDanger,
	stripe.BreakerHalfOpen: ui.NoticeWarn,
}

func (o overviewData) figures() []views.Stat {
	inState := func(state once.State, note string) views.Stat {
		s := countStat(string(state), ui.Label(string(state)), o.unfinished[state])
		s.Note, s.URL = note, "/admin/operations?state="+string(state)
		return s
	}
	return []views.Stat{
		{
			Label: "Overdue", Text: ui.Thousands(o.overdue), Note: "not claimed",
			Tone: warnIf(o.overdue > 0), URL: "/admin/operations?due=overdue&sort=due",
		},
		inState(once.Waiting, "retry scheduled"),
		inState(once.Running, "lease held"),
		inState(once.Pending, "queued"),
		{
			Label: "Outbox", Text: ui.Thousands(o.backlog.Pending), Note: formatDuration(o.backlog.Lag) + " lag",
			Tone: warnIf(o.backlog.Lag > highLag), URL: "/admin/outbox?status=pending",
		},
		{
			Label: "Circuit breaker", Text: ui.Humanize(cmp.Or(o.health.Breaker, "unknown")),
			Note: formatPercent(o.health.FailuresPerMille()) + " error rate",
			Tone: breakerTones[o.health.Breaker], URL: "#processes",
		},
	}
}

func healthFields(p payments.ProcessHealth) []field {
	breaker := badgeCell(p.Breaker)
	breaker.Tone = cmp.Or(breakerTones[p.Breaker], ui.NoticeOK)
	return []field{
		col("owner", "Worker", textCell(p.Owner)),
		col("breaker", "Circuit breaker", breaker),
		num("since", "Since", ageCell(p.Since)),
		num("calls", "Requests", numberCell(p.Calls)),
		num("failures", "Errors", numberCell(p.Failures)),
		col("last_error", "Last error", errorCell(deref(p.LastError))),
		num("seen_at", "Last seen", ageCell(p.SeenAt)),
	}
}

func (a *Admin) invariantRows(report verify.Report) (rows []views.InvariantView) {
	if len(report.Results) == 0 {
		for _, i := range verify.Invariants() {
			rows = append(rows, views.InvariantView{Title: i.Title, State: "unknown"})
		}
	}
	for _, r := range report.Results {
		v := views.InvariantView{Title: r.Title, State: "holds"}
		v.Checked = ui.Thousands(r.Checked) + " checked"
		total, items := r.Failed, r.Violations
		if !r.OK {
			v.State = "broken"
		} else if r.Pending > 0 {
			v.State, total, items = "pending", r.Pending, r.PendingItems
		}

		for _, item := range items[:min(len(items), maxViolationsShown)] {
			v.Violations = append(v.Violations,
				views.Violation{Subject: item.Subject, Detail: item.Detail, URL: a.violationURL(item.Subject)})
		}
		if more := total - int64(len(v.Violations)); more > 0 {
			v.More = "and " + ui.Thousands(more) + " more"
		}
		rows = append(rows, v)
	}
	return rows
}

// violationURL returns the page for a verify.Violation's subject, such as "order 1042" or a Stripe ID.
func (a *Admin) violationURL(subject string) string {
	lists := map[string]string{"order": "orders", "operation": "operations", "message": "outbox"}
	if subjectType, id, _ := strings.Cut(subject, " "); lists[subjectType] != "" {
		return "/admin/" + lists[subjectType] + "/" + url.PathEscape(id)
	}
	return a.stripeURL(subject)
}

func invariantsNote(s verify.Status) string {
	if s.AttemptedAt.IsZero() {
		return "No worker has checked the invariants yet."
	}
	note := "Records are compared with Stripe every " + formatDuration(s.Interval) + "."
	if s.Duration > 0 {
		note += " The last check took " + formatDuration(s.Duration) + "."
	}
	if age := s.Report.CheckedAt.Sub(s.FullCheckAt); age > 0 && !s.FullCheckAt.IsZero() {
		note += " It covered new records; results for older ones are from " + formatDuration(age) + " earlier."
	}
	if !s.Report.Drained && len(s.Report.Results) > 0 {
		note += " Work that was in progress will be checked later."
	}
	if s.Error != "" {
		note += " " + sentence("The latest attempt failed", s.Error)
	}
	return note
}

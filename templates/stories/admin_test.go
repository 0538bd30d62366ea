package stories

import (
	"strings"
	"testing"
	"time"

	"github.com/PuerkitoBio/goquery"
	"github.com/a-h/templ"
	"github.com/stretchr/testify/require"

	"shop/templates/admin"
	"shop/templates/ui"
)

func TestOperations_ShowWhatAnOperatorNeeds(t *testing.T) {
	t.Parallel()
	doc := page(t, admin.ListPage(storyOperations(admin.Shell{SignedIn: true})))
	rows := doc.Find("tbody tr")
	require.Equal(t, 6, rows.Length())
	running := rows.First()
	for _, text := range []string{"Charge order", "order 1042", "running", "worker-2@shop-7", "4 s"} {
		require.Contains(t, running.Text(), text)
	}
	lease := running.Find("time[data-countdown]")
	require.Equal(t, "2026-11-30T18:53:26Z", lease.AttrOr("data-countdown", ""))
	require.Equal(t, "2026-11-30 18:53:26.000 UTC", lease.Text(), "without scripts it is the exact time")
	require.Contains(t, rows.Eq(2).Find(".badge-ok").Text(), "succeeded")
	require.Contains(t, rows.Eq(3).Find(".badge-danger").Text(), "stuck")
	require.Equal(t, "/admin/operations?after=story", attr(t, doc, `a[rel="next"]`, "href"))
	require.Equal(t, "page", attr(t, doc, `nav.side a[aria-current]`, "aria-current"))
}

// On a phone a cell has no column above it, so each says what it is.
func TestOperations_CellsNameThemselves(t *testing.T) {
	t.Parallel()
	doc := page(t, admin.ListPage(storyOperations(admin.Shell{})))
	heads := doc.Find("thead th").Length()
	require.Equal(t, 9, heads)
	require.Equal(t, 6*(heads-1), doc.Find("tbody td[data-label]").Length())
}

func TestOperations_KeepTheFilter(t *testing.T) {
	t.Parallel()
	v := storyOperations(admin.Shell{})
	v.Fields[1].Value, v.Filtered, v.Sections = "stuck", true, []admin.Section{{Name: "operations"}}
	doc := page(t, admin.ListPage(v))
	require.Equal(t, "get", attr(t, doc, ".filter", "method"))
	require.Equal(t, "stuck", attr(t, doc, "#state option[selected]", "value"))
	require.Equal(t, "", attr(t, doc, "#kind option[selected]", "value"))
	require.Contains(t, doc.Find(".empty").Text(), "Nothing matches")
	require.Zero(t, doc.Find("details[open]").Length(), "what is not used stays folded")
	v.Fields[3].Value = "30s"
	require.Equal(t, 1, page(t, admin.ListPage(v)).Find("details.filter-more[open] #age").Length())
}

func TestOperation_TellsItsTimelineInOrder(t *testing.T) {
	t.Parallel()
	doc := page(t, admin.OperationPage(storyOperation(admin.Shell{SignedIn: true})))
	var types []string
	doc.Find(".timeline .event strong").Each(func(_ int, s *goquery.Selection) { types = append(types, s.Text()) })
	for i := range types {
		types[i] = strings.TrimSpace(types[i])
	}
	require.Equal(t, []string{"Order placed", "Message written", "Planned", "Job started", "Claimed",
		"Provider call", "Lease expired", "Taken over",
		"Provider call", "Provider call", "Webhook came in", "Fenced off", "Receipt email"}, types)
	require.Equal(t, strings.Repeat("9f2c", 16), attr(t, doc, ".copy-row [data-copy]", "data-copy"))
	require.Contains(t, doc.Find(".next").Text(), "another worker takes over with the same key")
	require.Contains(t, doc.Find(".next").Text(), "did not tell whether the effect happened")
	require.Contains(t, doc.Find(".op-side").Text(), `"amount": 28500`)
}

func TestSignIn_ExplainsEachState(t *testing.T) {
	t.Parallel()
	for state, want := range map[admin.SignInState]string{
		admin.SignInNeeded: "one-time link", admin.SignInLinkUsed: "used already",
		admin.SignInLinkExpired: "has expired",
	} {
		doc := page(t, admin.SignInPage(admin.SignInView{Shell: admin.Shell{Demo: true}, State: state}))
		require.Contains(t, doc.Find("main").Text(), want)
		require.Contains(t, doc.Find("main").Text(), "shop demo")
		require.Zero(t, doc.Find("header nav").Length(), "no way in before signing in")
	}
}

func TestFormat_SpansAndCounts(t *testing.T) {
	t.Parallel()
	for d, want := range map[time.Duration]string{
		-time.Second: "0 s", 0: "0 s", 59 * time.Second: "59 s", 61 * time.Second: "1 min", 3 * time.Hour: "3 h",
		72 * time.Hour: "3 d",
	} {
		require.Equal(t, want, ui.Duration(d))
	}
	require.Equal(t, "–", ui.Age(storyNow, time.Time{}))
	for n, want := range map[int64]string{0: "0", 999: "999", 1000: "1,000", 1234567: "1,234,567",
		-123456: "-123,456"} {
		require.Equal(t, want, ui.Thousands(n))
	}
	require.Equal(t, "Charge order", ui.Label("charge_order"))
	require.Equal(t, "", ui.Label(""))
	require.Equal(t, "not json", ui.IndentJSON("not json"))
}

// A moment is a time element wherever it stands: a script tells it in the zone of
// whoever looks, and it can do so nowhere else.
func TestAdmin_MomentsAreTimes(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]templ.Component{
		"when an order was placed": admin.DetailPage(admin.DetailView{Stats: []admin.Stat{{Label: "Placed",
			Text: "3 h ago", Moment: storyNow}}}),
		"until when somebody may change": admin.JobsPage(admin.JobsView{Reason: "the provider is away",
			Until: storyNow}),
		"what a moment was before":        admin.AuditEntryPage(admin.AuditEntryView{Changes: []admin.AuditChange{{"due at", "2026-11-30T19:53:00+01:00", ""}}}),
		"what it is after, to the second": admin.AuditEntryPage(admin.AuditEntryView{Changes: []admin.AuditChange{{"due at", "", "2026-11-30T18:53:00Z"}}}),
	} {
		told := page(t, c).Find(`main time[datetime="2026-11-30T18:53:00Z"]`)
		require.Equal(t, 1, told.Length(), name)
		require.Equal(t, "2026-11-30 18:53:00.000 UTC", told.Text(), name)
	}
	require.Contains(t, page(t, admin.AuditEntryPage(admin.AuditEntryView{Changes: []admin.AuditChange{{"note",
		"2026", "on 2026-11-30"}}})).Find(".changes").Text(), "on 2026-11-30")
}

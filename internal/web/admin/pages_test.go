package admin

import (
	"io/fs"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/audit"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/effects"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/verify"
)

func TestKinds_ListsEveryDeclaredKind(t *testing.T) {
	t.Parallel()
	declaration := regexp.MustCompile(`(?m)^(?:const |\t)(?:[A-Z]\w*)?Kind += "([a-z:/-]+)"`)
	internal := os.DirFS("../..")
	var declared []string
	require.NoError(t, fs.WalkDir(internal, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(internal, path)
		for _, match := range declaration.FindAllSubmatch(source, -1) {
			declared = append(declared, string(match[1]))
		}
		return err
	}))
	require.NotEmpty(t, declared)
	require.Subset(t, effects.KindNames(), declared) // an added effect needs no constant
}

func TestViolationURL_LinksEverySubject(t *testing.T) {
	t.Parallel()
	for subject, want := range map[string]string{
		"order 7":     "/admin/orders/7",
		"operation 7": "/admin/operations/7",
		"message 7":   "/admin/outbox/7",
		"pi_1":        "https://dashboard.stripe.com/payments/pi_1",
		"re_1":        "https://dashboard.stripe.com/refunds/re_1",
		"req_1":       "https://dashboard.stripe.com/logs/req_1",
	} {
		require.Equal(t, want, new(Admin).violationURL(subject))
	}

	testMode := &Admin{Config: Config{TestMode: true}}
	require.Equal(t, "https://dashboard.stripe.com/test/payments/pi_1", testMode.violationURL("pi_1"))

	simulated := &Admin{Config: Config{StripeURL: "http://sim.example", StripeAccount: "acct"}}
	require.Equal(t, "http://sim.example/_sim/objects/acct/pi_1", simulated.violationURL("pi_1"))
	require.Equal(t, "http://sim.example/_sim/requests?account=acct", simulated.violationURL("req_1"))
}

func TestChangedFields_FormatsAmounts(t *testing.T) {
	t.Parallel()
	for stored, want := range map[string][]string{
		`{"amount": 3600, "currency": "usd", "repaid": 0, "settlement": 7}`: {"$36.00", "usd", "$0.00", "7"},
		`{"amount": 360, "currency": "jpy"}`:                                {"¥360", "jpy"},
		`{"amount": 0, "currency": ""}`:                                     {"0"},
	} {
		var after audit.Fields
		require.NoError(t, after.UnmarshalJSON([]byte(stored)))
		var got []string
		for _, change := range changedFields(nil, after) {
			got = append(got, change.After)
		}
		require.Equal(t, want, got)
	}
}

func TestLatencyAxis_LabelsEveryGridlineExactly(t *testing.T) {
	t.Parallel()
	units := map[string]float64{"ms": 1, "s": 1e3, "min": 60e3, "h": 3600e3, "d": 86400e3}
	c := timeToPaymentChart()
	for largest := int64(0); largest < 30*86400e3; largest += 1 + largest/20 {
		top := c.axisMax(largest)
		require.GreaterOrEqual(t, top, largest)
		for line := range int64(5) {
			number, unit, _ := strings.Cut(c.format(top*line/4), " ")
			shown, err := strconv.ParseFloat(number, 64)
			require.NoError(t, err)
			require.InDelta(t, top*line/4, shown*units[unit], 0.01, "line %d for %d ms", line, largest)
		}
	}
}

func TestBanner_ReportsEachProblem(t *testing.T) {
	t.Parallel()
	failingFor := func(d time.Duration) overviewData {
		return overviewData{invariants: verify.Status{Error: "invalid API key", AttemptedAt: time.Time{}.Add(d)}}
	}
	require.Equal(t, "Nothing needs attention", failingFor(time.Minute).banner().Title)
	require.Equal(t, "Processing is delayed", overviewData{overdue: 1}.banner().Title)

	for want, o := range map[string]overviewData{
		"could not be checked for 2 h":       failingFor(2 * time.Hour),
		"2 disputes need a response":         {exceptions: payments.Exceptions{Disputes: 2}},
		"1 payment has an unexpected amount": {exceptions: payments.Exceptions{Reviews: 1}},
		"1 payment has no order":             {exceptions: payments.Exceptions{Orphans: 1}},
		"2 authorizations expire":            {exceptions: payments.Exceptions{ExpiringAuthorizations: 2}},
		"1 refund is owed":                   {exceptions: payments.Exceptions{OwedRefunds: 1}},
		"could not be published":             {backlog: outbox.Backlog{Pending: 1, Parked: 1}},
		"waiting for a relay":                {backlog: outbox.Backlog{Pending: 1, Lag: time.Hour}},
		"3 requests need approval":           {approvals: 3},
	} {
		require.Equal(t, "Needs attention", o.banner().Title, want)
		require.Contains(t, o.tasks()[0].Title, want)
	}
}

func TestBanner_UndeliveredEmailsNeedAttentionOnlyInASpike(t *testing.T) {
	t.Parallel()
	failedAt := time.Now()
	for _, c := range []struct {
		count int
		age   time.Duration
		want  string
	}{
		{1, time.Minute, "Nothing needs attention"},
		{emailFailureSpike, time.Minute, "Needs attention"},
		{emailFailureSpike, time.Hour, "Nothing needs attention"},
	} {
		failed := slices.Repeat([]once.Operation{{FinishedAt: &failedAt}}, c.count)
		banner := overviewData{now: failedAt.Add(c.age), undelivered: failed}.banner()
		require.Equal(t, c.want, banner.Title, c)
		require.Contains(t, banner.Text, "could not be delivered")
		require.Equal(t, "#undelivered", banner.Links[0].URL)
	}
}

func TestFeed_NotifiesAffectedPages(t *testing.T) {
	t.Parallel()
	pool, ctx := dbtest.New(t), t.Context()
	feed := NewFeed(pool, nil)
	charge := once.Operation{Key: "watched", SubjectType: "order", SubjectID: "1", ProviderRef: "pi_1"}
	pages := map[string]<-chan struct{}{}
	for name, stream := range map[string]string{"list": "", "charge": eventsURL(charge), "form": "?subject=nothing"} {
		u, err := url.Parse(stream)
		require.NoError(t, err)
		pages[name], _ = feed.Watch(feedSubjects(u.Query()["subject"])...)
	}
	expect := func(want, sql string, args ...any) {
		t.Helper()
		_, err := pool.Exec(ctx, sql, args...)
		require.NoError(t, err)
		require.NoError(t, feed.Poll(ctx))
		var notified []string
		for name, changed := range pages {
			if len(changed) > 0 {
				<-changed
				notified = append(notified, name)
			}
		}
		require.ElementsMatch(t, strings.Fields(want), notified)
	}
	const (
		noChange     = `SELECT`
		addEvent     = `INSERT INTO operation_events (op_key, type, fence) VALUES ($1, 'swept', 0)`
		addOperation = `
			INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint,
				state, due_at)
			VALUES (repeat(md5($2), 2), 'refund', '1', $1, $2, '1', '', 'pending', now())`
	)

	expect("list charge form", noChange) // the first poll
	expect("", noChange)
	expect("list charge", addEvent, "watched")
	expect("charge", addOperation, "order", "1")
	expect("charge", addOperation, "payment_intent", "pi_1")
	expect("", addOperation, "order", "2")
	expect("list", `INSERT INTO outbox_messages (topic, subject_type, subject_id, payload) VALUES ('t', '', '', '1')`)
	expect("list", `UPDATE outbox_messages SET attempts = 1`)
	expect("list", `UPDATE outbox_messages SET dispatched_at = now()`)
	expect("list", `
		INSERT INTO provider_health (owner, breaker, since, calls, failures, seen_at)
		VALUES ('worker/1', 'closed', now(), 0, 0, now() + interval '1 hour')`)
	expect("list", `UPDATE provider_health SET breaker = 'open'`)
	expect("list", `
		INSERT INTO audit_entries (action, actor_id, actor_name, actor_role, reason, subject_type, subject_id,
			before, after)
		VALUES ('refund', 'usr_1', 'Ada', 'operator', 'damaged', 'order', '1', '{}', '{}')`)
	expect("list charge form", `
		INSERT INTO approval_requests (id, action, op_key, subject_type, subject_id, amount, currency, reason,
			requested_by, requested_name)
		VALUES ('act_1', 'refund', '', 'order', '1', 100, 'usd', 'damaged', 'usr_1', 'Ada')`)

	// An event that commits late has a lower ID than the latest one.
	late, err := pool.Begin(ctx)
	require.NoError(t, err)
	defer late.Rollback(ctx)
	_, err = late.Exec(ctx, addEvent, "other")
	require.NoError(t, err)
	expect("list", addEvent, "other")
	require.NoError(t, late.Commit(ctx))
	expect("list", noChange)
}

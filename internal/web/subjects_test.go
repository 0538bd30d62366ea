package web_test

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/idempotency"
	"shop/internal/operations"
	"shop/internal/payments"
	"shop/internal/webhooks"
)

// Whatever an operation belongs to is a link, and the link leads to the
// operations of that thing and of nothing else.
func TestDashboard_EverySubjectLeadsToWhatBelongsToIt(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	v := s.operator()
	for subjectType, id := range map[string]string{idempotency.SubjectType: "acme prints", webhooks.EndpointSubject: "we_aaaaaaaaaaaaaaaaaaaaaaaaaa", "payment_intent": "pi_belongs"} {
		mine := s.plan(payments.EventKind, subjectType, id, id, id)
		s.plan(payments.EventKind, subjectType, id+"x", id+"x", id)
		_, doc := v.get("/admin/operations?q=" + string(mine.Key))
		link := doc.Find(`td[data-label="Subject"] a`).AttrOr("href", "")
		require.Contains(t, link, "/admin/operations?subject=", subjectType)
		_, doc = v.get(link)
		require.Equal(t, 1, doc.Find("tbody tr").Length(), link)
		require.Equal(t, subjectType+" "+id, doc.Find("#subject").AttrOr("value", ""), "the filter shows it")
		require.Equal(t, 1, doc.Find(`tbody a[href="/admin/operations/`+string(mine.Key)+`"]`).Length(), link)
		// A search within it finds nothing outside.
		require.Empty(t, v.json(strings.Replace(link, "/admin/", "/admin/api/", 1) + "&q=1042")["data"])
	}
	require.Len(t, v.json("/admin/api/operations?subject=" + url.QueryEscape("payment intent pi_belongs"))["data"], 1, "as the page writes it")
	resp, _ := v.get("/admin/operations?subject=merchant")
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
}

// "Running for more than 30 s" is about who works on it now, not about when it
// was planned; a holder that renews its lease is the same holder.
func TestDashboard_TheTimeInAStateBeginsWithIt(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	ctx := context.Background()
	v := s.operator()
	found := func() int {
		t.Helper()
		return len(v.json("/admin/api/operations?state=running&age=30s")["data"].([]any))
	}
	intent := s.plan(payments.ChargeKind, "order", "1042", 1, 1)
	_, err := s.pool.Exec(ctx, `UPDATE operations SET created_at = created_at - interval '3 days', updated_at = updated_at - interval '3 days'`)
	require.NoError(t, err)
	lease, _, err := s.ops.Claim(ctx, intent, operations.ClaimOptions{Source: operations.SourceQueue})
	require.NoError(t, err)
	require.Zero(t, found(), "planned three days ago, and claimed just now")
	_, err = s.pool.Exec(ctx, `UPDATE operations SET claimed_at = claimed_at - interval '1 minute'`)
	require.NoError(t, err)
	require.NoError(t, s.ops.Heartbeat(ctx, lease))
	require.Equal(t, 1, found(), "held for a minute, and renewed just now")
	resp, _ := v.get("/admin/operations?state=done&age=30s")
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
}

// No index holds the texts of errors. A page looks through a bounded number of
// them and says where the next one goes on, so nothing is missed and nobody waits.
func TestDashboard_ASearchInErrorsGoesOnPageByPage(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	_, err := s.pool.Exec(context.Background(), `INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, start_by, error, created_at)
		SELECT lpad(to_hex(n), 64, '0'), 'charge', '1', 'order', n::text, '1', repeat('0', 64), 'stuck', now(), CASE WHEN n IN (1, 1500, 2500) THEN 'a rare one' ELSE 'usual' END, now() + n * interval '1 ms'
		FROM generate_series(1, 2500) AS n`)
	require.NoError(t, err)
	v := s.operator()
	var found []string
	pages, after := 0, ""
	for ; pages == 0 || after != ""; pages++ {
		page := v.json("/admin/api/operations?error=RARE&after=" + after)
		for _, row := range page["data"].([]any) {
			found = append(found, row.(map[string]any)["subject"].(string))
		}
		after, _ = page["next"].(string)
	}
	require.Equal(t, []string{"order 2500", "order 1500", "order 1"}, found)
	require.Equal(t, 6, pages)
	_, body := v.read("/admin/operations.csv?error=rare")
	require.Equal(t, 4, strings.Count(string(body), "\n"), "a file holds all of them")
	_, doc := v.get("/admin/operations?error=nothing")
	require.Contains(t, doc.Find(".list-foot").Text(), "the next page looks further")
}

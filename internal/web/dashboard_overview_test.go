package web_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDashboard_TheOverviewAnswersInOneGlance(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	v := s.operator()
	_, doc := v.get("/admin")
	require.Contains(t, doc.Find(".notice").First().Text(), "Nothing is stuck")
	require.Equal(t, 8, doc.Find(".score-row").Length(), "I1 to I8")
	require.Equal(t, 8, doc.Find(".score-unknown").Length(), "before the first check")
	s.exec(`INSERT INTO orphan_payments (provider_ref, amount, currency, created_at, seen_at, note)
		VALUES ('pi_nobodys', 777, 'usd', now() - interval '8 days', now() - interval '8 days', 'it is older than what is checked')`)
	_, doc = v.get("/admin")
	require.Contains(t, doc.Find(".notice").First().Text(), "Something needs you")
	require.Equal(t, 1, doc.Find(`.notice a[href="/admin/payments/orphans"]`).Length())
	s.exec(`UPDATE orphan_payments SET finalized_at = now()`)

	order, _, stuck := s.story()
	s.exec(`INSERT INTO disputes (provider_ref, order_id, payment_id, amount, currency, reason, state, evidence_due_at, opened_at, closed_at)
		SELECT 'du_' || word || due, order_id, id, 100, 'usd', 'fraudulent', word, now() + due * interval '1 day', now() - interval '8 days', CASE word WHEN 'won' THEN now() END
		FROM payments, (VALUES ('needs_response', 1), ('needs_response', -1), ('under_review', 1), ('won', 1)) d (word, due)`)
	gone, leave := context.WithCancel(context.Background())
	leave()
	require.Error(t, s.invariants.RunOnce(gone))
	since := s.invariants.Last().FailingSince
	require.Error(t, s.invariants.RunOnce(gone))
	require.Equal(t, since, s.invariants.Last().FailingSince, "of many that fail the first says since when")
	require.NotZero(t, since)
	require.NoError(t, s.invariants.RunOnce(context.Background()), "the provider here is an empty list")
	require.Zero(t, s.invariants.Last().FailingSince)
	_, err := s.keeper.RunOnce(context.Background())
	require.NoError(t, err)
	for more := true; more; {
		more, err = s.keeper.RunOnce(context.Background())
		require.NoError(t, err)
	}
	_, doc = v.get("/admin?range=24h")
	require.Contains(t, doc.Find(".notice").First().Text(), "Something needs you")
	require.Contains(t, doc.Find(".notice").First().Text(), "1 operation waits for a person")
	require.Contains(t, doc.Find(".notice").First().Text(), "1 dispute is lost unless somebody answers it")
	require.Contains(t, doc.Find("#waiting").Text(), hostile)
	require.Zero(t, doc.Find("main script, main img").Length())
	require.Equal(t, 1, doc.Find(`#waiting a[href="/admin/operations/`+string(stuck.Key)+`"]`).Length())
	// The order is paid here, and the provider knows nothing of it.
	require.Equal(t, "broken", strings.TrimSpace(doc.Find(".score-row").First().Find(".badge").Text()))
	require.Equal(t, fmt.Sprintf("/admin/orders/%d", order.ID), doc.Find(".score-broken .offenders a").First().AttrOr("href", ""))
	require.Equal(t, 7, doc.Find("figure.chart").Length())
	require.Equal(t, 48, doc.Find("#throughput-table tbody tr").Length(), "each chart has its numbers behind it")
	require.Contains(t, doc.Find(".funnel").Text(), "1 order placed")

	// Of the refunds that came back one was made again in another way, and one is long ago.
	s.exec(`INSERT INTO refunds (public_id, provider_ref, order_id, payment_id, amount, currency, state, reason, requested_by, created_at, finalized_at, reversed_at)
		SELECT 'rfd_' || word || hours, 're_' || word || hours, order_id, id, n, 'usd', word, 'test', 'ada', now() - hours * interval '1 hour', now(),
			CASE word WHEN 'failed' THEN now() - (hours - 4) * interval '1 hour' END
		FROM payments, (VALUES ('failed', 5, 100), ('succeeded', 2, 40), ('failed', 7, 40), ('failed', 200, 100)) r (word, hours, n)`)
	all := v.json("/admin/api/overview?range=24h")
	require.Equal(t, "Something needs you", all["verdict"])
	require.Equal(t, map[string]any{"disputes": 1.0, "reviews": 0.0, "orphans": 0.0, "returned": 1.0, "holds": 0.0}, all["money_waiting"])
	require.Len(t, all["invariants"].(map[string]any)["results"], 8)
	require.InDelta(t, 1, all["charges_succeeded"], 0)
	require.Len(t, all["charts"].(map[string]any)["to_paid"], 48)
	resp, _ := s.visitor().read("/admin/api/overview")
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
}

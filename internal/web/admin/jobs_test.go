package admin_test

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/web/admin"
)

func TestThePageOfJobs(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Operator)
	viewer, _ := d.someone("vic", auth.Viewer)
	resp, _ := viewer.get("/admin/jobs")
	require.Equal(t, "/admin/jobs/", resp.Header.Get("Location"), resp.Status)
	resp, doc := viewer.get("/admin/jobs/")
	require.Equal(t, http.StatusOK, resp.StatusCode)
	require.Equal(t, 1, doc.Find("#root").Length())
	resp, doc = viewer.get("/admin/jobs/api/jobs?state=available")
	require.Equal(t, http.StatusOK, resp.StatusCode, doc.Text())
	resp, _ = d.browser().get("/admin/jobs/api/jobs")
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
	_, doc = b.get("/admin/jobs")
	require.Equal(t, 1, doc.Find("a[href='/admin/jobs/']").Length(), "an operator may come to read, too")
}

// River's page asks for no reason, so one comes first; what it changes is written
// down with what was there before, and only when it was done.
func TestJobsAreChangedWithAReason(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Operator)
	viewer, _ := d.someone("vic", auth.Viewer)
	_, err := d.pool.Exec(context.Background(), `INSERT INTO river_queue (name, updated_at) VALUES ('default', now())`)
	require.NoError(t, err)
	_, err = d.pool.Exec(context.Background(), `INSERT INTO river_job (id, kind, args, max_attempts, state, queue, scheduled_at)
		VALUES (7, 'charge_order', '{}', 3, 'scheduled', 'default', now() + interval '1 hour')`)
	require.NoError(t, err)
	said := ""
	send := func(b *browser, method, path, body string) int {
		req, err := http.NewRequest(method, d.url+"/admin/jobs/api/"+path, strings.NewReader(body))
		require.NoError(t, err)
		resp, err := b.client.Do(req)
		require.NoError(t, err)
		defer resp.Body.Close()
		raw, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		said = string(raw)
		return resp.StatusCode
	}
	entries := func() int {
		return d.count(`SELECT count(*) FROM audit_entries WHERE action LIKE 'queue%' OR action LIKE 'job%'`)
	}
	require.Equal(t, http.StatusForbidden, send(viewer, http.MethodPut, "queues/default/pause", ""), "viewers read")
	require.Equal(t, "This takes the role operator, and yours is viewer. Nothing was changed.", said, "River's page shows an answer as it is")
	require.Equal(t, http.StatusUnauthorized, send(d.browser(), http.MethodPut, "queues/default/pause", ""))
	require.Equal(t, "Sign in to the dashboard first.", said)
	resp, _ := viewer.post("/admin/jobs", url.Values{"why": {"x"}})
	require.Equal(t, http.StatusForbidden, resp.StatusCode)
	require.Equal(t, http.StatusConflict, send(b, http.MethodPost, "jobs/cancel", `{"ids":["7"]}`), "nobody has said why")
	require.Equal(t, "Nothing was changed. Say first why you change jobs, at /admin/jobs.", said)
	resp, doc := b.post("/admin/jobs", url.Values{"why": {" "}})
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	require.Equal(t, 1, doc.Find("#error-summary").Length())
	require.Zero(t, entries())
	require.Equal(t, 1, d.count(`SELECT count(*) FROM river_job WHERE state = 'scheduled'`))

	resp, _ = b.post("/admin/jobs", url.Values{"why": {"the provider is away"}})
	require.Equal(t, "/admin/jobs/", resp.Header.Get("Location"))
	require.Equal(t, http.StatusOK, send(b, http.MethodPost, "jobs/cancel", `{"ids":["7"]}`))
	require.Equal(t, 1, d.count(`SELECT count(*) FROM river_job WHERE state = 'cancelled'`))
	require.Equal(t, 1, d.count(`SELECT count(*) FROM audit_entries WHERE action = 'job.cancel' AND reason = 'the provider is away' AND actor_name = 'ada'
		AND before @> '{"jobs":[{"id":7,"state":"scheduled"}]}' AND after @> '{"jobs":[{"id":7,"state":"cancelled"}]}'`))
	require.Equal(t, http.StatusOK, send(b, http.MethodPut, "queues/default/pause", ""))
	require.Equal(t, 1, d.count(`SELECT count(*) FROM audit_entries WHERE action = 'queue.pause' AND subject_id = 'default'
		AND before ->> 'paused_at' IS NULL AND after ->> 'paused_at' IS NOT NULL`))
	for path, want := range map[string]int{"jobs/cancel": http.StatusNotFound, "jobs/retry": http.StatusNotFound} {
		require.Equal(t, want, send(b, http.MethodPost, path, `{"ids":["7","99"]}`), path)
	}
	require.Equal(t, 2, entries(), "what River refused is not written down")

	b.signIn("vic@example.com", password)
	b.signIn("ada@example.com", password)
	require.Equal(t, http.StatusConflict, send(b, http.MethodPost, "jobs/delete", `{"ids":["7"]}`), "a reason is of one session")
	resp, _ = b.post("/admin/jobs", url.Values{"why": {"again"}})
	require.Equal(t, "/admin/jobs/", resp.Header.Get("Location"))

	// The entry cannot be written: nothing is changed either.
	_, err = d.pool.Exec(context.Background(), `CREATE FUNCTION full_disk() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE EXCEPTION 'disk full'; END $$;
		CREATE TRIGGER full_disk BEFORE INSERT ON audit_entries FOR EACH ROW EXECUTE FUNCTION full_disk()`)
	require.NoError(t, err)
	require.Equal(t, http.StatusInternalServerError, send(b, http.MethodPost, "jobs/delete", `{"ids":["7"]}`))
	require.Equal(t, 1, d.count(`SELECT count(*) FROM river_job`))
}

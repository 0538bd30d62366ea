package admin_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/web/admin"
)

// The list of what is nobody's leads to giving it back, whether or not an event
// still tells of it.
func TestMoneyOfNobodyIsGivenBackFromItsList(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Operator)
	viewer, _ := d.someone("vic", auth.Viewer)
	_, err := d.pool.Exec(context.Background(), `INSERT INTO orphan_payments (provider_ref, amount, currency, created_at, note) VALUES ('pi_nobodys', 777, 'usd', now(), 'no order has it')`)
	require.NoError(t, err)
	_, doc := b.get("/admin/payments")
	page := doc.Find("a[href^='/admin/orphans/']").AttrOr("href", "")
	_, doc = viewer.get(page)
	require.Zero(t, doc.Find("form.act").Length())
	require.Contains(t, doc.Text(), "takes the role operator")

	_, doc = b.get(page)
	require.Contains(t, doc.Text(), "$7.77")
	form := hidden(doc.Find("form.act"))
	resp, doc := b.post(page, form)
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, "no reason is given")
	require.Equal(t, form.Get("action_id"), hidden(doc.Find("form.act")).Get("action_id"))
	form.Set("reason", "ticket 4711")
	form.Set("sure", "yes")
	for _, done := range []string{"done=now", "done=before"} {
		resp, _ = b.post(page, form)
		require.Equal(t, http.StatusSeeOther, resp.StatusCode)
		require.Contains(t, resp.Header.Get("Location"), done)
	}
	require.Equal(t, 1, d.count(`SELECT count(*) FROM operations WHERE kind = 'orphan-return' AND due_at < clock_timestamp()`))
	_, doc = b.get(page)
	other := hidden(doc.Find("form.act"))
	other.Set("reason", "again")
	other.Set("sure", "yes")
	resp, doc = b.post(page, other)
	require.Equal(t, http.StatusConflict, resp.StatusCode)
	require.Contains(t, doc.Text(), "giving the money of pi_nobodys back already")

	_, err = d.pool.Exec(context.Background(), `UPDATE orphan_payments SET finalized_at = now()`)
	require.NoError(t, err)
	resp, doc = b.get(page)
	require.Equal(t, http.StatusOK, resp.StatusCode)
	require.Contains(t, doc.Text(), "is not on the list")
}

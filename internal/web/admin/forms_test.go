package admin_test

import (
	"context"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/web/admin"
)

// inAState are forms that are drawn only while somebody sets up or uses a second factor.
var inAState = map[string]bool{"/admin/sign-in/code": true, "/admin/account/app/confirm": true, "/admin/account/app/remove": true}

// Whatever can be done has a button: whoever follows the links of the dashboard
// comes to a form for each address that changes something, and to no dead end.
func TestEveryChangeHasAForm(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	d := newDesk(t, admin.Config{})
	root, _ := d.someone("root", auth.Admin)
	intent, err := operations.NewIntent(operations.Spec{Kind: payments.EventKind, Identity: 1, SubjectType: "payment_intent", SubjectID: "pi_1", Params: 1})
	require.NoError(t, err)
	require.NoError(t, pgx.BeginFunc(ctx, d.pool, func(tx pgx.Tx) error {
		if err := outbox.Append(ctx, tx, "order.placed", "merchant", "store", 1); err != nil {
			return err
		}
		return d.ops.Plan(ctx, tx, operations.SourceRelay, intent)
	}))
	_, err = d.pool.Exec(ctx, `UPDATE outbox_messages SET dispatched_at = clock_timestamp()`)
	require.NoError(t, err)
	_, err = d.pool.Exec(ctx, `INSERT INTO action_requests (action_id, action, op_key, subject_type, subject_id, amount, currency, reason, requested_by, requested_name)
		VALUES ('act_aaaaaaaaaaaaaaaaaaaaaaaaaa', 'refund', $1, 'merchant', 'store', 100, 'usd', 'for two', 'usr_other', 'Other')`, intent.Key)
	require.NoError(t, err)
	_, err = d.pool.Exec(ctx, `INSERT INTO orphan_payments (provider_ref, amount, currency, created_at, note) VALUES ('pi_2', 100, 'usd', now(), 'nobody asked')`)
	require.NoError(t, err)
	resp, _ := root.post("/admin/bulk", url.Values{"bulk_id": {"blk_aaaaaaaaaaaaaaaaaaaaaaaaaa"}, "action": {"replay"}, "which": {"ticked"}, "key": {string(intent.Key)}})
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	_, _ = root.post("/admin/api-keys", url.Values{"action_id": {actions.NewID()}, "merchant": {"store"}, "reason": {"to take it back"}, "password": {password}})

	forms, seen, next := map[string]bool{"/admin/sign-in": true}, map[string]bool{}, []string{"/admin"}
	for len(next) > 0 && len(seen) < 300 {
		at := next[0]
		next = next[1:]
		if path, _, _ := strings.Cut(at, "?"); seen[at] || strings.HasSuffix(path, ".csv") || strings.HasPrefix(path, "/admin/api/") || strings.HasPrefix(path, "/admin/jobs") {
			continue
		}
		seen[at] = true
		resp, doc := root.get(at)
		require.Equal(t, http.StatusOK, resp.StatusCode, at)
		for _, form := range doc.Find(`form[method="post"]`).EachIter() {
			forms[form.AttrOr("action", "")] = true
		}
		for _, link := range doc.Find(`a[href^="/admin"]`).EachIter() {
			href, _, _ := strings.Cut(link.AttrOr("href", ""), "#")
			next = append(next, href)
		}
	}
	for _, route := range d.router.Routes() {
		if route.Method != http.MethodPost || inAState[route.Path] || strings.HasPrefix(route.Path, "/admin/jobs") {
			continue
		}
		pattern := regexp.MustCompile("^" + regexp.MustCompile(`:\w+`).ReplaceAllString(route.Path, "[^/]+") + "$")
		found := false
		for action := range forms {
			found = found || pattern.MatchString(action)
		}
		require.True(t, found, "no page has a form for %s", route.Path)
	}
}

// How an operation ended is said by whoever gives it up: nothing is chosen for them, and
// what they have chosen stays when the form comes back.
func TestTheOutcomeIsChosenByWhoeverGivesUp(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Operator)
	path := "/admin/operations/" + string(d.stuck(1, "x").Key) + "/actions/give_up"
	_, doc := b.get(path)
	require.Equal(t, 2, doc.Find("[name=outcome][required]").Length())
	require.Zero(t, doc.Find("[name=outcome][checked]").Length())
	form := hidden(doc.Find("form.act"))
	form.Set("reason", "the bank has closed")
	form.Set("sure", "yes")
	resp, doc := b.post(path, form)
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	require.Equal(t, 1, doc.Find("#error-summary a[href='#outcome']").Length())
	require.Equal(t, 1, doc.Find("#outcome").Length(), "where that leads")
	form.Set("outcome", "canceled")
	form.Set("reason", " ")
	resp, doc = b.post(path, form)
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	require.Equal(t, "canceled", doc.Find("[name=outcome][checked]").AttrOr("value", ""))
}

// A message is published again by the form on its page, once however often it is sent.
func TestAMessageIsPublishedAgainByItsForm(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	d := newDesk(t, admin.Config{})
	require.NoError(t, pgx.BeginFunc(ctx, d.pool, func(tx pgx.Tx) error {
		return outbox.Append(ctx, tx, "order.placed", "order", "1042", 1)
	}))
	operator, _ := d.someone("olga", auth.Operator)
	_, doc := operator.get("/admin/outbox/1")
	require.Zero(t, doc.Find(`.action-list a`).Length(), "it is on its way already")
	_, err := d.pool.Exec(ctx, `UPDATE outbox_messages SET dispatched_at = clock_timestamp()`)
	require.NoError(t, err)
	_, doc = operator.get("/admin/outbox/1")
	resp, doc := operator.get(doc.Find(`.action-list a`).AttrOr("href", ""))
	require.Equal(t, http.StatusOK, resp.StatusCode)
	form := doc.Find("form.act")
	values := url.Values{"action_id": {form.Find("[name=action_id]").AttrOr("value", "")}}
	at := form.AttrOr("action", "")
	resp, doc = operator.post(at, values)
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, "a reason is needed")
	require.Equal(t, values.Get("action_id"), doc.Find("[name=action_id]").AttrOr("value", ""), "a mistake is mended on the same form")
	values.Set("reason", "the warehouse lost it")
	for range 2 {
		resp, _ = operator.post(at, values)
		require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	}
	_, doc = operator.get(resp.Header.Get("Location"))
	require.Contains(t, doc.Find("main").Text(), "the warehouse lost it")
	require.Equal(t, 1, d.count(`SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL`))
	require.Equal(t, 1, d.count(`SELECT count(*) FROM audit_entries WHERE action = 'publish'`))

	viewer, _ := d.someone("vic", auth.Viewer)
	_, doc = viewer.get("/admin/outbox/1")
	require.Zero(t, doc.Find(`.action-list a`).Length())
	require.Contains(t, doc.Find(".actions").Text(), "takes the role operator")
}

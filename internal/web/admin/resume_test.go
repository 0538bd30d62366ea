package admin_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/PuerkitoBio/goquery"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/auth"
	"shop/internal/dev/demouser"
	"shop/internal/orders"
	"shop/internal/receipts"
)

// fieldsOf returns what a browser would submit for form.
func fieldsOf(form *goquery.Selection) url.Values {
	values := url.Values{}
	for _, field := range form.Find("input[name], textarea, select").EachIter() {
		name := field.AttrOr("name", "")
		switch {
		case field.Is("textarea"):
			values.Set(name, field.Text())
		case field.Is("select"):
			values.Set(name, field.Find("option[selected]").AttrOr("value", field.Find("option").AttrOr("value", "")))
		case field.Is("[checked]") || !field.Is("[type=checkbox], [type=radio]"):
			values.Set(name, field.AttrOr("value", ""))
		}
	}
	return values
}

// fillIn returns a submission of form that changes every visible field.
func fillIn(form *goquery.Selection) url.Values {
	values := fieldsOf(form)
	for _, field := range form.Find("input[name]:not([type=hidden]), textarea, select").EachIter() {
		name := field.AttrOr("name", "")
		switch {
		case field.Is("select"):
			values.Set(name, field.Find("option:not([selected])").Last().AttrOr("value", ""))
		case field.Is("[type=checkbox][checked]"):
			values.Del(name)
		case field.Is("[type=checkbox], [type=radio]"):
			values.Set(name, field.AttrOr("value", ""))
		default:
			values.Set(name, `private <"é&> `+name)
		}
	}
	return values
}

// signInAfter submits a form without a session, signs in, and returns the URL that leads to.
func (b *browser) signInAfter(action string, form url.Values) string {
	b.Exec(`UPDATE sessions SET expiry = now()`)
	page := b.post(action, form).want(401, "You were signed out")
	signIn := page.form("/admin/sign-in", "email", b.user.Email, "password", password)
	return b.post("/admin/sign-in", signIn).redirect()
}

// Report: https://github.com/BroadleafCommerce/BroadleafCommerce/issues/356
func TestResume_KeepsEveryFieldOfEveryForm(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	// check covers the forms on pages and on the pages of their actions.
	check := func(b *browser, pages ...string) {
		for i := 0; i < len(pages); i++ {
			page := b.get(pages[i]).want(200)
			if !strings.Contains(pages[i], "/actions/") {
				for _, link := range page.Find("main a[href*='/actions/']").EachIter() {
					pages = append(pages, link.AttrOr("href", ""))
				}
			}
			for _, form := range page.Find("main form[method=post]:has([name])").EachIter() {
				action, typed := form.AttrOr("action", ""), fillIn(form)
				require.True(t, form.Is("[autocomplete=off]"), "Back would fill in %s for the next user", action)
				next := b.signInAfter(action, typed)
				require.NotContains(t, next, "private")
				for name := range typed {
					seen[name] = true
				}
				typed.Del("consent") // it dates from when the page is shown, so only the operator may give it again
				require.Equal(t, typed, fieldsOf(b.get(next).want(200).Find("form[action='"+action+"']")), action)
				require.Zero(t, b.Count(`SELECT count(*) FROM sessions WHERE expiry > now() AND data LIKE '%private%'`))
			}
		}
	}

	f := newFixture(t)
	root, order := f.newUser("root", auth.Admin), f.Paid()
	f.addOrphan()
	f.addStuckCharges(1, 2, "permission_denied")
	f.addStuckCharges(3, 3, "key_expired")
	approval := root.post(refundURL(f.Paid()), newForm("amount", "15")).redirect()
	f.Exec(`UPDATE outbox_messages SET dispatched_at = now()`)
	charge, _, _ := strings.Cut(refundURL(order), "/actions/")
	check(root, "/admin", charge, f.stuckEvent(), f.failedReceipt(order), approval, "/admin/orders/"+order.SubjectID(),
		"/admin/outbox/1", "/admin/orphans/pi_orphan/actions/return_payment", "/admin/jobs",
		"/admin/products/"+order.Lines[0].SKU, fmt.Sprintf("/admin/operations/%064d", 3))

	root = newFixtureWithoutApproval(t).newUser("root", auth.Admin)
	root.post("/admin/api-keys", newForm("merchant", "acme", "password", password)).want(200)
	check(root, usersPath, "/admin/api-keys")

	for _, name := range strings.Fields(`amount as_of confirm consent merchant outcome price recipient role
		tracking_number`) {
		require.True(t, seen[name], "no form had the field %s", name)
	}
}

func (f *fixture) planReceipt(order orders.Order) once.Key {
	r, err := receipts.PaymentRequestFor(fmt.Appendf(nil, `{"order_id":%d,"public_id":%q}`, order.ID, order.PublicID))
	require.NoError(f.T, err)
	var planned []once.Enqueued
	f.InTx(func(tx pgx.Tx) (err error) {
		planned, err = f.Ops.EnqueueManyTx(f.T.Context(), tx, r)
		return err
	})
	return planned[0].Key
}

// failedReceipt returns the URL of an order's receipt, which has failed.
func (f *fixture) failedReceipt(order orders.Order) string {
	op, err := f.Ops.Claim(f.T.Context(), f.planReceipt(order), nil)
	require.NoError(f.T, err)
	require.NoError(f.T, op.Finish(f.T.Context(), nil, once.Fail(nil)))
	return "/admin/operations/" + string(op.Key)
}

func TestResume_KeepsAFormOnlyForItsAuthor(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, bob := f.newUser("ada", auth.Operator), f.newUser("bob", auth.Operator)
	path := f.stuckEvent() + "/actions/abandon"
	typed := fillIn(ada.get(path).Find("main form"))
	require.True(t, typed.Has("confirm"))

	// Bob has used the browser since Ada opened the form, so its cookies do not say who filled it in.
	for _, form := range []url.Values{typed, with(typed, "author", "")} {
		page := bob.get(bob.signInAfter(path, form)).want(200)
		require.Equal(t, 1, page.count("#confirm"))
		require.Zero(t, page.count("#confirm[checked]"))
		require.NotContains(t, page.raw, "private")
	}
}

func TestForm_IsRefusedFromAnotherUser(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, bob := f.newUser("ada", auth.Operator), f.newUser("bob", auth.Operator)
	path := f.stuckEvent() + "/actions/abandon"
	typed := fillIn(ada.get(path).Find("main form"))

	// Bob has signed in from another tab, and Ada's is still open.
	refused := bob.post(path, typed).want(409, "Another user opened this form")
	require.NotContains(t, refused.raw, "private")
	require.Zero(t, f.audited("abandon"))

	ada.post(path, typed).redirect()
	require.Equal(t, 1, f.audited("abandon"))
}

func TestResume_SurvivesAWrongPasswordAndKeepsTheTokenOnReload(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	user, path := f.newUser("ada", auth.Operator).user, f.stuckEvent()+"/actions/abandon"
	b, form := f.browser(), newForm("author", user.ID)

	signIn := b.post(path, form).form("/admin/sign-in", "email", user.Email, "password", "typo")
	rejected := b.post("/admin/sign-in", signIn).want(401)
	signIn = rejected.form("/admin/sign-in", "email", user.Email, "password", password)
	next := b.post("/admin/sign-in", signIn).redirect()
	require.Equal(t, form.Get("reason"), b.get(next).Find("#reason").Text())
	require.Equal(t, form.Get("action_id"), b.get(next).value("[name=action_id]"))
}

func TestResume_WorksWithALinkThatAFormIsRedirectedTo(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	b, path := f.browser(), f.stuckEvent()+"/actions/abandon"
	user, err := demouser.Add(t.Context(), f.Pool, "demo@example.com", "Demo", auth.Admin)
	require.NoError(t, err)
	require.NoError(t, demouser.AddLink(t.Context(), f.Pool, "token", user, time.Minute))

	form := newForm("author", user)
	signIn := b.post(path, form).form("/admin/sign-in")
	link := "/admin/sign-in?" + url.Values{"token": {"token"}, "next": signIn["next"]}.Encode()
	require.Equal(t, form.Get("reason"), b.get(b.post(link, signIn).redirect()).Find("#reason").Text())
}

func TestResume_CarriesNoSecrets(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	const secret = "hunter2"
	for path, form := range map[string]url.Values{
		usersPath:                     newForm("password", secret),
		passwordPath:                  newForm("current", secret, "next", secret),
		"/admin/account/totp/confirm": newForm("code", secret),
	} {
		require.NotContains(t, f.browser().post(path, form).want(401).raw, secret, path)
	}
}

func TestResume_IgnoresFieldsInALink(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	user, path := f.newUser("ada", auth.Operator).user, f.stuckEvent()+"/actions/abandon"
	link := path + "?confirm=yes&consent=yes&outcome=canceled&reason=crafted"

	b, query := f.browser(), url.Values{"next": {link}, "interrupted": {link}}.Encode()
	signIn := b.get("/admin/sign-in?"+query).form("/admin/sign-in", "email", user.Email, "password", password)
	page := b.get(b.post("/admin/sign-in?"+query, signIn).redirect()).want(200)
	require.Equal(t, 1, page.count("#confirm"))
	require.Zero(t, page.count("[checked]"))
	require.Empty(t, page.Find("#reason").Text())
}

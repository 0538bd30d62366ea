//go:build slow

package e2e

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// signIn makes the shopper an operator.
func (s *shopper) signIn(d *demo) {
	s.t.Helper()
	a := s.get(d.newSignInLink(s.t))
	require.Equal(s.t, http.StatusSeeOther, a.Status, a.Body)
	require.Equal(s.t, "/admin", a.Header.Get("Location"))
}

func TestAdmin_ShowsNothingToStrangers(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	o := d.place(t, "admin-stranger", newEmail("joan"), "enamel-mug", 1, "pm_card_visa")
	d.completed(t, o)
	key := d.operations(t, o, "charge")[0].Key
	s := newShopper(t, d.ShopURL)
	for _, path := range []string{"/admin", "/admin/operations", "/admin/operations/" + key, "/admin/operations?kind=charge"} {
		a := s.get(path)
		require.Equal(t, http.StatusUnauthorized, a.Status, path)
		require.Contains(t, a.text("main"), "one-time dashboard link", path)
		a.Page.Find("input[name=next]").Remove() // the address that they asked for themselves
		rest, err := a.Page.Html()
		require.NoError(t, err)
		require.NotContains(t, rest, key[:12], path)
		require.NotContains(t, a.Body, fmt.Sprintf("order %d", o.ID), path)
		require.Zero(t, a.Page.Find("table, .timeline").Length(), path)
	}
	forged := s.request(http.MethodGet, "/admin/operations", nil)
	forged.AddCookie(&http.Cookie{Name: "admin", Value: rand.Text()})
	require.Equal(t, http.StatusUnauthorized, s.do(forged).Status)
	require.Equal(t, http.StatusUnauthorized, s.post("/admin/sign-out", nil).Status)

	a := s.get("/admin/sign-in?token=" + rand.Text())
	require.Equal(t, http.StatusUnauthorized, a.Status)
	require.Contains(t, a.text("main"), "expired")
}

func TestAdmin_TheLinkSignsInOnceAndTheDashboardTellsTheStory(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	o := d.place(t, "admin-story", newEmail("ruth"), "enamel-mug", 2, "pm_card_visa")
	d.completed(t, o)
	charge, receipt := d.operations(t, o, "charge")[0], d.operations(t, o, "receipt-email")[0]

	b := newTab(t)
	b.open(d.AdminLoginURL)
	b.arrive("/admin")
	require.NotContains(t, b.eval("location.href"), "token=", "the token is not left in the address")

	// The link is spent: another browser is refused, this one stays in.
	stranger := newTab(t)
	stranger.expect("status of 401")
	stranger.open(d.AdminLoginURL)
	require.Contains(t, stranger.eval(`document.querySelector("main").innerText`), "Link already used")
	require.Equal(t, "0", stranger.eval(`document.querySelectorAll("table").length`))
	b.open(d.AdminLoginURL)
	b.arrive("/admin")

	for _, op := range []operation{charge, receipt} {
		b.open(d.AdminURL + "/operations")
		b.do(chromedp.SetValue(chromedp.CSS("#kind"), op.Kind))
		b.click("form.filter button")
		b.until(fmt.Sprintf(`new URLSearchParams(location.search).get("kind") === %q && document.readyState === "complete"`, op.Kind))
		row := fmt.Sprintf(`[...document.querySelectorAll("tbody tr")].find(r => r.querySelector('a[href="/admin/operations/%s"]'))`, op.Key)
		for b.eval("Boolean("+row+")") != "true" {
			// Other tests have pushed it off the page.
			last := b.eval("location.href")
			b.click("a[rel=next]")
			b.until(fmt.Sprintf(`location.href !== %q && document.readyState === "complete"`, last))
		}
		text := b.eval(row + ".innerText")
		require.Contains(t, text, fmt.Sprintf("order %d", o.ID))
		require.Contains(t, text, "done")
		require.Contains(t, text, "succeeded")
		require.Equal(t, fmt.Sprint(op.Fence), b.eval(row+`.querySelector('[data-label="Fence"]').textContent.trim()`))

		b.click(`a[href="/admin/operations/` + op.Key + `"]`)
		b.arrive("/admin/operations/" + op.Key)
		require.Equal(t, op.Key, b.eval(`document.querySelector("#operation-key").textContent`))
		timeline := b.eval(`[...document.querySelectorAll(".timeline li")].map(e => e.innerText.toLowerCase()).join("\n")`)
		for _, event := range []string{"planned", "claimed", "provider call", "completed"} {
			require.Contains(t, timeline, event, "the timeline of %s", op.Kind)
		}
		require.Contains(t, b.eval(`document.querySelector("main").innerText`), op.Ref)
	}
	b.click(`a[href="/orders/` + o.PublicID + `"]`)
	b.arrive("/orders/" + o.PublicID)
}

func TestAdmin_SigningOutEndsTheSession(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	s := newShopper(t, d.ShopURL)
	s.signIn(d)
	require.Equal(t, http.StatusOK, s.get("/admin/operations").Status)
	at, err := url.Parse(d.AdminURL + "/")
	require.NoError(t, err)
	old := s.http.Jar.Cookies(at)
	require.Equal(t, http.StatusSeeOther, s.post("/admin/sign-out", nil).Status)
	require.Equal(t, http.StatusUnauthorized, s.get("/admin/operations").Status)
	replay := s.request(http.MethodGet, "/admin/operations", nil)
	for _, c := range old {
		replay.AddCookie(c)
	}
	require.Equal(t, http.StatusUnauthorized, s.do(replay).Status, "a copy of the cookie is worth nothing")
}

func TestAdmin_PagesStayTrueAndObeyTheKeyboard(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := newTab(t)
	b.open(d.ShopURL + d.newSignInLink(t))
	b.arrive("/admin")
	b.open(d.AdminURL + "/operations?kind=charge")
	b.eval(`window.kept = "the page was not loaded again"`)
	o := d.place(t, "admin-live", newEmail("live"), "enamel-mug", 1, "pm_card_visa")
	d.completed(t, o)
	key := d.operations(t, o, "charge")[0].Key
	b.until(fmt.Sprintf(`[...document.querySelectorAll("tbody tr")].some(r => r.innerText.includes("order %d") && r.innerText.includes("succeeded"))`, o.ID))
	require.Equal(t, "the page was not loaded again", b.eval("window.kept"))

	press := func(key string) {
		b.eval(fmt.Sprintf(`document.body.dispatchEvent(new KeyboardEvent("keydown", { key: %q, bubbles: true }))`, key))
	}
	press("/")
	b.until(`document.activeElement.id === "bar-search"`)
	b.eval("document.activeElement.blur()")
	b.open(d.AdminURL + "/operations?state=done&sort=oldest") // whose rows stay where they are
	press("j")
	b.until(`document.activeElement.closest("tbody tr") === document.querySelector("tbody tr")`)
	press("?")
	b.until(`document.querySelector("dialog[open] h2").textContent === "Keys"`)
	b.eval(`document.querySelector("dialog[open]").close()`)
	b.eval(`document.dispatchEvent(new KeyboardEvent("keydown", { key: "k", ctrlKey: true, bubbles: true }))`)
	b.until(`document.activeElement.id === "palette"`)
	b.typeIn("#palette", key[:12])
	b.until(`document.querySelector(".palette-list a:last-of-type") !== null`)
	b.eval(`[...document.querySelectorAll(".palette-list a")].at(-1).click()`)
	b.until(fmt.Sprintf(`location.search === "?q=%s" && document.readyState === "complete"`, key[:12]))
	b.until(`document.querySelectorAll("tbody tr").length === 1`)
}

//go:build slow

package assets_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"shop/internal/web/assets"
	"shop/templates/admin"
	"shop/templates/ui"
)

// dashboardServer serves dashboard pages. It records POSTs and blocks them until release is closed.
type dashboardServer struct {
	*httptest.Server
	state              atomic.Value // state of the displayed object
	signedOut          atomic.Bool
	fault              atomic.Value // "down", "hang" or empty
	userRequests       atomic.Int32
	backgroundRequests atomic.Int32
	openStreams        atomic.Int32
	changed            chan struct{}
	posts              chan url.Values
	release            chan struct{}
}

func startDashboard(t *testing.T) *dashboardServer {
	d := &dashboardServer{changed: make(chan struct{}), posts: make(chan url.Values, 10), release: make(chan struct{})}
	d.state.Store("pending")
	mux := http.NewServeMux()
	mux.Handle("GET /assets/", assets.Handler())
	mux.HandleFunc("GET /admin/approvals/act_1", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Background") == "" {
			d.userRequests.Add(1)
		} else {
			d.backgroundRequests.Add(1)
		}
		if d.signedOut.Load() {
			http.Error(w, "sign in", http.StatusUnauthorized)
			return
		}
		switch d.fault.Load() {
		case "down":
			http.Error(w, "unavailable", http.StatusServiceUnavailable)
			return
		case "hang":
			<-r.Context().Done()
			return
		}
		v := admin.ApprovalView{Shell: admin.Shell{SignedIn: true, EventsURL: "/events"},
			Row: admin.Approval{URL: r.URL.Path, State: d.state.Load().(string), Action: "Refund", DecidedBy: "Bob"}}
		// Simulate a validation error.
		if r.URL.Query().Has("invalid") && r.Header.Get("X-Background") == "" {
			v.ReasonInput, v.Errors = "x", []ui.FieldError{{Field: "reason", Message: "Too short."}}
		}
		writePage(w, func(b *bytes.Buffer) error { return admin.ApprovalPage(v).Render(r.Context(), b) })
	})
	mux.HandleFunc("GET /admin/orders/1", func(w http.ResponseWriter, r *http.Request) {
		event := func(second int64, title string) admin.TimelineEntry {
			return admin.TimelineEntry{At: time.Unix(second, 0), Type: "waiting", Title: title, Error: title}
		}
		events := []admin.TimelineEntry{event(2, "retried")}
		if d.state.Load() == "paid" {
			events = []admin.TimelineEntry{event(1, "earlier"), events[0], event(3, "retried")}
		}
		writePage(w, func(b *bytes.Buffer) error {
			return admin.OrderPage(admin.OrderView{Shell: admin.Shell{SignedIn: true, EventsURL: "/events"},
				Title: "Order 1", ID: "ord_1", Timeline: events,
				Badges: []admin.Cell{{Text: d.state.Load().(string), Badge: true}}}).Render(r.Context(), b)
		})
	})
	mux.HandleFunc("GET /admin/users", func(w http.ResponseWriter, r *http.Request) {
		state := d.state.Load().(string)
		writePage(w, func(b *bytes.Buffer) error {
			return admin.UsersPage(admin.UsersView{Shell: admin.Shell{SignedIn: true, EventsURL: "/events",
				PendingApprovals: state}, CanEdit: true,
				Rows: []admin.UserRow{{ID: "usr_1", Name: "Ada when " + state, Role: "viewer",
					Active: true}}}).Render(r.Context(), b)
		})
	})
	mux.HandleFunc("GET /admin/account", func(w http.ResponseWriter, r *http.Request) {
		writePage(w, func(b *bytes.Buffer) error {
			return admin.AccountPage(admin.AccountView{Shell: admin.Shell{SignedIn: true}}).Render(r.Context(), b)
		})
	})
	mux.HandleFunc("GET /events", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		w.(http.Flusher).Flush()
		d.openStreams.Add(1)
		defer d.openStreams.Add(-1)
		for {
			select {
			case <-r.Context().Done():
				return
			case <-d.changed:
				fmt.Fprint(w, "event: changed\ndata:\n\n")
				w.(http.Flusher).Flush()
			}
		}
	})
	mux.HandleFunc("POST /", func(w http.ResponseWriter, r *http.Request) {
		_ = r.ParseForm()
		d.posts <- r.PostForm
		<-d.release
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprint(w, `<!doctype html><title>done</title><p id="done">done</p>`)
	})
	d.Server = httptest.NewServer(mux)
	t.Cleanup(d.CloseClientConnections)
	return d
}

func TestDashboard_ShowsSessionExpiry(t *testing.T) {
	t.Parallel()
	d := startDashboard(t)
	ctx := open(t, d.URL+"/admin/approvals/act_1")
	fill(t, ctx, "#reason", "half a sentence")
	d.signedOut.Store(true)
	d.change(t, "pending")
	waitFor(t, ctx, `document.querySelector("main .notice")?.textContent.includes("You are signed out")`)
	require.Equal(t, d.URL+"/admin/approvals/act_1", eval(t, ctx, `document.querySelector("main a.button-main").href`))
	require.Equal(t, "half a sentence", eval(t, ctx, `document.querySelector("#reason").value`))
	require.EqualValues(t, 1, d.userRequests.Load(), "refreshes must send X-Background")
}

// change sets the state and notifies the open page.
func (d *dashboardServer) change(t *testing.T, state string) {
	t.Helper()
	d.state.Store(state)
	select {
	case d.changed <- struct{}{}:
	case <-time.After(time.Minute):
		t.Fatal("timed out waiting for an event stream")
	}
}

func TestDashboard_UpdatesHeader(t *testing.T) {
	t.Parallel()
	d := startDashboard(t)
	d.state.Store("placed")
	ctx := open(t, d.URL+"/admin/orders/1")
	d.change(t, "paid")
	waitFor(t, ctx, `document.querySelector(".admin-head .badge").textContent.includes("paid")`)
	require.Equal(t, "false", eval(t, ctx, `document.querySelector(".admin-head button[data-copy]").hidden`),
		"the copy button must stay visible")
}

func TestDashboard_UpdatesKeepEventDetailsOpen(t *testing.T) {
	t.Parallel()
	d := startDashboard(t)
	ctx := open(t, d.URL+"/admin/orders/1")
	const details = `[...document.querySelectorAll(".event-detail")]`
	eval(t, ctx, details+`.forEach((d) => (d.open = true)), `+details+`[0].firstElementChild.focus(), ""`)
	d.change(t, "paid")
	waitFor(t, ctx, details+`.length === 5`) // two key events, and then all three events
	require.Equal(t, "false,true,false,true,false", eval(t, ctx, details+`.map((d) => d.open).join()`))
	require.Equal(t, "1", eval(t, ctx, details+`.indexOf(document.activeElement.parentElement)`))
}

func TestDashboard_ShowsStaleNotice(t *testing.T) {
	t.Parallel()
	d := startDashboard(t)
	ctx := open(t, d.URL+"/admin/approvals/act_1")
	const notice, title = `document.querySelector("main > .notice")`,
		`document.querySelector("[data-live=decision] .notice-title").textContent`
	const showsTime = notice + `?.textContent.match(/\d\d:\d\d:\d\d UTC/)`
	eval(t, ctx, `document.querySelector("main").dataset.staleAfter = 0`)
	for _, tc := range []struct {
		fault, state, title string
	}{{"down", "approved", "Approved by Bob"}, {"selected", "rejected", "Rejected by Bob"}} {
		if d.fault.Store(tc.fault); tc.fault == "selected" {
			eval(t, ctx, `getSelection().selectAllChildren(document.querySelector("h1"))`)
		}
		d.change(t, tc.state)
		waitFor(t, ctx, showsTime)
		require.NotEqual(t, tc.title, eval(t, ctx, title), tc.fault)
		d.fault.Store("")
		eval(t, ctx, `getSelection().removeAllRanges()`)
		waitFor(t, ctx, fmt.Sprintf(`!%s && %s === %q`, notice, title, tc.title))
	}
	d.fault.Store("hang")
	eval(t, ctx, `AbortSignal.timeout = ((limit) => () => limit.call(AbortSignal, 100))(AbortSignal.timeout)`)
	d.change(t, "approved")
	waitFor(t, ctx, showsTime)
}

func TestDashboard_UpdatesFormsWithoutInput(t *testing.T) {
	t.Parallel()
	const buttons = `[...document.querySelectorAll("main form button")].map((b) => b.value).join()`
	for page, want := range map[string]string{"": "", "?invalid": "approve,reject"} {
		d := startDashboard(t)
		ctx := open(t, d.URL+"/admin/approvals/act_1"+page)
		require.Equal(t, "approve,reject", eval(t, ctx, buttons))
		d.change(t, "approved")
		waitFor(t, ctx, `document.querySelector("[data-live=decision]").textContent.includes("Approved by Bob")`)
		require.Equal(t, want, eval(t, ctx, buttons), page)
	}
}

func TestDashboard_UpdatesPreserveFocusAndInput(t *testing.T) {
	t.Parallel()
	d := startDashboard(t)
	ctx := open(t, d.URL+"/admin/users")
	const name, open, role = `document.querySelector("tbody th").textContent.trim()`,
		`document.querySelector("details.change").open`, `document.querySelector("#role-usr_1")`
	eval(t, ctx, `document.querySelector("details.change summary").click()`)
	eval(t, ctx, `document.querySelector("details.change summary").focus(), ""`)
	d.change(t, "1")
	waitFor(t, ctx, name+` === "Ada when 1" && `+open+` && document.activeElement.matches("summary")`)
	eval(t, ctx, role+`.value = "admin"`)
	d.change(t, "2")
	waitFor(t, ctx, `document.querySelector("[data-live=waiting]").textContent.includes("2")`)
	require.Equal(t, "Ada when 1, admin", eval(t, ctx, name+` + ", " + `+role+`.value`))
}

// The form has several actions. Implicit submission would change the role of a user who was meant to be disabled.
func TestDashboard_EnterDoesNotSubmitUserForm(t *testing.T) {
	t.Parallel()
	d := startDashboard(t)
	ctx := open(t, d.URL+"/admin/users")
	eval(t, ctx, `document.querySelector("details.change").open = true`)
	eval(t, ctx, `document.querySelector("#reason-usr_1").focus()`)
	require.NoError(t, chromedp.Do(ctx, chromedp.KeyEvent("laptop stolen\n")))
	eval(t, ctx, `document.querySelector("button[value=disable]").click()`)
	select {
	case form := <-d.posts:
		require.Equal(t, "disable", form.Get("command"))
		require.Equal(t, "laptop stolen", strings.TrimSpace(form.Get("reason")))
	case <-time.After(time.Minute):
		t.Fatal("timed out waiting for a form submission")
	}
	close(d.release)
}

func TestDashboard_DisablesSingleKeyShortcuts(t *testing.T) {
	t.Parallel()
	d := startDashboard(t)
	ctx := open(t, d.URL+"/admin/account")
	const toggle, dialog = `document.querySelector("#single-keys")`, `document.querySelector("dialog[open]")`
	press := func(key string, options ...chromedp.KeyOption) {
		t.Helper()
		require.NoError(t, chromedp.Do(ctx, chromedp.KeyEvent(key, options...)))
	}
	press("?")
	waitFor(t, ctx, dialog)
	eval(t, ctx, dialog+".close()")
	require.Equal(t, "true false", eval(t, ctx, toggle+`.checked + " " + `+toggle+`.closest("section").hidden`))
	eval(t, ctx, toggle+".click()")
	require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(d.URL+"/admin/users")))
	press("?")
	press("k", chromedp.KeyModifiers(chromedp.ModifierCtrl))
	waitFor(t, ctx, dialog)
	require.Equal(t, "Go to", eval(t, ctx, dialog+`.getAttribute("aria-label")`), "only Ctrl+K should work")
	require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(d.URL+"/admin/account")))
	require.Equal(t, "false", eval(t, ctx, toggle+".checked"))
}

func TestDashboard_DoubleClickSubmitsOnce(t *testing.T) {
	t.Parallel()
	d := startDashboard(t)
	ctx := open(t, d.URL+"/admin/approvals/act_1")
	const approve = `document.querySelector("button[value=approve]")`
	eval(t, ctx, approve+".click()") // failed validation must not lock the form
	fill(t, ctx, "#reason", "all that expired")
	// Evaluation can hang during navigation, so record the button's state for the next page.
	eval(t, ctx, `new MutationObserver(() => sessionStorage.setItem("locked", `+approve+`.disabled))
		.observe(`+approve+`, { attributes: true }), ""`)
	eval(t, ctx, approve+".click(), "+approve+".click(), "+approve+".form.requestSubmit()")
	select {
	case form := <-d.posts:
		require.Equal(t, url.Values{"author": {""}, "decision": {"approve"}, "reason": {"all that expired"}}, form,
			"the form must include the clicked button")
	case <-time.After(time.Minute):
		t.Fatal("timed out waiting for a form submission")
	}
	close(d.release)
	waitFor(t, ctx, `document.querySelector("#done")`)
	require.Empty(t, d.posts, "duplicate submission")
	waitFor(t, ctx, `sessionStorage.getItem("locked") === "true"`)
}

func TestDashboard_HiddenTabDisconnects(t *testing.T) {
	t.Parallel()
	d := startDashboard(t)
	ctx := open(t, d.URL+"/admin/approvals/act_1")
	streams := func(n int32) {
		t.Helper()
		require.Eventually(t, func() bool { return d.openStreams.Load() == n }, time.Minute, 10*time.Millisecond)
	}
	setHidden := func(hidden bool) {
		eval(t, ctx,
			fmt.Sprintf(`Object.defineProperty(document, "hidden", { value: %t, configurable: true }),
				document.dispatchEvent(new Event("visibilitychange"))`, hidden))
	}
	streams(1)
	setHidden(true)
	streams(0)
	before := d.backgroundRequests.Load()
	setHidden(false)
	streams(1)
	require.Eventually(t, func() bool { return d.backgroundRequests.Load() > before }, time.Minute, 10*time.Millisecond,
		"the tab must refresh when it becomes visible")
}

func TestDashboard_UpdatesAges(t *testing.T) {
	t.Parallel()
	ctx := open(t, startDashboard(t).URL+"/admin/approvals/act_1")
	for id, age := range map[string][3]string{
		"a": {"59", "59 s", "1 min"}, "b": {"3599", "59 min", "1 h"}, "c": {"172799", "47 h", "2 d"},
	} {
		eval(t, ctx,
			fmt.Sprintf(`document.querySelector("main").insertAdjacentHTML("beforeend",
				'<time id="%s" data-age="%s">%s</time>')`, id, age[0], age[1]))
		waitFor(t, ctx, fmt.Sprintf(`document.querySelector("#%s").textContent === %q`, id, age[2]))
	}
}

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

// desk is one live page of the dashboard, with a form.
type desk struct {
	*httptest.Server
	state     atomic.Value // of the bulk on it
	signedOut atomic.Bool
	trouble   atomic.Value // with which the page meets when it asks: "down", "silent" or none
	unmarked  atomic.Int32 // looks at the page that a person has made
	marked    atomic.Int32 // and those that the page has made
	listening atomic.Int32 // streams that are open
	changed   chan struct{}
	posts     chan url.Values
	release   chan struct{}
}

func startDesk(t *testing.T) *desk {
	d := &desk{changed: make(chan struct{}), posts: make(chan url.Values, 10), release: make(chan struct{})}
	d.state.Store("planned")
	mux := http.NewServeMux()
	mux.Handle("GET /assets/", assets.Handler())
	mux.HandleFunc("GET /admin/bulk/blk_1", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Background") == "" {
			d.unmarked.Add(1)
		} else {
			d.marked.Add(1)
		}
		if d.signedOut.Load() {
			http.Error(w, "sign in", http.StatusUnauthorized)
			return
		}
		switch d.trouble.Load() {
		case "down":
			http.Error(w, "away", http.StatusServiceUnavailable)
			return
		case "silent":
			<-r.Context().Done()
			return
		}
		v := admin.BulkView{Shell: admin.Shell{SignedIn: true, EventsURL: "/events"},
			ID: "blk_1", State: d.state.Load().(string), Action: "Replay", Items: 1, Open: 1, MayAct: true}
		if r.URL.Query().Has("mistake") && r.Header.Get("X-Background") == "" { // as after a form that was refused
			v.Why, v.Errors = "x", []ui.FieldError{{Field: "why", Message: "Say more."}}
		}
		writePage(w, func(b *bytes.Buffer) error { return admin.BulkPage(v).Render(r.Context(), b) })
	})
	mux.HandleFunc("GET /admin/act-on-many", func(w http.ResponseWriter, r *http.Request) {
		writePage(w, func(b *bytes.Buffer) error {
			return admin.BulkNewPage(admin.BulkNewView{Shell: admin.Shell{SignedIn: true},
				Rows: []admin.OperationRow{{Key: "a"}, {Key: "b"}}, Elsewhere: []admin.OperationRow{{Key: "c"}},
				Ticked: []string{"a", "c"}}).Render(r.Context(), b)
		})
	})
	mux.HandleFunc("GET /admin/orders/1", func(w http.ResponseWriter, r *http.Request) {
		writePage(w, func(b *bytes.Buffer) error {
			return admin.DetailPage(admin.DetailView{Shell: admin.Shell{SignedIn: true, EventsURL: "/events"},
				Title: "Order 1", ID: "ord_1",
				Badge: admin.Cell{Text: d.state.Load().(string), Badge: true}}).Render(r.Context(), b)
		})
	})
	mux.HandleFunc("GET /admin/people", func(w http.ResponseWriter, r *http.Request) {
		state := d.state.Load().(string)
		writePage(w, func(b *bytes.Buffer) error {
			return admin.UsersPage(admin.UsersView{Shell: admin.Shell{SignedIn: true, EventsURL: "/events",
				Waiting: state}, MayChange: true,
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
		d.listening.Add(1)
		defer d.listening.Add(-1)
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

// An open page asks by itself, and says so. When nobody is signed in any more it
// says that, keeps what is on it and leads to the sign-in.
func TestDashboard_APageSaysThatItsSessionHasEnded(t *testing.T) {
	t.Parallel()
	d := startDesk(t)
	ctx := open(t, d.URL+"/admin/bulk/blk_1")
	typeIn(t, ctx, "#why", "half a sentence")
	d.signedOut.Store(true)
	select {
	case d.changed <- struct{}{}:
	case <-time.After(time.Minute):
		t.Fatal("the page does not listen")
	}
	until(t, ctx, `document.querySelector("main .notice")?.textContent.includes("You are signed out")`)
	require.Equal(t, d.URL+"/admin/bulk/blk_1", text(t, ctx, `document.querySelector("main a.button-main").href`),
		"which asks to sign in and leads back")
	require.Equal(t, "half a sentence", text(t, ctx, `document.querySelector("#why").value`))
	require.EqualValues(t, 1, d.unmarked.Load(), "only the first look was a person's")
}

// change is what happens to the bulk while its page is open.
func (d *desk) change(t *testing.T, state string) {
	t.Helper()
	d.state.Store(state)
	select {
	case d.changed <- struct{}{}:
	case <-time.After(time.Minute):
		t.Fatal("the page does not listen")
	}
}

// What heads a page is as true as what stands below it.
func TestDashboard_TheHeadFollowsWhatHappens(t *testing.T) {
	t.Parallel()
	d := startDesk(t)
	d.state.Store("placed")
	ctx := open(t, d.URL+"/admin/orders/1")
	d.change(t, "paid")
	until(t, ctx, `document.querySelector(".admin-head .badge").textContent.includes("paid")`)
	require.Equal(t, "false", text(t, ctx, `document.querySelector(".admin-head button[data-copy]").hidden`),
		"its id can still be copied")
}

// A page that cannot follow what happens says since when, until it can again.
func TestDashboard_APageSaysThatItIsBehind(t *testing.T) {
	t.Parallel()
	d := startDesk(t)
	ctx := open(t, d.URL+"/admin/bulk/blk_1")
	const notice, title = `document.querySelector("main > .notice")`,
		`document.querySelector("#plan-heading").textContent`
	const says = notice + `?.textContent.match(/stood at \d\d:\d\d:\d\d UTC/)`
	text(t, ctx, `document.querySelector("main").dataset.patience = 0`)
	for _, one := range []struct {
		trouble, state, title string
	}{{"down", "running", "Under way"}, {"selected", "done", "Done"}} {
		if d.trouble.Store(one.trouble); one.trouble == "selected" {
			text(t, ctx, `getSelection().selectAllChildren(document.querySelector("h1"))`)
		}
		d.change(t, one.state)
		until(t, ctx, says)
		require.NotEqual(t, one.title, text(t, ctx, title), one.trouble)
		d.trouble.Store("")
		text(t, ctx, `getSelection().removeAllRanges()`)
		until(t, ctx, fmt.Sprintf(`!%s && %s === %q`, notice, title, one.title))
	}
	d.trouble.Store("silent")
	text(t, ctx, `AbortSignal.timeout = ((limit) => () => limit.call(AbortSignal, 100))(AbortSignal.timeout)`)
	d.change(t, "running")
	until(t, ctx, says)
}

// A button that is no longer true goes, but nobody takes away what somebody has
// written, nor what came back to be put right.
func TestDashboard_AFormOffersWhatCanStillBeDone(t *testing.T) {
	t.Parallel()
	const buttons, title = `[...document.querySelectorAll("main form button")].map((b) => b.value).join()`,
		`document.querySelector("#plan-heading").textContent`
	for page, then := range map[string][2]string{"": {"stop", ""}, "?mistake": {"approve,reject", "approve,reject"}} {
		d := startDesk(t)
		d.state.Store("asked")
		ctx := open(t, d.URL+"/admin/bulk/blk_1"+page)
		require.Equal(t, "approve,reject", text(t, ctx, buttons))
		for i, state := range []string{"running", "done"} {
			d.change(t, state)
			until(t, ctx, title+fmt.Sprintf(` === %q`, []string{"Under way", "Done"}[i]))
			require.Equal(t, then[i], text(t, ctx, buttons), page)
		}
	}
}

// The forms of a table stay open where they are, and a choice is something written.
func TestDashboard_ATableOfFormsFollowsWhatHappens(t *testing.T) {
	t.Parallel()
	d := startDesk(t)
	ctx := open(t, d.URL+"/admin/people")
	const name, open, role = `document.querySelector("tbody th").textContent.trim()`,
		`document.querySelector("details.change").open`, `document.querySelector("#role-usr_1")`
	text(t, ctx, `document.querySelector("details.change summary").click(), document.querySelector("details.change summary").focus(), ""`)
	d.change(t, "1")
	until(t, ctx, name+` === "Ada when 1" && `+open+` && document.activeElement.matches("summary")`)
	text(t, ctx, role+`.value = "admin"`)
	d.change(t, "2")
	until(t, ctx, `document.querySelector("[data-live=waiting]").textContent.includes("2")`)
	require.Equal(t, "Ada when 1, admin", text(t, ctx, name+` + ", " + `+role+`.value`))
}

// Of the changes of a person none is done by Enter: whoever writes why they disable an
// account would give it a role.
func TestDashboard_EnterChangesNobody(t *testing.T) {
	t.Parallel()
	d := startDesk(t)
	ctx := open(t, d.URL+"/admin/people")
	text(t, ctx, `document.querySelector("details.change").open = true, document.querySelector("#reason-usr_1").focus()`)
	require.NoError(t, chromedp.Do(ctx, chromedp.KeyEvent("laptop stolen\n")))
	text(t, ctx, `document.querySelector("button[value=disable]").click()`)
	select {
	case form := <-d.posts:
		require.Equal(t, "disable", form.Get("do"), "the first that is sent")
		require.Equal(t, "laptop stolen", strings.TrimSpace(form.Get("reason")))
	case <-time.After(time.Minute):
		t.Fatal("the page sent nothing")
	}
	close(d.release)
}

// Whoever speaks to their computer, or has a hand that shakes, presses keys without
// meaning to. Those that act by themselves can be turned off.
func TestDashboard_SingleKeysCanBeTurnedOff(t *testing.T) {
	t.Parallel()
	d := startDesk(t)
	ctx := open(t, d.URL+"/admin/account")
	const choice, dialog = `document.querySelector("#single-keys")`, `document.querySelector("dialog[open]")`
	press := func(key string, options ...chromedp.KeyOption) {
		t.Helper()
		require.NoError(t, chromedp.Do(ctx, chromedp.KeyEvent(key, options...)))
	}
	press("?")
	until(t, ctx, dialog)
	text(t, ctx, dialog+".close()")
	require.Equal(t, "true false", text(t, ctx, choice+`.checked + " " + `+choice+`.closest("section").hidden`))
	text(t, ctx, choice+".click()")
	require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(d.URL+"/admin/people")))
	press("?")
	press("k", chromedp.KeyModifiers(chromedp.ModifierCtrl))
	until(t, ctx, dialog)
	require.Equal(t, "Go to", text(t, ctx, dialog+`.getAttribute("aria-label")`), "the first that opened")
	require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(d.URL+"/admin/account")))
	require.Equal(t, "false", text(t, ctx, choice+".checked"))
}

func TestDashboard_ADoubleClickSendsAFormOnce(t *testing.T) {
	t.Parallel()
	d := startDesk(t)
	ctx := open(t, d.URL+"/admin/bulk/blk_1")
	const start = `document.querySelector("button[value=start]")`
	text(t, ctx, start+".click()") // without a reason: the browser asks for one, and the form stays usable
	typeIn(t, ctx, "#why", "all that expired")
	// A page on its way to the next may leave a question unanswered, so it writes down what the next one is asked.
	text(t, ctx, `new MutationObserver(() => sessionStorage.setItem("held", `+start+`.disabled)).observe(`+start+`, { attributes: true }), ""`)
	text(t, ctx, start+".click(), "+start+".click(), "+start+".form.requestSubmit()")
	select {
	case form := <-d.posts:
		require.Equal(t, url.Values{"do": {"start"}, "why": {"all that expired"}}, form,
			"with the button that was pressed")
	case <-time.After(time.Minute):
		t.Fatal("the page sent nothing")
	}
	close(d.release)
	until(t, ctx, `document.querySelector("#done")`)
	require.Empty(t, d.posts, "nothing was sent a second time")
	until(t, ctx, `sessionStorage.getItem("held") === "true"`)
}

func TestDashboard_OneBoxTicksAllOfATable(t *testing.T) {
	t.Parallel()
	ctx := open(t, startDesk(t).URL+"/admin/act-on-many")
	const ticked = `[...document.querySelectorAll("input[name=key]:checked")].map((box) => box.value).join()`
	require.Equal(t, "c,a", text(t, ctx, ticked))
	const all = `document.querySelector("fieldset > .bulk-pick input[data-tick-all]")`
	text(t, ctx, all+".click(), ''")
	require.Equal(t, "c,a,b", text(t, ctx, ticked))
	text(t, ctx, all+".click(), ''")
	require.Equal(t, "c", text(t, ctx, ticked), "what is on other pages stays ticked")
}

// Tabs behind the one that is looked at cost the shop nothing, and are true again
// when somebody comes back to them.
func TestDashboard_APageThatNobodySeesListensToNothing(t *testing.T) {
	t.Parallel()
	d := startDesk(t)
	ctx := open(t, d.URL+"/admin/bulk/blk_1")
	streams := func(n int32) {
		t.Helper()
		require.Eventually(t, func() bool { return d.listening.Load() == n }, time.Minute, 10*time.Millisecond)
	}
	turn := func(hidden bool) {
		text(t, ctx,
			fmt.Sprintf(`Object.defineProperty(document, "hidden", { value: %t, configurable: true }), document.dispatchEvent(new Event("visibilitychange"))`, hidden))
	}
	streams(1)
	turn(true)
	streams(0)
	looks := d.marked.Load()
	turn(false)
	streams(1)
	require.Eventually(t, func() bool { return d.marked.Load() > looks }, time.Minute, 10*time.Millisecond,
		"something may have happened meanwhile")
}

func TestDashboard_AgesGrow(t *testing.T) {
	t.Parallel()
	ctx := open(t, startDesk(t).URL+"/admin/bulk/blk_1")
	for id, age := range map[string][3]string{
		"a": {"59", "59 s", "1 min"}, "b": {"3599", "59 min", "1 h"}, "c": {"172799", "47 h", "2 d"},
	} {
		text(t, ctx,
			fmt.Sprintf(`document.querySelector("main").insertAdjacentHTML("beforeend", '<time id="%s" data-age="%s">%s</time>')`, id, age[0], age[1]))
		until(t, ctx, fmt.Sprintf(`document.querySelector("#%s").textContent === %q`, id, age[2]))
	}
}

package e2e

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	cdplog "github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/browsertest"
)

// tab is a page of the browser. Whatever its pages complain about, and
// whomever they call outside this machine, fails the test at its end. It may stay
// open as long as its test runs; each single step has its time.
type tab struct {
	t   *testing.T
	ctx context.Context

	mu         sync.Mutex
	complaints []string
	expected   []*regexp.Regexp
}

// newTab opens a tab in a profile of its own: no cookies, no cache.
func newTab(t *testing.T) *tab {
	t.Helper()
	return openTab(t, chromedp.WithNewBrowserContext())
}

// another opens a second tab beside this one, with the same cookies.
func (b *tab) another() *tab {
	b.t.Helper()
	return openTab(b.t, chromedp.WithExistingBrowserContext(chromedp.FromContext(b.ctx).BrowserContextID))
}

func openTab(t *testing.T, profile chromedp.ContextOption) *tab {
	t.Helper()
	b := &tab{t: t}
	ctx, cancel := chromedp.NewContext(browsertest.Start(t), profile, chromedp.WithListener(b.listen))
	b.ctx = ctx
	require.NoError(t, chromedp.Do(ctx), "opening a tab") // it lives as long as the context of this first call
	t.Cleanup(func() {
		if t.Failed() {
			b.photograph()
		}
		for _, c := range b.problems() {
			t.Errorf("the browser complained: %s", c)
		}
		cancel()
	})
	return b
}

// listen notes errors, warnings, violations of the policy and calls to the outside.
func (b *tab) listen(ev any) {
	switch ev := ev.(type) {
	case *cdplog.EventEntryAdded:
		if ev.Entry.Level == cdplog.EntryLevelError || ev.Entry.Level == cdplog.EntryLevelWarning {
			b.note(fmt.Sprintf("%s %s: %s %s", ev.Entry.Source, ev.Entry.Level, ev.Entry.Text, ev.Entry.URL))
		}
	case *runtime.EventExceptionThrown:
		text := ev.ExceptionDetails.Text
		if ev.ExceptionDetails.Exception != nil {
			text += " " + ev.ExceptionDetails.Exception.Description
		}
		b.note("uncaught: " + text)
	case *runtime.EventConsoleAPICalled:
		if ev.Type == "error" || ev.Type == "warning" || ev.Type == "assert" {
			var said []string
			for _, a := range ev.Args {
				said = append(said, string(a.Value)+a.Description)
			}
			b.note("console " + string(ev.Type) + ": " + strings.Join(said, " "))
		}
	case *network.EventRequestWillBeSent:
		if u, err := url.Parse(ev.Request.URL); err != nil || (u.Hostname() != "127.0.0.1" && u.Scheme != "data" && u.Scheme != "about" && u.Scheme != "blob") {
			b.note("a request leaves this machine: " + ev.Request.URL)
		}
	}
}

func (b *tab) note(complaint string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.complaints = append(b.complaints, complaint)
}

// expect says that a complaint like this is right: the browser writes a line
// for every answer above 399, for instance.
func (b *tab) expect(pattern string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expected = append(b.expected, regexp.MustCompile(pattern))
}

// problems are the complaints that nobody expected.
func (b *tab) problems() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	var left []string
next:
	for _, c := range b.complaints {
		for _, e := range b.expected {
			if e.MatchString(c) {
				continue next
			}
		}
		left = append(left, c)
	}
	return left
}

// photograph keeps a picture of the page for the report of a failed test.
func (b *tab) photograph() {
	picture, err := inPage(b, chromedp.CaptureScreenshot())
	if err != nil {
		b.t.Logf("no picture of the page: %v", err)
		return
	}
	file, err := os.CreateTemp("", "shop-e2e-page-*.png")
	if err != nil {
		b.t.Logf("no picture of the page: %v", err)
		return
	}
	defer file.Close()
	_, err = file.Write(picture)
	b.t.Logf("the page at the end: %s (%v), at %s", file.Name(), err, b.eval("location.href"))
}

// inPage lets the page do something, and says what hangs instead of waiting for ever.
func inPage[T any](b *tab, action chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	return chromedp.Run(ctx, action)
}

func (b *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	_, err := inPage(b, chromedp.Steps(steps...))
	require.NoError(b.t, err)
}

func (b *tab) open(address string) {
	b.t.Helper()
	b.do(chromedp.Navigate(address))
}

// click clicks with the mouse on the first element that matches. A live page
// may put another in its place just then: the browser says so before it clicks.
func (b *tab) click(selector string) {
	b.t.Helper()
	var err error
	for range 5 {
		_, err = inPage(b, chromedp.Steps(chromedp.ScrollIntoView(chromedp.CSS(selector)), chromedp.Click(chromedp.CSS(selector))))
		if err == nil || !strings.Contains(err.Error(), "Could not find node") {
			break
		}
	}
	require.NoError(b.t, err, "clicking on %s", selector)
}

// typeIn types into fields, given as selector and text in turn.
func (b *tab) typeIn(fields ...string) {
	b.t.Helper()
	for i := 0; i+1 < len(fields); i += 2 {
		b.do(chromedp.SendKeys(chromedp.CSS(fields[i]), fields[i+1]))
	}
}

// eval returns the value of a JavaScript expression as text; "" when it has none.
func (b *tab) eval(expression string) string {
	got, err := inPage(b, chromedp.Evaluate[string]("String("+expression+")"))
	if err != nil {
		return ""
	}
	return got
}

// until waits for a JavaScript expression to be true. It asks afresh each
// time, since the page may be replaced meanwhile.
func (b *tab) until(expression string) {
	b.t.Helper()
	eventually(b.t, func() bool { return b.eval("Boolean("+expression+")") == "true" }, "%s", expression)
}

// arrive waits until the address has a path that begins like this, and returns it.
func (b *tab) arrive(path string) string {
	b.t.Helper()
	b.until(fmt.Sprintf(`location.pathname.startsWith(%q) && document.readyState === "complete"`, path))
	return b.eval("location.pathname")
}

// setCookie gives the profile a cookie of the shop.
func (b *tab) setCookie(base, name, value, path string) {
	b.t.Helper()
	callPage(b, network.SetCookie, network.SetCookieParams{Name: name, Value: value, URL: base + path, Path: path})
}

// callPage runs a command of the protocol on the page.
func callPage[P, R any](b *tab, command cdp.Command[P, R], params P) R {
	b.t.Helper()
	result, err := inPage(b, func(ctx context.Context, page *chromedp.Target) (R, error) {
		return cdp.Call(ctx, page, command, params)
	})
	require.NoError(b.t, err)
	return result
}

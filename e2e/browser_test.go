package e2e

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	cdplog "github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/browsertest"
)

// Selectors for states of the order page.
const (
	receiptSent      = `[data-state^="receipt_sent"]`
	paymentDeclined  = `[data-state^="declined"]`
	authenticateLink = `a[href$="/authenticate"]`
)

var localURL = regexp.MustCompile(`^(http://127\.0\.0\.1|data|about|blob):`)

// tab is a browser tab with its own cookies. Console errors, Content Security Policy violations and requests to
// other hosts fail the test.
type tab struct {
	t    *testing.T
	ctx  context.Context
	base string

	mu      sync.Mutex
	logged  []string
	ignored *regexp.Regexp
}

func (d *demo) tab(t *testing.T) *tab {
	t.Helper()
	b := &tab{t: t, base: d.ShopURL}
	browser := browsertest.Start(t)
	ctx, cancel := chromedp.NewContext(browser, chromedp.WithNewBrowserContext(), chromedp.WithListener(b.record))
	t.Cleanup(cancel)
	b.ctx = ctx
	require.NoError(t, chromedp.Do(ctx)) // no timeout: the tab closes with the context of its first call

	t.Cleanup(func() {
		assert.Empty(t, b.errors(), "browser errors")
		if !t.Failed() {
			return
		}
		png, _ := runAction(b, chromedp.CaptureScreenshot())
		if file, err := os.CreateTemp(d.dir, "screenshot-*.png"); err == nil {
			defer file.Close()
			_, _ = file.Write(png)
			t.Log("screenshot:", file.Name())
		}
	})
	return b
}

// operatorTab returns a tab that is signed in to the dashboard.
func (d *demo) operatorTab(t *testing.T) *tab {
	t.Helper()
	b := d.tab(t)
	b.open(d.signInURL(t))
	return b
}

func (b *tab) record(event any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch e := event.(type) {
	case *cdplog.EventEntryAdded:
		if e.Entry.Level == cdplog.EntryLevelError || e.Entry.Level == cdplog.EntryLevelWarning {
			b.logged = append(b.logged, e.Entry.Text+" "+e.Entry.URL)
		}
	case *runtime.EventExceptionThrown:
		text := e.ExceptionDetails.Text
		if e.ExceptionDetails.Exception != nil {
			text += " " + e.ExceptionDetails.Exception.Description
		}
		b.logged = append(b.logged, text)
	case *runtime.EventConsoleAPICalled:
		if e.Type == "error" || e.Type == "warning" || e.Type == "assert" {
			for _, arg := range e.Args {
				b.logged = append(b.logged, "console: "+string(arg.Value)+arg.Description)
			}
		}
	case *network.EventRequestWillBeSent:
		if !localURL.MatchString(e.Request.URL) {
			b.logged = append(b.logged, "external request: "+e.Request.URL)
		}
	}
}

// ignoreErrors sets the pattern of expected errors. Chromium logs one for every 4xx response, for example.
func (b *tab) ignoreErrors(pattern string) { b.ignored = regexp.MustCompile(pattern) }

func (b *tab) errors() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(b.logged), func(message string) bool {
		return b.ignored != nil && b.ignored.MatchString(message)
	})
}

func runAction[T any](b *tab, action chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(b.ctx, timeout)
	defer cancel()
	return chromedp.Run(ctx, action)
}

// devtools sends a DevTools Protocol command to the tab.
func devtools[P, R any](b *tab, command cdp.Command[P, R], params P) {
	b.t.Helper()
	_, err := runAction(b, func(ctx context.Context, page *chromedp.Target) (R, error) {
		return cdp.Call(ctx, page, command, params)
	})
	require.NoError(b.t, err)
}

func (b *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	_, err := runAction(b, chromedp.Steps(steps...))
	require.NoError(b.t, err)
}

// open navigates to a path in the shop or an absolute URL.
func (b *tab) open(target string) {
	b.t.Helper()
	if strings.HasPrefix(target, "/") {
		target = b.base + target
	}
	b.do(chromedp.Navigate(target))
}

// evaluate returns the value of a JavaScript expression, awaiting it if it is a promise.
func evaluate[T any](b *tab, expression string) T {
	b.t.Helper()
	value, err := runAction(b, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	require.NoError(b.t, err, "evaluating %.200s", expression)
	return value
}

// exec runs JavaScript statements.
func (b *tab) exec(script string) {
	b.t.Helper()
	evaluate[bool](b, "{"+script+"\n}; true")
}

// element returns a JavaScript expression for the first match of selector.
func element(selector string) string { return fmt.Sprintf("document.querySelector(%q)", selector) }

func (b *tab) property(selector, name string) string {
	b.t.Helper()
	return evaluate[string](b, element(selector)+"."+name)
}

// waitUntil waits for an expression to be truthy. It tolerates errors, because the page may be navigating.
func (b *tab) waitUntil(expression string) {
	b.t.Helper()
	waitFor(b.t, expression, func() bool {
		ok, _ := runAction(b, chromedp.Evaluate[bool](`document.readyState === "complete" && !!(`+expression+`)`))
		return ok
	})
}

func (b *tab) waitForElement(selector string) {
	b.t.Helper()
	b.waitUntil(element(selector))
}

func (b *tab) waitForPath(prefix string) {
	b.t.Helper()
	b.waitUntil(fmt.Sprintf("location.pathname.startsWith(%q)", prefix))
}

func (b *tab) click(selector string) {
	b.t.Helper()
	b.clickTimes(selector, 1)
}

// clickTimes clicks by position, so it works even if a live update replaces the element.
func (b *tab) clickTimes(selector string, times int) {
	b.t.Helper()
	at := b.center(selector)
	for i := range times {
		count := chromedp.ClickCount(i + 1)
		b.do(chromedp.MouseEvent(chromedp.MousePressed, at[0], at[1], chromedp.ButtonLeft, count),
			chromedp.MouseEvent(chromedp.MouseReleased, at[0], at[1], chromedp.ButtonLeft, count))
	}
}

// center scrolls an element into view and returns its x and y coordinates.
func (b *tab) center(selector string) []float64 {
	b.t.Helper()
	b.waitUntil(element(selector) + ".checkVisibility()")
	return evaluate[[]float64](b, `(e => {
		e.scrollIntoView({ block: "center", behavior: "instant" });
		const r = e.getClientRects()[0];
		return [r.x + r.width / 2, r.y + r.height / 2];
	})(`+element(selector)+`)`)
}

// fill replaces the text of a field in one edit, which is much faster than press.
func (b *tab) fill(selector, text string) {
	b.t.Helper()
	b.waitUntil(element(selector) + ".checkVisibility()")
	b.exec(fmt.Sprintf(`const e = %s; e.focus(); e.select(); document.execCommand("insertText", false, %q)`,
		element(selector), text))
}

func (b *tab) press(keys string, options ...chromedp.KeyOption) {
	b.t.Helper()
	b.do(chromedp.KeyEvent(keys, options...))
}

// startCheckout adds a product to the cart and fills in the checkout form, except for the card.
func (b *tab) startCheckout(sku string, quantity int) (email string) {
	b.t.Helper()
	b.open("/products/" + sku)
	b.fill("#quantity", fmt.Sprint(quantity))
	b.click(`form[action="/cart/items"] [type=submit]`)
	b.click("button[value=checkout]")

	email = newEmail()
	b.fill("#name", "Ada Lovelace")
	b.fill("#email", email)
	return email
}

func (b *tab) fillCard(number string) {
	b.t.Helper()
	b.waitForCardForm()
	b.fill("#card-number", number)
	b.fill("#card-expiry", "1234")
	b.fill("#card-cvc", "123")
}

// waitForCardForm waits for the card form's stylesheet, which shifts the layout when it loads.
func (b *tab) waitForCardForm() {
	b.t.Helper()
	b.waitUntil(element("#card-number") + ".clientHeight >= 24")
}

//go:build slow

package e2e

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

var (
	//go:embed testdata/axe-core/axe.min.js
	axeScript string
	//go:embed testdata/audit.js
	auditScript string

	// passedStyles is the set of text styles that have passed axe-core's color rules. Those rules dominate its run
	// time, so each style is checked only on the first page that uses it.
	passedStyles sync.Map
)

// Stories render every template in every state.
func TestAccessibility_Stories(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	// Emails are not pages: they have no landmarks and use tables for layout.
	const links = `a[href^="/dev/stories/"]:not([href*="/email-"], [href*="-email-"])`
	var paths []string
	for _, link := range d.client(t).get("/dev/stories").find(links).EachIter() {
		paths = append(paths, link.AttrOr("href", ""))
	}
	require.Greater(t, len(paths), 20)

	for chunk := range slices.Chunk(paths, 25) {
		t.Run(strings.TrimPrefix(chunk[0], "/dev/stories/"), func(t *testing.T) {
			t.Parallel()
			b := d.tab(t)
			b.ignoreErrors(`/orders/ord_|/_sim/js/v3/`) // sample orders have no event stream
			b.auditPages(chunk...)
		})
	}
}

func TestAccessibility_Storefront(t *testing.T) {
	t.Parallel()
	b := sharedDemo(t).tab(t)
	b.ignoreErrors(`status of 422`)
	b.auditPages("/", "/api", "/lab", "/lab/retries")

	// Stories cannot show the states that scripts produce.
	b.startCheckout("cast-iron-pan", 20)
	b.fillCard("4242424242424241")
	b.click("#pay")
	b.waitUntil(element("#payment-error") + ".textContent.trim()")
	b.audit("checkout with an invalid card")

	b.fill("#email", "ada@localhost")
	b.click(`[data-card="` + cardVisa + `"]`)
	b.click("#pay")
	b.waitUntil(`document.activeElement.id === "error-summary"`)
	b.waitForCardForm()
	b.audit("checkout with an invalid email")
}

func TestAccessibility_Dashboard(t *testing.T) {
	t.Parallel()
	d := startDemo(t) // axe-core is slow on the shared demo's long lists
	o := d.paidOrder(t)
	b := d.operatorTab(t)

	pages := evaluate[[]string](b, `[...document.querySelectorAll('nav a[href^="/admin"]')]
		.filter(a => !a.search).map(a => a.pathname)`)
	require.Greater(t, len(pages), 15)
	pages = append(pages, "/admin/account", "/admin?range=7d", "/admin/orders/"+o.Number, "/admin/outbox/1",
		d.charge(t, o).path(), d.operations(t, o, "receipt-email")[0].path())
	slices.Sort(pages)
	b.auditPages(slices.Compact(pages)...)
	b.open("/admin/receipts")
	b.auditPages(b.property(`tbody a[href^="/admin/receipts/"]`, "href"))

	message := fmt.Sprintf("%s/messages/%d", d.InboxURL, d.onlyEmail(t, o).ID)
	b.auditPages(d.StripeURL, d.InboxURL, message, message+"?view=text")
}

func TestAudit_DetectsViolations(t *testing.T) {
	t.Parallel()
	b := sharedDemo(t).tab(t)
	b.open("/cart")
	b.exec(`document.querySelector("main").insertAdjacentHTML("beforeend",
			'<div id="wide">.</div><button></button><p id="pale">pale</p><h5>deep</h5>');
		wide.style.width = "500px";
		pale.style.color = "rgba(128, 128, 128, 0.3)"`)

	violations := strings.Join(b.violations(), "\n")
	for _, rule := range []string{"page-overflow", "target-size", "button-name", "color-contrast", "heading-order"} {
		require.Contains(t, violations, rule)
	}
}

func (b *tab) auditPages(targets ...string) {
	b.t.Helper()
	for _, target := range targets {
		b.open(target)
		b.audit(target)
	}
}

func (b *tab) audit(name string) {
	b.t.Helper()
	for _, violation := range b.violations() {
		b.t.Errorf("%s: %s", name, violation)
	}
}

// violations checks the open page at four widths and in both color schemes.
func (b *tab) violations() (all []string) {
	b.t.Helper()
	b.exec(axeScript + ";" + auditScript)
	for _, view := range []struct {
		width  int64
		scheme string
	}{{1280, "dark"}, {1024, "light"}, {768, "light"}, {390, "light"}} {
		b.do(chromedp.EmulateViewport(view.width, 900))
		devtools(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: view.scheme}},
		})
		found := evaluate[[]string](b, "audit.layout()")
		if view.width == 1280 || view.width == 390 { // once per color scheme
			found = append(found, b.colorViolations()...)
		}
		for _, violation := range found {
			all = append(all, fmt.Sprintf("%d px, %s: %s", view.width, view.scheme, violation))
		}
	}
	return append(all, evaluate[[]string](b, "audit.structure()")...)
}

func (b *tab) colorViolations() []string {
	b.t.Helper()
	styles := slices.DeleteFunc(evaluate[[]string](b, "audit.textStyles()"), func(style string) bool {
		_, passed := passedStyles.Load(style)
		return passed
	})
	if len(styles) == 0 {
		return nil
	}

	list, err := json.Marshal(styles)
	require.NoError(b.t, err)
	violations := evaluate[[]string](b, "audit.colors("+string(list)+")")
	if len(violations) == 0 {
		for _, style := range styles {
			passedStyles.Store(style, true)
		}
	}
	return violations
}

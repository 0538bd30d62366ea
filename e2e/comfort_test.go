//go:build slow

package e2e

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"
)

// operator opens the dashboard in a tab of its own.
func (d *demo) operator(t *testing.T) *tab {
	t.Helper()
	b := newTab(t)
	b.open(d.ShopURL + d.newSignInLink(t))
	b.arrive("/admin")
	return b
}

// Each key that the help names is pressed here, so none can be promised that does
// nothing, and one that is added there has to be added here.
func TestComfort_EveryKeyOfTheHelpDoesWhatItSays(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	for i := range 2 {
		d.completed(t, d.place(t, fmt.Sprintf("comfort-keys-%d", i), newEmail("keys"), "enamel-mug", 1, "pm_card_visa"))
	}
	b := d.operator(t)
	inRow := func(n int) {
		t.Helper()
		b.until(fmt.Sprintf(`document.activeElement.closest("tr") === document.querySelectorAll("tbody tr")[%d]`, n))
	}
	dialog := func(title string) {
		t.Helper()
		b.until(fmt.Sprintf(`document.querySelector("dialog[open]")?.textContent.startsWith(%q)`, title))
	}
	keys := map[string]func(){
		"/": func() {
			b.press("/")
			b.until(`document.activeElement.id === "bar-search"`)
			b.press("1/2")
			b.until(`document.activeElement.value.endsWith("1/2")`) // there it is a letter like any other
		},
		"j, k": func() {
			b.press("j")
			inRow(0)
			b.press("j")
			inRow(1)
			b.press("k")
			inRow(0)
			b.press("k")
			inRow(0)
		},
		"Enter": func() {
			b.press("j")
			inRow(0)
			to := b.eval("document.activeElement.href")
			b.press(kb.Enter)
			b.until(fmt.Sprintf("location.href === %q", to))
		},
		"g then o": func() {
			// Both within a second; a busy machine may need another try.
			eventually(t, func() bool {
				_, _ = inPage(b, chromedp.KeyEvent("go"))
				return b.eval("location.pathname") == "/admin"
			}, "the overview")
		},
		"Ctrl K": func() {
			b.press("k", chromedp.KeyModifiers(chromedp.ModifierCtrl))
			b.until(`document.activeElement.id === "palette"`)
			b.press("leas")
			b.press(kb.Enter)
			b.arrive("/admin/leases")
		},
		"?": func() {
			b.press("?")
			dialog("Keys")
		},
		"Esc": func() {
			b.press("?")
			dialog("Keys")
			b.press(kb.Escape)
			b.until(`!document.querySelector("dialog")`)
		},
	}
	list := d.AdminURL + "/operations?state=done&sort=oldest" // whose rows stay where they are
	b.open(list)
	b.press("?")
	dialog("Keys")
	promised := strings.Split(b.eval(`[...document.querySelectorAll("dialog kbd")].map(k => k.textContent).join("|")`), "|")
	require.ElementsMatch(t, slices.Collect(maps.Keys(keys)), promised)
	for _, key := range promised {
		b.open(list)
		keys[key]()
	}
}

// An id is shown short where there is little room, and copied whole.
func TestComfort_ACopyButtonTakesTheWholeID(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	o := d.place(t, "comfort-copy", newEmail("copy"), "enamel-mug", 1, "pm_card_visa")
	d.completed(t, o)
	charge := d.operations(t, o, "charge")[0]
	var payment string
	require.NoError(t, d.db.QueryRow(context.Background(), `SELECT public_id FROM payments WHERE op_key = $1`, charge.Key).Scan(&payment))
	b := d.operator(t)
	// Only a page that somebody looks at may write to the clipboard, and none may read it.
	callPage(b, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
	_, err := chromedp.CallBrowser(b.ctx, browser.SetPermission, browser.SetPermissionParams{Permission: &browser.PermissionDescriptor{Name: "clipboard-read"},
		Setting: browser.PermissionSettingGranted, BrowserContextID: chromedp.FromContext(b.ctx).BrowserContextID})
	require.NoError(t, err)
	for _, one := range []struct{ page, id string }{
		{"/operations/" + charge.Key, charge.Key},
		{"/operations/" + charge.Key, charge.Ref},
		{fmt.Sprintf("/payments?order=%d", o.ID), payment},
	} {
		b.open(d.AdminURL + one.page)
		button := fmt.Sprintf(`button[data-copy=%q]`, one.id)
		b.click(button)
		b.until(fmt.Sprintf(`document.querySelector('%s').dataset.said === "Copied"`, button))
		copied, err := inPage(b, chromedp.Evaluate[string]("navigator.clipboard.readText()", chromedp.EvalAwaitPromise))
		require.NoError(t, err)
		require.Equal(t, one.id, copied, one.page)
	}
}

// Whoever hovers over a moment reads it in their own zone, and in UTC as colleagues
// elsewhere do; also in rows that came after the page.
func TestComfort_MomentsAreInTheZoneOfWhoeverLooks(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := d.operator(t)
	callPage(b, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kathmandu"}) // three quarters of an hour off
	b.open(d.AdminURL + "/operations?kind=charge")
	o := d.place(t, "comfort-zone", newEmail("zone"), "enamel-mug", 1, "pm_card_visa")
	d.completed(t, o)
	row := fmt.Sprintf(`[...document.querySelectorAll("tbody tr")].find(r => r.innerText.includes("order %d"))`, o.ID)
	b.until(row)
	at, err := time.Parse(time.RFC3339Nano, b.eval(row+`.querySelector("td:last-child time").dateTime`))
	require.NoError(t, err)
	own, utc, _ := strings.Cut(b.eval(row+`.querySelector("td:last-child time").title`), "\n")
	require.Contains(t, own, "5:45")
	require.Contains(t, own, at.In(time.FixedZone("", 5*3600+45*60)).Format(":04:05"), "how the rest is written is up to the browser")
	require.Equal(t, at.UTC().Format("2006-01-02 15:04:05.000 UTC"), utc)
}

// A countdown runs by itself and ends in words. The browser's clock is put where the
// test wants it, so that nobody waits for the hour that a shopper has.
func TestComfort_ACountdownEndsInWords(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	o := d.place(t, "comfort-countdown", newEmail("countdown"), "enamel-mug", 1, "pm_card_threeDSecure2Required")
	eventually(t, func() bool {
		return d.count(`SELECT count(*) FROM operations WHERE subject_type = 'order' AND subject_id = $1 AND state = 'waiting'`, fmt.Sprint(o.ID)) == 1
	}, "the bank to ask")
	b := d.operator(t)
	b.open(d.AdminURL + "/operations/" + d.operations(t, o, "charge")[0].Key)
	const due = `document.querySelector(".next time[data-countdown]")`
	for _, step := range []struct {
		left time.Duration
		says string
	}{{90 * time.Minute, "in 1 h 30 min"}, {61 * time.Second, "in 1 min 1 s"}, {2 * time.Second, "in 2 s"}, {-400 * time.Millisecond, "now"}, {-9 * time.Second, "9 s late"}, {-2 * time.Hour, "2 h 0 min late"}} {
		b.eval(fmt.Sprintf(`(() => { const at = Date.parse(%s.dataset.countdown) - %d; Date.now = () => at; })()`, due, step.left.Milliseconds()))
		b.until(fmt.Sprintf(`%s.textContent === %q`, due, step.says))
	}
	require.Equal(t, "true", b.eval(due+`.classList.contains("overdue")`))
}

// On a telephone the links to the pages stand in a row that is wider than the screen.
func TestComfort_ATelephoneShowsWhereOneIs(t *testing.T) {
	t.Parallel()
	b := sharedDemo(t).operator(t)
	b.do(chromedp.EmulateViewport(390, 844))
	for _, page := range []string{"/admin/operations", "/admin/webhooks", "/admin/jobs"} {
		b.open(sharedDemo(t).ShopURL + page)
		b.until(`(r => r.left >= 0 && r.right <= innerWidth)(document.querySelector(".side [aria-current]").getBoundingClientRect())`)
	}
}

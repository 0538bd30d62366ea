//go:build slow

package e2e

import (
	"crypto/rand"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"
)

// An operator finds a stuck charge, retries it, and refunds half of it.
func TestDashboard_RetryAndRefund(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	o := d.placeOrder(t, "enamel-mug", method3DS)
	d.waitForAuthentication(t, o)
	charge := d.charge(t, o)
	d.waitForEvent(t, charge.ProviderRef, "payment_intent.requires_action")
	markStuck := func() {
		// A pending status check would resume the operation before the operator does.
		waitFor(t, "the charge to be idle", func() bool {
			return d.exec(t, `
				UPDATE operations
				SET state = 'stuck', due_at = NULL, reason = 'unexpected_status', error = 'injected error'
				WHERE op_key = $1 AND state = 'waiting' AND reason = 'requires_action'
					AND NOT EXISTS (SELECT FROM outbox_messages WHERE dispatched_at IS NULL)
					AND NOT EXISTS (SELECT FROM river_job WHERE args ->> 'op_key' = $1 AND finalized_at IS NULL)`,
				charge.Key) == 1
		})
	}
	const submit = "form:has(#reason) [type=submit]"
	b := d.operatorTab(t)

	markStuck()
	b.fill("#bar-search", o.Email)
	b.press(kb.Enter)
	b.waitForPath("/admin/operations")
	b.click(`a[href="` + charge.path() + `"]`)
	b.waitForPath(charge.path())
	require.Contains(t, b.property("main", "innerText"), "injected error")
	b.click(`a[href$="/actions/retry"]`)
	b.fill("#reason", "ticket 4711")
	b.click(submit)
	b.waitForPath("/admin/audit/")
	require.Contains(t, b.property("main", "innerText"), "ticket 4711")

	d.authenticate(t, o)
	d.requirePaidOnce(t, o)

	b.open(charge.path() + "/actions/refund")
	b.fill("#amount", "9.00")
	b.fill("#reason", "arrived broken")
	b.click("[name=confirm]")
	b.clickTimes(submit, 2)
	b.waitForPath("/admin/audit/")
	d.waitForRow(t, `refunds WHERE order_id = $1 AND state = 'succeeded' AND amount = 900`, o.Number)
	require.Equal(t, 1, d.count(t, `refunds WHERE order_id = $1`, o.Number))
	require.Equal(t, 1, d.count(t, `audit_entries WHERE op_key = $1 AND action = 'refund'`, charge.Key))
}

func TestDashboard_LiveUpdateKeepsUnsavedInput(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	o := d.paidOrder(t)
	b := d.operatorTab(t)
	// Disable the polling fallback, so that updates can come only from the event stream.
	devtools(b, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
		Source: `{ const set = setInterval; window.setInterval = (f, ms) => ms > 2000 ? 0 : set(f, ms); }`,
	})
	b.open("/admin/approvals")
	badge := element(`nav a[href="/admin/approvals"] [data-live]`) + ".innerText.trim()"

	id := "act_" + strings.ToLower(rand.Text())
	d.exec(t, `
		INSERT INTO approval_requests
			(id, action, op_key, subject_type, subject_id, amount, currency, reason, requested_by, requested_name)
		VALUES ($1, 'refund', $2, 'order', $3, 900, 'usd', 'arrived broken', 'usr_grace', 'Grace')`,
		id, d.charge(t, o).Key, o.Number)
	b.waitUntil(badge + `.startsWith("1")`)
	b.click(`tbody a[href="/admin/approvals/` + id + `"]`)
	b.fill("#reason", "draft")
	b.exec("document.activeElement.blur()")

	other := d.client(t)
	other.location(other.get(d.signInURL(t)))
	other.location(other.post("/admin/approvals/"+id, url.Values{"decision": {"reject"}, "reason": {"ticket 4713"}}))
	b.waitUntil(`document.body.innerText.includes("ticket 4713") && !` + badge)
	require.Equal(t, "draft", b.property("#reason", "value"))
}

func TestDashboard_KeyboardShortcuts(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	charge := d.charge(t, d.paidOrder(t))
	b := d.operatorTab(t)
	b.open("/admin/operations?sort=oldest") // new rows do not move the first ones

	b.press("?")
	b.waitForElement("dialog[open] kbd")
	require.Equal(t, 7, evaluate[int](b, `document.querySelectorAll("dialog dt").length`), "test every shortcut")
	b.press(kb.Escape)
	b.waitUntil("!" + element("dialog"))

	b.press("/")
	b.waitUntil(`document.activeElement.id === "bar-search"`)
	b.press("?") // shortcuts are off inside a field
	b.requireNo("dialog")
	b.exec("document.activeElement.blur()")

	for i, row := range []int{0, 1, 0, 0} {
		b.press("jjkk"[i : i+1])
		b.waitUntil(fmt.Sprintf(`document.activeElement.closest("tr").sectionRowIndex === %d`, row))
	}
	b.press(kb.Enter)
	b.waitForPath("/admin/operations/")

	for _, c := range []struct{ input, want string }{
		{"leas", "/admin/leases"},
		{charge.Key, "/admin/operations?q=" + charge.Key},
	} {
		b.press("k", chromedp.KeyModifiers(chromedp.ModifierCtrl))
		b.fill("#palette", c.input)
		b.press(kb.Enter)
		b.waitUntil(fmt.Sprintf("location.href.endsWith(%q)", c.want))
	}

	b.exec("const now = Date.now(); Date.now = () => now") // the sequence has a time limit
	b.press("go")
	b.waitUntil(`location.pathname === "/admin"`)
}

func TestDashboard_CopiesIDs(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	charge := d.charge(t, d.paidOrder(t))
	b := d.operatorTab(t)
	devtools(b, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
	_, err := chromedp.CallBrowser(b.ctx, browser.SetPermission, browser.SetPermissionParams{
		Permission:       &browser.PermissionDescriptor{Name: "clipboard-read"},
		Setting:          browser.PermissionSettingGranted,
		BrowserContextID: chromedp.FromContext(b.ctx).BrowserContextID,
	})
	require.NoError(t, err)

	b.open(charge.path())
	b.click(`[data-copy="` + charge.Key + `"]`)
	waitFor(t, "the clipboard", func() bool {
		return evaluate[string](b, "navigator.clipboard.readText()") == charge.Key
	})
}

func TestDashboard_ShowsLocalTimeAndCountdowns(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	d.paidOrder(t)
	b := d.tab(t)
	devtools(b, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kathmandu"})
	const localAndUTC = `.match(/GMT\+5:45.*UTC/s)`

	b.open(d.signInURL(t))
	b.waitUntil(element(".chart-x time") + ".title" + localAndUTC)
	b.waitUntil(element(".chart-step title") + ".textContent" + localAndUTC)

	// This row arrives in a live update.
	b.open("/admin/operations?kind=charge")
	o := d.placeOrder(t, "enamel-mug", method3DS)
	d.waitForAuthentication(t, o)
	path := d.charge(t, o).path()
	b.waitUntil(element(`tr:has(a[href="`+path+`"]) td:last-child time`) + ".title" + localAndUTC)

	b.open(path)
	countdown := element("time[data-countdown]")
	b.exec(`Date.now = () => Date.parse(` + countdown + `.dataset.countdown) - 90 * 60_000`)
	b.waitUntil(countdown + `.textContent.match(/\b1\D+30\D/)`)
	b.exec(`Date.now = () => Date.parse(` + countdown + `.dataset.countdown) + 9_000`)
	b.waitUntil(countdown + `.matches(".overdue")`)
}

func TestDashboard_ScrollsNavigationToCurrentPage(t *testing.T) {
	t.Parallel()
	b := sharedDemo(t).operatorTab(t)
	b.do(chromedp.EmulateViewport(390, 844))
	b.open("/admin/jobs")
	b.waitUntil(`(r => r.left >= 0 && r.right <= innerWidth)(` +
		element(".side [aria-current]") + `.getBoundingClientRect())`)
}

// River UI must work under the shop's Content Security Policy, sessions and roles.
func TestDashboard_RiverUIIsReadOnlyForViewers(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	job := d.completedJob(t)
	email, password := d.addViewer(t)
	b := d.tab(t)
	b.ignoreErrors(`status of 401`)

	b.open("/admin/jobs/jobs/" + job.ID)
	b.fill("#email", email)
	b.fill("#password", password)
	b.press(kb.Enter)
	const retry = `[...document.querySelectorAll("#root button")].find(b => b.textContent.trim() === "Retry")`
	b.waitUntil(retry)
	b.exec(retry + ".click()")
	b.waitForError("status of 403")
	b.ignoreErrors(`status of 40[13]`)
	const unchanged = `river_job WHERE id = $1 AND attempt = $2 AND state = 'completed'`
	require.Equal(t, 1, d.count(t, unchanged, job.ID, job.Attempt))

	b.open("/admin/account")
	b.click(`form[action="/admin/sign-out"] button`)
	b.waitForPath("/admin/sign-in")
	require.Equal(t, 401, evaluate[int](b, `fetch("/admin/jobs/api/jobs").then(r => r.status)`))
}

type riverJob struct {
	ID      string
	Attempt int
}

func (d *demo) completedJob(t *testing.T) riverJob {
	t.Helper()
	const from = `river_job WHERE args ->> 'op_key' = $1 AND state = 'completed'`
	key := d.charge(t, d.paidOrder(t)).Key
	d.waitForRow(t, from, key)
	return query[riverJob](t, d, `SELECT id::text, attempt FROM `+from, key)[0]
}

func (d *demo) addViewer(t *testing.T) (email, password string) {
	t.Helper()
	email, password = newEmail(), rand.Text()
	cmd := d.command(t, "user", "add", email, "--name", "Grace", "--role", "viewer", "--password-file", "-")
	cmd.Stdin = strings.NewReader(password + "\n")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NoError(t, findSecret("shop user add", string(out), password, passwordHashPrefix))
	return email, password
}

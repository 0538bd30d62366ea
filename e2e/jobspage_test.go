//go:build slow

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// addUser makes an account on the command line, and returns its password and what
// the command printed.
func (d *demo) addUser(t *testing.T, email, role string) (password, said string) {
	t.Helper()
	password = "four-words-nobody-guesses"
	add := exec.Command(d.bin, "user", "add", email, "--name", "Grace", "--role", role, "--password-file", "-")
	add.Env = append(os.Environ(), "DATABASE_URL="+d.DatabaseURL)
	add.Stdin = strings.NewReader(password + "\n")
	out, err := add.CombinedOutput()
	require.NoError(t, err, string(out))
	return password, string(out)
}

// River's own page of jobs stands behind the same sign-in and under the policy of
// the shop. A viewer reads there; a button that they press changes nothing and says why.
func TestJobsPage_ViewersReadAndStrangersStayOutside(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	o := d.place(t, "jobs-page", newEmail("jobs"), "enamel-mug", 1, "pm_card_visa")
	d.completed(t, o)
	key, job := d.operations(t, o, "charge")[0].Key, 0
	eventually(t, func() bool {
		job = d.count(`SELECT min(id) FROM river_job WHERE args @> jsonb_build_object('op_key', $1::text) AND state = 'completed'`, key)
		return job > 0
	}, "the job of the charge to be acknowledged")
	tries := d.count(`SELECT attempt FROM river_job WHERE id = $1`, job)

	email := newEmail("viewer")
	password, _ := d.addUser(t, email, "viewer")
	b := newTab(t)
	b.expect(`status of (401|403)`) // before the sign-in and after it, and for the button
	b.open(fmt.Sprintf("%s/jobs/jobs/%d", d.AdminURL, job))
	b.typeIn("#email", email, "#password", password+"\r")
	const retry = `[...document.querySelectorAll("#root button")].find(b => b.textContent.trim() === "Retry")`
	b.until(retry) // the page draws itself, so its scripts run
	require.Equal(t, fmt.Sprintf("/admin/jobs/jobs/%d", job), b.eval("location.pathname"), "where one wanted to go")
	require.Contains(t, b.eval(`document.querySelector("#root").innerText`), key)
	require.Equal(t, "true", b.eval(`[...document.styleSheets].some(s => s.href && s.cssRules.length > 0)`))
	b.eval(retry + ".click()")
	b.until(`document.body.innerText.includes("This takes the role operator, and yours is viewer. Nothing was changed.")`)
	require.Equal(t, tries, d.count(`SELECT attempt FROM river_job WHERE id = $1 AND state = 'completed'`, job))

	b.open(d.AdminURL + "/account")
	b.click(`form[action="/admin/sign-out"] button`)
	b.arrive("/admin/sign-in")
	b.open(d.AdminURL + "/jobs/")
	require.Equal(t, "Sign in", b.eval(`document.querySelector("h1").textContent`))
	answer, err := inPage(b, chromedp.Evaluate[string](`fetch("/admin/jobs/api/jobs").then(a => a.text())`, chromedp.EvalAwaitPromise))
	require.NoError(t, err)
	require.Equal(t, "Sign in to the dashboard first.", answer)
}

// River draws the page of jobs, so what axe-core finds wrong with it is River's to
// mend. The guide to the dashboard names each such fault; one that it does not name
// is new.
func TestJobsPage_ItsFaultsAreNamedInTheGuide(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../docs/dashboard.md")
	require.NoError(t, err)
	d := sharedDemo(t)
	d.completed(t, d.place(t, "jobs-looks", newEmail("jobs"), "enamel-mug", 1, "pm_card_visa"))
	job := 0
	eventually(t, func() bool {
		job = d.count(`SELECT coalesce(min(id), 0) FROM river_job WHERE args ->> 'kind' = 'charge' AND state = 'completed'`)
		return job > 0
	}, "a job to be acknowledged")
	b := newTab(t)
	b.open(d.ShopURL + d.newSignInLink(t))
	b.arrive("/admin")
	for _, scheme := range []string{"dark", "light"} {
		callPage(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
		for page, shows := range map[string]string{"jobs?state=completed": "charge_order", "queues": "default", fmt.Sprintf("jobs/%d", job): "op_key"} {
			b.open(d.AdminURL + "/jobs/" + page)
			b.until(fmt.Sprintf(`document.querySelector("#root main")?.innerText.includes(%q)`, shows))
			for _, wrong := range b.audit(scheme) {
				rule := strings.Split(wrong, ", ")[1]
				require.Contains(t, string(guide), "`"+rule+"`", "%s, %s: %s", page, scheme, wrong)
			}
		}
	}
}

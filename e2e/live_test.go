//go:build slow

package e2e

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/stretchr/testify/require"
)

// operatorTab is a browser of its own in which somebody is signed in, and whose
// pages never ask by the clock: what they learn, the stream has told them.
func (d *demo) operatorTab(t *testing.T) *tab {
	t.Helper()
	b := newTab(t)
	callPage(b, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
		Source: `const every = window.setInterval; window.setInterval = (what, pause, ...more) => (pause > 2000 ? 0 : every(what, pause, ...more));`})
	b.open(d.ShopURL + d.newSignInLink(t))
	b.arrive("/admin")
	return b
}

// One person asks, a second decides, and the open pages of both say so: the form
// with its navigation, the list, and the request itself.
func TestAdmin_OpenPagesFollowAnApproval(t *testing.T) {
	t.Parallel()
	d := startDemo(t) // whose approvals nobody else counts
	o := d.place(t, "live-approval", newEmail("grace"), "enamel-mug", 1, "pm_card_visa")
	d.completed(t, o)
	form, list, request := d.operatorTab(t), d.operatorTab(t), d.operatorTab(t)
	form.open(d.AdminURL + "/inspector")
	list.open(d.AdminURL + "/requests")
	const count = `document.querySelector('nav.side [data-live="waiting"]').innerText.trim()`
	require.Empty(t, form.eval(count))

	id := "act_" + strings.ToLower(rand.Text())
	_, err := d.db.Exec(context.Background(), `INSERT INTO approval_requests (id, action, op_key, subject_type, subject_id, amount, currency, reason, requested_by, requested_name)
		VALUES ($1, 'refund', $2, 'order', $3, 900, 'usd', 'arrived broken', 'usr_grace', 'Grace')`, id, d.operations(t, o, "charge")[0].Key, fmt.Sprint(o.ID))
	require.NoError(t, err)
	form.until(count + `.startsWith("1")`)
	list.until(fmt.Sprintf(`document.querySelector('tbody a[href="/admin/requests/%s"]')`, id))

	request.open(d.AdminURL + "/requests/" + id)
	request.typeIn("#why", "half a sen")
	request.eval(`document.activeElement.blur()`)
	list.click(fmt.Sprintf(`a[href="/admin/requests/%s"]`, id))
	list.arrive("/admin/requests/" + id)
	list.typeIn("#why", "it was not")
	list.click("button[value=reject]")
	request.until(`document.querySelector("main").innerText.includes("Rejected by Demo operator")`)
	require.Equal(t, "half a sen", request.eval(`document.querySelector("#why").value`), "nobody takes away what somebody has written")
	form.until(count + ` === ""`)

	// A bulk that one has approved offers nothing to decide to the other any more.
	bulk := "blk_" + strings.ToLower(rand.Text())
	_, err = d.db.Exec(context.Background(), `INSERT INTO bulk_actions (id, action, selection, created_by, created_name, state, reason, started_by, started_name, started_at)
		VALUES ($1, 'replay', 'by hand', 'usr_grace', 'Grace', 'awaiting_approval', 'all that expired', 'usr_grace', 'Grace', now())`, bulk)
	require.NoError(t, err)
	form.open(d.AdminURL + "/bulk/" + bulk)
	require.Equal(t, "Reject", form.eval(`document.querySelector("main button[value=reject]").innerText`))
	list.open(d.AdminURL + "/bulk/" + bulk)
	list.typeIn("#why", "looked at it")
	list.click("button[value=approve]")
	form.until(`document.querySelector("#plan-heading").innerText === "Done" && !document.querySelector("main form")`)
}

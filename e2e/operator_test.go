//go:build slow

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// The five jobs of an operator, from the first click to the rows: find a stuck
// charge by the customer's e-mail, understand it, replay it, replay all whose time
// has expired, and give half of the first one back.
func TestOperator_PutsChargesRight(t *testing.T) {
	t.Parallel()
	d := startDemo(t) // its workers are put to sleep
	email := newEmail("hedy")
	stuckFault, lateFault := d.breakUntilMended(t, "html_502", confirmEndpoint, 16200), d.breakUntilMended(t, "html_502", confirmEndpoint, 14400)
	stuck := d.place(t, "operator-stuck", email, "enamel-mug", 9, "pm_card_visa")
	late := []order{d.place(t, "operator-late-1", newEmail("late"), "enamel-mug", 8, "pm_card_visa"), d.place(t, "operator-late-2", newEmail("late"), "enamel-mug", 8, "pm_card_visa")}
	charge := func(o order) string {
		var key string
		eventually(t, func() bool {
			ops := d.operations(t, o, "charge")
			if len(ops) == 1 {
				key = ops[0].Key
			}
			return key != ""
		}, "the charge of order %d", o.ID)
		return key
	}
	key := charge(stuck)
	// What Stripe reports makes it be looked at at once; that has to be over first.
	eventually(t, func() bool {
		return d.count(`SELECT count(*) FROM operations e JOIN operations c ON c.op_key = $1 AND e.subject_id = c.provider_ref
			WHERE e.kind = 'stripe-event' AND e.state = 'done'
			AND NOT EXISTS (SELECT FROM outbox_messages WHERE subject_type = 'order' AND subject_id = c.subject_id AND dispatched_at IS NULL)
			AND NOT EXISTS (SELECT FROM river_job WHERE args @> jsonb_build_object('op_key', c.op_key) AND state NOT IN ('completed', 'discarded', 'cancelled'))`, key) >= 1
	}, "the event about the charge to be handled")
	// It would come back by itself; here it has met something that the program does not know.
	eventually(t, func() bool {
		return d.count(`WITH w AS (UPDATE operations SET state = 'stuck', retry_at = NULL, wait_reason = NULL, error = 'the PaymentIntent is in a state which this program does not expect'
			WHERE op_key = $1 AND state = 'waiting' AND outcome_unknown RETURNING 1) SELECT count(*) FROM w`, key) == 1
	}, "the charge to wait")

	b := newTab(t)
	b.open(d.ShopURL + d.newSignInLink(t))
	b.arrive("/admin")
	b.typeIn("#bar-search", email+"\r")
	b.until(`location.search.startsWith("?q=") && document.readyState === "complete"`)
	b.click(fmt.Sprintf(`a[href="/admin/operations/%s"]`, key))
	b.arrive("/admin/operations/" + key)
	told := b.eval(`document.querySelector(".next").innerText`)
	for _, part := range []string{"Why it is stuck", "does not expect", "Whether the effect happened is not known", "A person has to decide"} {
		require.Contains(t, told, part)
	}
	stuckFault.mend(t)

	b.click(`a[href$="/actions/replay"]`)
	b.arrive("/admin/operations/" + key + "/actions/replay")
	b.typeIn("#reason", "customer called, ticket 4711")
	b.click(`form.action-form button[type=submit]`)
	b.arrive("/admin/audit/")
	require.Contains(t, b.eval(`document.querySelector("main").innerText`), "ticket 4711")
	d.completed(t, stuck)

	// The workers fall asleep, so the time of what waits expires and nobody comes.
	workers := d.children("worker")
	require.Len(t, workers, 2)
	wake := func() {
		for _, w := range workers {
			_ = syscall.Kill(w.pid, syscall.SIGCONT)
		}
	}
	t.Cleanup(wake)
	for _, w := range workers {
		require.NoError(t, syscall.Kill(w.pid, syscall.SIGSTOP))
	}
	keys := []string{charge(late[0]), charge(late[1])}
	eventually(t, func() bool {
		return d.count(`SELECT count(*) FROM operations WHERE op_key = ANY($1) AND state <> 'done' AND due_at < clock_timestamp()`, keys) == 2
	}, "the time of two charges to expire")
	lateFault.mend(t)
	b.open(d.AdminURL + "/operations?kind=charge&due=overdue")
	b.click(`a[href^="/admin/act-on-many"]`)
	b.arrive("/admin/act-on-many")
	require.Equal(t, "2", b.eval(`document.querySelectorAll("input[name=key]").length`))
	b.click(`form.action-form button[type=submit]`)
	b.arrive("/admin/bulk/blk_")
	wake() // the plan and what is done are theirs
	b.until(`document.querySelector("#why")`)
	b.typeIn("#why", "the workers slept")
	b.click(`button[value=start]`)
	for _, o := range late {
		d.completed(t, o)
	}
	eventually(t, func() bool {
		return d.count(`SELECT count(*) FROM bulk_actions WHERE state = 'done' AND reason = 'the workers slept'`) == 1
	}, "the bulk to end")
	require.Equal(t, 2, d.count(`SELECT count(*) FROM bulk_items WHERE op_key = ANY($1) AND state <> 'pending'`, keys))
	require.Equal(t, 2, d.count(`SELECT count(*) FROM payments WHERE op_key = ANY($1) AND amount = 14400`, keys), "each is charged once, whoever came first")

	b.open(d.AdminURL + "/operations/" + key + "/actions/refund")
	b.do(chromedp.SetValue(chromedp.CSS("#amount"), "81.00"))
	b.typeIn("#reason", "arrived broken")
	b.click("input[name=sure]")
	b.doubleClick(`form.action-form button[type=submit]`)
	b.arrive("/admin/audit/")
	eventually(t, func() bool {
		return d.count(`SELECT count(*) FROM refunds WHERE order_id = $1 AND state = 'succeeded' AND amount = 8100`, stuck.ID) == 1
	}, "half of it to be given back")
	require.Equal(t, 1, d.count(`SELECT count(*) FROM refunds WHERE order_id = $1`, stuck.ID), "a double click is one refund")
	for _, action := range []string{"replay", "refund"} {
		require.Equal(t, 1, d.count(`SELECT count(*) FROM audit_entries WHERE action = $1 AND op_key = $2`, action, key), action)
	}
}

// brokenCall is a fault of the local Stripe that lasts until it is mended.
type brokenCall struct{ address string }

func (d *demo) breakUntilMended(t *testing.T, kind, endpoint string, amount int64) brokenCall {
	t.Helper()
	rule, err := json.Marshal(map[string]any{"kind": kind, "count": 10_000, "match": map[string]any{"endpoint": endpoint, "amount": amount}})
	require.NoError(t, err)
	resp, err := http.Post(d.StripeURL+"/_sim/faults", "application/json", strings.NewReader(string(rule)))
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Less(t, resp.StatusCode, 300)
	var made struct {
		ID string `json:"id"`
	}
	require.NoError(t, json.NewDecoder(resp.Body).Decode(&made))
	return brokenCall{d.StripeURL + "/_sim/faults/" + made.ID}
}

func (c brokenCall) mend(t *testing.T) {
	t.Helper()
	req, err := http.NewRequest(http.MethodDelete, c.address, nil)
	require.NoError(t, err)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Less(t, resp.StatusCode, 300)
}

package admin_test

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"once/oncehttp"
	"shop/internal/backoffice/auth"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/requests"
)

var (
	approve = url.Values{"decision": {"approve"}, "reason": {"checked"}}
	reject  = url.Values{"decision": {"reject"}, "reason": {"not needed"}}
)

func (f *fixture) runRefunds() {
	ops, err := onceadmin.NewQueries(f.Pool).List(f.T.Context(), onceadmin.Filter{Kind: payments.RefundKind})
	require.NoError(f.T, err)
	for _, op := range ops {
		f.Succeed(op.Key)
	}
}

// https://github.com/ingenesis/shopp/issues/3241
func TestActionForms_DeduplicateDoubleClicks(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, viewer := f.newUser("ada", auth.Operator), f.newUser("vic", auth.Viewer)
	f.addOrphan()
	paths := map[string]string{
		"refund":         refundURL(f.Paid()),
		"retry":          f.stuckEvent() + "/actions/retry",
		"abandon":        f.stuckEvent() + "/actions/abandon",
		"republish":      "/admin/outbox/1/actions/republish",
		"return_payment": "/admin/orphans/pi_orphan/actions/return_payment",
	}
	require.Equal(t, false, ada.json(paths["republish"])["available"], "the message is still pending")
	f.Exec(`UPDATE outbox_messages SET dispatched_at = now()`)

	for action, path := range paths {
		require.Zero(t, viewer.get(path).want(200, "operator role").count("form.action-form"))
		require.Equal(t, true, ada.json(path)["available"])
		form := ada.get(path).form(path, "amount", "1.00", "outcome", "failed", "confirm", "yes")
		require.Equal(t, form.Get("action_id"), ada.post(path, form).wantInvalid("reason").value("[name=action_id]"))

		form.Set("reason", "ticket 4711")
		var locations []string
		for _, r := range ada.postConcurrently(path, form) {
			locations = append(locations, r.redirect())
		}
		replayed := ada.post(path, form).redirect()
		require.ElementsMatch(t, []string{strings.Replace(replayed, "before", "now", 1), replayed, replayed}, locations)
		ada.get(replayed).want(200, "Already submitted", "ticket 4711")
		ada.post(path, with(form, "amount", "2.00")).want(409, "already submitted")
		require.Equal(t, 1, f.audited(action), action)
	}

	require.Len(t, ada.json("/admin/replays")["data"], len(paths))
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM outbox_messages WHERE id = 1 AND dispatched_at IS NULL`))
	ada.post(paths["return_payment"], newForm()).want(409)
	ada.post(paths["abandon"], newForm("outcome", "failed")).want(409)
	f.runRefunds()
	require.Equal(t, []int64{100}, f.Refunded())
}

func TestRefundForm_RefundsOnceAfterItsSubmissionIsPurged(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, path, form := f.newUser("ada", auth.Operator), refundURL(f.Paid()), newForm("amount", "2")
	ada.post(path, form).want(303)
	f.runRefunds()
	f.Exec(`DELETE FROM operations WHERE kind = 'form-submission'`)

	ada.post(path, form).want(409, "already created refund")
	f.runRefunds()
	require.Equal(t, []int64{200}, f.Refunded())
}

func TestRefundForm_RefundsOnceAcrossARestore(t *testing.T) {
	t.Parallel()
	for name, dollars := range map[string]int64{"direct": 5, "approved": 15} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			ada, bob, order := f.newUser("ada", auth.Operator), f.newUser("bob", auth.Operator), f.Paid()
			restore, form := f.Backup(), newForm("amount", fmt.Sprint(dollars))
			for range 2 {
				if location := ada.post(refundURL(order), form).redirect(); name == "approved" {
					bob.post(location, approve).want(303)
				}
				f.runRefunds()
				require.Equal(t, []int64{dollars * 100}, f.Refunded())
				f.RequireInvariants()
				restore()
				f.Exec(`DELETE FROM approval_requests`)
			}

			// This time the refund is imported from Stripe before the form arrives.
			require.NoError(t, f.Service.SyncIntent(t.Context(), f.IntentID(order)))
			ada.post(refundURL(order), form).want(409, "already created refund")
		})
	}
}

func TestRefundForm_NeverDefaultsToTheFullAmount(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada := f.newUser("ada", auth.Operator)
	order, key := f.Place(paymentstest.Visa)

	// The charge succeeds after the handler has loaded it as pending. The request blocks just before it runs, while
	// it replaces an expired submission of the same form.
	form := newForm("amount", "5.00")
	id := oncehttp.Identity{Scope: ada.user.ID, Endpoint: "POST " + refundURL(order), Key: form.Get("action_id")}
	expiring := oncehttp.NewStore(f.Ops, &oncehttp.Options{Kind: requests.FormKind, TTL: time.Microsecond})
	_, err := expiring.Do(t.Context(), oncehttp.Request{Identity: id},
		func(context.Context, pgx.Tx, once.Key) (none oncehttp.Response, _ error) { return none, nil })
	require.NoError(t, err)
	f.whileBlocked(`SELECT FROM operations WHERE expires_at IS NOT NULL FOR UPDATE`, func() { f.Succeed(key) },
		func() response { return ada.post(refundURL(order), form) })[0].want(409)

	for _, amount := range []string{"", "0", "-1", "five", "36.01"} {
		ada.post(refundURL(order), newForm("amount", amount)).wantInvalid("amount")
	}
	require.Zero(t, f.audited("refund")+f.audited("request.refund"))
}

func TestAbandonForm_RequiresAnOutcomeAndIsAudited(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, path := f.newUser("ada", auth.Operator), f.stuckEvent()+"/actions/abandon"
	require.Zero(t, ada.get(path).count("[name=outcome][checked]"))
	ada.post(path, newForm()).want(422, "Select an outcome")
	form := newForm("outcome", "canceled", "reason", "<img src=x onerror=alert(1)>")
	page := ada.post(path, with(form, "confirm", "")).wantInvalid("confirm")
	require.Equal(t, "canceled", page.value("[name=outcome][checked]"))

	entry := ada.get(ada.post(path, form).redirect()).want(200, form.Get("reason"))
	require.Contains(t, entry.Text(), "The operation has ended")
	require.Zero(t, entry.count("main img"))
	require.Contains(t, entry.Find(".changes").Text(), "stuck")
	for _, filter := range []string{"action=abandon", "subject=payment_intent+pi_1", "subject=payment+intent+pi_1"} {
		require.Equal(t, 1, ada.get("/admin/audit?"+filter).count("tbody tr"), filter)
	}
	ada.get("/admin/audit?action=approve.refund").want(200)
	ada.get("/admin/audit?subject=1042").want(422, "such as order 1042")
}

func TestAbandonForm_ShowsThatARequestCameTooLate(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada := f.newUser("ada", auth.Operator)
	order, key := f.Place(paymentstest.Visa)
	f.LoseResponse(key, paymentstest.ConfirmIntent)
	require.NoError(t, onceadmin.NewCommands(f.Pool).Retry(t.Context(), f.Op(key), nil))
	require.Equal(t, once.Pending, f.Op(key).State)
	page, task := "/admin/operations/"+string(key), "1 operation could not be abandoned"

	path := page + "/actions/abandon"
	require.Zero(t, ada.get(path).want(200).count("[name=outcome]"))
	ada.get(ada.post(path, newForm()).redirect()).want(200, "not canceled yet")
	ada.get(page).want(200, "Cancellation requested")
	require.NotContains(t, ada.get("/admin").want(200).Text(), task)

	f.Succeed(key)
	f.RequirePaidOnce(order, key)
	require.NotContains(t, ada.get(page).want(200, "Too late to abandon").Text(), "Cancellation requested")
	require.Contains(t, ada.get(page).Find(".next .notice").Text(), "If the payment is not wanted, refund it")

	f.Paid() // was never abandoned
	link := ada.get("/admin").Find(`#tasks li:contains("`+task+`") a`).AttrOr("href", "")
	list := ada.get(link).want(200, "Too late to abandon")
	require.Equal(t, 1, list.count("tbody tr"))
	require.NotZero(t, list.count(`tbody a[href="`+page+`"]`))

	f.Exec(`UPDATE operations SET finished_at = finished_at - interval '25 hours'`)
	require.NotContains(t, ada.get("/admin").want(200).Text(), task)
}

func TestApprovalForm_DecidesOnce(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, bob, path := f.newUser("ada", auth.Operator), f.newUser("bob", auth.Operator), refundURL(f.Paid())
	ada.get(path).want(200, "Amounts over $10.00")
	for _, decision := range []url.Values{approve, reject} {
		form := newForm("amount", "15")
		request := ada.post(path, form).redirect()
		require.Contains(t, ada.json(request)["approval_blocker"], "your own request")
		require.Zero(t, ada.get(request).count("button[value=approve]"))
		ada.post(request, approve).want(403)
		bob.post(request, with(decision, "reason", " ")).wantInvalid("reason")

		for _, r := range bob.postConcurrently(request, decision) {
			r.want(303)
		}
		require.Equal(t, 1, f.audited(decision.Get("decision")+".refund"))
		ada.post(request, reject).want(409, "bob has already")
		require.Equal(t, request, ada.post(path, form).redirect())
		bob.post(path, form).want(409) // the token is spent for other users too
	}
	f.runRefunds()
	require.Equal(t, []int64{1500}, f.Refunded())
}

func TestApprovalPages_ShowAPendingRefundAndWhenItIsOutdated(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, bob, order := f.newUser("ada", auth.Operator), f.newUser("bob", auth.Operator), f.Paid()
	request := ada.post(refundURL(order), newForm("amount", "15")).redirect()
	page := bob.get("/admin/orders/"+order.SubjectID()).want(200, "Awaiting approval", "$15.00")
	require.Equal(t, request, page.href("#approvals tbody a"))
	require.NotContains(t, page.Text(), "No refunds")
	require.Equal(t, 1, bob.get(request).count("button[value=approve]"))

	f.RefundInStripe(f.IntentID(order), 1500)
	f.Notify("refund.created", f.IntentID(order))
	require.Zero(t, bob.get(request).want(200, "Request outdated").count("button[value=approve]"))
	require.Contains(t, bob.json(request)["approval_blocker"], "changed since this request")
	bob.post(request, reject).want(303)
	require.Zero(t, bob.get("/admin/orders/"+order.SubjectID()).count("#approvals"))
}

func TestJobsUI_RequiresAReasonAndAuditsChanges(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, viewer := f.newUser("ada", auth.Operator), f.newUser("vic", auth.Viewer)
	f.Exec(`
		INSERT INTO river_queue (name, updated_at) VALUES ('default', now());
		INSERT INTO river_job (id, kind, args, max_attempts, state) VALUES (7, 'operation', '{}', 3, 'scheduled')`)
	change := func(verb, id string) response {
		return ada.do(http.MethodPost, "/admin/jobs/api/jobs/"+verb, strings.NewReader(`{"ids":["`+id+`"]}`))
	}
	require.Equal(t, 1, viewer.get(viewer.get("/admin/jobs").redirect()).count("#root"))
	ada.post("/admin/jobs", newForm("reason", " ")).wantInvalid("reason")
	change("cancel", "7").want(409, "Enter a reason")

	ada.post("/admin/jobs", newForm("reason", "outage")).want(303)
	change("cancel", "7").want(200)
	change("cancel", "99").want(404)
	ada.do(http.MethodPut, "/admin/jobs/api/queues/default/pause", nil).want(200)
	require.Equal(t, []int{1, 1}, []int{f.audited("job.cancel"), f.audited("queue.pause")})
	require.Equal(t, 1, f.Count(`
		SELECT count(*)
		FROM audit_entries
		WHERE reason = 'outage' AND before::text ~ '"scheduled"' AND after::text ~ '"cancelled"'`)) //nolint:misspell

	f.Exec(`ALTER TABLE audit_entries ADD CHECK (action <> 'job.delete')`)
	change("delete", "7").want(500)
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM river_job`), "no change without an audit entry")

	ada.signIn(ada.user.Email, password).want(303)
	change("retry", "7").want(409) // the reason belonged to the previous session
}

package admin_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/auth"
	"shop/internal/payments/paymentstest"
)

// effect is an operation of an undeclared kind that uses once.Call. The response to its first request was lost.
type effect struct {
	*browser
	key            once.Key
	path           string
	sends, changes int // requests, and OnCommit or OnFailure changes
}

type lookup = func(context.Context, *once.CallInfo) (string, bool, error)

func newEffect(t *testing.T, find lookup) *effect {
	e := &effect{browser: newFixture(t).newUser("ada", auth.Operator)}
	kind := once.NewKind[string, string]("engraving", func(id string) once.ID { return once.ID{"id": id} })
	send := func(_ context.Context, call *once.CallInfo) (string, error) {
		e.sends++
		call.RequestID = "req_1"
		return "", errors.New("connection reset")
	}
	kind.Handle(e.Ops, func(ctx context.Context, op *once.Op, _ string) (string, error) {
		op.OnCommit(func(context.Context, pgx.Tx) error { e.changes++; return nil })
		op.OnFailure(func(context.Context, pgx.Tx, error) error { e.changes++; return nil })
		return once.Call(ctx, op, once.Step[string]{Name: "order", Send: send, Lookup: find})
	})
	key, err := kind.Enqueue(t.Context(), e.Ops, "1", nil)
	require.NoError(t, err)
	e.key, e.path = e.Run(key).Key, "/admin/operations/"+string(key)
	return e
}

// read returns a page, which must have the texts and say nothing about payments.
func (e *effect) read(path string, texts ...string) response {
	e.T.Helper()
	page := e.get(path).want(200, texts...)
	html, err := page.Find("main").Html()
	require.NoError(e.T, err)
	require.NotRegexp(e.T, paymentWords, html)
	return page
}

const paymentWords = `(?i)stripe|money|payment|refund|amount`

// advice returns what the overview recommends.
func (e *effect) advice() string {
	e.T.Helper()
	task := e.json("/admin/overview")["tasks"].([]any)[0].(map[string]any)
	require.NotRegexp(e.T, paymentWords, task)
	return task["advice"].(string)
}

// abandon gives consent if the form offers it, and runs the operation.
func (e *effect) abandon() once.Operation {
	e.T.Helper()
	action := e.path + "/actions/abandon"
	e.read(e.post(action, newForm("consent", e.read(action).value("#consent"))).redirect())
	e.read(e.path, "Cancellation was requested")
	return e.Run(e.key)
}

func TestAddedEffect_AbandonFindsTheEffect(t *testing.T) {
	t.Parallel()
	found := false
	e := newEffect(t, func(context.Context, *once.CallInfo) (string, bool, error) { return "eng_1", found, nil })
	found = true

	require.Equal(t, once.Succeeded, e.abandon().Outcome)
	require.Equal(t, []int{1, 1}, []int{e.sends, e.changes})
	e.read(e.path, "Too late to abandon", "undo it at the provider")
	require.Contains(t, e.advice(), "already happened")
}

func TestAddedEffect_AbandonNeedsConsentWithoutALookup(t *testing.T) {
	t.Parallel()
	e := newEffect(t, nil)
	require.Equal(t, once.ReasonAbandoned, e.abandon().Reason)
	e.post(e.path+"/actions/abandon", newForm()).want(422)

	require.Equal(t, once.Canceled, e.abandon().Outcome)
	require.Equal(t, []int{1, 1}, []int{e.sends, e.changes})
}

func TestAddedEffect_ResolveRecordsTheOutcomeWithoutTheHandler(t *testing.T) {
	t.Parallel()
	e := newEffect(t, nil)
	action := e.path + "/actions/resolve"
	e.post(action, newForm("outcome", "succeeded")).want(409, "needs no attention")

	e.Advance(21 * time.Hour)
	e.browser = e.newSession(e.user)
	require.Equal(t, once.ReasonKeyExpired, e.Run(e.key).Reason)
	require.Contains(t, e.advice(), "If it has, resolve it")
	e.read(e.path+"/actions/retry", "use Resolve instead")

	form := e.read(action, "are not made").form(action,
		"outcome", "succeeded", "result", `"eng_1"`, "reason", "found it", "confirm", "yes")
	for _, bad := range [][]string{
		{"result", "{"}, {"result", " null"}, {"result", "1e999999"}, {"result", `"\ud800"`},
		{"outcome", "failed"}, {"outcome", ""}, {"reason", ""}, {"confirm", ""},
	} {
		refused := with(form, bad...)
		require.Equal(t, refused.Get("result"), e.post(action, refused).want(422).Find("#result").Text())
	}
	e.read(e.post(action, form).redirect(), "Operation resolved")
	e.post(action, with(form, "result", `"eng_2"`)).want(409)

	require.True(t, e.Run(e.key).Succeeded())
	require.JSONEq(t, `"eng_1"`, string(e.Op(e.key).Result))
	require.Equal(t, []int{1, 0, 1}, []int{e.sends, e.changes, e.audited("resolve")})
	e.read(e.path, "Resolve by ada")
}

func TestAddedEffect_IsNeverDescribedAsAPayment(t *testing.T) {
	t.Parallel()
	e := newEffect(t, nil)
	for _, reason := range strings.Fields(`processing requires_action provider_unavailable`) {
		e.Exec(`UPDATE operations SET reason = $2 WHERE op_key = $1`, e.key, reason)
		e.read(e.path)
	}
	for _, reason := range strings.Fields(`server_error permission_denied no_ink
		abandoned step_skipped invalid_step invalid_params invalid_result too_many_failures transaction_ended`) {
		e.Exec(`UPDATE operations SET state = 'stuck', due_at = NULL, reason = $2 WHERE op_key = $1`, e.key, reason)
		e.read(e.path, e.advice())
	}
	e.post(e.path+"/actions/resolve", newForm("outcome", "failed")).want(303)
	require.Equal(t, once.Failed, e.Op(e.key).Outcome)
}

func TestResolve_IsRefusedForTheShopsOwnKinds(t *testing.T) {
	t.Parallel()
	ada := newFixture(t).newUser("ada", auth.Operator)
	_, key := ada.Place(paymentstest.Visa)
	ada.Fault("permission_denied", paymentstest.CreateIntent, 0)
	require.Equal(t, once.Stuck, ada.Run(key).State)

	for _, path := range []string{"/admin/operations/" + string(key), ada.stuckEvent()} {
		require.NotContains(t, ada.get(path).want(200).Text(), "Resolve")
		ada.post(path+"/actions/resolve", newForm("outcome", "succeeded")).want(409, "does not apply")
	}
}

package once_test

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

func TestAbandon_LetsASuccessStandOnlyAfterAnEffect(t *testing.T) {
	checkScripts(optest.New(t), abandon, map[string]scriptCase{
		"a wait without an effect": {earlier: script{saves("n", 1), returns(errSnoozed)}, want: "done canceled"},
		"a crash before any write": {earlier: script{returns(errNoEnd)}, want: "done canceled"},
		"a crash after a write":    {earlier: script{saves("n", 1), returns(errNoEnd)}, want: "needs consent"},
		"a stored reference":       {earlier: script{setsReference, returns(io.EOF)}, want: "done succeeded"},
		"an error after the last step": {
			earlier: script{calls("a", nil), returns(io.EOF)}, run: script{calls("a", nil)}, want: "done succeeded",
		},
		"a wait after a step that is now tried twice": {
			earlier: script{wrapsCall("a", nil), returns(errSnoozed)},
			run:     script{ignores(wrapsCall("a", io.EOF)), wrapsCall("a", nil)}, want: "partly done",
		},
		"an adapter finds the effect": {run: script{acceptsAbandon}, want: "done succeeded"},
		"an adapter finds the effect that it waited for": {
			earlier: script{acceptsAbandon, setsReference, returns(errSnoozed)},
			run:     script{acceptsAbandon, tracks}, want: "done succeeded",
		},
		"an adapter's Cancel is ignored": {
			run: script{ignores(adapts("a", returns(once.Cancel(nil))))}, want: "done canceled",
		},
		"an adapter's Decline is ignored": {
			run: script{ignores(adapts("a", tracks, returns(once.Decline(nil))))}, want: "done canceled",
		},
		"an adapter's Fail is ignored, after it has stored a reference": {
			earlier: script{adapts("a", tracks, setsReference, returns(errSnoozed))},
			run:     script{ignores(adapts("a", tracks, returns(once.Fail(nil))))}, want: "done canceled",
		},
		"an optional last step was declined": {
			run: script{finds("a"), ignores(adapts("b", returns(once.Decline(nil))))}, want: "done succeeded",
		},
	})
}

func TestAbandon_CancelsOnlyIfNothingCanHaveHappened(t *testing.T) {
	nothingFound, declines := misses("a", nil), returns(once.Decline(nil))
	checkScripts(optest.New(t), abandon, map[string]scriptCase{
		"a refused request": {
			earlier: script{calls("a", errSnoozed)}, run: script{nothingFound}, want: "done canceled",
		},
		"an interrupted request": {
			earlier: script{callsInterrupted("a", errSnoozed)}, run: script{nothingFound}, want: "needs consent",
		},
		"an unknown outcome":      {earlier: script{returns(io.EOF)}, run: script{nothingFound}, want: "needs consent"},
		"a reference":             {run: script{setsReference, nothingFound}, want: "partly done"},
		"an adapter's effect":     {run: script{adapts("b"), nothingFound}, want: "partly done"},
		"an error after a step":   {run: script{finds("a"), returns(io.EOF)}, want: "partly done"},
		"a decline after a step":  {run: script{finds("a"), declines}, want: "done declined"},
		"a step after a decline":  {run: script{ignores(adapts("a", declines)), finds("b")}, want: "done declined"},
		"a replaced Cancel":       {run: script{ignores(nothingFound), declines}, want: "done declined"},
		"a lookup that times out": {run: script{misses("a", io.EOF)}, want: "waiting outcome_unknown"},
		"a refused lookup":        {run: script{misses("a", errReview)}, want: "stuck review"},
		"a stuck handler":         {run: script{returns(errReview)}, want: "stuck review"},
		"a decline before a step that was sent": {
			earlier: script{calls("a", io.EOF)}, run: script{declines}, want: "stuck step_skipped",
		},
	})
}

func TestAbandon_ConsentDoesNotOverruleAnEffectOrALookup(t *testing.T) {
	consents := func(f optest.Fixture, key once.Key) {
		op := f.Finish(key, &once.StuckError{NeedsConsent: true})
		require.NoError(t, f.Commands.Abandon(ctx, op, f.Consent(key)))
	}
	lost, stuck := script{calls("a", io.EOF)}, script{returns(errReview)}
	checkScripts(optest.New(t), consents, map[string]scriptCase{
		"no effect":           {run: stuck, want: "done canceled"},
		"an earlier effect":   {earlier: script{calls("a", nil), returns(io.EOF)}, run: stuck, want: "stuck review"},
		"a stored reference":  {earlier: script{setsReference, returns(io.EOF)}, run: stuck, want: "stuck review"},
		"a damaged record":    {run: script{saves("once:effect", "junk"), returns(errReview)}, want: "stuck review"},
		"an effect is found":  {run: script{finds("a"), calls("b", nil)}, want: "partly done"},
		"an adapter's effect": {run: script{adapts("a"), returns(errReview)}, want: "stuck review"},
		"a stuck adapter":     {run: script{adapts("a", returns(errReview))}, want: "stuck review"},
		"a lookup times out":  {run: script{misses("a", io.EOF)}, want: "waiting outcome_unknown"},
		"a renamed step":      {earlier: lost, run: script{misses("b", nil)}, want: "done canceled"},
		"success past a step": {earlier: lost, run: script{finds("b")}, want: "stuck step_skipped"},
		"a step that an adapter has replaced": {
			earlier: lost, run: script{adapts("b", returns(once.Cancel(nil)))}, want: "done canceled",
		},
	})
}

func TestAbandon_BeforeRunAtWaitsOnlyForAnAdapter(t *testing.T) {
	later := time.Now().AddDate(0, 0, 30)
	checkScripts(optest.New(t), abandon, map[string]scriptCase{
		"success": {runAt: later, run: script{acceptsAbandon}, want: "done canceled"},
		"stuck":   {runAt: later, run: script{acceptsAbandon, returns(errReview)}, want: "done canceled"},
		"snooze":  {runAt: later, run: script{acceptsAbandon, tracks, returns(errSnoozed)}, want: "waiting snoozed"},
		"lookup":  {runAt: later, run: script{misses("a", once.Fail(nil))}, want: "done canceled"},
	})
}

func TestAbandon_DuringARun(t *testing.T) {
	f := optest.New(t)
	alert := &once.StuckError{Reason: "review", OnCommit: func(context.Context, pgx.Tx) error {
		t.Error("StuckError.OnCommit ran for an operation that is not stuck")
		return nil
	}}
	for want, cause := range map[string]error{
		"done succeeded": nil, "pending snoozed": once.Snooze(time.Hour), "pending review": alert,
	} {
		lease := f.Lease(f.Enqueue(want))
		require.NoError(t, lease.Adapter().Track(ctx, send))
		abandon(f, lease.Key)
		require.NoError(t, lease.Save(ctx))
		require.NoError(t, lease.Finish(ctx, "", cause))
		require.Equal(t, want, describeRow(f.Read(lease.Key)))
	}
}

func TestAbandon_WithANewParameterCancelsOnlyBeforeRunAt(t *testing.T) {
	f := optest.New(t)
	for want, runAt := range map[once.Outcome]time.Time{"": {}, once.Canceled: time.Now().AddDate(0, 0, 30)} {
		key, failed := f.EnqueueAt(want, runAt), false
		f.Exec(`UPDATE operations SET params = params || '{"discount": 5}' WHERE op_key = $1`, key)
		abandon(f, key)
		op := f.Handling(func(_ context.Context, op *once.Op, _ optest.Params) (string, error) {
			op.OnFailure(func(context.Context, pgx.Tx, error) error { failed = true; return nil })
			return "", nil
		}).MustRun(key)
		require.Equal(t, []any{want, want == once.Canceled}, []any{op.Outcome, failed})
	}
}

func TestAbandon_DoesNotInterruptTheRunThatCarriesItOut(t *testing.T) {
	f := optest.New(t)
	key := f.Enqueue(1)
	abandon(f, key)
	require.NoError(t, f.Lease(key).Heartbeat())
}

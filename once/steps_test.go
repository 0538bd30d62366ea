package once_test

import (
	"context"
	"encoding/json"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/internal/store"
)

func TestSteps_AreRememberedWhileTheyMayTakeEffect(t *testing.T) {
	const skipped = "stuck step_skipped"
	renamed, lost := script{calls("b", nil)}, adapts("a", returns(io.EOF))
	checkScripts(optest.New(t), nil, map[string]scriptCase{
		"a snooze with an unknown outcome": {
			earlier: script{calls("a", &once.SnoozeError{OutcomeUnknown: true})}, run: renamed, want: skipped,
		},
		"a refusal after a lost request": {
			earlier: script{ignores(calls("a", io.EOF)), calls("a", errSnoozed)}, run: renamed, want: skipped,
		},
		"an interrupted request": {earlier: script{callsInterrupted("a", errSnoozed)}, run: renamed, want: skipped},
		"an adapter's step":      {earlier: script{lost}, run: renamed, want: skipped},
		"an adapter's own protocol": {
			earlier: script{acceptsAbandon, adapts("a"), returns(io.EOF)},
			run:     renamed, want: "done succeeded", sent: "b",
		},
		"an interrupted Fail is ignored": {
			run: script{ignores(callsInterrupted("a", once.Fail(nil)))}, want: "waiting outcome_unknown", sent: "a",
		},
	})
}

func TestRetry_ConsentIsNotConsentToAbandon(t *testing.T) {
	consents := func(f optest.Fixture, key once.Key) {
		op := f.Finish(key, &once.StuckError{NeedsConsent: true})
		require.NoError(t, f.Commands.Retry(ctx, op, f.Consent(key)))
	}
	checkScripts(optest.New(t), consents, map[string]scriptCase{
		"a refused lookup": {run: script{misses("a", errReview)}, want: "stuck review"},
		"a damaged record of what was asked": {
			earlier: script{saves("expired_step", json.RawMessage(`1e999`)), calls("a", io.EOF)},
			run:     script{calls("b", nil)}, want: "stuck step_skipped",
		},
		"a failure before a step that was sent": {
			earlier: script{calls("a", io.EOF)}, run: script{returns(once.Fail(nil))}, want: "stuck step_skipped",
		},
	})
}

func TestSteps_ALostRequestLeavesTheOutcomeUnknown(t *testing.T) {
	f := optest.New(t)
	for name, tc := range map[string]struct {
		step    action
		unknown bool
	}{
		"timeout":          {calls("a", io.EOF), true},
		"declared unknown": {calls("a", &once.SnoozeError{OutcomeUnknown: true}), true},
		"then a lookup":    {script{ignores(calls("a", io.EOF)), misses("a", errSnoozed)}.run, true},
		"refusal":          {calls("a", errSnoozed), false},
		"failed lookup":    {misses("a", io.EOF), false},
	} {
		for _, replacement := range []error{errSnoozed, errReview} {
			lease := f.Lease(f.Enqueue([]any{name, replacement}))
			require.Error(t, tc.step(&scriptedRun{Op: lease.Op}), name)
			require.NoError(t, lease.Finish(ctx, nil, replacement))
			require.Equal(t, tc.unknown, f.Read(lease.Key).OutcomeUnknown, "%s, %v", name, replacement)
		}
	}
}

func TestSteps_ThatAreInvalidSendNothing(t *testing.T) {
	const invalid = "stuck invalid_step"
	checkScripts(optest.New(t), nil, map[string]scriptCase{
		"no name": {run: script{calls("", nil)}, want: invalid},
		"no Send": {want: invalid, run: script{func(r *scriptedRun) error {
			_, err := once.Call(ctx, r.Op, once.Step[string]{Name: "a"})
			return err
		}}},
		"in a read": {want: invalid, run: script{func(r *scriptedRun) error {
			_, err := once.Call(store.WithoutEffects(ctx), r.Op, r.step("a", nil))
			return err
		}}},
	})
}

func TestSteps_AreBlockedOnceTheRunHasEnded(t *testing.T) {
	f, reports := optest.New(t), 0
	config := f.Config()
	config.Hooks.StepBlocked = func(context.Context, string, error) { reports++ }
	lease := f.With(config).Lease(f.Enqueue(1))
	require.NoError(t, complete(lease))

	err := lease.Adapter().RunStep(ctx, "late", func() error { t.Error("the step has begun"); return nil })
	require.ErrorContains(t, err, "its handler had returned")
	require.Equal(t, 1, reports)
}

func TestFinish_RecordsNothingWhileAStepIsRunning(t *testing.T) {
	f := optest.New(t)
	lease := f.Lease(f.Enqueue(1))
	interrupted, cancel := context.WithCancel(ctx)
	cancel()
	require.NoError(t, callStep(ctx, lease.Op, "pay", func() error {
		require.ErrorIs(t, lease.Finish(interrupted, nil, once.Fail(nil)), context.Canceled)
		return nil
	}))
	require.Equal(t, once.Running, f.Read(lease.Key).State)
}

func TestRecordStep_AsksForAWriteOnlyForANewStep(t *testing.T) {
	f := optest.New(t)
	record := func(lease once.Lease) (isNew bool) {
		require.NoError(t, lease.Adapter().RunStep(ctx, "charge", func() (err error) {
			isNew, err = lease.Adapter().RecordStep()
			return err
		}))
		require.NoError(t, lease.Finish(ctx, nil, errSnoozed))
		return isNew
	}
	key := f.Enqueue(1)
	require.True(t, record(f.Lease(key)))
	require.False(t, record(f.Lease(key)))

	ownProtocol := f.Lease(f.Enqueue(2))
	ownProtocol.Adapter().AcceptAbandon()
	require.False(t, record(ownProtocol))
}

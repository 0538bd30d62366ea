package once_test

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

// This file lets a table describe a handler as a script: a list of actions that stops at the first error.

type (
	script []action
	action func(*scriptedRun) error
)

type scriptedRun struct {
	*once.Op
	sent string // the names of the steps that the run has sent
}

func (s script) run(r *scriptedRun) error {
	for _, act := range s {
		if err := act(r); err != nil {
			return err
		}
	}
	return nil
}

var (
	errSnoozed = once.Snooze(0)
	errReview  = &once.StuckError{Reason: "review"}
	errNoEnd   = errors.New("the worker has crashed") // an earlier run that returns this error loses its lease
)

func returns(err error) action { return func(*scriptedRun) error { return err } }

func ignores(act action) action { return func(r *scriptedRun) error { _ = act(r); return nil } }

func acceptsAbandon(r *scriptedRun) error { r.Adapter().AcceptAbandon(); return nil }

func setsReference(r *scriptedRun) error { r.SetProviderRef("tr_1"); return nil }

func tracks(r *scriptedRun) error { return r.Adapter().Track(ctx, send) }

func saves(name string, value any) action {
	return func(r *scriptedRun) error { r.Adapter().Store(name, value); return r.Save(ctx) }
}

func (r *scriptedRun) step(name string, response error) once.Step[string] {
	return once.Step[string]{Name: name, Send: func(context.Context, *once.CallInfo) (string, error) {
		r.sent += name
		return "", response
	}}
}

// calls performs a step that has no lookup.
func calls(name string, response error) action {
	return func(r *scriptedRun) error { _, err := once.Call(ctx, r.Op, r.step(name, response)); return err }
}

// callsInterrupted is like calls, but the step's context is canceled during the request.
func callsInterrupted(name string, response error) action {
	return func(r *scriptedRun) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		return callStep(ctx, r.Op, name, func() error { r.sent += name; cancel(); return response })
	}
}

// wrapsCall performs a step of WrapCall whose request succeeds, and which then returns afterward.
func wrapsCall(name string, afterward error) action {
	return func(r *scriptedRun) error {
		return r.Adapter().WrapCall(ctx, name, func(call func(once.Step[string]) (string, error)) error {
			_, err := call(r.step(name, nil))
			return errors.Join(err, afterward)
		})
	}
}

// finds performs a step whose lookup finds the effect.
func finds(name string) action { return looksUp(name, true, nil) }

// misses performs a step whose lookup finds nothing, and returns err.
func misses(name string, err error) action { return looksUp(name, false, err) }

func looksUp(name string, found bool, lookupErr error) action {
	return func(r *scriptedRun) error {
		step := r.step(name, nil)
		step.Lookup = func(context.Context, *once.CallInfo) (string, bool, error) { return "", found, lookupErr }
		_, err := once.Call(ctx, r.Op, step)
		return err
	}
}

// adapts performs an adapter's step, which records itself and then runs body.
func adapts(name string, body ...action) action {
	return func(r *scriptedRun) error {
		return r.Adapter().RunStep(ctx, name, func() error {
			if _, err := r.Adapter().RecordStep(); err != nil {
				return err
			}
			return script(body).run(r)
		})
	}
}

// scriptCase describes the runs of one operation.
type scriptCase struct {
	runAt   time.Time
	earlier script // an optional first run
	run     script // the run under test
	want    string // see describeEnd
	sent    string // by the run under test
}

// checkScripts checks each case. If operator is not nil, it is called just before the run under test.
func checkScripts(f optest.Fixture, operator func(optest.Fixture, once.Key), cases map[string]scriptCase) {
	f.T.Helper()
	for name, tc := range cases {
		key := f.EnqueueAt(name, tc.runAt)
		if tc.earlier != nil {
			lease := f.Lease(key)
			if err := tc.earlier.run(&scriptedRun{Op: lease.Op}); !errors.Is(err, errNoEnd) {
				require.NoError(f.T, lease.Finish(ctx, nil, err), name)
			}
			f.MakeDue(key)
		}
		if operator != nil {
			operator(f, key)
		}

		r, committed := &scriptedRun{}, false
		op := f.Handling(func(_ context.Context, op *once.Op, _ optest.Params) (string, error) {
			op.OnCommit(func(context.Context, pgx.Tx) error { committed = true; return nil })
			r.Op = op
			if err := tc.run.run(r); err != nil {
				return "", err
			}
			return "paid", nil
		}).MustRun(key)
		assert.Equal(f.T, tc.want, describeEnd(op), name)
		assert.Equal(f.T, tc.sent, r.sent, name)
		assert.Equal(f.T, op.Succeeded(), committed, "%s: OnCommit", name)
		assert.Equal(f.T, op.Succeeded(), string(op.Result) == `"paid"`, "%s: the result", name)
	}
}

// describeEnd is like describeRow, but tells apart two ways in which an Abandon can be stuck.
func describeEnd(op once.Operation) string {
	switch {
	case op.Reason == once.ReasonAbandoned && op.NeedsConsent:
		return "needs consent"
	case op.Reason == once.ReasonAbandoned && strings.Contains(op.Error, "an earlier step has happened"):
		return "partly done"
	}
	return describeRow(op)
}

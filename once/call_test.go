package once_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/onceadmin"
)

// provider is an external service that has forgotten every idempotency key, so each request takes effect.
type provider struct {
	keys        []string // of the requests that took effect
	lookup      bool
	lookupErr   error
	dropRequest bool
	dropReply   bool
}

func (p *provider) handle(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
	step := once.Step[string]{Name: "send", Send: func(_ context.Context, call *once.CallInfo) (string, error) {
		if !p.dropRequest {
			p.keys = append(p.keys, call.Key)
		}
		if p.dropRequest || p.dropReply {
			return "", io.EOF
		}
		return "sent", nil
	}}
	if p.lookup {
		step.Lookup = func(_ context.Context, call *once.CallInfo) (string, bool, error) {
			return "found", len(p.keys) > 0 && p.keys[0] == call.Key, p.lookupErr
		}
	}
	return once.Call(ctx, op, step)
}

func TestCall_CheckpointsItsResult(t *testing.T) {
	f, p := optest.New(t), &provider{}
	key := f.Enqueue(1)
	_, err := p.handle(ctx, f.Lease(key).Op, optest.Params{})
	require.NoError(t, err)

	f.Advance(48 * time.Hour) // the worker crashed
	require.JSONEq(t, `"sent"`, string(f.Handling(p.handle).MustRun(key).Result))
	require.Equal(t, []string{key.Call("send")}, p.keys)
}

func TestCall_LooksUpBeforeEverySend(t *testing.T) {
	p := &provider{lookup: true, dropReply: true}
	f := optest.New(t).Handling(p.handle)
	key := f.Enqueue(1)
	f.Advance(48 * time.Hour)
	require.True(t, f.MustRun(key).OutcomeUnknown)

	f.Exec(`DELETE FROM operation_events; DELETE FROM operations`) // a restore
	f.Enqueue(1)
	require.JSONEq(t, `"found"`, string(f.MustRun(key).Result))
	require.Len(t, p.keys, 1)

	p.lookupErr = io.EOF
	require.Equal(t, once.Waiting, f.MustRun(f.Enqueue(2)).State)
	require.Len(t, p.keys, 1, "a failed lookup proves nothing")
}

func TestCall_WithoutLookupStopsBeforeTheKeyExpires(t *testing.T) {
	p := &provider{dropRequest: true}
	f := optest.New(t).Handling(p.handle)
	key := f.Enqueue(1)
	f.Advance(19 * time.Hour)
	require.Equal(t, once.Waiting, f.MustRun(key).State)

	p.dropRequest = false
	f.Advance(2 * time.Hour)
	op := f.MustRun(key)
	require.Equal(t, []any{once.Stuck, once.ReasonKeyExpired, true}, []any{op.State, op.Reason, op.OutcomeUnknown})
	for _, opts := range []optest.RunOptions{{Early: true}, {Force: true}} {
		_, err := f.RunWith(ctx, key, opts)
		require.NoError(t, err)
		require.Empty(t, p.keys, "%+v is not an operator's retry", opts)
	}

	require.NoError(t, f.Commands.Resume(ctx, f.Read(key)))
	require.ErrorIs(t, f.Commands.Retry(ctx, f.MustRun(key), nil), onceadmin.ErrNeedsConsent)
	require.NoError(t, f.Commands.Retry(ctx, f.Read(key), f.Consent(key)))
	require.True(t, f.MustRun(key).Succeeded())
	require.Len(t, p.keys, 1)
}

func TestCall_ConsentLastsForOneKeyWindow(t *testing.T) {
	p := &provider{dropRequest: true}
	f := optest.New(t).Handling(p.handle)
	key := f.Enqueue(1)
	f.Advance(21 * time.Hour)
	require.NoError(t, f.Commands.Retry(ctx, f.MustRun(key), f.Consent(key)))
	for range 2 {
		f.Advance(9 * time.Hour)
		require.Equal(t, once.Waiting, f.MustRun(key).State)
	}

	p.dropRequest = false
	f.Advance(3 * time.Hour)
	require.Equal(t, once.Stuck, f.MustRun(key).State)
	require.Empty(t, p.keys)
}

func TestCall_SendsNothingOnceAbandoned(t *testing.T) {
	f := optest.New(t)
	for name, tc := range map[string]struct {
		lookup, happened bool
		state            once.State
		outcome          once.Outcome
	}{
		"in time":   {lookup: true, state: once.Done, outcome: once.Canceled},
		"too late":  {lookup: true, happened: true, state: once.Done, outcome: once.Succeeded},
		"no lookup": {state: once.Stuck},
	} {
		key, p := f.Enqueue(name), &provider{lookup: tc.lookup}
		if tc.happened {
			p.keys = []string{key.Call("send")}
		}
		before := len(p.keys)
		require.NoError(t, f.Commands.Abandon(ctx, f.Read(key), nil))
		op := f.Handling(p.handle).MustRun(key)
		require.Equal(t, []any{tc.state, tc.outcome, before}, []any{op.State, op.Outcome, len(p.keys)}, name)
	}
}

func TestCall_AbandonNeedsConsentAfterALostRequest(t *testing.T) {
	base := optest.New(t)
	for _, want := range []once.Outcome{once.Canceled, once.Succeeded} {
		p := &provider{lookup: true, dropRequest: true}
		f := base.Handling(p.handle)
		key := f.Enqueue(want)
		require.NoError(t, f.Commands.Abandon(ctx, f.MustRun(key), nil))
		f.Advance(48 * time.Hour) // waiting proves nothing
		require.ErrorIs(t, f.Commands.Abandon(ctx, f.MustRun(key), nil), onceadmin.ErrNeedsConsent)

		if want == once.Succeeded {
			p.keys = []string{key.Call("send")} // the request takes effect late
		}
		require.NoError(t, f.Commands.Abandon(ctx, f.Read(key), f.Consent(key)))
		require.Equal(t, want, f.MustRun(key).Outcome)
	}
}

func TestCall_MarksStuckIfItsResultCannotBeStored(t *testing.T) {
	f := optest.New(t)
	op := f.Lease(f.Enqueue(1))
	_, err := once.Call(ctx, op.Op, once.Step[float64]{
		Name: "send", Send: func(context.Context, *once.CallInfo) (float64, error) { return math.NaN(), nil },
	})
	require.NoError(t, op.Finish(ctx, nil, err))
	require.Equal(t, []any{once.Stuck, true}, []any{op.State, op.OutcomeUnknown})
}

// steps returns a handler that performs the named steps, and appends those that it sends to sent.
func steps(
	sent *[]string, lookup bool, names ...string,
) func(context.Context, *once.Op, optest.Params) (string, error) {
	return func(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
		for _, name := range names {
			step := once.Step[any]{Name: name, Send: func(context.Context, *once.CallInfo) (any, error) {
				*sent = append(*sent, name)
				return nil, nil
			}}
			if lookup {
				step.Lookup = func(context.Context, *once.CallInfo) (any, bool, error) {
					return nil, slices.Contains(*sent, name), nil
				}
			}
			if _, err := once.Call(ctx, op, step); err != nil {
				return "", err
			}
		}
		return "", nil
	}
}

func TestCall_ConsentCoversOneStep(t *testing.T) {
	var sent []string
	f := optest.New(t).Handling(steps(&sent, false, "reserve", "ship"))
	key := f.Enqueue(1)
	f.Advance(25 * time.Hour)
	require.NoError(t, f.Commands.Retry(ctx, f.MustRun(key), f.Consent(key)))

	op := f.MustRun(key)
	require.Equal(t, []string{"reserve"}, sent)
	require.Contains(t, op.Error, `"ship"`)
	require.NoError(t, f.Commands.Retry(ctx, op, f.Consent(key)))
	require.True(t, f.MustRun(key).Succeeded())
}

func TestCall_DoesNotCancelAfterAnEarlierStep(t *testing.T) {
	sent := []string{"reserve"}
	f := optest.New(t).Handling(steps(&sent, true, "reserve", "ship"))
	key := f.Enqueue(1)
	require.NoError(t, f.Commands.Abandon(ctx, f.Read(key), nil))
	require.Equal(t, once.Stuck, f.MustRun(key).State)
	require.Len(t, sent, 1)
}

// sendOnce runs an operation whose only step, "pay", returns err.
func sendOnce(f optest.Fixture, id any, err error) once.Key {
	key := f.Enqueue(id)
	f.Handling(func(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
		_, _ = once.Call(ctx, op, once.Step[any]{
			Name: "pay", Send: func(context.Context, *once.CallInfo) (any, error) { return nil, err },
		})
		return "", once.Snooze(0)
	}).MustRun(key)
	return key
}

func TestCall_DoesNotPassOverAStepThatWasSent(t *testing.T) {
	base := optest.New(t)
	for _, first := range []error{nil, io.EOF} {
		for _, release := range [][]string{{"pay-seller", "pay-referrer"}, {"reserve", "pay"}, {}} {
			var sent []string
			key := sendOnce(base, []any{first, release}, first)
			f := base.Handling(steps(&sent, true, release...))
			op := f.MustRun(key)
			require.Equal(t, once.ReasonStepSkipped, op.Reason, release)
			require.Contains(t, op.Error, `"pay"`)
			require.NoError(t, f.Commands.Retry(ctx, op, nil))
			op = f.MustRun(key)
			require.Equal(t, once.ReasonStepSkipped, op.Reason)
			require.Empty(t, sent)

			require.NoError(t, f.Commands.Retry(ctx, op, f.Consent(op.Key)))
			require.True(t, f.MustRun(key).Succeeded())
			require.Equal(t, len(release) > 0 && (first != nil || release[1] != "pay"), len(sent) == 2, sent)
		}
	}
}

func TestCall_IsNotWaivedByConsentToSomethingElse(t *testing.T) {
	var sent []string
	f := optest.New(t).Handling(steps(&sent, false, "pay-seller"))
	key := sendOnce(f, 1, nil)
	require.NoError(t, f.Commands.Retry(ctx, f.MustRun(key), nil))
	op := f.Finish(key, &once.StuckError{Reason: "needs_review", NeedsConsent: true})
	require.NoError(t, f.Commands.Retry(ctx, op, f.Consent(key)))
	require.Equal(t, once.ReasonStepSkipped, f.MustRun(key).Reason)
	require.Empty(t, sent)
}

func TestCall_EndsAWaiverWhenItsStepIsReachedAgain(t *testing.T) {
	var sent []string
	base := optest.New(t)
	f := base.Handling(func(ctx context.Context, op *once.Op, p optest.Params) (string, error) {
		_, err := steps(&sent, false, "reserve", "pay")(ctx, op, p)
		return "", cmp.Or(err, once.Snooze(0))
	})
	key := sendOnce(f, 1, nil)
	require.NoError(t, f.Commands.Retry(ctx, f.MustRun(key), f.Consent(key)))
	require.Equal(t, once.Waiting, f.MustRun(key).State)

	renamed := base.Handling(steps(&sent, false, "reserve", "pay-seller"))
	require.Equal(t, once.ReasonStepSkipped, renamed.MustRun(key).Reason)
	require.Equal(t, []string{"reserve"}, sent)
}

func TestCall_DoesNotLetAHandlerFailBeforeAStepThatWasSent(t *testing.T) {
	f := optest.New(t).Handling(func(context.Context, *once.Op, optest.Params) (string, error) {
		return "", once.Fail(errors.New("the order has been canceled"))
	})
	op := f.MustRun(sendOnce(f, 1, io.EOF))
	require.Equal(t, once.ReasonStepSkipped, op.Reason)
	require.NoError(t, f.Commands.Abandon(ctx, op, f.Consent(op.Key)))
	require.Equal(t, once.Failed, f.MustRun(op.Key).Outcome)
}

func TestCall_ForgetsAStepThatWasRefused(t *testing.T) {
	var sent []string
	f := optest.New(t).Handling(steps(&sent, false, "pay-seller"))
	require.True(t, f.MustRun(sendOnce(f, 1, once.Snooze(time.Hour))).Succeeded())
}

func TestCall_RefusesARepeatedName(t *testing.T) {
	f := optest.New(t).Handling(steps(new([]string), false, "send", "send"))
	require.Equal(t, once.Stuck, f.MustRun(f.Enqueue(1)).State)
}

func TestCall_MarksStuckIfTheDatabaseRefusesItsResult(t *testing.T) {
	f := optest.New(t).Handling(func(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
		_, err := once.Call(ctx, op, once.Step[json.RawMessage]{
			Name: "send",
			Send: func(context.Context, *once.CallInfo) (json.RawMessage, error) { return []byte(`"\ud83d"`), nil },
		})
		return "", err
	})
	require.Equal(t, once.Stuck, f.MustRun(f.Enqueue(1)).State)
}

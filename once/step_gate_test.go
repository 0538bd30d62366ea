package once_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

func callStep(ctx context.Context, op *once.Op, name string, send func() error) error {
	_, err := once.Call(ctx, op, once.Step[any]{
		Name: name, Send: func(context.Context, *once.CallInfo) (any, error) { return nil, send() },
	})
	return err
}

// runBothWays runs a new operation with Run, and another with Claim and Finish. It checks each.
func runBothWays(f optest.Fixture, id string, handle func(*once.Op) error, check func(once.Operation)) {
	check(f.Handling(func(_ context.Context, op *once.Op, _ optest.Params) (string, error) {
		return "", handle(op)
	}).MustRun(f.Enqueue(id)))

	lease := f.Lease(f.Enqueue(id + " with Claim"))
	require.NoError(f.T, lease.Finish(ctx, "", handle(lease.Op)))
	check(lease.Operation)
}

func TestSteps_AfterAnError(t *testing.T) {
	f := optest.New(t)
	busy, declined := once.Snooze(time.Hour), once.Decline(io.EOF)
	for name, test := range map[string]struct {
		first      error  // of the first request; the others succeed
		steps      string // a letter for each
		returns    error
		sent, want string
	}{
		"loop after a rate limit":  {busy, "abc", declined, "a", "waiting snoozed"},
		"fallback after a timeout": {io.EOF, "ab", nil, "a", "waiting outcome_unknown"},
		"notice after Decline":     {declined, "ab", declined, "a", "stuck invalid_step"},
		"fallback after Fail":      {once.Fail(io.EOF), "ab", nil, "a", "stuck invalid_step"},
		"loop after Cancel":        {once.Cancel(io.EOF), "ab", nil, "a", "done canceled"},
		"same step again":          {io.EOF, "aab", nil, "aab", "done succeeded"},
		"same step after another":  {busy, "aba", nil, "a", "waiting snoozed"},
		"timeout ignored":          {io.EOF, "a", nil, "a", "waiting outcome_unknown"},
		"Decline ignored":          {declined, "a", nil, "a", "done succeeded"},
		"Cancel ignored":           {once.Cancel(io.EOF), "a", nil, "a", "done succeeded"},
		"error replaced":           {once.MarkStuck(io.EOF), "a", declined, "a", "done declined"},
	} {
		var sent string
		runBothWays(f, name, func(op *once.Op) error {
			sent = ""
			for step := range strings.SplitSeq(test.steps, "") {
				_ = callStep(ctx, op, step, func() error {
					if sent += step; len(sent) == 1 {
						return test.first
					}
					return nil
				})
			}
			return test.returns
		}, func(op once.Operation) {
			require.Equal(t, test.want, describeRow(op), name)
			require.Equal(t, test.sent, sent, name)
		})
	}
}

func TestSteps_AtTheSameTimeAreStuck(t *testing.T) {
	f := optest.New(t)
	blocked := func() error { t.Error("a second step was sent"); return nil }
	for name, handle := range map[string]func(*once.Op) error{
		"nested": func(op *once.Op) error {
			return callStep(ctx, op, "outer", func() error { return callStep(ctx, op, "inner", blocked) })
		},
		"goroutines": func(op *once.Op) error {
			returned, respond := make(chan error), make(chan error)
			for i := range 3 {
				go func() { returned <- callStep(ctx, op, fmt.Sprint(i), func() error { return <-respond }) }()
			}
			_, _ = <-returned, <-returned
			close(respond)
			return <-returned
		},
		"outlives its handler": func(op *once.Op) error {
			sending := make(chan struct{})
			go func() {
				_ = callStep(ctx, op, "slow", func() error {
					close(sending)
					op.AwaitHandlerReturn()
					return nil
				})
				_ = callStep(ctx, op, "late", blocked)
			}()
			<-sending
			return nil
		},
	} {
		runBothWays(f, name, handle, func(op once.Operation) {
			require.Equal(t, "stuck invalid_step", describeRow(op), name)
			require.Equal(t, name != "nested", strings.Contains(string(op.Checkpoint), `"done": true`), name)
		})
	}
}

func TestSteps_ABlockedStepIsLogged(t *testing.T) {
	var log strings.Builder
	f := optest.New(t)
	config := f.Config()
	config.Logger = slog.New(slog.NewTextHandler(&log, nil))
	f.Client = once.NewClient(f.Pool, &config)
	lease := f.Lease(f.Enqueue(1))
	for _, name := range []string{"charge", "remind", "remind"} {
		require.Error(t, callStep(ctx, lease.Op, name, func() error { return once.Snooze(time.Hour) }))
	}
	require.Regexp(t, `^.*WARN msg="step blocked".*`+string(lease.Key)+`.*remind.*charge.*\n$`, log.String())
}

func TestSteps_AnIgnoredErrorIsLoggedUnlessItIsFinal(t *testing.T) {
	var log strings.Builder
	f := optest.New(t)
	config := f.Config()
	config.Logger = slog.New(slog.NewTextHandler(&log, nil))
	f.Client = once.NewClient(f.Pool, &config)
	for name, err := range map[string]error{"track": io.EOF, "charge": once.Decline(io.EOF)} {
		lease := f.Lease(f.Enqueue(name))
		require.Error(t, callStep(ctx, lease.Op, name, func() error { return err }))
		require.NoError(t, lease.Finish(ctx, "", nil))
	}
	require.Regexp(t, `^.*WARN msg="step error ignored".*track.*EOF.*separate operation.*\n$`, log.String())
}

// Version 0.4.0 let a loop go on after a rate limit, and so recorded later steps without the one that was refused.
func TestSteps_RecordedAfterAnErrorFinishWithConsent(t *testing.T) {
	var sent string
	f := optest.New(t).Handling(func(ctx context.Context, op *once.Op, _ optest.Params) (_ string, err error) {
		for _, name := range []string{"a", "b", "c"} {
			err = errors.Join(err, callStep(ctx, op, name, func() error { sent += name; return nil }))
		}
		return "", err
	})
	key := f.Enqueue(1)
	f.Exec(`UPDATE operations SET checkpoint = '{"step:a": null, "step:b": {"done": true}, "step:c": {"done": true}}'`)
	for range 2 {
		require.NoError(t, f.Commands.Retry(ctx, f.MustRun(key), f.Consent(key)))
	}
	require.True(t, f.MustRun(key).Succeeded())
	require.Equal(t, "a", sent)
}

package once_test

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

type handlerFunc = func(context.Context, *once.Op, optest.Params) (string, error)

func abandon(f optest.Fixture, key once.Key) {
	f.T.Helper()
	require.NoError(f.T, f.Commands.Abandon(ctx, f.Read(key), nil))
}

func TestAbandon_NeverCausesAnEffect(t *testing.T) {
	f := optest.New(t)
	effect := func(context.Context) error { t.Error("the effect has happened"); return nil }
	for name, tc := range map[string]struct {
		handler handlerFunc
		onceDue once.State // before it is due, it is always canceled
	}{
		"only OnCommit": {optest.Succeed, once.Done},
		"step": {func(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
			return sendStep(ctx, op, effect)
		}, once.Stuck},
		"Track": {func(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
			return "", op.Adapter().Track(ctx, func(ctx context.Context) (once.CallInfo, error) {
				return once.CallInfo{Name: "send"}, effect(ctx)
			})
		}, once.Stuck},
		"snooze": {func(context.Context, *once.Op, optest.Params) (string, error) {
			return "", once.Snooze(time.Hour)
		}, once.Stuck},
		"error": {func(context.Context, *once.Op, optest.Params) (string, error) { return "", io.EOF }, once.Stuck},
	} {
		for runAt, want := range map[time.Time]once.State{{}: tc.onceDue, time.Now().AddDate(0, 0, 30): once.Done} {
			var failures int
			key := f.EnqueueAt([]any{name, runAt}, runAt)
			abandon(f, key)
			worker := f.Handling(func(ctx context.Context, op *once.Op, p optest.Params) (string, error) {
				op.OnCommit(func(ctx context.Context, _ pgx.Tx) error { return effect(ctx) })
				op.OnFailure(func(context.Context, pgx.Tx, error) error { failures++; return nil })
				return tc.handler(ctx, op, p)
			})

			op := worker.MustRun(key)
			require.Equal(t, want, op.State, "%s at %s", name, runAt)
			if want == once.Stuck {
				require.NoError(t, f.Commands.Abandon(ctx, op, f.Consent(key)))
				op = worker.MustRun(key)
			}
			if want == once.Stuck && name == "error" {
				require.Equal(t, once.Stuck, op.State, "the error may have kept it from a Lookup")
				continue
			}
			require.Equal(t, []any{once.Canceled, 1}, []any{op.Outcome, failures}, name)
		}
	}
}

func TestAbandon_DoesNotCancelWhatAnEarlierRunMayHaveSent(t *testing.T) {
	f := optest.New(t).Handling(optest.Succeed)
	earlier := f.Lease(f.Enqueue(1))
	require.NoError(t, earlier.Adapter().Track(ctx, send))
	require.NoError(t, earlier.Finish(ctx, nil, io.EOF))
	abandon(f, earlier.Key)
	require.Equal(t, once.Stuck, f.MustRun(earlier.Key).State)
}

func TestAbandon_DoesNotLetAnAdapterCancelAfterAStep(t *testing.T) {
	base := optest.New(t)
	f := base.Handling(func(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
		if _, err := sendStep(ctx, op, func(context.Context) error { abandon(base, op.Key); return nil }); err != nil {
			return "", err
		}
		op.Adapter().AcceptAbandon()
		return "", once.Cancel(nil)
	})
	key := f.Enqueue(1)
	f.MustRun(key)
	require.Equal(t, once.Stuck, f.MustRun(key).State)
}

func TestAbandon_InterruptsAHandler(t *testing.T) {
	base := optest.New(t)
	f := base.Handling(func(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
		return sendStep(ctx, op, func(ctx context.Context) error {
			abandon(base, op.Key)
			<-ctx.Done()
			return once.Snooze(time.Hour)
		})
	})
	key := f.Enqueue(1)
	f.MustRun(key)
	require.Equal(t, 1, f.MustSweep(), "the request is carried out at once")
	require.Equal(t, once.Stuck, f.Read(key).State)
}

func TestAbandon_StopsARunBeforeItsEffect(t *testing.T) {
	base := optest.New(t)
	p := &provider{lookup: true}
	for name, rest := range map[string]handlerFunc{"only OnCommit": optest.Succeed, "step": p.handle} {
		f := base.Handling(func(ctx context.Context, op *once.Op, params optest.Params) (string, error) {
			abandon(base, op.Key)
			return rest(context.WithoutCancel(ctx), op, params)
		})
		require.Equal(t, once.Canceled, f.MustRun(f.Enqueue(name)).Outcome, name)
	}
	require.Empty(t, p.keys)
}

func TestAbandon_ComesTooLateDuringASend(t *testing.T) {
	base := optest.New(t)
	f := base.Handling(func(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
		return sendStep(ctx, op, func(ctx context.Context) error { abandon(base, op.Key); <-ctx.Done(); return nil })
	})
	op := f.MustRun(f.Enqueue(1))
	require.Equal(t, []any{once.Succeeded, true}, []any{op.Outcome, op.CancelRequested})
}

func TestAbandon_IsWithdrawnByRetry(t *testing.T) {
	p := &provider{}
	f := optest.New(t).Handling(p.handle)
	key := f.Enqueue(1)
	abandon(f, key)
	require.NoError(t, f.Commands.Retry(ctx, f.MustRun(key), nil))
	require.True(t, f.MustRun(key).Succeeded())
	require.Len(t, p.keys, 1)
}

func TestAbandon_TakesConsentInPlaceOfALookupThatIsRefused(t *testing.T) {
	p := &provider{lookup: true, lookupErr: once.MarkStuck(errors.New("status 400"))}
	f := optest.New(t).Handling(p.handle)
	key := f.Enqueue(1)
	abandon(f, key)
	require.Equal(t, once.Stuck, f.MustRun(key).State)
	require.NoError(t, f.Commands.Abandon(ctx, f.Read(key), f.Consent(key)))
	require.Equal(t, once.Canceled, f.MustRun(key).Outcome)
}

func TestAbandon_NeedsNewConsentAfterAKeyWindow(t *testing.T) {
	f := optest.New(t).Handling((&provider{}).handle)
	key := f.Enqueue(1)
	abandon(f, key)
	f.MustRun(key)
	require.NoError(t, f.Commands.Abandon(ctx, f.Read(key), f.Consent(key)))
	f.Advance(21 * time.Hour)
	op := f.MustRun(key)
	require.Equal(t, []any{once.Stuck, true}, []any{op.State, op.NeedsConsent})
}

func TestAbandon_StopsAHandlerThatWaitsAfterAnEffect(t *testing.T) {
	base, day := optest.New(t), 24*time.Hour
	effects := map[string]func(context.Context, *once.Op) error{
		"step": func(ctx context.Context, op *once.Op) error {
			_, err := sendStep(ctx, op, func(context.Context) error { return nil })
			return err
		},
		"reference": func(_ context.Context, op *once.Op) error { op.SetProviderRef("tr_1"); return nil },
		"adapter": func(ctx context.Context, op *once.Op) error {
			return op.Adapter().RunStep(ctx, "charge", func() error { return nil })
		},
	}
	until := func(err error) func(*once.Op) error {
		return func(op *once.Op) error {
			if op.Age() < 3*day {
				return err
			}
			return nil
		}
	}
	waits := map[string]func(*once.Op) error{
		"snooze": until(once.Snooze(3 * day)), "error": until(io.EOF), "stuck": until(once.MarkStuck(nil)),
		"one snooze": func(op *once.Op) error {
			if op.Claims == 1 {
				return once.Snooze(3 * day)
			}
			return nil
		},
	}
	for effectName, effect := range effects {
		for waitName, wait := range waits {
			name, credits := effectName+", "+waitName, 0
			f := base.Handling(func(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
				op.OnCommit(func(context.Context, pgx.Tx) error { credits++; return nil })
				if err := effect(ctx, op); err != nil {
					return "", err
				}
				return "", wait(op)
			})
			key := f.Enqueue(name)
			require.NoError(t, f.Commands.Abandon(ctx, f.MustRun(key), nil))
			require.Equal(t, once.Stuck, f.MustRun(key).State, name)

			f.Advance(4 * day)
			require.NoError(t, f.Commands.Abandon(ctx, f.Read(key), f.Consent(key)))
			require.Equal(t, []any{once.Stuck, 0}, []any{f.MustRun(key).State, credits}, name)
			require.NoError(t, f.Commands.Retry(ctx, f.Read(key), nil))
			require.Equal(t, []any{once.Succeeded, 1}, []any{f.MustRun(key).Outcome, credits}, name)
		}
	}
}

func TestAbandon_WithdrawsConsentFromARunningHandler(t *testing.T) {
	base := optest.New(t)
	f := base.Handling(func(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
		if op.ConsentedAt != nil {
			abandon(base, op.Key)
		}
		return sendStep(context.WithoutCancel(ctx), op, func(context.Context) error { return nil })
	})
	key := f.EnqueueAt(1, time.Now().AddDate(0, 0, -2))
	require.NoError(t, f.Commands.Retry(ctx, f.MustRun(key), f.Consent(key)))
	f.MustRun(key)
	require.Equal(t, once.Stuck, f.MustRun(key).State)
}

func TestAbandon_NeedsAHandlerThatCanRun(t *testing.T) {
	f := optest.New(t).Handling(optest.Succeed)
	key := f.Enqueue(1)
	f.Exec(`UPDATE operations SET params = '"junk"'`)
	abandon(f, key)
	require.NoError(t, f.Commands.Abandon(ctx, f.MustRun(key), f.Consent(key)))
	require.Equal(t, once.Stuck, f.MustRun(key).State, "its OnFailure would not run")
}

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

type handlerFunc = func(context.Context, *once.Op, optest.Params) (string, error)

func abandon(f optest.Fixture, key once.Key) {
	f.T.Helper()
	require.NoError(f.T, f.Commands.Abandon(ctx, f.Read(key)))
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
			return "", op.Track(ctx, func(ctx context.Context) (once.CallInfo, error) {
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
			op := f.Handling(func(ctx context.Context, op *once.Op, p optest.Params) (string, error) {
				op.OnCommit(func(ctx context.Context, _ pgx.Tx) error { return effect(ctx) })
				op.OnFailure(func(context.Context, pgx.Tx, error) error { failures++; return nil })
				return tc.handler(ctx, op, p)
			}).MustRun(key)

			require.Equal(t, want, op.State, "%s at %s", name, runAt)
			if want == once.Done {
				require.Equal(t, []any{once.Canceled, 1}, []any{op.Outcome, failures}, name)
			}
		}
	}
}

func TestAbandon_DoesNotCancelWhatAnEarlierRunMayHaveSent(t *testing.T) {
	f := optest.New(t).Handling(optest.Succeed)
	earlier := f.Lease(f.Enqueue(1))
	require.NoError(t, earlier.Track(ctx, send))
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
		op.AcceptAbandon()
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
	require.NoError(t, f.Commands.Retry(ctx, f.MustRun(key)))
	require.True(t, f.MustRun(key).Succeeded())
	require.Len(t, p.keys, 1)
}

func TestAbandon_WaitsAgainForARequestSentAfterAWithdrawal(t *testing.T) {
	f := optest.New(t).Handling((&provider{lookup: true, dropRequest: true}).handle)
	key := f.Enqueue(1)
	for range 2 {
		require.NoError(t, f.Commands.Abandon(ctx, f.MustRun(key)))
		require.Equal(t, once.Waiting, f.MustRun(key).State)
		f.Advance(time.Hour)
		require.NoError(t, f.Commands.Retry(ctx, f.Read(key)))
	}
}

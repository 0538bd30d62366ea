package operations_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/operations"
)

// Work goes wrong in a way that nobody has thought of, each time that it is begun.
// After fifty times in a row a person is told, with the error. What waited as it
// should, however often, a connection that broke, and what went wrong before a person
// sent it round do not count.
func TestWorkThatGoesWrongForEverComesToAPerson(t *testing.T) {
	t.Parallel()
	for name, broken := range map[string]func(error) error{
		"an error": func(err error) error { return err },
		"a panic":  func(err error) error { panic(err) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pool := dbtest.New(t)
			log := &bytes.Buffer{}
			s := operations.NewStore(pool, operations.Options{Owner: "worker/1", TTL: time.Minute, Log: slog.New(slog.NewTextHandler(log, nil))})
			ctx := context.Background()
			in := intent(t, "charge", 1, 1)
			state := func() operations.State {
				t.Helper()
				op, err := s.Get(ctx, in.Key)
				require.NoError(t, err)
				return op.State
			}
			do := func(work func(context.Context, *operations.Lease) error) error {
				return s.Do(ctx, "charge", in.Key, operations.ClaimOptions{Outside: true}, work)
			}
			try := func(cause error) {
				t.Helper()
				require.ErrorContains(t, do(func(context.Context, *operations.Lease) error { return broken(cause) }), cause.Error())
			}
			wrong := errors.New("it cannot be entered")
			mustClaim(t, s, in)
			expire(t, pool, in.Key)
			for range 60 {
				require.NoError(t, do(func(ctx context.Context, l *operations.Lease) error {
					return s.Wait(ctx, l, operations.Wait{Reason: "more items"})
				}))
			}
			for range 49 {
				try(wrong)
				require.Equal(t, operations.Running, state())
				expire(t, pool, in.Key)
			}
			require.ErrorIs(t, do(func(context.Context, *operations.Lease) error { return io.ErrUnexpectedEOF }), io.ErrUnexpectedEOF)
			require.Equal(t, operations.Running, state(), "the database was away")
			expire(t, pool, in.Key)
			try(wrong)
			op, err := s.Get(ctx, in.Key)
			require.NoError(t, err)
			require.Equal(t, operations.Stuck, op.State)
			require.True(t, op.OutcomeUnknown, "one of them may have reached the provider")
			require.Contains(t, *op.Error, "it cannot be entered")
			require.Equal(t, name == "a panic", bytes.Contains(log.Bytes(), []byte("do_test.go")), "the log has the stack of a panic")

			require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
				if err := s.SendRound(ctx, tx, op); err != nil {
					return err
				}
				return s.RecordAction(ctx, tx, op, operations.Action{Name: "replay", Actor: "ada", Reason: "it is mended"})
			}))
			try(wrong)
			require.Equal(t, operations.Running, state(), "a person has sent it round, so the count begins again")
		})
	}
}

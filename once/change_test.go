package once_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/onceadmin"
)

func TestOnCommit_GetsABusyLockHoweverItReportsTheTimeout(t *testing.T) {
	const update = `UPDATE accounts SET balance = balance + 1 WHERE id = 1 RETURNING id`
	exec := func(tx pgx.Tx) error { _, err := tx.Exec(ctx, update); return err }
	flatten := func(err error) error { return errors.New(err.Error()) }
	for name, c := range map[string]struct {
		send   func(pgx.Tx) error
		report func(error) error
	}{
		"Exec":      {exec, flatten},
		"snoozed":   {exec, func(error) error { return once.Snooze(time.Hour) }},
		"ignored":   {exec, func(error) error { return nil }},
		"savepoint": {func(tx pgx.Tx) error { return pgx.BeginFunc(ctx, tx, exec) }, flatten},
		"next statement": {func(tx pgx.Tx) error {
			_ = exec(tx)
			return tx.QueryRow(ctx, `SELECT`).Scan()
		}, func(err error) error { return err }},
		"QueryRow": {func(tx pgx.Tx) error { return tx.QueryRow(ctx, update).Scan(new(int)) }, flatten},
		"Query": {func(tx pgx.Tx) error {
			rows, _ := tx.Query(ctx, update)
			_, err := pgx.CollectRows(rows, pgx.RowTo[int])
			return err
		}, flatten},
		"SendBatch": {func(tx pgx.Tx) error {
			var batch pgx.Batch
			batch.Queue(update)
			return tx.SendBatch(ctx, &batch).Close()
		}, flatten},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAccounts(t, 2, time.Hour)
			release := a.hold(1)
			f := a.With(a.Config()).Handling(func(_ context.Context, op *once.Op, _ optest.Params) (string, error) {
				op.OnCommit(func(_ context.Context, tx pgx.Tx) error {
					if err := c.send(tx); err != nil {
						release()
						return c.report(err)
					}
					return nil
				})
				return "ok", nil
			})
			op := f.MustRun(f.Enqueue(1))
			require.True(t, op.Succeeded(), op.Error)
			require.Equal(t, 1, f.Count(`accounts WHERE balance = 1`))
		})
	}
}

func TestChanges_DoNotRepeatAfterAStatementEndsTheTransaction(t *testing.T) {
	const insert = `INSERT INTO changes DEFAULT VALUES`
	type change = func(context.Context, pgx.Tx) error
	for name, register := range map[string]func(*once.Op, change) error{
		"OnCommit": func(op *once.Op, fn change) error { op.OnCommit(fn); return nil },
		"OnFailure": func(op *once.Op, fn change) error {
			op.OnFailure(func(ctx context.Context, tx pgx.Tx, _ error) error { return fn(ctx, tx) })
			return once.Decline(errors.New("no funds"))
		},
		"StuckError": func(_ *once.Op, fn change) error { return &once.StuckError{OnCommit: fn} },
	} {
		t.Run(name, func(t *testing.T) {
			f := optest.New(t)
			f.Exec(`CREATE TABLE changes ()`)
			run := func(statements ...string) (optest.Fixture, once.Operation) {
				f := f.With(f.Config()).Handling(func(_ context.Context, op *once.Op, _ optest.Params) (string, error) {
					return "", register(op, func(ctx context.Context, tx pgx.Tx) error {
						for _, sql := range statements {
							if direct, ok := strings.CutPrefix(sql, "conn: "); ok { // cannot be refused
								_, _ = tx.Conn().Exec(ctx, direct)
							} else if strings.HasSuffix(sql, "CHAIN") {
								_ = tx.QueryRow(ctx, sql).Scan()
							} else {
								_, _ = tx.Exec(ctx, sql)
							}
						}
						return nil
					})
				})
				key := f.Enqueue(fmt.Sprint(statements))
				_, _ = f.Run(ctx, key, nil)
				return f, f.Read(key)
			}

			for _, sql := range []string{"ROLLBACK", " commit;", "END", "ABORT WORK", "ROLLBACK AND CHAIN"} {
				_, op := run(insert, sql, insert)
				assert.Equal(t, once.Stuck, op.State, sql)
				assert.NoError(t, onceadmin.Available(op, op.UpdatedAt).Retry.Err, sql)
				require.Zero(t, f.Count(`changes`), sql)
			}

			worker, op := run("conn: ROLLBACK", insert, "BEGIN")
			require.Equal(t, once.ReasonTransactionEnded, op.Reason)
			require.NoError(t, onceadmin.Available(op, op.UpdatedAt).Resolve.Err)
			f.Exec(`UPDATE operations SET outcome_unknown = true WHERE op_key = $1`, op.Key) // as after a crash
			require.NoError(t, worker.Wake(ctx, op.Key))
			require.Equal(t, once.ReasonTransactionEnded, f.Read(op.Key).Reason)
			op, err := worker.Driver().ForceRun(ctx, op.Key, nil)
			require.NoError(t, err)
			require.Equal(t, once.Stuck, op.State)
			require.Zero(t, f.Count(`changes`))

			_, op = run("conn: COMMIT", insert)
			require.NotEqual(t, once.Running, op.State)
			require.Zero(t, f.Count(`changes`))

			run("SAVEPOINT a", insert, "ROLLBACK TO a", insert)
			require.Equal(t, 1, f.Count(`changes`))
		})
	}
}

func TestOnCommit_IsRetriedAtOnceOnlyIfALockHasFailedItsTransaction(t *testing.T) {
	f := optest.New(t)
	raise := func(tx pgx.Tx, condition string) error {
		_, err := tx.Exec(ctx, `DO 'BEGIN RAISE `+condition+`; END'`)
		return err
	}
	for name, tc := range map[string]struct {
		first func(pgx.Tx) error // later tries succeed
		tries int
		want  once.Outcome
	}{
		"deadlock": {
			func(tx pgx.Tx) error { _ = raise(tx, "deadlock_detected"); return once.Decline(nil) }, 2, once.Succeeded,
		},
		"constraint": {func(tx pgx.Tx) error { return once.Decline(raise(tx, "check_violation")) }, 1, once.Declined},
		"recovered in a savepoint": {func(tx pgx.Tx) error {
			_ = pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) error { return raise(tx, "lock_not_available") })
			return nil
		}, 1, once.Succeeded},
		"rolled back": {func(tx pgx.Tx) error { _ = raise(tx, "lock_not_available"); return tx.Rollback(ctx) }, 1, ""},
	} {
		op, tries := f.Lease(f.Enqueue(name)), 0
		op.OnCommit(func(_ context.Context, tx pgx.Tx) error {
			if tries++; tries == 1 {
				return tc.first(tx)
			}
			return nil
		})
		require.NoError(t, complete(op), name)
		require.Equal(t, []any{tc.want, tc.tries}, []any{f.Read(op.Key).Outcome, tries}, name)
	}
}

func TestOnCommit_ADeferredRollbackDoesNotHideACommit(t *testing.T) {
	f := optest.New(t)
	op := f.Lease(f.Enqueue(1))
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		defer tx.Rollback(ctx)
		_, err := tx.Conn().Exec(ctx, `ROLLBACK; CREATE TABLE changes (); COMMIT`)
		return err
	})
	require.NoError(t, complete(op))
	require.Equal(t, "stuck transaction_ended", describeRow(f.Read(op.Key)))
}

func TestOnCommit_IsNotRepeatedAfterAStallIfItHasCommittedOrIsRunning(t *testing.T) {
	f := optest.New(t)
	for name, change := range map[string]func(context.Context, pgx.Tx){
		"committed": func(ctx context.Context, tx pgx.Tx) {
			_, err := tx.Conn().Exec(ctx, `ROLLBACK; CREATE TABLE changes (); COMMIT`)
			assert.NoError(t, err)
			once.StallCommits(f.Client)
		},
		"running": func(context.Context, pgx.Tx) {
			once.StallCommits(f.Client)
			<-t.Context().Done()
			runtime.Goexit() // the connection is gone by now
		},
	} {
		var tries atomic.Int32
		op := f.Lease(f.Enqueue(name))
		op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
			if tries.Add(1) == 1 {
				change(ctx, tx)
			}
			return nil
		})
		_ = complete(op) // the stall closes a connection, which can fail the release
		require.EqualValues(t, 1, tries.Load(), name)
	}
}

package onceriver_test

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/onceriver"
	"once/oncesql"
)

// useRiver gives the fixture's client a queue. The River client, which is not started, works only "transfers".
func useRiver(f optest.Fixture) *river.Client[pgx.Tx] {
	driver, logger := riverpgxv5.New(f.Pool), slog.New(slog.DiscardHandler)
	migrator, err := rivermigrate.New(driver, &rivermigrate.Config{Logger: logger})
	require.NoError(f.T, err)
	_, err = migrator.Migrate(f.T.Context(), rivermigrate.DirectionUp, nil)
	require.NoError(f.T, err)

	workers := river.NewWorkers()
	river.AddWorker(workers, onceriver.NewWorker(f.Client))
	client, err := river.NewClient(driver, &river.Config{
		Queues: map[string]river.QueueConfig{"transfers": {MaxWorkers: 4}}, Workers: workers, Logger: logger,
	})
	require.NoError(f.T, err)
	f.SetQueue(onceriver.Queue{Client: client, Names: map[string]string{"transfer": "transfers"}})
	return client
}

func TestRiver_RunsEachOperationToItsEnd(t *testing.T) {
	f := optest.New(t).Handling(func(_ context.Context, op *once.Op, p optest.Params) (string, error) {
		if p.ID == "retried" && op.Claims == 1 {
			return "", io.EOF
		}
		return "ok", nil
	})
	client, ctx := useRiver(f), t.Context()
	require.ErrorIs(t, pgx.BeginFunc(ctx, f.Pool, func(tx pgx.Tx) error {
		_, err := optest.Transfer.EnqueueTx(ctx, f.Client, tx, optest.Params{ID: "rolled back"}, nil)
		require.NoError(t, err)
		return io.EOF
	}), io.EOF)
	require.Zero(t, f.Count(`river_job`))

	lost := f.Enqueue("lost")
	f.Exec(`DELETE FROM river_job`)
	f.Advance(2 * time.Hour)
	duplicated, retried := f.Enqueue("duplicated"), f.Enqueue("retried")
	f.Enqueue("duplicated")

	require.NoError(t, client.Start(ctx))
	defer func() { require.NoError(t, client.Stop(ctx)) }()
	running, stop := context.WithCancel(ctx)
	var sweeper sync.WaitGroup
	defer sweeper.Wait()
	defer stop()
	sweeper.Go(func() { f.RunSweeper(running) })

	require.Eventually(t, func() bool {
		return f.Count(`operations WHERE outcome = 'succeeded'`) == 3 &&
			f.Count(`river_job WHERE state <> 'completed'`) == 0
	}, time.Minute, 20*time.Millisecond)
	require.Equal(t, []int64{1, 1, 2},
		[]int64{f.Read(lost).Claims, f.Read(duplicated).Claims, f.Read(retried).Claims})
}

func TestQueue_Redelivery(t *testing.T) {
	f := optest.New(t).With(once.Config{LeaseTTL: time.Minute}).Handling(optest.Succeed)
	useRiver(f)
	key := f.Enqueue(1)
	sweepAfterAnHour := func() {
		f.Advance(time.Hour)
		require.Equal(t, 1, f.MustSweep())
	}

	// The job is still in a backlog.
	f.Exec(`UPDATE river_job SET scheduled_at = now() - interval '59 minutes'`)
	sweepAfterAnHour()
	require.Equal(t, 1, f.Count(`river_job`))

	// An operator's retry gets a job despite the backlog.
	require.NoError(t, f.Commands.Retry(t.Context(), f.Read(key), nil))
	f.MustSweep()
	require.Equal(t, 2, f.Count(`river_job WHERE priority = 2`))

	// An expired lease goes ahead of the backlog.
	f.Lease(key)
	sweepAfterAnHour()
	require.Equal(t, 1, f.Count(`river_job WHERE priority = 1`))

	// So does the replacement for a lost recovery job.
	sweepAfterAnHour()
	require.Equal(t, 2, f.Count(`river_job WHERE priority = 1`))

	// A worker fetched the old job and died. Only newer jobs are queued.
	f.Exec(`UPDATE operations SET failures = 0`)
	f.Exec(`UPDATE river_job SET state = 'running' WHERE scheduled_at < now() - interval '30 minutes'`)
	sweepAfterAnHour()
	require.Equal(t, 3, f.Count(`river_job WHERE priority = 1`))
}

func TestWorker_OutlastsTheKindsTimeout(t *testing.T) {
	f := optest.New(t)
	optest.Transfer.WithTimeout(time.Hour).Handle(f.Client, optest.Succeed)
	job := &river.Job[onceriver.Args]{Args: onceriver.Args{OpKind: optest.Transfer.Name()}}
	require.InDelta(t, time.Hour+30*time.Second, onceriver.NewWorker(f.Client).Timeout(job), float64(29*time.Second))
}

// River can rescue a job that is still running. https://github.com/riverqueue/river/issues/1302
func TestWorker_SnoozesOnlyJobsThatAreStillNeeded(t *testing.T) {
	f := optest.New(t)
	work := func(f optest.Fixture, args onceriver.Args) error {
		return onceriver.NewWorker(f.Client).Work(t.Context(), &river.Job[onceriver.Args]{Args: args})
	}
	key, snoozed := f.Enqueue(1), river.JobSnooze(0) // matches any duration
	require.ErrorIs(t, work(f, onceriver.Args{Key: key}), snoozed, "an unknown kind")

	f = f.Handling(optest.Succeed)
	op := f.Lease(key)
	require.NoError(t, work(f, onceriver.Args{Key: key}), "a duplicate")

	unlock := f.Lock(key)
	require.ErrorIs(t, work(f, onceriver.Args{Key: key, Early: true}), snoozed, "a wake-up that cannot be stored")
	unlock()
	require.NoError(t, work(f, onceriver.Args{Key: key, Early: true}), "a wake-up during a lease")
	require.NoError(t, op.Finish(t.Context(), nil, once.Snooze(time.Hour)))
	require.Equal(t, once.Pending, op.State)
}

func TestRiver_GetsOperationsFromDatabaseSQLAtTheNextSweep(t *testing.T) {
	f := optest.New(t).Handling(func(context.Context, *once.Op, optest.Params) (string, error) { return "ok", nil })
	useRiver(f)
	db := stdlib.OpenDBFromPool(f.Pool)
	defer db.Close()
	tx, err := db.Begin()
	require.NoError(t, err)
	defer func() { _ = tx.Rollback() }()
	_, err = oncesql.Enqueue(t.Context(), optest.Transfer, f.Client, tx, optest.Params{ID: "a"}, nil)
	require.NoError(t, err)
	require.NoError(t, tx.Commit())

	_, err = f.Sweep(t.Context())
	require.NoError(t, err)
	require.Equal(t, 1, f.Count(`river_job`))
}

package oncestripe

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/store"
	"once/oncesql"
)

func (m *mirror) request(subjects ...string) {
	require.NoError(m.t, pgx.BeginFunc(m.t.Context(), m.Pool, func(tx pgx.Tx) error {
		return m.events.RequestSyncTx(m.t.Context(), tx, "plan", subjects...)
	}))
}

// visit stores the request of a success page whose visitor does not wait for the read.
func visit(ctx context.Context, ev *Events, subject string) error {
	rec, err := ev.newRequest("plan", subject)
	rec.Visitor = true
	return errors.Join(err, ev.inTx(ctx, func(tx pgx.Tx) error {
		_, _, err := ev.enqueueVisitorRequest(ctx, tx, rec)
		return err
	}))
}

func TestRequestSync_IsNotServedByAReadDuringItsTransaction(t *testing.T) {
	m := newMirror(t)
	tx, err := m.DB.BeginTx(t.Context(), nil)
	require.NoError(t, err)
	require.NoError(t, oncesql.RequestSync(t.Context(), m.events, tx, "plan", "cus_1"))
	m.change("before the commit")
	m.deliver()
	m.Drain()

	m.status.Store("after the commit")
	require.NoError(t, tx.Commit())
	m.Drain()
	m.requireCopy("after the commit")
}

func TestRequestSync_DoesNotBringBackACanceledPlan(t *testing.T) {
	m := newMirror(t)
	m.afterRead = func() {
		m.start()
		m.change("canceled")
		m.deliver()
		m.runPending()
	}
	m.status.Store("active")
	m.request("cus_1")
	m.Drain()
	m.requireCopy("canceled")
	require.EqualValues(t, 2, m.reads.Load(), "the event's read began after the request's first claim")
}

func TestRequestSync_RefusesBadInputAndStoresNothing(t *testing.T) {
	m := newMirror(t)
	require.NoError(t, pgx.BeginFunc(t.Context(), m.Pool, func(tx pgx.Tx) error {
		require.ErrorContains(t, m.events.RequestSyncTx(t.Context(), tx, "plans", "cus_1"), "no Sync route")
		require.ErrorContains(t, m.events.RequestSyncTx(t.Context(), tx, "plan", "cus_1", ""), "empty")
		return nil
	}))
	require.ErrorContains(t, m.events.SyncAndWait(t.Context(), "plan", "cus_\x00"), "control characters")
	require.Empty(t, m.list(store.EventRecordPrefix))
}

func TestRequestSync_IsLeftByAnOlderWorkerAndExpires(t *testing.T) {
	m := newMirror(t)
	m.status.Store("active")
	m.request("cus_1")

	type record040 struct{ Route, Event, Object, Subject, Recorded string }
	old := once.NewClient(m.Pool, new(m.Client.Config()))
	once.NewKind[record040, any](store.EventRecordPrefix+"plan", nil).
		Handle(old, func(context.Context, *once.Op, record040) (any, error) { return nil, nil })
	_, err := old.Sweep(t.Context())
	require.NoError(t, err)
	m.Drain()
	m.requireCopy("active")

	require.NoError(t, m.events.SyncAndWait(t.Context(), "plan", "cus_1"))
	for _, want := range []int{2, 0} {
		m.Advance(18 * 24 * time.Hour)
		m.fetch()
		require.Len(t, m.list(store.EventRecordPrefix), want)
	}
}

func TestSyncAndWait_ReturnsAfterANewRead(t *testing.T) {
	m := newMirror(t)
	for _, status := range []string{"incomplete", "active"} {
		m.status.Store(status)
		require.NoError(t, m.events.SyncAndWait(t.Context(), "plan", "cus_1"))
		m.requireCopy(status)
	}
}

func TestSyncAndWait_LetsTheReadGoOnWhenItsContextEnds(t *testing.T) {
	m := newMirror(t)
	ctx, cancel := context.WithCancel(t.Context())
	returned := make(chan struct{})
	m.startWith(Sync("plan", m.since, customerOf, func(ctx context.Context, op *once.Op, customer string) error {
		cancel()
		<-returned
		if ctx.Err() != nil {
			t.Error("the read was interrupted")
		}
		return m.sync(ctx, op, customer)
	}, subscriptionUpdated))
	m.status.Store("active")
	require.ErrorIs(t, m.events.SyncAndWait(ctx, "plan", "cus_1"), context.Canceled)
	close(returned)

	_, err := m.events.records("plan").Wait(t.Context(), m.Client, m.list(store.EventRecordPrefix)[0].Key)
	require.NoError(t, err)
	m.requireCopy("active")
}

func TestSyncAndWait_CostsFewReadsForManyReloads(t *testing.T) {
	m := newMirror(t)
	m.status.Store("active")
	for range 10 {
		reloads := make(chan error)
		for range 10 {
			go func() { reloads <- visit(t.Context(), m.events, "cus_1") }()
		}
		for range 10 {
			require.NoError(t, <-reloads)
		}
		m.Advance(5 * time.Second)
		_, err := m.Client.Sweep(t.Context())
		require.NoError(t, err)
	}
	m.status.Store("canceled")
	require.NoError(t, visit(t.Context(), m.events, "cus_1"))
	m.Drain()
	m.requireCopy("canceled")
	require.LessOrEqual(t, m.reads.Load(), int32(6))
}

func TestSyncAndWait_CancelsARequestThatIsNotReadInTime(t *testing.T) {
	m := newMirror(t)
	m.Exec(`
		CREATE FUNCTION delay() RETURNS trigger LANGUAGE plpgsql
			AS $$ BEGIN NEW.created_at = now() - interval '10 minutes'; RETURN NEW; END $$;
		CREATE TRIGGER delay BEFORE INSERT ON operations FOR EACH ROW EXECUTE FUNCTION delay()`)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.ErrorContains(t, m.events.SyncAndWait(ctx, "plan", "cus_1"), "not read in time")
	require.Equal(t, once.Canceled, m.list(store.EventRecordPrefix)[0].Outcome)
}

func TestSyncAndWait_TakesOverARequestThatAnOlderWorkerHasLeft(t *testing.T) {
	m := newMirror(t)
	m.status.Store("active")
	m.Exec(`
		CREATE FUNCTION leave() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			UPDATE operations
			SET state = 'waiting', reason = 'unknown_params', claims = 5, errors = 5, due_at = now() + '1 hour';
			RETURN NULL;
		END $$;
		CREATE TRIGGER leave AFTER INSERT ON operations FOR EACH ROW EXECUTE FUNCTION leave()`)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, m.events.SyncAndWait(ctx, "plan", "cus_1"))
	m.requireCopy("active")
}

func TestSyncAndWait_PagesNobodyIfTheReadKeepsFailing(t *testing.T) {
	stuck := once.MarkStuck(errors.New("no account"))
	for name, fail := range map[string]func(*once.Op) error{
		"error":  func(*once.Op) error { return errors.New("no response") },
		"stuck":  func(*once.Op) error { return stuck },
		"snooze": func(*once.Op) error { return once.Snooze(time.Hour) },
		"panic":  func(*once.Op) error { panic("no customer") },
		"stuck in OnCommit": func(op *once.Op) error {
			op.OnCommit(func(context.Context, pgx.Tx) error { return stuck })
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMirror(t)
			m.startWith(Sync("plan", m.since, customerOf, func(_ context.Context, op *once.Op, _ string) error {
				m.reads.Add(1)
				return fail(op)
			}, subscriptionUpdated))
			require.Error(t, m.events.SyncAndWait(t.Context(), "plan", "cus_1"))
			require.EqualValues(t, 1, m.reads.Load(), "the visitor does not wait for the retries")
			m.Drain()

			request := m.list(store.EventRecordPrefix)[0]
			require.Equal(t, once.Canceled, request.Outcome)
			require.True(t, request.FinishedAt.Before(request.DeadlineAt))
			require.EqualValues(t, 3, m.reads.Load())
		})
	}
}

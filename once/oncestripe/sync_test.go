package oncestripe

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/store"
)

const subscriptionCreated, subscriptionUpdated = "customer.subscription.created", "customer.subscription.updated"

type subscription struct {
	ID       string `json:"id"`
	Customer string `json:"customer"`
	Status   string `json:"status"`
}

func customerOf(s subscription) (string, error) { return s.Customer, nil }

// mirror is a service that copies the status of a customer's subscription.
type mirror struct {
	*seller
	status    atomic.Value // at Stripe
	reads     atomic.Int32
	afterRead func()
}

func newMirror(t *testing.T) *mirror {
	m := &mirror{seller: newSeller(t)}
	m.Exec(`CREATE TABLE plans (customer text PRIMARY KEY, status text)`)
	m.start()
	return m
}

func (m *mirror) start() {
	m.startWith(Sync("plan", m.since, customerOf, m.sync, subscriptionCreated, subscriptionUpdated))
}

func (m *mirror) sync(_ context.Context, op *once.Op, customer string) error {
	status := m.status.Load()
	if m.reads.Add(1) == 1 && m.afterRead != nil {
		m.afterRead()
	}
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `INSERT INTO plans VALUES ($1, $2) ON CONFLICT (customer) DO UPDATE SET status = $2`,
			customer, status)
		return err
	})
	return nil
}

func (m *mirror) change(status string) {
	m.status.Store(status)
	m.sim.Emit(subscriptionUpdated, subscription{"sub_1", "cus_1", status})
}

func (m *mirror) requireCopy(want string) {
	m.t.Helper()
	var got string
	require.NoError(m.t, m.Pool.QueryRow(m.t.Context(), `SELECT status FROM plans`).Scan(&got))
	require.Equal(m.t, want, got)
}

// runPending runs the pending records on the latest process.
func (m *mirror) runPending() {
	for _, op := range m.list(store.EventRecordPrefix) {
		if op.State == once.Pending {
			_, err := m.Client.Run(m.t.Context(), op.Key, nil)
			assert.NoError(m.t, err)
		}
	}
}

// https://github.com/laravel/cashier-stripe/issues/1201
func TestSync_CopiesTheLatestStateWhateverTheOrderOfEvents(t *testing.T) {
	m := newMirror(t)
	m.change("active")
	m.deliver()
	m.Drain()
	m.sim.Emit(subscriptionCreated, subscription{"sub_1", "cus_1", "incomplete"})
	m.sim.Emit(subscriptionCreated, subscription{ID: "sub_2"})
	m.deliver()
	m.Drain()
	m.requireCopy("active")
	require.EqualValues(t, 2, m.reads.Load())
}

func TestSync_DoesNotCommitAReadThatAnotherHasOvertaken(t *testing.T) {
	m := newMirror(t)
	m.afterRead = func() {
		m.start()
		m.change("canceled")
		m.deliver()
		m.runPending()
	}
	m.change("active")
	m.deliver()
	m.runPending()
	m.requireCopy("canceled")
	m.Drain()
	m.requireCopy("canceled")
	require.EqualValues(t, 2, m.reads.Load(), "the second read covers the first event")
}

// If reads were numbered, the read after the failover would get the number that the slow read has noted.
func TestSync_DoesNotCommitAReadThatIsOvertakenAfterAFailover(t *testing.T) {
	m := newMirror(t)
	m.change("trialing")
	m.deliver()
	m.runPending()

	m.reads.Store(0)
	m.afterRead = func() {
		m.Exec(`DELETE FROM once_stripe_syncs`) // the failover loses the first read, but keeps the slow read's lease
		m.start()
		m.change("canceled")
		m.deliver()
		m.runPending()
	}
	m.change("active")
	m.deliver()
	m.runPending()
	m.requireCopy("canceled")
}

func TestSync_ReadsAgainForAnEventThatArrivesDuringARead(t *testing.T) {
	m := newMirror(t)
	m.Client.Driver().DisablePacing() // the rate limit would hold back the second read too
	m.afterRead = func() {
		m.change("canceled")
		m.deliver()
		m.runPending()
		assert.EqualValues(t, 1, m.reads.Load(), "a process reads a subject one run at a time")
	}
	m.change("active")
	m.deliver()
	m.Drain()
	m.requireCopy("canceled")
}

func TestSync_CostsFewReadsForABurst(t *testing.T) {
	m := newMirror(t)
	for range 50 {
		m.change("active")
	}
	m.deliver()
	var runs sync.WaitGroup
	for _, op := range m.list(store.EventRecordPrefix) {
		runs.Go(func() {
			_, err := m.Client.Run(t.Context(), op.Key, nil)
			assert.NoError(t, err)
		})
	}
	runs.Wait()
	m.Drain()
	m.requireCopy("active")
	require.EqualValues(t, 1, m.reads.Load())
	require.Len(t, m.list(store.EventRecordPrefix), 50)
}

func TestSync_EndsCurrentAfterARestore(t *testing.T) {
	m := newMirror(t)
	m.change("active")
	m.deliver()
	m.Drain()
	backup := m.Backup()
	m.change("canceled")
	m.deliver()
	m.Drain()
	m.Restore(backup)
	m.Advance(time.Hour)
	m.Drain()
	m.requireCopy("canceled")
}

func TestSync_ReadsWhenAStuckEventIsRetried(t *testing.T) {
	m := newMirror(t)
	noSubject := func(subscription) (string, error) { return "", errors.New("no customer") }
	m.startWith(Sync("plan", m.since, noSubject, m.sync, subscriptionUpdated))
	m.change("active")
	m.deliver()
	m.start()
	m.retry(m.requireAlerts(ReasonUnroutedEvent)[0])
	m.requireCopy("active")
}

// A step's result would be committed from its checkpoint, however old, and its effect repeated for every event.
func TestSync_RefusesSteps(t *testing.T) {
	m := newMirror(t)
	m.startWith(Sync("plan", m.since, customerOf, func(ctx context.Context, op *once.Op, _ string) error {
		_, err := once.Call(ctx, op, once.Step[int32]{
			Name: "read", Send: func(context.Context, *once.CallInfo) (int32, error) { return m.reads.Add(1), nil },
		})
		return err
	}, subscriptionUpdated))
	m.change("active")
	m.deliver()
	m.Drain()
	m.requireAlerts(once.ReasonInvalidStep)
	require.Zero(t, m.reads.Load())
}

package oncestripe

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/store"
	"once/onceadmin"
	"once/oncemigrate"
	"once/stripesim"
)

// erase pays a session and restores a backup from five hours before, two days later. It returns when that was paid.
func (s *seller) erase(id string) (paidAt time.Time) {
	s.start(completed, paidLater)
	backup := s.Backup()
	s.Advance(5 * time.Hour)
	paidAt = s.Now()
	s.pay(completed, id)
	s.deliver()
	s.Restore(backup)
	s.Advance(48 * time.Hour)
	return paidAt
}

func (s *seller) requireGrantDueAt(want time.Time) {
	s.t.Helper()
	require.Len(s.t, s.list("grant"), 1)
	require.WithinDuration(s.t, want, s.list("grant")[0].CreatedAt, 5*time.Minute)
}

func TestFetch_RecoversErasedEventsWithTheirObjectsFirstTime(t *testing.T) {
	s := newSeller(t)
	paidAt := s.erase("cs_1")
	s.pay(paidLater, "cs_1")
	s.config.ScanName = "set while rotating keys"
	s.start(completed, paidLater)
	s.Drain()
	s.requireGrantDueAt(paidAt)
	require.Equal(t, 1, s.lists)
}

// With the later event's time, a step would rely on an idempotency key that has expired.
func TestRunAt_OfADeliveryIsNoLaterThanTheEarliestCursor(t *testing.T) {
	s := newSeller(t)
	s.erase("cs_1")
	s.start(paidLater) // an older release
	s.fetch()
	s.start(completed, paidLater)
	s.pay(paidLater, "cs_1")
	s.deliver()
	s.requireGrantDueAt(s.since)
}

func TestRunAt_IsNoLaterThanAHeldCursor(t *testing.T) {
	s := newSeller(t)
	s.erase("cs_1")
	first, kept := s.since, s.route(paidLater)
	s.since = s.Now()
	s.startWith(s.route(completed), kept)
	s.pay(paidLater, "cs_1")
	s.fetch()
	s.requireGrantDueAt(first)
}

func TestRunAt_IsNoLaterThanAStuckEventOfTheObject(t *testing.T) {
	s := newSeller(t)
	paidAt := s.erase("cs_1")
	s.fix = broken
	s.fetch()
	s.fix = nil
	s.pay(paidLater, "cs_1")
	s.fetch()
	s.requireGrantDueAt(paidAt)
}

func TestRunAt_OfARetryIsThatOfTheDelivery(t *testing.T) {
	s := newSeller(t)
	s.erase("cs_1")
	s.start(completed, paidLater)
	s.fix = broken
	s.pay(paidLater, "cs_1")
	s.deliver()
	s.fix = nil
	stuck := s.requireAlerts(ReasonUnroutedEvent)[0]
	require.NoError(t, onceadmin.NewCommands(s.Pool).Retry(t.Context(), stuck, nil))
	_, err := s.Client.Run(t.Context(), stuck.Key, nil)
	require.NoError(t, err)
	s.requireGrantDueAt(s.since)
}

func TestSince_RecoversEveryTypeAfterARestoreToBeforeItsRelease(t *testing.T) {
	s := newSeller(t)
	beforeTheRoute := s.Backup()
	s.start(completed)
	beforeTheType := s.Backup()
	s.pay(completed, "first")
	s.Advance(time.Hour)
	s.start(completed, paidLater)
	s.pay(paidLater, "second")
	s.deliver()
	s.Advance(time.Hour)

	s.Restore(beforeTheType)
	s.start(completed, paidLater)
	s.Drain()
	require.ElementsMatch(t, []string{"first", "second"}, s.granted())
	s.Restore(beforeTheRoute) // the process runs on
	s.Drain()
	require.ElementsMatch(t, []string{"first", "second"}, s.granted())
	s.requireAlerts()
}

func TestSince_LimitsTheFetchOfEachTypeButNotDeliveries(t *testing.T) {
	s := newSeller(t)
	s.pay(completed, "fetched")
	s.pay(paidLater, "handled by the old code")
	s.lose()
	first := s.route(completed)
	s.since = s.Now().Add(time.Hour)
	s.startWith(first, s.route(paidLater))
	s.pay(paidLater, "delivered")
	s.deliver()
	s.fetch()
	s.Advance(2 * time.Hour)
	s.pay(paidLater, "later")
	s.fetch()
	require.ElementsMatch(t, []string{"fetched", "delivered", "later"}, s.granted())

	s.since = s.since.Add(-24 * time.Hour) // a rollback
	s.start(completed, paidLater)
	s.fetch()
	require.Len(t, s.granted(), 3)
}

func TestSince_OverThirtyDaysBackIsNotAGap(t *testing.T) {
	s := newSeller(t)
	s.pay(completed, "cs_1")
	s.Advance(29 * 24 * time.Hour)
	s.since = s.since.AddDate(-1, 0, 0)
	s.start(completed)
	s.Advance(time.Hour)
	s.Drain()
	require.Equal(t, []string{"cs_1"}, s.granted())
	s.requireAlerts()
}

func TestSince_FarInTheFutureIsRefusedAndNotStored(t *testing.T) {
	s := newSeller(t)
	s.since = s.since.AddDate(1, 0, 0)
	_, err := newClient(s.sim, Config{}).ReceiveEvents(t.Context(), s.Client, s.route(completed))
	require.ErrorContains(t, err, "over a week away")

	s.since = s.since.AddDate(-1, 0, -1)
	s.start(completed)
	s.pay(completed, "cs_1")
	s.fetch()
	require.Equal(t, []string{"cs_1"}, s.granted())
}

// hold loses a sale, and restarts with a since from the clock.
func (s *seller) hold() (constant time.Time) {
	s.start(completed, paidLater)
	s.pay(completed, "in the gap")
	s.lose()
	s.Advance(3 * time.Hour)
	constant, s.since = s.since, s.Now()
	s.start(completed, paidLater)
	s.requireAlerts(ReasonSinceTooLate)
	s.pay(completed, "delivered")
	s.deliver()
	s.pay(completed, "after the gap")
	s.Advance(time.Hour)
	s.Drain()
	s.retry(s.requireAlerts(ReasonSinceTooLate)[0])
	require.Equal(s.t, []string{"delivered"}, s.granted())
	return constant
}

func TestSince_ThatIsLaterThanTheCursorHoldsItUntilCorrected(t *testing.T) {
	s := newSeller(t)
	s.since = s.hold()
	s.start(completed, paidLater)
	s.Drain()
	require.ElementsMatch(t, []string{"in the gap", "delivered", "after the gap"}, s.granted())
	s.requireAlerts()
}

func TestSince_SkipsOnlyTheGapThatAnOperatorHasAccepted(t *testing.T) {
	s := newSeller(t)
	s.hold()
	accepted := s.since
	s.abandon(s.requireAlerts(ReasonSinceTooLate)[0])
	s.since = s.Now()
	s.start(completed, paidLater)
	s.requireAlerts(ReasonSinceTooLate)
	s.fetch()
	s.requireAlerts(ReasonSinceTooLate)

	s.since = accepted
	s.start(completed, paidLater)
	s.fetch()
	s.Drain()
	require.ElementsMatch(t, []string{"delivered", "after the gap"}, s.granted())
	s.requireAlerts()
}

func TestCatchUp_NeedsAttentionIfNoProcessFetches(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	s.pay(completed, "lost")
	s.lose()
	s.Advance(3 * time.Hour)
	for range 101 {
		s.sim.Emit(completed, session{})
	}
	s.deliver()
	s.requireAlerts()
	s.Advance(31 * time.Minute)
	catchUp := s.requireAlerts("")[0]

	op, err := s.Client.Run(t.Context(), catchUp.Key, nil)
	require.NoError(t, err)
	require.True(t, op.Succeeded())
	require.Equal(t, []string{"lost"}, s.granted())
}

func TestCatchUp_NeedsAttentionIfFetchingKeepsFailing(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	s.pay(completed, "cs_1")
	s.sim.Inject(stripesim.FaultRule{Kind: "permission_denied"})
	sweepAfter := func(d time.Duration) {
		s.Advance(d)
		_, err := s.Client.Sweep(t.Context())
		require.NoError(t, err)
	}
	for _, wait := range []time.Duration{3 * time.Hour, 24 * time.Hour} { // abandoning it silences it only for a day
		sweepAfter(wait)
		s.requireAlerts()
		s.Advance(31 * time.Minute)
		s.abandon(s.requireAlerts("")[0])
	}
	sweepAfter(24 * time.Hour)
	s.sim.ClearFaults()
	s.Drain()
	require.Equal(t, []string{"cs_1"}, s.granted())
	s.requireAlerts()
}

func TestFetch_ReportsAGapOfOverThirtyDays(t *testing.T) {
	s := newSeller(t)
	s.start(completed, paidLater)
	s.pay(completed, "dropped")
	s.Advance(31 * 24 * time.Hour)
	s.pay(completed, "kept")
	s.Drain()
	s.fetch()
	require.Equal(t, []string{"kept"}, s.granted())
	s.retry(s.requireAlerts(ReasonEventsExpired)[0])
	s.requireAlerts(ReasonEventsExpired)
}

func TestFetch_FindsAnEventThatIsListedLate(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	s.Advance(time.Hour)
	s.fetch()
	s.sim.Advance(-5 * time.Minute)
	s.pay(completed, "cs_1")
	s.fetch()
	require.Equal(t, []string{"cs_1"}, s.granted())
}

// startCustom starts a process whose route calls handle with each event's ID.
func (s *seller) startCustom(handle func(id string) error) {
	route := func(_ context.Context, _ pgx.Tx, body []byte) error { return handle(decodeEvent(body).ID) }
	s.startWith(Requests{}.Route("custom", s.since, route, completed))
}

func TestFetch_DoesNotAdvanceOverACustomRoutesWorkThatARestoreErases(t *testing.T) {
	s := newSeller(t)
	var backup func()
	handled := 0
	s.startCustom(func(string) error {
		if handled++; handled == 1 {
			backup()
		}
		return nil
	})
	saved := s.Backup()
	backup = func() { s.Restore(saved) }
	s.pay(completed, "cs_1")
	s.Advance(time.Hour)
	require.Error(t, s.events.Fetch(t.Context()))
	s.fetch()
	require.Equal(t, 2, handled)
}

func TestFetch_ReadsABacklogInOrder(t *testing.T) {
	s := newSeller(t)
	var want, got []string
	s.startCustom(func(id string) error { got = append(got, id); return nil })
	for _, burst := range []int{300, maxListed + 150, 5, 2500, 1200, 1200, 600} {
		for i := range burst {
			want = append(want, s.sim.Emit(completed, session{}))
			if i%400 == 0 { // so that a burst spans several seconds on any machine
				s.sim.Advance(time.Second)
			}
		}
		s.Advance(20 * time.Hour)
	}
	s.fetch()
	require.Equal(t, want, got)
	require.Less(t, s.lists, 3*len(want)/100, "each page of 100 is read only a few times")
}

func TestFetch_EndsWhileEventsKeepArriving(t *testing.T) {
	s := newSeller(t)
	handled := 0
	emit := func() {
		s.sim.Emit(completed, session{})
		s.sim.Advance(time.Second)
	}
	s.startCustom(func(string) error {
		if handled++; handled < 5*maxListed {
			emit()
		}
		return nil
	})
	for range 2 * maxListed {
		emit()
	}
	s.fetch()
	require.Equal(t, 2*maxListed, handled)
}

func TestUpgrade_KeepsCursorsAndEventsThatWereSetAside(t *testing.T) {
	s := newSeller(t)
	beforeTheRoute := s.pay(completed, "handled by the old code")
	readTo, paidAt := s.Now().Unix()-1, s.Now()
	stuck, abandoned := s.pay(completed, "stuck"), s.pay(completed, "granted by hand")
	s.pay(completed, "finished")
	s.pay(completed, "lost")
	s.Advance(time.Hour)

	// The tables as 0.3.0 leaves them.
	s.Exec(`
		DROP TABLE once_stripe_syncs;
		ALTER TABLE once_stripe_cursors DROP added_at, ADD earlier jsonb, ADD since bigint, ADD reader text`)
	s.Exec(`INSERT INTO once_stripe_cursors VALUES ('/', 'grant', $1, $2, $3)`,
		completed, readTo-60, []string{beforeTheRoute})
	setAside := once.NewKind[map[string]any, any]("stripe-event-retry:grant", func(p map[string]any) once.ID {
		return once.ID{"eventId": p["event"]}
	})
	setAside.Handle(s.Client, func(_ context.Context, _ *once.Op, p map[string]any) (any, error) {
		if p["event"] == abandoned {
			return nil, once.Cancel(nil)
		}
		return nil, &once.StuckError{Reason: ReasonUnroutedEvent}
	})
	for event, object := range map[string]string{stuck: "stuck", abandoned: "granted by hand"} {
		params := map[string]any{"route": "grant", "event": event, "object": object}
		params["created"] = paidAt.Format(time.RFC3339)
		_, err := setAside.Enqueue(t.Context(), s.Client, params, nil)
		require.NoError(t, err)
	}
	grants.Handle(s.Client, func(context.Context, *once.Op, grant) (any, error) { return nil, nil })
	_, err := grants.Enqueue(t.Context(), s.Client, grant{Session: "finished", Credits: 100}, nil)
	require.NoError(t, err)
	s.Drain()

	migration, err := oncemigrate.Files.ReadFile("012_record_stripe_events.up.sql")
	require.NoError(t, err)
	s.Exec(string(migration))
	s.since, s.plan = s.since.Add(-time.Hour), "added by the release"
	s.start(completed)
	s.Drain()
	require.ElementsMatch(t, []string{"finished", "lost"}, s.granted())
	s.retry(s.requireAlerts(ReasonUnroutedEvent)[0])
	s.requireAlerts()

	key, err := grants.Key(grant{Session: "stuck"})
	require.NoError(t, err)
	op, err := s.Client.Get(t.Context(), key)
	require.NoError(t, err)
	require.WithinDuration(t, paidAt, op.CreatedAt, time.Minute)
	for _, op := range s.list(store.EventRecordPrefix) {
		fingerprint, err := store.Fingerprint(op.Params)
		require.NoError(t, err)
		require.Equal(t, fingerprint, op.Fingerprint, string(op.Params))
	}
}

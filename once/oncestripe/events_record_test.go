package oncestripe

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76/webhook"

	"once"
	"once/internal/store"
)

// receive delivers an event of the type completed, which the simulator does not have.
func (s *seller) receive(id, fields string) {
	s.t.Helper()
	body := fmt.Appendf(nil, `{"id":%q,"type":%q,"created":%d,%s}`, id, completed, s.Now().Unix(), fields)
	signed := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{Payload: body, Secret: s.sim.WebhookSecret})
	require.NoError(s.t, s.webhook.Receive(s.t.Context(), body, signed.Header))
}

func TestEvents_ConflictIfParametersThatAreNotAnObjectDiffer(t *testing.T) {
	s := newSeller(t)
	kind := once.NewKind[int, any]("credit", func(int) once.ID { return once.ID{"session": "cs_1"} })
	s.startWith(RouteTo(kind, s.since, func(o session) (int, bool, error) { return o.Amount, true, nil }, completed))
	kind.Handle(s.Client, func(context.Context, *once.Op, int) (any, error) { return nil, once.Cancel(nil) })
	s.pay(completed, "cs_1")
	s.pay(completed, "cs_1")
	s.Drain()
	s.requireAlerts()

	s.sim.Emit(completed, session{ID: "cs_1", Amount: 200})
	s.deliver()
	require.Contains(t, s.requireAlerts(ReasonConflictingEvent)[0].Error, "has ended as canceled")
}

func TestEvents_ConflictIfOnlyOneReleasesParametersAreAnObject(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	s.pay(completed, "cs_1")
	s.deliver()

	byID := once.NewKind[string, any](grants.Name(), func(id string) once.ID { return once.ID{"session": id} })
	s.startWith(RouteTo(byID, s.since, func(o session) (string, bool, error) { return o.ID, true, nil }, completed))
	s.pay(completed, "cs_1")
	s.pay(completed, "cs_2")
	s.deliver()
	s.requireAlerts(ReasonConflictingEvent)

	s.start(completed)
	s.pay(completed, "cs_2")
	s.deliver()
	s.requireAlerts(ReasonConflictingEvent, ReasonConflictingEvent)
}

func TestEvents_WithoutAnObjectStayStuckOnceStripeHasDroppedThem(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	s.receive("evt_1", `"data":{"object":null}`)
	s.retry(s.requireAlerts(ReasonUnroutedEvent)[0])
	require.Contains(t, s.requireAlerts(ReasonUnroutedEvent)[0].Error, "Stripe no longer has the event")
}

func TestEvents_AreDeliveredAndRetriedOnlyToTheirOwnRoute(t *testing.T) {
	m := newMirror(t)
	m.fix = broken
	m.startWith(Sync("plan", m.since, customerOf, m.sync, completed, paidLater), m.route(completed))
	m.pay(paidLater, "cs_2")
	m.pay(completed, "cs_1")
	m.deliver()
	m.fix = nil
	m.retry(m.requireAlerts(ReasonUnroutedEvent)[0])
	require.Equal(t, []string{"cs_1"}, m.granted())
}

func TestEvents_OfAConnectedAccountHaveRecordsOfTheirOwn(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	connected := newClient(s.sim, Config{}).Connected("acct_1")
	events, err := connected.ReceiveEvents(t.Context(), s.Client, s.route(completed))
	require.NoError(t, err)
	s.webhook, err = events.Webhook(s.sim.WebhookSecret)
	require.NoError(t, err)
	s.receive("evt_1", `"account":"acct_1","data":{"object":{"id":"cs_1","payment_status":"paid"}}`)
	require.Equal(t, []string{"cs_1"}, s.granted())
	require.Len(t, s.list(store.EventRecordPrefix+"grant/acct_1"), 1)
}

func TestEvents_AreNotRoutedAfterAnAbandonDuringTheirRetry(t *testing.T) {
	s := newSeller(t)
	s.fix = broken
	s.start(completed)
	s.pay(completed, "cs_1")
	s.deliver()
	stuck := s.requireAlerts(ReasonUnroutedEvent)[0]
	s.fix = func(session) error {
		s.fix = nil
		s.abandon(s.list(store.EventRecordPrefix)[0])
		return nil
	}
	s.retry(stuck)
	require.Equal(t, once.Canceled, s.list(store.EventRecordPrefix)[0].Outcome)
	require.Empty(t, s.granted())
}

func TestSync_IsNotRetriedAfterAnAbandonDuringItsRead(t *testing.T) {
	m := newMirror(t)
	m.startWith(Sync("plan", m.since, customerOf, func(context.Context, *once.Op, string) error {
		if m.reads.Add(1) > 1 {
			return nil
		}
		m.abandon(m.list(store.EventRecordPrefix)[0])
		return context.DeadlineExceeded
	}, subscriptionUpdated))
	m.request("cus_1")
	m.Drain()
	require.Equal(t, once.Canceled, m.list(store.EventRecordPrefix)[0].Outcome)
	require.EqualValues(t, 1, m.reads.Load())
}

func TestSync_AcknowledgesAnEventThatAnotherProcessRecordsFirst(t *testing.T) {
	m := newMirror(t)
	other := m.events
	m.startWith(Sync("plan", m.since, func(s subscription) (string, error) {
		return s.Customer, other.Fetch(t.Context())
	}, m.sync, subscriptionUpdated))
	m.change("active")
	m.deliver()
	m.Drain()
	m.requireCopy("active")
}

func TestSync_LosesNothingIfAReleaseReplacesItsRoute(t *testing.T) {
	m := newMirror(t)
	m.sim.Emit(subscriptionUpdated, map[string]any{"id": "sub_1", "customer": "cus_1", "payment_status": "paid"})
	m.deliver()
	m.request("cus_1")
	replacement := m.route(subscriptionUpdated)
	replacement.Name = "plan"
	m.startWith(replacement)
	m.runPending()
	require.Equal(t, []string{"sub_1"}, m.granted())
	require.Contains(t, m.list(store.EventRecordPrefix)[0].Error, "is not a Sync in this release")
}

func TestCatchUp_WaitsForAReleaseThatHasTheStalledType(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	s.Advance(3 * time.Hour)
	s.sim.Emit(completed, session{})
	s.deliver()
	s.start(paidLater)
	op, err := s.Client.Run(t.Context(), s.list(store.EventRecordPrefix)[0].Key, nil)
	require.NoError(t, err)
	require.Equal(t, once.Waiting, op.State)
}

func TestCatchUp_ReportsAStalledCursorBesideAHeldCursor(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	s.Advance(time.Hour)
	s.since = s.Now()
	s.start(completed, paidLater) // holds the cursor of the type completed
	s.Advance(90 * time.Minute)
	s.sim.Emit(paidLater, session{})
	s.deliver()
	s.Drain()

	s.Advance(3 * time.Hour) // no process fetches any more
	s.sim.Emit(paidLater, session{})
	s.deliver()
	s.Advance(31 * time.Minute)
	s.requireAlerts(ReasonSinceTooLate, "")
}

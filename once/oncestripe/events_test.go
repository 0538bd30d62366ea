package oncestripe

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76/webhook"

	"once"
	"once/onceadmin"
	"once/oncetest"
	"once/stripesim"
)

const completed, paidLater = "checkout.session.completed", "checkout.session.async_payment_succeeded"

type session struct {
	ID            string            `json:"id"`
	PaymentStatus string            `json:"payment_status"`
	Amount        int               `json:"amount_total"`
	Metadata      map[string]string `json:"metadata"`
}

type grant struct {
	Session string
	Credits int
}

var grants = once.NewKind[grant, any]("grant", func(g grant) once.ID { return once.ID{"session": g.Session} })

// seller is a service that grants credits for paid sessions.
type seller struct {
	*oncetest.Env
	t      *testing.T
	sim    *stripesim.Sim
	config Config
	since  time.Time
	events *Events
	fix    func(session) error // called first by the route
	lists  int
}

func newSeller(t *testing.T) *seller {
	t.Parallel()
	s := &seller{Env: oncetest.New(t), t: t, sim: stripesim.Start(t), fix: func(session) error { return nil }}
	s.Connect(s.sim)
	s.config.Around = func(_ context.Context, send func() (once.CallInfo, *Error)) *Error {
		s.lists++
		_, err := send()
		return err
	}
	return s
}

// start starts a new process.
func (s *seller) start(types ...string) {
	s.Client = once.NewClient(s.Pool, new(s.Client.Config()))
	grants.Handle(s.Client, func(context.Context, *once.Op, grant) (any, error) { return nil, nil })
	route := RouteTo(grants, func(o session) (grant, bool, error) {
		return grant{o.ID, o.Amount}, o.PaymentStatus == "paid", s.fix(o)
	}, types...)
	route.Since = s.since
	var err error
	s.events, err = newClient(s.sim, s.config).ReceiveEvents(s.t.Context(), s.Client, route)
	require.NoError(s.t, err)
}

func (s *seller) pay(eventType, id string) {
	s.sim.Emit(eventType, session{ID: id, PaymentStatus: "paid", Amount: 100})
}

func (s *seller) deliver() {
	require.NoError(s.t, s.sim.DeliverWebhooks(s.events.Webhook(s.sim.WebhookSecret), "/"))
}

func (s *seller) fetch() { require.NoError(s.t, s.events.Fetch(s.t.Context())) }

// list returns the operations whose kind has a prefix, newest first.
func (s *seller) list(prefix string) (ops []once.Operation) {
	all, err := onceadmin.NewQueries(s.Pool).List(s.t.Context(), onceadmin.Filter{Limit: 2000})
	require.NoError(s.t, err)
	for _, op := range all {
		if strings.HasPrefix(op.Kind, prefix) {
			ops = append(ops, op)
		}
	}
	return ops
}

func (s *seller) granted() (sessions []string) {
	for _, op := range s.list("grant") {
		g, err := grants.Params(op)
		require.NoError(s.t, err)
		sessions = append(sessions, g.Session)
	}
	return sessions
}

func TestEvents_AreKeyedByTheObjectOnceItIsPaid(t *testing.T) {
	s := newSeller(t)
	s.start(completed, paidLater)
	s.sim.Emit(completed, session{ID: "cs_1", PaymentStatus: "unpaid", Amount: 100})
	s.pay("invoice.paid", "in_1")
	s.deliver()
	require.Empty(t, s.granted())

	s.pay(paidLater, "cs_1")
	s.pay(paidLater, "cs_1")
	s.deliver()
	require.Equal(t, []string{"cs_1"}, s.granted())
	s.Drain()
	s.fetch()
	require.Zero(t, s.list("grant")[0].Replays, "reading the list is not a duplicate")
}

func TestEvents_AreFetchedAfterARestoreWithTheirFirstTime(t *testing.T) {
	s := newSeller(t)
	s.start(completed, paidLater)
	backup, paidAt := s.Backup(), s.Now()
	s.pay(completed, "cs_1")
	s.Advance(48 * time.Hour)
	s.pay(paidLater, "cs_1")
	s.deliver()
	s.fetch()

	s.Restore(backup)
	s.Advance(24 * time.Hour)
	s.config.ScanName = "set while rotating keys"
	s.start(completed, paidLater)
	before := s.lists
	for range 3 {
		_, err := s.Client.Sweep(t.Context())
		require.NoError(t, err)
	}
	require.Equal(t, []string{"cs_1"}, s.granted())
	require.WithinDuration(t, paidAt, s.list("grant")[0].CreatedAt, time.Hour)
	require.Equal(t, 1, s.lists-before)
}

// erase pays a session and restores a backup from five hours before, two days later. It returns when that was paid.
func (s *seller) erase(id string, otherEvents int) (paidAt time.Time) {
	s.start(completed, paidLater)
	backup := s.Backup()
	s.Advance(5 * time.Hour)
	paidAt = s.Now()
	s.pay(completed, id)
	for range otherEvents {
		s.sim.Emit(completed, session{})
	}
	require.NoError(s.t, s.sim.DeliverWebhooks(Webhook(s.Client, s.sim.WebhookSecret), "/"))
	s.Restore(backup)
	s.Advance(48 * time.Hour)
	return paidAt
}

func (s *seller) requireGrantDueAt(want time.Time) {
	s.t.Helper()
	require.Len(s.t, s.list("grant"), 1)
	require.WithinDuration(s.t, want, s.list("grant")[0].CreatedAt, 15*time.Minute)
}

// With the later event's time, a step would rely on an idempotency key that has expired.
func TestEvents_DeliveredAheadOfTheFetchGetTheirObjectsFirstTime(t *testing.T) {
	s := newSeller(t)
	paidAt := s.erase("cs_1", 50)
	s.pay(paidLater, "cs_1")
	s.deliver()
	s.requireGrantDueAt(paidAt)
}

func TestEvents_DeliveredAheadOfTheFetchKeepANewObjectsTime(t *testing.T) {
	s := newSeller(t)
	s.erase("cs_1", 0)
	s.pay(paidLater, "cs_2")
	s.sim.FailNext("GET /v1/events", "drop_before")
	require.Error(t, s.sim.DeliverWebhooks(s.events.Webhook(s.sim.WebhookSecret), "/"))
	require.Empty(t, s.granted())
	s.deliver()
	s.requireGrantDueAt(s.Now())
}

func TestEvents_DeliveredFarAheadOfTheFetchAreLeftToIt(t *testing.T) {
	s := newSeller(t)
	paidAt := s.erase("cs_1", 300)
	s.pay(paidLater, "cs_1")
	before := s.lists
	require.Error(t, s.sim.DeliverWebhooks(s.events.Webhook(s.sim.WebhookSecret), "/"))
	require.Equal(t, 1, s.lists-before)
	s.fetch()
	s.deliver()
	s.requireGrantDueAt(paidAt)
}

func TestEvents_GetTheCursorsTimeIfTheyMayNotBeFetched(t *testing.T) {
	s := newSeller(t)
	paidAt := s.erase("cs_1", 0)
	s.sim.Inject(stripesim.FaultRule{Kind: "permission_denied"})
	s.pay(paidLater, "cs_1")
	s.deliver()
	s.requireGrantDueAt(paidAt.Add(-5 * time.Hour))
}

func TestEvents_GetTheTimeOfTheirObjectsEventThatWasSetAside(t *testing.T) {
	s := newSeller(t)
	paidAt := s.erase("cs_1", 0)
	s.fix = func(session) error { return errors.New("the restore has erased the user") }
	s.fetch()
	s.fix = func(session) error { return nil }
	s.pay(paidLater, "cs_1")
	s.fetch()
	s.requireGrantDueAt(paidAt)
}

func TestEvents_DeliveryCostsNoRequestWhileFetchingIsCurrent(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	s.Advance(48 * time.Hour)
	s.fetch()
	s.Advance(fetchInterval)
	before := s.lists
	s.pay(completed, "cs_1")
	s.deliver()
	require.Equal(t, before, s.lists)
	require.WithinDuration(t, s.Now(), s.list("grant")[0].CreatedAt, 5*time.Minute)
}

func TestEvents_BeforeARoutesFirstStartAreNotFetched(t *testing.T) {
	s := newSeller(t)
	s.pay(completed, "an hour before")
	s.Advance(time.Hour)
	s.pay(completed, "just before")
	s.start(completed)
	s.pay(completed, "just after")
	s.pay(paidLater, "before its type")
	s.start(completed, paidLater)
	s.pay(paidLater, "after its type")
	s.fetch()
	require.ElementsMatch(t, []string{"just after", "after its type"}, s.granted())
}

func TestEvents_AreFetchedFromSince(t *testing.T) {
	s := newSeller(t)
	first := s.Now().Add(-time.Minute)
	s.pay(completed, "old")
	s.since = s.Now().Add(time.Hour)
	s.start(completed)
	s.fetch()
	s.pay(completed, "during the rollout")
	s.Advance(2 * time.Hour)
	s.pay(completed, "new")
	s.pay(paidLater, "before its type")
	s.Advance(time.Minute)
	s.start(completed, paidLater)
	s.fetch()
	require.Equal(t, []string{"new"}, s.granted())

	s.since = first
	s.start(completed)
	s.fetch()
	require.ElementsMatch(t, []string{"new", "during the rollout", "old"}, s.granted())
}

func TestEvents_NeedAttentionIfFetchingKeepsFailing(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	s.pay(completed, "cs_1")
	s.sim.Inject(stripesim.FaultRule{Kind: "permission_denied"})
	for _, want := range []int{0, 0, 0, 1} {
		s.Advance(50 * time.Minute)
		_, err := s.Client.Sweep(t.Context())
		require.NoError(t, err)
		groups, err := onceadmin.NewQueries(s.Pool).Attention(t.Context())
		require.NoError(t, err)
		require.Len(t, groups, want)
	}
	s.sim.ClearFaults()
	s.Drain()
	require.Equal(t, []string{"cs_1"}, s.granted())
	require.True(t, s.list(EventRetryKind)[0].Succeeded())
}

func TestEvents_ThatCannotBeRoutedNeedAttention(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	s.fix = func(o session) error {
		if o.ID == "panics" {
			panic("no plan")
		}
		return map[string]error{"unknown plan": errors.New("no plan")}[o.ID]
	}
	s.pay(completed, "unknown plan")
	s.pay(completed, "panics")
	s.sim.Emit(completed, map[string]any{"id": "cs_0", "amount_total": "ada@example.com"})
	s.pay(completed, "cs_1")
	s.sim.Emit(completed, session{ID: "cs_1", PaymentStatus: "paid", Amount: 200})
	s.deliver()
	s.pay(completed, "cs_2")
	s.fetch()
	s.Drain()
	require.ElementsMatch(t, []string{"cs_1", "cs_2"}, s.granted())
	require.Len(t, s.list(EventRetryKind), 4)

	s.fix = func(session) error { return nil }
	commands := onceadmin.NewCommands(s.Pool)
	for _, op := range s.list(EventRetryKind) {
		require.Equal(t, ReasonUnroutedEvent, op.Reason)
		require.NotContains(t, op.Error+string(op.Params), "ada@")
		require.NoError(t, commands.Retry(t.Context(), op, nil))
	}
	s.Drain()
	require.ElementsMatch(t, []string{"cs_1", "cs_2", "unknown plan", "panics"}, s.granted())

	for _, op := range s.list(EventRetryKind) {
		if op.State == once.Stuck {
			require.NoError(t, commands.Abandon(t.Context(), op, nil))
		}
	}
	s.Drain()
	outcomes := map[once.Outcome]int{}
	for _, op := range s.list(EventRetryKind) {
		outcomes[op.Outcome]++
	}
	require.Equal(t, map[once.Outcome]int{once.Succeeded: 2, once.Canceled: 2}, outcomes)
}

func TestEvents_SetAsideWaitForAReleaseThatHasTheirType(t *testing.T) {
	s := newSeller(t)
	s.start(completed, paidLater)
	s.fix = func(session) error { return errors.New("no plan") }
	s.pay(paidLater, "cs_1")
	s.deliver()
	s.start(completed)
	_, err := s.Client.Sweep(t.Context())
	require.NoError(t, err)
	require.Equal(t, once.Waiting, s.list(EventRetryKind)[0].State)
}

func TestEvents_NeedAttentionAfterAGapOfOver30Days(t *testing.T) {
	s := newSeller(t)
	s.start(completed, paidLater)
	s.pay(completed, "dropped")
	s.Advance(31 * 24 * time.Hour)
	s.pay(completed, "kept")
	s.fetch()
	s.fetch()
	s.Drain()
	require.Equal(t, []string{"kept"}, s.granted())
	require.Len(t, s.list(EventRetryKind), 1)
	require.Equal(t, ReasonEventsExpired, s.list(EventRetryKind)[0].Reason)
}

func TestEvents_IgnoreOtherAccountsAndInstallations(t *testing.T) {
	s := newSeller(t)
	post := func(id, account, metadata string, at time.Time) int {
		body := fmt.Sprintf(`{"id":"evt_1","type":%q,"account":%q,"created":%d,
			"data":{"object":{"id":%q,"payment_status":"paid","metadata":{%s}}}}`,
			completed, account, at.Unix(), id, metadata)
		signed := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{
			Payload: []byte(body), Secret: "whsec_1", Timestamp: at,
		})
		r, w := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body)), httptest.NewRecorder()
		r.Header.Set("Stripe-Signature", signed.Header)
		s.events.Webhook("whsec_1").ServeHTTP(w, r)
		return w.Code
	}
	s.start(completed)
	require.Equal(t, 400, post("postdated", "", "", time.Now().Add(time.Hour)))
	require.Equal(t, 200, post("connected", "acct_1", "", time.Now()))
	require.Equal(t, 200, post("the service's own key", "", `"installation":"48213"`, time.Now()))
	require.Equal(t, 200, post("staging", "", `"installation":"staging","create_reference":"x"`, time.Now()))
	s.config.Installation = "prod"
	s.start(completed)
	require.Equal(t, 200, post("other", "", `"installation":"staging"`, time.Now()))
	require.Equal(t, 200, post("prod", "", `"installation":"prod"`, time.Now()))
	require.ElementsMatch(t, []string{"the service's own key", "prod"}, s.granted())
}

func TestEvents_AreNotSkippedByAFetchThatARestoreInterrupts(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	backup := s.Backup()
	s.pay(completed, "cs_1")
	s.sim.Emit(completed, session{ID: "last"})
	s.Advance(time.Hour)
	s.fix = func(o session) error {
		if o.ID == "last" {
			s.Restore(backup)
			s.fix = func(session) error { return nil }
		}
		return nil
	}
	s.fetch()
	require.Empty(t, s.granted())
	s.fetch()
	require.Equal(t, []string{"cs_1"}, s.granted())
}

func TestEvents_ABacklogIsFetchedInOrder(t *testing.T) {
	s := newSeller(t)
	var want, got []string
	events, err := newClient(s.sim, s.config).ReceiveEvents(t.Context(), s.Client, Route{
		Name: "sync", Types: []string{completed},
		Handle: func(_ context.Context, e Event) error { got = append(got, e.ID); return nil },
	})
	require.NoError(t, err)
	for _, burst := range []int{300, maxBatch + 150, 5, 2500, 1200, 1200, 600} {
		for range burst {
			want = append(want, s.sim.Emit(completed, session{}))
		}
		s.Advance(20 * time.Hour)
	}
	require.NoError(t, events.Fetch(t.Context()))
	require.Equal(t, want, got)
	require.Less(t, s.lists, 5*len(want)/100, "each page of 100 is read only a few times")
}

func TestEvents_AFetchEndsWhileEventsKeepArriving(t *testing.T) {
	s := newSeller(t)
	handled := 0
	emit := func() {
		s.sim.Emit(completed, session{})
		s.sim.Advance(time.Second)
	}
	events, err := newClient(s.sim, s.config).ReceiveEvents(t.Context(), s.Client, Route{
		Name: "sync", Types: []string{completed},
		Handle: func(context.Context, Event) error {
			if handled++; handled < 5*maxBatch {
				emit()
			}
			return nil
		},
	})
	require.NoError(t, err)
	for range 2 * maxBatch {
		emit()
	}
	require.NoError(t, events.Fetch(t.Context()))
	require.Equal(t, 2*maxBatch, handled)
}

func TestReceiveEvents_RefusesInvalidRoutes(t *testing.T) {
	route := func(types ...string) Route {
		return RouteTo(grants, func(session) (g grant, ok bool, _ error) { return g, ok, nil }, types...)
	}
	for _, routes := range [][]Route{
		nil, {route()}, {route("invoice.*")}, {route(completed), route(completed)},
		{{Name: "a", Types: []string{completed}}},
	} {
		_, err := New("sk_test_1", nil).ReceiveEvents(t.Context(), nil, routes...)
		require.ErrorContains(t, err, "route")
	}
}

package oncestripe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76/webhook"

	"once"
	"once/internal/store"
	"once/onceadmin"
	"once/oncetest"
	"once/stripesim"
)

const completed, paidLater = "checkout.session.completed", "checkout.session.async_payment_succeeded"

type session struct {
	ID            string `json:"id"`
	PaymentStatus string `json:"payment_status"`
	Amount        int    `json:"amount_total"`
}

type grant struct {
	Session string
	Credits int
	Plan    string `json:",omitzero"`
}

var grants = once.NewKind[grant, any]("grant", func(g grant) once.ID { return once.ID{"session": g.Session} })

// seller is a service that grants credits for paid sessions.
type seller struct {
	*oncetest.Env
	t       *testing.T
	sim     *stripesim.Sim
	config  Config
	name    string // of the installation
	since   time.Time
	plan    string              // of every grant
	fix     func(session) error // called first by the route
	events  *Events
	webhook *Webhook
	lists   int // requests to Stripe
}

func newSeller(t *testing.T) *seller {
	t.Parallel()
	s := &seller{Env: oncetest.New(t), t: t, sim: stripesim.Start(t)}
	s.Connect(s.sim)
	s.since = s.Now().Add(-time.Minute)
	s.config.Around = func(_ context.Context, send func() (once.CallInfo, *Error)) *Error {
		s.lists++
		_, err := send()
		return err
	}
	return s
}

// start starts a new process that grants for the given types.
func (s *seller) start(types ...string) { s.startWith(s.route(types...)) }

func (s *seller) route(types ...string) Route {
	return RouteTo(grants, s.since, func(o session) (_ grant, _ bool, err error) {
		if s.fix != nil {
			err = s.fix(o)
		}
		return grant{o.ID, o.Amount, s.plan}, o.PaymentStatus == "paid", err
	}, types...)
}

func (s *seller) startWith(routes ...Route) {
	s.t.Helper()
	s.Client = once.NewClient(s.Pool, new(s.Client.Config()))
	grants.Handle(s.Client, func(context.Context, *once.Op, grant) (any, error) { return nil, nil })
	var err error
	client := mustNew(s.sim.Key, cmp.Or(s.name, NoInstallation), &newClient(s.sim, s.config).config)
	s.events, err = client.ReceiveEvents(s.t.Context(), s.Client, routes...)
	require.NoError(s.t, err)
	s.webhook, err = s.events.Webhook(s.sim.WebhookSecret)
	require.NoError(s.t, err)
}

func (s *seller) pay(eventType, id string) (eventID string) {
	return s.sim.Emit(eventType, session{ID: id, PaymentStatus: "paid", Amount: 100})
}

func (s *seller) deliver() { require.NoError(s.t, s.sim.DeliverWebhooks(s.webhook, "/")) }

// lose acknowledges the events that have not been delivered, without routing them.
func (s *seller) lose() {
	require.NoError(s.t, s.sim.DeliverWebhooks(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), "/"))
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

// requireAlerts returns the operations that need attention, which must have the given reasons.
func (s *seller) requireAlerts(want ...once.Reason) []once.Operation {
	s.t.Helper()
	ops, err := onceadmin.NewQueries(s.Pool).List(s.t.Context(), onceadmin.Filter{NeedsAttention: true})
	require.NoError(s.t, err)
	var got []once.Reason
	for _, op := range ops {
		got = append(got, op.Reason)
	}
	require.ElementsMatch(s.t, want, got, "%+v", ops)
	return ops
}

func (s *seller) retry(op once.Operation) {
	require.NoError(s.t, onceadmin.NewCommands(s.Pool).Retry(s.t.Context(), op, nil))
	s.Drain()
}

func (s *seller) abandon(op once.Operation) {
	require.NoError(s.t, onceadmin.NewCommands(s.Pool).Abandon(s.t.Context(), op, nil))
}

func broken(session) error { return errors.New("no plan") }

func TestEvents_AreKeyedByTheObjectOnceItIsPaid(t *testing.T) {
	s := newSeller(t)
	s.start(completed, paidLater)
	s.sim.Emit(completed, session{ID: "cs_1", PaymentStatus: "unpaid", Amount: 100})
	s.pay("invoice.paid", "in_1")
	s.deliver()
	require.Empty(t, s.list(""), "an event that calls for nothing needs no record")

	s.pay(paidLater, "cs_1")
	s.pay(paidLater, "cs_1")
	s.deliver()
	require.Equal(t, []string{"cs_1"}, s.granted())
	require.Zero(t, s.lists, "neither startup nor a delivery asks Stripe")
}

func TestEvents_AreRoutedOnceByAnyRelease(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	s.pay(completed, "cs_1")
	s.deliver()
	s.fix = broken
	s.start(completed)
	s.fetch()
	s.requireAlerts()
}

func TestEvents_StoreNoWorkIfAnotherProcessRecordsThemFirst(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	other := s.events
	s.start(completed)
	s.fix = func(session) error {
		s.fix = broken
		require.NoError(t, other.Fetch(t.Context()))
		return nil
	}
	s.pay(completed, "cs_1")
	s.deliver()
	s.requireAlerts(ReasonUnroutedEvent)
	require.Empty(t, s.granted())
}

func TestEvents_AreStoredWithTheirWorkOrNotAtAll(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	s.pay(completed, "cs_1")
	s.Advance(time.Hour)
	for _, check := range []string{`kind = 'grant'`, `kind <> 'grant'`} {
		s.Exec(`ALTER TABLE operations ADD CONSTRAINT broken CHECK (` + check + `)`)
		require.ErrorContains(t, s.sim.DeliverWebhooks(s.webhook, "/"), "status 500")
		require.ErrorContains(t, s.events.Fetch(t.Context()), `"broken"`)
		require.Empty(t, s.list(""))
		s.Exec(`ALTER TABLE operations DROP CONSTRAINT broken`)
	}
	s.fetch()
	require.Equal(t, []string{"cs_1"}, s.granted())
}

func TestEvents_ConflictOnlyIfAParameterDiffers(t *testing.T) {
	s := newSeller(t)
	s.start(completed, paidLater)
	s.pay(completed, "cs_1")
	s.deliver()
	s.Drain()
	s.plan = "added by a release"
	s.pay(paidLater, "cs_1")
	s.deliver()
	s.requireAlerts()

	s.sim.Emit(paidLater, session{ID: "cs_1", PaymentStatus: "paid", Amount: 200})
	s.deliver()
	s.retry(s.requireAlerts(ReasonConflictingEvent)[0])
	alert := s.requireAlerts(ReasonConflictingEvent)[0]
	require.Contains(t, alert.Error, fmt.Sprintf("grant %.12s, which has already succeeded", s.list("grant")[0].Key))

	for _, s.plan = range []string{"removed by a release", ""} {
		s.pay(completed, "cs_2")
		s.deliver()
	}
	s.requireAlerts(ReasonConflictingEvent)
}

func TestEvents_ThatCannotBeRoutedAreStuckUntilARetry(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	s.fix = func(o session) error {
		if o.ID == "panics" {
			panic("no plan")
		}
		return map[string]error{"unknown plan": errors.New("no plan")}[o.ID]
	}
	s.pay(completed, "unknown plan")
	s.sim.Emit(completed, map[string]any{"id": "cs_0", "amount_total": "ada@example.com"})
	s.deliver()
	s.pay(completed, "panics")
	s.pay(completed, "cs_1")
	s.fetch()

	s.fix = nil
	s.fetch()
	require.Equal(t, []string{"cs_1"}, s.granted())
	for _, op := range s.requireAlerts(ReasonUnroutedEvent, ReasonUnroutedEvent, ReasonUnroutedEvent) {
		require.NotContains(t, op.Error+string(op.Params), "ada@")
		s.retry(op)
	}
	require.ElementsMatch(t, []string{"cs_1", "unknown plan", "panics"}, s.granted())
	s.requireAlerts(ReasonUnroutedEvent)
}

func TestEvents_DoNotRepeatWorkThatAnOperatorMayHaveDone(t *testing.T) {
	resolve := func(s *seller, op once.Operation) {
		done := onceadmin.Resolution{Outcome: once.Succeeded, Result: struct{}{}}
		require.NoError(s.t, onceadmin.NewCommands(s.Pool).Resolve(s.t.Context(), op, done))
	}
	for name, end := range map[string]func(*seller, once.Operation){"abandon": (*seller).abandon, "resolve": resolve} {
		t.Run(name, func(t *testing.T) {
			s := newSeller(t)
			s.fix = broken
			s.start(completed, paidLater)
			s.pay(completed, "cs_1")
			s.deliver()
			end(s, s.requireAlerts(ReasonUnroutedEvent)[0])
			s.fix = nil
			s.fetch()
			s.requireAlerts()

			s.pay(paidLater, "cs_1")
			s.deliver()
			require.Empty(t, s.granted())
			alert := s.requireAlerts(ReasonConflictingEvent)[0]
			require.Contains(t, alert.Error, `"Session":"cs_1"`)
			require.ErrorIs(t, onceadmin.NewCommands(s.Pool).Resume(t.Context(), alert), onceadmin.ErrStateChanged)
			s.retry(alert)
			require.Equal(t, []string{"cs_1"}, s.granted())
		})
	}
}

func TestEvents_CanBeAbandonedAfterTheirRouteIsGone(t *testing.T) {
	s := newSeller(t)
	s.fix = broken
	s.start(completed)
	s.pay(completed, "cs_1")
	s.deliver()
	s.startWith()
	s.abandon(s.requireAlerts(ReasonUnroutedEvent)[0])
	require.Equal(t, once.Canceled, s.list("")[0].Outcome)
}

func TestEvents_RetryWaitsForAReleaseThatHasTheirType(t *testing.T) {
	s := newSeller(t)
	s.fix = broken
	s.start(completed, paidLater)
	s.pay(paidLater, "cs_1")
	s.deliver()
	s.start(completed)
	stuck := s.requireAlerts(ReasonUnroutedEvent)[0]
	require.NoError(t, onceadmin.NewCommands(s.Pool).Retry(t.Context(), stuck, nil))
	op, err := s.Client.Run(t.Context(), stuck.Key, nil)
	require.NoError(t, err)
	require.Equal(t, once.Waiting, op.State)
}

func TestEvents_FinishedRecordsExpireAfterTheirEvents(t *testing.T) {
	s := newSeller(t)
	s.start(completed)
	s.pay(completed, "cs_1")
	s.sim.Emit(completed, map[string]any{"id": 1})
	for _, want := range []int{2, 2, 1} { // after 16, 33 and 49 days
		s.deliver()
		s.Advance(16*24*time.Hour + 12*time.Hour)
		s.fetch()
		records := 0
		for _, op := range s.list(store.EventRecordPrefix) {
			records += strings.Count(string(op.Identity), "eventId")
		}
		require.Equal(t, want, records)
	}
	require.Equal(t, []string{"cs_1"}, s.granted())
}

// https://github.com/pay-rails/pay/issues/999
func TestEvents_IgnoreOtherModesAccountsAndInstallations(t *testing.T) {
	s := newSeller(t)
	post := func(id, eventFields, objectFields string) {
		body := fmt.Sprintf(`{%s "id":%q,"type":%q,"created":%d,
			"data":{"object":{%s "id":%[2]q,"payment_status":"paid"}}}`,
			eventFields, id, completed, s.Now().Unix(), objectFields)
		signed := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{
			Payload: []byte(body), Secret: s.sim.WebhookSecret,
		})
		require.NoError(t, s.webhook.Receive(t.Context(), signed.Payload, signed.Header))
	}
	const staging, prod = `"metadata":{"installation":"staging"}`, `"metadata":{"installation":"prod"}`
	s.start(completed)
	post("live", `"livemode":true,`, "")
	post("connected", `"account":"acct_1",`, "")
	post("the service's own key", "", `"metadata":{"installation":"48213"},`)
	post("created by staging", "", `"metadata":{"installation":"staging","create_reference":"x"},`)
	post("charged by staging", "", `"metadata":{"installation":"staging","generation":"1"},`)

	s.name, s.sim.Key, s.config.AllowReadBack = "prod", "rk_live_1", true
	s.start(completed)
	const live = `"livemode":true,`
	post("test", "", prod+",")
	post("staging", live, staging+",")
	post("staging's invoice", live, `"subscription_details":{`+staging+`},`)
	post("staging's newer invoice", live, `"parent":{"subscription_details":{`+staging+`}},`)
	post("our invoice", live, `"parent":{"subscription_details":{`+prod+`}},`)
	post("unmarked", live, `"parent":"sku_1","subscription_details":null,`)
	require.ElementsMatch(t, []string{"the service's own key", "our invoice", "unmarked"}, s.granted())
}

func TestReceiveEvents_RefusesInvalidRoutes(t *testing.T) {
	s := &seller{since: time.Now()}
	sync := func(name string, handler SyncFunc, types ...string) Route {
		return Sync(name, s.since, customerOf, handler, types...)
	}
	one := func(context.Context, *once.Op, string) error { return nil }
	other := func(context.Context, *once.Op, string) error { return errors.ErrUnsupported }
	for want, routes := range map[string][]Route{
		"needs a name and event types": {s.route()},
		"get it from RouteTo":          {{Name: "a"}},
		`"" needs a name`:              {sync("", one, completed)},
		"needs a since":                {(&seller{}).route(completed)},
		"is not an event type":         {s.route("invoice.*")},
		"is a thin event":              {s.route("v1.billing.meter.no_meter_found")},
		"is repeated":                  {s.route(completed), s.route(completed)},
		`"plan" have different`:        {sync("plan", one, completed), sync("plan", other, paidLater)},
		`"grant" have different`:       {s.route(completed), sync("grant", one, paidLater)},
		"a live or a test API key":     {s.route(completed)},
	} {
		_, err := mustNew("", NoInstallation, nil).ReceiveEvents(t.Context(), nil, routes...)
		require.ErrorContains(t, err, want)
	}
	require.Panics(t, func() { sync("plan", nil, completed) })
}

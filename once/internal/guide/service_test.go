package guide

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"once/oncestripe"
	"once/oncetest"
	"once/stripesim"
)

const toPro, toFree = "Your plan is now pro", "Your plan is now free"

// fixture runs the service of recipes_test.go. The account ada has the customer cus_ada, and bob has no customer.
type fixture struct {
	*oncetest.Env
	service
	t       *testing.T
	sim     *stripesim.Sim
	webhook *oncestripe.Webhook
	logged  strings.Builder
	sent    []string // the text of every email
	mailErr error    // returned after an email has been sent
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	f := &fixture{Env: oncetest.New(t), t: t, sim: stripesim.Start(t)}
	f.Connect(f.sim)
	f.Exec(accountsTable)
	f.Exec(`INSERT INTO accounts (id, customer) VALUES ('ada', 'cus_ada'), ('bob', NULL)`)
	f.sdk = f.sim.API
	f.log = slog.New(slog.NewTextHandler(&f.logged, nil))
	f.sendMail = func(_ context.Context, _, text string) error {
		f.sent = append(f.sent, text)
		return f.mailErr
	}
	payments, err := oncestripe.New(f.sim.Key, "test", &oncestripe.Config{URL: f.sim.URL, AllowReadBack: true})
	require.NoError(t, err)

	since := f.Now().Add(-time.Minute)
	subscriber := func(sub struct{ Customer string }) (string, error) { return sub.Customer, nil }
	paid := func(in allowance) (allowance, bool, error) { return in, true, nil }
	f.Start(func() {
		f.ops = f.Client
		notify.Handle(f.ops, f.sendNotice)
		grant.Handle(f.ops, grantCredits)
		checkout.Handle(f.ops, market{f.ops, payments}.checkout)
		f.events, err = payments.ReceiveEvents(t.Context(), f.ops,
			oncestripe.Sync("plan", since, subscriber, f.syncPlan, "customer.subscription.updated"),
			oncestripe.RouteTo(grant, since, paid, "invoice.paid"))
		require.NoError(t, err)
		f.webhook, err = f.events.Webhook(f.sim.WebhookSecret)
		require.NoError(t, err)
	})
	return f
}

// setStatus changes a customer's subscription at Stripe, without delivering the event.
func (f *fixture) setStatus(customer, status string) {
	f.sim.Emit("customer.subscription.updated",
		map[string]any{"id": "sub_" + customer, "customer": customer, "status": status})
}

func (f *fixture) deliverAndDrain() {
	require.NoError(f.t, f.sim.DeliverWebhooks(f.webhook, "/"))
	f.Drain()
}

// sweep runs each operation that is due once. Unlike Drain, it does not wait for retries.
func (f *fixture) sweep() {
	_, err := f.Client.Sweep(f.t.Context())
	require.NoError(f.t, err)
}

func (f *fixture) alerts() []once.Operation {
	ops, err := onceadmin.NewQueries(f.Pool).List(f.t.Context(), onceadmin.Filter{NeedsAttention: true})
	require.NoError(f.t, err)
	return ops
}

func (f *fixture) requireAccount(id, wantPlan string, wantCredits int) {
	f.t.Helper()
	var plan string
	var credits int
	row := f.Pool.QueryRow(f.t.Context(), `SELECT plan, credits FROM accounts WHERE id = $1`, id)
	require.NoError(f.t, row.Scan(&plan, &credits))
	require.Equal(f.t, wantPlan, plan)
	require.Equal(f.t, wantCredits, credits)
}

func TestNotice_IsSentForEachChangeOfPlanUnlessItIsLate(t *testing.T) {
	f := newFixture(t)
	for _, status := range []string{"active", "active", "unpaid", "active", "canceled"} {
		f.setStatus("cus_ada", status)
		f.deliverAndDrain()
	}
	require.Equal(t, []string{toPro, toFree, toPro, toFree}, f.sent)

	f.setStatus("cus_ada", "active")
	f.Advance(2 * time.Hour) // the event is late
	f.deliverAndDrain()
	f.requireAccount("ada", "pro", 0)

	f.Advance(2 * time.Hour) // the next event is on time, but the fetch is behind
	f.setStatus("cus_ada", "canceled")
	f.deliverAndDrain()
	f.requireAccount("ada", "free", 0)
	require.Len(t, f.sent, 4)
	require.Equal(t, 2, strings.Count(f.logged.String(), "notice dropped"))
}

func TestNotice_IsRepeatedByARestoreOnlyWithinItsHour(t *testing.T) {
	f := newFixture(t)
	backup := f.Backup()
	f.setStatus("cus_ada", "active")
	f.deliverAndDrain()

	// Only the first restore is early enough to repeat the email. By the last, a step would need consent.
	for _, wait := range []time.Duration{10 * time.Minute, time.Hour, 22 * time.Hour} {
		f.Advance(wait)
		f.Restore(backup)
		f.Drain()
		f.requireAccount("ada", "pro", 0)
		require.Equal(t, []string{toPro, toPro}, f.sent)
		require.Empty(t, f.alerts())
	}
}

func TestNotice_EndsWithoutConsentAfterALostResponse(t *testing.T) {
	f := newFixture(t)
	f.mailErr = errors.New("timeout")
	for _, id := range []string{"first", "second"} {
		_, err := notify.Enqueue(t.Context(), f.ops, notice{ID: id}, nil)
		require.NoError(t, err)
	}
	f.sweep()
	f.Advance(40 * time.Minute)
	failing := f.alerts()
	require.Len(t, failing, 2)

	f.sent = nil
	require.NoError(t, onceadmin.NewCommands(f.Pool).Abandon(t.Context(), failing[0], nil))
	for _, op := range failing {
		_, err := f.ops.Run(t.Context(), op.Key, nil)
		require.NoError(t, err)
	}
	require.Len(t, f.sent, 1, "only the notice that was not abandoned is sent again")

	f.Advance(22 * time.Hour)
	f.Drain()
	require.Len(t, f.sent, 1)
	require.Empty(t, f.alerts())
}

func TestSyncAll_CopiesASubscriptionThatHasNoEventLeft(t *testing.T) {
	f := newFixture(t)
	f.setStatus("cus_ada", "active")
	f.Exec(`UPDATE accounts SET customer = 'cus_bob', plan = NULL WHERE id = 'bob'`) // an existing subscriber
	f.setStatus("cus_bob", "active")
	f.Advance(31 * 24 * time.Hour)
	f.Drain()
	f.requireAccount("ada", "free", 0)
	require.Equal(t, oncestripe.ReasonEventsExpired, f.alerts()[0].Reason)

	require.NoError(t, pgx.BeginFunc(t.Context(), f.Pool, func(tx pgx.Tx) error { return f.syncAll(t.Context(), tx) }))
	f.Drain()
	f.requireAccount("ada", "pro", 0)
	f.requireAccount("bob", "pro", 0)
	require.Equal(t, []string{toPro}, f.sent, "ada's corrected plan is announced, but bob's first one is not")
}

func TestSetCustomer_MakesUpForEventsThatCameFirst(t *testing.T) {
	f := newFixture(t)
	f.setStatus("cus_bob", "active")
	f.deliverAndDrain()
	require.Empty(t, f.alerts())

	f.sim.Emit("invoice.paid", map[string]any{"id": "in_1", "customer": "cus_bob"})
	require.NoError(t, f.sim.DeliverWebhooks(f.webhook, "/"))
	f.sweep()
	require.Empty(t, f.alerts())
	f.Advance(31 * time.Minute)
	require.Len(t, f.alerts(), 1, "a payment without an account is not lost silently")

	require.NoError(t, pgx.BeginFunc(t.Context(), f.Pool, func(tx pgx.Tx) error {
		return f.setCustomer(t.Context(), tx, "bob", "cus_bob")
	}))
	f.Drain()
	f.requireAccount("bob", "pro", 1000)
	require.Empty(t, f.alerts())
}

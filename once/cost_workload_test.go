//go:build slow

package once_test

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/store"
	"once/onceadmin"
	"once/oncestripe"
	"once/stripesim"
)

// workload uses each part of the library that runs frequent statements. Every step finishes its operations.
type workload struct {
	t        *testing.T
	ctx      context.Context
	pool     *pgxpool.Pool
	setup    *pgxpool.Pool // for the test's own statements
	client   *once.Client
	sim      *stripesim.Sim
	queries  onceadmin.Queries
	commands onceadmin.Commands
}

type payment struct {
	oncestripe.Payment
	oncestripe.History
}

func byID(id string) once.ID { return once.ID{"id": id} }

var (
	jobKind = once.NewKind[string, string]("job", byID).
		WithSubject(func(id string) (_, _ string) { return "order", id })
	backlogKind = once.NewKind[string, string]("backlog", byID)
	paymentKind = once.NewKind[payment, any]("payment", func(p payment) once.ID {
		return once.ID{"id": p.ID, "card": p.PaymentMethod}
	})
)

func newWorkload(t *testing.T, pool, setup *pgxpool.Pool) *workload {
	w := &workload{
		t: t, ctx: t.Context(), pool: pool, setup: setup, sim: stripesim.Start(t),
		queries: onceadmin.NewQueries(pool), commands: onceadmin.NewCommands(pool),
	}
	w.client = w.newClient(jobKind)
	stripe, err := oncestripe.New("sk_test_cost", "test", &oncestripe.Config{URL: w.sim.URL})
	require.NoError(w.t, err)
	paymentKind.Handle(w.client, func(ctx context.Context, op *once.Op, p payment) (any, error) {
		account := stripe.Connected("acct_" + p.ID) // a page of its list has one payment
		return account.Requests().Charge(ctx, op, p.Payment, p.History)
	})
	return w
}

func (w *workload) newClient(kind once.Kind[string, string]) *once.Client {
	client := once.NewClient(w.pool, &once.Config{LeaseTTL: time.Minute, Logger: slog.New(slog.DiscardHandler)})
	kind.Handle(client, func(ctx context.Context, op *once.Op, id string) (string, error) {
		op.SetProviderRef(id)
		op.Store("step", 1)
		return "ok", errors.Join(op.Save(ctx), op.Adapter().Renew(ctx))
	})
	return client
}

func (w *workload) steps() map[string]func() {
	return map[string]func(){
		"workers": w.runWorkers, "takeover": w.takeOver, "queue": w.sweepBacklog, "heartbeat": w.heartbeat,
		"payment": w.pay, "transaction": w.runTx, "operator": w.operate, "events": w.receiveEvents,
	}
}

// ok fails the test if a call whose result does not matter has failed.
func (w *workload) ok(_ any, err error) {
	w.t.Helper()
	require.NoError(w.t, err)
}

func (w *workload) enqueue() once.Key {
	key, err := jobKind.Enqueue(w.ctx, w.client, rand.Text(), nil)
	require.NoError(w.t, err)
	return key
}

func (w *workload) claim(client *once.Client) once.Lease {
	op, err := client.Claim(w.ctx, w.enqueue(), nil)
	require.NoError(w.t, err)
	return op
}

func (w *workload) get(key once.Key) once.Operation {
	op, err := w.client.Get(w.ctx, key)
	require.NoError(w.t, err)
	return op
}

// runWorkers does what RunSweeper does. Stopping that could close a connection, and lose its cached plans.
func (w *workload) runWorkers() {
	key := w.enqueue()
	w.ok(w.client.UntilDue(w.ctx))
	w.ok(w.client.Sweep(w.ctx))
	require.True(w.t, w.get(key).Succeeded())
}

func (w *workload) takeOver() {
	key := w.claim(w.client).Key
	w.ok(w.setup.Exec(w.ctx, `UPDATE operations SET due_at = now() WHERE op_key = $1`, key))
	w.ok(w.client.Sweep(w.ctx))
	require.True(w.t, w.get(key).Succeeded())
}

var errRefused = errors.New("the queue is full")

// refusingQueue rolls every sweep back, so the backlog stays.
type refusingQueue struct{}

func (refusingQueue) DeliverTx(context.Context, pgx.Tx, []once.Delivery) error { return errRefused }

func (w *workload) sweepBacklog() {
	client := w.newClient(backlogKind)
	client.SetQueue(refusingQueue{})
	if _, err := client.Sweep(w.ctx); err != nil { // there is no backlog before the tables are seeded
		require.ErrorIs(w.t, err, errRefused)
	}
}

func (w *workload) heartbeat() {
	op := w.claim(w.client)
	require.NoError(w.t, op.Heartbeat())
	require.NoError(w.t, op.Finish(w.ctx, "ok", nil))
}

// receiveEvents delivers an event to each sort of route, runs their work, and fetches another.
func (w *workload) receiveEvents() {
	type object struct {
		ID string `json:"id"`
	}
	client, since := w.newClient(jobKind), time.Unix(1, 0)
	stripe, err := oncestripe.New(w.sim.Key, "test", &oncestripe.Config{URL: w.sim.URL})
	require.NoError(w.t, err)
	events, err := stripe.ReceiveEvents(w.ctx, client,
		oncestripe.RouteTo(jobKind, since, func(o object) (string, bool, error) { return o.ID, true, nil },
			"invoice.paid"),
		oncestripe.Sync("plan", since, func(o object) (string, error) { return o.ID, nil },
			func(context.Context, *once.Op, string) error { return nil }, "invoice.paid"))
	require.NoError(w.t, err)
	webhook, err := events.Webhook(w.sim.WebhookSecret)
	require.NoError(w.t, err)
	w.sim.Emit("invoice.paid", object{rand.Text()})
	require.NoError(w.t, w.sim.DeliverWebhooks(webhook, "/"))
	w.sim.Emit("invoice.paid", object{rand.Text()})
	require.NoError(w.t, events.Fetch(w.ctx))
	w.ok(client.Sweep(w.ctx))
}

// pay replaces a card that waits for 3D Secure with another, and delivers the webhooks.
func (w *workload) pay() {
	p := payment{Payment: oncestripe.Payment{
		ID: rand.Text(), Amount: 900, Currency: "usd", Since: time.Now(), ReturnURL: "https://example.com/return",
	}}
	try := func(card string) once.Operation {
		p.PaymentMethod = card
		key, err := paymentKind.Enqueue(w.ctx, w.client, p, nil)
		require.NoError(w.t, err)
		w.ok(w.client.Run(w.ctx, key, nil))
		return w.get(key)
	}
	first := try("pm_card_threeDSecure2Required")
	require.Equal(w.t, oncestripe.ReasonRequiresAction, first.Reason)
	second := try("pm_card_visa")
	require.True(w.t, second.Succeeded())
	stripe, err := oncestripe.New(w.sim.Key, "test", nil)
	require.NoError(w.t, err)
	events, err := stripe.ReceiveEvents(w.ctx, w.client)
	require.NoError(w.t, err)
	webhook, err := events.Webhook(w.sim.WebhookSecret)
	require.NoError(w.t, err)
	require.NoError(w.t, w.sim.DeliverWebhooks(webhook, "/"))
	require.NoError(w.t, w.client.Wake(w.ctx, first.Key))
	w.ok(w.client.Run(w.ctx, first.Key, nil))
	require.Equal(w.t, once.Done, w.get(first.Key).State)

	p.Generation, p.Known = 2, []string{first.ProviderRef, second.ProviderRef}
	require.True(w.t, try("pm_card_mastercard").Succeeded())
}

func (w *workload) runTx() {
	id := rand.Text()
	for _, replayed := range []bool{false, true} {
		result, err := jobKind.RunTx(w.ctx, w.client, id, &once.TxOptions{TTL: time.Hour},
			func(context.Context, pgx.Tx, once.Key) (string, error) { return "ok", nil })
		require.NoError(w.t, err)
		require.Equal(w.t, replayed, result.Replayed)
	}
	w.ok(w.commands.PurgeExpired(w.ctx, 0, 100))
}

func (w *workload) operate() {
	stuck := func() once.Operation {
		op := w.claim(w.client)
		require.NoError(w.t, op.Finish(w.ctx, nil, once.MarkStuck(errors.New("refused"))))
		return w.get(op.Key)
	}
	retried, abandoned := stuck(), stuck()
	w.ok(w.queries.Attention(w.ctx))
	w.ok(w.queries.Attention(w.ctx, "job"))
	w.ok(w.pool.Exec(w.ctx, `SELECT count(*) FROM operations WHERE `+store.NeedsAttention)) // the gauge
	w.ok(w.queries.List(w.ctx, onceadmin.Filter{NeedsAttention: true, Kind: "job", Limit: 10}))
	w.ok(w.queries.List(w.ctx, onceadmin.Filter{Keys: []once.Key{retried.Key}, State: once.Waiting}))
	w.ok(w.queries.List(w.ctx, onceadmin.Filter{ProviderRef: "pi_1", Kind: "backlog", Limit: 1}))
	w.ok(w.queries.BySubject(w.ctx, retried.SubjectType, retried.SubjectID))
	w.ok(w.queries.Timeline(w.ctx, retried.Key))

	require.NoError(w.t, w.commands.Retry(w.ctx, retried, nil))
	require.NoError(w.t, w.commands.Abandon(w.ctx, abandoned, nil))
	resolution := onceadmin.Resolution{Outcome: once.Succeeded, Result: "ok"}
	require.NoError(w.t, w.commands.Resolve(w.ctx, stuck(), resolution))
	w.ok(w.client.Sweep(w.ctx))
	require.NoError(w.t, w.commands.Delete(w.ctx, retried.Key))
}

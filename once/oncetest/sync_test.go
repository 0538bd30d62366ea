package oncetest_test

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/oncestripe"
)

// subscribeAgain continues the story with a second subscription, as the guide does.
func (b *subscriptions) subscribeAgain() *subscriptions {
	cancel := b.assert
	b.assert = func() {
		cancel()
		b.sim.Emit(created, map[string]any{"id": "sub_2", "customer": "cus_1", "status": "active"})
		b.env.Do(func(context.Context) error { return b.sim.DeliverWebhooks(b.webhook, "/") })
	}
	return b
}

// activate replaces the story with two events that arrive together. Only the first one's sync finds a change, so
// reversing them gives an email about the change another key.
func (b *subscriptions) activate() {
	b.request = func(context.Context) error {
		b.sim.Emit(created, map[string]any{"id": "sub_1", "customer": "cus_1", "status": "incomplete"})
		return b.change(updated, "active")
	}
	b.assert = func() {}
}

// syncBySubscription is a wrong route: two subscriptions of one customer overwrite each other's status.
func (b *subscriptions) syncBySubscription() oncestripe.Route {
	read := func(_ context.Context, op *once.Op, id string) error {
		subscription, err := b.sim.API.Subscriptions.Get(id, nil)
		if err == nil {
			execOnCommit(op, setStatus, subscription.Status)
		}
		return err
	}
	id := func(o object) (string, error) { return o.ID, nil }
	return oncestripe.Sync("status", b.since(), id, read, created, deleted)
}

// onChange makes the Sync handler call f in its transaction whenever the status has changed.
func (b *subscriptions) onChange(f func(context.Context, pgx.Tx, *once.Op) error) {
	b.beforeStore = append(b.beforeStore, func(op *once.Op, status string) {
		op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
			var changed bool
			if err := tx.QueryRow(ctx, `SELECT note <> $1 FROM bills`, status).Scan(&changed); err != nil || !changed {
				return err
			}
			return f(ctx, tx, op)
		})
	})
}

func (b *subscriptions) execOnChange(sql string) {
	b.onChange(func(ctx context.Context, tx pgx.Tx, _ *once.Op) error {
		_, err := tx.Exec(ctx, sql)
		return err
	})
}

const addHistory = `INSERT INTO invoices DEFAULT VALUES`

var emails = once.NewKind[payout, string]("email", payoutID)

// email returns a function that enqueues an email, which is keyed by the sync.
func (b *subscriptions) email(runAt func(sync *once.Op) time.Time) func(context.Context, pgx.Tx, *once.Op) error {
	b.start = func() {
		emails.Handle(b.env.Client, func(ctx context.Context, op *once.Op, _ payout) (string, error) {
			return once.Call(ctx, op, b.step)
		})
		b.receiveEvents()
	}
	return func(ctx context.Context, tx pgx.Tx, op *once.Op) error {
		_, err := emails.EnqueueTx(ctx, b.env.Client, tx, payout{string(op.Key)}, &once.Options{RunAt: runAt(op)})
		return err
	}
}

func withTheSync(op *once.Op) time.Time { return op.CreatedAt }

func (b *subscriptions) requestSync(ctx context.Context) error {
	return pgx.BeginFunc(ctx, b.env.Pool, func(tx pgx.Tx) error {
		return b.events.RequestSyncTx(ctx, tx, "status", "cus_1")
	})
}

var mistakesInSyncs = []mistake{
	{"debit on every sync", "duplicate", `the requested sync of cus_1 (route "status") is done`, func(s *service) {
		b := s.subscribe()
		b.beforeStore = append(b.beforeStore, func(op *once.Op, _ string) { execOnCommit(op, debit) })
		s.request = b.requestSync
	}},
	{"Sync by subscription", reversedEvents, "the customer rather than each subscription", func(s *service) {
		b := s.subscribe().subscribeAgain()
		b.routes = []route{b.syncBySubscription}
	}},
	{"fewer emails, not ignored", reversedEvents, `differ, add "email" to Env.IgnoreKinds`, func(s *service) {
		s.env.IgnoreKinds = []string{notices.Name()}
		b := s.subscribe()
		b.onChange(b.email(withTheSync))
	}},
	{"repeated email, not ignored", reversedEvents, `repeat, add "email" to Env.IgnoreKinds`, func(s *service) {
		b := s.subscribe()
		b.onChange(b.email(withTheSync))
		b.activate()
	}},
	{"history, not ignored", reversedEvents, `add "invoices" to Env.IgnoreTables`, func(s *service) {
		s.subscribe().execOnChange(addHistory)
	}},
	{"credits granted in a Sync", reversedEvents, "accounts.balance is 1200, but 1400", func(s *service) {
		s.env.IgnoreKinds = []string{emails.Name()}
		b := s.subscribe().subscribeAgain()
		b.onChange(b.email(withTheSync))
		b.execOnChange(`UPDATE accounts SET balance = balance + 100`)
	}},
	{"ignored email on every sync", secondEvent, "the provider has 3 effects, but 2", func(s *service) {
		s.env.IgnoreKinds = []string{emails.Name()}
		b := s.subscribe()
		email := b.email(withTheSync)
		b.beforeStore = append(b.beforeStore, func(op *once.Op, _ string) {
			op.OnCommit(func(ctx context.Context, tx pgx.Tx) error { return email(ctx, tx, op) })
		})
	}},
	{"ignored email without RunAt", "restore before work with expired keys", "3 effects, but 2", func(s *service) {
		s.env.IgnoreKinds = []string{emails.Name()}
		b := s.subscribe()
		b.onChange(b.email(func(*once.Op) time.Time { return time.Time{} }))
	}},
}

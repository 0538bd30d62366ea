package jobs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/onceadmin"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
	"shop/internal/requests"
	"shop/internal/webhooks"
)

const (
	// Events keep orphans, disputes and authorizations up to date. As a fallback, each run retrieves this many of each.
	maxRechecks = 2

	batchSize = 500 // rows per transaction, to keep locks short

	// retention applies to finished events, messages and idle carts.
	// Stripe can resend an event for 30 days.
	retention = 30 * 24 * time.Hour

	// reminderHour is the earliest local hour for reminders. Daylight saving time never skips or repeats it.
	reminderHour = 9
)

// periodicTasks returns the tasks by name. Their reads from Stripe are budgeted in docs/runbook/stripe.md.
func (w *Worker) periodicTasks() map[string]periodicTask {
	return map[string]periodicTask{
		"cleanup": {run: func(ctx context.Context) error {
			return Cleanup(ctx, w.queue.pool, w.config, w.queue.log)
		}},
		"payment_reminders": {run: func(ctx context.Context) error {
			now, err := postgres.Now(ctx, w.queue.pool)
			if err != nil {
				return err
			}
			return w.planReminders(ctx, now.In(w.config.Zone))
		}},
		"verify": {interval: w.config.VerifyInterval, run: w.services.Monitor.RunOnce},
		"reconcile": {interval: 6 * time.Hour, run: func(ctx context.Context) error {
			_, err := w.services.Reconciler.WithMaxRechecks(maxRechecks).Run(ctx)
			return err
		}},
		"sync_authorizations": {interval: 6 * time.Hour, run: func(ctx context.Context) error {
			_, err := w.services.Payments.ScheduleAuthorizationSyncs(ctx, maxRechecks)
			return err
		}},
	}
}

// Cleanup expires unpaid orders and deletes data that is past its retention. A step that fails does not stop the
// others. It is safe to run concurrently, and a crash leaves the remaining batches for the next run.
func Cleanup(ctx context.Context, pool *pgxpool.Pool, config Config, log *slog.Logger) error {
	config = config.withDefaults()
	store, ops := orders.NewStore(pool), onceadmin.NewCommands(pool)
	purge := func(kind string) func() (int, error) {
		return func() (int, error) { return ops.Purge(ctx, kind, retention, batchSize) }
	}

	drain := func(name string, nextBatch func() (int, error)) error {
		for {
			n, err := nextBatch()
			if err != nil {
				return fmt.Errorf("cleaning up %s: %w", name, err)
			}
			if n > 0 {
				log.InfoContext(ctx, "cleaned up", "step", name, "count", n)
			}
			if n < batchSize {
				return nil
			}
		}
	}

	return errors.Join(
		drain("unpaid orders", func() (int, error) { return store.ExpireUnpaid(ctx, config.OrderTTL, batchSize) }),
		drain("idle carts", func() (int, error) { return store.DeleteIdleCarts(ctx, retention, batchSize) }),
		drain("requests", func() (int, error) { return ops.PurgeExpired(ctx, config.ResponseRetention, batchSize) }),
		drain("form submissions", purge(requests.FormKind)),
		drain("Stripe events", purge(payments.EventKind)),
		drain("outbox messages", func() (int, error) { return outbox.Purge(ctx, pool, retention, batchSize) }),
		drain("webhook events", func() (int, error) { return webhooks.PurgeEvents(ctx, pool, retention, batchSize) }),
		drain("webhook deliveries", purge(webhooks.DeliveryKind)),
		drain("card attempts", func() (int, error) { return payments.PurgeCardAttempts(ctx, pool, batchSize) }),
		drain("sessions", func() (int, error) { return auth.NewStore(pool).Purge(ctx, batchSize) }),
	)
}

// planReminders plans today's reminders for unpaid orders placed on an earlier day. now is in the store's time zone.
// The local date is part of a reminder's identity, so any number of runs produce one email per order and day.
func (w *Worker) planReminders(ctx context.Context, now time.Time) error {
	if now.Hour() < reminderHour {
		return nil
	}
	midnight := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location())
	store := orders.NewStore(w.queue.pool)

	for after := int64(0); ; {
		var unpaid []orders.Unpaid
		err := postgres.InTx(ctx, w.queue.pool, func(tx pgx.Tx) (err error) {
			if unpaid, err = store.UnpaidBefore(ctx, tx, midnight, after, batchSize); err != nil {
				return err
			}
			return w.planReminderBatch(ctx, tx, unpaid, now)
		})
		if err != nil || len(unpaid) < batchSize {
			return err
		}
		after = unpaid[len(unpaid)-1].ID
	}
}

func (w *Worker) planReminderBatch(ctx context.Context, tx pgx.Tx, unpaid []orders.Unpaid, now time.Time) error {
	var reminders []once.Request
	var keys []once.Key
	for _, order := range unpaid {
		expiry := order.PlacedAt.Add(w.config.OrderTTL)
		if !expiry.After(now) {
			continue
		}
		date := now.Format(time.DateOnly)
		request := receipts.ReminderRequest(order.ID, order.PublicID, date, expiry, w.queue.Letterhead)
		key, err := request.Key()
		if err != nil {
			return err
		}
		reminders, keys = append(reminders, request), append(keys, key)
	}

	// Planning a reminder again would be harmless, but would count as a replay on every run.
	existing, err := opstore.NewQueries(tx).Existing(ctx, keys)
	if err != nil {
		return err
	}
	var missing []once.Request
	for i, key := range keys {
		if !existing[key] {
			missing = append(missing, reminders[i])
		}
	}
	return w.queue.enqueue(ctx, tx, missing)
}

package jobs

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/requests"
)

func TestCleanup_DeletesOnlyExpiredData(t *testing.T) {
	f := newFixture(t)
	for _, name := range []string{requests.FormKind, "stripe-event", "charge"} {
		for _, age := range []string{"29 days", "31 days"} {
			kind := once.NewKind[string, any](name, func(age string) once.ID { return once.ID{"age": age} })
			op, err := kind.RunTx(f.ctx, f.ops, age, nil,
				func(context.Context, pgx.Tx, once.Key) (any, error) { return nil, nil })
			require.NoError(t, err)
			f.exec(`
				UPDATE operations
				SET created_at = now() - $2::interval, finished_at = now() - $2::interval
				WHERE op_key = $1`, op.Key, age)
		}
	}
	f.exec(`
		INSERT INTO outbox_messages (topic, subject_type, subject_id, payload, dispatched_at)
		SELECT 'old', '', '', '{}', now() - interval '31 days' FROM generate_series(1, $1)`, batchSize+1)
	expired := f.placeUnpaid(time.Now().Add(-73 * time.Hour))
	f.placeUnpaid(time.Now().Add(-71 * time.Hour))
	f.exec(`UPDATE orders SET placed_at = now() - interval '73 hours' WHERE id = $1`, f.place(visa).ID)

	// A step that fails must not stop the later ones.
	f.exec(`ALTER TABLE carts RENAME TO missing`)
	require.ErrorContains(t, Cleanup(f.ctx, f.pool, Config{}, f.queue.log), "idle carts")

	f.requireRows(1, `operations WHERE kind = 'stripe-event'`)
	f.requireRows(1, `operations WHERE kind = 'form-submission'`)
	f.requireRows(2, `operations WHERE kind = 'charge'`)
	f.requireRows(0, `outbox_messages WHERE topic = 'old'`)
	f.requireRows(3, `outbox_messages WHERE topic = 'order.placed'`)
	f.requireRows(1, `orders WHERE state = 'expired' AND id = $1`, expired.ID)
	f.requireRows(1, `orders WHERE state = 'payment_failed'`)
	f.requireRows(1, `orders WHERE state = 'placed'`) // its charge may still succeed
}

func (f *fixture) placeUnpaid(at time.Time) orders.Order {
	order := f.place(declinedCard)
	f.exec(`UPDATE orders SET state = 'payment_failed', placed_at = $2 WHERE id = $1`, order.ID, at)
	return order
}

// Each case spans a daylight saving time change.
// https://github.com/riverqueue/river/issues/357, https://github.com/scoutplan/scoutplan/issues/237
func TestReminders_OnePerLocalDateUntilExpiry(t *testing.T) {
	f := newFixture(t)
	for _, c := range []struct{ zone, placed string }{
		{"America/New_York", "2026-03-06 23:30:00"}, {"Europe/Berlin", "2026-03-27 23:30:00"},
		{"Europe/Berlin", "2026-10-23 23:30:00"}, {"America/New_York", "2026-10-30 23:30:00"},
	} {
		zone, err := time.LoadLocation(c.zone)
		require.NoError(t, err)
		placed, err := time.ParseInLocation(time.DateTime, c.placed, zone)
		require.NoError(t, err)
		order := f.placeUnpaid(placed)

		for _, step := range []struct{ day, hour, want int }{
			{0, 23, 0}, {1, 8, 0}, {1, 9, 1}, {1, 23, 1}, {2, 8, 1}, {2, 9, 2}, {3, 0, 2}, {3, 20, 3}, {4, 9, 3},
		} {
			now := time.Date(2026, placed.Month(), placed.Day()+step.day, step.hour, 45, 0, 0, zone)
			require.NoError(t, f.planReminders(f.ctx, now))
			require.Equal(t, step.want, f.count(`operations WHERE subject_id = $1`, order.SubjectID()), now)
		}
	}
	f.requireRows(f.count(`operations`), `river_job WHERE queue = 'email'`)
}

// https://github.com/riverqueue/river/issues/283
func TestReminders_ConcurrentRunsPlanOnePerAddress(t *testing.T) {
	f := newFixture(t)
	noon := time.Date(2026, 6, 11, 12, 0, 0, 0, time.UTC)
	f.placeUnpaid(noon.AddDate(0, 0, -2))
	latest := f.placeUnpaid(noon.AddDate(0, 0, -1))

	var wg sync.WaitGroup
	for range 6 {
		wg.Go(func() { assert.NoError(t, f.planReminders(f.ctx, noon)) })
	}
	wg.Wait()

	f.requireRows(1, `operations`)
	f.requireRows(1, `operations WHERE subject_id = $1 AND identity ->> 'reference' = '2026-06-11'`, latest.SubjectID())
}

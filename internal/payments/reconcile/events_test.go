package reconcile_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/reconcile"
)

const day = 24 * time.Hour

// decline makes a payment whose events are not redundant, and returns their IDs.
func decline(f *paymentstest.Fixture) (ids []string) {
	_, key := f.Place(paymentstest.Declined)
	intent := f.Run(key).ProviderRef
	for _, e := range f.StripeEvents() {
		if e.PaymentIntent == intent {
			ids = append(ids, e.ID)
		}
	}
	require.NotEmpty(f.T, ids)
	return ids
}

func TestRun_FetchesEventsAgainAfterRestore(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	run(f)
	restore := f.Backup()
	erased := decline(f)
	f.Advance(3 * day)
	require.ElementsMatch(t, erased, run(f).Missed)
	require.Zero(t, run(f).Events)

	restore()
	require.ElementsMatch(t, erased, run(f).Missed)
}

func TestRun_DoesNotCountForeignEventsAsMissed(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	f.PayInStripe("metadata[installation]=smoke-test")
	f.PayInStripe("metadata[installation]=") // another application

	report := run(f)
	require.Positive(t, report.Events)
	require.Empty(t, report.Missed)
	require.NotContains(t, f.Logs.String(), "level=WARN")

	ours := decline(f)
	require.ElementsMatch(t, ours, run(f).Missed)
	require.Contains(t, f.Logs.String(), "level=WARN")
}

func TestFetchEvents_SharesOneConnectionWithWebhooks(t *testing.T) {
	t.Parallel()
	config := dbtest.New(t).Config()
	config.MaxConns = 1
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	f := paymentstest.NewWithPool(t, pool)
	f.Paid()                                     // two redundant events
	f.PayInStripe("metadata[order_id]=ord_lost") // two events to park
	f.PayInStripe("metadata[installation]=")     // two events to ignore
	missed, delivered := decline(f), decline(f)

	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var wg sync.WaitGroup
	for _, e := range f.StripeEvents()[:len(delivered)] {
		wg.Go(func() { assert.NoError(t, newReconciler(f).FetchEvents(ctx, new(reconcile.Report))) })
		for range 8 {
			wg.Go(func() { assert.NoError(t, f.Events().Receive(ctx, e)) })
		}
	}
	wg.Wait()

	const stored = `SELECT count(*) FROM operations WHERE kind = $1 AND state = $2`
	require.Equal(t, 2+len(missed)+len(delivered), f.Count(stored, payments.EventKind, "done"))
	require.Equal(t, 2, f.Count(stored, payments.EventKind, "pending"))
	require.Zero(t, f.Count(stored, payments.EventRetryKind, "pending"))
}

package reconcile_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/payments/paymentstest"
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

package payments_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/platform/postgres"
)

func countAttempt(f *pt.Fixture, address, orderID string) error {
	return postgres.InTx(f.T.Context(), f.Pool, func(tx pgx.Tx) error {
		attempt := payments.CardAttempt{Address: address, OrderPublicID: orderID, Attempt: 1}
		return payments.CountCardAttempt(f.T.Context(), tx, attempt)
	})
}

func TestCardAttempts_LimitBursts(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	for format, want := range map[string]int{"2001:db8::%d": 10, "2001:db8:1:%d::1": 40, "203.0.113.%d": 50} {
		f.Exec(`DELETE FROM card_attempts`)
		var wg sync.WaitGroup
		for i := range 50 {
			wg.Go(func() { _ = countAttempt(f, fmt.Sprintf(format, i), fmt.Sprint("ord_", i)) })
		}
		wg.Wait()
		require.Equal(t, want, f.Count(`SELECT count(*) FROM card_attempts`), format)
	}
}

func TestCardAttempts_CountUntilSuccessOrExpiry(t *testing.T) {
	t.Parallel()
	const address = "203.0.113.7"
	f := pt.New(t)
	for i := range 9 {
		require.NoError(t, countAttempt(f, address, fmt.Sprint("ord_", i)))
	}

	var throttled *payments.ThrottledError
	for _, card := range []string{pt.Visa, pt.Visa, pt.Declined} {
		order, key := f.Place(card)
		require.NoError(t, countAttempt(f, address, order.PublicID))
		require.ErrorAs(t, countAttempt(f, address, "ord_next"), &throttled)
		require.True(t, throttled.Pending)
		f.Run(key)
	}
	require.ErrorAs(t, countAttempt(f, address, "ord_next"), &throttled)
	require.False(t, throttled.Pending)

	f.Advance(time.Hour)
	require.NoError(t, countAttempt(f, address, "ord_next"))
	purged, err := payments.PurgeCardAttempts(t.Context(), f.Pool, 100)
	require.NoError(t, err)
	require.Equal(t, 12, purged)
}

package orders_test

import (
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/platform/apperr"
)

func TestAddToCart_IgnoresDuplicates(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	add := func(token string, quantity int) error {
		_, err := f.AddToCart(t.Context(), "cart", token, "enamel-mug", quantity)
		return err
	}

	require.NoError(t, add("first", 2))
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() { assert.NoError(t, add("second", 3)) })
	}
	wg.Wait()
	require.NoError(t, add("first", 2))
	require.Equal(t, 5, f.cart("cart").ItemCount())

	for _, quantity := range []int{0, -1, 16, 1e9} {
		require.Equal(t, apperr.Invalid, apperr.KindOf(add("third", quantity)), quantity)
	}
	require.NoError(t, add("third", 15))
	require.Equal(t, 20, f.cart("cart").ItemCount(), "a rejected add must not consume its token")
}

func TestSetCartQuantities_DoesNotRefillOrderedCart(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	checkout := f.checkout()

	result := make(chan error, 1)
	require.NoError(t, f.inTx(func(tx pgx.Tx) error {
		_, err := f.PlaceCart(t.Context(), tx, checkout)
		go func() { result <- f.SetCartQuantities(t.Context(), checkout.CartID, map[string]int{"enamel-mug": 3}) }()
		require.Eventually(t, func() bool {
			return f.text(`
				SELECT count(*)
				FROM pg_stat_activity
				WHERE datname = current_database() AND wait_event_type = 'Lock'`) == "1"
		}, time.Minute, 10*time.Millisecond)
		return err
	}))
	require.Equal(t, apperr.NotFound, apperr.KindOf(<-result))
	require.Empty(t, f.cart(checkout.CartID).Lines)
}

func TestCart_MixedCurrenciesCannotBeOrdered(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	checkout := f.checkout()
	f.exec(`UPDATE products SET currency = 'eur' WHERE sku = 'fountain-pen'`)

	cart := f.cart(checkout.CartID)
	require.True(t, cart.MixedCurrencies())
	checkout.CheckoutToken, checkout.ExpectedTotal = cart.CheckoutToken, cart.Total.Amount
	f.requireRejected(checkout, apperr.Invalid)

	require.NoError(t, f.SetCartQuantities(t.Context(), cart.ID, map[string]int{"enamel-mug": 0}))
	require.Equal(t, "€64.00", f.cart(cart.ID).Total.Format())
	_, err := f.AddToCart(t.Context(), cart.ID, "", "moka-pot", 1)
	require.ErrorContains(t, err, "sold in USD, but your cart is in EUR")
}

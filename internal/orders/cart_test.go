package orders_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/orders"
	"shop/internal/platform/apperr"
)

// A page that showed other goods orders nothing, though they come to the same
// total; nor does one that showed other prices.
func TestOnlyWhatThePageShowedIsOrdered(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	shown := func(t *testing.T, s *orders.Store) orders.Checkout {
		id, err := s.AddToCart(ctx, "", "fountain-pen", 1)
		require.NoError(t, err)
		cart, err := s.GetCart(ctx, id)
		require.NoError(t, err)
		return orders.Checkout{CartID: id, CheckoutToken: cart.CheckoutToken, Buyer: orders.Buyer{Email: "ada@example.com", Name: "Ada"},
			Shown: cart.Total.Amount, Payment: payment}
	}
	s, pool := newStore(t, "usd")
	checkout := shown(t, s)
	require.NoError(t, s.SetCartQuantities(ctx, checkout.CartID, map[string]int{"fountain-pen": 0}))
	_, err := s.AddToCart(ctx, checkout.CartID, "leather-notebook", 2)
	require.NoError(t, err)
	cart, err := s.GetCart(ctx, checkout.CartID)
	require.NoError(t, err)
	require.Equal(t, checkout.Shown, cart.Total.Amount, "the total tells nothing")
	_, _, err = s.Place(ctx, checkout)
	require.Equal(t, apperr.Conflict, apperr.KindOf(err), "%v", err)
	require.Equal(t, [3]int{}, counts(t, pool))

	// The same goods once more are what the page showed.
	require.NoError(t, s.SetCartQuantities(ctx, checkout.CartID, map[string]int{"leather-notebook": 0}))
	_, err = s.AddToCart(ctx, checkout.CartID, "fountain-pen", 1)
	require.NoError(t, err)
	order, _, err := s.Place(ctx, checkout)
	require.NoError(t, err)
	require.Equal(t, "fountain-pen", order.Lines[0].SKU)

	// Two prices that change against each other leave the total as it was.
	checkout = shown(t, s)
	_, err = s.AddToCart(ctx, checkout.CartID, "enamel-mug", 1)
	require.NoError(t, err)
	cart, err = s.GetCart(ctx, checkout.CartID)
	require.NoError(t, err)
	checkout.CheckoutToken, checkout.Shown = cart.CheckoutToken, cart.Total.Amount
	_, err = pool.Exec(ctx, `UPDATE products SET price = price + CASE sku WHEN 'enamel-mug' THEN 100 ELSE -100 END
		WHERE sku IN ('enamel-mug', 'fountain-pen')`)
	require.NoError(t, err)
	_, _, err = s.Place(ctx, checkout)
	require.Equal(t, apperr.Conflict, apperr.KindOf(err), "%v", err)
}

// Somebody changes a quantity while the cart is being ordered: what was bought
// does not come back into it.
func TestAChangeDuringTheOrderBringsNothingBack(t *testing.T) {
	t.Parallel()
	s, pool := newStore(t, "usd")
	ctx := context.Background()
	cart, _ := filledCart(t, s)
	changed := make(chan error, 1)
	// The order holds the cart and has emptied it, and has not committed yet.
	require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		for _, sql := range []string{`UPDATE carts SET updated_at = clock_timestamp() WHERE id = $1`, `DELETE FROM cart_lines WHERE cart_id = $1`} {
			_, err := tx.Exec(ctx, sql, cart.ID)
			require.NoError(t, err)
		}
		go func() { changed <- s.SetCartQuantities(ctx, cart.ID, map[string]int{"enamel-mug": 3}) }()
		require.Eventually(t, func() bool {
			var waiting bool
			require.NoError(t, pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_stat_activity
				WHERE datname = current_database() AND wait_event_type = 'Lock')`).Scan(&waiting))
			return waiting
		}, 20*time.Second, 10*time.Millisecond)
		return nil
	}))
	require.Equal(t, apperr.NotFound, apperr.KindOf(<-changed))
	now, err := s.GetCart(ctx, cart.ID)
	require.NoError(t, err)
	require.Empty(t, now.Lines)
}

// A catalogue can hold prices in more than one currency, and an order cannot. What does
// not fit is refused when it is added; a cart in which a price has changed its currency
// since can be read, and put right.
func TestOneOrderTakesOneCurrency(t *testing.T) {
	t.Parallel()
	s, pool := newStore(t, "usd")
	ctx := context.Background()
	inEuro := func(sku string) {
		_, err := pool.Exec(ctx, `UPDATE products SET currency = 'eur' WHERE sku = $1`, sku)
		require.NoError(t, err)
	}
	inEuro("moka-pot")
	cart, checkout := filledCart(t, s)
	_, err := s.AddToCart(ctx, cart.ID, "moka-pot", 1)
	require.Equal(t, apperr.Invalid, apperr.KindOf(err))
	require.ErrorContains(t, err, "sold in EUR and what is in your cart in USD")
	err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		_, err := s.PlaceRequest(ctx, tx, orders.Request{Buyer: checkout.Buyer, Payment: payment,
			Lines: []orders.RequestLine{{SKU: "moka-pot", Quantity: 1}, {SKU: "enamel-mug", Quantity: 1}}})
		return err
	})
	require.Equal(t, apperr.Invalid, apperr.KindOf(err), "%v", err)

	inEuro("fountain-pen")
	cart, err = s.GetCart(ctx, cart.ID)
	require.NoError(t, err)
	require.True(t, cart.Mixed())
	checkout.CheckoutToken, checkout.Shown = cart.CheckoutToken, cart.Total.Amount
	_, _, err = s.Place(ctx, checkout)
	require.Equal(t, apperr.Invalid, apperr.KindOf(err), "%v", err)
	require.Equal(t, [3]int{}, counts(t, pool))
	require.NoError(t, s.SetCartQuantities(ctx, cart.ID, map[string]int{"enamel-mug": 0}))
	cart, err = s.GetCart(ctx, cart.ID)
	require.NoError(t, err)
	require.False(t, cart.Mixed())
	require.Equal(t, "€64.00", cart.Total.Format())
}

package orders

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/money"
)

func TestCheckPrice_SuggestsNearestValidPrice(t *testing.T) {
	t.Parallel()
	for currency, amount := range map[string]int64{"usd": 1, "jpy": 1, "huf": 1005, "twd": 1005, "kwd": 1010} {
		require.NoError(t, checkPrice(money.Money{Amount: amount, Currency: currency}))
	}
	for price, want := range map[money.Money]string{
		{Amount: 1005, Currency: "kwd"}: "(1010 in minor units)",
		{Amount: 1849, Currency: "isk"}: "(1800 in minor units)",
		{Amount: 40, Currency: "ugx"}:   "(100 in minor units)",
		{Amount: 0, Currency: "usd"}:    "(1 in minor units)",
		{Amount: 100, Currency: "xxx"}:  "xxx",
	} {
		require.ErrorContains(t, checkPrice(price), want)
	}
}

func TestSampleProducts_CanBeOrderedInEveryCurrency(t *testing.T) {
	t.Parallel()
	supported := 0
	for n := range 26 * 26 * 26 {
		currency := fmt.Sprintf("%c%c%c", 'a'+n/26/26, 'a'+n/26%26, 'a'+n%26)
		if _, err := money.Exponent(currency); err != nil {
			continue
		}
		supported++
		products, err := sampleProducts(currency)
		require.NoError(t, err)
		for _, p := range products {
			require.NoError(t, checkPrice(p.Price))
			var cart Cart
			for range 2 { // the demo orders one or two
				require.NoError(t, cart.add(p, 1))
				require.NoError(t, checkTotal(cart), p.SKU)
			}
		}
	}
	require.Greater(t, supported, 130)
}

func TestSeed_WritesOnlyChanges(t *testing.T) {
	t.Parallel()
	store, ctx := NewStore(dbtest.New(t)), t.Context()
	seed := func(currency string) (rowVersions string) {
		require.NoError(t, store.Seed(ctx, currency))
		require.NoError(t, store.CheckCatalog(ctx))
		row := store.pool.QueryRow(ctx, `SELECT string_agg(xmin::text, ',' ORDER BY sku) FROM products`)
		require.NoError(t, row.Scan(&rowVersions))
		return rowVersions
	}
	for _, currency := range []string{"usd", "jpy", "kwd", "isk", "ugx", "huf", "twd"} {
		first := seed(currency)
		require.Equal(t, first, seed(currency))
	}
	require.ErrorContains(t, store.Seed(ctx, "zzz"), "zzz")
}

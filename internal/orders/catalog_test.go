package orders

import (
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

func TestParseCatalog_ListsEveryInvalidPrice(t *testing.T) {
	t.Parallel()
	const catalog = `[{"SKU": "pan", "Price": 4800}, {"SKU": "pen", "Price": 6450}, {"SKU": "mug", "Price": 1801}]`
	_, err := parseCatalog([]byte(catalog), "isk")
	require.ErrorContains(t, err, "(pen)")
	require.ErrorContains(t, err, "(mug)")
	require.NotContains(t, err.Error(), "(pan)")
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

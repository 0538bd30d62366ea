package orders

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/money"
)

func TestAPriceThatCannotBeChargedIsRefused(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		price   money.Money
		says    string // empty: it can be charged
		nearest string
	}{
		"a cent":                            {money.Money{Amount: 1, Currency: "usd"}, "", ""},
		"a yen":                             {money.Money{Amount: 1, Currency: "jpy"}, "", ""},
		"hundredths of a forint":            {money.Money{Amount: 1005, Currency: "huf"}, "", ""},
		"hundredths of a Taiwan dollar":     {money.Money{Amount: 1005, Currency: "twd"}, "", ""},
		"dinars that end in 0":              {money.Money{Amount: 1010, Currency: "kwd"}, "", ""},
		"dinars that do not":                {money.Money{Amount: 1005, Currency: "kwd"}, "1.005", "1010 in minor units"},
		"whole crowns":                      {money.Money{Amount: 1800, Currency: "isk"}, "", ""},
		"a part of a crown":                 {money.Money{Amount: 1849, Currency: "isk"}, "18.49", "1800 in minor units"},
		"a part of a shilling":              {money.Money{Amount: 40, Currency: "ugx"}, "0.40", "100 in minor units"},
		"nothing":                           {money.Money{Currency: "usd"}, "$0.00", "1 in minor units"},
		"a currency that nobody charges in": {money.Money{Amount: 100, Currency: "xxx"}, "xxx", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			err := Product{SKU: "enamel-mug", Name: "Enamel mug", Price: c.price}.CheckPrice()
			if c.says == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, `"Enamel mug" (enamel-mug)`)
			require.ErrorContains(t, err, c.says)
			require.ErrorContains(t, err, c.nearest)
			if step := money.Step(c.price.Currency); step > 1 {
				require.ErrorContains(t, err, "multiples of "+money.Money{Amount: step, Currency: c.price.Currency}.String())
			}
		})
	}
}

// Of a catalogue with one wrong price nothing is written, and each wrong one is named.
func TestACatalogueWithAWrongPriceIsNotWritten(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	err := NewStore(pool).seed(context.Background(), "isk", []catalogueEntry{{SKU: "pan", Name: "Pan", Price: 4800},
		{SKU: "pen", Name: "Pen", Price: 6450}, {SKU: "mug", Name: "Mug", Price: 1801}})
	require.ErrorContains(t, err, `"Pen" (pen)`)
	require.ErrorContains(t, err, `"Mug" (mug)`)
	require.NotContains(t, err.Error(), "(pan)")
	products, err := NewStore(pool).Products(context.Background())
	require.NoError(t, err)
	require.Empty(t, products)
}

// The sample catalogue can be charged in whatever currency a store has.
func TestTheSampleCatalogueCanBeChargedInEveryCurrency(t *testing.T) {
	t.Parallel()
	store := NewStore(dbtest.New(t))
	for _, currency := range []string{"usd", "jpy", "kwd", "isk", "ugx", "huf", "twd"} {
		require.NoError(t, store.Seed(context.Background(), currency), currency)
		require.NoError(t, store.CheckCatalogue(context.Background()), currency)
	}
}

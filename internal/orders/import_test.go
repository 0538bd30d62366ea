package orders_test

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/orders"
	"shop/internal/platform/apperr"
)

func (f *fixture) tryImport(csv string) (result orders.ImportResult, err error) {
	err = f.inTx(func(tx pgx.Tx) error {
		result, err = orders.ImportProducts(f.t.Context(), tx, orders.ImportParams{CSV: []byte(csv), Currency: "usd"})
		return err
	})
	return result, err
}

func (f *fixture) importCSV(csv string) orders.ImportResult {
	f.t.Helper()
	result, err := f.tryImport(csv)
	require.NoError(f.t, err)
	return result
}

const productVersions = `SELECT string_agg(xmin::text, ',' ORDER BY sku) FROM products`

func TestImportProducts_ReadsSpreadsheetExport(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	const file = "\ufeff\"Price\", SKU ,Name,Description,Active,Currency\r\n" +
		"12.5,TEE_1.M,Tee,\"a, b\r\nc\",FALSE,USD\r\n500,yen,Yen,,,jpy\r\n1.25,ENAMEL-MUG,Mug,,,kwd\r\n,,,,,\r\n \r\n"
	require.Equal(t, orders.ImportResult{Created: 2, Updated: 1}, f.importCSV(file))
	require.Equal(t, "enamel-mug|1250|kwd|t||products/enamel-mug.svg TEE_1.M|1250|usd|f|a, b\nc| yen|500|jpy|t||",
		f.text(`
			SELECT string_agg(concat_ws('|', sku, price, currency, active, description, image), ' ' ORDER BY position)
			FROM products
			WHERE NOT sample`))

	before := f.text(productVersions)
	require.Equal(t, orders.ImportResult{Unchanged: 3}, f.importCSV(file))
	require.ErrorIs(t, f.Seed(t.Context(), "eur"), orders.ErrCustomCatalog)
	_, err := f.tryImport("sku,name,price\nyen,Yen,500")
	require.ErrorContains(t, err, "add a currency column")
	require.Equal(t, before, f.text(productVersions))
}

func TestImportProducts_RejectsWholeFile(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	before := f.text(productVersions)
	const valid = "sku,name,price,stock,active,image\na,\"Two\nlines\",1,,,\n"
	for _, row := range []string{
		"A,B,1,,,", "b/c,B,1,,,", ",B,1,,,", "b,,1,,,", "b,\xe9,1,,,", "b,\x00,1,,,", "b,B,1", `"b,B,1,,,`,
		"b,B,,,,", "b,B,0,,,", "b,B,1.000,,,", `b,B,"1,50",,,`, "b,B,1000000,,,",
		"b,B,1,-1,,", "b,B,1,1.5,,", "b,B,1,,maybe,", "b,B,1,,,http://example.com/b.png", "b,B,1,,,b.png",
	} {
		_, err := f.tryImport(valid + row)
		require.ErrorContains(t, err, "line 4", row)
	}
	for _, header := range []string{"", "sku,name", "sku;name;price", "sku,name,price,stok", "sku,name,price,price"} {
		_, err := f.tryImport(header)
		require.ErrorContains(t, err, "column", header)
	}
	require.Equal(t, before, f.text(productVersions))
}

func TestImportProducts_KeepsSoldUnitsSold(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	const file = "sku,name,price,stock\nenamel-mug,Mug,"
	const stock = `SELECT stock::text FROM products WHERE sku = 'enamel-mug'`
	f.importCSV(file + "18,10")
	f.exec(`UPDATE products SET stock = stock - 2`)

	require.Equal(t, orders.ImportResult{Unchanged: 1, StockKept: 1}, f.importCSV(file+"18,10"))
	require.Equal(t, orders.ImportResult{Unchanged: 1}, f.importCSV(file+"18,"))
	require.Equal(t, orders.ImportResult{Updated: 1, StockKept: 1}, f.importCSV(file+"19,10"))
	require.Equal(t, "8", f.text(stock))
	f.importCSV(file + "19,30")
	require.Equal(t, "30", f.text(stock))
}

func TestImportProducts_SerializesConcurrentImports(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	var wg sync.WaitGroup
	var created atomic.Int64
	for _, rows := range slices.Repeat([]string{"a,A,1,5\nB,B,1,5", "B,B,1,5\na,A,1,5"}, 3) {
		wg.Go(func() {
			result, err := f.tryImport("sku,name,price,stock\n" + rows)
			assert.NoError(t, err)
			created.Add(int64(result.Created))
		})
	}
	wg.Wait()
	require.EqualValues(t, 2, created.Load())
}

func TestPlace_RejectsInactiveProduct(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t), t.Context()
	checkout := f.checkout()
	f.importCSV("sku,name,price,active\nenamel-mug,Mug,18,no")

	err := f.inTx(func(tx pgx.Tx) error { _, err := f.PlaceCart(ctx, tx, checkout); return err })
	require.Equal(t, apperr.Conflict, apperr.KindOf(err))
	lines := []orders.RequestLine{{SKU: "enamel-mug", Quantity: 1}}
	request := orders.Request{PublicID: checkout.PublicID, Buyer: ada, Lines: lines}
	err = f.inTx(func(tx pgx.Tx) error { _, err := f.Place(ctx, tx, request); return err })
	require.Equal(t, apperr.Invalid, apperr.KindOf(err))
	_, err = f.AddToCart(ctx, "", "enamel-mug", 1)
	require.Equal(t, apperr.NotFound, apperr.KindOf(err))
	products, err := f.Products(ctx)
	require.NoError(t, err)
	require.Len(t, products, 11)

	checkout.CheckoutToken, checkout.ExpectedTotal = f.cart(checkout.CartID).CheckoutToken, 6400
	require.Len(t, f.place(checkout).Lines, 1)
}

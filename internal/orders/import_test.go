package orders_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"shop/internal/dev/testutil/dbtest"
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
	_, err := f.tryImport("sku,name,price\nnew,New,500")
	require.ErrorContains(t, err, "add a currency column")
	require.Equal(t, before, f.text(productVersions))
}

// https://github.com/woocommerce/woocommerce/issues/33481
func TestImportProducts_ReadsRegionalFormats(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().
		String("sku\tname\tprice\r\ne\tTasse, groß\t12,50\r\n")
	require.NoError(t, err)
	for _, file := range []string{
		"sku;name;price\na;Tasse, groß;12,50",
		"\ufeff\"sku\";\"name\";\"price\"\r\nb;Tasse, groß;12,5\r\n;;\r\n",
		"sku\tstock\tname\tprice\nc\t\tTasse, groß\t12.50",
		"sku,name,price\nd,\"Tasse, groß\",\"12,50\"",
		utf16,
	} {
		f.importCSV(file)
	}
	require.Equal(t, "5", f.text(`SELECT count(*)::text FROM products WHERE name = 'Tasse, groß' AND price = 1250`))
}

// https://github.com/woocommerce/woocommerce/issues/15840
func TestImportProducts_UpdatesOnlyGivenColumns(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	const cup = `SELECT concat_ws('|', name, tagline, price, currency, active, stock) FROM products WHERE sku = 'cup'`
	f.importCSV("sku,name,tagline,price,currency,active\ncup,Cup,Blue,500,jpy,no")

	require.Equal(t, orders.ImportResult{Updated: 1}, f.importCSV("sku,stock\ncup,9"))
	require.Equal(t, "Cup|Blue|500|jpy|f|9", f.text(cup))
	f.importCSV("sku,price\nCUP,600")
	require.Equal(t, "Cup|Blue|600|jpy|f|9", f.text(cup))
}

func TestImportProducts_RejectsWholeFile(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	before := f.text(productVersions)
	const valid = "sku,name,price,stock,active,image\na,\"Two\nlines\",1,,,\n"
	rows := []string{
		"A,B,1,,,", "b/c,B,1,,,", ",B,1,,,", "c,,1,,,", "d,\xe9,1,,,", "e,\x00,1,,,", "f,B,1", `g,B"B,1,,,`,
		"h,B,,,,", "i,B,0,,,", "j,B,1.000,,,", `k,B,"1,250",,,`, "l,B,1000000,,,", "m,B,1,-1,,", "n,B,1,1.5,,",
		"o,B,1,,maybe,", "p,B,1,,,http://example.com/b.png", "q,B,1,,,b.png", "r,B,1,50,,,", `"s,B,1,,,`,
	}
	_, err := f.tryImport("\ufeff" + valid + strings.Join(rows, "\n"))
	for i, row := range rows {
		require.ErrorContains(t, err, fmt.Sprintf("\nline %d: ", i+4), row)
	}
	require.NotContains(t, err.Error(), "line 2:")

	for file, want := range map[string]string{
		"sku;name;price;currency\nb;B;1,250;kwd": `line 2: Invalid price "1,250"`,
		"sku;name;price;currency\nb;B;1.250;kwd": "ambiguous",
		"sku,name,price,currency\nb,B,1,xyz":     "not supported",
		"sku,price,stock\nenamel-mug,x,x":        `separators. Invalid stock "x"`,
		"sku,stock\nenamel-mug,9\ntypo,9":        `line 3: No product has the SKU "typo"`,
		"sku,currency\nenamel-mug,jpy":           "add a price column",
		"sku,unit_amount\nenamel-mug,18.00":      "minor units",
		"sku,state\nenamel-mug,gone":             "active or inactive",
	} {
		_, err := f.tryImport(file)
		require.ErrorContains(t, err, want, file)
	}
	for _, header := range []string{"", "name,price", "sku,stok", "sku,price,price", "sku,price,unit_amount"} {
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
	const file = "sku,name,price,stock\na,A,1,5"
	var second orders.ImportResult
	errs := dbtest.Overlap(t, f.pool, func(tx pgx.Tx) error {
		_, err := orders.ImportProducts(t.Context(), tx, orders.ImportParams{CSV: []byte(file), Currency: "usd"})
		return err
	}, func() (err error) {
		second, err = f.tryImport(file)
		return err
	})
	require.NoError(t, errs[0])
	require.Equal(t, orders.ImportResult{Unchanged: 1}, second)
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
	_, err = f.AddToCart(ctx, "", "", "enamel-mug", 1)
	require.Equal(t, apperr.NotFound, apperr.KindOf(err))
	products, err := f.Products(ctx)
	require.NoError(t, err)
	require.Len(t, products, 11)

	checkout.CheckoutToken, checkout.ExpectedTotal = f.cart(checkout.CartID).CheckoutToken, 6400
	require.Len(t, f.place(checkout).Lines, 1)
}

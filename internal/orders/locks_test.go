package orders_test

import (
	"errors"
	"maps"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/orders"
)

// placing returns a step that orders two mugs and a pen.
func (f *fixture) placing(c orders.Checkout) func(pgx.Tx) error {
	return func(tx pgx.Tx) error { _, err := f.PlaceCart(f.t.Context(), tx, c); return err }
}

// overlap runs second while the transaction of first is open, and returns the error of second.
func (f *fixture) overlap(first, second func(pgx.Tx) error) error {
	f.t.Helper()
	return dbtest.Overlap(f.t, f.pool, first, func() error { return f.inTx(second) })[0]
}

// editingMug returns a step that submits the form of the mug, as shown now, with one field changed.
func (f *fixture) editingMug(field, value string) func(pgx.Tx) error {
	shown := f.cart(f.add("", "enamel-mug", 1)).Lines[0].Product.EditableFields()
	edited := maps.Clone(shown)
	edited[field] = value
	return func(tx pgx.Tx) error {
		_, _, err := orders.EditProduct(f.t.Context(), tx, "enamel-mug", shown, edited)
		return err
	}
}

func TestStock_IsNotSoldTwiceDuringACheckout(t *testing.T) {
	t.Parallel()
	f := newFixture(t)

	f.setStock(new(3))
	require.ErrorContains(t, f.overlap(f.placing(f.checkout()), f.placing(f.checkout())), "only 1 left")
	f.requireStock("1 2")

	f.setStock(new(3))
	require.ErrorContains(t, f.overlap(f.placing(f.checkout()), f.editingMug("stock", "4")), "changed this product")
	f.requireStock("1 2")

	const file = "sku,stock\nenamel-mug,3"
	f.importCSV(file)
	errs := dbtest.Overlap(t, f.pool, f.placing(f.checkout()), func() error { _, err := f.tryImport(file); return err })
	require.NoError(t, errs[0])
	f.requireStock("1 1")
}

// The carts' first lines differ, so only the lock on the second line's product keeps the buyers apart.
func TestStock_LastUnitOfASecondLineIsSoldOnce(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	require.NoError(t, f.inTx(func(tx pgx.Tx) error { return orders.SetStock(t.Context(), tx, "wall-clock", new(1)) }))
	buy := func(first string) func(pgx.Tx) error {
		c, cart := f.checkout(), f.cart(f.add(f.add("", first, 1), "wall-clock", 1))
		c.CartID, c.CheckoutToken, c.ExpectedTotal = cart.ID, cart.CheckoutToken, cart.Total.Amount
		return f.placing(c)
	}
	require.ErrorContains(t, f.overlap(buy("enamel-mug"), buy("fountain-pen")), "is sold out")
	f.requireStock("0")
}

func TestMarkPaid_KeepsTheStockDespiteAConcurrentFailure(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t), t.Context()
	var id int64
	pay := func(tx pgx.Tx) error { return f.MarkPaid(ctx, tx, id, 10000) }
	fail := func(tx pgx.Tx) error { return f.MarkPaymentFailed(ctx, tx, id, "") }

	for _, steps := range [][2]func(pgx.Tx) error{{pay, fail}, {fail, pay}} {
		f.setStock(new(2))
		id = f.place(f.checkout()).ID
		require.NoError(t, f.overlap(steps[0], steps[1]))
		require.Equal(t, "paid", f.text(`SELECT state FROM orders ORDER BY id DESC LIMIT 1`))
		f.requireStock("0 1")
	}
}

// SetStock locks a product and then its order lines, so a release in the opposite order could deadlock with it.
func TestReleaseStock_LocksProductsBeforeOrderLines(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t), t.Context()
	f.setStock(new(2))
	id := f.place(f.checkout()).ID
	errs := dbtest.Overlap(t, f.pool,
		func(tx pgx.Tx) error { _, err := tx.Exec(ctx, `SELECT FROM products FOR NO KEY UPDATE`); return err },
		func() error { return f.inTx(func(tx pgx.Tx) error { return f.MarkPaymentFailed(ctx, tx, id, "") }) },
		func() error { _, err := f.pool.Exec(ctx, `SELECT FROM order_lines FOR UPDATE NOWAIT`); return err })
	require.NoError(t, errors.Join(errs...))
	f.requireStock("2 2")
}

func TestExpireUnpaid_SkipsAnOrderThatIsBeingReopened(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t), t.Context()
	id := f.declined()
	errs := dbtest.Overlap(t, f.pool,
		func(tx pgx.Tx) error { _, err := f.Reopen(ctx, tx, id); return err },
		func() error { _, err := f.ExpireUnpaid(ctx, 0, 10); return err })
	require.NoError(t, errs[0])
	require.Equal(t, "placed", f.text(`SELECT state FROM orders`))
}

func TestPlaceCart_RejectsACartThatIsBeingOrdered(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	first := f.checkout()
	second := first
	second.PublicID = "ord_" + orders.NewToken()
	require.ErrorContains(t, f.overlap(f.placing(first), f.placing(second)), "cart is empty")
}

func TestSeed_KeepsAPriceThatIsBeingEdited(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	errs := dbtest.Overlap(t, f.pool, f.editingMug("price", "25"), func() error { return f.Seed(t.Context(), "eur") })
	require.ErrorIs(t, errs[0], orders.ErrCustomCatalog)
}

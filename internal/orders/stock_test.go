package orders_test

import (
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/orders"
	"shop/internal/platform/apperr"
)

// setStock sets the stock of both products in fixture.checkout.
func (f *fixture) setStock(stock *int) {
	f.t.Helper()
	for _, sku := range []string{"enamel-mug", "fountain-pen"} {
		require.NoError(f.t, f.inTx(func(tx pgx.Tx) error { return orders.SetStock(f.t.Context(), tx, sku, stock) }))
	}
}

// requireStock checks the available mugs and pens, and that no unit was lost or created.
func (f *fixture) requireStock(want string) {
	f.t.Helper()
	require.Equal(f.t, want, f.text(`SELECT concat(string_agg(stock::text, ' ' ORDER BY sku)) FROM products`))
	require.Equal(f.t, "0", f.text(`
		SELECT count(*)::text
		FROM products p
		WHERE supplied - coalesce(stock, 0) <>
			(SELECT coalesce(sum(quantity), 0) FROM order_lines WHERE sku = p.sku AND allocation = 'reserved')`))
}

func (f *fixture) declined() int64 { return f.decline(f.place(f.checkout()).ID) }

func (f *fixture) decline(id int64) int64 {
	f.t.Helper()
	require.NoError(f.t, f.inTx(func(tx pgx.Tx) error { return f.MarkPaymentFailed(f.t.Context(), tx, id, "") }))
	return id
}

func (f *fixture) reopen(id int64) error {
	return f.inTx(func(tx pgx.Tx) error { _, err := f.Reopen(f.t.Context(), tx, id); return err })
}

func TestStock_IsReleasedOnce(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t), t.Context()
	f.setStock(new(10))
	f.decline(f.declined())
	voided := f.place(f.checkout()).ID
	require.NoError(t, f.inTx(func(tx pgx.Tx) error { return f.MarkAuthorized(ctx, tx, voided) }))
	f.requireStock("8 9")

	for range 2 {
		require.NoError(t, f.inTx(func(tx pgx.Tx) error { return f.MarkCanceled(ctx, tx, voided, "") }))
		_, err := f.ExpireUnpaid(ctx, 0, 10)
		require.NoError(t, err)
		f.requireStock("10 10")
	}
}

func TestStock_IsKeptWhileRetryIsInFlight(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.setStock(new(2))
	require.NoError(t, f.reopen(f.declined()))
	f.requireStock("0 1")
}

func TestStock_LatePaymentIsRecordedWithoutOverselling(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t), t.Context()
	f.setStock(new(3))
	late := f.declined()
	f.place(f.checkout())

	require.NoError(t, f.inTx(func(tx pgx.Tx) error { return f.MarkPaid(ctx, tx, late, 10000) }))
	f.requireStock("1 1")
	require.Equal(t, "paid", f.text(`SELECT state FROM orders WHERE id = 1001`))
	require.Contains(t, f.text(`SELECT message FROM alerts WHERE code = 'paid_without_stock'`), "order 1001")

	// Shipping must not use units that were sold to someone else, or that are still on sale.
	ship := func(tx pgx.Tx) error { return orders.MarkShipmentRequested(ctx, tx, late, orders.Tracking{}) }
	require.Equal(t, apperr.Conflict, apperr.KindOf(f.inTx(ship)))
	f.setStock(new(5))
	for range 2 {
		require.NoError(t, f.inTx(ship))
		f.requireStock("3 5")
	}
}

func TestStock_TrackingChangesWhileOrdersAreOpen(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	untracked := f.declined()
	f.exec(`UPDATE orders SET email = 'bob@example.com'`)
	f.setStock(new(1))
	require.Equal(t, apperr.Conflict, apperr.KindOf(f.reopen(untracked)))
	f.requireStock("1 1")

	f.setStock(new(2))
	tracked := f.place(f.checkout()).ID
	f.setStock(nil)
	f.decline(tracked)
	require.NoError(t, f.reopen(tracked))
	f.requireStock("")

	f.setStock(new(5))
	require.NoError(t, f.reopen(untracked))
	f.requireStock("3 4")
}

func TestStock_OppositeCartsAndDeclinesDoNotDeadlock(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t), t.Context()
	f.setStock(new(100))
	var checkouts []orders.Checkout
	var pending []int64
	for range 10 {
		pending = append(pending, f.place(f.checkout()).ID)
		opposite, cart := f.checkout(), f.cart(f.add(f.add("", "fountain-pen", 1), "enamel-mug", 2))
		opposite.CartID, opposite.CheckoutToken = cart.ID, cart.CheckoutToken
		checkouts = append(checkouts, f.checkout(), opposite)
	}

	// The foreign key locks of an uncommitted cart edit must not block anyone.
	edit, err := f.pool.Begin(ctx)
	require.NoError(t, err)
	defer edit.Rollback(ctx)
	_, err = edit.Exec(ctx, `SET LOCAL idle_in_transaction_session_timeout = 60000; SELECT FROM products FOR KEY SHARE`)
	require.NoError(t, err)

	var wg sync.WaitGroup
	for i, c := range checkouts {
		wg.Go(func() {
			// Not inTx, which would retry after a deadlock.
			place := func(tx pgx.Tx) error { _, err := f.PlaceCart(ctx, tx, c); return err }
			assert.NoError(t, pgx.BeginTxFunc(ctx, f.pool, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, place))
			decline := func(tx pgx.Tx) error { return f.MarkPaymentFailed(ctx, tx, pending[i/2], "") }
			assert.NoError(t, pgx.BeginTxFunc(ctx, f.pool, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, decline))
		})
	}
	wg.Wait()
	require.NoError(t, edit.Commit(ctx), "the edit must have held its locks throughout")
	f.requireStock("60 80")
}

// https://github.com/openfoodfoundation/openfoodnetwork/issues/6417
func TestStock_StaysWhatTheOperatorSet(t *testing.T) {
	t.Parallel()
	form := func(f *fixture, stock string) {
		mug, err := f.Product(f.t.Context(), "enamel-mug")
		require.NoError(f.t, err)
		edited := mug.EditableFields()
		edited["stock"] = stock
		require.NoError(f.t, f.inTx(func(tx pgx.Tx) error {
			_, _, err := orders.EditProduct(f.t.Context(), tx, mug.SKU, mug.EditableFields(), edited)
			return err
		}))
	}
	file := func(f *fixture, stock string) { f.importCSV("sku,name,price,stock\nenamel-mug,Mug,18," + stock) }

	f := newFixture(t)
	for _, set := range []func(*fixture, string){form, file} {
		for _, stock := range []string{"0", "1", "9"} { // 1 is what is available already
			f.setStock(new(3))
			id := f.place(f.checkout()).ID
			set(f, stock)
			f.decline(id)
			if stock != "9" {
				require.Equal(t, apperr.Conflict, apperr.KindOf(f.reopen(id)))
			}
			f.requireStock(stock + " 3")
		}
	}

	id := f.declined()
	f.setStock(new(5))
	require.NoError(t, f.reopen(id))
	f.requireStock("3 4")
}

// https://github.com/openfoodfoundation/openfoodnetwork/issues/6417
func TestStock_StaysZeroWhenZeroIsImportedAgain(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	const soldOut = "sku,stock\nenamel-mug,0"
	f.importCSV(soldOut)
	f.setStock(new(2))
	id := f.place(f.checkout()).ID
	f.importCSV(soldOut)
	f.decline(id)
	f.requireStock("0 2")
}

package orders_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/orders"
)

// https://github.com/mollie/magento2/issues/625
func TestCheckPayable(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	// Order 1001 has failed. Order 1002 is identical, later, from the same browser and paid, until a case changes it.
	f.declined()
	f.place(f.checkout())
	f.exec(`UPDATE orders SET cart = 'ada'; UPDATE orders SET state = 'paid', paid_at = now() WHERE id = 1002`)
	other := func(set string) string { return `UPDATE orders SET ` + set + ` WHERE id = 1002;` }
	const again, api = "in another order", `UPDATE orders SET cart = NULL;`
	earlier := other(`attempted_at = '2000-01-01', paid_at = '2000-01-01'`)
	const inBoston = `UPDATE orders SET shipping_address = '{"line1": "1 Elm St", "postal_code": "02110"}';`
	movedTo := func(street, zip string) string {
		return other(`shipping_address = '{"line1": "` + street + `", "postal_code": "` + zip + `"}'`)
	}
	phone := inBoston + other(`cart = 'phone'`)

	for name, c := range map[string]struct {
		change, refusal string
		maybeReplaced   bool
	}{
		"bought again":          {"", again, true},
		"being bought again":    {other(`state = 'placed', paid_at = NULL`), again, true},
		"corrected email":       {other(`email = 'ada@example.org'`), again, true},
		"more bought":           {`UPDATE order_lines SET quantity = 5 WHERE order_id = 1002`, again, true},
		"through the API":       {api + other(`email = upper(email)`), again, true},
		"part bought":           {`DELETE FROM order_lines WHERE order_id = 1002 AND line = 1`, "", true},
		"corrected address":     {inBoston + movedTo("2 Oak St", "10001"), again, true},
		"other browser, street": {phone + movedTo("11 Elm St", "02110"), again, true},
		"other browser, ZIP":    {phone + movedTo("1 Elm St", "02111"), again, true},
		"other cart meanwhile":  {other(`attempted_at = '2000-01-01', total = total * 2`), "", false},
		"paid meanwhile":        {other(`attempted_at = '2000-01-01'`), again, true},
		"other browser":         {other(`cart = 'phone'`), again, true},
		"API, then a browser":   {api + other(`cart = 'phone'`), again, true},
		"stranger's guess":      {other(`cart = 'eve', total = total + 1`), "", true},
		"stranger elsewhere":    {phone + movedTo("2 Oak St", "10001"), "", true},
		"other merchant":        {api + other(`merchant = 'acme'`), "", false},
		"other customer":        {api + other(`email = 'bob@example.com'`), "", false},
		"other products":        {`UPDATE order_lines SET sku = 'wall-clock' WHERE order_id = 1002`, "", false},
		"failed too":            {other(`state = 'payment_failed', paid_at = NULL`), "", false},
		"bought before":         {earlier, "", false},
		"inactive":              {earlier + `UPDATE products SET active = false`, "no longer for sale", false},
		"sold out":              {earlier + `UPDATE products SET stock = 0`, "sold out", false},
	} {
		t.Run(name, func(t *testing.T) {
			tx, err := f.pool.Begin(t.Context())
			require.NoError(t, err)
			defer tx.Rollback(t.Context())
			_, err = tx.Exec(t.Context(), c.change)
			require.NoError(t, err)

			p, err := orders.CheckPayable(t.Context(), tx, 1001)
			require.NoError(t, err)
			require.Equal(t, c.maybeReplaced, p.MaybeReplaced)
			if _, err = f.Reopen(t.Context(), tx, 1001); c.refusal == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.refusal)
			}
		})
	}
}

func TestReopen_PaysOneOfTwoIdenticalOrders(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]string{
		"same email address": `UPDATE orders SET email = upper(email) WHERE id = 1002`,
		"same browser":       `UPDATE orders SET cart = 'ada', email = id || email`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			first, second := f.declined(), f.declined()
			f.exec(change)
			errs := dbtest.Overlap(t, f.pool,
				func(tx pgx.Tx) error { _, err := f.Reopen(t.Context(), tx, first); return err },
				func() error { return f.reopen(second) })
			require.ErrorContains(t, errs[0], "in another order")
			require.Equal(t, "1", f.text(`SELECT count(*)::text FROM orders WHERE state = 'placed'`))
		})
	}
}

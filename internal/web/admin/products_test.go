package admin_test

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/orders"
)

func TestProductForm_DoesNotOverwriteSales(t *testing.T) {
	t.Parallel()
	const path = "/admin/products/enamel-mug"
	f := newFixture(t)
	ada := f.newUser("ada", auth.Operator)
	open := func(price, stock string) url.Values {
		return ada.get(path).form(path, "price", price, "stock", stock, "active", "true", "reason", "recount")
	}

	restock := open("18.00", "10")
	ada.post(path, with(restock, "reason", "")).want(422)
	require.Equal(t, "ten", ada.post(path, with(restock, "stock", "ten")).want(422).value("#stock"))
	for _, r := range ada.postConcurrently(path, restock) {
		r.want(303)
	}
	reprice, recount := open("19.5", "10"), open("18.00", "12")
	f.Exec(`UPDATE products SET stock = stock - 3`)

	ada.post(path, restock).want(303)
	ada.get(ada.post(path, reprice).redirect()).want(200, "Product saved")
	page := ada.post(path, recount).want(409)
	require.Equal(t, "7", page.value("#stock"))
	require.Equal(t, "19.50", page.value("#price"))
	require.Equal(t, 2, ada.get(page.href("main a[href^='/admin/audit']")).count("tbody tr"))

	ada.post(path, with(open("19.50", ""), "active", "false")).want(303)
	require.ErrorIs(t, f.Orders.Seed(t.Context(), "usd"), orders.ErrCustomCatalog)
	require.Nil(t, ada.json(path)["stock"])
	require.Len(t, ada.json("/admin/products?state=inactive")["data"], 1)
}

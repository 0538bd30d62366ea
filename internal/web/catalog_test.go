package web_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCatalog_PaginatesActiveProducts(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	v.exec(`
		INSERT INTO products (sku, name, tagline, description, price, currency)
		SELECT 'CAP_' || n, 'Cap ' || n, '', '', 100, 'usd' FROM generate_series(1, 51) n`)
	v.addToCart("CAP_1", "1")
	v.exec(`UPDATE products SET active = false WHERE sku = 'CAP_1'`)

	last := v.open(v.open("/?q=cap_").Find("a[rel=next]").AttrOr("href", ""))
	require.Equal(t, 2, last.Find(".card img[src^='/assets/placeholder.svg?v=']").Length())
	require.Zero(t, last.Find("a[rel=next]").Length())
	require.Contains(t, v.open("/cart").Find(".notice").Text(), "Cap 1")
	resp, _ := v.get("/products/CAP_1")
	require.Equal(t, http.StatusNotFound, resp.StatusCode)
}

func TestCatalog_AllowsRemoteImagesOnlyInStorefront(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	v.exec(`UPDATE products SET image = 'https://cdn.example.com/a.png'`)
	order := v.buy()
	v.addToCart("enamel-mug", "1")
	for _, path := range []string{"/", "/products/enamel-mug", "/cart", "/checkout", order} {
		resp, page := v.get(path)
		require.Equal(t, "https://cdn.example.com/a.png", page.Find("img.tile").AttrOr("src", ""), path)
		require.Contains(t, resp.Header.Get("Content-Security-Policy"), "img-src 'self' data: https:;", path)
	}
	resp, _ := v.get("/admin")
	require.Contains(t, resp.Header.Get("Content-Security-Policy"), "img-src 'self' data:;")
}

// Package storefront renders the public pages: catalog, cart, checkout, order status and API reference.
package storefront

import (
	"cmp"
	"net/url"
	"strings"

	"shop/internal/platform/money"
	"shop/templates/ui"
)

// MaxQuantity mirrors the server's limit on the quantity of one product.
const MaxQuantity = 20

// ProductView is a product in the catalog.
type ProductView struct {
	SKU         string
	Name        string
	Summary     string
	Description []string // paragraphs
	Image       string   // see imageURL
	Price       money.Money
	Stock       *int // units available; nil if not tracked
}

// lowStock is the largest stock that shoppers are shown.
const lowStock = 5

func (p ProductView) soldOut() bool { return p.Stock != nil && *p.Stock == 0 }

// URL returns the path of the product page.
func (p ProductView) URL() string { return "/products/" + url.PathEscape(p.SKU) }

// CatalogView is the data of CatalogPage.
type CatalogView struct {
	ui.Shell
	Products    []ProductView
	Search      string
	After, Next string // cursors of this page and the next; empty on the first and the last page
}

func (v CatalogView) pageURL(after string) string {
	return "/?" + url.Values{"q": {v.Search}, "after": {after}}.Encode()
}

// imageURL resolves a product's image: an HTTPS URL, an asset name, or "" for the placeholder.
func imageURL(image string) string {
	if strings.HasPrefix(image, "https://") {
		return image
	}
	return ui.AssetURL(cmp.Or(image, "placeholder.svg"))
}

// ProductPageView is the data of ProductPage.
type ProductPageView struct {
	ui.Shell
	Product  ProductView
	AddToken string // deduplicates form submissions
	Quantity string // submitted value; defaults to 1
	Error    string // quantity validation error
}

// CartView is the data of CartPage.
type CartView struct {
	ui.Shell
	Lines  []ui.LineItem
	Total  money.Money
	Notice ui.Notice
	Last   LastOrder
}

// LastOrder is the customer's most recent order, which an empty cart links to. The zero value renders nothing.
type LastOrder struct {
	Number string
	URL    string
	Status string // completes a sentence, such as "is paid"
}

func (v CartView) itemCount() string {
	n := 0
	for _, l := range v.Lines {
		n += l.Quantity
	}
	return ui.CountOf(n, "item", "items")
}

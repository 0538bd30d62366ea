package ui

import (
	"net/url"
	"strconv"

	"shop/internal/platform/money"
)

// AssetURL turns the name of an asset ("app.css", "products/enamel-mug.svg")
// into the URL that a page links to. The web server replaces it at start with
// one that adds the content hash; it must not be changed once pages are served.
var AssetURL = func(name string) string { return "/assets/" + name }

// ShopName is the name on the door, in titles and in mails.
const ShopName = "Once"

// Shell is what the frame around every page of the shop shows. Each view model
// of the shop embeds it.
type Shell struct {
	CartCount string // Pieces in the cart, shown in the header; empty where it is not known
	Demo      bool   // tells in the footer that no real money moves
	Lab       bool   // links to the lab in the footer
}

// Head is what a page puts into the document's head. Components fill it from
// their view model; handlers never see it.
type Head struct {
	Title       string
	Description string
	StripeJS    string   // script of the card form; empty when the page takes no card
	Scripts     []string // names of own assets, loaded with defer
	Styles      []string // names of own stylesheets beside the shop's
	Refresh     bool     // reload every two seconds where scripts do not run
}

// NoticeKind says how serious a Notice is.
type NoticeKind string

// The kinds of notice, from calm to serious.
const (
	NoticeInfo   NoticeKind = "info"
	NoticeOK     NoticeKind = "ok"
	NoticeWarn   NoticeKind = "warn"
	NoticeDanger NoticeKind = "danger"
)

// Notice is a message within a page: what happened and what to do. The zero
// value shows nothing.
type Notice struct {
	Kind  NoticeKind
	Title string
	Text  string
	Links []Link // to where something can be done about it
}

// Link leads somewhere.
type Link struct{ Text, URL string }

// Empty reports whether there is nothing to show.
func (n Notice) Empty() bool { return n.Title == "" && n.Text == "" }

// role makes assistive technology speak a serious notice at once and a calm
// one when it is idle.
func (n Notice) role() string {
	if n.Kind == NoticeDanger {
		return "alert"
	}
	return "status"
}

// LineItem is one line of a cart, of an order or of a receipt.
type LineItem struct {
	SKU       string
	Name      string
	Image     string // asset name, such as "products/enamel-mug.svg"
	Quantity  int
	UnitPrice money.Money
	Total     money.Money
	Error     string // why a change of the quantity was refused; cart only
}

// URL is the address of the product's page.
func (l LineItem) URL() string { return "/products/" + url.PathEscape(l.SKU) }

func (l LineItem) QuantityText() string { return strconv.Itoa(l.Quantity) }

// FieldID names the quantity field of this line, so that its label finds it.
func (l LineItem) FieldID() string { return "quantity-" + url.PathEscape(l.SKU) }

// FieldError is one field of a form that the server refused.
type FieldError struct {
	Field   string // id of the field, such as "email"
	Message string // what was wrong and what is expected
}

func ErrorFor(errs []FieldError, field string) string {
	for _, e := range errs {
		if e.Field == field {
			return e.Message
		}
	}
	return ""
}

// DescribedBy names the element that explains a field: its error when there is
// one, its hint otherwise.
func DescribedBy(field, message string) string {
	if message != "" {
		return field + "-error"
	}
	return field + "-hint"
}

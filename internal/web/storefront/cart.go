package storefront

import (
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"strconv"

	"github.com/gin-gonic/gin"

	"shop/internal/orders"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

const (
	cartCookie = "cart"
	cartDays   = 30
)

// cartID is how the id of a cart and the token of a form look.
var cartID = regexp.MustCompile(`^[a-z2-7]{26}$`)

// cartOf returns the id in the visitor's cookie, "" when there is none that we
// could have given.
func cartOf(c *gin.Context) string {
	id, err := c.Cookie(cartCookie)
	if err != nil || !cartID.MatchString(id) {
		return ""
	}
	return id
}

func (s *Storefront) readCart(c *gin.Context) (orders.Cart, error) {
	return s.Orders.GetCart(c.Request.Context(), cartOf(c))
}

func (s *Storefront) keepCart(c *gin.Context, id string) {
	http.SetCookie(c.Writer, &http.Cookie{Name: cartCookie, Value: id, Path: "/", MaxAge: cartDays * 24 * 3600,
		HttpOnly: true, Secure: s.Secure, SameSite: http.SameSiteLaxMode})
}

func (s *Storefront) cart(c *gin.Context) error {
	return s.cartPage(c, http.StatusOK, templates.Notice{}, nil)
}

// cartPage shows the cart, with what was refused by SKU.
func (s *Storefront) cartPage(c *gin.Context, status int, notice templates.Notice, problems map[string]string) error {
	cart, err := s.readCart(c)
	if err != nil {
		return err
	}
	if cart.Mixed() { // a price has changed its currency since
		notice = templates.Notice{Kind: templates.NoticeWarn, Title: "These cannot be ordered together",
			Text: "They are sold in more than one currency, and one order takes one. Remove those of one currency; you can order them afterwards."}
	}
	view := templates.CartView{Shell: s.shell(cart), Lines: cartLines(cart), Total: cart.Total, Notice: notice}
	for i := range view.Lines {
		view.Lines[i].Error = problems[view.Lines[i].SKU]
	}
	if len(cart.Lines) == 0 {
		last, ok, err := s.lastOrder(c)
		if err != nil {
			return err
		}
		if ok {
			view.Last = lastOrderView(last)
		}
	}
	return httpx.Render(c, status, templates.CartPage(view))
}

func cartLines(cart orders.Cart) []templates.LineView {
	lines := make([]templates.LineView, 0, len(cart.Lines))
	for _, l := range cart.Lines {
		lines = append(lines, templates.LineView{SKU: l.Product.SKU, Name: l.Product.Name, Image: image(l.Product.SKU),
			Quantity: l.Quantity, UnitPrice: l.Product.Price, Total: l.Total})
	}
	return lines
}

func (s *Storefront) addToCart(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	sku, typed := form.Get("sku"), form.Get("quantity")
	id, err := s.Orders.AddOnce(c.Request.Context(), cartOf(c), addToken(form), sku, number(typed))
	if e, ok := asInvalid(err); ok {
		return s.productPage(c, http.StatusUnprocessableEntity, sku, typed, problemOf(e))
	}
	if err != nil {
		return err
	}
	s.keepCart(c, id)
	return httpx.SeeOther(c, "/cart")
}

// addToken is the token of a form that adds to the cart, "" when we did not make it.
func addToken(form url.Values) string {
	if token := form.Get("add_token"); cartID.MatchString(token) {
		return token
	}
	return ""
}

// updateCart saves the quantities of all lines, whichever button of the cart was
// pressed, so that none that was typed is lost. One that is refused stays as it was.
func (s *Storefront) updateCart(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	wanted, problems := map[string]int{}, map[string]string{}
	for i, sku := range form["sku"] {
		typed, was := nth(form["quantity"], i), nth(form["was"], i)
		if typed == was && was != "" {
			continue // it may have been changed in another tab
		}
		quantity := number(typed)
		// Not 0 either: taking out has a button of its own, and a slip of the finger should not empty a line.
		if e, refused := asInvalid(orders.CheckQuantity(quantity)); refused {
			problems[sku] = problemOf(e)
			continue
		}
		wanted[sku] = quantity
	}
	if sku := form.Get("remove"); sku != "" {
		wanted[sku] = 0
		delete(problems, sku)
	}
	if len(wanted) > 0 {
		err = s.Orders.SetCartQuantities(c.Request.Context(), cartOf(c), wanted)
	}
	// A second click on Remove finds nothing, and the checkout knows what was ordered meanwhile.
	gone := apperr.KindOf(err) == apperr.NotFound && (form.Has("remove") || form.Has("then"))
	if err != nil && !gone {
		return err
	}
	if len(problems) > 0 {
		return s.cartPage(c, http.StatusUnprocessableEntity, templates.Notice{}, problems)
	}
	if form.Get("then") == "checkout" {
		return httpx.SeeOther(c, "/checkout")
	}
	return httpx.SeeOther(c, "/cart")
}

// nth is what a form has in a field that comes with each line; "" when it is missing.
func nth(values []string, i int) string {
	if i < len(values) {
		return values[i]
	}
	return ""
}

// number reads a whole number; anything else is -1, which no rule accepts.
func number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		return -1
	}
	return n
}

func asInvalid(err error) (*apperr.Error, bool) {
	e, ok := errors.AsType[*apperr.Error](err)
	return e, ok && e.Kind == apperr.Invalid
}

func problemOf(e *apperr.Error) string {
	if len(e.Fields) > 0 {
		return e.Fields[0].Problem
	}
	return e.Message
}

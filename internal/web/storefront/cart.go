package storefront

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/gin-gonic/gin"

	"shop/internal/orders"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	views "shop/templates/storefront"
	"shop/templates/ui"
)

func (s *storefront) cart(c *gin.Context) (orders.Cart, error) {
	return s.Orders.GetCart(c.Request.Context(), cartCookie.get(c))
}

func (s *storefront) showCatalog(c *gin.Context) error {
	const pageSize = 48
	filter := orders.ProductFilter{
		Active: new(true), Search: c.Query("q"), After: c.Query("after"), Limit: pageSize + 1,
	}
	products, err := s.Orders.ListProducts(c.Request.Context(), filter)
	if err != nil {
		return err
	}
	cart, err := s.cart(c)
	if err != nil {
		return err
	}

	view := views.CatalogView{Shell: s.shell(cart), Search: filter.Search, After: filter.After}
	if len(products) > pageSize {
		products, view.Next = products[:pageSize], products[pageSize-1].SKU
	}
	for _, product := range products {
		view.Products = append(view.Products, productView(product))
	}
	return httpx.Render(c, http.StatusOK, views.CatalogPage(view))
}

func (s *storefront) showProduct(c *gin.Context) error {
	return s.renderProduct(c, http.StatusOK, c.Param("sku"), views.ProductPageView{})
}

func (s *storefront) renderProduct(c *gin.Context, status int, sku string, view views.ProductPageView) error {
	product, err := s.Orders.Product(c.Request.Context(), sku)
	if err != nil {
		return err
	}
	cart, err := s.cart(c)
	if err != nil {
		return err
	}

	if cart.ID == "" {
		s.setCookie(c, cartCookie, orders.NewToken()) // before the first add, so that all tabs share one cart
	}
	view.Shell, view.Product, view.AddToken = s.shell(cart), productView(product), orders.NewToken()
	return httpx.Render(c, status, views.ProductPage(view))
}

func productView(p orders.Product) views.ProductView {
	return views.ProductView{
		SKU: p.SKU, Name: p.Name, Summary: p.Tagline, Description: strings.Split(p.Description, "\n\n"),
		Image: p.Image, Price: p.Price, Stock: p.Stock,
	}
}

func (s *storefront) showCart(c *gin.Context) error {
	var notice ui.Notice
	if c.Query("cookie") == "expected" && cartCookie.get(c) == "" {
		notice = warning("Cookies are needed",
			"Your browser did not keep your cart. Allow cookies for this site, and add the product again.")
	}
	return s.renderCart(c, http.StatusOK, notice, nil)
}

// renderCart shows the cart. problems holds validation messages by SKU.
func (s *storefront) renderCart(c *gin.Context, status int, notice ui.Notice, problems map[string]string) error {
	cart, err := s.cart(c)
	if err != nil {
		return err
	}

	view := views.CartView{Shell: s.shell(cart), Lines: cartLines(cart), Total: cart.Total, Notice: notice}
	for i, line := range view.Lines {
		view.Lines[i].Error = problems[line.SKU]
		if err := cart.Lines[i].Product.CheckStock(line.Quantity); err != nil {
			view.Lines[i].Error = cmp.Or(problems[line.SKU], err.Error())
		}
	}
	if len(cart.Unavailable) > 0 && (notice.Title == "" || len(cart.Lines) == 0) {
		view.Notice = warning("Some products are no longer available",
			"Your order will not include: "+strings.Join(cart.Unavailable, ", ")+".")
	}
	if cart.MixedCurrencies() {
		view.Notice = warning("These products cannot be ordered together",
			"An order can have only one currency. Remove the products in other currencies and order them separately.")
	}
	if len(cart.Lines) == 0 {
		last, err := s.lastOrder(c)
		if err != nil {
			return err
		}
		step, err := s.orphanStep(c.Request.Context(), last)
		if err != nil {
			return err
		}
		if last.ID != 0 {
			view.Last = views.LastOrder{
				Number: last.SubjectID(), URL: orderURL(last.PublicID),
				Status: cmp.Or(orphanDescriptions[step], stateDescriptions[last.State]),
			}
		}
	}
	return httpx.Render(c, status, views.CartPage(view))
}

var stateDescriptions = map[orders.State]string{
	orders.Placed:        "is being paid",
	orders.Authorized:    "is confirmed",
	orders.Paid:          "is paid",
	orders.PaymentFailed: "is awaiting payment",
	orders.Expired:       "has expired",
	orders.Canceled:      "was canceled",
	orders.NeedsReview:   "is under review",
}

var orphanDescriptions = map[views.OrderStep]string{
	views.StepOrphaned: "is under review",
	views.StepSettled:  "is settled",
}

// lastOrder returns the latest order placed from this browser, or the zero Order.
func (s *storefront) lastOrder(c *gin.Context) (orders.Order, error) {
	if token := checkoutCookie.get(c); token != "" {
		order, err := s.Orders.OrderByCheckoutToken(c.Request.Context(), token)
		if err == nil && order.PublicID != lastOrderCookie.get(c) {
			s.setCookie(c, lastOrderCookie, order.PublicID) // the next checkout overwrites the token
		}
		if apperr.KindOf(err) != apperr.NotFound {
			return order, err
		}
	}
	if id := lastOrderCookie.get(c); id != "" {
		if order, err := s.Orders.Order(c.Request.Context(), id); apperr.KindOf(err) != apperr.NotFound {
			return order, err
		}
	}
	return orders.Order{}, nil
}

func cartLines(cart orders.Cart) (lines []ui.LineItem) {
	for _, line := range cart.Lines {
		lines = append(lines, ui.LineItem{
			SKU: line.Product.SKU, Name: line.Product.Name, Image: line.Product.Image,
			Quantity: line.Quantity, UnitPrice: line.Product.Price, Total: line.Total,
		})
	}
	return lines
}

func (s *storefront) addToCart(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	sku, quantity, token := form.Get("sku"), form.Get("quantity"), tokenFormat.FindString(form.Get("add_token"))

	id, err := s.Orders.AddToCart(c.Request.Context(), cartCookie.get(c), token, sku, parseInt(quantity))
	if problem := validationMessage(err); problem != "" {
		view := views.ProductPageView{Quantity: quantity, Error: problem}
		return s.renderProduct(c, http.StatusUnprocessableEntity, sku, view)
	}
	if err != nil {
		return err
	}
	s.setCookie(c, cartCookie, id)
	// The product's page also sets the cookie. If this request came without it, the browser may be blocking cookies.
	if cartCookie.get(c) == "" {
		return httpx.SeeOther(c, "/cart?cookie=expected")
	}
	return httpx.SeeOther(c, "/cart")
}

// updateCart saves every valid quantity, whichever button submitted the form.
func (s *storefront) updateCart(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	quantities, problems := parseQuantities(form)
	if len(quantities) > 0 {
		err = s.Orders.SetCartQuantities(c.Request.Context(), cartCookie.get(c), quantities)
	}

	// Lines are missing after a double click on Remove, or if another tab has checked out.
	harmless := apperr.KindOf(err) == apperr.NotFound && (form.Has("remove") || form.Has("next"))
	switch {
	case err != nil && !harmless:
		return err
	case len(problems) > 0:
		return s.renderCart(c, http.StatusUnprocessableEntity, ui.Notice{}, problems)
	case form.Get("next") == "checkout":
		return httpx.SeeOther(c, "/checkout")
	}
	return httpx.SeeOther(c, "/cart")
}

// parseQuantities returns the edited quantities and validation messages by SKU. It skips unedited lines, so that a
// stale tab does not undo changes made in another.
func parseQuantities(form url.Values) (quantities map[string]int, problems map[string]string) {
	field := func(name string, line int) string {
		if line < len(form[name]) {
			return form[name][line]
		}
		return ""
	}

	quantities, problems = map[string]int{}, map[string]string{}
	for i, sku := range form["sku"] {
		text := field("quantity", i)
		if text != "" && text == field("old_quantity", i) {
			continue
		}
		if err := orders.CheckQuantity(parseInt(text)); err != nil {
			problems[sku] = validationMessage(err)
		} else {
			quantities[sku] = parseInt(text)
		}
	}
	if sku := form.Get("remove"); sku != "" {
		quantities[sku] = 0
		delete(problems, sku)
	}
	return quantities, problems
}

// validationMessage returns the first problem in an apperr.Invalid error, or "" for any other error.
func validationMessage(err error) string {
	appErr, ok := errors.AsType[*apperr.Error](err)
	switch {
	case !ok || appErr.Kind != apperr.Invalid:
		return ""
	case len(appErr.Fields) > 0:
		return appErr.Fields[0].Problem
	}
	return appErr.Message
}

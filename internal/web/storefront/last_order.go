package storefront

import (
	"net/http"
	"regexp"
	"strconv"

	"github.com/gin-gonic/gin"

	"shop/internal/orders"
	"shop/internal/platform/apperr"
	"shop/templates"
)

const (
	lastOrderCookie = "last_order"
	// checkoutCookie has the token of the form that the browser showed last. Its answer
	// may be lost, and the order that it placed would be, too.
	checkoutCookie = "last_checkout"
	// lastOrderSeconds is how long the way back leads to the order; longer than a
	// charge takes, and no history of purchases.
	lastOrderSeconds = 24 * 3600
)

var (
	publicID      = regexp.MustCompile(`^ord_[0-9a-z]{26}$`)
	checkoutToken = regexp.MustCompile(`^[0-9a-z]{26}-[0-9a-f]{32}$`)
)

// keepLastOrder remembers in the browser what has just been ordered, so that
// the way back from the order, or from the bank, does not lead to an empty cart
// without a word while the order is on its way.
func (s *Storefront) keepLastOrder(c *gin.Context, order orders.Order) {
	s.remember(c, lastOrderCookie, order.PublicID)
}

func (s *Storefront) remember(c *gin.Context, name, value string) {
	http.SetCookie(c.Writer, &http.Cookie{Name: name, Value: value, Path: "/", MaxAge: lastOrderSeconds,
		HttpOnly: true, Secure: s.Secure, SameSite: http.SameSiteLaxMode})
}

// lastOrder is what the visitor ordered last; false when there is nothing, or
// nothing any more.
func (s *Storefront) lastOrder(c *gin.Context) (orders.Order, bool, error) {
	if token, err := c.Cookie(checkoutCookie); err == nil && checkoutToken.MatchString(token) {
		order, err := s.Orders.OrderOf(c.Request.Context(), token)
		if err == nil {
			if known, _ := c.Cookie(lastOrderCookie); known != order.PublicID {
				s.keepLastOrder(c, order) // the next checkout takes the place of this one
			}
			return order, true, nil
		}
		if apperr.KindOf(err) != apperr.NotFound {
			return order, false, err
		}
	}
	id, err := c.Cookie(lastOrderCookie)
	if err != nil || !publicID.MatchString(id) {
		return orders.Order{}, false, nil
	}
	order, err := s.Orders.Order(c.Request.Context(), id)
	if apperr.KindOf(err) == apperr.NotFound {
		return orders.Order{}, false, nil
	}
	return order, err == nil, err
}

func lastOrderView(o orders.Order) templates.LastOrder {
	words := map[orders.State]string{orders.Placed: "is being paid", orders.Paid: "is paid", orders.PaymentFailed: "is not paid yet",
		orders.Expired: "has expired, and nothing was charged", orders.Canceled: "was canceled, and nothing was charged",
		orders.NeedsReview: "is being looked at by a colleague"}[o.State]
	if words == "" {
		words = "is on its way"
	}
	return templates.LastOrder{Number: strconv.FormatInt(o.ID, 10), URL: "/orders/" + o.PublicID, Words: words}
}

package api

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/platform/apperr"
)

type orderBody struct {
	ID       string       `json:"id"`
	Number   int64        `json:"number"`
	State    orders.State `json:"state"`
	Reason   string       `json:"state_reason,omitempty"` // in words, when the state needs some
	Total    int64        `json:"total"`                  // minor units
	Taken    int64        `json:"taken"`                  // of the total so far, in minor units
	Currency string       `json:"currency"`
	Action   *actionBody  `json:"action,omitempty"` // what the shopper has to do
	Email    string       `json:"email"`
	Name     string       `json:"name"`
	Lines    []lineBody   `json:"lines"`
	PlacedAt time.Time    `json:"placed_at"`
	PaidAt   *time.Time   `json:"paid_at,omitempty"`
	URL      string       `json:"url"`     // the order's page for the shopper
	Charges  string       `json:"charges"` // address of its charges
	Self     string       `json:"self"`    // the address to follow
}

type lineBody struct {
	SKU       string `json:"sku"`
	Name      string `json:"name"`
	UnitPrice int64  `json:"unit_price"` // minor units
	Quantity  int    `json:"quantity"`
}

func (a *API) orderBody(o orders.Order) orderBody {
	b := orderBody{ID: o.PublicID, Number: o.ID, State: o.State, Reason: o.Reason, Total: o.Total.Amount, Taken: o.Taken.Amount, Currency: o.Total.Currency,
		Email: o.Email, Name: o.Name, PlacedAt: o.PlacedAt.UTC(), PaidAt: inUTC(o.PaidAt), URL: a.ShopURL + "/orders/" + o.PublicID,
		Self: orderPath(o.PublicID), Charges: orderPath(o.PublicID) + "/charges", Lines: []lineBody{}}
	for _, l := range o.Lines {
		b.Lines = append(b.Lines, lineBody{SKU: l.SKU, Name: l.Name, UnitPrice: l.UnitPrice.Amount, Quantity: l.Quantity})
	}
	return b
}

func orderPath(publicID string) string { return Base + "/orders/" + publicID }

func inUTC(t *time.Time) *time.Time {
	if t == nil {
		return nil
	}
	u := t.UTC()
	return &u
}

// order answers with an order; with a wait, when its payment is decided.
func (a *API) order(c *gin.Context, who auth.Credential) error {
	if _, err := preferredWait(c); err != nil {
		return err // whether or not there is still something to wait for
	}
	order, err := a.Orders.MerchantOrder(c.Request.Context(), who.Merchant, c.Param("id"))
	if err != nil {
		return err
	}
	if order.State == orders.Placed {
		return a.follow(c, a.paymentOf(order))
	}
	shown, err := a.shownOrders(c.Request.Context(), order)
	if err != nil {
		return err
	}
	return respond(c, shown[0])
}

// paymentOf waits until the payment of an order is decided.
func (a *API) paymentOf(o orders.Order) held {
	return held{watch: a.watchOrder(o), look: func(ctx context.Context) (string, progress, error) {
		now, err := a.Orders.OrderByID(ctx, o.ID)
		if err != nil {
			return "", underway, err
		}
		shown, err := a.shownOrders(ctx, now)
		if err != nil {
			return "", underway, err
		}
		body, err := encode(shown[0])
		return body, progressOf(now.State != orders.Placed, shown[0].Action != nil), err
	}}
}

// orderStates are those by which a list can be filtered.
var orderStates = []orders.State{orders.Placed, orders.Authorized, orders.Paid, orders.PaymentFailed, orders.Expired, orders.Canceled,
	orders.NeedsReview}

func (a *API) listOrders(c *gin.Context, who auth.Credential) error {
	limit, err := pageSize(c)
	if err != nil {
		return err
	}
	f := orders.ListFilter{Merchant: who.Merchant, State: orders.State(c.Query("state")), Email: strings.TrimSpace(c.Query("email")),
		After: c.Query("after"), Limit: limit + 1}
	if f.State != "" && !slices.Contains(orderStates, f.State) {
		return apperr.InvalidFields(apperr.Field{Name: "state", Problem: "There is no such state."})
	}
	found, err := a.Orders.List(c.Request.Context(), f)
	if apperr.KindOf(err) == apperr.NotFound {
		return apperr.InvalidFields(apperr.Field{Name: "after", Problem: "It is not the id of an order."})
	}
	if err != nil {
		return err
	}
	shown, err := a.shownOrders(c.Request.Context(), found[:min(limit, len(found))]...)
	if err != nil {
		return err
	}
	list := page[orderBody]{Data: shown, HasMore: len(found) > limit}
	if list.HasMore {
		list.Next = nextPage(c, found[limit-1].PublicID)
	}
	return respond(c, list)
}

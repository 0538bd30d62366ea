package api

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once"
	"once/oncehttp"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/web/live"
)

// The JSON types in this package are documented in openapi.json. Amounts are in minor units.

type orderRequest struct {
	Email         string        `json:"email"`
	Name          string        `json:"name"`
	Lines         []lineRequest `json:"lines"`
	PaymentMethod string        `json:"payment_method"`
	CaptureMethod string        `json:"capture_method"`

	Address *orders.Address `json:"shipping_address"`
}

type lineRequest struct {
	SKU      string `json:"sku"`
	Quantity int    `json:"quantity"`
}

type orderBody struct {
	ID       string       `json:"id"`
	Number   int64        `json:"number"`
	State    orders.State `json:"state"`
	Reason   string       `json:"state_reason,omitempty"`
	Total    int64        `json:"total"`
	Captured int64        `json:"amount_captured"`
	Currency string       `json:"currency"`
	Action   *actionBody  `json:"action,omitempty"`
	Email    string       `json:"email"`
	Name     string       `json:"name"`
	Lines    []lineBody   `json:"lines"`
	PlacedAt time.Time    `json:"placed_at"`
	PaidAt   *time.Time   `json:"paid_at,omitempty"`
	URL      string       `json:"url"`
	Charges  string       `json:"charges"`
	Self     string       `json:"self"`

	Address  *orders.Address `json:"shipping_address,omitempty"`
	Shipment *shipmentBody   `json:"shipment,omitempty"`
	Disputes []disputeBody   `json:"disputes,omitempty"`
}

type lineBody struct {
	SKU       string `json:"sku"`
	Name      string `json:"name"`
	UnitPrice int64  `json:"unit_price"`
	Quantity  int    `json:"quantity"`
}

type actionBody struct {
	Type string `json:"type"`
	URL  string `json:"url"`
}

func orderPath(publicID string) string { return Base + "/orders/" + publicID }

func (a *API) createOrder(c *gin.Context, cred auth.Credential) error {
	var req orderRequest
	apply := func(ctx context.Context, tx pgx.Tx, key once.Key) (none oncehttp.Response, _ error) {
		method, err := a.paymentMethod(req.PaymentMethod)
		if err != nil {
			return none, err
		}
		var ok bool
		if method.Capture, ok = payments.ParseCaptureMethod(req.CaptureMethod); !ok {
			return none, apperr.InvalidField("capture_method", "Must be automatic or manual.")
		}
		payment, err := json.Marshal(method)
		if err != nil {
			return none, err
		}

		order, err := a.Orders.Place(ctx, tx, orders.Request{
			PublicID: a.deriveID("ord", key),
			Merchant: cred.Merchant,
			Buyer:    orders.Buyer{Email: req.Email, Name: req.Name, Address: req.Address},
			Lines:    mapSlice(req.Lines, func(l lineRequest) orders.RequestLine { return orders.RequestLine(l) }),
			Payment:  payment,
		})
		if err != nil {
			return none, err
		}
		return jsonResponse(http.StatusCreated, orderPath(order.PublicID), a.orderBody(order))
	}
	return a.mutate(c, cred, mutation{
		input: &req, publicFields: []string{"sku", "quantity", "capture_method"}, apply: apply, poll: a.readOrder,
	})
}

func (a *API) paymentMethod(id string) (payments.Method, error) {
	if !strings.HasPrefix(id, "pm_") || !payments.IsPaymentMethodID(id) {
		return payments.Method{}, apperr.InvalidField("payment_method",
			"Must be a payment method ID, such as pm_card_visa.")
	}
	return payments.Method{PaymentMethod: id, ShopURL: a.ShopURL}, nil
}

func (a *API) readOrder(ctx context.Context, merchant, id string) (snapshot, error) {
	order, err := a.Orders.MerchantOrder(ctx, merchant, id)
	if err != nil {
		return snapshot{}, err
	}
	bodies, err := a.orderBodies(ctx, order)
	if err != nil {
		return snapshot{}, err
	}
	return snapshot{
		body: bodies[0], subject: live.Order(order.ID),
		pending: order.State == orders.Placed, requiresAction: bodies[0].Action != nil,
	}, nil
}

var orderStates = []orders.State{
	orders.Placed, orders.Authorized, orders.Paid, orders.PaymentFailed, orders.Expired, orders.Canceled,
	orders.NeedsReview,
}

func (a *API) listOrders(c *gin.Context, cred auth.Credential) error {
	ctx := c.Request.Context()
	limit, err := pageSize(c)
	if err != nil {
		return err
	}
	filter := orders.Filter{
		Merchant: cred.Merchant, State: orders.State(c.Query("state")), Email: strings.TrimSpace(c.Query("email")),
		Limit: limit + 1,
	}
	if filter.State != "" && !slices.Contains(orderStates, filter.State) {
		return apperr.InvalidField("state", "Unknown state.")
	}
	if after := c.Query("after"); after != "" {
		last, err := a.Orders.MerchantOrder(ctx, cred.Merchant, after)
		if err != nil {
			return replaceNotFound(err, apperr.InvalidField("after", "Unknown order ID."))
		}
		filter.After = last.ID
	}

	found, err := a.Orders.List(ctx, filter)
	if err != nil {
		return err
	}
	result := page{HasMore: len(found) > limit}
	if result.HasMore {
		found, result.Next = found[:limit], nextPageURL(c, found[limit-1].PublicID)
	}
	if result.Data, err = a.orderBodies(ctx, found...); err != nil {
		return err
	}
	return respond(c, result)
}

// orderBodies converts orders and adds their disputes and any required customer action.
func (a *API) orderBodies(ctx context.Context, list ...orders.Order) ([]orderBody, error) {
	ids := mapSlice(list, func(o orders.Order) int64 { return o.ID })
	requiresAction, err := payments.OrdersRequiringAction(ctx, a.Pool, ids...)
	if err != nil {
		return nil, err
	}
	disputes, err := payments.DisputesByOrder(ctx, a.Pool, ids...)
	return mapSlice(list, func(o orders.Order) orderBody {
		body := a.orderBody(o)
		body.Disputes = mapSlice(disputes[o.ID], newDisputeBody)
		if requiresAction[o.ID] {
			body.Action = a.authenticationAction(o.PublicID)
		}
		return body
	}), err
}

func (a *API) orderBody(o orders.Order) orderBody {
	return orderBody{
		ID: o.PublicID, Number: o.ID, State: o.State, Reason: o.Reason,
		Total: o.Total.Amount, Captured: o.AmountCaptured.Amount, Currency: o.Total.Currency,
		Email: o.Email, Name: o.Name, PlacedAt: o.PlacedAt.UTC(), PaidAt: inUTC(o.PaidAt),
		Address: o.Address, Shipment: newShipmentBody(o),
		Lines: mapSlice(o.Lines, func(l orders.Line) lineBody {
			return lineBody{SKU: l.SKU, Name: l.Name, UnitPrice: l.UnitPrice.Amount, Quantity: l.Quantity}
		}),
		URL:     a.ShopURL + "/orders/" + o.PublicID,
		Charges: orderPath(o.PublicID) + "/charges",
		Self:    orderPath(o.PublicID),
	}
}

// authenticationAction links to the storefront's 3D Secure redirect. Stripe's own URL contains a secret.
func (a *API) authenticationAction(orderPublicID string) *actionBody {
	return &actionBody{Type: "redirect", URL: a.ShopURL + "/orders/" + orderPublicID + "/authenticate"}
}

// ownedOrderID returns the public ID of the order with the given number, or apperr.NotFound if the merchant does
// not own it.
func (a *API) ownedOrderID(ctx context.Context, merchant string, number int64) (string, error) {
	refs, err := orders.Refs(ctx, a.Pool, []int64{number})
	if err != nil {
		return "", err
	}
	if ref, ok := refs[number]; ok && ref.Merchant == merchant {
		return ref.PublicID, nil
	}
	return "", notFound("Order")
}

// notFound is the error for both missing objects and those of other merchants, which must be indistinguishable.
func notFound(object string) error { return apperr.New(apperr.NotFound, "%s not found.", object) }

func replaceNotFound(err, replacement error) error {
	if apperr.KindOf(err) == apperr.NotFound {
		return replacement
	}
	return err
}

// listProducts returns the catalog, which all merchants share.
func (a *API) listProducts(c *gin.Context, _ auth.Credential) error {
	products, err := a.Orders.Products(c.Request.Context())
	if err != nil {
		return err
	}
	return respond(c, gin.H{"data": mapSlice(products, func(p orders.Product) gin.H {
		product := gin.H{"sku": p.SKU, "name": p.Name, "price": p.Price.Amount, "currency": p.Price.Currency}
		if p.Stock != nil {
			product["stock"] = *p.Stock
		}
		return product
	})})
}

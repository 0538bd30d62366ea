package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/auth"
	"shop/internal/idempotency"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
)

type orderRequest struct {
	Email         string        `json:"email"`
	Name          string        `json:"name"`
	Lines         []lineRequest `json:"lines"`
	PaymentMethod string        `json:"payment_method"`
	CaptureMethod string        `json:"capture_method"` // empty is automatic
}

type lineRequest struct {
	SKU      string `json:"sku"`
	Quantity int    `json:"quantity"`
}

// placeOrder places one order: order, message and the stored answer commit in
// one transaction.
func (a *API) placeOrder(c *gin.Context, who auth.Credential) error {
	var req orderRequest
	return a.once(c, who, change{into: &req, shown: []string{"sku", "quantity", "capture_method"},
		check: func() error {
			if _, ok := payments.ReadCaptureMethod(req.CaptureMethod); !ok {
				return apperr.InvalidFields(apperr.Field{Name: "capture_method", Problem: "Say automatic or manual."})
			}
			return checkMeans(req.PaymentMethod)
		},
		do: func(ctx context.Context, tx pgx.Tx) (idempotency.Answer, error) {
			capture, _ := payments.ReadCaptureMethod(req.CaptureMethod)
			payment, err := json.Marshal(payments.Method{PaymentMethod: req.PaymentMethod, ShopURL: a.ShopURL, Capture: capture})
			if err != nil {
				return idempotency.Answer{}, fmt.Errorf("encoding a payment method: %w", err)
			}
			request := orders.Request{Merchant: who.Merchant, Buyer: orders.Buyer{Email: req.Email, Name: req.Name}, Payment: payment}
			for _, l := range req.Lines {
				request.Lines = append(request.Lines, orders.RequestLine{SKU: l.SKU, Quantity: l.Quantity})
			}
			order, err := a.Orders.PlaceRequest(ctx, tx, request)
			if err != nil {
				return idempotency.Answer{}, err
			}
			return answer(http.StatusCreated, orderPath(order.PublicID), a.orderBody(order))
		},
		watch: a.placed})
}

// placed waits for the payment of the order that a body shows.
func (a *API) placed(_ context.Context, body string) (held, error) {
	var order orderBody
	if err := json.Unmarshal([]byte(body), &order); err != nil {
		return held{}, fmt.Errorf("reading a stored answer: %w", err)
	}
	return a.paymentOf(orders.Order{ID: order.Number}), nil
}

// answer is what a change is answered with.
func answer(status int, location string, what any) (idempotency.Answer, error) {
	body, err := encode(what)
	return idempotency.Answer{Status: status, ContentType: contentType, Location: location, Body: body}, err
}

// watchOrder watches for changes of an order's operations.
func (a *API) watchOrder(o orders.Order) func() (<-chan struct{}, func()) {
	return func() (<-chan struct{}, func()) { return a.Watch(fmt.Sprint(o.ID)) }
}

func checkMeans(method string) error {
	if !strings.HasPrefix(method, "pm_") || !payments.IsMeans(method) {
		return apperr.InvalidFields(apperr.Field{Name: "payment_method", Problem: "Give the id of a payment method, such as pm_card_visa."})
	}
	return nil
}

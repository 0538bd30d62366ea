package api

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
)

type chargeBody struct {
	ID        string               `json:"id"`
	Order     string               `json:"order"`             // address
	Purpose   string               `json:"purpose"`           // order for the first charge, or as it was asked for
	Attempt   int                  `json:"attempt,omitempty"` // at the first charge, from 1; another card is another attempt
	State     payments.ChargeState `json:"state"`
	Amount    int64                `json:"amount"`   // minor units, as the following
	Taken     int64                `json:"taken"`    // what has moved
	Refunded  int64                `json:"refunded"` // given back, or on its way
	Currency  string               `json:"currency"`
	Problem   string               `json:"problem,omitempty"`
	Action    *actionBody          `json:"action,omitempty"` // what the shopper has to do
	CreatedAt time.Time            `json:"created_at"`
	SettledAt *time.Time           `json:"finalized_at,omitempty"`
	Operation string               `json:"operation"` // address
	Self      string               `json:"self"`
}

func (a *API) chargeBody(c payments.Charge, order string) chargeBody {
	b := chargeBody{ID: c.ID, Order: orderPath(order), Purpose: string(c.Purpose), Attempt: c.Attempt, State: c.State, Amount: c.Amount.Amount, Taken: c.Taken.Amount,
		Refunded: c.Refunded.Amount, Currency: c.Amount.Currency, Problem: c.Problem, CreatedAt: c.CreatedAt.UTC(), SettledAt: inUTC(c.SettledAt),
		Operation: operationPath(c.OpKey), Self: Base + "/charges/" + c.ID}
	if b.Purpose == "" {
		b.Purpose = "order"
	}
	if c.AtTheBank {
		b.Action = a.authentication(order)
	}
	return b
}

// movementBody is a refund, a capture or a void.
type movementBody struct {
	ID        string     `json:"id"`
	Order     string     `json:"order"`  // address
	Charge    string     `json:"charge"` // address
	State     string     `json:"state"`
	Amount    int64      `json:"amount"` // minor units
	Currency  string     `json:"currency"`
	Reason    string     `json:"reason"` // empty when no program gave it
	Problem   string     `json:"problem,omitempty"`
	CreatedAt time.Time  `json:"created_at"`
	SettledAt *time.Time `json:"finalized_at,omitempty"`
	Operation string     `json:"operation,omitempty"` // address; empty when it was done at the provider itself
	Self      string     `json:"self"`
}

func operationPath(key operations.Key) string { return Base + "/operations/" + string(key) }

// toldReason is the reason that a program gave. What people wrote for each other
// at the dashboard or the command line is none of a merchant's business.
func toldReason(reason, by string) string {
	if strings.HasPrefix(by, byKey) {
		return reason
	}
	return ""
}

func newRefundBody(r payments.Refund, order string) movementBody {
	b := movementBody{ID: r.PublicID, Order: orderPath(order), Charge: Base + "/charges/" + r.Payment, State: r.State, Amount: r.Amount.Amount,
		Currency: r.Amount.Currency, Reason: toldReason(r.Reason, r.RequestedBy), Problem: r.Problem, CreatedAt: r.CreatedAt.UTC(), SettledAt: inUTC(r.SettledAt), Self: Base + "/refunds/" + r.PublicID}
	if r.OpKey != nil {
		b.Operation = operationPath(*r.OpKey)
	}
	return b
}

func newCaptureBody(c payments.Capture, order string) movementBody {
	b := movementBody{ID: c.ID, Order: orderPath(order), Charge: Base + "/charges/" + c.Payment, State: c.State, Amount: c.Amount.Amount,
		Currency: c.Amount.Currency, Reason: toldReason(c.Reason, c.RequestedBy), Problem: c.Problem, CreatedAt: c.CreatedAt.UTC(), SettledAt: inUTC(c.SettledAt), Self: Base + "/captures/" + c.ID}
	if c.OpKey != nil {
		b.Operation = operationPath(*c.OpKey)
	}
	return b
}

// ownCharge reads a charge of the caller's merchant and its order; all others are NotFound.
func (a *API) ownCharge(ctx context.Context, who auth.Credential, id string) (payments.Charge, orders.Order, error) {
	charge, err := payments.FindCharge(ctx, a.Ops, a.Pool, id)
	if err != nil {
		return payments.Charge{}, orders.Order{}, err
	}
	order, err := a.ownOrder(ctx, who, charge.OrderID, "There is no such charge.")
	return charge, order, err
}

// ownOrder reads an order by its number; NotFound in the given words when it is
// another merchant's.
func (a *API) ownOrder(ctx context.Context, who auth.Credential, id int64, nobody string) (orders.Order, error) {
	order, err := a.Orders.OrderByID(ctx, id)
	if err == nil && order.Merchant != who.Merchant {
		return orders.Order{}, apperr.New(apperr.NotFound, "%s", nobody)
	}
	return order, err
}

func (a *API) charges(c *gin.Context, who auth.Credential) error {
	order, err := a.Orders.MerchantOrder(c.Request.Context(), who.Merchant, c.Param("id"))
	if err != nil {
		return err
	}
	all, err := payments.Charges(c.Request.Context(), a.Ops, a.Pool, order.ID)
	if err != nil {
		return err
	}
	data := make([]chargeBody, len(all))
	for i, charge := range all {
		data[i] = a.chargeBody(charge, order.PublicID)
	}
	return respond(c, map[string]any{"data": data})
}

func (a *API) charge(c *gin.Context, who auth.Credential) error {
	charge, order, err := a.ownCharge(c.Request.Context(), who, c.Param("id"))
	if err != nil {
		return err
	}
	return a.follow(c, a.chargeEnd(charge.ID, order))
}

func (a *API) refund(c *gin.Context, who auth.Credential) error {
	refund, err := payments.FindRefund(c.Request.Context(), a.Pool, c.Param("id"))
	if err != nil {
		return err
	}
	order, err := a.ownOrder(c.Request.Context(), who, refund.OrderID, "There is no such refund.")
	if err != nil {
		return err
	}
	return a.follow(c, a.refundEnd(refund.PublicID, order))
}

func (a *API) capture(c *gin.Context, who auth.Credential) error {
	capture, err := payments.FindCapture(c.Request.Context(), a.Pool, c.Param("id"))
	if err != nil {
		return err
	}
	order, err := a.ownOrder(c.Request.Context(), who, capture.OrderID, "There is no such capture.")
	if err != nil {
		return err
	}
	return a.follow(c, a.captureEnd(capture.ID, order))
}

// follow answers with something asynchronous; with a wait, when it has come to its end.
func (a *API) follow(c *gin.Context, h held) error {
	wait, err := preferredWait(c)
	if err != nil {
		return err
	}
	body, err := a.hold(c, wait, h)
	if err != nil {
		return err
	}
	respondText(c, contentType, body)
	return nil
}

// chargeEnd waits for the end of a charge.
func (a *API) chargeEnd(id string, order orders.Order) held {
	return held{watch: a.watchOrder(order), look: func(ctx context.Context) (string, progress, error) {
		now, err := payments.FindCharge(ctx, a.Ops, a.Pool, id)
		if err != nil {
			return "", underway, err
		}
		shown := a.chargeBody(now, order.PublicID)
		body, err := encode(shown)
		return body, progressOf(now.State != payments.ChargeRequested, shown.Action != nil), err
	}}
}

func (a *API) refundEnd(id string, order orders.Order) held {
	return held{watch: a.watchOrder(order), look: func(ctx context.Context) (string, progress, error) {
		now, err := payments.FindRefund(ctx, a.Pool, id)
		if err != nil {
			return "", underway, err
		}
		body, err := encode(newRefundBody(now, order.PublicID))
		return body, progressOf(now.State != "requested", false), err
	}}
}

func (a *API) captureEnd(id string, order orders.Order) held {
	return held{watch: a.watchOrder(order), look: func(ctx context.Context) (string, progress, error) {
		now, err := payments.FindCapture(ctx, a.Pool, id)
		if err != nil {
			return "", underway, err
		}
		body, err := encode(newCaptureBody(now, order.PublicID))
		return body, progressOf(now.State != "requested", false), err
	}}
}

// idOf reads the id of what a stored answer is about.
func idOf(body string) (string, error) {
	var named struct {
		ID string `json:"id"`
	}
	if err := json.Unmarshal([]byte(body), &named); err != nil {
		return "", fmt.Errorf("reading a stored answer: %w", err)
	}
	return named.ID, nil
}

package api

import (
	"context"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once"
	"once/oncehttp"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/opstore"
	"shop/internal/web/live"
)

type shipmentBody struct {
	Order string `json:"order"`
	State string `json:"state"`
	orders.Tracking
	ShippedAt *time.Time `json:"shipped_at,omitempty"`
	Operation string     `json:"operation"`
	Self      string     `json:"self"`
}

// newShipmentBody returns nil if no shipment has been requested.
func newShipmentBody(o orders.Order) *shipmentBody {
	s := o.Shipment
	if s.State == "" {
		return nil
	}
	return &shipmentBody{
		Order: orderPath(o.PublicID), State: s.State, Tracking: s.Tracking, ShippedAt: inUTC(s.ShippedAt),
		Operation: operationPath(payments.ShipmentKey(o.PublicID)), Self: Base + "/shipments/" + o.PublicID,
	}
}

func (a *API) shipOrder(c *gin.Context, cred auth.Credential) error {
	order, lookupErr := a.Orders.MerchantOrder(c.Request.Context(), cred.Merchant, c.Param("id"))
	req := payments.ShipmentRequest{OrderID: order.ID, Actor: actorPrefix + cred.ID, Source: opstore.SourceHTTP}
	apply := func(ctx context.Context, tx pgx.Tx, _ once.Key) (none oncehttp.Response, _ error) {
		updated, _, err := payments.RequestShipment(ctx, tx, a.Ops, req)
		if err != nil {
			return none, err
		}
		body := newShipmentBody(updated)
		return jsonResponse(http.StatusAccepted, body.Self, body)
	}
	return a.mutate(c, cred, mutation{
		input: &req.Tracking, optionalBody: true, lookupErr: lookupErr, apply: apply, poll: a.readShipment,
	})
}

func (a *API) readShipment(ctx context.Context, merchant, orderID string) (snapshot, error) {
	order, err := a.Orders.MerchantOrder(ctx, merchant, orderID)
	body := newShipmentBody(order)
	if err == nil && body == nil {
		err = notFound("Shipment")
	}
	pending := order.Shipment.State == orders.ShipmentRequested
	return snapshot{body: body, subject: live.Order(order.ID), pending: pending}, err
}

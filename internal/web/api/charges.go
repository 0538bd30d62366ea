package api

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once"
	"once/oncehttp"
	"shop/internal/backoffice/auth"
	"shop/internal/payments"
	"shop/internal/platform/opstore"
	"shop/internal/web/live"
)

// actorPrefix precedes the API key's ID in payment records.
const actorPrefix = "API key "

type chargeRequest struct {
	Purpose       payments.Purpose `json:"purpose"`
	Amount        amount           `json:"amount"`
	PaymentMethod string           `json:"payment_method"`
}

type chargeBody struct {
	ID             string               `json:"id"`
	Order          string               `json:"order"`
	Purpose        string               `json:"purpose"`
	Attempt        int                  `json:"attempt,omitempty"`
	State          payments.ChargeState `json:"state"`
	Amount         int64                `json:"amount"`
	Captured       int64                `json:"amount_captured"`
	Refunded       int64                `json:"amount_refunded"`
	Currency       string               `json:"currency"`
	FailureMessage string               `json:"failure_message,omitempty"`
	Action         *actionBody          `json:"action,omitempty"`
	Disputes       []disputeBody        `json:"disputes,omitempty"`
	CreatedAt      time.Time            `json:"created_at"`
	FinalizedAt    *time.Time           `json:"finalized_at,omitempty"`
	Operation      string               `json:"operation"`
	Self           string               `json:"self"`
}

type disputeBody struct {
	ID            string     `json:"id"`
	Charge        string     `json:"charge"`
	State         string     `json:"state"`
	Reason        string     `json:"reason"`
	Amount        int64      `json:"amount"`
	Currency      string     `json:"currency"`
	EvidenceDueAt *time.Time `json:"evidence_due_at,omitempty"`
	OpenedAt      time.Time  `json:"opened_at"`
	ClosedAt      *time.Time `json:"closed_at,omitempty"`
}

func newDisputeBody(d payments.Dispute) disputeBody {
	return disputeBody{
		ID: d.ID, Charge: chargePath(d.Payment), State: d.State, Reason: d.Reason,
		Amount: d.Amount.Amount, Currency: d.Amount.Currency,
		EvidenceDueAt: inUTC(d.EvidenceDueAt), OpenedAt: d.OpenedAt.UTC(), ClosedAt: inUTC(d.ClosedAt),
	}
}

func chargePath(id string) string { return Base + "/charges/" + id }

func (a *API) chargeBody(c payments.Charge, orderID string) chargeBody {
	body := chargeBody{
		ID: c.ID, Order: orderPath(orderID), Purpose: cmp.Or(string(c.Purpose), "order"), Attempt: c.Attempt,
		State: c.State, FailureMessage: c.FailureMessage, Disputes: mapSlice(c.Disputes, newDisputeBody),
		Amount: c.Amount.Amount, Captured: c.Captured.Amount, Refunded: c.Refunded.Amount, Currency: c.Amount.Currency,
		CreatedAt: c.CreatedAt.UTC(), FinalizedAt: inUTC(c.FinalizedAt),
		Operation: operationPath(c.OpKey), Self: chargePath(c.ID),
	}
	if c.RequiresAction {
		body.Action = a.authenticationAction(orderID)
	}
	return body
}

// createCharge requests an additional charge or, after a decline, a new attempt at the initial charge.
func (a *API) createCharge(c *gin.Context, cred auth.Credential) error {
	order, lookupErr := a.Orders.MerchantOrder(c.Request.Context(), cred.Merchant, c.Param("id"))
	var req chargeRequest
	apply := func(ctx context.Context, tx pgx.Tx, key once.Key) (none oncehttp.Response, _ error) {
		method, err := a.paymentMethod(req.PaymentMethod)
		if err != nil {
			return none, err
		}
		id, err := payments.RequestCharge(ctx, tx, a.Ops, a.Orders, payments.ChargeRequest{
			ID: a.deriveID("pay", key), OrderID: order.ID, Purpose: req.Purpose, Amount: int64(req.Amount),
			Method: method, Actor: actorPrefix + cred.ID, Source: opstore.SourceHTTP,
		})
		if err != nil {
			return none, err
		}
		charge, err := payments.FindCharge(ctx, tx, id)
		if err != nil {
			return none, err
		}
		return jsonResponse(http.StatusAccepted, chargePath(id), a.chargeBody(charge, order.PublicID))
	}
	return a.mutate(c, cred, mutation{
		input: &req, publicFields: []string{"purpose", "amount"},
		lookupErr: lookupErr, apply: apply, poll: a.readCharge,
	})
}

func (a *API) listCharges(c *gin.Context, cred auth.Credential) error {
	order, err := a.Orders.MerchantOrder(c.Request.Context(), cred.Merchant, c.Param("id"))
	if err != nil {
		return err
	}
	charges, err := payments.Charges(c.Request.Context(), a.Pool, order.ID)
	if err != nil {
		return err
	}
	return respond(c, gin.H{"data": mapSlice(charges, func(charge payments.Charge) chargeBody {
		return a.chargeBody(charge, order.PublicID)
	})})
}

func (a *API) readCharge(ctx context.Context, merchant, id string) (snapshot, error) {
	charge, orderID, err := a.ownedCharge(ctx, merchant, id)
	return snapshot{
		body: a.chargeBody(charge, orderID), subject: live.Order(charge.OrderID),
		pending: charge.State == payments.ChargeRequested, requiresAction: charge.RequiresAction,
	}, err
}

// ownedCharge returns one of a merchant's charges and its order's public ID.
func (a *API) ownedCharge(ctx context.Context, merchant, id string) (c payments.Charge, orderID string, err error) {
	if c, err = payments.FindCharge(ctx, a.Pool, id); err == nil {
		orderID, err = a.ownedOrderID(ctx, merchant, c.OrderID)
	}
	return c, orderID, replaceNotFound(err, notFound("Charge"))
}

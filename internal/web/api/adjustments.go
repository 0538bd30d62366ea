package api

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once"
	"once/oncehttp"
	"shop/internal/backoffice/auth"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/web/live"
)

// adjustment is a request to refund, capture or void a charge.
type adjustment struct {
	Amount amount `json:"amount"`
	Reason string `json:"reason"`

	seed   once.Key // of its ID; see adjustmentSeed
	charge payments.Charge
	actor  string
}

type adjustmentBody struct {
	ID             string     `json:"id"`
	Order          string     `json:"order"`
	Charge         string     `json:"charge"`
	State          string     `json:"state"`
	Amount         int64      `json:"amount"`
	Currency       string     `json:"currency"`
	Reason         string     `json:"reason"`
	FailureMessage string     `json:"failure_message,omitempty"`
	CreatedAt      time.Time  `json:"created_at"`
	FinalizedAt    *time.Time `json:"finalized_at,omitempty"`
	Operation      string     `json:"operation,omitempty"`
	Self           string     `json:"self"`
}

// adjustCharge returns the handler for one type of adjustment.
func (a *API) adjustCharge(
	request func(context.Context, pgx.Tx, adjustment) (adjustmentBody, error), poll reader,
) handler {
	return func(c *gin.Context, cred auth.Credential) error {
		charge, orderID, lookupErr := a.ownedCharge(c.Request.Context(), cred.Merchant, c.Param("id"))
		var req adjustment
		apply := func(ctx context.Context, tx pgx.Tx, _ once.Key) (none oncehttp.Response, _ error) {
			if utf8.RuneCountInString(req.Reason) > 500 {
				return none, apperr.InvalidField("reason", "Must be at most 500 characters.")
			}
			req.Reason = cmp.Or(strings.TrimSpace(req.Reason), "requested through the API")
			seed, err := adjustmentSeed(c, cred.Merchant, orderID, charge)
			if err != nil {
				return none, err
			}
			req.seed, req.charge, req.actor = seed, charge, actorPrefix+cred.ID

			body, err := request(ctx, tx, req)
			if err != nil {
				return none, err
			}
			body.Order = orderPath(orderID)
			return jsonResponse(http.StatusAccepted, body.Self, body)
		}
		return a.mutate(c, cred, mutation{
			input: &req, optionalBody: true, publicFields: []string{"amount"},
			lookupErr: lookupErr, apply: apply, poll: poll,
		})
	}
}

// adjustmentSeed identifies a request by its payment instead of its URL. An initial charge's URL depends on the
// attempt, and after a restore another attempt can adopt the payment. The ID's prefix distinguishes the actions.
func adjustmentSeed(c *gin.Context, merchant, orderID string, charge payments.Charge) (once.Key, error) {
	key, err := oncehttp.ParseKey(c.Request.Header.Values(oncehttp.Header))
	if err != nil {
		return "", err
	}
	payment := orderID
	if charge.Purpose != "" { // an additional charge
		payment = charge.ID
	}
	return once.ID{"merchant": merchant, "payment": payment, "key": key}.Key("adjustment")
}

func (a *API) requestRefund(ctx context.Context, tx pgx.Tx, r adjustment) (adjustmentBody, error) {
	refund, _, err := payments.RequestRefund(ctx, tx, a.Ops, payments.RefundRequest{
		ID: a.deriveID("rfd", r.seed), OrderID: r.charge.OrderID, Payment: r.charge.ID, Amount: int64(r.Amount),
		Reason: r.Reason, Actor: r.actor, Source: opstore.SourceHTTP,
	})
	return refundBody(refund), err
}

func (a *API) requestCapture(ctx context.Context, tx pgx.Tx, r adjustment) (adjustmentBody, error) {
	capture, _, err := payments.RequestCapture(ctx, tx, a.Ops, payments.CaptureRequest{
		ID: a.deriveID("cap", r.seed), OrderID: r.charge.OrderID, Payment: r.charge.ID, Amount: int64(r.Amount),
		Reason: r.Reason, Actor: r.actor, Source: opstore.SourceHTTP,
	})
	return captureBody(capture), err
}

func (a *API) requestVoid(ctx context.Context, tx pgx.Tx, r adjustment) (adjustmentBody, error) {
	if r.Amount != 0 {
		return adjustmentBody{}, apperr.InvalidField("amount",
			"A void cancels the whole authorization. Omit the amount.")
	}
	void, _, err := payments.RequestVoid(ctx, tx, a.Ops, payments.VoidRequest{
		ID: a.deriveID("void", r.seed), OrderID: r.charge.OrderID, Payment: r.charge.ID,
		Reason: r.Reason, Actor: r.actor, Source: opstore.SourceHTTP,
	})
	return captureBody(void), err
}

func (a *API) readRefund(ctx context.Context, merchant, id string) (s snapshot, err error) {
	refund, err := payments.FindRefund(ctx, a.Pool, id)
	if err == nil {
		s, err = a.ownedAdjustment(ctx, merchant, refund.OrderID, refundBody(refund))
	}
	return s, replaceNotFound(err, notFound("Refund"))
}

func (a *API) readCapture(ctx context.Context, merchant, id string) (s snapshot, err error) {
	capture, err := payments.FindCapture(ctx, a.Pool, id)
	if err == nil {
		s, err = a.ownedAdjustment(ctx, merchant, capture.OrderID, captureBody(capture))
	}
	return s, replaceNotFound(err, notFound("Capture"))
}

func (a *API) ownedAdjustment(ctx context.Context, merchant string, order int64, b adjustmentBody) (snapshot, error) {
	orderID, err := a.ownedOrderID(ctx, merchant, order)
	b.Order = orderPath(orderID)
	return snapshot{body: b, subject: live.Order(order), pending: b.State == payments.StateRequested}, err
}

func refundBody(r payments.Refund) adjustmentBody {
	return adjustmentBody{
		ID: r.PublicID, Charge: chargePath(r.Payment), State: r.State, FailureMessage: r.FailureMessage,
		Amount: r.Amount.Amount, Currency: r.Amount.Currency, Reason: publicReason(r.Reason, r.RequestedBy),
		CreatedAt: r.CreatedAt.UTC(), FinalizedAt: inUTC(r.FinalizedAt),
		Operation: operationPath(r.OpKey), Self: Base + "/refunds/" + r.PublicID,
	}
}

func captureBody(c payments.Capture) adjustmentBody {
	return adjustmentBody{
		ID: c.ID, Charge: chargePath(c.Payment), State: c.State, FailureMessage: c.FailureMessage,
		Amount: c.Amount.Amount, Currency: c.Amount.Currency, Reason: publicReason(c.Reason, c.RequestedBy),
		CreatedAt: c.CreatedAt.UTC(), FinalizedAt: inUTC(c.FinalizedAt),
		Operation: operationPath(c.OpKey), Self: Base + "/captures/" + c.ID,
	}
}

// publicReason hides reasons written by operators, which are internal notes.
func publicReason(reason, actor string) string {
	if strings.HasPrefix(actor, actorPrefix) {
		return reason
	}
	return ""
}

package api

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/auth"
	"shop/internal/idempotency"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
)

// actor names a program in what is kept about money.
func actor(who auth.Credential) string { return byKey + who.ID }

// byKey stands before the id of a key that asked for something.
const byKey = "API key "

type chargeRequest struct {
	Purpose       payments.Purpose `json:"purpose"`
	Amount        amount           `json:"amount"`
	PaymentMethod string           `json:"payment_method"`
}

// chargeFurther asks for a further charge of an order; after a definite decline,
// for its first charge to be tried again. The charge, its message and the stored
// answer commit in one transaction, as with all that follow.
func (a *API) chargeFurther(c *gin.Context, who auth.Credential) error {
	var order orders.Order
	find := func(ctx context.Context) (err error) {
		order, err = a.Orders.MerchantOrder(ctx, who.Merchant, c.Param("id"))
		return err
	}
	var req chargeRequest
	return a.once(c, who, change{find: find, into: &req, shown: []string{"purpose", "amount"},
		check: func() error { return checkMeans(req.PaymentMethod) },
		do: func(ctx context.Context, tx pgx.Tx) (idempotency.Answer, error) {
			id, err := payments.EnterNext(ctx, tx, a.Orders, a.Ops, payments.FurtherCharge{ID: payments.NewPaymentID(), OrderID: order.ID, Purpose: req.Purpose,
				Amount: int64(req.Amount), Method: payments.Method{PaymentMethod: req.PaymentMethod, ShopURL: a.ShopURL}, Actor: actor(who)})
			if err != nil {
				return idempotency.Answer{}, err
			}
			charge, err := payments.FindCharge(ctx, a.Ops, tx, id)
			if err != nil {
				return idempotency.Answer{}, err
			}
			b := a.chargeBody(charge, order.PublicID)
			return answer(http.StatusAccepted, b.Self, b)
		},
		watch: watching(find, &order, a.chargeEnd)})
}

type moveRequest struct {
	Amount amount `json:"amount"`
	Reason string `json:"reason"`
}

func (r moveRequest) check() error {
	if utf8.RuneCountInString(r.Reason) > 500 {
		return apperr.InvalidFields(apperr.Field{Name: "reason", Problem: "Give at most 500 characters."})
	}
	return nil
}

func (r moveRequest) reason() string {
	return cmp.Or(strings.TrimSpace(r.Reason), "requested through the API")
}

// move is what captures, voids and refunds of a charge have in common.
func (a *API) move(c *gin.Context, who auth.Credential, enter func(ctx context.Context, tx pgx.Tx, o orders.Order, charge string, r moveRequest) (movementBody, error),
	end func(id string, o orders.Order) held) error {
	var charge payments.Charge
	var order orders.Order
	find := func(ctx context.Context) (err error) {
		charge, order, err = a.ownCharge(ctx, who, c.Param("id"))
		return err
	}
	var req moveRequest
	return a.once(c, who, change{find: find, into: &req, optional: true, shown: []string{"amount"}, check: func() error { return req.check() },
		do: func(ctx context.Context, tx pgx.Tx) (idempotency.Answer, error) {
			b, err := enter(ctx, tx, order, charge.ID, req)
			if err != nil {
				return idempotency.Answer{}, err
			}
			return answer(http.StatusAccepted, b.Self, b)
		},
		watch: watching(find, &order, end)})
}

// watching waits for the end of what a stored answer is about. A repeat has not
// looked for its order yet.
func watching(find func(ctx context.Context) error, order *orders.Order, end func(id string, o orders.Order) held) func(ctx context.Context, body string) (held, error) {
	return func(ctx context.Context, body string) (held, error) {
		id, err := idOf(body)
		if err == nil && order.ID == 0 {
			err = find(ctx)
		}
		if err != nil {
			return held{}, err
		}
		return end(id, *order), nil
	}
}

func (a *API) refundCharge(c *gin.Context, who auth.Credential) error {
	return a.move(c, who, func(ctx context.Context, tx pgx.Tx, o orders.Order, charge string, r moveRequest) (movementBody, error) {
		refund, _, err := payments.EnterRefund(ctx, tx, payments.RefundRequest{ID: payments.NewRefundID(), OrderID: o.ID, Payment: charge,
			Amount: int64(r.Amount), Reason: r.reason(), Actor: actor(who), Plan: payments.PlanAs(a.Ops, operations.SourceHTTP)})
		if err == nil {
			refund, err = payments.FindRefund(ctx, tx, refund.PublicID)
		}
		return newRefundBody(refund, o.PublicID), err
	}, a.refundEnd)
}

func (a *API) captureCharge(c *gin.Context, who auth.Credential) error {
	return a.move(c, who, func(ctx context.Context, tx pgx.Tx, o orders.Order, charge string, r moveRequest) (movementBody, error) {
		capture, _, err := payments.EnterCapture(ctx, tx, payments.CaptureRequest{ID: payments.NewCaptureID(), OrderID: o.ID, Payment: charge,
			Amount: int64(r.Amount), Reason: r.reason(), Actor: actor(who), Plan: payments.PlanAs(a.Ops, operations.SourceHTTP)})
		if err == nil {
			capture, err = payments.FindCapture(ctx, tx, capture.ID)
		}
		return newCaptureBody(capture, o.PublicID), err
	}, a.captureEnd)
}

func (a *API) voidCharge(c *gin.Context, who auth.Credential) error {
	return a.move(c, who, func(ctx context.Context, tx pgx.Tx, o orders.Order, charge string, r moveRequest) (movementBody, error) {
		if r.Amount != 0 {
			return movementBody{}, apperr.InvalidFields(apperr.Field{Name: "amount", Problem: "A hold is given up as a whole; leave the amount out."})
		}
		void, _, err := payments.EnterVoid(ctx, tx, payments.VoidRequest{ID: payments.NewVoidID(), OrderID: o.ID, Payment: charge, Reason: r.reason(), Actor: actor(who),
			Plan: payments.PlanAs(a.Ops, operations.SourceHTTP)})
		if err == nil {
			void, err = payments.FindCapture(ctx, tx, void.ID)
		}
		return newCaptureBody(void, o.PublicID), err
	}, a.captureEnd)
}

package payments

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

var (
	errSettling = apperr.New(apperr.Conflict, "A request to mark a payment of this order as settled awaits approval. "+
		"Approve or reject it in the dashboard first.")
	errVoidRequested = apperr.New(apperr.Conflict, "The order cannot ship because a request to void its authorization "+
		"awaits approval. To ship it, reject the request on the dashboard's Approvals page.")
	errCaptureRequested = apperr.New(apperr.Conflict, "The order cannot ship because a partial capture awaits "+
		"approval. Approve or reject the request on the dashboard's Approvals page.")
)

// pendingRequests says which actions on an order's payments await approval. For refunds, see awaitingApproval.
type pendingRequests struct{ settlement, void, partialCapture bool }

// The SQL conditions that a request about the payment p awaits approval.
const (
	settlementRequested = `EXISTS (SELECT FROM pending_settlements WHERE provider_ref = p.provider_ref)`
	refundRequested     = `EXISTS (SELECT FROM refund_approvals WHERE op_key = p.op_key AND state = 'pending')`
	voidRequested       = `p.state <> 'canceled' AND EXISTS (SELECT FROM pending_voids WHERE op_key = p.op_key)`

	partialCaptureRequested = `p.state <> 'canceled'
		AND EXISTS (SELECT FROM pending_captures WHERE op_key = p.op_key AND amount < p.authorized)`
)

func findPendingRequests(ctx context.Context, db postgres.DB, orderID int64) (p pendingRequests, err error) {
	err = db.QueryRow(ctx, `
		SELECT bool_or(`+settlementRequested+`) IS TRUE,
			bool_or(`+voidRequested+`) IS TRUE,
			bool_or(`+partialCaptureRequested+`) IS TRUE
		FROM payments p
		WHERE order_id = $1`, orderID).Scan(&p.settlement, &p.void, &p.partialCapture)
	if err != nil {
		return p, fmt.Errorf("finding the pending approval requests of order %d: %w", orderID, err)
	}
	return p, nil
}

// checkNotSettling returns a Conflict while a request to settle one of an order's payments awaits approval. The
// customer may be about to be repaid, so the order must not be refunded. The caller has locked the order's payments.
func checkNotSettling(ctx context.Context, tx pgx.Tx, orderID int64) error {
	pending, err := findPendingRequests(ctx, tx, orderID)
	if pending.settlement {
		return errSettling
	}
	return err
}

// CheckNoPendingRequest returns a Conflict if an order cannot ship because a settlement, a void or a partial capture
// awaits approval. Shipping would overrule the request: it sends the goods, and captures the whole authorization.
//
// An explicit capture makes a request to void or capture outdated, but does not end the hold: an operator still has to
// decide whether the order should ship.
func CheckNoPendingRequest(ctx context.Context, db postgres.DB, orderID int64) error {
	pending, err := findPendingRequests(ctx, db, orderID)
	switch {
	case pending.settlement:
		return errSettling
	case pending.void:
		return errVoidRequested
	case pending.partialCapture:
		return errCaptureRequested
	}
	return err
}

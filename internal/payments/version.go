package payments

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/orders"
	"shop/internal/platform/postgres"
)

// A version is an opaque value that changes with whatever could make an operator decide otherwise about some money.
// Package actions compares versions to refuse an outdated form or approval request. A version leaves out what changes
// without anyone's decision and moves no money, such as a retry, a sync that finds nothing, or a pending refund that
// succeeds. Otherwise a request could never be approved.

// PaymentVersion returns the version of an order's payment and shipment. If intent is empty, the version covers all of
// the order's payments.
func PaymentVersion(ctx context.Context, db postgres.DB, orderID int64, intent string) (string, error) {
	// Payment.Refunded would not do. It is capped at the payment's amount, so it can hide a refund made in Stripe.
	// The failures are counted because a refund that is made and then fails leaves every amount as it was.
	facts, err := collectRows(ctx, db, fmt.Sprintf("reading the version of order %d", orderID), pgx.RowTo[string], `
		SELECT row(state, amount, repaid,
			(SELECT count(*) FROM captures WHERE order_id = p.order_id AND payment_id = p.id AND state <> 'failed'),
			(
				SELECT row(sum(amount) FILTER (WHERE state <> 'failed'),
					count(provider_ref) FILTER (WHERE state = 'failed'))
				FROM refunds
				WHERE order_id = p.order_id AND payment_id = p.id
			),
			(SELECT sum(taken) FROM chargebacks WHERE order_id = p.order_id AND payment_id = p.id),
			(SELECT amount FROM debts WHERE payment_id = p.id)
		)::text
		FROM payments p
		WHERE order_id = $1 AND $2 IN ('', provider_ref)
		ORDER BY id`, orderID, intent)
	if err != nil || len(facts) == 0 { // an order without a payment has no shipment
		return "", err
	}
	// A requested shipment and a failed one count alike. A full refund that awaits approval fails a requested shipment,
	// and must not become outdated by doing so.
	order, err := orders.Get(ctx, db, orderID)
	return fmt.Sprint(facts, order.Shipment.State != "", order.Shipment.State == orders.Shipped), err
}

// OperationVersion returns the [PaymentVersion] for a charge, capture, void or refund, and "" for other kinds. A charge
// has no payment until it succeeds, so until then the version covers the order's other payments.
func OperationVersion(ctx context.Context, db postgres.DB, op once.Operation) (string, error) {
	var params struct {
		PaymentIntent string `json:"payment_intent"`
	}
	switch {
	case !ChangesPayment(op):
		return "", nil
	case op.Kind != ChargeKind:
		_ = json.Unmarshal(op.Params, &params) // an operator must be able to end an operation with invalid parameters
	case op.Succeeded():
		params.PaymentIntent = op.ProviderRef
	}
	return PaymentVersion(ctx, db, orderIDOf(op), params.PaymentIntent)
}

// ChangesPayment reports whether op is a charge, capture, void or refund.
func ChangesPayment(op once.Operation) bool {
	return op.Kind == ChargeKind || op.Kind == CaptureKind || op.Kind == VoidKind || op.Kind == RefundKind
}

// OrphanVersion returns the version of an orphan. Like a pending refund, a return counts as soon as it is requested.
func OrphanVersion(ctx context.Context, db postgres.DB, o OrphanPayment) (string, error) {
	returning, err := unfinishedReturn(ctx, db, o.Intent)
	return o.version() + string(returning), err
}

func (o OrphanPayment) version() string {
	return fmt.Sprint(o.State, o.Held, o.Contested, o.Uncaptured, o.FailureCode)
}

// SettlementVersion returns the version of a settlement and of its payment or orphan.
func SettlementVersion(ctx context.Context, db postgres.DB, s Settlement) (string, error) {
	id := fmt.Sprint(s.SettledAt.UnixMicro(), " ") // after a restore, another settlement can get the same s.ID
	if s.Orphan {
		orphan, err := getOrphan(ctx, db, s.PaymentIntent)
		return id + orphan.version(), err
	}
	payment, err := PaymentVersion(ctx, db, s.OrderID, s.PaymentIntent)
	return id + payment, err
}

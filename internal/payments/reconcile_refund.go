package payments

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/outbox"
	"shop/internal/platform/money"
)

// RefundDifference is a refund that the provider tells otherwise than our books
// do. Amounts are in minor units.
type RefundDifference struct {
	Refund           string `json:"refund"`          // ours, rfd_… or re_…
	ProviderRefund   string `json:"provider_refund"` // re_…
	PaymentIntent    string `json:"payment_intent"`
	OrderID          int64  `json:"order_id"`
	Amount           int64  `json:"amount"` // in our books
	Currency         string `json:"currency"`
	State            string `json:"state"` // requested, succeeded or failed
	ProviderAmount   int64  `json:"provider_amount"`
	ProviderCurrency string `json:"provider_currency"`
	ProviderStatus   string `json:"provider_status"`
}

// String says the difference in a sentence.
func (d RefundDifference) String() string {
	return fmt.Sprintf("the provider gave back %d %s as %s (%s), and %d %s is in the books as refund %s (%s)",
		d.ProviderAmount, d.ProviderCurrency, d.ProviderRefund, d.ProviderStatus, d.Amount, d.Currency, d.Refund, d.State)
}

// bookedRefund is what our books say of a refund of the provider.
type bookedRefund struct {
	id, state, currency string
	orderID, amount     int64
	key                 operations.Key // its operation, or that of the charge for a refund made at the provider
	given               bool           // its operation is over, so that a look changes nothing
}

// compareRefund asks for a look at a refund that is behind, and gives to a
// person one that differs. A refund that failed at the provider gave nothing
// back, whatever its amount: the look takes it out of the books.
func (r *Reconciler) compareRefund(ctx context.Context, refund ListedRefund, behind map[string]bool, report *Reconciliation) error {
	booked, found, err := findBookedRefund(ctx, r.pool, refund.ProviderRefund)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil // of no payment of ours
	}
	if err != nil {
		return err
	}
	gaveNothing := refund.Status == "failed" || refund.Status == "canceled"
	if found && !gaveNothing {
		if booked.amount != refund.Amount || booked.currency != refund.Currency || booked.state == "failed" && refund.Status == "succeeded" {
			return r.differs(ctx, booked, refund, report)
		}
		if booked.state == "succeeded" || booked.state == "failed" {
			return nil
		}
	}
	if found && (gaveNothing && booked.state == "failed" || booked.state == "requested" && booked.given) || behind[refund.PaymentIntent] {
		return nil
	}
	behind[refund.PaymentIntent] = true
	report.Refunds = append(report.Refunds, refund.PaymentIntent)
	return pgx.BeginFunc(ctx, r.pool, func(tx pgx.Tx) error {
		return outbox.Append(ctx, tx, TopicRefundsSeen, "payment_intent", refund.PaymentIntent, RefundsSeen{PaymentIntent: refund.PaymentIntent})
	})
}

// differs keeps the evidence. The order and the refund stay as they are: which
// of the two is right is not for us to say.
func (r *Reconciler) differs(ctx context.Context, booked bookedRefund, refund ListedRefund, report *Reconciliation) error {
	d := RefundDifference{Refund: booked.id, ProviderRefund: refund.ID, PaymentIntent: refund.PaymentIntent, OrderID: booked.orderID,
		Amount: booked.amount, Currency: booked.currency, State: booked.state,
		ProviderAmount: refund.Amount, ProviderCurrency: refund.Currency, ProviderStatus: refund.Status}
	report.Differ = append(report.Differ, d)
	r.log.ErrorContext(ctx, "a refund is booked otherwise than it was given", "order", d.OrderID, "refund", d.Refund, "op_key", booked.key, "problem", d.String())
	return pgx.BeginFunc(ctx, r.pool, func(tx pgx.Tx) error {
		return insertReview(ctx, tx, Review{Intent: refund.ID, OrderID: booked.orderID, OpKey: booked.key, Note: d.String(),
			Expected: money.Money{Amount: booked.amount, Currency: booked.currency}, Received: money.Money{Amount: refund.Amount, Currency: refund.Currency}})
	})
}

// findBookedRefund reads what is here of a refund of the provider: by its name,
// or by the operation in its metadata while that is open and has no name yet. pgx.ErrNoRows
// when its payment is not ours; false when the refund is not here.
func findBookedRefund(ctx context.Context, q rowQuerier, r ProviderRefund) (b bookedRefund, found bool, err error) {
	err = q.QueryRow(ctx, `SELECT f.id IS NOT NULL, coalesce(f.public_id, ''), coalesce(f.state, ''), coalesce(f.currency, ''), coalesce(f.amount, 0),
			p.order_id, coalesce(o.op_key, p.op_key), coalesce(o.state = 'done', false)
		FROM payments p
		LEFT JOIN refunds f ON f.payment_id = p.id AND (f.provider_ref = @ref OR f.provider_ref IS NULL AND f.state = 'requested' AND f.op_key = nullif(@key, ''))
		LEFT JOIN operations o ON o.op_key = f.op_key
		WHERE p.provider_ref = @intent ORDER BY f.provider_ref NULLS LAST LIMIT 1`,
		pgx.NamedArgs{"ref": r.ID, "key": string(r.Operation), "intent": r.PaymentIntent}).
		Scan(&found, &b.id, &b.state, &b.currency, &b.amount, &b.orderID, &b.key, &b.given)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		err = fmt.Errorf("looking for refund %s: %w", r.ID, err)
	}
	return b, found, err
}

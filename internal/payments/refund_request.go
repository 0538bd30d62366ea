package payments

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
)

// RefundKind is the kind of the operation that gives money back.
const RefundKind = "refund"

// Topics of refunds.
const (
	TopicRefundRequested outbox.Topic = "refund.requested"
	TopicRefunded        outbox.Topic = "refund.succeeded"
	TopicRefundFailed    outbox.Topic = "refund.failed"
	// TopicRefundsSeen says that money of a PaymentIntent may have moved otherwise than the books say: it
	// went back, or came in for nobody here.
	TopicRefundsSeen outbox.Topic = "refund.seen"
)

// RefundRequest asks for money of an order to be given back.
type RefundRequest struct {
	// ID names the request. It is minted once, when somebody asks: a double
	// click or a repeat sends the same one and meets the same refund.
	ID      string
	OrderID int64
	Payment string // pay_…; may be empty when the order has one payment
	Amount  int64  // minor units; 0 is all that is left
	Reason  string
	Actor   string
	Plan    Planner // nil leaves it to the relay
}

// NewRefundID mints the id of a request.
func NewRefundID() string { return "rfd_" + strings.ToLower(rand.Text()) }

// Refund is money on its way back, or back already.
type Refund struct {
	ID          int64
	PublicID    string
	OrderID     int64
	PaymentID   int64
	Payment     string          // pay_…
	OpKey       *operations.Key // nil for a refund that was made at the provider itself
	ProviderRef *string
	Amount      money.Money
	State       string
	Reason      string
	RequestedBy string
	CreatedAt   time.Time
	SettledAt   *time.Time
	// ReversedAt is when a refund that had succeeded turned out not to have
	// reached the shopper; its state is failed then.
	ReversedAt *time.Time
	Problem    string // why it failed, in words; may be empty
}

// refundIdentity is what a refund is.
type refundIdentity struct {
	OrderID  int64  `json:"orderId"`
	RefundID string `json:"refundId"`
}

// RefundParams are the frozen parameters of a refund.
type RefundParams struct {
	RefundID      string            `json:"refund_id"`
	OrderID       int64             `json:"order_id"`
	PaymentIntent string            `json:"payment_intent"`
	Amount        int64             `json:"amount"` // minor units
	Currency      string            `json:"currency"`
	Metadata      map[string]string `json:"metadata"`
}

// Refunded is the payload of refund.succeeded.
type Refunded struct {
	RefundParams
	Paid int64     `json:"paid"` // minor units that were taken for the order
	Kept int64     `json:"kept"` // minor units that the shop keeps of it after this refund
	At   time.Time `json:"refunded_at"`
}

// RefundIntent turns the payload of refund.requested into the refund that it asks for.
func RefundIntent(payload []byte) (operations.Intent, error) {
	var p RefundParams
	if err := json.Unmarshal(payload, &p); err != nil {
		return operations.Intent{}, fmt.Errorf("reading a %s message: %w", TopicRefundRequested, err)
	}
	return p.intent()
}

func (p RefundParams) intent() (operations.Intent, error) {
	return operations.NewIntent(operations.Spec{Kind: RefundKind, Identity: refundIdentity{OrderID: p.OrderID, RefundID: p.RefundID},
		SubjectType: orders.SubjectType, SubjectID: fmt.Sprint(p.OrderID), Params: p})
}

// EnterRefund enters a refund and the message that leads to it, inside the
// caller's transaction. All that is asked for, on its way or back already counts
// under the lock on the payment, so that any number of requests at once never
// give back more than was taken. The same id with the same amount is the same
// refund (repeat is true); with another amount it is a Conflict.
func EnterRefund(ctx context.Context, tx pgx.Tx, r RefundRequest) (refund Refund, repeat bool, err error) {
	if err := cmp.Or(checkAsked(r.ID, "rfd", r.Actor), checkReason(r.Reason)); err != nil {
		return Refund{}, false, err
	}
	if r.Amount < 0 {
		return Refund{}, false, apperr.New(apperr.Invalid, "The amount of a refund must be positive.")
	}
	// A repeat names what is there, whatever has been paid or given back since.
	if known, found, err := findRefund(ctx, tx, r.ID); err != nil || found {
		return known, found, sameRefund(ctx, tx, err, known, r)
	}
	pay, err := lockTaken(ctx, tx, r.OrderID, r.Payment)
	if err != nil {
		return Refund{}, false, err
	}
	// Whoever waited for the lock may have waited for the very same request.
	if known, found, err := findRefund(ctx, tx, r.ID); err != nil || found {
		return known, found, sameRefund(ctx, tx, err, known, r)
	}
	if r.Amount, err = pay.refundable(r.Amount); err != nil {
		return Refund{}, false, err
	}
	key, _, err := operations.Derive(RefundKind, refundIdentity{OrderID: r.OrderID, RefundID: r.ID})
	if err != nil {
		return Refund{}, false, err
	}
	params := RefundParams{RefundID: r.ID, OrderID: r.OrderID, PaymentIntent: pay.intent, Amount: r.Amount, Currency: pay.currency,
		Metadata: map[string]string{"order_id": fmt.Sprint(r.OrderID), "refund_id": r.ID, operationMetadata: string(key)}}
	if refund, err = insertRefund(ctx, tx, r, pay, key); err != nil {
		return Refund{}, false, err
	}
	if err := r.Plan.plan(ctx, tx, params.intent); err != nil {
		return Refund{}, false, err
	}
	return refund, false, outbox.Append(ctx, tx, TopicRefundRequested, orders.SubjectType, fmt.Sprint(r.OrderID), params)
}

// sameRefund refuses another request under a name that is taken. All that was left
// is what the refunds before this one had not taken, when it was entered.
func sameRefund(ctx context.Context, tx pgx.Tx, err error, known Refund, r RefundRequest) error {
	if err != nil {
		return err
	}
	if r.Amount == 0 {
		if r.Amount, err = leftBefore(ctx, tx, known); err != nil {
			return err
		}
	}
	if known.OrderID != r.OrderID || known.Amount.Amount != r.Amount || (r.Payment != "" && known.Payment != r.Payment) {
		return apperr.New(apperr.Conflict, "The refund %s exists for another order, payment or amount.", r.ID)
	}
	return nil
}

// refundable is the amount to give back: what is asked for, or all that is left for 0.
func (p payment) refundable(asked int64) (int64, error) {
	if p.state != paymentCaptured {
		return 0, apperr.New(apperr.Conflict, "Nothing was taken of this payment, so there is nothing to give back. A hold is given up with a void.")
	}
	left := p.amount - p.refunded
	if asked > left || left == 0 {
		return 0, apperr.New(apperr.Invalid, "Of this payment, %s is left to give back.", money.Money{Amount: left, Currency: p.currency})
	}
	if asked == 0 {
		return left, nil
	}
	return asked, wholeSteps(asked, p.currency)
}

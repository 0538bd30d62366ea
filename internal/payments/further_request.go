package payments

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
)

// Purpose says what a charge of an order is for.
type Purpose string

// The purposes of further charges.
const (
	Balance Purpose = "balance" // all that is left of the total
	Partial Purpose = "partial" // a part of what is left of the total
	Tip     Purpose = "tip"     // beyond the total
)

// purposeOrder is the purpose under which the first payment is entered.
const purposeOrder Purpose = "order"

// Topics of further charges.
const (
	TopicChargeRequested outbox.Topic = "charge.requested"
	TopicCharged         outbox.Topic = "charge.succeeded"
	TopicChargeFailed    outbox.Topic = "charge.failed"
)

// FurtherCharge asks for an order to be charged once more.
type FurtherCharge struct {
	// ID names the request and the payment that comes of it, pay_…. It is minted
	// once, when somebody asks: a double click or a repeat sends the same one and
	// meets the same charge.
	ID      string
	OrderID int64
	Purpose Purpose
	Amount  int64 // minor units; 0 is all that is left, for a balance only
	Method  Method
	Actor   string
	Plan    Planner // nil leaves it to the relay
}

// NewPaymentID mints the name of a further charge.
func NewPaymentID() string { return "pay_" + strings.ToLower(rand.Text()) }

// PaymentID is the name of the payment that an order's first charge makes.
func PaymentID(charge operations.Key) string { return "pay_" + string(charge)[:26] }

// further is what a further charge is and does: the payload of charge.requested.
type further struct {
	ID       string  `json:"id"`
	OrderID  int64   `json:"order_id"`
	PublicID string  `json:"public_id"`
	Purpose  Purpose `json:"purpose"`
	Sequence int     `json:"sequence"`
	Amount   int64   `json:"amount"` // minor units
	Currency string  `json:"currency"`
	Method   Method  `json:"method"`
}

// FurtherIntent turns the payload of charge.requested into the charge that it asks for.
func FurtherIntent(payload []byte) (operations.Intent, error) {
	var f further
	if err := json.Unmarshal(payload, &f); err != nil {
		return operations.Intent{}, fmt.Errorf("reading a %s message: %w", TopicChargeRequested, err)
	}
	return f.intent()
}

func (f further) intent() (operations.Intent, error) {
	return chargeIntent(furtherIdentity{OrderID: f.OrderID, Purpose: f.Purpose, Sequence: f.Sequence}, f.PublicID, ChargeParams{
		OrderID: f.OrderID, Amount: f.Amount, Currency: f.Currency, Description: fmt.Sprintf("Order %d, %s %d", f.OrderID, f.Purpose, f.Sequence),
		Metadata: map[string]string{"purpose": string(f.Purpose), "sequence": fmt.Sprint(f.Sequence), paymentMetadata: f.ID},
		Method:   f.Method, Purpose: f.Purpose, Sequence: f.Sequence})
}

// EnterCharge enters a further charge of a paid order and the message that leads
// to it, inside the caller's transaction. All that is asked for or taken already
// counts under the lock on the order, so that any number of requests at once
// never ask for more than its total; a tip is beyond it. The same id with the
// same purpose and amount is the same charge (repeat is true); with others it is
// a Conflict.
func EnterCharge(ctx context.Context, tx pgx.Tx, r FurtherCharge) (charge Charge, repeat bool, err error) {
	if err := r.check(); err != nil {
		return Charge{}, false, err
	}
	order, err := orders.Lock(ctx, tx, r.OrderID)
	if err != nil {
		return Charge{}, false, err
	}
	charge, repeat, err = findFurther(ctx, tx, r.ID)
	if err != nil {
		return Charge{}, false, err
	}
	if repeat {
		if charge.OrderID != r.OrderID || charge.Purpose != r.Purpose || (r.Amount != 0 && charge.Amount.Amount != r.Amount) {
			return Charge{}, false, apperr.New(apperr.Conflict, "The charge %s exists for another order, purpose or amount.", r.ID)
		}
		return charge, true, nil
	}
	if err := checkFree(ctx, tx, r.ID); err != nil {
		return Charge{}, false, err
	}
	if order.State == orders.Placed {
		return Charge{}, false, undecided()
	}
	if order.State != orders.Paid {
		return Charge{}, false, apperr.New(apperr.Conflict, "The order is %s. Only an order whose first payment was taken is charged further.", order.State)
	}
	asked, sequence, err := countFurther(ctx, tx, r.OrderID, r.Purpose)
	if err != nil {
		return Charge{}, false, err
	}
	if r.Amount, err = r.amount(order, order.Total.Amount-order.Taken.Amount-asked); err != nil {
		return Charge{}, false, err
	}
	f := further{ID: r.ID, OrderID: order.ID, PublicID: order.PublicID, Purpose: r.Purpose, Sequence: sequence + 1, Amount: r.Amount,
		Currency: order.Total.Currency, Method: r.Method}
	in, err := f.intent()
	if err != nil {
		return Charge{}, false, err
	}
	if err := insertFurther(ctx, tx, f, in.Key, r.Actor); err != nil {
		return Charge{}, false, err
	}
	if err := r.Plan.plan(ctx, tx, f.intent); err != nil {
		return Charge{}, false, err
	}
	return Charge{ID: f.ID, OrderID: f.OrderID, Purpose: f.Purpose, Sequence: f.Sequence, OpKey: in.Key, State: ChargeRequested,
		Amount: money.Money{Amount: f.Amount, Currency: f.Currency}}, false, outbox.Append(ctx, tx, TopicChargeRequested, orders.SubjectType, fmt.Sprint(f.OrderID), f)
}

func (r FurtherCharge) check() error {
	if err := checkAsked(r.ID, "pay", r.Actor); err != nil {
		return err
	}
	switch {
	case r.Purpose != Balance && r.Purpose != Partial && r.Purpose != Tip:
		return apperr.InvalidFields(apperr.Field{Name: "purpose", Problem: "Say balance, partial or tip."})
	case r.Amount < 0 || (r.Amount == 0 && r.Purpose != Balance):
		return apperr.InvalidFields(apperr.Field{Name: "amount", Problem: "The amount must be positive."})
	case !IsMeans(r.Method.PaymentMethod + r.Method.ConfirmationToken):
		return apperr.InvalidFields(apperr.Field{Name: "payment_method", Problem: "Give the id of a payment method, such as pm_card_visa."})
	case r.Method.Capture == CaptureManual:
		return apperr.New(apperr.Invalid, "A further charge is taken at once; only the first one of an order can be captured later.")
	}
	return nil
}

// amount is what is charged, of an order of which left has not been asked for.
func (r FurtherCharge) amount(order orders.Order, left int64) (int64, error) {
	if r.Purpose == Tip {
		if r.Amount > money.MaxAmount {
			return 0, apperr.InvalidFields(apperr.Field{Name: "amount", Problem: fmt.Sprintf("One charge may come to at most %s.",
				money.Money{Amount: money.MaxAmount, Currency: order.Total.Currency})})
		}
		return r.Amount, chargeable(r.Amount, order.Total.Currency)
	}
	if left == 0 || r.Amount > left {
		return 0, apperr.InvalidFields(apperr.Field{Name: "amount", Problem: fmt.Sprintf("Of the total of this order, %s is left to charge.",
			money.Money{Amount: left, Currency: order.Total.Currency})})
	}
	if r.Amount != 0 && r.Amount != left && r.Purpose == Balance {
		return 0, apperr.InvalidFields(apperr.Field{Name: "amount", Problem: fmt.Sprintf("The balance is %s; to charge a part of it, say partial.",
			money.Money{Amount: left, Currency: order.Total.Currency})})
	}
	if r.Amount == 0 {
		return left, nil
	}
	return r.Amount, chargeable(r.Amount, order.Total.Currency)
}

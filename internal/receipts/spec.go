package receipts

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"once"
	"shop/internal/orders"
)

// Operation kinds.
const (
	Kind         = "receipt-email"    // receipt for an order's payment
	ChargeKind   = "charge-receipt"   // receipt for an additional charge
	RefundKind   = "refund-receipt"   // receipt for a refund
	FailureKind  = "refund-failure"   // notice that a refund failed after it had succeeded
	ShipmentKind = "shipment-email"   // notice that an order has shipped
	ResendKind   = "receipt-resend"   // copy of a receipt, requested by an operator
	ReminderKind = "payment-reminder" // daily reminder about an unpaid order
)

// Kinds returns the operation kinds that [Service.Send] handles.
func Kinds() []string {
	return []string{Kind, ChargeKind, RefundKind, FailureKind, ShipmentKind, ResendKind, ReminderKind}
}

// IsReceipt reports whether kind is a receipt, which an operator can resend.
func IsReceipt(kind string) bool { return kind == Kind || kind == ChargeKind || kind == RefundKind }

// Email types, stored in receipts.kind.
const (
	typePaid         = "paid"
	typeCharge       = "charge"
	typeRefund       = "refund"
	typeRefundFailed = "refund_failed"
	typeReminder     = "reminder"
	typeShipped      = "shipped"
	typeResend       = "resend"
)

// identity uses public IDs, because a restore can give an order's number to another customer.
type identity struct {
	OrderID  string `json:"orderId"`
	ChargeID string `json:"chargeId,omitempty"`
	RefundID string `json:"refundId,omitempty"`
	Date     string `json:"date,omitempty"`
}

// params is an email's content, apart from the order's immutable fields. Amounts are in minor units.
type params struct {
	OrderID   int64     `json:"order_id"`
	Type      string    `json:"receipt"`             // a resend keeps the type of its original
	Reference string    `json:"reference,omitempty"` // charge ID, refund ID or reminder date
	Amount    int64     `json:"amount,omitzero"`     // 0 means the order's total
	Purpose   string    `json:"purpose,omitempty"`   // of a charge
	Paid      int64     `json:"paid,omitzero"`       // captured for the order; 0 means its total
	Net       int64     `json:"net,omitzero"`        // Paid minus all refunds so far
	At        time.Time `json:"at,omitzero"`         // time of the event; for a reminder, the order's expiry
	Resend    string    `json:"resend,omitempty"`    // "<resend ID>/<original key>"
}

func (p params) spec(kind string, identity any) once.Spec {
	return once.Spec{
		Kind: kind, Identity: identity, SubjectType: orders.SubjectType, SubjectID: fmt.Sprint(p.OrderID), Params: p,
	}
}

// event holds the members of charge and refund messages that emails use.
type event struct {
	OrderID       int64     `json:"order_id"`
	OrderPublicID string    `json:"order_public_id"`
	ChargeID      string    `json:"id"`
	RefundID      string    `json:"refund_id"`
	Purpose       string    `json:"purpose"`
	Amount        int64     `json:"amount"`
	Paid          int64     `json:"paid"`
	Net           int64     `json:"net"`
	ChargedAt     time.Time `json:"charged_at"`
	RefundedAt    time.Time `json:"refunded_at"`
	ReversedAt    time.Time `json:"reversed_at"`
}

var errNoPublicID = errors.New("the order's public ID is missing")

func decodeEvent(payload []byte) (e event, err error) {
	if err := json.Unmarshal(payload, &e); err != nil || e.OrderPublicID == "" {
		return e, fmt.Errorf("decoding a payment message: %w", cmp.Or(err, errNoPublicID))
	}
	return e, nil
}

// PaymentSpec returns the receipt for an order.paid message.
func PaymentSpec(payload []byte) (once.Spec, error) { return orderSpec(Kind, typePaid, payload) }

// ShipmentSpec returns the email for an order.shipped message.
func ShipmentSpec(payload []byte) (once.Spec, error) {
	return orderSpec(ShipmentKind, typeShipped, payload)
}

func orderSpec(kind, emailType string, payload []byte) (once.Spec, error) {
	var c orders.StateChange
	if err := json.Unmarshal(payload, &c); err != nil || c.PublicID == "" {
		return once.Spec{}, fmt.Errorf("decoding an order message: %w", cmp.Or(err, errNoPublicID))
	}
	return params{OrderID: c.OrderID, Type: emailType, Amount: c.Amount}.spec(kind, identity{OrderID: c.PublicID}), nil
}

// ChargeSpec returns the receipt for a charge.succeeded message.
func ChargeSpec(payload []byte) (once.Spec, error) {
	e, err := decodeEvent(payload)
	p := params{
		OrderID: e.OrderID, Type: typeCharge, Reference: e.ChargeID,
		Amount: e.Amount, Purpose: e.Purpose, At: e.ChargedAt.UTC(),
	}
	return p.spec(ChargeKind, identity{OrderID: e.OrderPublicID, ChargeID: e.ChargeID}), err
}

// RefundSpec returns the receipt for a refund.succeeded message.
func RefundSpec(payload []byte) (once.Spec, error) {
	e, err := decodeEvent(payload)
	p := params{
		OrderID: e.OrderID, Type: typeRefund, Reference: e.RefundID,
		Amount: e.Amount, Paid: e.Paid, Net: e.Net, At: e.RefundedAt.UTC(),
	}
	return p.spec(RefundKind, identity{OrderID: e.OrderPublicID, RefundID: e.RefundID}), err
}

// FailureSpec returns the email for a refund.failed message. ok is false if the refund never succeeded, in which
// case the customer has no receipt to correct.
func FailureSpec(payload []byte) (spec once.Spec, ok bool, err error) {
	e, err := decodeEvent(payload)
	if err != nil || e.ReversedAt.IsZero() {
		return spec, false, err
	}
	p := params{
		OrderID: e.OrderID, Type: typeRefundFailed, Reference: e.RefundID, Amount: e.Amount, At: e.ReversedAt.UTC(),
	}
	return p.spec(FailureKind, identity{OrderID: e.OrderPublicID, RefundID: e.RefundID}), true, nil
}

// ReminderSpec returns an unpaid order's reminder for a date (YYYY-MM-DD in the shop's time zone).
// The date is part of the identity, so restarts and daylight saving changes cannot add a second reminder.
func ReminderSpec(orderID int64, orderPublicID, date string, expiresAt time.Time) once.Spec {
	p := params{OrderID: orderID, Type: typeReminder, Reference: date, At: expiresAt.UTC()}
	return p.spec(ReminderKind, identity{OrderID: orderPublicID, Date: date})
}

// ReceiptKey returns the key of a refund's receipt or, if refundID is empty, of the order's payment receipt.
func ReceiptKey(orderPublicID, refundID string) (once.Key, error) {
	kind := RefundKind
	if refundID == "" {
		kind = Kind
	}
	return once.Spec{Kind: kind, Identity: identity{OrderID: orderPublicID, RefundID: refundID}}.Key()
}

// References returns the additional charge or the refund that an email describes. Both are empty for the order's
// payment receipt. ok is false for reminders, shipment notices and operations of other packages.
func References(op once.Operation) (chargeID, refundID string, ok bool) {
	var p params
	if !slices.Contains(Kinds(), op.Kind) || json.Unmarshal(op.Params, &p) != nil ||
		p.Type == typeReminder || p.Type == typeShipped {
		return "", "", false
	}
	if p.Type == typeCharge {
		return p.Reference, "", true
	}
	return "", p.Reference, true
}

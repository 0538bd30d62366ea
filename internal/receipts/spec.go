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
	"shop/internal/platform/mail"
	"shop/internal/platform/opstore"
)

// Kind is the kind of operation that sends an email to a customer.
const Kind = "receipt-email"

var emailKind = once.NewKind[params, *Result](Kind, params.identity).
	WithSubject(func(p params) (string, string) { return orders.SubjectType, fmt.Sprint(p.OrderID) }).
	WithTimeout(mail.MaxSendDuration)

// Templates. They are part of an email's identity, and are stored in receipts.kind.
const (
	typePaid         = "paid"          // receipt for an order's payment
	typeAuthorized   = "authorized"    // confirmation of an order whose payment is captured later
	typeCanceled     = "canceled"      // notice that an order's authorization was voided or expired
	typeCharge       = "charge"        // receipt for an additional charge
	typeRefund       = "refund"        // receipt for a refund
	typeRefundFailed = "refund_failed" // notice that a refund failed or was canceled after it had succeeded
	typeReminder     = "reminder"      // daily reminder about an unpaid order
	typeShipped      = "shipped"       // notice that an order has shipped
	typeResend       = "resend"        // copy of a receipt, requested by an operator
)

var labels = map[string]string{
	typePaid: "Receipt email", typeCharge: "Charge receipt", typeRefund: "Refund receipt",
	typeRefundFailed: "Refund failure email", typeReminder: "Payment reminder", typeShipped: "Shipment email",
	typeResend: "Receipt resend", typeAuthorized: "Confirmation email", typeCanceled: "Cancellation email",
}

// params is an email's content, apart from the order's immutable fields. Amounts are in minor units.
type params struct {
	OrderID       int64     `json:"order_id"`
	OrderPublicID string    `json:"order_public_id"`
	Type          string    `json:"receipt"`             // a resend keeps the type of its original
	Reference     string    `json:"reference,omitempty"` // charge ID, refund ID or reminder date
	Amount        int64     `json:"amount,omitzero"`     // 0 means the order's total
	Purpose       string    `json:"purpose,omitempty"`   // of a charge
	Paid          int64     `json:"paid,omitzero"`       // captured for the order; 0 means its total
	Net           int64     `json:"net,omitzero"`        // Paid minus all refunds so far
	At            time.Time `json:"at,omitzero"`         // time of the event; for a reminder, the order's expiry
	ResendID      string    `json:"resend_id,omitempty"`
	Original      once.Key  `json:"original,omitempty"` // of a resend
	Letterhead              // a resend keeps that of its original
}

// source returns an email's template, and what distinguishes it from the order's other emails with that template.
func (p params) source() (template, reference string) {
	if p.ResendID != "" {
		return typeResend, p.ResendID + "/" + string(p.Original)
	}
	return p.Type, p.Reference
}

// identity uses public IDs, because a restore can give an order's number to another customer.
func (p params) identity() once.ID {
	template, reference := p.source()
	return once.ID{"orderId": p.OrderPublicID, "template": template, "reference": reference}
}

// paramsOf returns the zero value unless op is an email with valid parameters.
func paramsOf(op once.Operation) params {
	if op.Kind != Kind {
		return params{}
	}
	p, _ := emailKind.Params(op)
	return p
}

// Label says which email op sends, such as "Refund receipt". It returns "" for any other operation.
func Label(op once.Operation) string {
	template, _ := paramsOf(op).source()
	return labels[template]
}

// IsReceipt reports whether op sends an original receipt, confirmation or cancellation, which an operator can resend.
func IsReceipt(op once.Operation) bool {
	template, _ := paramsOf(op).source()
	return slices.Contains([]string{typePaid, typeAuthorized, typeCanceled, typeCharge, typeRefund}, template)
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

	Letterhead Letterhead `json:"letterhead"`
}

var errNoPublicID = errors.New("the message lacks the order's public ID")

func decodeEvent(payload []byte) (e event, err error) {
	if err := json.Unmarshal(payload, &e); err != nil {
		return e, fmt.Errorf("decoding a payment message: %w", err)
	}
	if e.OrderPublicID == "" {
		return e, errNoPublicID
	}
	return e, nil
}

// PaymentRequestFor returns the receipt for an order.paid message.
func PaymentRequestFor(payload []byte) (once.Request, error) { return orderRequest(typePaid, payload) }

// ConfirmationRequestFor returns the email for an order.authorized message.
func ConfirmationRequestFor(payload []byte) (once.Request, error) {
	return orderRequest(typeAuthorized, payload)
}

// CancellationRequestFor returns the email for an order.canceled message.
func CancellationRequestFor(payload []byte) (once.Request, error) {
	return orderRequest(typeCanceled, payload)
}

// ShipmentRequestFor returns the email for an order.shipped message.
func ShipmentRequestFor(payload []byte) (once.Request, error) {
	return orderRequest(typeShipped, payload)
}

func orderRequest(template string, payload []byte) (once.Request, error) {
	var c struct {
		orders.StateChange
		Letterhead Letterhead `json:"letterhead"`
	}
	if err := json.Unmarshal(payload, &c); err != nil {
		return once.Request{}, fmt.Errorf("decoding an order message: %w", err)
	}
	if c.PublicID == "" {
		return once.Request{}, errNoPublicID
	}
	p := params{
		OrderID: c.OrderID, OrderPublicID: c.PublicID, Type: template, Amount: c.Amount, Letterhead: c.Letterhead,
	}
	return emailKind.Request(p, nil), nil
}

// ChargeRequestFor returns the receipt for a charge.succeeded message.
func ChargeRequestFor(payload []byte) (once.Request, error) {
	e, err := decodeEvent(payload)
	return emailKind.Request(params{
		OrderID: e.OrderID, OrderPublicID: e.OrderPublicID, Type: typeCharge, Reference: e.ChargeID,
		Amount: e.Amount, Purpose: e.Purpose, At: e.ChargedAt.UTC(), Letterhead: e.Letterhead,
	}, nil), err
}

// RefundRequestFor returns the receipt for a refund.succeeded message.
func RefundRequestFor(payload []byte) (once.Request, error) {
	e, err := decodeEvent(payload)
	return emailKind.Request(params{
		OrderID: e.OrderID, OrderPublicID: e.OrderPublicID, Type: typeRefund, Reference: e.RefundID,
		Amount: e.Amount, Paid: e.Paid, Net: e.Net, At: e.RefundedAt.UTC(), Letterhead: e.Letterhead,
	}, nil), err
}

// ErrNoEmail means that a message is valid but calls for no email.
var ErrNoEmail = errors.New("the message calls for no email")

// FailureRequestFor returns the email for a refund.failed message. It returns ErrNoEmail if the refund never
// succeeded, in which case the customer has no receipt to correct.
func FailureRequestFor(payload []byte) (once.Request, error) {
	e, err := decodeEvent(payload)
	if err != nil {
		return once.Request{}, err
	}
	if e.ReversedAt.IsZero() {
		return once.Request{}, ErrNoEmail
	}
	return emailKind.Request(params{
		OrderID: e.OrderID, OrderPublicID: e.OrderPublicID, Type: typeRefundFailed, Reference: e.RefundID,
		Amount: e.Amount, At: e.ReversedAt.UTC(), Letterhead: e.Letterhead,
	}, nil), nil
}

// ReminderRequest returns an unpaid order's reminder for a date (YYYY-MM-DD in the shop's time zone).
// The date is part of the identity, so restarts and daylight saving changes cannot add a second reminder.
func ReminderRequest(orderID int64, orderPublicID, date string, expiresAt time.Time, h Letterhead) once.Request {
	h.Zone = cmp.Or(h.Zone, "UTC") // see Service.zone
	return emailKind.Request(params{
		OrderID: orderID, OrderPublicID: orderPublicID, Type: typeReminder, Reference: date, At: expiresAt.UTC(),
		Letterhead: h,
	}, &once.Options{Source: opstore.SourceSchedule})
}

// ReceiptKey returns the key of a refund's receipt or, if refundID is empty, of the order's payment receipt. An order
// that is authorized or canceled has its confirmation or cancellation instead.
func ReceiptKey(o orders.Order, refundID string) (once.Key, error) {
	p := params{OrderPublicID: o.PublicID, Type: typePaid, Reference: refundID}
	switch {
	case refundID != "":
		p.Type = typeRefund
	case o.State == orders.Authorized:
		p.Type = typeAuthorized
	case o.State == orders.Canceled:
		p.Type = typeCanceled
	}
	return emailKind.Key(p)
}

// References returns the additional charge or the refund that an email describes. Both are empty for the order's
// payment receipt. ok is false for other emails about the order, and for operations of other packages.
func References(op once.Operation) (chargeID, refundID string, ok bool) {
	switch p := paramsOf(op); p.Type {
	case typeCharge:
		return p.Reference, "", true
	case typePaid, typeRefund, typeRefundFailed:
		return "", p.Reference, true
	}
	return "", "", false
}

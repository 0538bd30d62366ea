package payments

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"time"

	"once"
	"once/oncestripe"
	"shop/internal/orders"
	"shop/internal/payments/stripe"
)

// Method is how a customer pays. Set either PaymentMethod or ConfirmationToken.
type Method struct {
	PaymentMethod     string        `json:"payment_method,omitempty"`     // pm_…
	ConfirmationToken string        `json:"confirmation_token,omitempty"` // ctoken_…; single use, valid for 12 hours
	ShopURL           string        `json:"shop_url,omitempty"`           // origin to return to after 3D Secure
	Capture           CaptureMethod `json:"capture_method,omitempty"`     // default CaptureAutomatic
}

// CaptureMethod is when an order's initial charge is captured.
type CaptureMethod string

// Capture methods.
const (
	CaptureAutomatic CaptureMethod = "automatic"
	CaptureManual    CaptureMethod = "manual" // authorize only; the authorization expires after about seven days
)

// ParseCaptureMethod parses a capture method and reports whether it is valid. Empty means CaptureAutomatic.
func ParseCaptureMethod(text string) (CaptureMethod, bool) {
	m := cmp.Or(CaptureMethod(text), CaptureAutomatic)
	return m, m == CaptureAutomatic || m == CaptureManual
}

var paymentMethodPattern = regexp.MustCompile(`^(pm|ctoken)_[A-Za-z0-9_]{1,120}$`)

// IsPaymentMethodID reports whether id has the form of a PaymentMethod or ConfirmationToken ID.
func IsPaymentMethodID(id string) bool { return paymentMethodPattern.MatchString(id) }

// ChargeParams are the frozen parameters of a charge.
type ChargeParams struct {
	OrderID       int64   `json:"order_id"`
	OrderPublicID string  `json:"order_public_id"`
	Attempt       int     `json:"attempt,omitzero"`     // initial charge only, from 1
	AdditionalID  string  `json:"payment_id,omitempty"` // additional charge only: its public ID
	Purpose       Purpose `json:"purpose,omitempty"`    // additional charge only
	Sequence      int     `json:"sequence,omitzero"`    // additional charge only, from 1 within the purpose

	// Set for every attempt at an initial charge but the first.
	Generation int       `json:"generation,omitzero"` // the first that an earlier attempt has not ruled out
	PlacedAt   time.Time `json:"placed_at,omitzero"`  // when the payment began

	// Sent on create. These must not depend on the order number, the attempt, the sequence or the payment method, all
	// of which can differ when a request is retried after a restore.
	Amount      int64             `json:"amount"` // minor units
	Currency    string            `json:"currency"`
	Description string            `json:"description"`
	Metadata    map[string]string `json:"metadata"` // IDs only
	MethodTypes []string          `json:"payment_method_types"`
	Capture     CaptureMethod     `json:"capture_method,omitempty"` // empty unless manual

	// Sent on confirm. A charge without a card can only adopt an existing payment.
	Method    Method `json:"method"`
	ReturnURL string `json:"return_url,omitempty"`
}

// ChargeResult is the stored result of a charge.
type ChargeResult struct {
	PaymentIntent  string `json:"payment_intent"`
	Charge         string `json:"charge,omitempty"`
	Amount         int64  `json:"amount"` // minor units
	Currency       string `json:"currency"`
	Status         string `json:"status,omitempty"`       // PaymentAuthorized after an authorization, otherwise empty
	DeclineCode    string `json:"decline_code,omitempty"` // why the attempt failed
	Adopted        bool   `json:"adopted,omitzero"`       // see oncestripe.ChargeDetails
	NextGeneration int    `json:"next_generation"`        // likewise
}

// charges are identified by their order and either an attempt at its initial payment or an additional charge's ID.
var charges = once.NewKind[ChargeParams, ChargeResult](ChargeKind, func(p ChargeParams) once.ID {
	if p.AdditionalID != "" {
		return once.ID{"orderId": p.OrderPublicID, "paymentId": p.AdditionalID}
	}
	return once.ID{"orderId": p.OrderPublicID, "attempt": p.Attempt}
}).WithSubject(func(p ChargeParams) (string, string) { return orderSubject(p.OrderID) })

// InitialChargeKey returns the operation key of an attempt at an order's initial charge.
func InitialChargeKey(orderPublicID string, attempt int) once.Key {
	key, _ := charges.Key(ChargeParams{OrderPublicID: orderPublicID, Attempt: attempt}) // a public ID always encodes
	return key
}

// InitialChargeID returns the public ID of the attempt at an initial charge that has an operation key.
func InitialChargeID(key once.Key) string { return "pay_" + string(key)[:26] }

func firstAttempt(payload []byte) (ChargeParams, error) {
	var order orders.Placement
	if err := json.Unmarshal(payload, &order); err != nil {
		return ChargeParams{}, fmt.Errorf("decoding %s: %w", orders.TopicPlaced, err)
	}
	p := ChargeParams{
		OrderID: order.OrderID, OrderPublicID: order.PublicID, Attempt: 1,
		Amount: order.Amount, Currency: order.Currency,
	}
	if err := json.Unmarshal(order.Payment, &p.Method); err != nil {
		return p, fmt.Errorf("decoding the payment method of order %d: %w", p.OrderID, err)
	}
	return p.freeze(), nil
}

// freeze fills in the derived request fields. They are stored so that a later release retries with the same values.
func (p ChargeParams) freeze() ChargeParams {
	p.Description = "Order " + p.OrderPublicID
	p.MethodTypes = []string{"card"}
	p.Metadata = map[string]string{stripe.MetadataOrder: p.OrderPublicID}
	if p.isAdditional() {
		p.Metadata[stripe.MetadataPurpose] = string(p.Purpose)
	}
	if p.Method.Capture == CaptureManual {
		p.Capture = CaptureManual
	}
	if p.Method.ShopURL != "" {
		p.ReturnURL = p.Method.ShopURL + "/orders/" + p.OrderPublicID + "/return"
	}
	return p
}

func (p ChargeParams) isAdditional() bool { return p.Purpose != "" }

// Payment returns what is sent to Stripe. All attempts at a payment share its ID, which for an initial payment is the
// order's.
func (p ChargeParams) Payment() oncestripe.Payment {
	return oncestripe.Payment{
		ID:     cmp.Or(p.AdditionalID, p.OrderPublicID),
		Amount: p.Amount, Currency: p.Currency, Description: p.Description, Metadata: p.Metadata,
		MethodTypes: p.MethodTypes, ManualCapture: p.Capture == CaptureManual,
		PaymentMethod: p.Method.PaymentMethod, ConfirmationToken: p.Method.ConfirmationToken, ReturnURL: p.ReturnURL,
	}
}

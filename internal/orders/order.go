package orders

import (
	"crypto/rand"
	"encoding/json"
	"strings"
	"time"

	"shop/internal/outbox"
	"shop/internal/platform/money"
)

// State says where an order stands.
type State string

// The states of an order.
const (
	Placed        State = "placed"         // waits for its payment
	Authorized    State = "authorized"     // the money is held and not taken
	Paid          State = "paid"           // money was taken: all of it, or the part that Taken says
	PaymentFailed State = "payment_failed" // the last attempt was refused definitely
	Expired       State = "expired"        // was not paid in time
	Canceled      State = "canceled"       // the hold was given up or ran out; nothing was taken
	NeedsReview   State = "needs_review"   // what was paid and what was owed differ
)

// The facts about orders that others hear through the outbox.
const (
	TopicPlaced        outbox.Topic = "order.placed"
	TopicPaid          outbox.Topic = "order.paid"
	TopicPaymentFailed outbox.Topic = "order.payment_failed"
	TopicAuthorized    outbox.Topic = "order.authorized"
	TopicCanceled      outbox.Topic = "order.canceled"
	TopicNeedsReview   outbox.Topic = "order.needs_review"
)

// SubjectType is the subject under which operations and messages of an order are filed.
const SubjectType = "order"

// House is the merchant that the store itself is: what is bought in the
// storefront is its own.
const House = "store"

// Order is a purchase with its lines and total frozen at placing.
type Order struct {
	ID          int64
	PublicID    string // unguessable; names the order in URLs
	Merchant    string // whose order it is; nobody else may see it through the API
	Email, Name string
	Total       money.Money
	Taken       money.Money // of the total so far; a tip is not part of it
	State       State
	Reason      string // why the state is what it is, in words for the shopper; may be empty
	PlacedAt    time.Time
	PaidAt      *time.Time
	Lines       []Line
}

// Line is one product of an order at the price of that day.
type Line struct {
	SKU, Name string
	UnitPrice money.Money
	Quantity  int
	Total     money.Money
}

// Placement is the payload of order.placed: what was agreed, which never
// changes again, and what the payment side needs, which orders does not read.
type Placement struct {
	OrderID  int64           `json:"order_id"`
	PublicID string          `json:"public_id"`
	Amount   int64           `json:"amount"`
	Currency string          `json:"currency"`
	Payment  json.RawMessage `json:"payment"`
}

// Settlement is the payload of what becomes of an order after it was placed.
type Settlement struct {
	OrderID int64 `json:"order_id"`
	// Amount is what was taken, in minor units, when that is not the total.
	Amount int64 `json:"amount,omitempty"`
}

// newToken returns 130 random bits in lower-case letters and digits.
func newToken() string { return strings.ToLower(rand.Text()) }

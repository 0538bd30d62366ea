package client

import (
	"encoding/json"
	"time"
)

// Product is a catalog item.
type Product struct {
	SKU      string `json:"sku"`
	Name     string `json:"name"`
	Price    int64  `json:"price"`
	Currency string `json:"currency"`
	Stock    *int   `json:"stock"` // units available; nil if not tracked
}

// Line is a line item in an OrderRequest.
type Line struct {
	SKU      string `json:"sku"`
	Quantity int    `json:"quantity"`
}

// OrderRequest holds the parameters of PlaceOrder.
type OrderRequest struct {
	Email         string `json:"email"`
	Name          string `json:"name"`
	Lines         []Line `json:"lines"`
	PaymentMethod string `json:"payment_method"`           // such as pm_card_visa
	CaptureMethod string `json:"capture_method,omitempty"` // automatic (default) or manual

	ShippingAddress *Address `json:"shipping_address,omitempty"`
}

// Address is a shipping address. Line1 and Country are required, and the country determines what else is.
type Address struct {
	Line1      string `json:"line1"`
	Line2      string `json:"line2,omitempty"`
	City       string `json:"city"`
	State      string `json:"state,omitempty"`
	PostalCode string `json:"postal_code,omitempty"`
	Country    string `json:"country"` // ISO 3166-1 alpha-2
}

// Tracking identifies a parcel. Both fields are optional.
type Tracking struct {
	Carrier string `json:"carrier,omitempty"`
	Number  string `json:"tracking_number,omitempty"`
}

// Shipment is an order's fulfillment.
type Shipment struct {
	Tracking
	Order     string     `json:"order"`
	State     string     `json:"state"` // requested, shipped or failed
	ShippedAt *time.Time `json:"shipped_at"`
	Operation string     `json:"operation"`
	Self      string     `json:"self"`
}

// Order is a customer's order.
type Order struct {
	ID             string      `json:"id"`
	Number         int64       `json:"number"`
	State          string      `json:"state"`
	Reason         string      `json:"state_reason"`
	Total          int64       `json:"total"`
	AmountCaptured int64       `json:"amount_captured"`
	Currency       string      `json:"currency"`
	Action         *Action     `json:"action"`
	Email          string      `json:"email"` // empty, like Name, if the customer was erased
	Name           string      `json:"name"`
	Lines          []OrderLine `json:"lines"`
	PlacedAt       time.Time   `json:"placed_at"`
	PaidAt         *time.Time  `json:"paid_at"`
	URL            string      `json:"url"`
	Self           string      `json:"self"`

	ShippingAddress *Address  `json:"shipping_address"`
	Shipment        *Shipment `json:"shipment"` // nil until requested
	Disputes        []Dispute `json:"disputes"` // of any of its charges, newest first
}

// Dispute is a chargeback or inquiry. Its order cannot ship unless State is won or warning_closed.
type Dispute struct {
	ID            string     `json:"id"`
	Charge        string     `json:"charge"`
	State         string     `json:"state"` // Stripe's status, such as needs_response, won or lost
	Reason        string     `json:"reason"`
	Amount        int64      `json:"amount"`
	Currency      string     `json:"currency"`
	EvidenceDueAt *time.Time `json:"evidence_due_at"`
	OpenedAt      time.Time  `json:"opened_at"`
	ClosedAt      *time.Time `json:"closed_at"`
}

// OrderLine is a line item with its price at the time of purchase.
type OrderLine struct {
	SKU       string `json:"sku"`
	Name      string `json:"name"`
	UnitPrice int64  `json:"unit_price"`
	Quantity  int    `json:"quantity"`
}

// Action is a step the customer must complete, such as 3D Secure. Action fields are nil if none is required.
type Action struct {
	Type string `json:"type"` // redirect: open URL in the customer's browser
	URL  string `json:"url"`
}

// ChargeRequest holds the parameters of Client.Charge. Set either Amount or All.
type ChargeRequest struct {
	Purpose       string `json:"purpose"` // balance, partial or tip
	Amount        int64  `json:"amount,omitempty"`
	All           bool   `json:"-"` // charge the remaining balance
	PaymentMethod string `json:"payment_method"`
}

// Charge is an order's initial charge or an additional charge.
type Charge struct {
	ID             string  `json:"id"`
	Order          string  `json:"order"`
	Purpose        string  `json:"purpose"`
	Attempt        int     `json:"attempt"` // from 1 for the initial charge, otherwise 0
	State          string  `json:"state"`
	Amount         int64   `json:"amount"`
	AmountCaptured int64   `json:"amount_captured"`
	AmountRefunded int64   `json:"amount_refunded"` // includes pending refunds and repayments outside Stripe
	Currency       string  `json:"currency"`
	FailureMessage string  `json:"failure_message"`
	Action         *Action `json:"action"`
	Operation      string  `json:"operation"`
	Self           string  `json:"self"`

	Disputes []Dispute `json:"disputes"` // newest first
}

// AdjustmentRequest holds the parameters of Capture and Refund. Set either Amount or All. Setting neither is an
// error, so an amount miscalculated as 0 cannot capture or refund the full charge.
type AdjustmentRequest struct {
	Amount int64  `json:"amount,omitempty"`
	All    bool   `json:"-"`
	Reason string `json:"reason,omitempty"`
}

// Adjustment is a capture, void or refund.
type Adjustment struct {
	ID             string `json:"id"`
	Order          string `json:"order"`
	Charge         string `json:"charge"`
	State          string `json:"state"`
	Amount         int64  `json:"amount"`
	Currency       string `json:"currency"`
	Reason         string `json:"reason"`
	FailureMessage string `json:"failure_message"`
	Operation      string `json:"operation"`
	Self           string `json:"self"`
}

// Event is a change to an order. Webhooks have the same payload.
type Event struct {
	ID        string    `json:"id"`
	Type      string    `json:"type"`
	Timestamp time.Time `json:"timestamp"`
	Data      struct {
		Order    string `json:"order"`
		Number   int64  `json:"number"`
		Refund   string `json:"refund"`
		Charge   string `json:"charge"`
		Capture  string `json:"capture"`
		Purpose  string `json:"purpose"`
		Amount   int64  `json:"amount"`
		Currency string `json:"currency"`

		Dispute      string `json:"dispute"`
		DisputeState string `json:"dispute_state"`
	} `json:"data"`
}

// Operation is a unit of idempotent work.
type Operation struct {
	Key            string          `json:"key"`
	Kind           string          `json:"kind"`  // such as charge, refund or http-request
	State          string          `json:"state"` // pending, running, waiting, stuck or done
	Outcome        string          `json:"outcome"`
	OutcomeUnknown bool            `json:"outcome_unknown"` // the last attempt may have taken effect
	Order          string          `json:"order"`
	WaitReason     string          `json:"wait_reason"`
	NextAt         *time.Time      `json:"next_at"` // next automatic attempt
	Error          string          `json:"error"`
	Claims         int64           `json:"claims"`
	Replays        int64           `json:"replays"`
	CreatedAt      time.Time       `json:"created_at"`
	FinishedAt     *time.Time      `json:"finished_at"`
	Timeline       []TimelineEntry `json:"timeline"` // oldest first
	Self           string          `json:"self"`
}

// TimelineEntry is an event in an operation's history.
type TimelineEntry struct {
	At     time.Time       `json:"at"`
	Type   string          `json:"type"`
	Fence  int64           `json:"fence"` // the lease's fencing token
	Source string          `json:"source"`
	Detail json.RawMessage `json:"detail"`
}

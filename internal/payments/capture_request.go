package payments

import (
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

// The kinds of the operations that end a hold.
const (
	CaptureKind = "capture" // takes the money, or a part of it; the rest is released
	VoidKind    = "void"    // gives the hold up
)

// Topics of holds.
const (
	TopicCaptureRequested outbox.Topic = "capture.requested"
	TopicVoidRequested    outbox.Topic = "void.requested"
	TopicCaptured         outbox.Topic = "capture.succeeded"
	TopicCaptureFailed    outbox.Topic = "capture.failed"
	TopicVoided           outbox.Topic = "void.succeeded"
	TopicVoidFailed       outbox.Topic = "void.failed"
	// TopicHoldSeen says that something about a hold may have changed at the provider.
	TopicHoldSeen outbox.Topic = "hold.seen"
)

// CaptureRequest asks for the held money of an order to be taken.
type CaptureRequest struct {
	// ID names the request. It is minted once, when somebody asks: a double
	// click or a repeat sends the same one and meets the same capture.
	ID      string
	OrderID int64
	Payment string // pay_…; may be empty when the order has one hold
	Amount  int64  // minor units; 0 is all that is held, less releases the rest
	Reason  string
	Actor   string
	Plan    Planner // nil leaves it to the relay
}

// VoidRequest asks for the hold on an order's money to be given up.
type VoidRequest struct {
	ID      string // as in CaptureRequest
	OrderID int64
	Payment string // pay_…; may be empty when the order has one hold
	Reason  string
	Actor   string
	Plan    Planner // as in CaptureRequest
}

// NewCaptureID mints the id of a request to take held money.
func NewCaptureID() string { return "cap_" + strings.ToLower(rand.Text()) }

// NewVoidID mints the id of a request to give a hold up.
func NewVoidID() string { return "void_" + strings.ToLower(rand.Text()) }

// Capture is the end of a hold: the money is taken, or the hold is given up.
type Capture struct {
	ID          string
	OrderID     int64
	Payment     string          // pay_…
	OpKey       *operations.Key // nil when it was done at the provider itself
	Void        bool            // given up: Amount is 0
	Amount      money.Money
	State       string // requested, succeeded or failed
	Reason      string
	RequestedBy string
	Problem     string // why it failed, redacted
	CreatedAt   time.Time
	SettledAt   *time.Time
}

// captureIdentity and voidIdentity are what the end of a hold is.
type captureIdentity struct {
	OrderID   int64  `json:"orderId"`
	CaptureID string `json:"captureId"`
}

type voidIdentity struct {
	OrderID int64  `json:"orderId"`
	VoidID  string `json:"voidId"`
}

// CaptureParams are the frozen parameters of the end of a hold.
type CaptureParams struct {
	ID            string            `json:"id"`
	OrderID       int64             `json:"order_id"`
	PaymentIntent string            `json:"payment_intent"`
	Amount        int64             `json:"amount"` // minor units; 0 for a void
	Currency      string            `json:"currency"`
	Metadata      map[string]string `json:"metadata,omitempty"`
}

// CaptureIntent turns the payload of capture.requested into the capture that it asks for.
func CaptureIntent(payload []byte) (operations.Intent, error) {
	return holdIntent(payload, CaptureKind)
}

// VoidIntent turns the payload of void.requested into the void that it asks for.
func VoidIntent(payload []byte) (operations.Intent, error) { return holdIntent(payload, VoidKind) }

func holdIntent(payload []byte, kind string) (operations.Intent, error) {
	var p CaptureParams
	if err := json.Unmarshal(payload, &p); err != nil {
		return operations.Intent{}, fmt.Errorf("reading a message that asks for a %s: %w", kind, err)
	}
	return p.intent(kind)
}

func (p CaptureParams) intent(kind string) (operations.Intent, error) {
	return operations.NewIntent(operations.Spec{Kind: kind, Identity: holdIdentity(kind, p.OrderID, p.ID),
		SubjectType: orders.SubjectType, SubjectID: fmt.Sprint(p.OrderID), Params: p})
}

func holdIdentity(kind string, orderID int64, id string) any {
	if kind == VoidKind {
		return voidIdentity{OrderID: orderID, VoidID: id}
	}
	return captureIdentity{OrderID: orderID, CaptureID: id}
}

// EnterCapture enters a capture and the message that leads to it, inside the
// caller's transaction. A hold ends once: while one request to end it is on its
// way or has succeeded, another is a Conflict. The same id with the same amount
// is the same capture (repeat is true); with another amount it is a Conflict.
func EnterCapture(ctx context.Context, tx pgx.Tx, r CaptureRequest) (capture Capture, repeat bool, err error) {
	if r.Amount < 0 {
		return Capture{}, false, apperr.InvalidFields(apperr.Field{Name: "amount", Problem: "The amount must be positive."})
	}
	return endHold(ctx, tx, CaptureKind, r)
}

// EnterVoid enters the giving up of a hold, under the same rules as EnterCapture.
func EnterVoid(ctx context.Context, tx pgx.Tx, r VoidRequest) (void Capture, repeat bool, err error) {
	return endHold(ctx, tx, VoidKind, CaptureRequest{ID: r.ID, OrderID: r.OrderID, Payment: r.Payment, Reason: r.Reason, Actor: r.Actor, Plan: r.Plan})
}

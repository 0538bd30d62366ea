package receipts

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
)

// TopicResend asks for a letter that has been planned by an operator to be sent.
const TopicResend outbox.Topic = "receipt.resend_requested"

// ResendRequest asks for a receipt to be sent once more.
type ResendRequest struct {
	// ID names the request. It is minted once, when the operator opens the form:
	// a double click sends the same one and is one letter.
	ID      string
	Receipt operations.Key // the operation of the receipt that is sent again
	Actor   string
	Reason  string
}

// NewResendID mints the id of a request.
func NewResendID() string { return "rsd_" + strings.ToLower(rand.Text()) }

var resendID = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// resendIdentity is what a letter that is sent again is.
type resendIdentity struct {
	Receipt  operations.Key `json:"receipt"`
	ResendID string         `json:"resendId"`
}

// resendParams say of which letter it is another one.
type resendParams struct {
	ID string         `json:"id"`
	Of operations.Key `json:"of"`
}

// Resend is the payload of receipt.resend_requested.
type Resend struct {
	OpKey operations.Key `json:"op_key"`
}

// EnterResend plans inside the caller's transaction that a receipt is sent once
// more, and writes who asked and why on both timelines. It is an operation of
// its own, so it has a Message-ID of its own: mail programs show a second
// letter, which is what is wanted. The same id again is the same letter (repeat
// is true). An Invalid error says what the request lacks, a NotFound error that
// there is no such receipt, and a Conflict that it is still on its way by itself.
func EnterResend(ctx context.Context, tx pgx.Tx, ops *operations.Store, r ResendRequest) (key operations.Key, repeat bool, err error) {
	if !resendID.MatchString(r.ID) || strings.TrimSpace(r.Reason) == "" || r.Actor == "" {
		return "", false, apperr.New(apperr.Invalid, "Sending a receipt again needs an id of letters and digits, a reason and somebody who asks for it.")
	}
	// Two clicks at once come one after the other from here on.
	original, err := ops.Lock(ctx, tx, r.Receipt)
	if errors.Is(err, operations.ErrNotFound) || (err == nil && !IsReceipt(original.Kind)) {
		return "", false, apperr.New(apperr.NotFound, "There is no such receipt.")
	}
	if err != nil {
		return "", false, err
	}
	var p params
	if err := json.Unmarshal(original.Params, &p); err != nil {
		return "", false, apperr.New(apperr.Conflict, "The stored parameters of the receipt cannot be read, so the letter cannot be written again.").Because(err)
	}
	p.Resend = &resendParams{ID: r.ID, Of: original.Key}
	in, err := newIntent(ResendKind, resendIdentity{Receipt: original.Key, ResendID: r.ID}, p)
	if err != nil {
		return "", false, err
	}
	known, err := ops.Known(ctx, tx, []operations.Key{in.Key})
	if err != nil || known[in.Key] {
		return in.Key, known[in.Key], err
	}
	if original.State != operations.Done && original.State != operations.Stuck {
		return "", false, apperr.New(apperr.Conflict, "The receipt is still on its way by itself, so it is not sent again.")
	}
	if err := ops.Plan(ctx, tx, operations.SourceOperator, in); err != nil {
		return "", false, err
	}
	action := operations.Action{Name: "resend", Actor: r.Actor, Reason: strings.TrimSpace(r.Reason), Effect: in.Key}
	if err := ops.RecordAction(ctx, tx, original, action); err != nil {
		return "", false, err
	}
	action.Effect = ""
	if err := ops.RecordAction(ctx, tx, operations.Operation{Key: in.Key}, action); err != nil {
		return "", false, err
	}
	return in.Key, false, outbox.Append(ctx, tx, TopicResend, orders.SubjectType, fmt.Sprint(p.OrderID), Resend{OpKey: in.Key})
}

// ReceiptOf is the key of the receipt of an order's payment or, when refundID is
// not empty, of one of its refunds.
func ReceiptOf(orderID int64, refundID string) (operations.Key, error) {
	if refundID == "" {
		key, _, err := operations.Derive(Kind, identity{OrderID: orderID})
		return key, err
	}
	key, _, err := operations.Derive(RefundKind, refundIdentity{OrderID: orderID, RefundID: refundID})
	return key, err
}

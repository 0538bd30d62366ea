package receipts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
)

// TopicResend is the topic of a request to resend a receipt.
const TopicResend outbox.Topic = "receipt.resend_requested"

// ResendRequest is the input of [RequestResend]. All fields are required.
type ResendRequest struct {
	ID      string   // derived from the request, so that a duplicate has the same ID
	Receipt once.Key // the original receipt
	Actor   string
	Reason  string
}

var resendIDPattern = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// resendMessage is the payload of TopicResend.
type resendMessage struct {
	ID      string   `json:"id"`
	Receipt once.Key `json:"receipt"`
	Params  params   `json:"params"` // of the original
}

func (m resendMessage) spec() once.Spec {
	m.Params.Resend = m.ID + "/" + string(m.Receipt)
	return m.Params.spec(ResendKind, map[string]any{"receipt": m.Receipt, "resendId": m.ID})
}

// ResendSpec returns the email for a TopicResend message.
func ResendSpec(payload []byte) (once.Spec, error) {
	var m resendMessage
	if err := json.Unmarshal(payload, &m); err != nil {
		return once.Spec{}, fmt.Errorf("decoding %s: %w", TopicResend, err)
	}
	return m.spec(), nil
}

// RequestResend plans a copy of a receipt in tx and records the request on both timelines. The copy is a new
// operation with its own Message-ID, so mail clients do not hide it as a duplicate.
//
// It returns apperr.Invalid for an incomplete request, apperr.NotFound for an unknown receipt, and apperr.Conflict
// if the original is still being sent or the customer was erased. The caller must roll tx back on error.
func RequestResend(
	ctx context.Context, tx pgx.Tx, ops *once.Client, r ResendRequest,
) (key once.Key, duplicate bool, err error) {
	action := onceadmin.Action{Name: "resend", Actor: r.Actor, Reason: strings.TrimSpace(r.Reason)}
	if !resendIDPattern.MatchString(r.ID) || action.Reason == "" || action.Actor == "" {
		return "", false, apperr.New(apperr.Invalid, "A resend requires an alphanumeric ID, a reason and an actor.")
	}

	commands := onceadmin.NewCommands(tx)
	original, err := commands.Lock(ctx, r.Receipt)
	if errors.Is(err, once.ErrNotFound) || err == nil && !IsReceipt(original.Kind) {
		err = apperr.New(apperr.NotFound, "Receipt not found.")
	}
	if err != nil {
		return "", false, err
	}
	message := resendMessage{ID: r.ID, Receipt: r.Receipt}
	if err := json.Unmarshal(original.Params, &message.Params); err != nil {
		return "", false, apperr.New(apperr.Conflict, "The receipt's stored parameters are invalid.").WithCause(err)
	}

	planned, err := ops.Plan(ctx, tx, onceadmin.SourceOperator, message.spec())
	if err != nil {
		return "", false, err
	}
	key = planned[0].Key
	if !planned[0].Created {
		return key, true, nil
	}
	if original.State != once.Done && original.State != once.Stuck {
		return "", false, apperr.New(apperr.Conflict, "The original receipt is still being sent.")
	}

	order, err := orders.Get(ctx, tx, message.Params.OrderID)
	if err != nil {
		return "", false, err
	}
	if order.Erased() {
		return "", false, apperr.New(apperr.Conflict, "The customer was erased, so there is no address to send to.")
	}

	if err := commands.RecordAction(ctx, key, action); err != nil {
		return "", false, err
	}
	action.Effect = key
	if err := commands.RecordAction(ctx, original.Key, action); err != nil {
		return "", false, err
	}
	return key, false, outbox.Append(ctx, tx, TopicResend, original.SubjectType, original.SubjectID, message)
}

package payments

import (
	"cmp"
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
)

// endHold enters a request to end a hold, under the lock on the payment.
func endHold(ctx context.Context, tx pgx.Tx, kind string, r CaptureRequest) (Capture, bool, error) {
	prefix := "cap"
	if kind == VoidKind {
		prefix = "void"
	}
	if err := cmp.Or(checkAsked(r.ID, prefix, r.Actor), checkReason(r.Reason)); err != nil {
		return Capture{}, false, err
	}
	// A repeat names what is there, whatever has become of the hold since.
	if known, found, err := findCapture(ctx, tx, r.ID); err != nil || found {
		return known, found, sameCapture(err, known, kind, r)
	}
	pay, err := lockHold(ctx, tx, r.OrderID, r.Payment)
	if err != nil {
		return Capture{}, false, err
	}
	// Whoever waited for the lock may have waited for the very same request.
	if known, found, err := findCapture(ctx, tx, r.ID); err != nil || found {
		return known, found, sameCapture(err, known, kind, r)
	}
	if err := mayEnd(ctx, tx, pay); err != nil {
		return Capture{}, false, err
	}
	switch {
	case kind == VoidKind:
		r.Amount = 0
	case r.Amount == 0:
		r.Amount = pay.authorized
	case r.Amount > pay.authorized:
		return Capture{}, false, apperr.InvalidFields(apperr.Field{Name: "amount", Problem: fmt.Sprintf("Of this order, %s is held; no more than that can be taken.",
			money.Money{Amount: pay.authorized, Currency: pay.currency})})
	}
	if err := wholeSteps(r.Amount, pay.currency); err != nil {
		return Capture{}, false, err
	}
	key, _, err := operations.Derive(kind, holdIdentity(kind, r.OrderID, r.ID))
	if err != nil {
		return Capture{}, false, err
	}
	p := CaptureParams{ID: r.ID, OrderID: r.OrderID, PaymentIntent: pay.intent, Amount: r.Amount, Currency: pay.currency}
	topic := TopicVoidRequested
	if kind == CaptureKind {
		topic, p.Metadata = TopicCaptureRequested, map[string]string{captureMetadata: string(key)}
	}
	capture, err := insertCapture(ctx, tx, r, kind, pay, key)
	if err != nil {
		return Capture{}, false, err
	}
	if err := r.Plan.plan(ctx, tx, func() (operations.Intent, error) { return p.intent(kind) }); err != nil {
		return Capture{}, false, err
	}
	return capture, false, outbox.Append(ctx, tx, topic, orders.SubjectType, fmt.Sprint(r.OrderID), p)
}

// captureMetadata is the metadata by which a captured PaymentIntent tells which
// operation of ours has taken its money.
const captureMetadata = "capture"

func sameCapture(err error, known Capture, kind string, r CaptureRequest) error {
	if err != nil {
		return err
	}
	if known.OrderID != r.OrderID || known.Void != (kind == VoidKind) || (r.Amount != 0 && known.Amount.Amount != r.Amount) ||
		(r.Payment != "" && known.Payment != r.Payment) {
		return apperr.New(apperr.Conflict, "The request %s exists for another order, payment or amount.", r.ID)
	}
	return nil
}

// mayEnd says why a hold cannot be ended, in words.
func mayEnd(ctx context.Context, tx pgx.Tx, pay payment) error {
	switch pay.state {
	case paymentCaptured:
		return apperr.New(apperr.Conflict, "The money of this payment has been taken already: %s.", money.Money{Amount: pay.amount, Currency: pay.currency})
	case paymentCanceled:
		return apperr.New(apperr.Conflict, "The hold on this money has ended, so nothing is left to take or to give up.")
	}
	live, found, err := liveCapture(ctx, tx, pay.id)
	if err != nil || !found {
		return err
	}
	what := "taking"
	if live.Void {
		what = "giving up"
	}
	return apperr.New(apperr.Conflict, "Somebody is %s this hold already: %s.", what, live.ID)
}

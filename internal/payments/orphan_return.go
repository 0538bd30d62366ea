package payments

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
)

// ReturnKind is the kind of the operation that refunds or voids an orphan payment.
const ReturnKind = "orphan-return"

// unfinishedReturn returns the key of the orphan's return that is not done, or "".
func unfinishedReturn(ctx context.Context, db postgres.DB, intent string) (once.Key, error) {
	all, err := opstore.NewQueries(db).OfKind(ctx, ReturnKind, SubjectPaymentIntent, intent)
	for _, op := range all {
		if op.State != once.Done {
			return op.Key, nil
		}
	}
	return "", err
}

// returnParams have no amount. A return refunds whatever is left, so a second return cannot pay the customer twice,
// even under a new idempotency key.
type returnParams struct {
	PaymentIntent string `json:"payment_intent"`
	ID            string `json:"id"`
}

var returns = once.NewKind[returnParams, any](ReturnKind, func(p returnParams) once.ID {
	return once.ID{"paymentIntent": p.PaymentIntent, "returnId": p.ID}
}).WithSubject(func(p returnParams) (string, string) { return SubjectPaymentIntent, p.PaymentIntent })

// RequestReturn enqueues the refund or void of an orphan. Derive id from the request, so that a retry gets the same
// operation. It returns an apperr.Conflict if the orphan is resolved, being adopted or already being returned.
func RequestReturn(ctx context.Context, tx pgx.Tx, ops *once.Client, intent, id string) (once.Key, error) {
	key, err := returns.Key(returnParams{intent, id})
	if err != nil {
		return "", err
	}
	if err := checkReturnable(ctx, tx, intent, key); err != nil {
		return "", err
	}
	return returns.EnqueueTx(ctx, ops, tx, returnParams{intent, id}, &once.Options{Source: opstore.SourceOperator})
}

// checkReturnable locks an orphan and checks that the return with the given key may start.
func checkReturnable(ctx context.Context, tx pgx.Tx, intent string, key once.Key) error {
	orphan, err := lockOrphan(ctx, tx, intent)
	if err != nil {
		return err
	}
	if orphan.State != OrphanOpen {
		return apperr.New(apperr.Conflict,
			"Payment %s has already been returned, settled or matched to an order.", intent)
	}

	// The orphan's order may have been resent, so refuse if a charge may take the payment or has taken it. A charge
	// that starts after this check is safe: adoptOrphan waits for our lock, and then sees the return.
	charge, found, err := chargeOf(ctx, tx, intent, orphan.OrderPublicID, orphan.Payment)
	if err != nil {
		return err
	}
	if found && (charge.Outcome == "" || charge.Outcome == once.Succeeded && charge.PaymentIntent == intent) {
		return apperr.New(apperr.Conflict, "Payment %s now belongs to an order.", intent)
	}

	returning, err := unfinishedReturn(ctx, tx, intent)
	if returning != "" && returning != key {
		return apperr.New(apperr.Conflict, "Payment %s is already being returned.", intent)
	}
	return err
}

// returnOrphan voids or refunds a PaymentIntent. If Stripe refuses, the operation fails and the orphan stays open.
func (s *Service) returnOrphan(ctx context.Context, op *once.Op, p returnParams) (any, error) {
	op.Adapter().AcceptAbandon() // the first request only reads, and Void or Refund does the rest
	intent, err := track(ctx, op, func(ctx context.Context) (*sdk.PaymentIntent, once.CallInfo, error) {
		return s.gateway.RetrieveIntent(ctx, p.PaymentIntent)
	})
	if err != nil {
		return nil, oncestripe.Decide(op, err)
	}
	if err := s.voidOrRefund(ctx, op, intent); err != nil {
		return nil, err
	}

	// Our refund's success does not show that nothing is left, because an earlier partial refund may have failed.
	left, err := s.comparer.readFunds(ctx, intent)
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		_, err := recordFunds(ctx, tx, left, disposition{action: updateFunds})
		return err
	})
	return nil, oncestripe.Decide(op, err)
}

func (s *Service) voidOrRefund(ctx context.Context, op *once.Op, intent *sdk.PaymentIntent) error {
	if intent.Status != sdk.PaymentIntentStatusSucceeded {
		_, err := s.stripe.Void(ctx, op, intent.ID)
		return err
	}
	_, err := s.stripe.Refund(ctx, op, oncestripe.RefundParams{PaymentIntent: intent.ID, Remainder: true})
	if f, ok := errors.AsType[*oncestripe.Failure](err); ok && f.Code == "charge_already_refunded" {
		return nil
	}
	return err
}

package payments

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/onceadmin"
	"shop/internal/orders"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
)

// requestAdoption arranges for a charge to record a paid or authorized PaymentIntent, which the caller has saved in
// unclaimed_intents. If the order has no unfinished charge for the payment, requestAdoption starts one without a card.
//
// The result is leaveToCharge, or makeOrphan if no order can take the payment. The error is ErrNotRecorded while the
// charge is running.
func (c *Comparer) requestAdoption(ctx context.Context, pi *sdk.PaymentIntent) (d disposition, err error) {
	order, err := c.orders.Order(ctx, pi.Metadata[stripe.MetadataOrder])
	if apperr.KindOf(err) == apperr.NotFound {
		return orphanBecause("its order is missing, possibly after a database restore"), nil
	}
	if err != nil {
		return disposition{}, err
	}

	var charge Charge
	err = postgres.InTx(ctx, c.pool, func(tx pgx.Tx) error {
		order, err := orders.Lock(ctx, tx, order.ID)
		if err != nil {
			return err
		}
		charge, _, err = chargeOf(ctx, tx, pi.ID, order.PublicID, pi.Metadata[stripe.MetadataPayment])
		if err != nil {
			return err
		}
		if err := awaitCharge(charge, pi.ID); err != nil {
			return err
		}
		d, err = c.startAdoption(ctx, tx, order, charge, pi)
		return err
	})
	if err != nil || charge.OpKey == "" || charge.Reason == ReasonAmountMismatch {
		return d, err
	}
	return d, c.wake(ctx, charge, pi)
}

// startAdoption enqueues a new charge if one is needed. charge is the result of chargeOf, or the zero value.
func (c *Comparer) startAdoption(
	ctx context.Context, tx pgx.Tx, order orders.Order, charge Charge, pi *sdk.PaymentIntent,
) (disposition, error) {
	initial := pi.Metadata[stripe.MetadataPayment] == order.PublicID
	switch {
	case charge.OpKey == "" && !initial:
		return c.importAdditionalCharge(ctx, tx, order, pi)
	case charge.OpKey == "":
		return disposition{action: leaveToCharge}, nil // the relay has yet to enqueue the first attempt
	case charge.Outcome == "":
		return disposition{action: leaveToCharge}, nil // the charge's next run will find it
	case charge.Outcome == once.Succeeded:
		return orphanBecause("duplicate of " + charge.PaymentIntent), nil
	case !initial, charge.PaymentIntent == pi.ID:
		return orphanBecause(fmt.Sprintf("its charge is recorded as %s", charge.Outcome)), nil
	}

	if states, err := initialOrphans(ctx, tx, order); err != nil || slices.Contains(states, OrphanSettled) {
		return orphanBecause("another payment of its order is settled"), err
	}
	if _, err := c.orders.ReopenForPayment(ctx, tx, order.ID); err != nil {
		return disposition{}, err
	}
	return disposition{action: leaveToCharge},
		submitAttempt(ctx, tx, c.ops, opstore.SourceReconcile, order, charge, Method{})
}

// importAdditionalCharge recreates a request that a restore has erased, under its original ID. The client's retry is
// then an ordinary duplicate.
func (c *Comparer) importAdditionalCharge(
	ctx context.Context, tx pgx.Tx, order orders.Order, pi *sdk.PaymentIntent,
) (disposition, error) {
	payment, purpose := pi.Metadata[stripe.MetadataPayment], Purpose(pi.Metadata[stripe.MetadataPurpose])
	balance, err := openBalance(ctx, tx, order)
	switch {
	case err != nil:
		return disposition{}, err
	case !purpose.valid() || !isPublicID(payment, "pay"):
		return orphanBecause("its metadata names no payment"), nil
	case purpose != Tip && pi.Amount > balance.Amount:
		return orphanBecause("it exceeds the order's balance"), nil
	}
	return disposition{action: leaveToCharge}, createAdditionalCharge(ctx, tx, c.ops, order, ChargeRequest{
		ID: payment, Purpose: purpose, Amount: pi.Amount, Actor: actorRecovery, Source: opstore.SourceReconcile,
	})
}

// wake requests a status check of an unfinished charge. A stuck one is resumed if Stripe has its money.
func (c *Comparer) wake(ctx context.Context, charge Charge, pi *sdk.PaymentIntent) error {
	return postgres.InTx(ctx, c.pool, func(tx pgx.Tx) error {
		op, err := onceadmin.NewQueries(tx).Get(ctx, charge.OpKey)
		if err != nil {
			return err
		}
		if op.State == once.Stuck && stripe.Funded(pi) {
			err := onceadmin.NewCommands(tx).Resume(ctx, op)
			if err != nil && !errors.Is(err, onceadmin.ErrStateChanged) {
				return err
			}
		}
		return RequestCheck(ctx, tx, charge)
	})
}

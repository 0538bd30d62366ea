package payments

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"shop/internal/payments/stripe"
)

// resume retrieves the current state of a PaymentIntent that an earlier request has created.
func (c *charge) resume(ctx context.Context, id string) (stripe.PaymentIntent, error) {
	c.resumed = true
	return c.retrieveIntent(ctx, c.lease, id)
}

// recoverCreate handles a create request that did not return a new PaymentIntent. Should Stripe create one after
// returning an error, it is never confirmed and so moves no money.
func (c *charge) recoverCreate(
	ctx context.Context, intent stripe.PaymentIntent, cause error,
) (none stripe.PaymentIntent, _ error) {
	generation := c.saved.Generation
	e, _ := errors.AsType[*stripe.Error](cause)
	switch {
	case errors.Is(cause, errReplayed):
		return c.resumeReplayed(ctx, intent.ID)
	case e == nil:
		return none, cause
	case e.Replayed:
		c.advancePast(generation) // nobody can get a PaymentIntent from this key
		return none, errNextGeneration
	case isKeyConflict(e):
		// The key was used with other parameters, and the response does not say what that created.
		c.resumed = true
		if intent, err := c.searchEarlier(ctx); err != nil || intent.ID != "" {
			return intent, err
		}
		c.advancePast(generation)
		return none, errNextGeneration
	}

	// An error that Stripe has not replayed may not be stored, so the generation stays.
	if f := c.failureOf(cause); f != nil {
		return none, f
	}
	return none, cause
}

// resumeReplayed continues with the PaymentIntent of a replayed create request. If its card has already failed, it
// belongs to an attempt that a restore has erased.
func (c *charge) resumeReplayed(ctx context.Context, id string) (stripe.PaymentIntent, error) {
	intent, err := c.resume(ctx, id)
	if err == nil && (intent.Status == stripe.StatusCanceled || intent.Unpaid() && intent.LastError != nil) {
		intent, err = c.retire(ctx, intent)
	}
	switch {
	case err != nil:
		return intent, err
	case intent.Status == stripe.StatusCanceled && c.endedBy(intent):
		return intent, c.whyCanceled(intent)
	case intent.Status == stripe.StatusCanceled:
		c.advancePast(c.saved.Generation)
		return intent, errNextGeneration
	}
	c.saved.Adopted = !intent.Unpaid() || intent.Status == stripe.StatusRequiresAction
	return intent, c.checkpoint(ctx, intent)
}

// retire cancels a PaymentIntent that this charge will not confirm, unless it is paid, and returns its new state.
func (c *charge) retire(ctx context.Context, intent stripe.PaymentIntent) (_ stripe.PaymentIntent, err error) {
	if !intent.Unpaid() {
		return intent, nil
	}
	reason := stripe.CancelDuplicate
	if intent.LastError != nil {
		reason = stripe.CancelAbandoned
	}
	if intent, err = c.cancelIntent(ctx, c.lease, intent.ID, reason); err == nil && intent.Unpaid() {
		err = errNoProgress
	}
	return intent, err
}

// endedBy reports whether a canceled PaymentIntent shows that this charge has already failed. An additional charge has
// only one attempt, and the merchant may have replaced it since, so it must not be tried again.
func (c *charge) endedBy(canceled stripe.PaymentIntent) bool {
	return c.params.isAdditional() && canceled.CancellationReason != stripe.CancelDuplicate
}

// recoverConfirm handles a confirm request that did not return the PaymentIntent's current state.
func (c *charge) recoverConfirm(
	ctx context.Context, intent stripe.PaymentIntent, cause error,
) (_ stripe.PaymentIntent, err error) {
	if needsRetrieve(cause) {
		// An earlier confirm decides the outcome. After a restore, it may even have used another card.
		if intent, err = c.resume(ctx, intent.ID); err != nil {
			return intent, err
		}
		if !intent.Unpaid() || intent.Status == stripe.StatusRequiresAction || intent.LastError != nil {
			return intent, nil
		}
	}
	if errors.Is(cause, errReplayed) || stripe.Classify(cause, 0) == stripe.ClassUnexpectedState {
		return intent, errNoProgress
	}
	if c.saved.Failure = c.failureOf(cause); c.saved.Failure != nil {
		return intent, nil // the next step cancels it
	}
	return intent, cause
}

// catchUp accounts for what happened to a PaymentIntent while it had no payment record: reconciliation may have
// flagged it, and it may have been captured, refunded or disputed.
func (c *charge) catchUp(ctx context.Context, tx pgx.Tx, intent stripe.PaymentIntent) error {
	if !c.resumed {
		return nil
	}
	if err := adoptOrphan(ctx, tx, intent.ID); err != nil {
		return err
	}
	if err := resolveReview(ctx, tx, intent.ID); err != nil {
		return err
	}
	if intent.Disputed {
		if err := RequestSync(ctx, tx, TopicSyncDispute, SyncRequest{PaymentIntent: intent.ID}); err != nil {
			return err
		}
	}
	if c.params.Capture == CaptureManual && intent.Status == stripe.StatusSucceeded {
		return requestAuthorizationSync(ctx, tx, c.params.OrderID, intent.ID)
	}
	return requestRefundSync(ctx, tx, c.params.OrderID, intent)
}

// handleError ends the lease if run has failed.
func (c *charge) handleError(ctx context.Context, err error) error {
	if f, ok := errors.AsType[*failure](err); ok {
		err = c.fail(ctx, f)
	}
	if errors.Is(err, ErrOrphanReturned) {
		return c.recordFailure(ctx, failureOrphanReturned)
	}

	// Whatever this error says, the earlier attempt may have moved money.
	c.lease.OutcomeUnknown = c.lease.OutcomeUnknown || err != nil && c.resumed
	return c.Service.handleError(ctx, c.lease, err)
}

package payments

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/payments/stripe"
)

const (
	keyRetention = 24 * time.Hour // at Stripe
	searchMargin = time.Hour      // covers clock skew
)

var errKeyExpired = errors.New("the idempotency key has expired")

// findExisting returns the PaymentIntent of an earlier attempt. It returns the zero value if it is safe to send the
// create request, because there is no such PaymentIntent or because Stripe would replay it.
func (c *charge) findExisting(ctx context.Context) (none stripe.PaymentIntent, err error) {
	if err := c.checkRetryBudget(c.lease); err != nil {
		return none, err
	}
	if c.lease.ProviderRef != "" {
		return c.resume(ctx, c.lease.ProviderRef)
	}

	// Our records cannot prove that nothing was sent, because a restore may have erased the attempt.
	if c.history, err = loadHistory(ctx, c.pool, c.lease.Key, c.params); err != nil {
		return none, err
	}
	id := c.history.intent
	if id == "" && c.history.otherAttempt {
		return none, failureOtherAttempt
	}

	// Even a new charge may be the retry of a lost one, sent at any time that reconciliation has not covered.
	if id == "" && max(c.lease.Age(), c.unreconciled()) > c.policy.KeyWindow {
		id, err = c.search(ctx)
	}
	switch {
	case err != nil:
		return none, err
	case id != "":
		return c.resume(ctx, id)
	case c.keyExpired(c.lease):
		return none, errKeyExpired
	}
	return none, nil
}

// unreconciled returns how far reconciliation is behind: normally minutes, but after a restore at least as far as
// the backup is old.
func (c *charge) unreconciled() time.Duration { return c.lease.UpdatedAt.Sub(c.history.reconciledTo) }

// resume checkpoints the ID of an existing PaymentIntent and retrieves its current state.
func (c *charge) resume(ctx context.Context, id string) (stripe.PaymentIntent, error) {
	c.resumed = true
	if c.lease.ProviderRef == "" {
		if err := c.lease.SaveCheckpoint(ctx, operations.Checkpoint{ProviderRef: id}); err != nil {
			return stripe.PaymentIntent{}, err
		}
	}
	return c.retrieveIntent(ctx, c.lease, id)
}

// search lists PaymentIntents, newest first, and returns the ID of the one whose metadata names this operation, or
// "" if there is none. It checkpoints after each page, so a long search finishes despite errors and restarts.
//
// It returns failureOtherAttempt if it finds a later attempt, which shows that this one failed before a restore.
func (c *charge) search(ctx context.Context) (string, error) {
	period := max(c.lease.Age()+keyRetention, c.unreconciled()) + searchMargin
	_, later := c.params.otherAttempts()
	params := stripe.FindParams{Operation: c.lease.Key, Successors: later, Since: c.lease.UpdatedAt.Add(-period)}

	// Resuming skips PaymentIntents created since the search began. That is safe only while Stripe would replay them.
	if c.saved.SearchCursor != "" && c.lease.UpdatedAt.Sub(c.saved.SearchStarted) < c.policy.KeyWindow {
		params.Cursor = c.saved.SearchCursor
	} else {
		c.saved.SearchStarted = c.lease.UpdatedAt
	}

	for {
		page, err := call(ctx, c.lease, func(ctx context.Context) (stripe.FindResult, operations.Call, error) {
			return c.gateway.FindIntent(ctx, params)
		})
		if err == nil && page.Superseded {
			return "", failureOtherAttempt
		}
		if err != nil || page.ID != "" {
			return page.ID, err
		}
		params.Cursor, c.saved.SearchCursor = page.Next, page.Next
		if err := c.save(ctx); err != nil || page.Next == "" {
			return "", err
		}
	}
}

// recoverCreate handles a create request that did not return a new PaymentIntent. If the charge cannot go on, the
// error is a *failure. Should Stripe create the PaymentIntent later, it is never confirmed and so moves no money.
func (c *charge) recoverCreate(
	ctx context.Context, intent stripe.PaymentIntent, cause error,
) (stripe.PaymentIntent, error) {
	if errors.Is(cause, errReplayed) {
		return c.resume(ctx, intent.ID)
	}
	f := c.failureOf(cause)
	if f == nil {
		return intent, cause
	}

	if needsRetrieve(cause) {
		// The key has been used, but the response does not say whether that created a PaymentIntent.
		c.resumed = true
		id, err := c.search(ctx)
		if err != nil {
			return intent, err
		}
		if id != "" {
			return c.resume(ctx, id)
		}
	}
	return intent, f
}

// recoverConfirm handles a confirm request that did not return the PaymentIntent's current state.
func (c *charge) recoverConfirm(
	ctx context.Context, intent stripe.PaymentIntent, cause error,
) (stripe.PaymentIntent, error) {
	if !errors.Is(cause, errReplayed) && stripe.Classify(cause, 0) != stripe.ClassUnexpectedState {
		c.confirmErr = cause
	}
	switch {
	case needsRetrieve(cause):
		// An earlier confirm decides the outcome. After a restore, it may even have used another card.
		return c.resume(ctx, intent.ID)
	case c.failureOf(cause) != nil:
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

// handleError ends the lease after run has failed.
func (c *charge) handleError(ctx context.Context, err error) error {
	if f, ok := errors.AsType[*failure](err); ok {
		return c.recordFailure(ctx, f)
	}
	switch {
	case errors.Is(err, ErrOrphanReturned):
		return c.recordFailure(ctx, failureOrphanReturned)
	case errors.Is(err, errKeyExpired):
		return c.lease.MarkStuck(ctx, keyExpiredParams(c.lease, "PaymentIntent"), nil)
	}

	// Whatever this error says, the earlier attempt may have moved money.
	c.lease.OutcomeUnknown = c.lease.OutcomeUnknown || c.resumed
	return c.Service.handleError(ctx, c.lease, err)
}

// keyExpiredParams describes an operation that can no longer be retried and has left no object at Stripe.
func keyExpiredParams(lease *operations.Lease, object string) operations.StuckParams {
	return operations.StuckParams{
		Reason: ReasonKeyExpired,
		Error: fmt.Sprintf("Stripe has no %s for this operation, first sent at %s, and its idempotency key is too "+
			"old to retry. Abandon it to allow a new request.", object, lease.FirstSentAt.UTC().Format(time.RFC3339)),
	}
}

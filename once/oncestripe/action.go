package oncestripe

import (
	"context"
	"fmt"

	"github.com/stripe/stripe-go/v76"

	"once"
	"once/internal/store"
)

// Action is what a customer must do for a charge to continue, such as 3D Secure. Both fields are secrets, so give them
// only to that customer, and do not store or log them.
type Action struct {
	RedirectURL  string // where to send the customer; empty unless the Payment has a ReturnURL
	ClientSecret string // for handleNextAction in Stripe.js or a mobile SDK, instead of the redirect
}

// NextAction blocks until the charge with the given key needs its customer, and returns what they must do. It returns
// nil if the charge is done or stuck, Stripe is processing it, or the customer has already acted. In the last case it
// wakes the operation.
//
// Call NextAction after checkout, and again when the customer returns. Once it returns nil, call the kind's Wait for
// the result.
//
// It sends at most one request to Stripe, and returns an [*Error] if that fails. It returns once.ErrNotFound for an
// unknown key, and ctx's error if ctx is done first, so give ctx a deadline.
func (c *Client) NextAction(ctx context.Context, ops *once.Client, key once.Key) (*Action, error) {
	op, err := store.Poll(ctx, func() (_ once.Operation, done bool, _ error) {
		ctx, cancel := context.WithTimeout(ctx, c.config.Timeout) // in case the connection hangs
		defer cancel()
		op, err := ops.Get(ctx, key)
		ended := op.State == once.Done || op.State == once.Stuck
		return op, ended || waitsFor(op, ReasonRequiresAction) || waitsFor(op, ReasonProcessing), err
	})
	if err != nil {
		return nil, fmt.Errorf("waiting for the next action of operation %s: %w", key, err)
	}
	if !waitsFor(op, ReasonRequiresAction) {
		return nil, nil
	}

	var saved checkpoint
	if err := (&once.Op{Operation: op}).Adapter().Load(checkpointName, &saved); err != nil {
		return nil, err
	}
	requests := c.requests
	requests.account = optional(saved.Account)
	intent, _, err := requests.RetrieveIntent(ctx, saved.Intent)
	if err != nil {
		return nil, fmt.Errorf("retrieving the next action of operation %s: %w", key, err)
	}
	if intent.Status != stripe.PaymentIntentStatusRequiresAction {
		return nil, ops.Wake(ctx, key)
	}

	action := &Action{ClientSecret: intent.ClientSecret}
	if next := intent.NextAction; next != nil && next.RedirectToURL != nil {
		action.RedirectURL = next.RedirectToURL.URL
	}
	return action, nil
}

func waitsFor(op once.Operation, reason once.Reason) bool {
	return op.State == once.Waiting && op.Reason == reason
}

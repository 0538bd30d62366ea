package once

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"once/internal/store"
)

// Wait blocks until the operation identified by key is done, in this or any other process, and returns its result.
// It polls at most half a second apart, and holds no connection in between. It keeps polling through a lost
// connection or a database outage, but returns a permanent error such as a missing table or a wrong password.
//
// If the operation is declined, failed or canceled, Wait also returns an error that wraps a [*FinalError] with that
// outcome and the stored message. If it is stuck, the error wraps a [*StuckError]. Find them with errors.As. They say
// nothing about the caller's own operation: if a handler returns Wait's error, that counts as a plain error.
//
// Wait returns ErrNotFound for an unknown key, and ErrExpired if the result has been purged. If ctx is done first, Wait
// returns ctx's error, and the operation continues.
func (k Kind[P, R]) Wait(ctx context.Context, c *Client, key Key) (none R, _ error) {
	op, err := store.Poll(ctx, func() (_ Operation, done bool, _ error) {
		ctx, cancel := context.WithTimeout(ctx, statementTimeout)
		defer cancel()
		op, err := c.Get(ctx, key)
		if err != nil {
			return op, false, err
		}
		if op.Kind != k.name {
			return op, false, fmt.Errorf("its kind is %q; call that kind's Wait", op.Kind)
		}
		return op, op.State == Done || op.State == Stuck, nil
	})
	if err == nil && op.Result == nil && op.Location != "" {
		err = ErrExpired
	}
	if err != nil {
		return none, fmt.Errorf("waiting for %s %s: %w", k.name, key, err)
	}

	result, err := k.Result(op)
	if err != nil {
		return none, err
	}
	if op.Succeeded() {
		return result, nil
	}
	cause := errors.New(cmp.Or(op.Error, string(op.Outcome)))
	if op.State == Stuck {
		return none, observedError{&StuckError{Reason: op.Reason, Err: cause, OutcomeUnknown: op.OutcomeUnknown}}
	}
	return result, observedError{&FinalError{Outcome: op.Outcome, Err: cause}}
}

// observedError wraps the FinalError or StuckError of an operation that Wait has observed. Without it, a handler that
// returned Wait's error would give its own operation the other operation's outcome. Only the outermost decision in an
// error counts, and observedError is a decision that acts like a plain error.
type observedError struct{ error }

func (e observedError) Unwrap() error { return e.error }
func (observedError) unknown() bool   { return true }

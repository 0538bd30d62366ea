package once

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"once/internal/store"
)

// Kind is a type of operation, with parameters P and result R. Both are stored with encoding/json.
// Define each kind once, as a package variable.
type Kind[P, R any] struct {
	name     string
	identity func(P) ID
	subject  func(P) (subjectType, id string)
	location func(R) string
	timeout  time.Duration
}

// NewKind defines a kind. Its name and the result of identity determine an operation's key, so changing either makes
// every existing operation look new.
func NewKind[P, R any](name string, identity func(P) ID) Kind[P, R] {
	return Kind[P, R]{name: name, identity: identity}
}

// WithSubject returns a copy of k whose operations name the object that they belong to, such as ("order", "1001").
// Package onceadmin can then list an object's operations.
func (k Kind[P, R]) WithSubject(subject func(P) (subjectType, id string)) Kind[P, R] {
	k.subject = subject
	return k
}

// WithLocation returns a copy of k whose operations remember the object that RunTx has created. location returns where
// the object is, such as its URL, or "" if there is no object.
//
// Normally a duplicate runs again once TxOptions.TTL has ended. A location binds the operation's key to the object, so
// that a late duplicate gets ErrExpired instead of creating a second object.
func (k Kind[P, R]) WithLocation(location func(R) string) Kind[P, R] {
	k.location = location
	return k
}

// WithTimeout returns a copy of k whose handler may run for d instead of Config.Timeout.
func (k Kind[P, R]) WithTimeout(d time.Duration) Kind[P, R] {
	k.timeout = d
	return k
}

// Name returns the kind's name, which is Operation.Kind.
func (k Kind[P, R]) Name() string { return k.name }

// Key returns the key of the operation with the given parameters. See [ID.Key] for the errors.
func (k Kind[P, R]) Key(params P) (Key, error) { return k.identity(params).Key(k.name) }

// Params decodes the parameters of an operation of this kind.
func (k Kind[P, R]) Params(op Operation) (params P, err error) {
	if err := json.Unmarshal(op.Params, &params); err != nil {
		return params, fmt.Errorf("decoding the parameters of %s %s: %w", op.Kind, op.Key, err)
	}
	return params, nil
}

// Result decodes the result of an operation of this kind. It returns the zero value if there is none.
func (k Kind[P, R]) Result(op Operation) (result R, err error) {
	if op.Result == nil {
		return result, nil
	}
	if err := json.Unmarshal(op.Result, &result); err != nil {
		return result, fmt.Errorf("decoding the result of %s %s: %w", op.Kind, op.Key, err)
	}
	return result, nil
}

// Handle registers the function that performs the kind's effect. It panics if the kind already has a handler.
//
// The handler runs under a lease with no transaction open. It may run again, from the start, after an error or a
// crash, so it must reach its provider through [Call] or an adapter such as package oncestripe. A panic is treated like
// a crash.
//
//   - Without an error, the operation succeeds. Its result and the OnCommit changes commit together.
//   - A [FinalError] ends it with that outcome. Its result and the OnFailure changes commit together.
//   - A [SnoozeError] schedules a retry, and a [StuckError] waits for an operator.
//   - Any other error makes the outcome unknown, and schedules a retry. The delay doubles with each consecutive error,
//     from one second to five minutes. After 30 minutes, the operation also needs attention.
//
// Return a step's error at once. If the handler ignores the error or begins another step, the library may overrule what
// the handler returns; see [Call].
//
// An operator can abandon an operation to call it off. The handler then runs again, but its steps only ask the provider
// what has already happened. The operation usually ends in one of these ways:
//
//   - If no request has taken effect, and none can take effect later, the operation is canceled. The OnFailure changes
//     run instead of the OnCommit changes, even if the handler returns no error.
//   - If every step has already had its effect, the operator was too late. The operation succeeds.
//   - If a step has had its effect and the handler has more to do, the operation becomes stuck. A handler that snoozed
//     or became stuck after its last step counts as having more to do.
//   - If the provider cannot say what has happened, or the handler stops before asking it, the operation becomes stuck.
//     The operator must then check at the provider; see package onceadmin.
//
// The handler's context is canceled when the run times out, the lease is lost, or an operator abandons the operation.
//
// During a rollout, a newer release may enqueue parameters with a field that this release's P lacks. Ignoring the field
// could cause the wrong effect, so the handler is not called. The operation waits, as [ReasonUnknownParams], for a
// worker that knows the field.
func (k Kind[P, R]) Handle(c *Client, fn func(ctx context.Context, op *Op, params P) (R, error)) {
	if _, exists := c.handlers[k.name]; exists {
		panic(fmt.Sprintf("once: kind %q already has a handler", k.name))
	}
	c.handlers[k.name] = handler{timeout: k.timeout, run: func(ctx context.Context, op *Op) (any, error) {
		params, err := k.Params(op.Operation)
		if err != nil {
			return nil, &StuckError{Reason: ReasonInvalidParams, Err: err}
		}
		// Leave unknown fields to a newer worker. An abandoned operation waits too, because its lookup may need the
		// field. If it was never due, however, it has nothing to look up.
		if err := k.checkFields(op.Operation); err != nil && !op.neverDue() {
			after := store.Backoff(5*time.Second, time.Minute, op.Errors)
			return nil, &SnoozeError{After: after, Reason: ReasonUnknownParams, Err: err}
		}
		op.handled = true
		return fn(ctx, op, params)
	}}
}

// checkFields returns an error if op's parameters have a field that P lacks.
func (k Kind[P, R]) checkFields(op Operation) error {
	strict := json.NewDecoder(bytes.NewReader(op.Params))
	strict.DisallowUnknownFields()
	return strict.Decode(new(P))
}

// checkParams decodes op's parameters and returns them. It returns an error if JSON has lost any part of params.
func (k Kind[P, R]) checkParams(params P, op Operation) (P, error) {
	decoded, err := k.Params(op)
	if err != nil {
		return decoded, err
	}
	if err := checkLossless(params, decoded); err != nil {
		return decoded, fmt.Errorf("encoding the parameters of a %q operation: %w", k.name, err)
	}
	return decoded, nil
}

// encode returns an Operation with the immutable fields set.
func (k Kind[P, R]) encode(params P) (op Operation, err error) {
	op.Kind = k.name
	if op.Key, op.Identity, err = k.identity(params).encode(k.name); err != nil {
		return op, err
	}
	if k.subject != nil {
		op.SubjectType, op.SubjectID = k.subject(params)
	}
	if op.Params, err = store.Marshal(params); err == nil {
		op.Fingerprint, err = store.Fingerprint(op.Params)
	}
	if err != nil {
		return op, fmt.Errorf("encoding the parameters of %s %s: %w", k.name, op.Key, err)
	}
	return op, nil
}

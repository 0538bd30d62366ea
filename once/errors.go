package once

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"once/internal/store"
)

var (
	// ErrNotFound means that no operation has the key.
	ErrNotFound = store.ErrNotFound
	// ErrFingerprint means that the operation already exists with different parameters.
	ErrFingerprint = errors.New("operation exists with different parameters; a new attempt needs a new identity")
	// ErrUnknownKind means that the client has no handler for the operation. It is left to other workers.
	ErrUnknownKind = errors.New("no handler is registered for the operation's kind")
	// ErrLeaseHeld means that another worker holds a live lease, or that another transaction has locked the operation.
	ErrLeaseHeld = errors.New("another worker holds the lease")
	// ErrLeaseLost means that the lease expired or was taken over. The write was rejected.
	ErrLeaseLost = errors.New("lease lost")
	// ErrNotDue means that the operation is waiting for its RunAt, for its retry time or, if stuck, for an operator.
	ErrNotDue = errors.New("operation is not due")
	// ErrInFlight means that RunTx found the operation unfinished.
	ErrInFlight = errors.New("operation is in flight")
	// ErrExpired means that RunTx or Wait found an operation whose result is no longer served, because its
	// TxOptions.TTL has ended. RunTx does not run the operation again, because the first run created an object that a
	// second run would duplicate; see [Kind.WithLocation].
	ErrExpired = errors.New("operation has expired and its key is bound")
)

// IsSkipped reports whether an error from [Client.Run] only means that another worker, a sweeper or an operator is now
// responsible for the operation. The caller can acknowledge its message, provided that a sweeper is running.
func IsSkipped(err error) bool {
	return errors.Is(err, ErrLeaseHeld) || errors.Is(err, ErrLeaseLost) ||
		errors.Is(err, ErrNotDue) || errors.Is(err, ErrUnknownKind)
}

// Decline returns an error that ends an operation because its provider has definitely refused it.
func Decline(cause error) error { return &FinalError{Outcome: Declined, Err: cause} }

// Fail returns an error that ends an operation whose effect has not happened and cannot happen.
func Fail(cause error) error { return &FinalError{Outcome: Failed, Err: cause} }

// Cancel returns an error that ends an operation whose effect has not happened and is no longer wanted.
func Cancel(cause error) error { return &FinalError{Outcome: Canceled, Err: cause} }

// Snooze returns an error that runs an operation again after a delay, without making its outcome unknown.
func Snooze(after time.Duration) error { return &SnoozeError{After: after} }

// MarkStuck returns an error that stops an operation until an operator retries it. cause should say what to do.
func MarkStuck(cause error) error { return &StuckError{Err: cause} }

// FinalError ends an operation without its effect. The handler's result is still stored.
//
// The text of this and every other error that a handler returns is stored, so it must not contain secrets.
type FinalError struct {
	Outcome Outcome // Declined, Failed or Canceled; anything else means Failed
	Err     error
}

func (e *FinalError) Error() string { return textOf(e.Err, string(e.Outcome)) }
func (e *FinalError) Unwrap() error { return e.Err }

// outcome returns the outcome to store. A FinalError never means success.
func (e *FinalError) outcome() Outcome {
	if e.Outcome == Declined || e.Outcome == Canceled {
		return e.Outcome
	}
	return Failed
}

// SnoozeError releases the lease and schedules a retry.
type SnoozeError struct {
	After  time.Duration
	Reason Reason // default "snoozed"
	Err    error  // optional
	// ExpectedUntil says that waiting is normal until that time, as when a customer has yet to act. It keeps the
	// operation from needing attention meanwhile. Each wait postpones the operation's deadline to 30 minutes after the
	// next retry, but no further than 30 minutes after ExpectedUntil.
	//
	// Pass the same time on every wait. A time that is computed from time.Now moves with each run, so the deadline may
	// never come.
	ExpectedUntil time.Time
	// OutcomeUnknown says that a request may have taken effect. It sets Operation.OutcomeUnknown, which stays set until
	// the operation is done.
	OutcomeUnknown bool
}

func (e *SnoozeError) Error() string { return textOf(e.Err, "snoozed for "+e.After.String()) }
func (e *SnoozeError) Unwrap() error { return e.Err }

// StuckError releases the lease and stops automatic retries.
type StuckError struct {
	Reason         Reason // optional
	Err            error  // tells the operator what happened and what to do
	OutcomeUnknown bool   // as in SnoozeError
	// NeedsConsent means that only a person can find out what an earlier request has done, as when an email provider
	// never responded. To retry or abandon the operation, an operator must then give consent: a statement that no
	// earlier request has taken effect, or still can. The next run sees the consent as Op.ConsentedAt.
	NeedsConsent bool
	// OnCommit, if not nil, runs in the transaction that marks the operation stuck.
	OnCommit func(ctx context.Context, tx pgx.Tx) error
}

func (e *StuckError) Error() string { return textOf(e.Err, "marked stuck") }
func (e *StuckError) Unwrap() error { return e.Err }

func textOf(err error, fallback string) string {
	if err == nil {
		return fallback
	}
	return err.Error()
}

// decision is an error with which a handler chooses its operation's next state: a FinalError, a SnoozeError or a
// StuckError. If an error's chain has several decisions, only the outermost counts. See also observedError.
type decision interface {
	error
	// unknown reports whether the error leaves open that the effect has happened.
	unknown() bool
}

func (*FinalError) unknown() bool    { return false }
func (e *SnoozeError) unknown() bool { return e.OutcomeUnknown }
func (e *StuckError) unknown() bool  { return e.OutcomeUnknown }

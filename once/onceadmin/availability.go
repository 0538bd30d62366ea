package onceadmin

import (
	"errors"
	"fmt"
	"time"

	"once"
	"once/internal/store"
)

var (
	// ErrStateChanged means that the operation's current state does not allow the command: it is done, a worker holds
	// its lease, it needs no attention, or it has changed since it was read. The wrapping error says which.
	ErrStateChanged = errors.New("operation state has changed")
	// ErrUnknownParams means that the operation is waiting for a worker that knows all of its parameters.
	ErrUnknownParams = errors.New("the handler lacks a field of the operation's parameters; it runs within a minute " +
		"of a deployment that has the field")
	// ErrNeedsConsent means that the command needs a [Consent], and the consent is missing or out of date. The error's
	// message says which.
	ErrNeedsConsent = errors.New("an earlier request may have taken effect, so the command needs consent; " +
		"check at the provider first")
	// ErrLocked means that another transaction has kept the operation locked for two seconds.
	ErrLocked = store.ErrLocked
)

// Verdict says whether a command applies to an operation.
type Verdict struct {
	Err            error // why the command does not apply, or nil if it does
	NeedsConsent   bool  // the command is refused without a Consent
	AcceptsConsent bool  // the command may be given a Consent; if false, passing a Consent is an error
	// ConsentToken identifies the operation's version and the time at which it is shown. See [Consent.Token].
	ConsentToken string
}

// Availability has the verdict on each command.
type Availability struct {
	Retry, Resume, Abandon, Resolve Verdict
}

// Available says which commands apply to op at the time now, which should come from the database's clock. [Commands]
// enforces exactly these rules, so use it to decide what to offer an operator.
func Available(op once.Operation, now time.Time) Availability {
	if op.State == once.Done {
		done := Verdict{Err: refuse(ErrStateChanged, "it is done, with the outcome %s", op.Outcome)}
		return Availability{done, done, done, done}
	}
	if op.Reason == once.ReasonTransactionEnded {
		refused := Verdict{Err: refuse(ErrStateChanged, "its changes may have committed, so it can only be resolved")}
		return Availability{Retry: refused, Resume: refused, Abandon: refused}
	}

	stuck, run := op.State == once.Stuck, refuseToRun(op, now)
	needed := stuck && op.NeedsConsent
	retry := Verdict{Err: run, NeedsConsent: needed, AcceptsConsent: needed}
	switch op.Reason {
	case once.ReasonAbandoned: // a retry only withdraws the Abandon
		retry.NeedsConsent, retry.AcceptsConsent = false, false
	case once.ReasonStepSkipped: // a plain retry is safe: if the step is still skipped, the operation is stuck again
		retry.NeedsConsent = false
	}
	resume := run
	if stuck && op.Reason == store.ReasonConflictingEvent {
		// This is the record of a Stripe event that may contradict or repeat earlier work. If it runs again, its
		// handler assumes that an operator has seen the conflict and still wants the work. Resume gives no such
		// approval.
		resume = refuse(ErrStateChanged, "it needs a decision, so retry or abandon it")
	}
	abandonStuck := stuck && op.CancelRequested
	token := consentToken{shownAt: now, updatedAt: op.UpdatedAt}.String()
	retry.ConsentToken = token
	return Availability{
		Retry:   retry,
		Resume:  Verdict{Err: resume},
		Abandon: Verdict{NeedsConsent: needed, AcceptsConsent: needed || abandonStuck, ConsentToken: token},
		Resolve: Verdict{Err: refuseToResolve(op, now)},
	}
}

func refuseToRun(op once.Operation, now time.Time) error {
	switch {
	case op.CancelRequested:
	case op.CreatedAt.After(now):
		return fmt.Errorf("%w until %s", once.ErrNotDue, op.CreatedAt.UTC().Format(time.RFC3339))
	case op.State == once.Waiting && op.Reason == once.ReasonUnknownParams:
		return ErrUnknownParams
	}
	return refuseLiveLease(op, now)
}

func refuseToResolve(op once.Operation, now time.Time) error {
	if err := refuseLiveLease(op, now); err != nil || op.State == once.Stuck || !op.DeadlineAt.After(now) {
		return err
	}
	// The operation is neither stuck nor past its deadline, so it is still making normal progress. An outcome that is
	// recorded now could turn out false: a charge that waits for its customer, for example, could still be paid.
	return refuse(ErrStateChanged, "it is %s and needs no attention, so its effect may still happen", op.State)
}

func refuseLiveLease(op once.Operation, now time.Time) error {
	if op.State != once.Running || !op.DueAt.After(now) {
		return nil
	}
	return refuse(ErrStateChanged, "%s holds the lease until %s",
		op.Owner, op.DueAt.UTC().Format("15:04:05 UTC"))
}

// Check returns the reason, if any, why the command is refused with the given consent, which may be nil.
func (v Verdict) Check(consent *Consent) error {
	switch {
	case v.Err != nil:
		return v.Err
	case consent == nil && v.NeedsConsent:
		return ErrNeedsConsent
	case consent == nil:
		return nil
	case !v.AcceptsConsent:
		return refuse(ErrStateChanged, "consent applies only while the operation is stuck for the lack of it")
	case consent.By == "":
		return errors.New("consent needs the name of the operator who gives it")
	}

	const again = "; look at the operation again, and check at the provider"
	given, ok := parseConsentToken(consent.Token)
	current, _ := parseConsentToken(v.ConsentToken)
	switch {
	case !ok:
		return refuse(ErrNeedsConsent, "the consent's token is missing, malformed or from an earlier release"+again)
	case current.shownAt.Sub(given.shownAt) > consentLifetime:
		return refuse(ErrNeedsConsent, "the consent has expired, because the operation was shown over %g hours ago"+
			again, consentLifetime.Hours())
	case !current.updatedAt.Equal(given.updatedAt):
		return refuse(ErrNeedsConsent, "the operation has run or changed since it was shown, so the consent may not "+
			"cover its latest request"+again)
	}
	return nil
}

// refusal is an error with a message of its own that matches a sentinel.
type refusal struct {
	sentinel error
	message  string
}

func refuse(sentinel error, format string, args ...any) error {
	return refusal{sentinel, fmt.Sprintf(format, args...)}
}

func (r refusal) Error() string        { return r.message }
func (r refusal) Is(target error) bool { return target == r.sentinel }

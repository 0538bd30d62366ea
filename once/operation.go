package once

import (
	"encoding/json"
	"time"

	"github.com/jackc/pgx/v5"

	"once/internal/store"
)

// State is an operation's position in its lifecycle.
type State string

// Operation states.
const (
	Pending State = "pending" // ready to be claimed
	Running State = "running" // claimed under a lease that expires at DueAt
	Waiting State = "waiting" // will be retried at DueAt
	Done    State = "done"    // finished, with an Outcome
	Stuck   State = "stuck"   // needs an operator
)

// Outcome is how an operation finished.
type Outcome string

// Operation outcomes.
const (
	Succeeded Outcome = "succeeded" // the effect happened
	Declined  Outcome = "declined"  // the provider definitely refused it
	Failed    Outcome = "failed"    // the effect cannot happen
	Canceled  Outcome = "canceled"  // the effect was called off before it happened
)

// Reason is a snake_case code for why an operation is waiting or stuck. Handlers define their own.
type Reason string

// Reasons for which this package makes an operation wait. It can also be "scheduled" or "snoozed", or "isolated" while
// it waits for its turn after three consecutive expired leases.
const (
	ReasonOutcomeUnknown Reason = "outcome_unknown" // the handler returned a plain error or timed out
	ReasonUnknownParams  Reason = "unknown_params"  // see Kind.Handle
)

// Reasons for which an operation is stuck.
const (
	ReasonKeyExpired       Reason = "key_expired"       // see Call
	ReasonStepSkipped      Reason = "step_skipped"      // see Call
	ReasonAbandoned        Reason = "abandoned"         // the handler cannot tell that nothing has happened
	ReasonInvalidParams    Reason = "invalid_params"    // the parameters cannot be decoded
	ReasonInvalidStep      Reason = "invalid_step"      // a call of Call has a mistake
	ReasonInvalidResult    Reason = "invalid_result"    // JSON cannot represent a result or a checkpoint
	ReasonTooManyFailures  Reason = "too_many_failures" // 50 consecutive leases have expired
	ReasonTransactionEnded Reason = "transaction_ended" // RunTx or OnCommit code has sent COMMIT or ROLLBACK
)

// Operation is a snapshot of an operation. Unset strings are empty and unset times are nil.
type Operation struct {
	// These fields come from the Kind and its parameters, and never change.
	Key         Key `db:"op_key"`
	Kind        string
	Identity    json.RawMessage
	SubjectType string
	SubjectID   string
	Params      json.RawMessage

	State          State
	Reason         Reason // why it last waited or was stuck; the next run still sees it
	Error          string // latest error message, for display only
	Attempts       int    // ended runs that called the provider, or that crashed and so may have
	OutcomeUnknown bool   // an earlier attempt may have taken effect; only a final result clears it
	ProviderRef    string // the provider's ID for the effect
	Outcome        Outcome
	Result         json.RawMessage
	Location       string // see Kind.WithLocation; outlives Result

	CancelRequested bool       // an operator has asked to abandon it; stays set if that came too late
	NeedsConsent    bool       // see StuckError.NeedsConsent; it has no meaning unless the operation is stuck
	ConsentedAt     *time.Time // see onceadmin.Consent; nil once it has ended

	CreatedAt  time.Time // or Options.RunAt; the effect never happens earlier
	UpdatedAt  time.Time
	DueAt      *time.Time // when the sweeper redelivers it; nil if done or stuck
	FinishedAt *time.Time

	Internal store.Details `db:"-"` // not for services; any release may change it
}

// Succeeded reports whether the operation is done and its effect happened.
func (o Operation) Succeeded() bool { return o.Outcome == Succeeded }

// operationRow is how pgx scans an Operation.
type operationRow struct {
	Operation
	store.Details
}

func (r operationRow) operation() Operation {
	r.Internal = r.Details
	return r.Operation
}

func rowToOperation(row pgx.CollectableRow) (Operation, error) {
	r, err := pgx.RowToStructByName[operationRow](row)
	return r.operation(), err
}

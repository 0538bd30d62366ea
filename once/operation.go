package once

import (
	"encoding/json"
	"time"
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

// Operation is a snapshot of an operation's row. Unset strings are empty and unset times are nil.
type Operation struct {
	// These fields come from the Kind and its parameters, and never change.
	Key         Key `db:"op_key"`
	Kind        string
	Identity    json.RawMessage
	SubjectType string
	SubjectID   string
	Params      json.RawMessage
	Fingerprint string // SHA-256 of the canonical Params in hex, or TxOptions.Fingerprint

	State          State
	DueAt          *time.Time      // when the sweeper redelivers it; nil if done or stuck
	DeadlineAt     time.Time       // when it needs attention if still unfinished; retries continue
	Fence          int64           // fencing token of the latest claim
	Owner          string          // lease holder, while running
	Reason         Reason          // why it last waited or was stuck; the next lease holder still sees it
	Error          string          // latest error message, for display only
	OutcomeUnknown bool            // an earlier attempt may have taken effect; only a final result clears it
	ProviderRef    string          // the provider's ID for the effect
	Checkpoint     json.RawMessage // the values from Op.Store, until done
	Outcome        Outcome
	Result         json.RawMessage
	Location       string // see Kind.WithLocation; outlives Result
	Traceparent    string // from the Options, or else the first traced claim

	CancelRequested bool       // an operator has asked to abandon it; stays set if that came too late
	NeedsConsent    bool       // see StuckError.NeedsConsent; it has no meaning unless the operation is stuck
	ConsentedAt     *time.Time // see onceadmin.Consent; nil once it has ended

	Claims      int64 // leases granted
	Attempts    int   // ended leases that called the provider, or expired and so may have
	Expirations int   // leases that expired
	Failures    int   // leases that expired since it last waited or was stuck
	Errors      int   // consecutive runs that ended in a plain error, or in a SnoozeError with an Err
	Replays     int64 // duplicates served from Result

	CreatedAt   time.Time // or Options.RunAt; the effect never happens earlier
	UpdatedAt   time.Time
	ClaimedAt   *time.Time // start of the latest lease
	FirstSentAt *time.Time // start of the first lease in Attempts; nil proves nothing after a restore
	FinishedAt  *time.Time
	ExpiresAt   *time.Time // end of TxOptions.TTL
}

// Succeeded reports whether the operation is done and its effect happened.
func (o Operation) Succeeded() bool { return o.Outcome == Succeeded }

// Since returns when the operation entered its current state.
func (o Operation) Since() time.Time {
	switch {
	case o.State == Running && o.ClaimedAt != nil:
		return *o.ClaimedAt
	case o.FinishedAt != nil:
		return *o.FinishedAt
	}
	return o.UpdatedAt
}

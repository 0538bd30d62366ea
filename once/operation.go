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

// Reasons for which this package makes an operation wait. Three more have no constant: "scheduled" before its RunAt,
// "snoozed" after [Snooze], and "isolated" while it waits for its turn to run after three consecutive expired leases.
const (
	ReasonOutcomeUnknown Reason = "outcome_unknown" // the handler returned a plain error or timed out
	ReasonUnknownParams  Reason = "unknown_params"  // see Kind.Handle
)

// Reasons for which an operation is stuck.
const (
	ReasonKeyExpired       Reason = "key_expired"       // see Call
	ReasonStepSkipped      Reason = "step_skipped"      // see Call
	ReasonAbandoned        Reason = "abandoned"         // abandoned, but an effect has or may have happened
	ReasonInvalidParams    Reason = "invalid_params"    // the parameters cannot be decoded
	ReasonInvalidStep      Reason = "invalid_step"      // the handler has misused a step; see Call
	ReasonInvalidResult    Reason = "invalid_result"    // JSON cannot represent a result or a checkpoint
	ReasonTooManyFailures  Reason = "too_many_failures" // 50 consecutive leases have expired
	ReasonTransactionEnded Reason = "transaction_ended" // RunTx or OnCommit code has sent COMMIT or ROLLBACK
)

// Operation is a snapshot of an operation. Unset strings are empty and unset times are nil.
type Operation struct {
	// What the operation is. These fields come from the Kind and its parameters, and never change.
	Key         Key `db:"op_key"`
	Kind        string
	Identity    json.RawMessage
	SubjectType string
	SubjectID   string
	Params      json.RawMessage
	Fingerprint string // SHA-256 of the canonical Params in hex, or TxOptions.Fingerprint

	// Its progress.
	State          State
	Reason         Reason          // why it last waited or was stuck; the next run still sees it
	Error          string          // latest error message, for display only
	OutcomeUnknown bool            // an earlier attempt may have taken effect; only a final result clears it
	ProviderRef    string          // the provider's ID for the effect
	Checkpoint     json.RawMessage // what its runs have stored, until it is done; for display, as the format may change
	Traceparent    string          // W3C trace context from the Options, or else from the first traced claim

	// Its result, once it is done.
	Outcome  Outcome
	Result   json.RawMessage
	Location string // see Kind.WithLocation; outlives Result

	// Its latest lease. While the operation is running, the lease expires at DueAt.
	Owner     string     // Config.Owner of the lease holder; empty unless the operation is running
	Fence     int64      // fencing token, which each claim increments
	ClaimedAt *time.Time // when the lease began

	// Counts of what has happened to it.
	Claims      int64 // leases granted
	Attempts    int   // ended runs that called the provider, or that crashed and so may have
	Expirations int   // leases that expired
	Failures    int   // leases that expired since it last waited or was stuck
	Errors      int   // consecutive runs that ended in a plain error, or in a SnoozeError with an Err
	Replays     int64 // duplicates served from Result

	// An operator's decisions.
	CancelRequested bool       // an operator has asked to abandon it; stays set even if it then succeeds
	NeedsConsent    bool       // see StuckError.NeedsConsent; it has no meaning unless the operation is stuck
	ConsentedAt     *time.Time // the time of an operator's consent, or nil; see onceadmin.Consent

	// Its times, on the database's clock.
	CreatedAt   time.Time // when it was enqueued, or Options.RunAt if set; the effect never happens earlier
	UpdatedAt   time.Time
	DueAt       *time.Time // when the sweeper redelivers it; nil if done or stuck
	DeadlineAt  time.Time  // when it needs attention if still unfinished; retries continue
	FirstSentAt *time.Time // start of the first run that Attempts counts; a restore can reset it to nil
	FinishedAt  *time.Time
	ExpiresAt   *time.Time // end of TxOptions.TTL
}

// Succeeded reports whether the operation is done and its effect happened.
func (o Operation) Succeeded() bool { return o.Outcome == Succeeded }

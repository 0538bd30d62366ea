package once

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/postgres"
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

// Reasons for which this package marks an operation stuck.
const (
	ReasonInvalidParams   Reason = "invalid_params"    // Lease.DecodeParams failed
	ReasonTooManyFailures Reason = "too_many_failures" // MaxFailures consecutive leases expired
	ReasonUnknownKind     Reason = "unknown_kind"      // the kind is not in SweeperConfig.Kinds
)

// Operation is a snapshot of an operation's row. Unset strings are empty and unset times are nil.
type Operation struct {
	// These fields come from the Spec and never change.
	Key         Key `db:"op_key"`
	Kind        string
	Identity    json.RawMessage
	SubjectType string
	SubjectID   string
	Params      json.RawMessage
	Fingerprint string // SHA-256 of the canonical Params, in hex

	State          State
	DueAt          *time.Time      // when the sweeper redelivers it; nil if done or stuck
	DeadlineAt     time.Time       // when it needs attention if still unfinished; retries continue
	Fence          int64           // fencing token of the latest claim
	Owner          string          // lease holder, while running
	Reason         Reason          // why it last waited or was stuck; the next lease holder still sees it
	Error          string          // latest error message, for display only
	OutcomeUnknown bool            // an earlier attempt may have taken effect
	ProviderRef    string          // the provider's ID for the effect
	Checkpoint     json.RawMessage // data from Lease.SaveCheckpoint, until done
	Outcome        Outcome
	Result         json.RawMessage
	Location       string // from the Completion; outlives Result
	Traceparent    string // from the Spec, or else the first traced claim

	CancelRequested bool // see Commands.RequestCancel; it stays set if the request came too late

	Claims      int64 // leases granted
	Attempts    int   // ended leases that called the provider, or expired and so may have
	Expirations int   // leases that expired
	Failures    int   // leases that expired since it last waited or was stuck
	Replays     int64 // duplicates served from Result

	CreatedAt   time.Time
	UpdatedAt   time.Time
	ClaimedAt   *time.Time // start of the latest lease
	FirstSentAt *time.Time // start of the first lease in Attempts; nil proves nothing after a restore
	FinishedAt  *time.Time
	ExpiresAt   *time.Time // end of RunOptions.TTL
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

// columns selects an Operation.
const columns = `op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, due_at, fence,
	coalesce(owner, '') AS owner, coalesce(reason, '') AS reason, coalesce(error, '') AS error, outcome_unknown,
	coalesce(provider_ref, '') AS provider_ref, checkpoint, coalesce(outcome, '') AS outcome, result,
	cancel_requested, claims, attempts, expirations, failures, replays, ` + deadlineAt + ` AS deadline_at,
	created_at, updated_at, claimed_at, first_sent_at, finished_at, expires_at,
	coalesce(location, '') AS location, coalesce(traceparent, '') AS traceparent`

// queryOperation runs a statement that returns columns. It returns ErrNotFound if there is no row.
func queryOperation(ctx context.Context, db postgres.DB, sql string, args ...any) (Operation, error) {
	rows, _ := db.Query(ctx, sql, args...)
	op, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Operation])
	if errors.Is(err, pgx.ErrNoRows) {
		return op, ErrNotFound
	}
	return op, err
}

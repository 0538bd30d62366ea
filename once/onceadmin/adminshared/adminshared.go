// Package adminshared has the parts of package onceadmin that only the shop and tests use. It is not for services, and
// any release may change it.
//
// Its statements find the library's tables through search_path.
package adminshared

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
	"once/onceadmin"
)

// Parts of a query on the operations table.
const (
	// ColumnsSQL is the select list that onceshared.RowToOperation scans.
	ColumnsSQL = store.Columns
	// NeedsAttentionSQL is the condition of onceadmin.Filter.NeedsAttention. It is NULL for an operation that is done.
	NeedsAttentionSQL = store.NeedsAttention
)

// DeriveKey returns the key of the operation with a kind and an identity in JSON, and the identity's canonical form.
// It computes what [once.ID.Key] does, for any JSON text, such as a stored Operation.Identity.
func DeriveKey(kind string, identity []byte) (key once.Key, canonical []byte, err error) {
	if canonical, err = store.Canonical(identity); err != nil {
		return "", nil, err
	}
	hash, err := store.Key(kind, canonical)
	return once.Key(hash), canonical, err
}

// Fingerprint returns the stored fingerprint of parameters in JSON.
func Fingerprint(params []byte) (string, error) { return store.Fingerprint(params) }

// Resume is like [onceadmin.Commands.Retry], but takes no decision: it keeps a request to abandon op, and neither needs
// nor gives consent. Use it when the provider's state may have changed. The handler becomes stuck again if it has not.
func Resume(ctx context.Context, db onceadmin.DB, op once.Operation) error {
	return store.Resume(ctx, db, op)
}

// ResumeVerdict is [onceadmin.Available] for [Resume].
func ResumeVerdict(op once.Operation, now time.Time) onceadmin.Verdict {
	return onceadmin.Verdict{Err: store.RefuseToResume(op, now)}
}

// RescheduleParams are the parameters of [Reschedule].
type RescheduleParams struct {
	Reasons                []once.Reason // selects operations waiting for one of these
	SubjectType, SubjectID string        // optionally restricts them to one subject
	Within                 time.Duration // retries are spread randomly over this period
}

// Reschedule moves the retries of waiting operations forward, for example when a provider has recovered.
// It returns the number of operations changed, which never include one whose RunAt has yet to come.
func Reschedule(ctx context.Context, db onceadmin.DB, p RescheduleParams) (int, error) {
	tag, err := db.Exec(ctx, `
		UPDATE /* schema */operations
		SET due_at = clock_timestamp() + random() * @within::interval
		WHERE op_key IN (
			SELECT op_key
			FROM /* schema */operations
			WHERE state = 'waiting' AND reason = ANY(@reasons) AND created_at <= clock_timestamp()
				AND (@type = '' OR subject_type = @type AND subject_id = @id)
				AND due_at > (SELECT clock_timestamp() + @within::interval)
			FOR NO KEY UPDATE SKIP LOCKED
		)`,
		pgx.NamedArgs{
			"within": p.Within, "reasons": store.Texts(p.Reasons), "type": p.SubjectType, "id": p.SubjectID,
		})
	if err != nil {
		return 0, fmt.Errorf("rescheduling operations waiting for %q: %w", p.Reasons, err)
	}
	return int(tag.RowsAffected()), nil
}

// RecordCall adds a provider call made without a lease, such as a later status check, to the timeline.
// It returns once.ErrNotFound for an unknown key.
func RecordCall(ctx context.Context, db onceadmin.DB, key once.Key, source string, call once.CallInfo) error {
	return store.InsertEvent(ctx, db, key, onceadmin.EventProviderCall, source, call)
}

// RecordReplay counts a duplicate request for a finished operation. It does nothing for any other operation.
func RecordReplay(ctx context.Context, db onceadmin.DB, key once.Key, source string) error {
	return store.RecordReplay(ctx, db, key, source, "")
}

// EventDetail is the decoded Detail of an event other than a provider call or an operator's action. The comments name
// the event types that set each field.
type EventDetail struct {
	Outcome    once.Outcome `json:"outcome,omitempty"`    // completed
	RequestID  string       `json:"request_id,omitempty"` // completed, replayed
	Reason     once.Reason  `json:"reason,omitempty"`     // waiting, stuck
	Error      string       `json:"error,omitempty"`      // waiting, stuck
	Unknown    bool         `json:"unknown,omitempty"`    // waiting, stuck: the outcome is unknown
	AfterMS    int64        `json:"after_ms,omitempty"`   // waiting: the delay before the retry
	From       string       `json:"from,omitempty"`       // taken_over: the previous lease holder
	LeaseUntil time.Time    `json:"lease_until,omitzero"` // lease_expired
	Refused    string       `json:"refused,omitempty"`    // fenced_off: the rejected write, such as "completing"
	Calls      []TimedCall  `json:"calls,omitempty"`      // fenced_off: the calls that the write would have recorded
}

// TimedCall is a provider call and the time at which it returned.
type TimedCall struct {
	once.CallInfo
	At time.Time `json:"at"`
}

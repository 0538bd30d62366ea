package once

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"once/internal/store"
)

// change holds the arguments of one write to a leased operation's row. It is sent as JSON to checkpointSQL, completeSQL
// or releaseSQL. Each statement unpacks the fields that it needs into a row with the alias w.
type change struct {
	// Op.withLease sets these.
	Key       Key       `json:"key"`
	Token     int64     `json:"token"`
	Claimed   time.Time `json:"claimed"`
	Holder    string    `json:"holder"`
	TTL       interval  `json:"ttl"`
	Abandoned bool      `json:"abandoned"` // CancelRequested, as of the claim
	Called    bool      `json:"called"`
	Unknown   bool      `json:"unknown"`
	Ref       string    `json:"ref,omitzero"`

	Events  []event   `json:"events,omitzero"`
	Stored  string    `json:"stored"` // JSON object, merged into the checkpoint
	State   State     `json:"new_state,omitzero"`
	Outcome Outcome   `json:"new_outcome,omitzero"`
	Result  string    `json:"new_result,omitzero"` // JSON
	Reason  Reason    `json:"new_reason,omitzero"`
	Error   string    `json:"new_error,omitzero"`
	Errors  int       `json:"new_errors"`
	Delay   interval  `json:"delay"`
	Until   time.Time `json:"until"`

	NeedsConsent bool `json:"new_needs_consent"`
}

// interval is a duration that is encoded as text that PostgreSQL can read as an interval.
type interval time.Duration

func (i interval) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%f seconds", time.Duration(i).Seconds()), nil
}

// withLease adds what every write carries to c: the lease's identity, for the fence, and the provider calls that are
// not on the timeline yet.
func (op *Op) withLease(c change) change {
	c.Key, c.Token, c.Claimed, c.Abandoned = op.lease.key, op.lease.token, op.lease.claimedAt, op.lease.abandoned
	c.Holder, c.TTL = op.client.config.Owner, interval(op.client.config.LeaseTTL)
	c.Called, c.Unknown, c.Ref = op.called, op.OutcomeUnknown, op.providerRef
	c.Events, c.Stored = slices.Concat(op.calls, c.Events), cmp.Or(c.Stored, "{}")
	return c
}

// checkpoint writes c and renews the lease.
func (op *Op) checkpoint(ctx context.Context, c change) error {
	if op.ended != nil {
		return op.ended
	}
	ttl := op.client.config.LeaseTTL
	updated, err := op.client.checkpoints.do(ctx, op.Key, op.withLease(c), ttl)
	if err != nil {
		return op.explain(err)
	}
	op.lease.extend(updated.sentAt.Add(ttl))
	op.UpdatedAt, op.DueAt, op.CancelRequested = updated.UpdatedAt, updated.DueAt, updated.CancelRequested
	// ConsentedAt must be as fresh as CancelRequested. An operator may have consented to sending a request again, and
	// then abandoned the operation during this run. The old value would look like consent to abandon it.
	op.ConsentedAt = updated.ConsentedAt
	op.Checkpoint, op.ProviderRef = updated.Checkpoint, updated.ProviderRef
	op.Error, op.calls = updated.Error, nil
	return nil
}

// reserve extends the lease, if necessary, so that it survives a period d in which the heartbeat cannot renew it. The
// extended lease may be longer than Config.LeaseTTL.
func (op *Op) reserve(ctx context.Context, d time.Duration) error {
	l, ttl := op.lease, op.client.config.LeaseTTL
	if l.remaining() >= d+ttl/2 {
		return nil
	}
	ttl = max(ttl, d+ttl*2/3)
	renewal := change{Key: l.key, Token: l.token, Claimed: l.claimedAt, TTL: interval(ttl), Stored: "{}"}
	updated, err := op.client.checkpoints.do(ctx, l.key, renewal, 0)
	if err != nil {
		return op.explain(err)
	}
	l.extend(updated.sentAt.Add(ttl))
	return nil
}

// checkpointSQL stores checkpoints and renews their leases. The WHERE clause of its UPDATE is the fence: the four
// conditions with which every write under a lease proves that the lease is still held.
//
//   - The fencing token rejects a worker whose lease was taken over.
//   - The claim time tells two leases apart when a failover has lost a claim and the same token is issued again.
//   - "owner IS NOT NULL" rejects a write after the lease has ended, because only a running operation has an owner.
//     Testing state = 'running' would mean the same, but a plan cached while the index operations_unfinished was nearly
//     empty could then scan that whole index instead of using the primary key.
//   - The expiry rejects a worker whose lease has expired but has not been taken over yet. This condition reads the
//     clock again instead of using w.now, because the lease may have expired while the statement waited for the row.
//
// Timeline events carry the writer's fencing token rather than the row's. If a bug ever let a former lease holder
// write, its outdated token would show on the timeline, where an audit could find it.
const checkpointSQL = `
	WITH writes AS (
		SELECT *, clock_timestamp() AS now
		FROM jsonb_to_recordset($1::text::jsonb)
			AS (key text, token bigint, claimed timestamptz, holder text, ttl interval,
				unknown boolean, ref text, events jsonb, stored text, new_error text)
		WHERE key = CASE WHEN $2 THEN key ELSE
			(SELECT op_key FROM /* schema */operations WHERE op_key = key FOR NO KEY UPDATE SKIP LOCKED) END
	), updated AS (
		UPDATE /* schema */operations
		SET updated_at = now, due_at = now + w.ttl,
			checkpoint = nullif(coalesce(checkpoint, '{}') || w.stored::jsonb, '{}'),
			outcome_unknown = outcome_unknown OR w.unknown,
			provider_ref = coalesce(w.ref, provider_ref),
			error = coalesce(w.new_error, error)
		FROM writes w
		WHERE op_key = w.key
			AND fence = w.token AND claimed_at = w.claimed AND owner IS NOT NULL AND due_at > clock_timestamp()
		RETURNING op_key, updated_at, due_at, checkpoint, cancel_requested, consented_at,
			coalesce(provider_ref, '') AS provider_ref, coalesce(error, '') AS error
	), timeline AS (
		INSERT INTO /* schema */operation_events (op_key, type, at, fence, owner, detail)
		SELECT op_key, e.type, least(w.claimed + e.offset_us * interval '1 microsecond', updated_at),
			w.token, w.holder, e.detail
		FROM updated
		JOIN writes w ON w.key = op_key,
			jsonb_to_recordset(w.events) AS e (type text, offset_us bigint, detail jsonb)
	)
	SELECT * FROM updated`

// explain translates the error of a write under the lease. If no row was updated, the lease is lost (see
// checkpointSQL).
//
// If PostgreSQL has refused the data, explain returns a StuckError. It also drops the unwritten checkpoint values.
// Otherwise the write that marks the operation stuck would include them, and be refused too.
func (op *Op) explain(err error) error {
	const dataException = "22" // the SQLSTATE class of JSON that jsonb refuses, such as half of a surrogate pair
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok && strings.HasPrefix(pgErr.Code, dataException) {
		op.values = nil
		return unstorable(err)
	}
	if errors.Is(err, ErrNotFound) {
		return errFenced
	}
	return err
}

// errFenced is the ErrLeaseLost of a write that reached the database and was rejected by the fence (see checkpointSQL).
// writeFailed adds such a rejection to the timeline. The Op's later writes fail with ErrLeaseLost without being sent,
// and a separate error keeps them from being recorded as rejections too.
var errFenced = fmt.Errorf("%w", ErrLeaseLost)

// encodeValues encodes the checkpoint values that have been stored since the last write. If that fails, it drops them.
// The write that marks the operation stuck would otherwise fail in the same way.
func (op *Op) encodeValues() (string, error) {
	if op.values == nil {
		return "{}", nil
	}
	values, err := store.Marshal(op.values)
	// PostgreSQL accepts deeper nesting than Go can decode. Reading such a checkpoint back would fail every write that
	// shares the statement (see group).
	if err == nil && !json.Valid(values) {
		err = errors.New("the checkpoint is nested too deeply")
	}
	if err != nil {
		op.values = nil
		return "", unstorable(err)
	}
	return string(values), nil
}

// unstorable returns the error that makes an operation stuck because its result cannot be encoded. A retry would repeat
// the effect and fail again.
func unstorable(err error) error {
	return &StuckError{Reason: ReasonInvalidResult, Err: fmt.Errorf("encoding a result: %w", err), OutcomeUnknown: true}
}

// writeFailed adds the action and the operation to a write's error, and returns nil if err is nil. If the fence has
// rejected the write, writeFailed records that on the timeline, and stops op from sending or writing anything more.
func (op *Op) writeFailed(ctx context.Context, action string, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, errFenced) {
		err, op.ended = ErrLeaseLost, ErrLeaseLost
		op.recordFenced(ctx, action)
	}
	return fmt.Errorf("%s %s %s with fencing token %d: %w", action, op.Kind, op.Key, op.Fence, err)
}

// recordFenced records a rejected write, with the provider calls that it would have stored.
func (op *Op) recordFenced(ctx context.Context, action string) {
	fencedWrites.Add(ctx, 1)
	op.client.config.Logger.WarnContext(ctx, "lease lost",
		"kind", op.Kind, "op_key", op.Key, "fence", op.Fence)

	type timedCall struct {
		CallInfo
		At time.Time `json:"at"`
	}
	var calls []timedCall
	for _, e := range op.calls {
		at := op.ClaimedAt.Add(time.Duration(e.OffsetUS) * time.Microsecond)
		calls = append(calls, timedCall{e.Detail.(CallInfo), at})
	}

	// The event is informational, so a failure to insert it must not hide ErrLeaseLost.
	ctx, cancel := withGrace(ctx, stopGrace)
	defer cancel()
	ctx, stop := context.WithTimeout(ctx, statementTimeout)
	defer stop()
	detail, _ := store.Marshal(map[string]any{"refused": action, "calls": calls})
	_, _ = op.client.db.Exec(ctx, `
		INSERT INTO /* schema */operation_events (op_key, type, fence, owner, detail)
		VALUES ($1, 'fenced_off', $2, $3, jsonb_strip_nulls($4::text::jsonb))`,
		op.Key, op.Fence, op.client.config.Owner, string(detail))
}

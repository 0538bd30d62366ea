package once

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"once/internal/store"
)

// change is one write under a lease. Statements receive it as JSON, and see it as the row w.
type change struct {
	Key     Key        `json:"key"`
	Token   int64      `json:"token"`
	Claimed *time.Time `json:"claimed"`
	Holder  string     `json:"holder"`
	TTL     interval   `json:"ttl"`
	Called  bool       `json:"called"`
	Unknown bool       `json:"unknown"`
	Ref     string     `json:"ref,omitzero"`
	Stored  string     `json:"stored"` // JSON object
	Events  []event    `json:"events,omitzero"`

	// Op.write sets the fields above, and its caller sets those that its statement needs.
	Outcome Outcome   `json:"new_outcome,omitzero"`
	Result  string    `json:"new_result,omitzero"` // JSON
	Reason  Reason    `json:"new_reason,omitzero"`
	Error   string    `json:"new_error,omitzero"`
	Delay   interval  `json:"delay"`
	Until   time.Time `json:"until"`
}

const changeColumns = `key text, token bigint, claimed timestamptz, holder text, ttl interval, called boolean,
	unknown boolean, ref text, stored text, events jsonb,
	new_outcome text, new_result text, new_reason text, new_error text, delay interval, until timestamptz`

type interval time.Duration

func (i interval) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%f seconds", time.Duration(i).Seconds()), nil
}

const (
	// leaseHeld guards every write. The fencing token rejects a worker whose lease was taken over. The expiry
	// rejects one whose lease has expired but has not been taken over yet. The claim time tells two leases apart
	// when a failover has lost a claim and the same token is issued again.
	//
	// Only a running operation has an owner. With state = 'running', a plan cached while operations_unfinished was
	// nearly empty could scan that whole index instead of using the primary key.
	leaseHeld = `op_key = w.key AND fence = w.token AND claimed_at = w.claimed
		AND owner IS NOT NULL AND due_at > clock_timestamp()`

	setRenewed    = `due_at = clock_timestamp() + w.ttl`
	setCheckpoint = `
		checkpoint = nullif(coalesce(checkpoint, '{}') || w.stored::jsonb, '{}'),
		outcome_unknown = outcome_unknown OR w.unknown`
)

const (
	oneChange    = `jsonb_to_record($1::text::jsonb) AS (` + changeColumns + `)`
	groupChanges = `jsonb_to_recordset($1::text::jsonb) AS (` + changeColumns + `) ` + whereLocked
)

var checkpointSQL = writeSQL(groupChanges, setRenewed+`, `+setCheckpoint)

// writeSQL returns a statement that applies changes and adds their events to the timeline. Events carry the
// writer's token rather than the row's, so that verification would detect a stale write.
func writeSQL(changes, set string) string {
	return `
		WITH writes AS (
			SELECT * FROM ` + changes + `
		), updated AS (
			UPDATE /* schema */operations
			SET updated_at = clock_timestamp(), provider_ref = coalesce(w.ref, provider_ref), ` + set + `
			FROM writes w
			WHERE ` + leaseHeld + `
			RETURNING ` + store.Columns + `
		), timeline AS (
			INSERT INTO /* schema */operation_events (op_key, type, at, fence, owner, detail)
			SELECT op_key, e.type, least(claimed_at + e.offset_us * interval '1 microsecond', updated_at),
				w.token, w.holder, e.detail
			FROM updated
			JOIN writes w ON w.key = op_key,
				jsonb_to_recordset(w.events) AS e (type text, offset_us bigint, detail jsonb)
		)
		SELECT * FROM updated`
}

// update applies the SET clause in a statement of its own. If fn is not nil, it runs next, in the same transaction.
func (op *Op) update(ctx context.Context, set string, c change, fn func(pgx.Tx) error) error {
	sql := writeSQL(oneChange, set)
	return op.write(c, func(c change) (updated Operation, _ error) {
		encoded, err := store.Marshal(c)
		if err != nil {
			return updated, err
		}
		if fn == nil {
			return op.explain(store.QueryOne[Operation](ctx, op.client.db, sql, string(encoded)))
		}
		err = op.client.inTx(ctx, func(tx pgx.Tx) (err error) {
			updated, err = op.explain(store.QueryOne[Operation](ctx, op.client.schema.On(tx), sql, string(encoded)))
			if err != nil {
				return err
			}
			return fn(tx)
		})
		return updated, err
	})
}

// write passes c to send, together with the lease and everything that the Op has buffered.
func (op *Op) write(c change, send func(change) (Operation, error)) (err error) {
	if op.crash != nil {
		return op.crash
	}
	c.Key, c.Token, c.Claimed, c.Holder = op.Key, op.Fence, op.ClaimedAt, op.client.config.Owner
	c.TTL = interval(op.client.config.LeaseTTL)
	c.Called, c.Unknown, c.Ref = op.called, op.OutcomeUnknown, op.providerRef
	c.Events = slices.Concat(op.calls, c.Events)
	if c.Stored, err = op.takeValues(); err != nil {
		return err
	}
	updated, err := send(c)
	if err == nil {
		op.Operation, op.calls, op.values = updated, nil, nil
	}
	return err
}

// explain converts the error of a write's statement.
func (op *Op) explain(updated Operation, err error) (Operation, error) {
	const dataException = "22" // the SQLSTATE class of JSON that jsonb refuses, such as half of a surrogate pair
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok && strings.HasPrefix(pgErr.Code, dataException) {
		op.values = nil
		return updated, unstorable(err)
	}
	if errors.Is(err, ErrNotFound) {
		return updated, ErrLeaseLost
	}
	return updated, err
}

// takeValues encodes the unwritten values. If that fails it drops them, so that the operation can be marked stuck.
func (op *Op) takeValues() (string, error) {
	if op.values == nil {
		return "{}", nil
	}
	values, err := store.Marshal(op.values)
	if err == nil && !json.Valid(values) { // a row that cannot be decoded would fail its whole group
		err = errors.New("the checkpoint is nested too deeply")
	}
	if err != nil {
		op.values = nil
		return "", unstorable(err)
	}
	return string(values), nil
}

// unstorable stops an operation whose result cannot be encoded. A retry would repeat the effect and fail again.
func unstorable(err error) error {
	return &StuckError{Reason: reasonInvalidResult, Err: fmt.Errorf("encoding a result: %w", err), OutcomeUnknown: true}
}

// writeFailed wraps err, if not nil, and adds a rejected write to the timeline.
func (op *Op) writeFailed(ctx context.Context, action string, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, ErrLeaseLost) {
		fencedWrites.Add(ctx, 1)
		op.client.config.Logger.WarnContext(ctx, "lease lost", "kind", op.Kind, "op_key", op.Key, "fence", op.Fence)

		// The rejected write did not store the buffered provider calls, so record them in the fenced_off event.
		type timedCall struct {
			CallInfo
			At time.Time `json:"at"`
		}
		var calls []timedCall
		for _, e := range op.calls {
			at := op.ClaimedAt.Add(time.Duration(e.OffsetUS) * time.Microsecond)
			calls = append(calls, timedCall{e.Detail.(CallInfo), at})
		}
		op.calls = nil

		// The event is informational, so a failure to insert it must not hide ErrLeaseLost.
		detail, _ := store.Marshal(map[string]any{"refused": action, "calls": calls})
		_, _ = op.client.db.Exec(ctx, `
			INSERT INTO /* schema */operation_events (op_key, type, fence, owner, detail)
			VALUES ($1, 'fenced_off', $2, $3, jsonb_strip_nulls($4::text::jsonb))`,
			op.Key, op.Fence, op.client.config.Owner, string(detail))
	}
	return fmt.Errorf("%s %s %s with fencing token %d: %w", action, op.Kind, op.Key, op.Fence, err)
}

package once

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"once/internal/store"
)

// Op is an operation under a lease: a worker's exclusive, time-limited right to run it. Once the lease has expired,
// every write returns ErrLeaseLost and changes nothing. An Op is not safe for concurrent use.
type Op struct {
	Operation      // as of the claim or the latest write
	Early     bool // claimed with RunOptions.Early

	client *Client
	// deadline is the expiry on the local monotonic clock. It is measured from before the claim or renewal was
	// sent, so it is never later than the expiry in the database.
	deadline time.Time
	started  time.Time // when the claim returned, on the local clock
	forced   bool      // claimed with RunOptions.Force
	called   bool      // the provider was called under this lease
	steps    []string  // the steps that Call has returned a result for
	crash    error     // from Config.Hook; nothing is sent or written after it

	onCommit  []func(context.Context, pgx.Tx) error
	onFailure []func(context.Context, pgx.Tx, error) error

	// These are stored with the next write.
	calls       []event
	values      map[string]any
	providerRef string
}

// event is a timeline entry that an Op has yet to write. Package onceadmin documents the types and details.
type event struct {
	Type     string `json:"type"`
	OffsetUS int64  `json:"offset_us,omitempty"` // microseconds after the claim; 0 means the time of the write
	Detail   any    `json:"detail"`
}

// Age returns the time from the operation's creation, or its Options.RunAt, to the lease's latest write.
func (op *Op) Age() time.Duration { return op.UpdatedAt.Sub(op.CreatedAt) }

// OnCommit adds a change that commits together with the operation's result if the handler succeeds. An error from fn
// rolls both back, and is treated as if the handler had returned it. fn may run again if the transaction is retried.
func (op *Op) OnCommit(fn func(ctx context.Context, tx pgx.Tx) error) {
	op.onCommit = append(op.onCommit, fn)
}

// OnFailure is like OnCommit, for an operation that is declined, failed or canceled. fn receives the handler's error.
func (op *Op) OnFailure(fn func(ctx context.Context, tx pgx.Tx, cause error) error) {
	op.onFailure = append(op.onFailure, fn)
}

// Store sets a named value in the checkpoint, which later leases can Load until the operation is done. The value is
// encoded as JSON by the next write: Save, or the end of the lease.
func (op *Op) Store(name string, value any) {
	if op.values == nil {
		op.values = map[string]any{}
	}
	op.values[name] = value
}

// Load decodes a named value from the checkpoint, or leaves v unchanged if there is none. It does not see a Store that
// has yet to be written.
func (op *Op) Load(name string, v any) error {
	var values map[string]json.RawMessage
	if json.Unmarshal(op.Checkpoint, &values) != nil || values[name] == nil {
		return nil
	}
	if err := json.Unmarshal(values[name], v); err != nil {
		return &StuckError{Reason: reasonInvalidResult, Err: fmt.Errorf("decoding the checkpoint %q: %w", name, err)}
	}
	return nil
}

// SetProviderRef sets the provider's ID for the effect, by which operators and webhooks can find the operation.
// It is stored by the next write.
func (op *Op) SetProviderRef(id string) { op.providerRef = store.CleanText(id) }

// Save writes the checkpoint, so that it survives a crash, and renews the lease.
func (op *Op) Save(ctx context.Context) error {
	start := time.Now()
	if err := op.update(ctx, setRenewed+`, `+setCheckpoint, pgx.NamedArgs{}, nil); err != nil {
		return op.writeFailed(ctx, "checkpointing", err)
	}
	op.deadline = start.Add(op.client.config.LeaseTTL)
	return op.hook(ctx, "checkpoint.after")
}

// Renew extends the lease by a full TTL. It is needed only during long work that neither calls a provider nor saves.
func (op *Op) Renew(ctx context.Context) error {
	start := time.Now()
	tag, err := op.client.db.Exec(ctx, `UPDATE operations SET `+setRenewed+` WHERE `+leaseHeld, pgx.NamedArgs{
		"key": op.Key, "fence": op.Fence, "claimed_at": op.ClaimedAt, "ttl": op.client.config.LeaseTTL,
	})
	if err == nil && tag.RowsAffected() == 0 {
		err = ErrLeaseLost
	}
	if err != nil {
		return op.writeFailed(ctx, "renewing", err)
	}
	op.deadline = start.Add(op.client.config.LeaseTTL)
	return nil
}

func (op *Op) hook(ctx context.Context, step string) error {
	if op.crash == nil {
		op.crash = op.client.hook(ctx, op.Kind, step)
	}
	return op.crash
}

const (
	// leaseHeld guards every write. The fencing token rejects a worker whose lease was taken over. The expiry
	// rejects one whose lease has expired but has not been taken over yet. The claim time tells two leases apart
	// when a failover has lost a claim and the same token is issued again.
	//
	// Only a running operation has an owner. With state = 'running', a plan cached while operations_unfinished was
	// nearly empty could scan that whole index instead of using the primary key.
	leaseHeld = `op_key = @key AND fence = @fence AND claimed_at = @claimed_at
		AND owner IS NOT NULL AND due_at > clock_timestamp()`

	setRenewed    = `due_at = clock_timestamp() + @ttl::interval`
	setCheckpoint = `
		checkpoint = nullif(coalesce(checkpoint, '{}') || @values::text::jsonb, '{}'),
		outcome_unknown = outcome_unknown OR @unknown`
)

// update applies the SET clause under the fencing token. The same statement adds the buffered calls and the given
// events to the timeline. If fn is not nil, it runs afterwards in the same transaction.
func (op *Op) update(
	ctx context.Context, set string, args pgx.NamedArgs, fn func(pgx.Tx) error, events ...event,
) error {
	if op.crash != nil {
		return op.crash
	}
	values, err := op.takeValues()
	if err != nil {
		return err
	}
	timeline, err := store.Marshal(slices.Concat(op.calls, events))
	if err != nil {
		return err
	}
	maps.Copy(args, pgx.NamedArgs{
		"key": op.Key, "fence": op.Fence, "claimed_at": op.ClaimedAt, "owner": op.client.config.Owner,
		"ttl": op.client.config.LeaseTTL, "called": op.called, "unknown": op.OutcomeUnknown,
		"ref": op.providerRef, "values": values, "events": string(timeline),
	})

	var updated Operation
	write := func(db store.DB) (err error) {
		// Events carry the writer's token rather than the row's, so that verification would detect a stale write.
		updated, err = store.QueryOne[Operation](ctx, db, `
			WITH updated AS (
				UPDATE operations
				SET updated_at = clock_timestamp(), provider_ref = coalesce(nullif(@ref, ''), provider_ref), `+set+`
				WHERE `+leaseHeld+`
				RETURNING `+store.Columns+`
			), events AS (
				INSERT INTO operation_events (op_key, type, at, fence, owner, detail)
				SELECT op_key, e.type, least(claimed_at + e.offset_us * interval '1 microsecond', updated_at),
					@fence, @owner, e.detail
				FROM updated, jsonb_to_recordset(nullif(@events::text::jsonb, 'null'))
					AS e (type text, offset_us bigint, detail jsonb)
			)
			SELECT * FROM updated`, args)
		if errors.Is(err, ErrNotFound) {
			return ErrLeaseLost
		}
		if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok && strings.HasPrefix(pgErr.Code, dataException) {
			op.values = nil
			return unstorable(err)
		}
		return err
	}

	if fn == nil {
		err = write(op.client.db)
	} else {
		err = op.client.inTx(ctx, func(tx pgx.Tx) error {
			if err := write(op.client.schema.On(tx)); err != nil {
				return err
			}
			return fn(tx)
		})
	}
	if err == nil {
		op.Operation, op.calls, op.values = updated, nil, nil
	}
	return err
}

// dataException is the SQLSTATE class of valid JSON that jsonb refuses, such as half of a surrogate pair.
const dataException = "22"

// takeValues encodes the unwritten values. If that fails it drops them, so that the operation can be marked stuck.
func (op *Op) takeValues() (string, error) {
	if op.values == nil {
		return "{}", nil
	}
	values, err := store.Marshal(op.values)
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
			INSERT INTO operation_events (op_key, type, fence, owner, detail)
			VALUES ($1, 'fenced_off', $2, $3, jsonb_strip_nulls($4::text::jsonb))`,
			op.Key, op.Fence, op.client.config.Owner, string(detail))
	}
	return fmt.Errorf("%s %s %s with fencing token %d: %w", action, op.Kind, op.Key, op.Fence, err)
}

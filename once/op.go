package once

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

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
	if err := op.write(change{}, func(c change) (Operation, error) {
		return op.explain(op.client.checkpoints.do(ctx, op.Key, c))
	}); err != nil {
		return op.writeFailed(ctx, "checkpointing", err)
	}
	op.deadline = start.Add(op.client.config.LeaseTTL)
	return op.hook(ctx, "checkpoint.after")
}

// Renew extends the lease by a full TTL. It is needed only during long work that neither calls a provider nor saves.
func (op *Op) Renew(ctx context.Context) error {
	start := time.Now()
	tag, err := op.client.db.Exec(ctx, `
		UPDATE /* schema */operations
		SET `+setRenewed+`
		FROM (SELECT $1::text, $2::bigint, $3::timestamptz, $4::interval) w (key, token, claimed, ttl)
		WHERE `+leaseHeld, op.Key, op.Fence, op.ClaimedAt, op.client.config.LeaseTTL)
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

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
	Operation // as of the claim or the latest write

	client  *Client
	lease   *lease
	gate    *stepGate
	started time.Time // when the claim returned, on the local clock
	held    bool      // the heartbeat is renewing the lease
	called  bool      // the provider was called under this lease
	steps   []string  // the steps that Call has returned a result for, and "" for each effect of an adapter
	ended   error     // a crash from the fault hook, or ErrLeaseLost; nothing is sent or written after it

	reached     []string // the steps that this run has called, by their names in the checkpoint; see steps.go
	adapterStep string   // the checkpoint name of the latest step of Adapter.RunStep
	usedNames   []string // the names of the steps of Call and Adapter.WrapCall that have succeeded in this run
	statusCheck bool     // see IsStatusCheck
	ownProtocol bool     // the handler has called Adapter.AcceptAbandon

	// These decide how an abandoned operation ends. See abandon.go.
	handled  bool // the handler has been called, and so has had the chance to register OnFailure
	accepted bool // an adapter handles any Abandon: its step is running or has failed, or it called AcceptAbandon
	inStep   bool // the latest step of Call is running or has failed
	tracked  bool // Adapter.Track has let a request through in this run

	onCommit  []func(context.Context, pgx.Tx) error
	onFailure []func(context.Context, pgx.Tx, error) error
	onRelease func(error) error // see Adapter.OnRelease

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

// Age returns how old the operation was at the claim or, if later, at this run's latest write. It uses the database's
// clock, and does not advance between writes. The age counts from CreatedAt, which is Options.RunAt if that was set.
func (op *Op) Age() time.Duration { return op.UpdatedAt.Sub(op.CreatedAt) }

// IsStatusCheck reports whether the operation is running because of [Client.Wake] or RunOptions.Early, rather than
// because it was due or an operator has retried it.
func (op *Op) IsStatusCheck() bool { return op.statusCheck }

// OnCommit adds a change that commits together with the operation's result if the handler succeeds. An error from fn
// rolls both back, and is treated as if the handler had returned it.
//
// fn may run again, because the transaction is retried after a deadlock, or if it does not get a lock at once.
// PostgreSQL ends the transaction if it is idle for Config.LeaseTTL.
//
// fn must not end the transaction. tx.Commit returns an error. If fn executes COMMIT or ROLLBACK as SQL, the library
// refuses the statement and marks the operation stuck. It also refuses a function body that is written as BEGIN
// ATOMIC, because it mistakes the body's END for a COMMIT.
//
// The library cannot refuse what fn sends through tx.Conn. A COMMIT sent that way commits the result too, so the
// operation is done. A ROLLBACK sent that way discards the result, and the library marks the operation stuck. Any
// change that fn then sends through tx.Conn commits on its own. That change is repeated if an operator retries the
// operation, or if the worker dies before marking it stuck.
func (op *Op) OnCommit(fn func(ctx context.Context, tx pgx.Tx) error) {
	op.onCommit = append(op.onCommit, fn)
}

// OnFailure is like OnCommit, for an operation that is declined, failed or canceled. fn receives the handler's error.
func (op *Op) OnFailure(fn func(ctx context.Context, tx pgx.Tx, cause error) error) {
	op.onFailure = append(op.onFailure, fn)
}

// handlerPrefix keeps a handler's values apart from those of steps and adapters.
const handlerPrefix = "handler:"

// Store sets a named value in the checkpoint, which later leases can Load until the operation is done. The value is
// encoded as JSON by the next write: Save, or the end of the lease.
func (op *Op) Store(name string, value any) { op.store(handlerPrefix+name, value) }

func (op *Op) store(name string, value any) {
	if op.values == nil {
		op.values = map[string]any{}
	}
	op.values[name] = value
}

// Load decodes a named value from the checkpoint, or leaves v unchanged if there is none. A value passed to [Op.Store]
// is visible only after the next write, such as [Op.Save].
func (op *Op) Load(name string, v any) error { return op.load(handlerPrefix+name, v) }

func (op *Op) load(name string, v any) error {
	var values map[string]json.RawMessage
	if json.Unmarshal(op.Checkpoint, &values) != nil || values[name] == nil {
		return nil
	}
	if err := json.Unmarshal(values[name], v); err != nil {
		return &StuckError{Reason: ReasonInvalidResult, Err: fmt.Errorf("decoding the checkpoint %q: %w", name, err)}
	}
	return nil
}

// SetProviderRef sets the provider's ID for the effect, by which operators and webhooks can find the operation.
// It is stored by the next write.
func (op *Op) SetProviderRef(id string) { op.providerRef = store.CleanText(id) }

// Save writes the checkpoint, so that it survives a crash, and renews the lease.
func (op *Op) Save(ctx context.Context) error {
	if err := op.write(ctx); err != nil {
		return err
	}
	return op.hook(ctx, "checkpoint.after")
}

func (op *Op) write(ctx context.Context) error {
	stored, err := op.encodeValues()
	if err != nil {
		return err
	}
	if err := op.checkpoint(ctx, change{Stored: stored}); err != nil {
		return op.writeFailed(ctx, "checkpointing", err)
	}
	op.values = nil
	return nil
}

func (op *Op) hook(ctx context.Context, step string) error {
	if op.ended == nil && op.client.config.Hooks.Fault != nil {
		defer op.lease.pause()()
		op.ended = op.client.hook(ctx, op.Kind, step)
	}
	return op.ended
}

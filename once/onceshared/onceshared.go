// Package onceshared has the parts of package once that only its adapters, its tests and the shop use. It is not for
// services: it bypasses safeguards, and any release may change it.
package onceshared

import (
	"context"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
)

var core = store.Core.(store.Unexported[*once.Client, *once.Op, once.Operation, once.Config, once.Key, once.CallInfo])

type (
	// Details is the type of once.Operation.Internal.
	Details = store.Details
	// Hooks replace how a client runs transactions, and inject faults.
	Hooks = store.Hooks
	// RunOptions are the options of [Run] and [Claim].
	RunOptions = store.RunOptions
)

// RowToOperation scans a row of adminshared.ColumnsSQL.
func RowToOperation(row pgx.CollectableRow) (once.Operation, error) {
	op, err := store.ScanOperation(row)
	return op.(once.Operation), err
}

// WithHooks returns config with hooks.
func WithHooks(config once.Config, hooks Hooks) *once.Config {
	*core.Hooks(&config) = hooks
	return &config
}

// HooksOf returns the hooks of config.
func HooksOf(config once.Config) Hooks { return *core.Hooks(&config) }

// Run is [once.Client.Run] with more options.
func Run(ctx context.Context, c *once.Client, key once.Key, opts RunOptions) (once.Operation, error) {
	return core.Run(c, ctx, key, opts)
}

// IsStatusCheck reports whether op runs because of [once.Client.Wake] or RunOptions.Early.
func IsStatusCheck(op *once.Op) bool { return core.IsStatusCheck(op) }

// Lease is an operation that has been claimed without a handler.
type Lease struct{ *once.Op }

// Claim leases an operation without calling a handler, for example to send several operations in one request. The
// caller must call [Lease.Finish]; otherwise the lease expires, as after a crash. The lease is renewed only during a
// request, and by [once.Op.Save] and [Renew].
//
// Claim returns once.ErrNotFound, once.ErrLeaseHeld or once.ErrNotDue. An operation that is done is not due.
func Claim(ctx context.Context, c *once.Client, key once.Key, opts RunOptions) (Lease, error) {
	op, err := core.Claim(c, ctx, key, opts)
	return Lease{op}, err
}

// Finish ends the lease as if a handler had returned result and cause. It returns nil once it has recorded that.
// Otherwise the lease expires, and the operation runs again.
func (l Lease) Finish(ctx context.Context, result any, cause error) error {
	return core.Finish(l.Op, ctx, result, cause)
}

// Renew is [once.Op.Save] without its fault point. It shows that the lease is held, and reads any request to abandon.
func Renew(ctx context.Context, op *once.Op) error { return core.Renew(op, ctx) }

// Track runs fn, which sends one request to a provider, and returns its error. Unlike [once.Call], it does nothing to
// keep the request from being repeated.
//
// The returned CallInfo is added to the timeline with the next write, and makes the outcome unknown if it is Lost.
// Track returns an error without calling fn if the lease is lost, or if the operation is abandoned and the handler has
// not called [AcceptAbandon].
func Track(ctx context.Context, op *once.Op, fn func(ctx context.Context) (once.CallInfo, error)) error {
	return core.Track(op, ctx, fn)
}

// AcceptAbandon declares that the handler has a protocol of its own. It keeps its runs from repeating an effect, and it
// carries out CancelRequested itself: it then causes no effect, and succeeds only if the effect has already happened.
func AcceptAbandon(op *once.Op) { core.AcceptAbandon(op) }

// BeginStep makes an adapter's method a step like those of [once.Call], unless the handler has called [AcceptAbandon].
// Defer end with the method's error. The method carries out CancelRequested, and calls [RecordStep] before it sends.
func BeginStep(op *once.Op, name string) (end func(*error)) { return core.BeginStep(op, name) }

// RecordStep records the current step with the next write, unless the operation is abandoned. If the step is new, the
// caller must make that write before its effect can happen. It returns an error instead if this run has passed over a
// step that is recorded.
func RecordStep(op *once.Op) (isNew bool, _ error) { return core.RecordStep(op) }

// Load is [once.Op.Load] for an adapter's values, which a handler cannot reach.
func Load(op *once.Op, name string, v any) error { return core.Load(op, name, v) }

// Store is [once.Op.Store] for an adapter's values.
func Store(op *once.Op, name string, value any) { core.Store(op, name, value) }

package once

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Driver has the methods of a [Client] that can defeat its safeguards. Get one from [Client.Driver].
type Driver struct{ client *Client }

// Driver is for adapters and test harnesses, such as packages oncestripe and oncetest. It also serves an
// application that reconciles its operations with a provider. Most services do not need it.
//
// A minor release may change the Driver's methods.
func (c *Client) Driver() Driver { return Driver{c} }

// Pool returns the pool that was passed to [NewClient]. Its statements are not qualified with Config.Schema.
func (d Driver) Pool() *pgxpool.Pool { return d.client.pool }

// HasHandler reports whether [Kind.Handle] has registered a handler for the kind with the given name.
func (d Driver) HasHandler(kind string) bool { return d.client.handlers[kind].run != nil }

// AddTask is like [Client.Every], but may be called while the sweeper is running, as from a handler. Only the first
// call with a given name adds a task, so a handler may call it on every run. The sweeper checks once a minute whether
// such a task is due.
func (d Driver) AddTask(name string, interval time.Duration, run func(ctx context.Context) error) {
	late := &d.client.late
	late.byName.LoadOrStore(name, task{name: name, row: name, interval: interval, run: run})
	late.markAdded()
}

// RunTasks runs the tasks of [Client.Every] that are due, and waits for them. Unlike [Client.Sweep], it runs no
// operation.
func (d Driver) RunTasks(ctx context.Context) { d.client.runTasks(ctx) }

// DisablePacing asks adapters not to delay operations merely to spare their provider, as oncestripe does for syncs.
// Such delays depend on the machine's speed, so a test that must take the same steps every time turns them off. Call it
// before the client runs anything.
func (d Driver) DisablePacing() { d.client.pacingDisabled = true }

// PacingDisabled reports whether [Driver.DisablePacing] has been called.
func (d Driver) PacingDisabled() bool { return d.client.pacingDisabled }

// ForceRun is [Client.Run], except that it also claims any stuck operation. Use it only when the provider shows that
// the effect has happened.
//
// A stuck operation normally runs again because an operator has retried it, so the handler may take a forced run for an
// operator's approval. To let the handler tell them apart, set opts.Early: [Op.IsStatusCheck] then returns true.
func (d Driver) ForceRun(ctx context.Context, key Key, opts *RunOptions) (Operation, error) {
	return d.client.Run(ctx, key, forced(opts))
}

// ForceClaim is [Client.Claim], except that it also claims any stuck operation. Use it as you would ForceRun.
func (d Driver) ForceClaim(ctx context.Context, key Key, opts *RunOptions) (Lease, error) {
	return d.client.Claim(ctx, key, forced(opts))
}

func forced(opts *RunOptions) *RunOptions {
	o := orZero(opts)
	o.force = true
	return &o
}

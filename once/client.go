package once

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once/internal/store"
)

// Config configures a Client. Every field is optional.
type Config struct {
	Schema   string        // the PostgreSQL schema of the tables; by default, search_path decides
	Owner    string        // identifies this process as a lease holder; default "host/pid"
	LeaseTTL time.Duration // how long a lease lasts without renewal; default 15 seconds
	Logger   *slog.Logger  // default slog.Default()

	// Timeout limits each run of a handler, unless [Kind.WithTimeout] says otherwise. The default is one minute.
	Timeout time.Duration

	// Concurrency is how many handlers the sweeper runs at once if the client has no Queue. The default is 500.
	// If the client has several kinds, one kind gets about three quarters of that at most.
	Concurrency int
	// ShutdownGrace is how long the sweeper's handlers may run on after its context is done; default 10 seconds.
	ShutdownGrace time.Duration

	// Hooks are for instrumentation and fault injection. Most services leave them unset.
	Hooks Hooks
}

// Hooks replace or observe parts of a client. All are optional.
type Hooks struct {
	// InTx runs a transaction on the client's pool. The isolation level must be READ COMMITTED.
	InTx func(ctx context.Context, pool *pgxpool.Pool, fn func(pgx.Tx) error) error

	// Fault is called at named points in an operation's run, such as "invoice.claim.after". An error acts like a crash
	// at that point. The lease is not renewed during the call, so blocking acts like a frozen process.
	Fault func(ctx context.Context, point string) error

	// StepBlocked is called when the library refuses to begin a step; see [Call]. That happens if the previous step has
	// failed or is still running, or if the handler has already returned. err names the blocked step.
	//
	// The hook runs in the blocked step's goroutine, at most once per step in each run.
	//
	// It is also called at the end of a run whose handler has ignored an error that leaves its last step unfinished.
	StepBlocked func(ctx context.Context, kind string, err error)
}

// Client enqueues and runs operations. Any number of processes can share a database.
//
// Register handlers, tasks and the queue first. After that, a Client is safe for concurrent use.
type Client struct {
	config   Config
	pool     *pgxpool.Pool
	schema   store.Schema
	db       store.DB // pool, in schema
	queue    Queue
	handlers map[string]handler
	tasks    []task
	late     lateTasks

	claims, checkpoints group
	heartbeat           heartbeat
	// commits is a semaphore for the transactions that run OnCommit or OnFailure changes. A change that also uses the
	// pool needs a second connection, and would never get it if such transactions held them all. So there is one slot
	// fewer than the pool has connections.
	commits chan struct{}
	line    line
	// isolated is the set of kinds for which this process is running an isolated operation; see isolate.go.
	isolated sync.Map

	pacingDisabled bool // see Driver.DisablePacing
}

type handler struct {
	run     func(context.Context, *Op) (any, error)
	timeout time.Duration // 0 means Config.Timeout
}

// NewClient returns a Client that uses pool. config may be nil.
func NewClient(pool *pgxpool.Pool, config *Config) *Client {
	c := orZero(config)
	host, _ := os.Hostname()
	c.Owner = cmp.Or(c.Owner, fmt.Sprint(host, "/", os.Getpid()))
	c.LeaseTTL = cmp.Or(c.LeaseTTL, 15*time.Second)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	c.Timeout = cmp.Or(c.Timeout, time.Minute)
	c.Concurrency = cmp.Or(c.Concurrency, 500)
	c.ShutdownGrace = cmp.Or(c.ShutdownGrace, 10*time.Second)
	if c.Hooks.InTx == nil {
		c.Hooks.InTx = store.InTx
	}

	initCounters()
	schema := store.Schema(c.Schema)
	client := &Client{
		config: c, pool: pool, schema: schema, db: schema.On(pool),
		handlers: map[string]handler{}, commits: make(chan struct{}, max(pool.Config().MaxConns-1, 1)),
	}
	client.heartbeat = heartbeat{
		client: client, leases: map[*lease]context.CancelCauseFunc{}, watches: map[*stallWatch]struct{}{},
	}
	client.line = line{client: client, places: make(chan struct{}, linePlaces), retrying: make(chan struct{}, 1)}
	client.late.added, client.late.markAdded = context.WithCancel(context.Background())
	client.claims = group{client: client, sql: claimSQL}
	client.checkpoints = group{client: client, sql: checkpointSQL}
	return client
}

// Config returns the client's configuration, with the defaults filled in.
func (c *Client) Config() Config { return c.config }

// Timeout returns the limit on each run of a kind's handler.
func (c *Client) Timeout(kind string) time.Duration {
	return cmp.Or(c.handlers[kind].timeout, c.config.Timeout)
}

// Queue delivers operations to [Client.Run], normally through a job queue. Package onceriver provides one.
type Queue interface {
	// DeliverTx runs in the transaction that enqueues or sweeps the operations, so it must not wait for them to run.
	// Duplicate and lost deliveries are both harmless.
	DeliverTx(ctx context.Context, tx pgx.Tx, deliveries []Delivery) error
}

// Delivery asks a Queue to have an operation run.
type Delivery struct {
	Key         Key
	Kind        string
	Traceparent string
	// Recovery means that the operation's lease has expired. It should not wait behind a backlog.
	Recovery bool
	// Unclaimed is 0 unless the operation was delivered before and no worker has claimed it since. It is then the age
	// of the earlier delivery, which is either lost or still queued.
	Unclaimed time.Duration
}

// SetQueue makes the client deliver operations through q. Without a queue, the sweeper runs them itself.
func (c *Client) SetQueue(q Queue) { c.queue = q }

// Get returns the operation with the given key, or ErrNotFound.
func (c *Client) Get(ctx context.Context, key Key) (Operation, error) {
	return store.Get[Operation](ctx, c.db, key)
}

// kinds returns the kinds that have a handler. The slice is not nil.
func (c *Client) kinds() []string { return slices.AppendSeq([]string{}, maps.Keys(c.handlers)) }

func (c *Client) inTx(ctx context.Context, fn func(pgx.Tx) error) error {
	return c.config.Hooks.InTx(ctx, c.pool, fn)
}

// dedicatedPool returns a pool whose connections are opened on first use, in the same way as the client's others.
func (c *Client) dedicatedPool(size int32) (*pgxpool.Pool, error) {
	config := c.pool.Config()
	config.MaxConns, config.MinConns, config.MinIdleConns = size, 0, 0
	return pgxpool.NewWithConfig(context.Background(), config)
}

// hook calls Hooks.Fault, if it is set, with the point "<kind>.<step>".
func (c *Client) hook(ctx context.Context, kind, step string) error {
	if c.config.Hooks.Fault == nil {
		return nil
	}
	return c.config.Hooks.Fault(ctx, kind+"."+step)
}

// withGrace returns a context that outlives ctx by the duration grace.
func withGrace(ctx context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	extended, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(grace, cancel) })
	return extended, func() { stop(); cancel() }
}

func orZero[T any](options *T) (value T) {
	if options != nil {
		value = *options
	}
	return value
}

// Package once makes an effect happen once, although the request for it may arrive many times.
//
// An operation is a row in PostgreSQL whose [Key] is derived from what the operation is, such as "charge order
// ord_1, attempt 1". Every duplicate therefore finds the same row. A [Store] has three entry points:
//
//   - [Store.Plan] records an operation in the caller's transaction.
//   - [Store.Do] performs an external effect under a [Lease]. The effect runs at least once, always with the same
//     key, so a provider that supports idempotency keys applies it once. The result is stored exactly once.
//     [Store.ClaimBatch] is its variant for a provider that takes several operations in one request.
//   - [Store.RunTx] performs a local effect exactly once: the change and its result commit together.
//
// Each claim increments the operation's fencing token, and each later write is conditional on that token, so a
// worker that has lost its lease cannot change anything. A [Sweeper] redelivers operations whose worker or message
// was lost. [Queries] reads operations, and [Commands] changes them without a lease.
// [Queries.Attention] reports those that are stuck or taking too long.
//
// Lease times come from the database clock. The package needs only the tables in [Schema].
package once

import (
	"cmp"
	_ "embed"
	"errors"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Schema is the SQL migration that creates this package's tables.
//
//go:embed schema.sql
var Schema string

var (
	// ErrNotFound means that no operation has the key.
	ErrNotFound = errors.New("operation not found")
	// ErrFingerprint means that the operation already exists with different parameters.
	ErrFingerprint = errors.New("operation exists with different parameters")
	// ErrLeaseHeld means that another worker holds a live lease.
	ErrLeaseHeld = errors.New("another worker holds the lease")
	// ErrLeaseLost means that the lease expired or was taken over. The write was rejected.
	ErrLeaseLost = errors.New("lease lost")
	// ErrNotDue means that the operation is waiting for its retry time.
	ErrNotDue = errors.New("operation is not due yet")
	// ErrStuck means that the operation needs an operator.
	ErrStuck = errors.New("operation is stuck")
	// ErrInFlight means that another RunTx call is running the operation.
	ErrInFlight = errors.New("operation is in flight")
	// ErrExpired means that the operation's TTL has ended, and its key is bound to the object that it created.
	ErrExpired = errors.New("operation has expired")
	// ErrPlanned means that RunTx found an unfinished operation recorded by Plan. Only Do can finish it.
	ErrPlanned = errors.New("operation is already planned")
	// ErrStateChanged means that the operation's current state does not allow the command.
	ErrStateChanged = errors.New("operation state has changed")
)

// Options configures a Store.
type Options struct {
	Owner    string        // identifies this process as a lease holder, such as "worker/host/4711"
	LeaseTTL time.Duration // how long a lease lasts without renewal; default 15 seconds
	Log      *slog.Logger  // default slog.Default()
}

// Store plans and runs operations. It is safe for concurrent use, by any number of processes.
type Store struct {
	pool  *pgxpool.Pool
	owner string
	ttl   time.Duration
	log   *slog.Logger
}

// NewStore returns a Store that uses pool.
func NewStore(pool *pgxpool.Pool, o Options) *Store {
	initCounters()
	return &Store{
		pool:  pool,
		owner: o.Owner,
		ttl:   cmp.Or(o.LeaseTTL, 15*time.Second),
		log:   cmp.Or(o.Log, slog.Default()),
	}
}

// Owner returns the name under which this process holds leases.
func (s *Store) Owner() string { return s.owner }

// LeaseTTL returns how long a lease lasts without renewal.
func (s *Store) LeaseTTL() time.Duration { return s.ttl }

// Queries returns the read API on the store's pool. Inside a transaction, use [NewQueries] instead.
func (s *Store) Queries() Queries { return NewQueries(s.pool) }

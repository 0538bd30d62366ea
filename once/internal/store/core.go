package store

import (
	"context"
	"encoding/json"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Package once sets these.
var (
	// Core is an [Unexported].
	Core any
	// ScanOperation returns a once.Operation.
	ScanOperation func(pgx.CollectableRow) (any, error)
)

// Unexported has the parts of package once that package onceshared exports and documents. The type parameters stand for
// the types of package once, which imports this one.
type Unexported[Client, Op, Operation, Config, Key, CallInfo any] struct {
	Hooks func(*Config) *Hooks

	Run   func(Client, context.Context, Key, RunOptions) (Operation, error)
	Claim func(Client, context.Context, Key, RunOptions) (Op, error)

	Finish        func(Op, context.Context, any, error) error
	Renew         func(Op, context.Context) error
	Track         func(Op, context.Context, func(context.Context) (CallInfo, error)) error
	AcceptAbandon func(Op)
	BeginStep     func(Op, string) func(*error)
	RecordStep    func(Op) (bool, error)
	Load          func(Op, string, any) error
	Store         func(Op, string, any)
	IsStatusCheck func(Op) bool
}

// Details are the columns of an operation that services have no use for.
type Details struct {
	Fingerprint string          // SHA-256 of the canonical Params in hex, or TxOptions.Fingerprint
	Traceparent string          // from the Options, or else the first traced claim
	Checkpoint  json.RawMessage // the stored values, until done
	Fence       int64           // fencing token of the latest claim
	Owner       string          // lease holder, while running

	Claims      int64 // leases granted
	Expirations int   // leases that expired
	Failures    int   // leases that expired since it last waited or was stuck
	Errors      int   // consecutive runs that ended in a plain error, or in a SnoozeError with an Err
	Replays     int64 // duplicates served from Result

	DeadlineAt  time.Time  // when it needs attention if still unfinished; retries continue
	ClaimedAt   *time.Time // start of the latest lease
	FirstSentAt *time.Time // start of the first lease in Attempts; nil proves nothing after a restore
	ExpiresAt   *time.Time // end of TxOptions.TTL
}

// RunOptions controls how an operation is claimed. No option claims it before its RunAt.
type RunOptions struct {
	Source string // labels the delivery on the timeline, such as "queue"
	// Early runs a status check in this call, whereas Client.Wake stores a request for one. It also claims an operation
	// whose retry is not due yet or that is stuck with an unknown outcome, and it never counts as a replay.
	Early bool
	// Force also claims any stuck operation. Use it when the provider shows that the effect has happened.
	Force bool
}

// Hooks replace parts of a client. Both are optional.
type Hooks struct {
	// InTx runs a transaction on the client's pool. The isolation level must be READ COMMITTED.
	InTx func(ctx context.Context, pool *pgxpool.Pool, fn func(pgx.Tx) error) error

	// Fault is called between the steps of an operation, with a point such as "invoice.claim.after", and an error acts
	// like a crash at that point. The lease is not renewed during the call, so blocking acts like a frozen process.
	Fault func(ctx context.Context, point string) error
}

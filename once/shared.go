package once

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once/internal/store"
)

// This gives package onceshared and the library's adapters the names that services should not see.
func init() {
	store.Core = store.Unexported[*Client, *Op, Operation, Config, Key, CallInfo]{
		Hooks: func(config *Config) *store.Hooks { return &config.hooks },

		Run: (*Client).run, Claim: (*Client).claimAny,
		Finish: (*Op).finish, Renew: (*Op).write, Track: (*Op).trackOutsideStep,
		Load: (*Op).load, Store: (*Op).store, BeginStep: (*Op).beginStep, RecordStep: (*Op).recordStep,
		AcceptAbandon: func(op *Op) { op.accepted, op.ownProtocol = true, true },
		IsStatusCheck: func(op *Op) bool { return op.statusCheck },
	}
	store.ScanOperation = func(row pgx.CollectableRow) (any, error) { return rowToOperation(row) }
	store.DBOf = func(owner any) store.DB {
		if op, ok := owner.(*Op); ok {
			return op.client.db
		}
		return owner.(*Client).db
	}
	store.LookupFailed = func(op any, err error) error { return op.(*Op).lookupFailed(err) }
	store.PoolOf = func(client any) *pgxpool.Pool { return client.(*Client).pool }
	store.RunTasks = func(ctx context.Context, client any) { client.(*Client).runTasks(ctx) }
}

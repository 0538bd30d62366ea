package store

import (
	"context"
	"errors"
	"log/slog"

	"github.com/jackc/pgx/v5"
)

// ManagedTx is a transaction that the library lends to a function and then commits itself.
//
// Rollback needs no guard. It closes the transaction, so the result cannot commit after the function's changes have
// been rolled back.
type ManagedTx struct{ pgx.Tx }

// Commit returns an error and commits nothing. Otherwise the function's changes would commit without the operation's
// result, and a retry would repeat them. Commit also logs the error, because the function may be an HTTP handler, which
// cannot return it.
func (ManagedTx) Commit(ctx context.Context) error {
	err := errors.New("once commits this transaction together with the result; the function must not call Commit")
	slog.ErrorContext(ctx, "commit refused", "error", err)
	return err
}

// ForeignTx is a transaction of another driver. It has only the methods of DB, so a queue cannot insert jobs in it.
type ForeignTx struct{ pgx.Tx }

// WatchedTx records whether Rollback was called. Rollback returns the connection to the pool, so EndedBySQL must not
// inspect the connection afterward.
type WatchedTx struct {
	pgx.Tx
	RolledBack bool
}

// Rollback rolls the transaction back.
func (tx *WatchedTx) Rollback(ctx context.Context) error {
	tx.RolledBack = true
	return tx.Tx.Rollback(ctx)
}

// EndedBySQL reports whether a COMMIT or ROLLBACK statement has ended the transaction.
func (tx *WatchedTx) EndedBySQL() bool { return !tx.RolledBack && HasEnded(tx) }

// HasEnded reports whether tx's connection is outside any transaction. tx must still hold its connection.
func HasEnded(tx pgx.Tx) bool {
	const idle = 'I'
	return tx.Conn().PgConn().TxStatus() == idle
}

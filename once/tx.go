package once

import (
	"context"
	"errors"
	"log/slog"

	"github.com/jackc/pgx/v5"
)

// managedTx is a transaction that the library lends to a function and then commits itself.
//
// Rollback is left as it is. It closes the transaction, so no result can commit without the function's changes.
type managedTx struct{ pgx.Tx }

// Commit refuses, because the changes would commit without their result and be repeated by a retry. It also logs the
// error, which an HTTP handler has no way to return.
func (managedTx) Commit(ctx context.Context) error {
	err := errors.New("once commits this transaction together with the result; the function must not call Commit")
	slog.ErrorContext(ctx, "commit refused", "error", err)
	return err
}

// watchedTx notes a call of Rollback, after which the connection may belong to someone else.
type watchedTx struct {
	pgx.Tx
	rolledBack bool
}

func (tx *watchedTx) Rollback(ctx context.Context) error {
	tx.rolledBack = true
	return tx.Tx.Rollback(ctx)
}

// endedBySQL reports whether a COMMIT or ROLLBACK statement has ended the transaction.
func (tx *watchedTx) endedBySQL() bool {
	const idle = 'I'
	return !tx.rolledBack && tx.Conn().PgConn().TxStatus() == idle
}

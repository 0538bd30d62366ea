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

// Commit refuses, because the changes would commit without their result and be repeated by a retry. It also logs the
// error, which an HTTP handler has no way to return.
func (ManagedTx) Commit(ctx context.Context) error {
	err := errors.New("once commits this transaction together with the result; the function must not call Commit")
	slog.ErrorContext(ctx, "commit refused", "error", err)
	return err
}

// ForeignTx is a transaction of another driver. It has only the methods of DB, so a queue cannot insert jobs in it.
type ForeignTx struct{ pgx.Tx }

package once

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"once/internal/store"
)

var (
	// errEndRefused means that a COMMIT or ROLLBACK was caught before it was sent. Nothing has committed, so an
	// operator may retry the operation.
	errEndRefused = MarkStuck(errors.New("OnCommit or OnFailure tried to send COMMIT or ROLLBACK; " +
		"remove the statement and retry the operation"))
	// errTxEnded means that such a statement did run. Some changes may have committed, and a retry could repeat them.
	errTxEnded = &StuckError{Reason: ReasonTransactionEnded, Err: errors.New("OnCommit or OnFailure sent COMMIT or " +
		"ROLLBACK; check for its changes and resolve the operation")}
)

// runChange calls change, which runs the handler's OnCommit or OnFailure functions in tx.
//
// Those functions may ignore ctx, and would then occupy a connection forever. So when ctx is done, runChange closes the
// connection, which the pool replaces. If change still does not return, runChange returns errLeftBehind.
func runChange(ctx context.Context, tx pgx.Tx, change func(pgx.Tx) error) error {
	socket := tx.Conn().PgConn().Conn()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })() // also ends a statement that does not use ctx
	_, err := await(ctx, stopGrace/3, func() (any, error) { return nil, store.RunChange(tx, change) })
	switch {
	case errors.Is(err, store.ErrTxEnded):
		return errTxEnded
	case errors.Is(err, store.ErrEndRefused):
		return errEndRefused
	}
	return err
}

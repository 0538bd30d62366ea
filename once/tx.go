package once

import (
	"context"

	"github.com/jackc/pgx/v5"
)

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

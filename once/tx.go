package once

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// watchedTx records whether Rollback was called. Rollback returns the connection to the pool, so endedBySQL must not
// inspect the connection afterward.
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

package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Errors of RunChange.
var (
	ErrEndRefused = errors.New("the function tried to send COMMIT or ROLLBACK")
	ErrTxEnded    = errors.New("the function sent COMMIT or ROLLBACK, so check whether its changes were saved")
)

// RunChange calls a caller's function with tx, and refuses the statements that would end tx. It returns ErrEndRefused
// if it has refused one, and otherwise the function's error. It does not see what the function sends through tx.Conn,
// and returns ErrTxEnded if the connection is outside any transaction afterward.
func RunChange(tx pgx.Tx, change func(pgx.Tx) error) error {
	w := &changeWatch{root: &WatchedTx{Tx: tx}}
	return w.result(change(changeTx{w.root, w}))
}

// changeWatch records what the statements of a caller's function do to their transaction. The function's own error is
// not enough: it may swallow or reword a lock timeout, after which the transaction must be retried, or send COMMIT and
// return nil.
type changeWatch struct {
	root    *WatchedTx
	rows    pgx.Rows        // the latest query's rows, until check has recorded their error
	failure *pgconn.PgError // the latest error, other than "current transaction is aborted"
	refused bool            // a statement would have ended the transaction
	ended   bool            // a statement has ended it
}

// result returns the error to act on, given that the function has returned err. If the function has hidden a lock
// timeout or a deadlock, result puts that error back, so that the transaction is retried.
func (w *changeWatch) result(err error) error {
	const deadlock, failedTx = "40P01", 'E'
	w.check()
	switch {
	case w.ended:
		return ErrTxEnded
	case w.refused:
		return ErrEndRefused
	case w.failure == nil || errors.Is(err, w.failure) || !IsLocked(w.failure) && w.failure.Code != deadlock:
		return err
	case err != nil:
		return fmt.Errorf("%w; then: %w", w.failure, err)
	case !w.root.RolledBack && w.root.Conn().PgConn().TxStatus() == failedTx:
		return w.failure
	}
	return nil // the change has recovered with a savepoint
}

// check records what is known only after a statement has finished: an error from reading its rows, and whether it has
// ended the transaction.
func (w *changeWatch) check() {
	if w.rows != nil {
		_, w.rows = w.note(w.rows.Err()), nil
	}
	w.ended = w.ended || w.root.EndedBySQL()
}

// admit returns the context with which to send sql. To refuse the statement, it returns a canceled context, under which
// pgx sends nothing. It refuses COMMIT and ROLLBACK. Once a statement has been refused, or has ended the transaction,
// admit also refuses every later statement.
func (w *changeWatch) admit(ctx context.Context, sql string) context.Context {
	w.check()
	if w.refused = w.refused || endsTx(sql); !w.refused && !w.ended {
		return ctx
	}
	ctx, cancel := context.WithCancel(ctx)
	cancel()
	return ctx
}

// note records err and returns it.
func (w *changeWatch) note(err error) error {
	const inFailedTx = "25P02"
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok && pgErr.Code != inFailedTx {
		w.failure = pgErr
	}
	return err
}

// changeTx is a transaction or a savepoint that reports to a changeWatch.
type changeTx struct {
	pgx.Tx
	watch *changeWatch
}

func (tx changeTx) Begin(ctx context.Context) (pgx.Tx, error) {
	savepoint, err := tx.Tx.Begin(ctx)
	if err != nil {
		return nil, err
	}
	return changeTx{savepoint, tx.watch}, nil
}

func (tx changeTx) Rollback(ctx context.Context) error {
	tx.watch.check()
	return tx.Tx.Rollback(ctx)
}

func (tx changeTx) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	tag, err := tx.Tx.Exec(tx.watch.admit(ctx, sql), sql, args...)
	return tag, tx.watch.note(err)
}

func (tx changeTx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	rows, err := tx.Tx.Query(tx.watch.admit(ctx, sql), sql, args...)
	tx.watch.rows = rows
	return rows, tx.watch.note(err)
}

func (tx changeTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return changeRow{tx.Tx.QueryRow(tx.watch.admit(ctx, sql), sql, args...), tx.watch}
}

func (tx changeTx) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	for _, query := range batch.QueuedQueries {
		ctx = tx.watch.admit(ctx, query.SQL)
	}
	return changeBatch{tx.Tx.SendBatch(ctx, batch), tx.watch}
}

func (tx changeTx) Prepare(ctx context.Context, name, sql string) (*pgconn.StatementDescription, error) {
	described, err := tx.Tx.Prepare(tx.watch.admit(ctx, sql), name, sql)
	return described, tx.watch.note(err)
}

func (tx changeTx) CopyFrom(
	ctx context.Context, table pgx.Identifier, columns []string, source pgx.CopyFromSource,
) (int64, error) {
	n, err := tx.Tx.CopyFrom(tx.watch.admit(ctx, ""), table, columns, source)
	return n, tx.watch.note(err)
}

type changeRow struct {
	row   pgx.Row
	watch *changeWatch
}

func (r changeRow) Scan(dest ...any) error { return r.watch.note(r.row.Scan(dest...)) }

type changeBatch struct {
	pgx.BatchResults
	watch *changeWatch
}

func (b changeBatch) Close() error { return b.watch.note(b.BatchResults.Close()) }

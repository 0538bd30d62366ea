package once

import (
	"context"
	"errors"
	"fmt"
	"regexp"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"once/internal/store"
)

var (
	// errEndRefused allows a retry, because nothing has committed.
	errEndRefused = MarkStuck(errors.New("OnCommit or OnFailure tried to send COMMIT or ROLLBACK; " +
		"remove the statement and retry the operation"))
	errTxEnded = &StuckError{Reason: ReasonTransactionEnded, Err: errors.New("OnCommit or OnFailure sent COMMIT or " +
		"ROLLBACK; check for its changes and resolve the operation")}
)

// endsTx matches the usual forms of a statement that ends a transaction. Any other is noticed after it has run.
var endsTx = regexp.MustCompile(
	`(?i)^\s*(commit|end|rollback|abort)(\s+(work|transaction))?(\s+and(\s+no)?\s+chain)?\s*(;|$)`)

// runChange calls a function that the handler has registered. If that ignores ctx, runChange closes the transaction's
// connection and returns without it, so that the pool gets the connection's place back.
func runChange(ctx context.Context, tx pgx.Tx, change func(pgx.Tx) error) error {
	socket := tx.Conn().PgConn().Conn()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })() // ends a statement that has another context
	_, err := await(ctx, stopGrace/3, func() (any, error) {
		w := &changeWatch{root: &watchedTx{Tx: tx}}
		return nil, w.result(change(changeTx{w.root, w}))
	})
	return err
}

// changeWatch records what happens to the transaction of a change, so that nothing depends on how that reports it.
type changeWatch struct {
	root    *watchedTx
	rows    pgx.Rows        // of the latest query, until its error has been noted
	failure *pgconn.PgError // the latest error that is not just the result of an earlier one
	refused bool            // a statement would have ended the transaction
	ended   bool            // a statement has ended it
}

// result returns the error of a change that has returned err.
func (w *changeWatch) result(err error) error {
	const deadlock, failedTx = "40P01", 'E'
	w.check()
	switch {
	case w.ended:
		return errTxEnded
	case w.refused:
		return errEndRefused
	case w.failure == nil || errors.Is(err, w.failure) || !store.IsLocked(w.failure) && w.failure.Code != deadlock:
		return err
	case err != nil:
		return fmt.Errorf("%w; then: %w", w.failure, err)
	case !w.root.rolledBack && w.root.Conn().PgConn().TxStatus() == failedTx:
		return w.failure
	}
	return nil // the change has recovered with a savepoint
}

// check notes what the previous statement has left.
func (w *changeWatch) check() {
	if w.rows != nil {
		_, w.rows = w.note(w.rows.Err()), nil
	}
	w.ended = w.ended || w.root.endedBySQL()
}

// admit returns the context for a statement. If that must not be sent, the context is done, so pgx refuses it.
func (w *changeWatch) admit(ctx context.Context, sql string) context.Context {
	w.check()
	if w.refused = w.refused || endsTx.MatchString(sql); !w.refused && !w.ended {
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
	described, err := tx.Tx.Prepare(ctx, name, sql)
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

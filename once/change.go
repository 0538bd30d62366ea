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
	// errEndRefused means that a COMMIT or ROLLBACK was caught before it was sent. Nothing has committed, so an
	// operator may retry the operation.
	errEndRefused = MarkStuck(errors.New("OnCommit or OnFailure tried to send COMMIT or ROLLBACK; " +
		"remove the statement and retry the operation"))
	// errTxEnded means that such a statement did run. Some changes may have committed, and a retry could repeat them.
	errTxEnded = &StuckError{Reason: ReasonTransactionEnded, Err: errors.New("OnCommit or OnFailure sent COMMIT or " +
		"ROLLBACK; check for its changes and resolve the operation")}
)

// endsTx matches the usual ways to write COMMIT and ROLLBACK, so that they can be refused. If a statement ends the
// transaction in another way, changeWatch.check notices afterward.
var endsTx = regexp.MustCompile(
	`(?i)^\s*(commit|end|rollback|abort)(\s+(work|transaction))?(\s+and(\s+no)?\s+chain)?\s*(;|$)`)

// endsTxLater matches a string of several statements of which a later one may end the transaction. Such a string cannot
// be refused, because the match may be inside a literal or a function's body.
var endsTxLater = regexp.MustCompile(`(?is);.*\b(commit|end|rollback|abort)\b`)

// runChange calls change, which runs the handler's OnCommit or OnFailure functions in tx.
//
// Those functions may ignore ctx, and would then occupy a connection forever. So when ctx is done, runChange closes the
// connection, which the pool replaces. If change still does not return, runChange returns errLeftBehind.
func runChange(ctx context.Context, tx pgx.Tx, change func(pgx.Tx) error) error {
	socket := tx.Conn().PgConn().Conn()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })() // also ends a statement that does not use ctx
	_, err := await(ctx, stopGrace/3, func() (any, error) {
		w := &changeWatch{root: &watchedTx{Tx: tx}, stall: ctx.Value(stallWatchKey{}).(*stallWatch)}
		return nil, w.result(change(changeTx{w.root, w}))
	})
	return err
}

// changeWatch records what the statements of an OnCommit or OnFailure function do to their transaction. The function's
// own error is not enough: it may swallow or reword a lock timeout, after which the transaction must be retried, or
// send COMMIT and return nil.
type changeWatch struct {
	root    *watchedTx
	stall   *stallWatch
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

// check records what is known only after a statement has finished: an error from reading its rows, and whether it has
// ended the transaction.
func (w *changeWatch) check() {
	if w.rows != nil {
		_, w.rows = w.note(w.rows.Err()), nil
	}
	w.ended = w.ended || w.root.endedBySQL()
}

// admit returns the context with which to send sql. To refuse the statement, it returns a canceled context, under which
// pgx sends nothing. It refuses COMMIT and ROLLBACK. Once a statement has been refused, or has ended the transaction,
// admit also refuses every later statement.
func (w *changeWatch) admit(ctx context.Context, sql string) context.Context {
	w.check()
	if endsTxLater.MatchString(sql) {
		w.stall.exempt.Store(true)
	}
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

package oncesql

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"sync"

	"github.com/jackc/pgx/v5"
)

var (
	errCommit   = errors.New("once commits this transaction with the result; the function must not call Commit")
	errRollback = errors.New("the function called Rollback but reported success")
	errInUse    = errors.New("the function returned with rows open or a statement running")
)

// Lend calls fn with tx as a *sql.Tx, which works until fn returns or ctx is done. Results and errors are those of
// pgx's database/sql driver, even if the rest of the service uses lib/pq. Savepoints and Prepare work, but Tx.Stmt
// refuses a statement that was prepared on your *sql.DB. The library's transactions are READ COMMITTED.
//
// An argument is stored as pgx's driver or lib/pq would store it. If they would store different values, the statement
// returns an error. Times are truncated to microseconds.
//
// Commit returns an error. If fn calls Commit or Rollback, or returns with rows open or a statement running, Lend
// rolls tx back and returns an error: fn's own, if it has one.
func Lend(ctx context.Context, tx pgx.Tx, fn func(tx *sql.Tx) error) error {
	misuse, err := lend(ctx, tx, fn)
	// Do not roll back once ctx is done. The library may have stopped waiting for fn, and be using tx itself.
	if misuse && ctx.Err() == nil {
		abort(ctx, tx)
	}
	return err
}

// abort rolls tx back, unless the service's code has already ended the transaction with SQL such as COMMIT. In that
// case tx is left as it is, so that RunTx can detect that the transaction was ended early.
func abort(ctx context.Context, tx pgx.Tx) {
	const idle = 'I'
	if tx.Conn().PgConn().TxStatus() != idle {
		_ = tx.Rollback(ctx) // tx cannot commit even if this fails
	}
}

// lend is like Lend, but does not roll tx back. It reports whether fn has misused tx, and leaves the rollback to its
// caller.
func lend(ctx context.Context, tx pgx.Tx, fn func(tx *sql.Tx) error) (misuse bool, err error) {
	c := &conn{tx: tx, mode: tx.Conn().Config().DefaultQueryExecMode, params: map[string][]uint32{}}
	if c.mode == pgx.QueryExecModeExec || c.mode == pgx.QueryExecModeSimpleProtocol {
		// These two modes guess a parameter's type from its Go value, and would send JSON in a []byte as bytea.
		// DescribeExec asks PostgreSQL for the type first. Its two round trips are safe even behind a pooler such as
		// PgBouncer, because a transaction stays on one server connection.
		c.mode = pgx.QueryExecModeDescribeExec
	}
	c.ctx, c.cancel = context.WithCancel(ctx)
	db := sql.OpenDB(connector{c})
	defer db.Close()
	defer func() {
		cause := c.end()
		misuse, err = cause != nil, cmp.Or(err, ctx.Err(), cause)
	}()

	lent, err := db.BeginTx(c.ctx, nil)
	if err != nil {
		return false, err
	}
	return false, fn(lent)
}

// conn is a database/sql connection, and its only transaction, on top of a pgx.Tx. It works only during the loan, which
// lasts until Lend's function returns or its context is done.
type conn struct {
	ctx    context.Context // done when the loan ends
	cancel context.CancelFunc
	mode   pgx.QueryExecMode

	mu     sync.Mutex // held during every use of tx
	tx     pgx.Tx
	open   *rows               // not closed yet
	misuse error               // why tx must not commit
	params map[string][]uint32 // the types of each statement's parameters
}

// end ends the loan, and returns an error if tx was misused and must not commit. Nothing uses tx afterwards. It does
// not wait for database/sql, whose Rollback can block on rows that are left open.
func (c *conn) end() error {
	running := !c.mu.TryLock()
	if running {
		c.cancel() // interrupts the statement
		c.mu.Lock()
	}
	defer c.mu.Unlock()
	c.cancel()
	if running || c.open != nil {
		c.misuse = errInUse
	}
	if c.open != nil {
		_ = c.open.close()
	}
	return c.misuse
}

// use calls fn with exclusive use of tx, unless the loan has ended.
func (c *conn) use(fn func() error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return errors.Join(sql.ErrTxDone, c.ctx.Err())
	}
	return fn()
}

// bound returns a statement's context, which also ends with the loan.
func (c *conn) bound(ctx context.Context) (_ context.Context, release func()) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.ctx, cancel)
	return ctx, func() { stop(); cancel() }
}

func (c *conn) Begin() (driver.Tx, error) { return c, nil }
func (c *conn) Close() error              { return nil }

func (c *conn) Commit() error {
	return c.use(func() error { c.misuse = errCommit; return errCommit })
}

func (c *conn) Rollback() error {
	return c.use(func() error { c.misuse = errRollback; return nil })
}

// CheckNamedValue accepts every argument. See conn.arguments.
func (c *conn) CheckNamedValue(*driver.NamedValue) error { return nil }

func (c *conn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (r driver.Result, err error) {
	ctx, release := c.bound(ctx)
	defer release()
	err = c.use(func() error {
		values, err := c.arguments(ctx, query, args)
		if err != nil {
			return err
		}
		tag, err := c.tx.Exec(ctx, query, append([]any{c.mode}, values...)...)
		r = driver.RowsAffected(tag.RowsAffected())
		return err
	})
	return r, err
}

func (c *conn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (r driver.Rows, err error) {
	err = c.use(func() (err error) {
		r, err = c.query(ctx, query, args)
		return err
	})
	return r, err
}

func (c *conn) Prepare(query string) (driver.Stmt, error) { return c.PrepareContext(c.ctx, query) }

// PrepareContext has PostgreSQL check the query, but creates no named prepared statement. Such a statement would have
// to be deallocated later, when the connection may already be back in the pool. Executing the returned Stmt runs the
// query like any other, so pgx still caches it if the pool is configured to.
func (c *conn) PrepareContext(ctx context.Context, query string) (s driver.Stmt, err error) {
	ctx, release := c.bound(ctx)
	defer release()
	err = c.use(func() error {
		described, err := c.tx.Prepare(ctx, "", query)
		if err == nil {
			s = stmt{c, query, len(described.ParamOIDs)}
		}
		return err
	})
	return s, err
}

type stmt struct {
	conn   *conn
	query  string
	params int
}

func (s stmt) NumInput() int                              { return s.params }
func (s stmt) Close() error                               { return nil }
func (s stmt) Exec([]driver.Value) (driver.Result, error) { return nil, errors.ErrUnsupported }
func (s stmt) Query([]driver.Value) (driver.Rows, error)  { return nil, errors.ErrUnsupported }

func (s stmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	return s.conn.ExecContext(ctx, s.query, args)
}

func (s stmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	return s.conn.QueryContext(ctx, s.query, args)
}

type connector struct{ conn *conn }

func (c connector) Connect(context.Context) (driver.Conn, error) { return c.conn, nil }
func (c connector) Open(string) (driver.Conn, error)             { return c.conn, nil }
func (c connector) Driver() driver.Driver                        { return c }

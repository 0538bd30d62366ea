package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/platform/backoff"
)

// DB runs statements. It is implemented by *pgxpool.Pool and pgx.Tx.
type DB interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

const maxTxRetries = 3

var txBackoff = backoff.Policy{Base: 20 * time.Millisecond, Max: 200 * time.Millisecond}

// InTx runs fn in a transaction, and commits if fn returns nil.
//
// The isolation level is READ COMMITTED regardless of the server's default. Callers take a lock and then read,
// and only at this level does the read see what the previous lock holder committed.
//
// After a deadlock, serialization failure or idle timeout, InTx retries up to three times, so fn must have no
// side effects outside the transaction.
func InTx(ctx context.Context, pool *pgxpool.Pool, fn func(tx pgx.Tx) error) error {
	for retries := 0; ; retries++ {
		err := pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
			begin, _ := conn.Conn().PgConn().CustomData()[beginQueryKey].(string)
			return pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted, BeginQuery: begin}, fn)
		})
		if retries == maxTxRetries || !isAborted(err) || backoff.Sleep(ctx, txBackoff.Delay(retries)) != nil {
			return err
		}
	}
}

// SetIdleTimeout makes the server abort tx if the client sends no statement for d.
// This releases the row locks of a frozen or unreachable process.
func SetIdleTimeout(ctx context.Context, tx pgx.Tx, d time.Duration) error {
	ms := strconv.FormatInt(d.Milliseconds(), 10)
	if _, err := tx.Exec(ctx, `SELECT set_config('idle_in_transaction_session_timeout', $1, true)`, ms); err != nil {
		return fmt.Errorf("setting the idle timeout: %w", err)
	}
	return nil
}

// Now returns the time on the database clock.
func Now(ctx context.Context, db DB) (now time.Time, err error) {
	if err := db.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now); err != nil {
		return now, fmt.Errorf("reading the database clock: %w", err)
	}
	return now, nil
}

// Code returns the SQLSTATE of err, or "" if err did not come from the server.
func Code(err error) string {
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok {
		return pgErr.Code
	}
	return ""
}

// IsTransient reports whether a retry may succeed: err was caused by contention, exhausted resources,
// a server restart, a switchover, a timeout or a failed connection.
func IsTransient(err error) bool {
	code := Code(err)
	if code == "" {
		return errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, pgconn.ErrConnClosed) || pgconn.Timeout(err) ||
			errors.As(err, new(*pgconn.ConnectError)) || errors.As(err, new(*net.OpError)) ||
			errors.Is(err, net.ErrClosed) || errors.Is(err, ErrReadOnly) || errors.Is(err, ErrHung) ||
			errors.Is(err, context.DeadlineExceeded)
	}
	const shutdownPrefix = "57P"
	return isAborted(err) || code == pgerrcode.LockNotAvailable || pgerrcode.IsInsufficientResources(code) ||
		code == pgerrcode.ReadOnlySQLTransaction || strings.HasPrefix(code, shutdownPrefix) ||
		pgerrcode.IsConnectionException(code) // how PgBouncer reports a full queue or a lost server
}

// isAborted reports whether the server rolled the transaction back for a reason unrelated to its statements.
func isAborted(err error) bool {
	switch Code(err) {
	case pgerrcode.SerializationFailure, pgerrcode.DeadlockDetected, pgerrcode.IdleInTransactionSessionTimeout:
		return true
	}
	return false
}

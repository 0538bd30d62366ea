package postgres

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// PostgreSQL's codes for a transaction that it gave up because of another one, or
// because this process stood still in the middle of it. Nothing of it has
// happened, and the same again may go through.
const (
	serializationFailure     = "40001"
	deadlockDetected         = "40P01"
	idleInTransactionTimeout = "25P03"
)

const (
	// txTries is how often a transaction is begun in all.
	txTries = 4
	// txPause is the longest pause after the first failure; it doubles.
	txPause = 20 * time.Millisecond
)

// InTx runs f in a transaction and commits it. When PostgreSQL gives the
// transaction up because of another one, be it only at COMMIT, or because this
// process stood still for too long, f runs again in a new one, so f must do nothing that a rollback does not undo. Any other error
// comes back at once, and after the last try this one does.
func InTx(ctx context.Context, db interface {
	Begin(context.Context) (pgx.Tx, error)
}, f func(tx pgx.Tx) error) error {
	return again(ctx, func() error { return pgx.BeginFunc(ctx, db, f) })
}

// again runs a transaction, and runs it again when it had to give way.
func again(ctx context.Context, transaction func() error) error {
	for try := 1; ; try++ {
		err := transaction()
		if try == txTries || !gaveWay(err) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(rand.N(txPause << try)):
		}
	}
}

// OfTheMoment says whether PostgreSQL refused because of how it was just then:
// another transaction, a lock, no room, or its own restart; or whether the
// connection to it failed. The same may go through later, whatever it was.
func OfTheMoment(err error) bool {
	pgErr, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return cutOff(err)
	}
	const lockNotAvailable, insufficientResources, shutDown = "55P03", "53", "57P"
	return gaveWay(err) || pgErr.Code == lockNotAvailable || strings.HasPrefix(pgErr.Code, insufficientResources) || strings.HasPrefix(pgErr.Code, shutDown)
}

func gaveWay(err error) bool {
	pgErr, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.Contains([]string{serializationFailure, deadlockDetected, idleInTransactionTimeout}, pgErr.Code)
}

// cutOff says whether a connection broke, or never came about, without a word from PostgreSQL.
func cutOff(err error) bool {
	return errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, pgconn.ErrConnClosed) || pgconn.Timeout(err) ||
		errors.As(err, new(*pgconn.ConnectError)) || errors.As(err, new(*net.OpError))
}

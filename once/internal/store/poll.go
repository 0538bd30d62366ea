package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// Poll calls check, which reads the database, until it is done or fails permanently. The intervals grow from about 20
// to 500 milliseconds. It returns check's last result, or an error that wraps ctx.Err() if ctx is done first.
func Poll[T any](ctx context.Context, check func() (_ T, done bool, _ error)) (T, error) {
	for retries := 0; ; retries++ {
		value, done, err := check()
		if err == nil && done || err != nil && !isTransient(err) {
			return value, err
		}
		if stopped := Sleep(ctx, Backoff(20*time.Millisecond, 500*time.Millisecond, retries)); stopped != nil {
			if err != nil && !errors.Is(err, stopped) {
				return value, fmt.Errorf("%w; last error: %w", stopped, err)
			}
			return value, stopped
		}
	}
}

// transientCodes holds the SQLSTATE prefixes of errors that can go away by themselves:
//
//   - 08: the connection has failed.
//   - 40: the statement conflicts with another transaction, or with recovery.
//   - 53: the server lacks resources.
//   - 55P03: a lock was not granted in time.
//   - 57: the statement was canceled, the session was terminated, or the server is restarting.
var transientCodes = []string{"08", "40", "53", "55P03", "57"}

// isTransient reports whether a read that has failed with err may succeed later without anyone's help.
func isTransient(err error) bool {
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok {
		return slices.ContainsFunc(transientCodes, func(code string) bool {
			return strings.HasPrefix(pgErr.Code, code)
		})
	}
	return errors.As(err, new(net.Error)) || pgconn.SafeToRetry(err) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

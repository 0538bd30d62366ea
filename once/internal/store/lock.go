package store

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// ErrLocked means that a statement has given up on a row because another transaction has locked it.
var ErrLocked = errors.New("another transaction has locked the operation")

// LockWait is how long to retry a statement on a locked operation, where giving up is safe: a claim, a wake-up, an
// operator's command or the count of a replay.
const LockWait = 2 * time.Second

// IsLocked reports whether err is ErrLocked or the result of PostgreSQL's lock_timeout.
func IsLocked(err error) bool {
	const lockNotAvailable = "55P03"
	pgErr, ok := errors.AsType[*pgconn.PgError](err)
	return ok && pgErr.Code == lockNotAvailable || errors.Is(err, ErrLocked)
}

// RetryLocked calls fn, and retries it with backoff while its error satisfies [IsLocked]. It gives up when limit has
// passed or ctx is done, and returns fn's last result. Waiting here instead of in PostgreSQL leaves the pool's
// connections to other operations.
func RetryLocked[T any](ctx context.Context, limit time.Duration, fn func() (T, error)) (T, error) {
	start := time.Now()
	for retries := 0; ; retries++ {
		result, err := fn()
		if !IsLocked(err) || time.Since(start) >= limit {
			return result, err
		}
		if Sleep(ctx, Backoff(5*time.Millisecond, min(limit/8, 2*time.Second), retries)) != nil {
			return result, err
		}
	}
}

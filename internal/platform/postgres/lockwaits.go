package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// A LockWait is a lock that a session is waiting for, and one session that is in its way.
type LockWait struct {
	Type     string // as in pg_locks, such as "relation", "advisory" or "transactionid"
	Relation string // the table or index, or "" if the lock is on something else

	// These describe the session that holds the lock, or is ahead in the queue for it.
	BlockerPID         int // 0 for a prepared transaction, which has no session
	BlockerApplication string
	BlockerUser        string
}

// LockWaits returns the locks that sessions of the current database are waiting for, if their application_name is the
// given one. It needs no privileges, even if the blocking session belongs to another role.
func LockWaits(ctx context.Context, db DB, application string) ([]LockWait, error) {
	rows, _ := db.Query(ctx, `
		SELECT DISTINCT wanted.locktype, coalesce(wanted.relation::regclass::text, ''), blocker_pid,
			coalesce(nullif(blocker.application_name, ''), blocker.backend_type, ''), coalesce(blocker.usename, '')
		FROM pg_stat_activity waiter
		JOIN pg_locks wanted ON wanted.pid = waiter.pid AND NOT wanted.granted
		CROSS JOIN unnest(pg_blocking_pids(waiter.pid)) blocker_pid
		LEFT JOIN pg_stat_activity blocker ON blocker.pid = blocker_pid
		WHERE waiter.datname = current_database() AND waiter.application_name = $1
		ORDER BY blocker_pid`, application)
	waits, err := pgx.CollectRows(rows, pgx.RowToStructByPos[LockWait])
	if err != nil {
		return nil, fmt.Errorf("reading lock waits: %w", err)
	}
	return waits, nil
}

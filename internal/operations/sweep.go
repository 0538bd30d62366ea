package operations

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/postgres"
)

// sweepSQL sends round again whatever is past its due_at plus a grace. It
// takes the lease away from a holder that let it pass; the fence stays as it
// is, and the next claim raises it, so the old holder is refused either way.
// The new start_by keeps a row from being swept again while its job is under
// way; when that job is lost too, the sweeper comes by once more. One that is
// still pending then most likely waits in a long queue, so it is left alone for
// twice as long each time; for one that does not, see ExpectStart.
//
// It has no arguments: PostgreSQL would plan it anew for each, and planning takes longer
// than a sweep that finds nothing.
var sweepSQL = `
WITH late AS (
	SELECT op_key, state, owner, fence, lease_until FROM operations
	-- Asked for once, the time is a bound of the index; asked for each row, it would read all that waits.
	WHERE due_at < (SELECT clock_timestamp() - interval '%[1]f s')%[2]s ORDER BY due_at LIMIT %[3]d FOR UPDATE SKIP LOCKED
), swept AS (
	UPDATE operations o SET state = 'pending', owner = NULL, lease_until = NULL, retry_at = NULL, wait_reason = NULL,
	       ` + forgetLost + `,
	       start_by = clock_timestamp() + greatest(interval '%[4]f s',
	           CASE o.state WHEN 'pending' THEN least(2 * (o.start_by - o.updated_at), interval '5 minutes') END),
	       updated_at = clock_timestamp()
	FROM late WHERE o.op_key = late.op_key
	RETURNING o.*, late.state AS was, late.owner AS holder, CASE WHEN late.fence > 0 THEN (
		SELECT CASE WHEN late.state = 'running' THEN count(*) + 1 WHEN max(e.fence) = late.fence THEN count(*) ELSE 0 END
		FROM operation_events e WHERE e.op_key = late.op_key AND e.type = 'lease_expired') ELSE 0 END AS losses
), event AS (
	INSERT INTO operation_events (op_key, type, fence, owner, source, detail)
	SELECT op_key, CASE state WHEN 'running' THEN 'lease_expired' ELSE 'swept' END, fence, owner, 'sweeper',
	       CASE state WHEN 'running' THEN jsonb_build_object('lease_until', lease_until) END FROM late
)
SELECT ` + columns + `, was, holder, losses FROM swept`

// Overdue is an operation that the sweeper has made claimable, and how it found it.
type Overdue struct {
	Operation
	Was    State   `db:"was"`
	Holder *string `db:"holder"` // who let its lease pass; nil when nobody held it
	// Losses is how many holders have let their lease pass, when the last one is among
	// them, now or when it was sent round before; 0 when the last one gave it back.
	Losses int `db:"losses"`
}

// Kinds are the operations of some kinds; of all when neither is set.
type Kinds struct {
	Only []string // these
	But  []string // all others
}

// String is the condition for a statement.
func (k Kinds) String() (sql string) {
	list := func(kinds []string) string { // constants of this program
		return "('" + strings.Join(kinds, "', '") + "')"
	}
	if len(k.Only) > 0 {
		sql += ` AND kind IN ` + list(k.Only)
	}
	if len(k.But) > 0 {
		sql += ` AND kind NOT IN ` + list(k.But)
	}
	return sql
}

// UntilDue is how long it is until the next operation of some kinds is due, at most
// within; it is not positive when one is overdue.
func (s *Store) UntilDue(ctx context.Context, kinds Kinds, within time.Duration) (time.Duration, error) {
	var seconds float64
	if err := s.pool.QueryRow(ctx, fmt.Sprintf(`SELECT coalesce(extract(epoch FROM min(due_at) - clock_timestamp()), %[1]f) FROM operations
		WHERE due_at < (SELECT clock_timestamp() + interval '%[1]f s')%[2]s`, within.Seconds(), kinds)).Scan(&seconds); err != nil {
		return 0, fmt.Errorf("looking when the next operation is due: %w", err)
	}
	return time.Duration(seconds * float64(time.Second)), nil
}

// Sweep finds at most limit overdue operations of some kinds, makes them claimable and hands them to dispatch in the same transaction,
// which queues a job for each. Any number of processes may sweep at once. It
// returns how many it found; as many as limit means that there may be more.
//
// A crash before the commit leaves them overdue for the next sweep.
func (s *Store) Sweep(ctx context.Context, kinds Kinds, grace time.Duration, limit int,
	dispatch func(ctx context.Context, tx pgx.Tx, overdue []Overdue) error) (int, error) {
	var overdue []Overdue
	look := func(batch *pgx.Batch) {
		batch.Queue(`SELECT set_config('idle_in_transaction_session_timeout', $1, true)`, sweeperSilence)
		batch.Queue(fmt.Sprintf(sweepSQL, grace.Seconds(), kinds, limit, s.start.Seconds())).
			Query(func(rows pgx.Rows) (err error) {
				if overdue, err = pgx.CollectRows(rows, pgx.RowToStructByName[Overdue]); err != nil {
					err = fmt.Errorf("looking for overdue operations: %w", err)
				}
				return err
			})
	}
	err := postgres.InPipe(ctx, s.pool, look, func(tx pgx.Tx) (func(*pgx.Batch), error) {
		if len(overdue) == 0 {
			return nil, nil
		}
		return nil, dispatch(ctx, tx, overdue)
	})
	return len(overdue), err
}

// ExpectStart says in the sweeper's transaction that pending operations got a new
// job, because the one they had was lost: they begin within a lease, or the
// sweeper comes by again, however often that has happened.
func (s *Store) ExpectStart(ctx context.Context, tx pgx.Tx, keys []Key) error {
	if len(keys) == 0 {
		return nil
	}
	if _, err := tx.Exec(ctx, `UPDATE operations SET start_by = clock_timestamp() + make_interval(secs => $2)
		WHERE op_key = ANY($1) AND state = 'pending'`, keys, s.start.Seconds()); err != nil {
		return fmt.Errorf("expecting %d operations to begin: %w", len(keys), err)
	}
	return nil
}

// sweeperSilence is after how long PostgreSQL takes the rows away from a sweeper
// that is frozen in the middle: nobody else could send them round meanwhile.
const sweeperSilence = "500ms"

package auth

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// MayBeOne says whether two accounts may be in one hand. Whoever lets somebody in at
// the dashboard, or gives them a new password, is shown it and can sign in as both. A
// password that was set on the command line since then ends that.
func MayBeOne(ctx context.Context, q Querier, one, other string) (bool, error) {
	rows, _ := q.Query(ctx, `SELECT EXISTS (SELECT FROM audit_entries seen
		WHERE subject_type = 'user' AND action IN ('user.add', 'user.password') AND (subject_id, actor_id) IN (($1, $2), ($2, $1))
		AND NOT EXISTS (SELECT FROM audit_entries since WHERE since.subject_type = 'user' AND since.subject_id = seen.subject_id
			AND since.action = 'user.password' AND since.actor_id = $3 AND since.id > seen.id))`, one, other, CommandLine)
	may, err := pgx.CollectExactlyOneRow(rows, pgx.RowTo[bool])
	if err != nil {
		return false, fmt.Errorf("reading whether %s and %s are two people: %w", one, other, err)
	}
	return may, nil
}

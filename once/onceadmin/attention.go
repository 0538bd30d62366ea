package onceadmin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"once"
	"once/internal/store"

	"github.com/jackc/pgx/v5"
)

// AttentionGroup summarizes the operations of one kind that need attention for the same reason.
type AttentionGroup struct {
	Kind      string      `json:"kind"`
	Reason    once.Reason `json:"reason"` // empty if they have never waited
	Stuck     bool        `json:"stuck"`  // otherwise they are past their deadline and still being retried
	Count     int64       `json:"count"`
	Oldest    time.Time   `json:"oldest"` // when the oldest operation was created
	OldestKey once.Key    `json:"oldest_key"`
	Error     string      `json:"error"`     // the group's most recent error, if any
	Unclaimed bool        `json:"unclaimed"` // some operation was never claimed, or has been due for over a minute

	NeedsConsent bool `json:"needs_consent"` // all of them are stuck with Operation.NeedsConsent
}

// Cause explains to an operator why the operations have not finished.
func (g AttentionGroup) Cause() string {
	const noWorker = "waiting for a worker; check that one is running"
	switch {
	case g.Unclaimed && g.Error != "":
		return noWorker + "; last error: " + g.Error
	case g.Unclaimed:
		return noWorker
	case g.Error != "":
		return g.Error
	case g.Reason != "":
		return "waiting longer than expected (" + strings.ReplaceAll(string(g.Reason), "_", " ") + ")"
	}
	return "no attempt has finished; check the worker logs"
}

// String describes the group on one line.
func (g AttentionGroup) String() string {
	status := "past deadline"
	if g.Stuck {
		status = "stuck"
	}
	return fmt.Sprintf("%s: %d %s (oldest %.12s, created %s): %s",
		g.Kind, g.Count, status, g.OldestKey, g.Oldest.UTC().Format(time.RFC3339), g.Cause())
}

// Attention summarizes the operations that match Filter.NeedsAttention, oldest group first.
// Without kinds, it covers every kind.
func (q Queries) Attention(ctx context.Context, kinds ...string) ([]AttentionGroup, error) {
	return queryAll(ctx, q.db, pgx.RowToStructByName[AttentionGroup], "summarizing operations that need attention", `
		SELECT kind, coalesce(reason, '') AS reason, state = 'stuck' AS stuck, count(*), min(created_at) AS oldest,
			(array_agg(op_key ORDER BY created_at))[1] AS oldest_key,
			coalesce((array_agg(error ORDER BY updated_at DESC) FILTER (WHERE error <> ''))[1], '') AS error,
			bool_or(state <> 'stuck' AND (claims = 0 OR due_at < clock_timestamp() - interval '1 minute')) AS unclaimed,
			bool_and(state = 'stuck' AND needs_consent) AS needs_consent
		FROM /* schema */operations
		WHERE `+store.NeedsAttention+`
			AND ($1::text[] IS NULL OR array_position($1, kind) IS NOT NULL) -- ANY could use the index on kind
		GROUP BY 1, 2, 3
		ORDER BY oldest, 1, 2, 3`, kinds)
}

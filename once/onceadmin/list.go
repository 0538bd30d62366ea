package onceadmin

import (
	"context"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
)

// Filter selects operations. Zero fields match everything.
type Filter struct {
	Kind        string
	State       once.State
	Reason      once.Reason // matches only operations that are not done
	Outcome     once.Outcome
	Keys        []once.Key // an empty but non-nil slice matches nothing
	KeyPrefix   string
	ProviderRef string

	// NeedsAttention matches operations that are stuck, or unfinished past their deadline.
	NeedsAttention bool

	Limit int // 0 means no limit
}

// broadFilters are the conditions that many operations may satisfy.
const broadFilters = `(@kind = '' OR kind = @kind)
	AND (@state = '' OR state = @state)
	AND (@reason = '' OR reason = @reason)
	AND (@outcome = '' OR outcome = @outcome)
	AND (NOT @unfinished OR state <> 'done')`

// listSQL has a condition for every filter, although a call uses few of them. It must be planned anew for each call's
// arguments, so that PostgreSQL can drop the unused conditions and choose an index for the rest.
//
// @narrow is true if the filter has a condition that few operations satisfy, such as a key. That condition's index is
// the best choice. broadFilters is then wrapped in IS TRUE, which selects the same rows but cannot use an index.
const listSQL = `
	SELECT ` + store.Columns + `
	FROM /* schema */operations
	WHERE CASE WHEN @narrow THEN (` + broadFilters + `) IS TRUE ELSE ` + broadFilters + ` END
		AND (@keys::text[] IS NULL OR op_key = ANY(@keys))
		AND (@prefix = '' OR op_key >= @prefix AND op_key < @prefix || 'g') -- g sorts after every hex digit
		AND (@ref = '' OR provider_ref = @ref)
		AND (NOT @attention OR ` + store.NeedsAttention + `)
	-- The addition hides the index on created_at. With it, PostgreSQL may walk the whole history, assuming that
	-- unfinished operations are spread evenly.
	ORDER BY CASE WHEN @narrow OR @unfinished THEN created_at + interval '0' ELSE created_at END DESC, op_key DESC
	LIMIT nullif(@limit::bigint, 0)`

// List returns the operations that match f, newest first.
func (q Queries) List(ctx context.Context, f Filter) ([]once.Operation, error) {
	args := pgx.NamedArgs{
		"kind": f.Kind, "state": f.State, "reason": f.Reason, "outcome": f.Outcome, "keys": store.Texts(f.Keys),
		"prefix": f.KeyPrefix, "ref": f.ProviderRef, "attention": f.NeedsAttention, "limit": max(f.Limit, 0),
		"narrow":     f.Keys != nil || f.KeyPrefix != "" || f.ProviderRef != "" || f.NeedsAttention,
		"unfinished": f.Reason != "" || f.State != "" && f.State != once.Done,
	}
	// This mode does not prepare the statement, so no generic plan is cached.
	return queryAll(ctx, q.db, pgx.RowToStructByName[once.Operation], "listing operations",
		listSQL, pgx.QueryExecModeExec, args)
}

package opstore

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/platform/postgres"
)

// Sort is the order of a list of operations.
type Sort string

// Sort orders. An unknown value means Newest.
const (
	Newest      Sort = ""
	Oldest      Sort = "oldest"
	DueFirst    Sort = "due"     // omits done and stuck operations
	MostClaims  Sort = "claims"  // omits operations claimed at most once
	MostReplays Sort = "replays" // omits operations that were never replayed
)

// Filter selects operations. Zero fields match everything; an empty but non-nil slice matches nothing.
//
// Error, MinClaims and MostClaims may read every operation that has an error or was claimed again, and MostReplays
// every one that was replayed. DoneWithin may read every operation that the other fields select, unless Outcome is an
// unsuccessful one or CancelRequested is set.
type Filter struct {
	State       once.State
	Open        bool // pending, running or waiting
	Overdue     bool // past DueAt
	Replayed    bool // at least once
	Kind        string
	Kinds       []string
	Reason      once.Reason
	Outcome     once.Outcome
	InState     time.Duration // not done, and in its current state for at least this long
	DoneWithin  time.Duration // finished at most this long ago
	MinClaims   int64
	SubjectType string
	SubjectIDs  []string
	Keys        []once.Key
	KeyPrefix   string
	ProviderRef string
	// RefSubjectType widens ProviderRef to also match subjects of this type that have the reference as their ID.
	RefSubjectType string

	// NeedsAttention matches operations that are stuck, or unfinished past their deadline.
	NeedsAttention bool

	// CancelRequested matches operations that an operator has asked to abandon. If one succeeded, that came too late.
	CancelRequested bool

	// OmitSucceeded is a kind whose successful operations are left out.
	OmitSucceeded string

	// Error matches a case-insensitive substring of the error message.
	Error string

	Sort  Sort
	After *Cursor // last operation of the previous page
	Limit int     // 0 means no limit
}

// Cursor is a position for keyset pagination.
type Cursor struct {
	At  int64 // the sort value: Unix microseconds or a count
	Key once.Key
}

// CursorOf returns the position of op in a list sorted by s.
func CursorOf(op once.Operation, s Sort) Cursor {
	c := Cursor{At: op.CreatedAt.UnixMicro(), Key: op.Key}
	switch {
	case s == DueFirst && op.DueAt != nil:
		c.At = op.DueAt.UnixMicro()
	case s == MostClaims:
		c.At = op.Claims
	case s == MostReplays:
		c.At = op.Replays
	}
	return c
}

// List returns the operations that match f.
func (q Queries) List(ctx context.Context, f Filter) ([]once.Operation, error) {
	from, args := f.from()
	order := f.ordering().clause()
	if f.unfinished() && f.Sort != DueFirst {
		// OFFSET 0 makes PostgreSQL filter before it sorts. Otherwise it may walk the whole history in creation
		// order, assuming that unfinished operations are spread evenly.
		from = " FROM (SELECT *" + from + " OFFSET 0) unfinished"
	}
	if f.Limit > 0 {
		order += " LIMIT @limit"
	}
	rows, _ := q.db.Query(ctx, "SELECT "+operationColumns+from+order, args)
	ops, err := pgx.CollectRows(rows, pgx.RowToStructByName[once.Operation])
	if err != nil {
		return nil, fmt.Errorf("listing operations: %w", err)
	}
	return ops, nil
}

// OfKind returns all of a subject's operations of one kind, oldest first.
func (q Queries) OfKind(ctx context.Context, kind, subjectType, subjectID string) ([]once.Operation, error) {
	return q.List(ctx, Filter{Kind: kind, SubjectType: subjectType, SubjectIDs: []string{subjectID}, Sort: Oldest})
}

// Count returns how many operations match f, ignoring pagination. Above 10,000, it returns the query planner's
// estimate and exact is false.
func (q Queries) Count(ctx context.Context, f Filter) (n int64, exact bool, err error) {
	f.After = nil
	from, args := f.from()
	n, exact, err = postgres.CountUpTo(ctx, q.db, "SELECT"+from, args)
	if err != nil {
		return 0, false, fmt.Errorf("counting operations: %w", err)
	}
	return n, exact, nil
}

// ordering is the SQL for a Sort.
type ordering struct {
	column     string
	isTime     bool
	descending bool
	predicate  string // selects the operations that the order applies to
}

func (f Filter) ordering() ordering {
	switch f.Sort {
	case Oldest:
		return ordering{column: "created_at", isTime: true, predicate: "true"}
	case DueFirst:
		return ordering{column: "due_at", isTime: true, predicate: "due_at IS NOT NULL"}
	case MostClaims:
		return ordering{column: "claims", descending: true, predicate: "claims > 1"}
	case MostReplays:
		return ordering{column: "replays", descending: true, predicate: "replays > 0"}
	}
	return ordering{column: "created_at", isTime: true, descending: true, predicate: "true"}
}

func (o ordering) clause() string {
	if o.descending {
		return " ORDER BY " + o.column + " DESC, op_key DESC"
	}
	return " ORDER BY " + o.column + ", op_key"
}

// unfinished reports whether f excludes operations that are done.
func (f Filter) unfinished() bool {
	return f.State != "" && f.State != once.Done ||
		f.Open || f.Overdue || f.NeedsAttention || f.Reason != "" || f.InState > 0 || f.Sort == DueFirst
}

// isRunning is the predicate of the operations_running index.
const isRunning = `state || '' = 'running'`

var likeEscaper = strings.NewReplacer(`\`, `\\`, `%`, `\%`, `_`, `\_`)

// from returns the FROM and WHERE clauses. Conditions that look redundant repeat the predicate of a partial index,
// so that a generic plan can use it.
func (f Filter) from() (string, pgx.NamedArgs) {
	args := pgx.NamedArgs{
		"state": f.State, "kind": f.Kind, "reason": f.Reason, "outcome": f.Outcome, "age": f.InState,
		"claims": f.MinClaims, "subject_type": f.SubjectType, "subjects": f.SubjectIDs, "keys": texts(f.Keys),
		"prefix": f.KeyPrefix, "ref": f.ProviderRef, "ref_type": f.RefSubjectType,
		"kinds": f.Kinds, "done_within": f.DoneWithin, "omit": f.OmitSucceeded,
		"error": "%" + likeEscaper.Replace(f.Error) + "%", "limit": f.Limit,
	}
	order := f.ordering()
	conditions := []string{order.predicate}
	addIf := func(set bool, condition string) {
		if set {
			conditions = append(conditions, condition)
		}
	}
	running := f.State == once.Running
	addIf(running, isRunning)
	addIf(f.State != "" && !running, "state = @state")
	addIf(f.unfinished() && !running && !f.NeedsAttention, "state <> 'done'") // those two have narrower indexes
	addIf(f.Open, "state <> 'stuck'")
	addIf(f.Overdue, "due_at < (SELECT clock_timestamp())")
	addIf(f.Replayed, "replays > 0")
	addIf(f.NeedsAttention, needsAttention)
	addIf(f.CancelRequested, "cancel_requested")
	addIf(f.DoneWithin > 0, "state = 'done' AND finished_at >= (SELECT clock_timestamp() - @done_within::interval)")
	addIf(f.Kinds != nil, "kind = ANY(@kinds)")
	addIf(f.Kind != "", "kind = @kind")
	addIf(f.OmitSucceeded != "", "(kind = @omit AND outcome = 'succeeded') IS NOT TRUE")
	addIf(f.Reason != "", "reason = @reason")
	addIf(f.Outcome != "", "outcome = @outcome")
	addIf(f.Outcome != "" && f.Outcome != once.Succeeded, "outcome <> 'succeeded'")
	addIf(f.InState > 0, `(SELECT clock_timestamp()) - @age::interval >=
		CASE state WHEN 'running' THEN coalesce(claimed_at, updated_at) ELSE updated_at END`)
	addIf(f.MinClaims > 1, "claims > 1")
	addIf(f.MinClaims > 0, "claims >= @claims")
	addIf(f.SubjectType != "", "subject_type = @subject_type")
	addIf(len(f.SubjectIDs) == 1, "subject_id = (@subjects::text[])[1]") // equality lets the index supply the order
	addIf(len(f.SubjectIDs) != 1 && f.SubjectIDs != nil, "subject_id = ANY(@subjects)")
	addIf(f.Keys != nil, "op_key = ANY(@keys)")
	addIf(f.KeyPrefix != "", "op_key >= @prefix AND op_key < @prefix || 'g'") // 'g' sorts after every hex digit
	addIf(f.ProviderRef != "", "(provider_ref = @ref OR subject_type = @ref_type AND subject_id = @ref)")
	addIf(f.Error != "", "error <> '' AND error ILIKE @error")
	if f.After != nil {
		args["at"], args["key"] = f.After.At, f.After.Key
		if order.isTime {
			args["at"] = time.UnixMicro(f.After.At)
		}
		addIf(order.descending, "("+order.column+", op_key) < (@at, @key)")
		addIf(!order.descending, "("+order.column+", op_key) > (@at, @key)")
	}
	return " FROM operations WHERE " + strings.Join(conditions, " AND "), args
}

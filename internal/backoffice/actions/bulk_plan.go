package actions

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/platform/apperr"
)

// mayPlan refuses a bulk that cannot be.
func mayPlan(id string, name Name, who auth.Actor) error {
	switch {
	case !bulkID.MatchString(id):
		return apperr.New(apperr.Malformed, "The form has no valid id. Load the page again and use the form on it.")
	case !who.Role.Covers(auth.Operator):
		return apperr.New(apperr.Forbidden, "It takes the role operator, and yours is %s.", who.Role)
	case !mayBulk(name):
		return apperr.New(apperr.Invalid, "Choose what to do.")
	}
	return nil
}

// PlanBulk keeps what an action would do to each of the operations now. Nothing
// is done yet. The same id again is the same plan; a Conflict when it asks for another.
func (s *Service) PlanBulk(ctx context.Context, id string, name Name, selection string, ops []operations.Operation, who auth.Actor) error {
	if err := mayPlan(id, name, who); err != nil {
		return err
	}
	if len(ops) == 0 {
		return apperr.New(apperr.Invalid, "No operation is chosen.")
	}
	now, err := s.ops.Now(ctx)
	if err != nil {
		return err
	}
	return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		inserted, err := insertBulk(ctx, tx, Bulk{ID: id, Action: name, Selection: selection, CreatedBy: who.ID, CreatedName: who.Name, State: "planned"})
		if err != nil {
			return err
		}
		if !inserted {
			return samePlan(ctx, tx, id, name, selection, ops)
		}
		return s.planItems(ctx, tx, id, name, ops, now)
	})
}

// samePlan refuses a form whose id has made another plan: somebody went back to
// it and chose anew, and would start what they chose first. Of a plan by hand, ops
// are the operations that it has to be about; of a filter, the selection tells.
func samePlan(ctx context.Context, tx pgx.Tx, id string, name Name, selection string, ops []operations.Operation) error {
	b, err := findBulk(ctx, tx, id, "")
	if err != nil {
		return err
	}
	same := b.Action == name && b.Selection == selection
	if same && ops != nil {
		if err := tx.QueryRow(ctx, `SELECT count(*) = $3 AND count(*) FILTER (WHERE op_key = ANY($2)) = $3 FROM bulk_items WHERE bulk_id = $1`,
			id, keysOf(ops), len(ops)).Scan(&same); err != nil {
			return fmt.Errorf("comparing with the plan of bulk %s: %w", id, err)
		}
	}
	if !same {
		return otherForm()
	}
	return nil
}

func keysOf(ops []operations.Operation) []operations.Key {
	keys := make([]operations.Key, 0, len(ops))
	for _, op := range ops {
		keys = append(keys, op.Key)
	}
	return keys
}

// PlanMatching begins the plan of a bulk about every operation of a filter;
// GoOnPlanning makes it. The same id again is the same plan; a Conflict when it
// asks for another.
func (s *Service) PlanMatching(ctx context.Context, id string, name Name, selection string, f operations.Filter, who auth.Actor) error {
	if err := mayPlan(id, name, who); err != nil {
		return err
	}
	filter, err := json.Marshal(f)
	if err != nil {
		return fmt.Errorf("encoding the filter of bulk %s: %w", id, err)
	}
	return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		inserted, err := insertBulk(ctx, tx, Bulk{ID: id, Action: name, Selection: selection, CreatedBy: who.ID, CreatedName: who.Name, State: "planning", Filter: filter})
		if err != nil || inserted {
			return err
		}
		return samePlan(ctx, tx, id, name, selection, nil)
	})
}

const (
	planPart  = 1000   // how many operations are planned in one transaction
	planLooks = 10_000 // among how many errors one part looks for a text
)

// GoOnPlanning plans what a filter selects, part by part, until everything is
// planned or the time is over, but one part at least. It says whether the plan is
// whole. Each part commits with the place where the next begins: after a crash
// whoever calls it again goes on there.
func (s *Service) GoOnPlanning(ctx context.Context, id string, until time.Time) (whole bool, err error) {
	for {
		if whole, err = s.planNext(ctx, id); err != nil || whole || time.Now().After(until) {
			return whole, err
		}
	}
}

func (s *Service) planNext(ctx context.Context, id string) (whole bool, err error) {
	b, err := s.Bulk(ctx, id)
	if err != nil || b.State != "planning" {
		return err == nil, err
	}
	var f operations.Filter
	if err := json.Unmarshal(b.Filter, &f); err != nil {
		return false, fmt.Errorf("reading the filter of bulk %s: %w", id, err)
	}
	f.Limit, f.Looks = planPart, planLooks
	ops, err := s.ops.List(ctx, f)
	if err != nil {
		return false, err
	}
	var last *operations.Cursor // where the next part begins; nil when there is none
	if len(ops) == planPart {
		c := operations.CursorOf(ops[len(ops)-1], f.Sort)
		last = &c
	} else if last, err = s.ops.Beyond(ctx, f); err != nil {
		return false, err
	}
	now, err := s.ops.Now(ctx)
	if err != nil {
		return false, err
	}
	whole = last == nil
	state, next := "planned", []byte(nil)
	if !whole {
		f.After, state = last, "planning"
		if next, err = json.Marshal(f); err != nil {
			return false, fmt.Errorf("encoding the filter of bulk %s: %w", id, err)
		}
	}
	err = pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, `UPDATE bulks SET state = $3, filter = $4 WHERE id = $1 AND filter = $2`, id, b.Filter, state, next)
		if err != nil {
			return fmt.Errorf("going on with the plan of bulk %s: %w", id, err)
		}
		if tag.RowsAffected() == 0 {
			whole = false // somebody else has planned this part; the next look tells
			return nil
		}
		return s.planItems(ctx, tx, id, b.Action, ops, now)
	})
	return whole && err == nil, err
}

// planItems adds operations to a plan. One that has moved in the order of the
// filter since an earlier part is met twice, and is one item.
func (s *Service) planItems(ctx context.Context, tx pgx.Tx, id string, name Name, ops []operations.Operation, now time.Time) error {
	rows, _ := tx.Query(ctx, `SELECT op_key FROM bulk_items WHERE bulk_id = $1 AND op_key = ANY($2)`, id, keysOf(ops))
	planned, err := pgx.CollectRows(rows, pgx.RowTo[operations.Key])
	if err != nil {
		return fmt.Errorf("reading the plan of bulk %s: %w", id, err)
	}
	seen := map[operations.Key]bool{}
	for _, key := range planned {
		seen[key] = true
	}
	items := make([]BulkItem, 0, len(ops))
	for _, op := range ops {
		if !seen[op.Key] {
			items = append(items, s.planItem(op, name, now))
		}
	}
	return insertItems(ctx, tx, id, items)
}

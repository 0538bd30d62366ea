package actions

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
)

const bulkColumns = `id, action, selection, created_by, created_name, created_at, state, reason, started_by, started_name, started_at,
	approved_by, approved_name, finished_at, filter`

func findBulk(ctx context.Context, q operations.Querier, id, lock string) (Bulk, error) {
	rows, _ := q.Query(ctx, `SELECT `+bulkColumns+` FROM bulks WHERE id = $1`+lock, id)
	b, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Bulk])
	if errors.Is(err, pgx.ErrNoRows) {
		return b, apperr.New(apperr.NotFound, "There is no such bulk.")
	}
	if err != nil {
		return b, fmt.Errorf("reading the bulk %s: %w", id, err)
	}
	return b, nil
}

// Bulk reads a bulk; a NotFound error when there is none.
func (s *Service) Bulk(ctx context.Context, id string) (Bulk, error) {
	return findBulk(ctx, s.pool, id, "")
}

// Bulks lists bulks, newest first: those that come after the one with this id,
// or the first when it is empty.
func (s *Service) Bulks(ctx context.Context, after string, limit int) ([]Bulk, error) {
	where, args := `true`, pgx.NamedArgs{"limit": limit}
	if after != "" {
		where, args["after"] = `(created_at, id) < (SELECT created_at, id FROM bulks WHERE id = @after)`, after
	}
	rows, _ := s.pool.Query(ctx, `SELECT `+bulkColumns+` FROM bulks WHERE `+where+` ORDER BY created_at DESC, id DESC LIMIT @limit`, args)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByName[Bulk])
	if err != nil {
		return nil, fmt.Errorf("listing bulks: %w", err)
	}
	return all, nil
}

const itemColumns = `position, op_key, subject, plan, amount, currency, state, note, audit_entry, at`

// BulkItems reads items of a bulk after a position, in their order.
func (s *Service) BulkItems(ctx context.Context, id string, after, limit int) ([]BulkItem, error) {
	rows, _ := s.pool.Query(ctx, `SELECT `+itemColumns+` FROM bulk_items WHERE bulk_id = $1 AND position > $2 ORDER BY position LIMIT $3`, id, after, limit)
	items, err := pgx.CollectRows(rows, pgx.RowToStructByName[BulkItem])
	if err != nil {
		return nil, fmt.Errorf("reading the items of bulk %s: %w", id, err)
	}
	return items, nil
}

// Tally says how many items a bulk has, and what they may move at most. It reads
// numbers that triggers keep, since a bulk may hold every operation there is.
func (s *Service) Tally(ctx context.Context, id string) (Tally, error) { return tally(ctx, s.pool, id) }

func tally(ctx context.Context, q operations.Querier, id string) (t Tally, err error) {
	rows, _ := q.Query(ctx, `SELECT plan, state, currency, items, amount FROM bulk_counts WHERE bulk_id = $1 ORDER BY currency`, id)
	var plan, state, currency string
	var n int
	var amount int64
	t.MovesBy = map[string][]money.Money{}
	_, err = pgx.ForEachRow(rows, []any{&plan, &state, &currency, &n, &amount}, func() error {
		t.Items += n
		*map[string]*int{PlanStored: &t.Stored, PlanLook: &t.Look, PlanSend: &t.Send, PlanAgain: &t.Again, PlanRefused: &t.PlannedNot}[plan] += n
		*map[string]*int{"open": &t.Open, "done": &t.Done, "refused": &t.Refused, "skipped": &t.Not, "failed": &t.Failed}[state] += n
		if amount > 0 {
			m := money.Money{Amount: amount, Currency: currency}
			t.Moves, t.MovesBy[plan] = addMoney(t.Moves, m), addMoney(t.MovesBy[plan], m)
		}
		return nil
	})
	if err != nil {
		return t, fmt.Errorf("counting the items of bulk %s: %w", id, err)
	}
	return t, nil
}

// addMoney adds an amount to sums that come by currency.
func addMoney(sums []money.Money, m money.Money) []money.Money {
	if last := len(sums) - 1; last >= 0 && sums[last].Currency == m.Currency {
		sums[last].Amount += m.Amount
		return sums
	}
	return append(sums, m)
}

func insertBulk(ctx context.Context, tx pgx.Tx, b Bulk) (inserted bool, err error) {
	tag, err := tx.Exec(ctx, `INSERT INTO bulks (id, action, selection, created_by, created_name, state, filter) VALUES ($1, $2, $3, $4, $5, $6, $7)
		ON CONFLICT (id) DO NOTHING`, b.ID, b.Action, b.Selection, b.CreatedBy, b.CreatedName, b.State, b.Filter)
	if err != nil {
		return false, fmt.Errorf("planning the bulk %s: %w", b.ID, err)
	}
	return tag.RowsAffected() > 0, nil
}

// insertItems adds items after those that are there.
func insertItems(ctx context.Context, tx pgx.Tx, id string, items []BulkItem) error {
	var last int
	if err := tx.QueryRow(ctx, `SELECT coalesce(max(position), 0) FROM bulk_items WHERE bulk_id = $1`, id).Scan(&last); err != nil {
		return fmt.Errorf("counting the items of bulk %s: %w", id, err)
	}
	_, err := tx.CopyFrom(ctx, pgx.Identifier{"bulk_items"}, []string{"bulk_id", "position", "op_key", "subject", "plan", "amount", "currency", "state", "note"},
		pgx.CopyFromSlice(len(items), func(i int) ([]any, error) {
			it := items[i]
			state := "open"
			if it.Plan == PlanRefused {
				state = "refused"
			}
			return []any{id, last + i + 1, it.OpKey, it.Subject, it.Plan, it.Amount, it.Currency, state, it.Note}, nil
		}))
	if err != nil {
		return fmt.Errorf("planning the items of bulk %s: %w", id, err)
	}
	return nil
}

func setBulk(ctx context.Context, tx pgx.Tx, id, set string, args ...any) error {
	if _, err := tx.Exec(ctx, `UPDATE bulks SET `+set+` WHERE id = $1`, append([]any{id}, args...)...); err != nil {
		return fmt.Errorf("changing the bulk %s: %w", id, err)
	}
	return nil
}

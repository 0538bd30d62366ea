package actions

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
)

// bulkShare is how long one delivery of a bulk works; the rest is due at once
// again, so that a long bulk never outlives its job.
const bulkShare = 20 * time.Second

// RunBulk goes on with the bulk that has this key, through the one door of
// operations.Do. Each item commits on its own, with its mark: a crash between
// two items loses nothing, and whoever comes next goes on with the first that is
// open. Two that run at once never do an item twice.
func (s *Service) RunBulk(ctx context.Context, key operations.Key, o operations.ClaimOptions) error {
	return s.ops.Do(ctx, BulkKind, key, o, func(ctx context.Context, lease *operations.Lease) error {
		var p struct {
			BulkID string `json:"bulk_id"`
		}
		if err := json.Unmarshal(lease.Params, &p); err != nil {
			return s.ops.StickUnreadable(ctx, lease, err)
		}
		return s.workBulk(ctx, lease, p.BulkID)
	})
}

func (s *Service) workBulk(ctx context.Context, lease *operations.Lease, id string) error {
	start := time.Now()
	for position := 0; ; {
		b, err := s.Bulk(ctx, id)
		if err != nil {
			return err
		}
		if b.State == "stopping" {
			return s.finishBulk(ctx, lease, b, operations.Canceled, "stopped")
		}
		items, err := s.openItems(ctx, id, position, 20)
		if err != nil {
			return err
		}
		if len(items) == 0 {
			return s.finishBulk(ctx, lease, b, operations.Succeeded, "done")
		}
		for _, item := range items {
			if time.Until(lease.Deadline) < s.ops.TTL()/2 {
				if err := s.ops.Heartbeat(ctx, lease); err != nil {
					return err
				}
			}
			if err := s.doItem(ctx, b, item); err != nil {
				return err
			}
			position = item.Position
		}
		s.wake()
		if time.Since(start) > bulkShare {
			return s.ops.Wait(ctx, lease, operations.Wait{Reason: "more items"})
		}
	}
}

func (s *Service) openItems(ctx context.Context, id string, after, limit int) ([]BulkItem, error) {
	rows, _ := s.pool.Query(ctx, `SELECT `+itemColumns+` FROM bulk_items WHERE bulk_id = $1 AND state = 'open' AND position > $2
		ORDER BY position LIMIT $3`, id, after, limit)
	items, err := pgx.CollectRows(rows, pgx.RowToStructByName[BulkItem])
	if err != nil {
		return nil, fmt.Errorf("reading the open items of bulk %s: %w", id, err)
	}
	return items, nil
}

// itemTries is how often an item is tried that fails for a fault of ours, such as
// a deadlock or a connection that was lost.
const itemTries = 3

// doItem does one item. What is not safe any more is refused with the reason,
// what cannot be done for a fault of ours is marked with it, and the others go on:
// no item stands in the way of those after it. An error means that nothing can be
// marked either, so the item stays open for whoever goes on with the bulk.
func (s *Service) doItem(ctx context.Context, b Bulk, item BulkItem) error {
	state, note := "failed", ""
	for range itemTries {
		err := s.tryItem(ctx, b, item)
		if err == nil || ctx.Err() != nil {
			return err
		}
		if refused, ok := errors.AsType[*apperr.Error](err); ok && refused.Kind != apperr.Internal {
			state, note = "refused", refused.Message
			break
		}
		note = operations.CleanText(err.Error())
		s.log.ErrorContext(ctx, "doing an item of a bulk", "bulk", b.ID, "op_key", item.OpKey, "error", err)
	}
	return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		return markItem(ctx, tx, b.ID, item.Position, state, note, nil)
	})
}

// tryItem commits the action and its mark together.
func (s *Service) tryItem(ctx context.Context, b Bulk, item BulkItem) error {
	r := Request{ID: itemID(b.ID, item.OpKey), Name: b.Action, Key: item.OpKey, Reason: text(b.Reason), bulk: b.ID, approvedBy: text(b.ApprovedName)}
	return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		open, err := lockItem(ctx, tx, b.ID, item.Position)
		if err != nil || !open {
			return err
		}
		if r.Actor, err = auth.OperatorNow(ctx, tx, text(b.StartedBy)); err != nil {
			return err
		}
		res, err := s.performIn(ctx, tx, r)
		if err != nil {
			return err
		}
		if res.Waiting {
			return apperr.New(apperr.Conflict, "It moves more now than when it was planned, so it takes a second person.")
		}
		return markItem(ctx, tx, b.ID, item.Position, "done", "", &res.Entry.ID)
	})
}

// lockItem says whether an item is still to be done: nobody has done it, and nobody
// has stopped the bulk since its items were read.
func lockItem(ctx context.Context, tx pgx.Tx, id string, position int) (open bool, err error) {
	if err := tx.QueryRow(ctx, `SELECT i.state = 'open' AND b.state = 'running' FROM bulk_items i JOIN bulks b ON b.id = i.bulk_id
		WHERE i.bulk_id = $1 AND i.position = $2 FOR UPDATE OF i`, id, position).Scan(&open); err != nil {
		return false, fmt.Errorf("locking item %d of bulk %s: %w", position, id, err)
	}
	return open, nil
}

// markItem says what became of an item that is open; one that is not stays as it is.
func markItem(ctx context.Context, tx pgx.Tx, id string, position int, state, note string, entry *int64) error {
	if _, err := tx.Exec(ctx, `UPDATE bulk_items SET state = $3, note = $4, audit_entry = $5, at = clock_timestamp()
		WHERE bulk_id = $1 AND position = $2 AND state = 'open'`, id, position, state, note, entry); err != nil {
		return fmt.Errorf("marking item %d of bulk %s: %w", position, id, err)
	}
	return nil
}

// finishBulk ends the operation, the bulk and what is still open of it together.
func (s *Service) finishBulk(ctx context.Context, lease *operations.Lease, b Bulk, outcome operations.Outcome, state string) error {
	t, err := s.Tally(ctx, b.ID)
	if err != nil {
		return err
	}
	return s.ops.Complete(ctx, lease, operations.Completion{Outcome: outcome, Result: map[string]int{"done": t.Done, "refused": t.Refused, "failed": t.Failed, "skipped": t.Not + t.Open}},
		func(ctx context.Context, tx pgx.Tx) error { return closeBulk(ctx, tx, b.ID, state) })
}

func closeBulk(ctx context.Context, tx pgx.Tx, id, state string) error {
	if _, err := tx.Exec(ctx, `UPDATE bulk_items SET state = 'skipped', at = clock_timestamp() WHERE bulk_id = $1 AND state = 'open'`, id); err != nil {
		return fmt.Errorf("skipping the rest of bulk %s: %w", id, err)
	}
	return setBulk(ctx, tx, id, `state = $2, finished_at = clock_timestamp()`, state)
}

// endStuck ends a bulk with its operation when that is stuck, because no worker comes
// to end it. false: a worker has it, or will.
func (s *Service) endStuck(ctx context.Context, tx pgx.Tx, id string) (bool, error) {
	// Read without a lock: who ends the bulk in the usual way locks the operation first.
	ops, err := s.ops.OfKind(ctx, tx, BulkKind, "bulk", id)
	if err != nil || len(ops) == 0 || ops[0].State != operations.Stuck {
		return false, err
	}
	if err := moved(s.ops.GiveUpUnsure(ctx, tx, ops[0], operations.Canceled, payments.Abandoned)); err != nil {
		return false, err
	}
	return true, closeBulk(ctx, tx, id, "stopped")
}

package actions

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

// ReasonMoreItems means that a bulk action has used up its time slice and continues in a new job.
const ReasonMoreItems once.Reason = "more_items"

const bulkTimeSlice = 20 * time.Second

var errBulkStopped = errors.New("stopped by an operator")

// bulkRun is the parameters of the operation that runs a bulk action.
type bulkRun struct {
	ID     string `json:"bulk_id"`
	Action Name   `json:"action"` // for display
}

// bulkKind's result counts the items by state.
var bulkKind = once.NewKind[bulkRun, map[string]int](BulkKind, func(r bulkRun) once.ID {
	return once.ID{"bulkId": r.ID}
}).WithSubject(func(r bulkRun) (string, string) { return BulkSubjectType, r.ID })

// Register makes client run bulk actions.
func (s *Service) Register(client *once.Client) { bulkKind.Handle(client, s.runBulk) }

// runBulk commits each item's action together with the item's new state, so after a crash the next lease holder
// continues with the first pending item.
func (s *Service) runBulk(ctx context.Context, op *once.Op, run bulkRun) (map[string]int, error) {
	for start := time.Now(); time.Since(start) < bulkTimeSlice; {
		b, err := s.Bulk(ctx, run.ID)
		if err != nil {
			return nil, err
		}
		next, err := queryAll[BulkItem](ctx, s.config.Pool, "the next bulk item", `
			SELECT position, op_key
			FROM bulk_items
			WHERE bulk_id = $1 AND state = 'pending'
			ORDER BY position
			LIMIT 1`, b.ID)
		if err != nil {
			return nil, err
		}
		if len(next) == 0 || b.State != BulkRunning {
			return s.finishBulk(ctx, op, b)
		}

		if err := s.runItem(ctx, b, next[0]); err != nil {
			return nil, err
		}
	}

	// Each time slice makes progress, so the next one needs no backoff.
	return nil, &once.SnoozeError{Reason: ReasonMoreItems, ExpectedUntil: op.CreatedAt.Add(24 * time.Hour)}
}

// runItem records a permanent error on the item, so that it does not block the following ones.
// If runItem returns an error, the item stays pending.
func (s *Service) runItem(ctx context.Context, b Bulk, item BulkItem) error {
	err := postgres.InTx(ctx, s.config.Pool, func(tx pgx.Tx) error { return s.performItem(ctx, tx, b, item) })
	if err == nil || ctx.Err() != nil || postgres.IsTransient(err) {
		return err
	}

	if rejection, ok := errors.AsType[*apperr.Error](err); ok && rejection.Kind != apperr.Internal {
		item.State, item.Note = ItemRejected, rejection.Message
	} else {
		s.config.Log.ErrorContext(ctx, "bulk item failed", "bulk", b.ID, "op_key", item.OpKey, "error", err)
		item.State, item.Note = ItemFailed, postgres.CleanText(err.Error())
	}
	return finishItem(ctx, s.config.Pool, b.ID, item)
}

func (s *Service) performItem(ctx context.Context, tx pgx.Tx, b Bulk, item BulkItem) error {
	actor, err := auth.LockOperator(ctx, tx, b.StartedBy)
	if err != nil {
		return err
	}
	result, err := s.Perform(ctx, tx, Request{
		ID:   s.config.Installation.DeriveID("act", b.ID+" "+string(item.OpKey)),
		Name: b.Action, Key: item.OpKey, Actor: actor, Reason: b.Reason, bulkID: b.ID, approvedBy: b.ApprovedName,
	})
	if err != nil {
		return err
	}
	if result.AwaitingApproval {
		return conflict("The amount now requires dual approval.")
	}

	item.State, item.AuditEntry = ItemDone, &result.AuditID
	return finishItem(ctx, tx, b.ID, item)
}

// finishItem stores the result of a pending item. If two workers overlap during a takeover, the slower one gets
// ErrLeaseLost, which rolls its action back.
func finishItem(ctx context.Context, db postgres.DB, bulkID string, item BulkItem) error {
	tag, err := db.Exec(ctx, `
		UPDATE bulk_items
		SET state = $3, note = $4, audit_entry = $5, at = clock_timestamp()
		WHERE bulk_id = $1 AND position = $2 AND state = 'pending'`,
		bulkID, item.Position, item.State, item.Note, item.AuditEntry)
	if err == nil && tag.RowsAffected() == 0 {
		err = once.ErrLeaseLost
	}
	if err != nil {
		return fmt.Errorf("finishing item %d of bulk action %s: %w", item.Position, bulkID, err)
	}
	return nil
}

func (s *Service) finishBulk(ctx context.Context, op *once.Op, b Bulk) (map[string]int, error) {
	s.WakeRelay()
	summary, err := s.BulkSummary(ctx, b.ID)
	if err != nil {
		return nil, err
	}
	if b.State == BulkStopped {
		return summary.ByState, once.Cancel(errBulkStopped)
	}
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		return updateBulk(ctx, tx, b.ID, `state = $2, finished_at = clock_timestamp()`, BulkDone)
	})
	return summary.ByState, nil
}

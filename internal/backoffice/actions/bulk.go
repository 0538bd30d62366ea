package actions

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/backoffice/kinds"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
)

// The kind and subject type of the operation that runs a bulk action.
const (
	BulkKind        = kinds.BulkKind
	BulkSubjectType = "bulk"
)

// Bulk action states.
const (
	BulkPlanning         = "planning" // PlanBulk has more operations to add
	BulkPlanned          = "planned"
	BulkAwaitingApproval = "awaiting_approval"
	BulkRunning          = "running"
	BulkDone             = "done"
	BulkStopped          = "stopped" // stopped or rejected
)

// Bulk is one action applied to many operations. Its plan is stored, so exactly the previewed items are run.
type Bulk struct {
	ID          string // blk_…
	Action      Name
	Selection   string          // describes the filter, for display
	Filter      *opstore.Filter // selects the operations not yet planned; nil after BulkPlanning
	State       string
	CreatedName string
	CreatedAt   time.Time

	Reason       string
	StartedBy    string // user ID
	StartedName  string
	StartedAt    *time.Time
	Expired      bool // as in Approval
	ApprovedName string
	FinishedAt   *time.Time
}

// Key returns the key of the operation that runs b. The operation exists once b has reached BulkRunning.
func (b Bulk) Key() (once.Key, error) { return bulkKind.Key(bulkRun{ID: b.ID}) }

// Approval returns the argument for [CheckApprover].
func (b Bulk) Approval() Approval { return Approval{RequestedBy: b.StartedBy, Expired: b.Expired} }

// Bulk returns a bulk action, or a NotFound error.
func (s *Service) Bulk(ctx context.Context, id string) (Bulk, error) {
	return getBulk(ctx, s.config.Pool, id, "")
}

// ListBulk returns bulk actions, newest first. after is the last ID on the previous page, if any.
func (s *Service) ListBulk(ctx context.Context, after string, limit int) ([]Bulk, error) {
	return queryAll[Bulk](ctx, s.config.Pool, "bulk actions", selectBulk+`
		WHERE $1 = '' OR (created_at, id) < (SELECT created_at, id FROM bulk_actions WHERE id = $1)
		ORDER BY created_at DESC, id DESC
		LIMIT $2`, after, limit)
}

// StartBulk starts a planned bulk action, or submits it for dual approval.
func (s *Service) StartBulk(ctx context.Context, tx pgx.Tx, id string, by auth.Actor, reason string) error {
	b, err := lockBulk(ctx, tx, id, by, BulkPlanned)
	if err != nil {
		return err
	}
	summary, err := s.summarize(ctx, tx, id)
	if err != nil {
		return err
	}
	if summary.ByState[ItemPending] == 0 {
		return conflict("The action is not available for any of these operations.")
	}

	action, state := "bulk", BulkRunning
	if summary.RequiresApproval {
		action, state = "request.bulk", BulkAwaitingApproval
	} else if err := s.enqueueBulk(ctx, tx, b); err != nil {
		return err
	}
	err = updateBulk(ctx, tx, id,
		`state = $2, reason = $3, started_by = $4, started_name = $5, started_at = clock_timestamp()`,
		state, strings.TrimSpace(reason), by.ID, by.Name)
	if err != nil {
		return err
	}
	return auditBulk(ctx, tx, b, by, action, reason, audit.Fields{
		"state": state, "action": b.Action, "items": summary.ByState[ItemPending], "amounts": summary.Amounts,
	})
}

// ApproveBulk starts a bulk action that is awaiting approval.
func (s *Service) ApproveBulk(ctx context.Context, tx pgx.Tx, id string, by auth.Actor, reason string) error {
	b, err := lockBulk(ctx, tx, id, by, BulkAwaitingApproval)
	if err != nil {
		return err
	}
	if err := CheckApprover(b.Approval(), by); err != nil {
		return err
	}

	if err := s.enqueueBulk(ctx, tx, b); err != nil {
		return err
	}
	err = updateBulk(ctx, tx, id, `state = 'running', approved_by = $2, approved_name = $3`, by.ID, by.Name)
	if err != nil {
		return err
	}
	return auditBulk(ctx, tx, b, by, "approve.bulk", reason, audit.Fields{"state": BulkRunning})
}

// RejectBulk rejects a bulk action that is awaiting approval.
func (s *Service) RejectBulk(ctx context.Context, tx pgx.Tx, id string, by auth.Actor, reason string) error {
	b, err := lockBulk(ctx, tx, id, by, BulkAwaitingApproval)
	if err != nil {
		return err
	}
	return markStopped(ctx, tx, b, by, "reject.bulk", reason)
}

// StopBulk stops a running bulk action. The current item finishes, and the remaining ones are skipped.
func (s *Service) StopBulk(ctx context.Context, tx pgx.Tx, id string, by auth.Actor, reason string) error {
	b, err := lockBulk(ctx, tx, id, by, BulkRunning)
	if err != nil {
		return err
	}

	// A worker normally finishes the operation, but none will claim a stuck one.
	ops, err := opstore.NewQueries(tx).OfKind(ctx, BulkKind, BulkSubjectType, id)
	if len(ops) > 0 && ops[0].State == once.Stuck {
		stopped := onceadmin.Resolution{Outcome: once.Canceled, Note: errBulkStopped.Error()}
		err = explainRefusal(onceadmin.NewCommands(tx).Resolve(ctx, ops[0], stopped))
	}
	if err != nil {
		return err
	}
	return markStopped(ctx, tx, b, by, "bulk.stop", reason)
}

func (s *Service) enqueueBulk(ctx context.Context, tx pgx.Tx, b Bulk) error {
	opts := &once.Options{Source: opstore.SourceOperator}
	_, err := bulkKind.EnqueueTx(ctx, s.config.Ops, tx, bulkRun{ID: b.ID, Action: b.Action}, opts)
	return err
}

func markStopped(ctx context.Context, tx pgx.Tx, b Bulk, by auth.Actor, action, reason string) error {
	if err := updateBulk(ctx, tx, b.ID, `state = 'stopped', finished_at = clock_timestamp()`); err != nil {
		return err
	}
	return auditBulk(ctx, tx, b, by, action, reason, audit.Fields{"state": BulkStopped})
}

func auditBulk(ctx context.Context, tx pgx.Tx, b Bulk, by auth.Actor, action, reason string, after audit.Fields) error {
	_, err := by.Audit(ctx, tx, audit.Entry{
		Action: action, Reason: reason, SubjectType: BulkSubjectType, SubjectID: b.ID, BulkID: b.ID,
		Before: audit.Fields{"state": b.State}, After: after,
	})
	return err
}

// lockBulk locks a bulk action for an operator. It returns a Conflict error unless the action is in state want.
func lockBulk(ctx context.Context, tx pgx.Tx, id string, by auth.Actor, want string) (Bulk, error) {
	if err := by.Require(auth.Operator); err != nil {
		return Bulk{}, err
	}
	b, err := getBulk(ctx, tx, id, "FOR NO KEY UPDATE")
	if err == nil && b.State != want {
		err = conflict("Nothing was changed, because the bulk action is %s.", strings.ReplaceAll(b.State, "_", " "))
	}
	return b, err
}

const selectBulk = `
	SELECT id, action, selection, filter, state, created_name, created_at, coalesce(reason, '') AS reason,
		coalesce(started_by, '') AS started_by, coalesce(started_name, '') AS started_name, started_at,
		state = 'awaiting_approval' AND started_at <= ` + approvalCutoff + ` AS expired,
		coalesce(approved_name, '') AS approved_name, finished_at
	FROM bulk_actions`

func getBulk(ctx context.Context, db postgres.DB, id, lockClause string) (Bulk, error) {
	found, err := queryAll[Bulk](ctx, db, "a bulk action", selectBulk+` WHERE id = $1 `+lockClause, id)
	if err != nil {
		return Bulk{}, err
	}
	if len(found) == 0 {
		return Bulk{}, apperr.New(apperr.NotFound, "Bulk action not found.")
	}
	return found[0], nil
}

// updateBulk applies a SET clause whose parameters start at $2.
func updateBulk(ctx context.Context, tx pgx.Tx, id, set string, args ...any) error {
	_, err := tx.Exec(ctx, `UPDATE bulk_actions SET `+set+` WHERE id = $1`, append([]any{id}, args...)...)
	if err != nil {
		return fmt.Errorf("updating bulk action %s: %w", id, err)
	}
	return nil
}

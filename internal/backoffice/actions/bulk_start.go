package actions

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/platform/apperr"
)

// StartBulk begins what was planned: the bulk becomes an operation, with an
// entry in the audit log, in one transaction. When it may move more than one
// person may move alone, a second one has to approve it first. Starting again
// changes nothing.
func (s *Service) StartBulk(ctx context.Context, id string, who auth.Actor, reason, requestID string) error {
	reason, err := auth.Reason(reason)
	if err != nil {
		return err
	}
	return s.changeBulk(ctx, id, who, func(tx pgx.Tx, b Bulk) error {
		switch b.State {
		case "planned":
		case "planning":
			return apperr.New(apperr.Conflict, "The plan is not whole yet. Go on with it first.")
		default:
			return nil // a double click
		}
		t, err := tally(ctx, tx, id)
		if err != nil {
			return err
		}
		if t.Open == 0 {
			return apperr.New(apperr.Conflict, "There is nothing to do: no operation of this plan can be acted upon.")
		}
		state := "running"
		if s.NeedsSecond(t) {
			state = "asked"
		}
		if err := setBulk(ctx, tx, id, `state = $2, reason = $3, started_by = $4, started_name = $5, started_at = clock_timestamp()`,
			state, reason, who.ID, who.Name); err != nil {
			return err
		}
		action := "bulk"
		if state == "asked" {
			action = "request.bulk"
		} else if err := s.queueBulk(ctx, tx, b); err != nil {
			return err
		}
		return s.noteBulk(ctx, tx, b, who, action, reason, requestID, state, map[string]any{"action": b.Action, "items": t.Items, "open": t.Open, "moves": t.Moves})
	})
}

// ApproveBulk lets a bulk begin that somebody else has asked for. Approving it
// again changes nothing.
func (s *Service) ApproveBulk(ctx context.Context, id string, who auth.Actor, why, requestID string) error {
	why, err := auth.Reason(why)
	if err != nil {
		return err
	}
	return s.changeBulk(ctx, id, who, func(tx pgx.Tx, b Bulk) error {
		switch {
		case b.State != "asked" && text(b.ApprovedBy) == who.ID:
			return nil
		case b.State != "asked":
			return apperr.New(apperr.Conflict, "This bulk does not wait for an approval.")
		}
		if err := mayApprove(ctx, tx, who, b.Action, text(b.StartedBy), *b.StartedAt); err != nil {
			return err
		}
		if err := setBulk(ctx, tx, id, `state = 'running', approved_by = $2, approved_name = $3`, who.ID, who.Name); err != nil {
			return err
		}
		if err := s.queueBulk(ctx, tx, b); err != nil {
			return err
		}
		return s.noteBulk(ctx, tx, b, who, "approve.bulk", why, requestID, "running", map[string]any{"requested_by": text(b.StartedName)})
	})
}

// RejectBulk refuses a bulk that waits for an approval. Once somebody has approved
// it, it goes on: only StopBulk ends what runs. Rejecting it again changes nothing.
func (s *Service) RejectBulk(ctx context.Context, id string, who auth.Actor, why, requestID string) error {
	why, err := auth.Reason(why)
	if err != nil {
		return err
	}
	return s.changeBulk(ctx, id, who, func(tx pgx.Tx, b Bulk) error {
		switch {
		case b.State == "stopped" && b.ApprovedBy == nil:
			return nil
		case b.State != "asked":
			return apperr.New(apperr.Conflict, "This bulk does not wait for an approval any more, so nothing was rejected.")
		}
		if err := setBulk(ctx, tx, id, `state = 'stopped', finished_at = clock_timestamp()`); err != nil {
			return err
		}
		return s.noteBulk(ctx, tx, b, who, "reject.bulk", why, requestID, "stopped", map[string]any{"requested_by": text(b.StartedName)})
	})
}

// StopBulk ends a bulk after the item in hand, or at once when it is stuck. What is
// done stays done. Stopping it again changes nothing.
func (s *Service) StopBulk(ctx context.Context, id string, who auth.Actor, why, requestID string) error {
	why, err := auth.Reason(why)
	if err != nil {
		return err
	}
	return s.changeBulk(ctx, id, who, func(tx pgx.Tx, b Bulk) error {
		switch b.State {
		case "running", "stopping":
		case "stopped":
			return nil
		default:
			return apperr.New(apperr.Conflict, "This bulk is not under way, so there is nothing to stop.")
		}
		ended, err := s.endStuck(ctx, tx, id)
		switch {
		case err != nil:
			return err
		case ended:
			return s.noteBulk(ctx, tx, b, who, "bulk.stop", why, requestID, "stopped", nil)
		case b.State == "stopping":
			return nil
		}
		if err := setBulk(ctx, tx, id, `state = 'stopping'`); err != nil {
			return err
		}
		return s.noteBulk(ctx, tx, b, who, "bulk.stop", why, requestID, "stopping", nil)
	})
}

func (s *Service) changeBulk(ctx context.Context, id string, who auth.Actor, do func(tx pgx.Tx, b Bulk) error) error {
	if !who.Role.Covers(auth.Operator) {
		return apperr.New(apperr.Forbidden, "It takes the role operator, and yours is %s.", who.Role)
	}
	return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		b, err := findBulk(ctx, tx, id, ` FOR UPDATE`)
		if err != nil {
			return err
		}
		return do(tx, b)
	})
}

// queueBulk makes the bulk an operation that is due at once.
func (s *Service) queueBulk(ctx context.Context, tx pgx.Tx, b Bulk) error {
	in, err := operations.NewIntent(operations.Spec{Kind: BulkKind, Identity: bulkIdentity{b.ID}, SubjectType: "bulk", SubjectID: b.ID,
		Params: map[string]any{"bulk_id": b.ID, "action": b.Action}})
	if err != nil {
		return err
	}
	if err := s.ops.Plan(ctx, tx, operations.SourceOperator, in); err != nil {
		return err
	}
	op, err := s.ops.Lock(ctx, tx, in.Key)
	if err != nil {
		return err
	}
	return s.ops.SendRound(ctx, tx, op)
}

// noteBulk writes down what somebody did to a bulk: b is how it stood before, state
// is its new one, and more is what else there is to know.
func (s *Service) noteBulk(ctx context.Context, tx pgx.Tx, b Bulk, who auth.Actor, action, reason, requestID, state string, more map[string]any) error {
	after := map[string]any{"state": state}
	maps.Copy(after, more)
	is, err := audit.Encode(after)
	if err != nil {
		return fmt.Errorf("encoding the bulk %s: %w", b.ID, err)
	}
	was, err := audit.Encode(map[string]any{"state": b.State})
	if err != nil {
		return fmt.Errorf("encoding the bulk %s: %w", b.ID, err)
	}
	_, err = audit.Append(ctx, tx, audit.Entry{Action: action, ActorID: who.ID, ActorName: who.Name, ActorRole: string(who.Role), Reason: reason,
		SubjectType: "bulk", SubjectID: b.ID, BulkID: &b.ID, RequestID: requestID, Before: was, After: is})
	return err
}

// NeedsSecond says whether starting a plan takes a second person.
func (s *Service) NeedsSecond(t Tally) bool {
	return slices.ContainsFunc(t.Moves, s.config.needsSecond)
}

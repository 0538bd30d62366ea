package actions

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/effects"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	"shop/templates/ui"
)

// maxRetryAll is the most operations that one request retries, so that it finishes within a few seconds.
const maxRetryAll = 2000

const noneToRetry = "No operation in this group can be retried with the others now. Review them one by one."

// Group identifies the operations of an onceadmin.AttentionGroup.
type Group struct {
	Kind   string
	Reason once.Reason
	Stuck  bool // otherwise they are past their deadline
}

// AllowsRetryAll reports false if the reason of g rules out retrying its operations together.
func (g Group) AllowsRetryAll() bool {
	switch g.Reason {
	case payments.ReasonNotPaid, payments.ReasonOutOfStock, payments.ReasonDisputed, payments.ReasonPaymentInDoubt:
		return false // the parcel is on hold
	}
	return g.Stuck || g.Reason != "" // otherwise they have never waited, and are already due
}

// DescribeRetryAll returns what [Service.RetryAll] would do to g as of the given time.
func (s *Service) DescribeRetryAll(ctx context.Context, g Group, asOf time.Time, by auth.Actor) (Action, error) {
	ops, total, err := s.selectRetries(ctx, s.config.Pool, g, asOf)
	if err != nil {
		return Action{}, err
	}
	a := Action{Name: RetryAll, Description: fmt.Sprintf("Runs %s again. Each keeps its idempotency key.",
		ui.CountOf(len(ops), "operation", "operations"))}
	if len(ops) < total {
		a.Warning = fmt.Sprintf("This skips %s. Retry all takes %s at a time, and leaves out any that is queued, "+
			"running or being abandoned, needs approval or consent, or could duplicate an email or a refund.",
			ui.CountOf(total-len(ops), "operation", "operations"), ui.Thousands(maxRetryAll))
	}
	if err := by.Require(auth.Operator); err != nil {
		a.Unavailable = err.Error()
	} else if len(ops) == 0 {
		a.Unavailable = noneToRetry
	}
	return a, nil
}

// RetryAll retries the operations of g that have not changed since asOf, when the operator saw their number. It skips
// those that are locked, and writes one audit entry with the numbers "retried" and "skipped". It returns a Conflict
// error if it can retry none. The caller must roll tx back after an error.
func (s *Service) RetryAll(
	ctx context.Context, tx pgx.Tx, g Group, asOf time.Time, by auth.Actor, reason string,
) (Result, error) {
	if err := by.Require(auth.Operator); err != nil {
		return Result{}, err
	}
	reason, err := audit.ParseReason(reason)
	if err != nil {
		return Result{}, err
	}
	ops, total, err := s.selectRetries(ctx, tx, g, asOf)
	if err != nil {
		return Result{}, err
	}
	if ops, err = opstore.LockAvailable(ctx, tx, ops); err != nil {
		return Result{}, err
	}

	commands, retried := onceadmin.NewCommands(tx), 0
	for _, op := range ops {
		err := explainRefusal(commands.Retry(ctx, op, nil)) // refused if op has changed since it was selected
		if apperr.KindOf(err) == apperr.Conflict {
			continue
		}
		if err != nil {
			return Result{}, err
		}
		action := onceadmin.Action{Name: string(Retry), Actor: by.Name, Reason: reason}
		if err := commands.RecordAction(ctx, op.Key, action); err != nil {
			return Result{}, err
		}
		retried++
	}
	if retried == 0 {
		return Result{}, conflict(noneToRetry)
	}

	auditID, err := by.Audit(ctx, tx, audit.Entry{
		Action: string(RetryAll), Reason: reason, SubjectType: "kind", SubjectID: g.Kind,
		After: audit.Fields{"reason_code": g.Reason, "retried": retried, "skipped": total - retried},
	})
	return Result{AuditID: auditID}, err
}

// selectRetries returns the operations of g to retry, and the size of g. It prefers those that changed longest ago,
// so that the next request continues with the others.
func (s *Service) selectRetries(
	ctx context.Context, db postgres.DB, g Group, asOf time.Time,
) (ops []once.Operation, total int, err error) {
	all, err := opstore.NewQueries(db).List(ctx, opstore.Filter{NeedsAttention: true, Kind: g.Kind, Reason: g.Reason})
	if err != nil {
		return nil, 0, err
	}
	for _, op := range all {
		if g != (Group{Kind: op.Kind, Reason: op.Reason, Stuck: op.State == once.Stuck}) {
			continue
		}
		total++
		t := newTarget(op, asOf)
		if op.Kind == payments.RefundKind {
			if t.refundedInStripe, err = payments.RefundedInStripeSince(ctx, db, op.Key); err != nil {
				return nil, 0, err
			}
		}
		if g.AllowsRetryAll() && !op.UpdatedAt.After(asOf) && s.isRoutineRetry(t) {
			ops = append(ops, op)
		}
	}
	slices.SortFunc(ops, func(a, b once.Operation) int { return a.UpdatedAt.Compare(b.UpdatedAt) })
	return ops[:min(len(ops), maxRetryAll)], total, nil
}

// isRoutineRetry reports whether one operator may retry t without looking at it.
func (s *Service) isRoutineRetry(t target) bool {
	switch {
	case t.State != once.Stuck && t.State != once.Waiting:
		return false
	case t.beingAbandoned(), t.State == once.Stuck && t.NeedsConsent, t.refundedInStripe.Amount > 0:
		return false
	case t.State == once.Stuck && t.OutcomeUnknown && effects.KindNamed(t.Kind).Provider == effects.Mail:
		return false // it may have been delivered, whatever it is stuck for
	}
	a := retry.on(t)
	return a.Unavailable == "" && !s.exceedsLimit(a.Amount)
}

package actions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/audit"
	"shop/internal/operations"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

// confirmed refuses what cannot be undone unless whoever does it knows that. A
// second person approves what the first has confirmed.
func (a Action) confirmed(r Request) error {
	if a.Final && !r.Sure && r.approvedBy == "" {
		return apperr.InvalidFields(apperr.Field{Name: "sure", Problem: "This cannot be undone. Tick that you know it."})
	}
	return nil
}

// choose checks what the form left to the person, and returns how much it moves.
func (a Action) choose(r Request) (money.Money, error) {
	if err := a.confirmed(r); err != nil {
		return money.Money{}, err
	}
	if len(a.Outcomes) > 0 && !slices.Contains(a.Outcomes, r.Outcome) {
		return money.Money{}, apperr.InvalidFields(apperr.Field{Name: "outcome", Problem: "Choose how it ended."})
	}
	if !a.TakesAmount || r.Amount == 0 {
		return a.Moves, nil
	}
	if r.Amount < 0 || r.Amount > a.Moves.Amount {
		return money.Money{}, apperr.InvalidFields(apperr.Field{Name: "amount", Problem: fmt.Sprintf("It can be %s at most.", a.Moves)})
	}
	return money.Money{Amount: r.Amount, Currency: a.Moves.Currency}, nil
}

// effect is what an action changes, inside the transaction that writes it down.
// note gets what the audit log says beyond the operation itself.
func (s *Service) effect(ctx context.Context, tx pgx.Tx, r Request, op operations.Operation, f facts, note map[string]any) error {
	switch r.Name {
	case Replay:
		if op.State == operations.Done {
			note["answered_from"] = "stored result"
			return s.ops.Repeat(ctx, tx, op.Key)
		}
		return moved(s.ops.SendRound(ctx, tx, op))
	case LookUp, Release:
		return moved(s.ops.SendRound(ctx, tx, op))
	case GiveUp:
		giveUp := s.ops.GiveUp
		if harmless(op.Kind) {
			giveUp = s.ops.GiveUpUnsure
		}
		if err := moved(giveUp(ctx, tx, op, r.Outcome, payments.Abandoned)); err != nil {
			return err
		}
		return payments.Abandon(ctx, tx, s.orders, op)
	case Refund:
		// The refund is named after the action, so both are one.
		refund, _, err := payments.EnterRefund(ctx, tx, payments.RefundRequest{ID: "rfd_" + strings.TrimPrefix(r.ID, "act_"),
			OrderID: f.refund.OrderID, Payment: f.refund.Payment, Amount: r.Amount, Reason: r.Reason, Actor: r.Actor.Name,
			Plan: payments.PlanAs(s.ops, operations.SourceOperator)})
		if err != nil {
			return err
		}
		noteEffect(note, "refund", refund.PublicID, refund.Amount, refund.OpKey)
		return nil
	case Capture, Void:
		return s.endHold(ctx, tx, r, f, note)
	case ResendReceipt:
		letter, _, err := receipts.EnterResend(ctx, tx, s.ops, receipts.ResendRequest{ID: "rsd_" + strings.TrimPrefix(r.ID, "act_"),
			Receipt: op.Key, Actor: r.Actor.Name, Reason: r.Reason})
		note["letter_key"] = letter
		return err
	case Redeliver:
		again, err := webhooks.RedeliveryOf(op, "rdl_"+strings.TrimPrefix(r.ID, "act_"))
		if err != nil {
			return err
		}
		note["delivery_key"], err = webhooks.EnterRedelivery(ctx, tx, s.ops, operations.SourceOperator, again)
		return err
	case Recheck:
		charge, err := s.events.Recheck(ctx, tx, op)
		note["charge"] = charge
		return err
	}
	return apperr.New(apperr.Conflict, "This cannot be done to this operation.")
}

// endHold enters the end of a hold. It is named after the action, so both are one, and a
// hold that somebody else is ending is a Conflict.
func (s *Service) endHold(ctx context.Context, tx pgx.Tx, r Request, f facts, note map[string]any) (err error) {
	id, plan := strings.TrimPrefix(r.ID, "act_"), payments.PlanAs(s.ops, operations.SourceOperator)
	var end payments.Capture
	if r.Name == Void {
		end, _, err = payments.EnterVoid(ctx, tx, payments.VoidRequest{ID: "void_" + id, OrderID: f.refund.OrderID, Payment: f.refund.Payment, Reason: r.Reason, Actor: r.Actor.Name, Plan: plan})
	} else {
		end, _, err = payments.EnterCapture(ctx, tx, payments.CaptureRequest{ID: "cap_" + id, OrderID: f.refund.OrderID, Payment: f.refund.Payment, Amount: r.Amount,
			Reason: r.Reason, Actor: r.Actor.Name, Plan: plan})
	}
	if err != nil {
		return err
	}
	noteEffect(note, "capture", end.ID, end.Amount, end.OpKey)
	return nil
}

// noteEffect says what an action has asked for, how much it moves and which operation does it.
func noteEffect(note map[string]any, what, id string, moves money.Money, key *operations.Key) {
	note[what], note["amount"], note["currency"] = id, moves.Amount, moves.Currency
	if key != nil {
		note["effect_key"] = *key
	}
}

// moved turns "it has changed meanwhile" into an answer for a person.
func moved(err error) error {
	if errors.Is(err, operations.ErrMoved) {
		return apperr.New(apperr.Conflict, "The operation has moved on meanwhile. Load its page again.").Because(err)
	}
	return err
}

// write puts the action into the audit log and on the timeline.
func (s *Service) write(ctx context.Context, tx pgx.Tx, r Request, before, after operations.Operation, note map[string]any) (audit.Entry, error) {
	was, err := audit.Encode(snapshot(before, nil))
	if err != nil {
		return audit.Entry{}, fmt.Errorf("encoding what %s was: %w", before.Key, err)
	}
	is, err := audit.Encode(snapshot(after, note))
	if err != nil {
		return audit.Entry{}, fmt.Errorf("encoding what %s is: %w", after.Key, err)
	}
	key := string(before.Key)
	e := audit.Entry{ActionID: &r.ID, Action: string(r.Name), ActorID: r.Actor.ID, ActorName: r.Actor.Name, ActorRole: string(r.Actor.Role),
		Reason: r.Reason, SubjectType: before.SubjectType, SubjectID: before.SubjectID, OpKey: &key, RequestID: r.RequestID, Before: was, After: is}
	if r.bulk != "" {
		e.BulkID = &r.bulk
	}
	entry, err := audit.Append(ctx, tx, e)
	if err != nil {
		return audit.Entry{}, err
	}
	if r.Name == ResendReceipt {
		return entry, nil // the letter has its note on both timelines
	}
	effect, _ := note["effect_key"].(operations.Key)
	return entry, s.ops.RecordAction(ctx, tx, after, operations.Action{Name: string(r.Name), Actor: r.Actor.Name, Reason: r.Reason, Effect: effect})
}

// snapshot is what the audit log keeps of an operation: how it stood, not what
// it holds.
func snapshot(op operations.Operation, note map[string]any) map[string]any {
	s := map[string]any{"state": op.State, "fence": op.Fence, "claims": op.Claims, "replays": op.Replays}
	if op.Outcome != nil {
		s["outcome"] = *op.Outcome
	}
	for name, value := range map[string]*string{"owner": op.Owner, "wait_reason": op.WaitReason, "error": op.Error, "provider_ref": op.ProviderRef} {
		if value != nil {
			s[name] = *value
		}
	}
	if op.OutcomeUnknown {
		s["outcome_unknown"] = true
	}
	if op.DueAt != nil {
		s["due_at"] = op.DueAt.UTC()
	}
	for name, value := range note {
		s[name] = value
	}
	return s
}

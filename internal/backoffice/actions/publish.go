package actions

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
)

// PublishAgain makes an outbox message be published again, once per form. It is
// safe at any time: whoever receives it recognises it by the operation that it
// leads to.
func (s *Service) PublishAgain(ctx context.Context, id int64, r Request) (res Result, err error) {
	if r.Reason, err = auth.Reason(r.Reason); err != nil {
		return Result{}, err
	}
	if err := CheckID(r.ID); err != nil {
		return Result{}, err
	}
	if !r.Actor.Role.Covers(auth.Operator) {
		return Result{}, apperr.New(apperr.Forbidden, "It takes the role operator, and yours is %s.", r.Actor.Role)
	}
	err = pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		m, err := outbox.Lock(ctx, tx, id)
		if errors.Is(err, outbox.ErrNoMessage) {
			return apperr.New(apperr.NotFound, "There is no message %d. Messages are forgotten a month after they were published.", id)
		}
		if err != nil {
			return err
		}
		known, err := audit.ByActionID(ctx, tx, r.ID)
		if err == nil {
			if known.Action != string(Publish) || known.SubjectType != "message" || known.SubjectID != fmt.Sprint(id) {
				return otherForm()
			}
			res = Result{Entry: known, Repeat: true}
			return nil
		}
		if !errors.Is(err, audit.ErrNotFound) {
			return err
		}
		if err := outbox.Again(ctx, tx, id); err != nil {
			return err
		}
		was, err := audit.Encode(map[string]any{"topic": m.Topic, "about": m.SubjectType + " " + m.SubjectID, "dispatched_at": m.DispatchedAt,
			"attempts": m.Attempts, "last_error": m.LastError})
		if err != nil {
			return fmt.Errorf("encoding message %d: %w", id, err)
		}
		is, err := audit.Encode(map[string]any{"topic": m.Topic, "about": m.SubjectType + " " + m.SubjectID, "dispatched_at": nil, "attempts": 0})
		if err != nil {
			return fmt.Errorf("encoding message %d: %w", id, err)
		}
		res.Entry, err = audit.Append(ctx, tx, audit.Entry{ActionID: &r.ID, Action: string(Publish), ActorID: r.Actor.ID, ActorName: r.Actor.Name,
			ActorRole: string(r.Actor.Role), Reason: r.Reason, SubjectType: "message", SubjectID: fmt.Sprint(id), RequestID: r.RequestID, Before: was, After: is})
		return err
	})
	if err != nil {
		return Result{}, err
	}
	s.wake()
	return res, nil
}

package actions

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
)

// GiveBackNow is the action GiveBack as it stands for the money of a PaymentIntent.
// It belongs to the money and not to the event that told of it: events are
// forgotten after a month, and some money no event has told of.
func (s *Service) GiveBackNow(ctx context.Context, intent string, who auth.Actor) (Action, error) {
	orphan, err := payments.OpenOrphan(ctx, s.pool, intent)
	if err != nil {
		return Action{}, err
	}
	a := describeGiveBack(intent, orphan)
	if orphan.Amount == 0 {
		a.WhatItWillDo, a.WhyNot = "", notNobodys(intent)
	}
	return s.allow(a, GiveBack, facts{}, who), nil
}

func describeGiveBack(intent string, orphan money.Money) Action {
	return Action{Label: "Give the money back", Moves: orphan, Final: true,
		WhatItWillDo: fmt.Sprintf("%s came in or is held as %s, and no order here asked for it. What is left of it goes back to the card, or the hold is given up. No order is changed.", orphan, intent)}
}

func notNobodys(intent string) string {
	return fmt.Sprintf("The money of %s is not on the list: it has gone back, or an order here has it.", intent)
}

// giveBackIn begins the return of r.Intent's money, under the lock on its row in
// the list. The operation that the action is about is the return itself.
func (s *Service) giveBackIn(ctx context.Context, tx pgx.Tx, r Request) (Result, error) {
	if !r.Actor.Role.Covers(needed(GiveBack)) {
		return Result{}, apperr.New(apperr.Forbidden, "It takes the role %s, and yours is %s.", needed(GiveBack), r.Actor.Role)
	}
	orphan, err := payments.LockOrphan(ctx, tx, r.Intent)
	if err != nil {
		return Result{}, err
	}
	if r.Key, err = payments.ReturnKey(r.Intent, r.ID); err != nil {
		return Result{}, err
	}
	if known, err := s.repeated(ctx, tx, r); err != nil || known.Repeat || known.Waiting {
		return known, err
	}
	if orphan.Amount == 0 {
		return Result{}, apperr.New(apperr.Conflict, "%s", notNobodys(r.Intent))
	}
	if err := describeGiveBack(r.Intent, orphan).confirmed(r); err != nil {
		return Result{}, err
	}
	before := operations.Operation{Key: r.Key, SubjectType: "payment_intent", SubjectID: r.Intent}
	if r.approvedBy == "" && s.config.needsSecond(orphan) {
		return Result{Waiting: true}, s.ask(ctx, tx, r, before, orphan)
	}
	if _, err := payments.EnterReturn(ctx, tx, s.ops, r.Intent, r.ID); err != nil {
		return Result{}, err
	}
	after, err := s.ops.Lock(ctx, tx, r.Key)
	if err != nil {
		return Result{}, err
	}
	note := map[string]any{"amount": orphan.Amount, "currency": orphan.Currency}
	if r.approvedBy != "" {
		note["approved_by"] = r.approvedBy
	}
	entry, err := s.write(ctx, tx, r, before, after, note)
	return Result{Entry: entry}, err
}

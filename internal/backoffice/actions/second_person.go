package actions

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
)

// Asked is an action that waits for a second person, or did.
type Asked struct {
	ID            string         `db:"action_id" json:"action_id"`
	Action        Name           `db:"action" json:"action"`
	OpKey         operations.Key `db:"op_key" json:"op_key"`
	SubjectType   string         `db:"subject_type" json:"subject_type"`
	SubjectID     string         `db:"subject_id" json:"subject_id"`
	Amount        int64          `db:"amount" json:"amount"` // minor units
	Currency      string         `db:"currency" json:"currency"`
	Reason        string         `db:"reason" json:"reason"`
	RequestedBy   string         `db:"requested_by" json:"requested_by"`
	RequestedName string         `db:"requested_name" json:"requested_name"`
	RequestedAt   time.Time      `db:"requested_at" json:"requested_at"`
	State         string         `db:"state" json:"state"` // open, approved or rejected
	DecidedBy     *string        `db:"decided_by" json:"decided_by,omitempty"`
	DecidedName   *string        `db:"decided_name" json:"decided_name,omitempty"`
	DecidedAt     *time.Time     `db:"decided_at" json:"decided_at,omitempty"`
	Decision      *string        `db:"decision" json:"decision,omitempty"` // the words of the second person
	Late          bool           `db:"late" json:"late"`                   // nobody can approve it any more
}

// Moves is what it moves.
func (a Asked) Moves() money.Money { return money.Money{Amount: a.Amount, Currency: a.Currency} }

// Waiting is the request as the list of what waits has it.
func (a Asked) Waiting() Waiting {
	key := string(a.OpKey)
	return Waiting{ID: a.ID, Action: a.Action, OpKey: &key, SubjectType: a.SubjectType, SubjectID: a.SubjectID, Amount: a.Amount, Currency: a.Currency,
		Reason: a.Reason, RequestedName: a.RequestedName, RequestedAt: a.RequestedAt, Late: a.Late}
}

var askedColumns = `action_id, action, op_key, subject_type, subject_id, amount, currency, reason, requested_by, requested_name,
	requested_at, state, decided_by, decided_name, decided_at, decision,
	state = 'open' AND ` + tooLate + ` AS late`

var errNoRequest = errors.New("no such request")

func findRequest(ctx context.Context, q operations.Querier, id string) (Asked, error) {
	rows, _ := q.Query(ctx, `SELECT `+askedColumns+` FROM action_requests WHERE action_id = $1`, id)
	a, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Asked])
	if errors.Is(err, pgx.ErrNoRows) {
		return a, errNoRequest
	}
	if err != nil {
		return a, fmt.Errorf("reading the request %s: %w", id, err)
	}
	return a, nil
}

// Asked reads a request; a NotFound error when there is none.
func (s *Service) Asked(ctx context.Context, id string) (Asked, error) {
	a, err := findRequest(ctx, s.pool, id)
	if errors.Is(err, errNoRequest) {
		return a, apperr.New(apperr.NotFound, "There is no such request.")
	}
	return a, err
}

// ask keeps an action for a second person, in the transaction that found it safe.
func (s *Service) ask(ctx context.Context, tx pgx.Tx, r Request, op operations.Operation, moves money.Money) error {
	if _, err := tx.Exec(ctx, `INSERT INTO action_requests (action_id, action, op_key, subject_type, subject_id, amount, currency, reason,
		requested_by, requested_name) VALUES (@id, @action, @key, @subject_type, @subject_id, @amount, @currency, @reason, @by, @name)`,
		pgx.NamedArgs{"id": r.ID, "action": r.Name, "key": op.Key, "subject_type": op.SubjectType, "subject_id": op.SubjectID,
			"amount": moves.Amount, "currency": moves.Currency, "reason": r.Reason, "by": r.Actor.ID, "name": r.Actor.Name}); err != nil {
		return fmt.Errorf("asking for a second person: %w", err)
	}
	return s.writeDecision(ctx, tx, r.Actor, r.RequestID, "request."+string(r.Name), r.Reason, op.SubjectType, op.SubjectID, op.Key, nil,
		map[string]any{"request": r.ID, "amount": moves.Amount, "currency": moves.Currency})
}

// Decide approves or rejects a request, once. Approving does the action in the
// same transaction, if it is still safe and whoever asked may still do it; nobody
// approves what they asked for, also with another account.
// Of two who decide at once one is first, and the other gets a Conflict; the same
// person deciding the same again, as with a double click, meets what was done.
func (s *Service) Decide(ctx context.Context, id string, who auth.Actor, approve bool, why, requestID string) (res Result, err error) {
	if why, err = auth.Reason(why); err != nil {
		return Result{}, err
	}
	if !who.Role.Covers(auth.Operator) {
		return Result{}, apperr.New(apperr.Forbidden, "It takes the role operator, and yours is %s.", who.Role)
	}
	err = pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		a, err := s.settle(ctx, tx, id, who, approve, why, requestID)
		if err != nil || !approve {
			return err
		}
		asker, err := auth.OperatorNow(ctx, tx, a.RequestedBy)
		if err != nil {
			return err
		}
		r := Request{ID: a.ID, Name: a.Action, Key: a.OpKey, Actor: asker, Reason: a.Reason, Amount: a.Amount, RequestID: requestID, approvedBy: who.Name}
		if a.Action == GiveBack {
			r.Intent = a.SubjectID
		}
		res, err = s.performIn(ctx, tx, r)
		return err
	})
	if err != nil {
		return Result{}, err
	}
	s.wake()
	return res, nil
}

// settle takes the request out of the open ones. The condition on its state is
// what two deciders race for.
func (s *Service) settle(ctx context.Context, tx pgx.Tx, id string, who auth.Actor, approve bool, why, requestID string) (Asked, error) {
	rows, _ := tx.Query(ctx, `SELECT `+askedColumns+` FROM action_requests WHERE action_id = $1 FOR UPDATE`, id)
	a, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Asked])
	if errors.Is(err, pgx.ErrNoRows) {
		return a, apperr.New(apperr.NotFound, "There is no such request.")
	}
	if err != nil {
		return a, fmt.Errorf("locking the request %s: %w", id, err)
	}
	state := "rejected"
	if approve {
		state = "approved"
	}
	switch {
	case a.State == state && text(a.DecidedBy) == who.ID:
		return a, nil
	case a.State != "open":
		return a, apperr.New(apperr.Conflict, "%s has %s this request already.", text(a.DecidedName), a.State)
	}
	if approve {
		if err := mayApprove(ctx, tx, who, a.Action, a.RequestedBy, a.RequestedAt); err != nil {
			return a, err
		}
	}
	if _, err := tx.Exec(ctx, `UPDATE action_requests SET state = $2, decided_by = $3, decided_name = $4, decided_at = clock_timestamp(), decision = $5
		WHERE action_id = $1`, id, state, who.ID, who.Name, why); err != nil {
		return a, fmt.Errorf("deciding about the request %s: %w", id, err)
	}
	verb := map[string]string{"approved": "approve.", "rejected": "reject."}[state]
	return a, s.writeDecision(ctx, tx, who, requestID, verb+string(a.Action), why, a.SubjectType, a.SubjectID, a.OpKey,
		map[string]any{"request": a.ID, "state": "open"}, map[string]any{"request": a.ID, "state": state, "requested_by": a.RequestedName,
			"amount": a.Amount, "currency": a.Currency})
}

func (s *Service) writeDecision(ctx context.Context, tx pgx.Tx, who auth.Actor, requestID, action, reason, subjectType, subjectID string,
	key operations.Key, before, after map[string]any) error {
	was, err := audit.Encode(before)
	if err != nil {
		return fmt.Errorf("encoding a request: %w", err)
	}
	is, err := audit.Encode(after)
	if err != nil {
		return fmt.Errorf("encoding a request: %w", err)
	}
	opKey := (*string)(nil)
	if !strings.HasSuffix(action, "."+string(GiveBack)) { // a return is no operation before it is approved
		opKey = (*string)(&key)
	}
	_, err = audit.Append(ctx, tx, audit.Entry{Action: action, ActorID: who.ID, ActorName: who.Name, ActorRole: string(who.Role),
		Reason: reason, SubjectType: subjectType, SubjectID: subjectID, OpKey: opKey, RequestID: requestID, Before: was, After: is})
	return err
}

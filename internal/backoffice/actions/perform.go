package actions

import (
	"context"
	"crypto/rand"
	"errors"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/platform/apperr"
)

// Request asks for one action.
type Request struct {
	// ID is minted when the form is drawn (NewID): the same form sent twice,
	// or by two browsers, is one action.
	ID         string
	Name       Name
	Key        operations.Key // of the operation
	Intent     string         // for GiveBack, instead of Key: the PaymentIntent whose money it is
	Actor      auth.Actor
	Reason     string
	Amount     int64              // minor units, for Refund; 0 is all that is left
	Outcome    operations.Outcome // for GiveUp
	Sure       bool               // for what is Final: the person knows that it cannot be undone
	RequestID  string             // of the HTTP request, for the log
	bulk       string
	approvedBy string // the second person, when one was needed
}

// Result says what came of a request.
type Result struct {
	Entry  audit.Entry
	Repeat bool // it had been done before; Entry is of then
	// Waiting: nothing has happened yet, somebody else has to approve it.
	Waiting bool
}

// NewID mints the id of an action.
func NewID() string { return "act_" + strings.ToLower(rand.Text()) }

var idForm = regexp.MustCompile(`^act_[a-z2-7]{26}$`)

// CheckID refuses what cannot be the id of a form.
func CheckID(id string) error {
	if !idForm.MatchString(id) {
		return apperr.New(apperr.Malformed, "The form has no valid id. Load the page again and use the form on it.")
	}
	return nil
}

// Perform does an action once: its effect, the entry in the audit log and the
// event on the timeline commit together. Whatever was safe when the page was
// drawn is asked again under the lock on the operation, so that two operators,
// or an operator and a worker, never both get their way. It is a Conflict, with
// the reason, when the action is not safe any more.
//
// A crash before the commit leaves nothing; the same form sent again does it.
// A crash after it has done all there is to do here.
func (s *Service) Perform(ctx context.Context, r Request) (res Result, err error) {
	if r.Reason, err = auth.Reason(r.Reason); err != nil {
		return Result{}, err
	}
	if err := CheckID(r.ID); err != nil {
		return Result{}, err
	}
	err = pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		res, err = s.performIn(ctx, tx, r)
		return err
	})
	if err != nil {
		return Result{}, err
	}
	s.wake()
	return res, nil
}

func (s *Service) performIn(ctx context.Context, tx pgx.Tx, r Request) (Result, error) {
	if r.Name == GiveBack {
		return s.giveBackIn(ctx, tx, r)
	}
	op, err := s.ops.Lock(ctx, tx, r.Key)
	if errors.Is(err, operations.ErrNotFound) {
		return Result{}, apperr.New(apperr.NotFound, "There is no operation with this key.")
	}
	if err != nil {
		return Result{}, err
	}
	if known, err := s.repeated(ctx, tx, r); err != nil || known.Repeat || known.Waiting {
		return known, err
	}
	f, err := s.gather(ctx, tx, op)
	if err != nil {
		return Result{}, err
	}
	if r.approvedBy != "" {
		f.asked = 0 // of two requests that compete, the first to be approved is done
	}
	a, ok := Find(s.decide(op, f, r.Actor), r.Name)
	if !ok {
		return Result{}, apperr.New(apperr.Conflict, "This cannot be done to this operation.")
	}
	if !a.Allowed {
		return Result{}, refusal(a, r.Actor)
	}
	moves, err := a.choose(r)
	if err != nil {
		return Result{}, err
	}
	if r.approvedBy == "" && s.config.needsSecond(f.countTowards(moves, r.Name)) {
		return Result{Waiting: true}, s.ask(ctx, tx, r, op, moves)
	}
	r.Amount = moves.Amount // also when all was meant that is free
	note := map[string]any{}
	err = s.effect(ctx, tx, r, op, f, note)
	if err != nil {
		return Result{}, err
	}
	after, err := s.ops.Lock(ctx, tx, r.Key)
	if err != nil {
		return Result{}, err
	}
	if r.approvedBy != "" {
		note["approved_by"] = r.approvedBy
	}
	entry, err := s.write(ctx, tx, r, op, after, note)
	return Result{Entry: entry}, err
}

func refusal(a Action, who auth.Actor) error {
	if !who.Role.Covers(needed(a.Name)) {
		return apperr.New(apperr.Forbidden, "%s", a.WhyNot)
	}
	return apperr.New(apperr.Conflict, "%s", a.WhyNot)
}

// repeated finds what came of the same form before. It is read under the lock
// on the operation, so whoever sent it first has committed.
func (s *Service) repeated(ctx context.Context, tx pgx.Tx, r Request) (Result, error) {
	entry, err := audit.ByActionID(ctx, tx, r.ID)
	if errors.Is(err, audit.ErrNotFound) {
		if r.approvedBy != "" {
			return Result{}, nil
		}
		known, err := findRequest(ctx, tx, r.ID)
		if errors.Is(err, errNoRequest) {
			return Result{}, nil
		}
		if err == nil && (known.OpKey != r.Key || known.Action != r.Name) {
			err = otherForm()
		}
		return Result{Waiting: true}, err
	}
	if err != nil {
		return Result{}, err
	}
	if entry.Action != string(r.Name) || text(entry.OpKey) != string(r.Key) {
		return Result{}, otherForm()
	}
	return Result{Entry: entry, Repeat: true}, nil
}

func otherForm() error {
	return apperr.New(apperr.Conflict, "This form was used for something else already. Load the page again and use the form on it.")
}

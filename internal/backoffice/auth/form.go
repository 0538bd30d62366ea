package auth

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/audit"
	"shop/internal/platform/apperr"
)

// Form is the form of the dashboard that a change comes by; the zero value is none.
type Form struct {
	ID        string // minted when it was drawn
	RequestID string // goes into the audit log
	Session   string // the token of the session that sent it
	Epoch     int64  // the one that this session belongs to
}

// RepeatedError says that the same form was sent before: the change was made
// then, and nothing was changed now.
type RepeatedError struct{ Entry audit.Entry } // of then

func (e *RepeatedError) Error() string {
	return fmt.Sprintf("the form of %s was sent before", e.Entry.Action)
}

// ByForm returns a store whose changes belong to a form: sent twice, also at once,
// it is one change, and the second gets a *RepeatedError.
func (s *Store) ByForm(f Form) *Store {
	mine := *s
	mine.form = f
	return &mine
}

// GoOn returns a user after a change of their own account by the form, for the one
// session that goes on: the one that sent it. To every other session that the change
// has ended, and after a later change to this one too, it is ErrStartAgain.
func (s *Store) GoOn(ctx context.Context, id string) (User, error) {
	u, err := s.User(ctx, id)
	if err != nil {
		return User{}, err
	}
	if u.Epoch != s.form.Epoch && u.EpochBy != s.form.mark() {
		return User{}, ErrStartAgain
	}
	return u, nil
}

// mark names the form together with the session that sent it.
func (f Form) mark() string { return hash(f.ID + " " + f.Session) }

// begin lets a change begin that its form has not made yet. Two that are sent at
// once take turns here, so the second finds the entry of the first.
func (f Form) begin(ctx context.Context, tx pgx.Tx, action, subject string) error {
	if f.ID == "" {
		return nil
	}
	if _, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtextextended($1, 0))`, f.ID); err != nil {
		return fmt.Errorf("taking the lock on a form: %w", err)
	}
	return f.made(ctx, tx, action, subject)
}

// made is a *RepeatedError when the form has made its change, and a Conflict when
// that was another one, or one of something else. What is only about to be made has
// no subject yet.
func (f Form) made(ctx context.Context, q Querier, action, subject string) error {
	if f.ID == "" {
		return nil
	}
	known, err := audit.ByActionID(ctx, q, f.ID)
	switch {
	case errors.Is(err, audit.ErrNotFound):
		return nil
	case err != nil:
		return err
	case known.Action != action, subject != "" && known.SubjectID != subject:
		return apperr.New(apperr.Conflict, "This form was used for something else already. Load the page again and use the form on it.")
	}
	return &RepeatedError{Entry: known}
}

// sign puts the form into an entry of the audit log.
func (f Form) sign(e audit.Entry) audit.Entry {
	if f.ID != "" {
		e.ActionID = &f.ID
	}
	e.RequestID = f.RequestID
	return e
}

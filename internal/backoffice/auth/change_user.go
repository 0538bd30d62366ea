package auth

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
)

// SetRole gives a user another role. The last admin stays one: nobody else
// could let people in.
func (s *Store) SetRole(ctx context.Context, by Actor, reason, id string, role Role) error {
	if err := checkRole(role); err != nil {
		return err
	}
	return s.change(ctx, by, "user.role", reason, id, func(tx pgx.Tx, u User) error {
		if s.form.ID != "" {
			if err := u.MayBecome(role); err != nil {
				return err
			}
		}
		if u.Role == Admin && role != Admin {
			if err := keepAnAdmin(ctx, tx, u); err != nil {
				return err
			}
		}
		return update(ctx, tx, u, `role = $2`, role)
	})
}

// MayBecome refuses the role that a user has already. Whoever sends a form for that
// meant something else on it; a command that is run again means what it says.
func (u User) MayBecome(role Role) error {
	if u.Role == role {
		return apperr.New(apperr.Conflict, "%s has the role %s already. To keep somebody out, press “Disable”.", u.Name, role)
	}
	return checkRole(role)
}

// Disable keeps a user out from this moment on: their sessions are over.
func (s *Store) Disable(ctx context.Context, by Actor, reason, id string) error {
	return s.change(ctx, by, "user.disable", reason, id, func(tx pgx.Tx, u User) error {
		if err := keepAnAdmin(ctx, tx, u); err != nil {
			return err
		}
		return update(ctx, tx, u, `disabled_at = coalesce(disabled_at, clock_timestamp())`)
	})
}

// Enable lets a user in again.
func (s *Store) Enable(ctx context.Context, by Actor, reason, id string) error {
	return s.change(ctx, by, "user.enable", reason, id, func(tx pgx.Tx, u User) error {
		return update(ctx, tx, u, `disabled_at = NULL`)
	})
}

// SetPassword gives a user another password and ends their sessions. With
// forgetSecondFactor the authenticator app is forgotten too, for somebody who
// lost it.
func (s *Store) SetPassword(ctx context.Context, by Actor, reason, id, password string, forgetSecondFactor bool) error {
	u, err := s.User(ctx, id)
	if err != nil {
		return err
	}
	if err := checkPassword(password, u.Email, u.Name); err != nil {
		return err
	}
	passwordHash, err := hashPassword(ctx, password)
	if err != nil {
		return err
	}
	return s.change(ctx, by, "user.password", reason, id, func(tx pgx.Tx, u User) error {
		if forgetSecondFactor {
			if err := forgetTOTP(ctx, tx, u); err != nil {
				return err
			}
		}
		return update(ctx, tx, u, `password_hash = $2`, passwordHash)
	})
}

// SignOutEverywhere ends every session of a user.
func (s *Store) SignOutEverywhere(ctx context.Context, by Actor, reason, id string) error {
	return s.change(ctx, by, "user.sign_out_everywhere", reason, id, func(pgx.Tx, User) error { return nil })
}

// change runs one change of a user under the lock on the row, ends their sessions,
// forgets their browsers, and writes it down in the same transaction.
func (s *Store) change(ctx context.Context, by Actor, action, reason, id string, do func(tx pgx.Tx, u User) error) error {
	return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		// Two admins who remove each other at once take turns, so that one stays.
		if _, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock($1)`, usersLock); err != nil {
			return fmt.Errorf("taking the lock on users: %w", err)
		}
		if err := s.form.begin(ctx, tx, action, id); err != nil {
			return err
		}
		before, err := findUser(ctx, tx, `id = $1 FOR UPDATE`, id)
		if err != nil {
			return err
		}
		if s.form.ID != "" && by.ID == id && before.Epoch != s.form.Epoch {
			return ErrStartAgain // the session has ended since it was let in
		}
		if err := do(tx, before); err != nil {
			return err
		}
		if err := update(ctx, tx, before, `epoch = epoch + 1, epoch_by = $2`, s.form.mark()); err != nil {
			return err
		}
		// One of them may be a stranger's, who had the password.
		if _, err := tx.Exec(ctx, `DELETE FROM known_browsers WHERE user_id = $1`, id); err != nil {
			return fmt.Errorf("forgetting the browsers of %s: %w", id, err)
		}
		after, err := findUser(ctx, tx, `id = $1`, id)
		if err != nil {
			return err
		}
		return s.note(ctx, tx, by, action, reason, after, before.facts(), after.facts())
	})
}

func update(ctx context.Context, tx pgx.Tx, u User, set string, args ...any) error {
	if _, err := tx.Exec(ctx, `UPDATE users SET `+set+` WHERE id = $1`, append([]any{u.ID}, args...)...); err != nil {
		return fmt.Errorf("changing the user %s: %w", u.ID, err)
	}
	return nil
}

// usersLock is the advisory lock under which users are changed.
const usersLock = 0x5_40_25

// keepAnAdmin refuses to take the last admin away.
func keepAnAdmin(ctx context.Context, tx pgx.Tx, u User) error {
	if u.Role != Admin || !u.Active() {
		return nil
	}
	var others int
	if err := tx.QueryRow(ctx, `SELECT count(*) FROM users WHERE role = 'admin' AND disabled_at IS NULL AND id <> $1`, u.ID).Scan(&others); err != nil {
		return fmt.Errorf("counting admins: %w", err)
	}
	if others == 0 {
		return apperr.New(apperr.Conflict, "%s is the last admin; make somebody else one first.", u.Email)
	}
	return nil
}

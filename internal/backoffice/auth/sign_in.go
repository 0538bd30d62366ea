package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
)

// ErrWrongPassword: the address, the password or both are wrong, or the account
// is disabled. Which of these, a stranger does not learn.
var ErrWrongPassword = apperr.New(apperr.Unauthorized, "The e-mail address or the password is not right.")

// ErrWrongCode: the code of the authenticator app, or the recovery code, is not
// right or was used before.
var ErrWrongCode = apperr.New(apperr.Unauthorized, "The code is not right, or it was used already. Wait for the next one and try again.")

// ErrStartAgain: since the password was right the account has been disabled or has
// got another password, role or second factor.
var ErrStartAgain = apperr.New(apperr.Unauthorized, "The account was changed meanwhile. Start again with your password.")

// SignIn checks an address and a password. Whoever has an authenticator app
// (HasTOTP) is not in yet: CheckCode comes next. Other errors are
// ErrWrongPassword and *ThrottledError.
func (s *Store) SignIn(ctx context.Context, email, password string, from Client) (User, error) {
	email = normalEmail(email)
	if err := s.attemptPassword(ctx, from, email); err != nil {
		return User{}, err
	}
	u, err := s.checkPassword(ctx, email, password)
	if err != nil || u.HasTOTP {
		return u, err
	}
	return u, s.arrived(ctx, u, "password", from)
}

// checkPassword compares a password. The work is the same whether there is such
// an account or not.
func (s *Store) checkPassword(ctx context.Context, email, password string) (User, error) {
	if len(password) > 4*maxPassword {
		return User{}, ErrWrongPassword // no such password can have been set
	}
	u, err := findUser(ctx, s.pool, `email = $1`, email)
	if err != nil && !errors.Is(err, ErrNoUser) {
		return User{}, err
	}
	var stored *string
	if err == nil {
		if err := s.pool.QueryRow(ctx, `SELECT password_hash FROM users WHERE id = $1`, u.ID).Scan(&stored); err != nil {
			return User{}, fmt.Errorf("reading the password of %s: %w", u.ID, err)
		}
	}
	match, err := comparePassword(ctx, password, stored)
	if err != nil {
		return User{}, err
	}
	if !match || !u.Active() {
		return User{}, ErrWrongPassword
	}
	return u, nil
}

// CheckCode checks the second factor of a user whose password was right at the
// epoch that SignIn returned: a code of the authenticator app or a recovery code,
// each of which works once. Errors are ErrWrongCode, ErrStartAgain and
// *ThrottledError.
func (s *Store) CheckCode(ctx context.Context, userID string, epoch int64, code string, from Client) (User, error) {
	u, err := s.User(ctx, userID)
	if err != nil {
		return User{}, err
	}
	if err := s.attemptCode(ctx, from, u.Email); err != nil {
		return User{}, err
	}
	// A change after this line ends the session that begins with this epoch.
	if u.Epoch != epoch || !u.Active() || !u.HasTOTP {
		return User{}, ErrStartAgain
	}
	what, err := s.spendCode(ctx, s.pool, u, code)
	if errors.Is(err, ErrWrongCode) {
		return User{}, cmp.Or(s.codeRefused(ctx, u), err)
	}
	if err != nil {
		return User{}, err
	}
	return u, s.arrived(ctx, u, "password and "+what, from)
}

// codeRefused writes down a wrong code after the right password: somebody may have
// stolen that. There are as many entries as the limit on codes lets through.
func (s *Store) codeRefused(ctx context.Context, u User) error {
	return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		return s.note(ctx, tx, u.Actor(), "sign_in.code_refused", "the password was right and the code was not", u, nil, nil)
	})
}

// arrived writes down that somebody came in, and how. Their earlier mistakes
// are forgotten, those with a known browser by Know; those of strangers elsewhere
// are not.
func (s *Store) arrived(ctx context.Context, u User, how string, from Client) error {
	return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		if err := update(ctx, tx, u, `last_sign_in_at = clock_timestamp()`); err != nil {
			return err
		}
		if err := forgetAttempts(ctx, tx, strangerBucket(from, u.Email), codeBucket(u.Email), knownCodeBucket(u.Email)); err != nil {
			return err
		}
		return s.note(ctx, tx, u.Actor(), "sign_in", "signed in with "+how, u, nil, nil)
	})
}

// proveFor is ProvePassword before a change of one's own account. A form that has
// made its change gets a *RepeatedError: the password that it names may be the old
// one since.
func (s *Store) proveFor(ctx context.Context, u User, password, action string) error {
	if err := s.ProvePassword(ctx, u, password); err != nil {
		return cmp.Or(s.form.made(ctx, s.pool, action, u.ID), err)
	}
	return nil
}

// ChangePassword lets a user change their own password. All their sessions are
// over afterwards; the caller renews the one in hand.
func (s *Store) ChangePassword(ctx context.Context, u User, current, next string) error {
	if err := s.proveFor(ctx, u, current, "user.password"); err != nil {
		return err
	}
	return s.SetPassword(ctx, u.Actor(), "changed by its owner", u.ID, next, false)
}

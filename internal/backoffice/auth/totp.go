package auth

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/pquerna/otp"
	"github.com/pquerna/otp/totp"

	"shop/internal/platform/apperr"
)

// issuer names the shop in an authenticator app.
const issuer = "Once dashboard"

// step is how long a code of an authenticator app is good for (RFC 6238).
const step = 30 * time.Second

// BeginTOTP makes a new secret for the authenticator app of a user. It counts
// from ConfirmTOTP on; until then nothing changes for them.
func (s *Store) BeginTOTP(ctx context.Context, u User) (*otp.Key, error) {
	if u.HasTOTP {
		return nil, apperr.New(apperr.Conflict, "An authenticator app is set up already; remove it first.")
	}
	key, err := totp.Generate(totp.GenerateOpts{Issuer: issuer, AccountName: u.Email})
	if err != nil {
		return nil, fmt.Errorf("making the secret of an authenticator app: %w", err)
	}
	if _, err := s.pool.Exec(ctx, `UPDATE users SET totp_secret = $2 WHERE id = $1 AND totp_confirmed_at IS NULL`, u.ID,
		string(s.box.Seal([]byte(key.Secret()), totpPlace(u.ID)))); err != nil {
		return nil, fmt.Errorf("keeping the secret of an authenticator app: %w", err)
	}
	return key, nil
}

// recoveryCodes is how many recovery codes a user gets.
const recoveryCodes = 10

// ConfirmTOTP begins to ask for codes, once the app has shown that it has the
// secret. It returns the recovery codes, which are never shown again. All
// sessions of the user are over; the caller renews the one in hand. It takes the
// secret of BeginTOTP, as PendingTOTP does; an error may be a *ThrottledError.
func (s *Store) ConfirmTOTP(ctx context.Context, u User, secret, code string) (recovery []string, err error) {
	if _, err = s.PendingTOTP(ctx, u, secret); err == nil {
		err = s.attemptInside(ctx, u.Email)
	}
	if err != nil {
		return nil, cmp.Or(s.form.made(ctx, s.pool, "user.second_factor", u.ID), err)
	}
	err = s.change(ctx, u.Actor(), "user.second_factor", "set up by its owner", u.ID, func(tx pgx.Tx, u User) error {
		matched, err := s.matchTOTP(ctx, tx, u, code)
		if err != nil {
			return err
		}
		if u.HasTOTP || matched == 0 {
			return ErrWrongCode
		}
		hashes := make([]string, recoveryCodes)
		recovery = make([]string, recoveryCodes)
		for i := range recovery {
			text := strings.ToLower(rand.Text())
			recovery[i] = text[:5] + "-" + text[5:10] + "-" + text[10:15]
			hashes[i] = hash(recovery[i])
		}
		if _, err := tx.Exec(ctx, `WITH old AS (DELETE FROM recovery_codes WHERE user_id = $1)
			INSERT INTO recovery_codes (user_id, code_hash) SELECT $1, unnest($2::text[])`, u.ID, hashes); err != nil {
			return fmt.Errorf("keeping recovery codes: %w", err)
		}
		return update(ctx, tx, u, `totp_confirmed_at = clock_timestamp(), totp_last_step = $2`, matched)
	})
	return recovery, err
}

// ProvePassword asks somebody who is signed in for the password again, so that a
// screen left open, or a stolen session, is not enough for what follows. The error
// is ErrWrongPassword or a ThrottledError. After the right one the mistakes are
// forgotten: an admin may have many people to let in.
func (s *Store) ProvePassword(ctx context.Context, u User, password string) error {
	if err := s.attemptInside(ctx, u.Email); err != nil {
		return err
	}
	if _, err := s.checkPassword(ctx, u.Email, password); err != nil {
		return err
	}
	return forgetAttempts(ctx, s.pool, insideBucket(u.Email))
}

// RemoveTOTP stops asking for codes, for somebody who has the password, if there is
// one, and a code of the app or a recovery code: the second factor is there for when
// the first is stolen. SetPassword forgets it for whoever has neither.
func (s *Store) RemoveTOTP(ctx context.Context, u User, password, code string) error {
	if u.HasPassword {
		if err := s.proveFor(ctx, u, password, "user.second_factor"); err != nil {
			return err
		}
	}
	if err := s.attempt(ctx, "inside "+codeBucket(u.Email), perClient); err != nil {
		return cmp.Or(s.form.made(ctx, s.pool, "user.second_factor", u.ID), err)
	}
	return s.change(ctx, u.Actor(), "user.second_factor", "removed by its owner", u.ID, func(tx pgx.Tx, u User) error {
		if _, err := s.spendCode(ctx, tx, u, code); err != nil {
			return err
		}
		return forgetTOTP(ctx, tx, u)
	})
}

func forgetTOTP(ctx context.Context, tx pgx.Tx, u User) error {
	if _, err := tx.Exec(ctx, `DELETE FROM recovery_codes WHERE user_id = $1`, u.ID); err != nil {
		return fmt.Errorf("forgetting recovery codes: %w", err)
	}
	return update(ctx, tx, u, `totp_secret = NULL, totp_confirmed_at = NULL, totp_last_step = 0`)
}

// spendCode accepts a code of the app or a recovery code, each of them once, and says
// which of the two it was. Any other is ErrWrongCode.
func (s *Store) spendCode(ctx context.Context, q Querier, u User, code string) (what string, err error) {
	if ok, err := s.spendTOTP(ctx, q, u, code); err != nil || ok {
		return "app", err
	}
	if ok, err := spendRecoveryCode(ctx, q, u, code); err != nil || ok {
		return "recovery code", err
	}
	return "", ErrWrongCode
}

// spendTOTP accepts a code of the app once: the step it belongs to has to lie
// after the last one used, and of two who send it at once one gets in.
func (s *Store) spendTOTP(ctx context.Context, q Querier, u User, code string) (bool, error) {
	matched, err := s.matchTOTP(ctx, q, u, code)
	if err != nil || matched == 0 {
		return false, err
	}
	tag, err := q.Exec(ctx, `UPDATE users SET totp_last_step = $2 WHERE id = $1 AND totp_last_step < $2`, u.ID, matched)
	if err != nil {
		return false, fmt.Errorf("spending a code of %s: %w", u.ID, err)
	}
	return tag.RowsAffected() == 1, nil
}

// matchTOTP returns the step of a code, 0 when it belongs to none of the steps
// around the database's time.
func (s *Store) matchTOTP(ctx context.Context, q Querier, u User, code string) (int64, error) {
	var secret string
	var now time.Time
	rows, err := q.Query(ctx, `SELECT totp_secret, clock_timestamp() FROM users WHERE id = $1 AND totp_secret IS NOT NULL`, u.ID)
	if err == nil {
		_, err = pgx.ForEachRow(rows, []any{&secret, &now}, func() error { return nil })
	}
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return 0, fmt.Errorf("reading the second factor of %s: %w", u.ID, err)
	}
	code = strings.ReplaceAll(strings.TrimSpace(code), " ", "")
	if secret == "" || code == "" {
		return 0, nil
	}
	plain, err := s.box.Open([]byte(secret), totpPlace(u.ID))
	if err != nil {
		return 0, err
	}
	for _, at := range []time.Time{now.Add(-step), now, now.Add(step)} {
		expected, err := totp.GenerateCode(string(plain), at)
		if err != nil {
			return 0, fmt.Errorf("working out a code of %s: %w", u.ID, err)
		}
		if subtle.ConstantTimeCompare([]byte(expected), []byte(code)) == 1 {
			return at.Unix() / int64(step.Seconds()), nil
		}
	}
	return 0, nil
}

// spendRecoveryCode accepts a recovery code once.
func spendRecoveryCode(ctx context.Context, q Querier, u User, code string) (bool, error) {
	code = strings.ToLower(strings.TrimSpace(code))
	tag, err := q.Exec(ctx, `UPDATE recovery_codes SET used_at = clock_timestamp()
		WHERE user_id = $1 AND code_hash = $2 AND used_at IS NULL`, u.ID, hash(code))
	if err != nil {
		return false, fmt.Errorf("spending a recovery code of %s: %w", u.ID, err)
	}
	return tag.RowsAffected() == 1, nil
}

// RecoveryCodesLeft counts the recovery codes that a user has not used.
func (s *Store) RecoveryCodesLeft(ctx context.Context, u User) (n int, err error) {
	if err := s.pool.QueryRow(ctx, `SELECT count(*) FROM recovery_codes WHERE user_id = $1 AND used_at IS NULL`, u.ID).Scan(&n); err != nil {
		return 0, fmt.Errorf("counting recovery codes: %w", err)
	}
	return n, nil
}

// errNothingPending: nobody has begun to set up an app, or somebody else has.
var errNothingPending = apperr.New(apperr.Conflict, "No app is being set up. Begin again.")

// PendingTOTP is the key that BeginTOTP made and that is not confirmed yet, for
// whoever has its secret. That was shown to the one who gave the password; a stolen
// session alone does not learn it.
func (s *Store) PendingTOTP(ctx context.Context, u User, secret string) (*otp.Key, error) {
	var kept *string
	if err := s.pool.QueryRow(ctx, `SELECT totp_secret FROM users WHERE id = $1 AND totp_confirmed_at IS NULL`, u.ID).Scan(&kept); err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return nil, fmt.Errorf("reading the second factor of %s: %w", u.ID, err)
	}
	if kept == nil {
		return nil, errNothingPending
	}
	plain, err := s.box.Open([]byte(*kept), totpPlace(u.ID))
	if err != nil {
		return nil, err
	}
	if subtle.ConstantTimeCompare(plain, []byte(secret)) != 1 {
		return nil, errNothingPending
	}
	q := url.Values{"secret": {secret}, "issuer": {issuer}}
	key, err := otp.NewKeyFromURL("otpauth://totp/" + url.PathEscape(issuer+":"+u.Email) + "?" + q.Encode())
	if err != nil {
		return nil, fmt.Errorf("drawing the secret of an authenticator app: %w", err)
	}
	return key, nil
}

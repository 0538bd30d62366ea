package auth

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base32"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/pquerna/otp"
	"github.com/pquerna/otp/totp"

	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
	"shop/templates/ui"
)

const (
	totpPeriod        = 30 * time.Second // RFC 6238
	totpSecretSize    = 20               // bytes; RFC 4226
	recoveryCodeCount = 10
)

var errNotEnrolling = apperr.New(apperr.Conflict, "No authenticator app is being set up. Start again.")

// totpKey returns what the QR code holds: https://github.com/google/google-authenticator/wiki/Key-Uri-Format.
// A colon ends the issuer even if it is escaped, and apps disagree about whether a plus sign is a space.
func totpKey(ctx context.Context, u User, secret string) (*otp.Key, error) {
	escape := func(text string) string {
		text = strings.TrimSpace(strings.ReplaceAll(text, ":", ""))
		return strings.ReplaceAll(url.QueryEscape(text), "+", "%20")
	}
	issuer, account := escape(ui.ShopName(ctx)+" dashboard"), escape(u.Email)
	return otp.NewKeyFromURL(fmt.Sprintf("otpauth://totp/%s:%s?secret=%s&issuer=%s", issuer, account, secret, issuer))
}

// EnrollTOTP generates a TOTP secret for u. Sign-in does not require it until [Store.ConfirmTOTP].
func (s *Store) EnrollTOTP(ctx context.Context, u User) (*otp.Key, error) {
	random := make([]byte, totpSecretSize)
	_, _ = rand.Read(random) // never fails
	secret := base32.StdEncoding.EncodeToString(random)
	tag, err := s.db.Exec(ctx, `UPDATE users SET totp_secret = $2 WHERE id = $1 AND totp_confirmed_at IS NULL`,
		u.ID, string(s.box.Seal([]byte(secret), totpLocation(u.ID))))
	if err != nil {
		return nil, fmt.Errorf("storing a TOTP secret: %w", err)
	}
	if tag.RowsAffected() == 0 {
		return nil, apperr.New(apperr.Conflict, "An authenticator app is already set up. Remove it first.")
	}
	return totpKey(ctx, u, secret)
}

// PendingTOTP returns the unconfirmed key from EnrollTOTP, or a Conflict error. The caller must already know the
// secret, so that a stolen session cannot finish an enrollment that the user abandoned.
func (s *Store) PendingTOTP(ctx context.Context, u User, secret string) (*otp.Key, error) {
	state, err := s.readTOTP(ctx, s.db, u.ID)
	if err != nil {
		return nil, err
	}
	if state.confirmed || secret == "" || subtle.ConstantTimeCompare(state.secret, []byte(secret)) != 1 {
		return nil, errNotEnrolling
	}
	return totpKey(ctx, u, secret)
}

// ConfirmTOTP completes the actor's enrollment, or returns ErrWrongCode. It returns the recovery codes, of which
// only hashes are stored. See also [Store.CountCodeAttempt].
func (s *Store) ConfirmTOTP(ctx context.Context, by Actor, code string) ([]string, error) {
	var codes, hashes []string
	for range recoveryCodeCount {
		text := randomText()
		recovery := text[:5] + "-" + text[5:10] + "-" + text[10:15]
		codes, hashes = append(codes, recovery), append(hashes, hashToken(recovery))
	}

	err := s.changeUser(ctx, by, "user.second_factor", "enrolled by the user", by.ID, func(tx pgx.Tx) error {
		state, err := s.readTOTP(ctx, tx, by.ID)
		if err != nil {
			return err
		}
		step := state.match(code)
		if state.confirmed || step == 0 {
			return ErrWrongCode
		}
		_, err = tx.Exec(ctx, `INSERT INTO recovery_codes (user_id, code_hash) SELECT $1, unnest($2::text[])`,
			by.ID, hashes)
		if err != nil {
			return fmt.Errorf("storing recovery codes: %w", err)
		}
		return updateUser(ctx, tx, by.ID, `totp_confirmed_at = clock_timestamp(), totp_last_step = $2`, step)
	})
	if err != nil {
		return nil, err
	}
	return codes, nil
}

// RemoveTOTP removes the actor's second factor, given a TOTP or recovery code, or returns ErrWrongCode.
// See also [Store.CountCodeAttempt].
func (s *Store) RemoveTOTP(ctx context.Context, by Actor, code string) error {
	return s.changeUser(ctx, by, "user.second_factor", "removed by the user", by.ID, func(tx pgx.Tx) error {
		if _, err := s.useCode(ctx, tx, by.ID, code); err != nil {
			return err
		}
		return deleteTOTP(ctx, tx, by.ID)
	})
}

// RecoveryCodesLeft returns the number of unused recovery codes.
func (s *Store) RecoveryCodesLeft(ctx context.Context, u User) (n int, err error) {
	err = s.db.QueryRow(ctx, `SELECT count(*) FROM recovery_codes WHERE user_id = $1 AND used_at IS NULL`, u.ID).
		Scan(&n)
	if err != nil {
		return 0, fmt.Errorf("counting recovery codes: %w", err)
	}
	return n, nil
}

// ReencryptSecrets encrypts every TOTP secret with the box's current key and returns the number changed.
// It fails if a secret cannot be decrypted. Several processes may call it concurrently.
func (s *Store) ReencryptSecrets(ctx context.Context) (n int, err error) {
	rows, _ := s.db.Query(ctx, `SELECT id, totp_secret FROM users WHERE totp_secret IS NOT NULL`)
	users, err := pgx.CollectRows(rows, pgx.RowToStructByPos[struct{ ID, Secret string }])
	if err != nil {
		return 0, fmt.Errorf("reading TOTP secrets: %w", err)
	}

	for _, u := range users {
		if !s.box.Stale([]byte(u.Secret)) {
			continue
		}
		secret, err := s.box.Open([]byte(u.Secret), totpLocation(u.ID))
		if err != nil {
			return n, err
		}
		_, err = s.db.Exec(ctx, `UPDATE users SET totp_secret = $3 WHERE id = $1 AND totp_secret = $2`,
			u.ID, u.Secret, string(s.box.Seal(secret, totpLocation(u.ID))))
		if err != nil {
			return n, fmt.Errorf("reencrypting the TOTP secret of %s: %w", u.ID, err)
		}
		n++
	}
	return n, nil
}

// useCode accepts a TOTP or recovery code once, even from concurrent callers, and returns which kind it was.
func (s *Store) useCode(ctx context.Context, db postgres.DB, userID, code string) (method string, err error) {
	state, err := s.readTOTP(ctx, db, userID)
	if err != nil {
		return "", err
	}

	var tag pgconn.CommandTag
	if step := state.match(code); step > 0 {
		method = "TOTP"
		tag, err = db.Exec(ctx, `
			UPDATE users
			SET totp_last_step = $2
			WHERE id = $1 AND totp_last_step < $2`, userID, step)
	} else {
		method = "recovery code"
		tag, err = db.Exec(ctx, `
			UPDATE recovery_codes
			SET used_at = clock_timestamp()
			WHERE user_id = $1 AND code_hash = $2 AND used_at IS NULL`,
			userID, hashToken(strings.ToLower(strings.TrimSpace(code))))
	}
	if err != nil {
		return "", fmt.Errorf("using a code of %s: %w", userID, err)
	}
	if tag.RowsAffected() == 0 {
		return "", ErrWrongCode
	}
	return method, nil
}

type totpState struct {
	secret    []byte // empty if the user has none
	confirmed bool
	now       time.Time // database clock
}

// match returns the time step of a code, allowing one step of clock drift, or 0 if the code is wrong.
func (t totpState) match(code string) int64 {
	if len(t.secret) == 0 {
		return 0
	}
	code = strings.Join(strings.Fields(code), "")
	for _, at := range []time.Time{t.now.Add(-totpPeriod), t.now, t.now.Add(totpPeriod)} {
		want, err := totp.GenerateCode(string(t.secret), at)
		if err == nil && subtle.ConstantTimeCompare([]byte(want), []byte(code)) == 1 {
			return at.Unix() / int64(totpPeriod.Seconds())
		}
	}
	return 0
}

func (s *Store) readTOTP(ctx context.Context, db postgres.DB, userID string) (t totpState, err error) {
	err = db.QueryRow(ctx, `
		SELECT totp_secret, totp_confirmed_at IS NOT NULL, clock_timestamp()
		FROM users
		WHERE id = $1`, userID).Scan(&t.secret, &t.confirmed, &t.now)
	if err != nil {
		return t, fmt.Errorf("reading the TOTP secret of %s: %w", userID, err)
	}
	t.secret, err = s.box.Open(t.secret, totpLocation(userID))
	return t, err
}

func deleteTOTP(ctx context.Context, tx pgx.Tx, userID string) error {
	if _, err := tx.Exec(ctx, `DELETE FROM recovery_codes WHERE user_id = $1`, userID); err != nil {
		return fmt.Errorf("deleting recovery codes: %w", err)
	}
	return updateUser(ctx, tx, userID, `totp_secret = NULL, totp_confirmed_at = NULL, totp_last_step = 0`)
}

// totpLocation binds an encrypted secret to its row, so that it cannot be copied to another user.
func totpLocation(userID string) string { return "users.totp_secret of " + userID }

package auth

import (
	"context"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/alexedwards/argon2id"
	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
)

// Password length limits, in characters.
const (
	minPasswordLength = 12
	maxPasswordLength = 200
)

// PasswordParams are the parameters of [Store.SetPassword].
type PasswordParams struct {
	Password  string
	ResetTOTP bool // also remove the second factor, for a user who has lost it
}

// SetPassword replaces a user's password. It returns an Invalid error if the password is weak.
func (s *Store) SetPassword(ctx context.Context, by Actor, reason, id string, p PasswordParams) error {
	u, err := s.User(ctx, id)
	if err != nil {
		return err
	}
	if err := validatePassword(p.Password, u.Email, u.Name); err != nil {
		return err
	}
	hash, err := hashPassword(ctx, p.Password)
	if err != nil {
		return err
	}

	return s.changeUser(ctx, by, "user.password", reason, id, func(tx pgx.Tx) error {
		if p.ResetTOTP {
			if err := deleteTOTP(ctx, tx, id); err != nil {
				return err
			}
		}
		return updateUser(ctx, tx, id, `password_hash = $2`, hash)
	})
}

// NewPassword generates an initial password with 130 random bits.
func NewPassword() string {
	text := randomText()
	return text[:6] + "-" + text[6:12] + "-" + text[12:18] + "-" + text[18:]
}

func validatePassword(password, email, name string) error {
	lower := strings.ToLower(password)
	contains := func(word string) bool { return len(word) >= 4 && strings.Contains(lower, strings.ToLower(word)) }
	mailbox, _, _ := strings.Cut(email, "@")
	switch n := utf8.RuneCountInString(password); {
	case n < minPasswordLength || n > maxPasswordLength:
		return apperr.New(apperr.Invalid, "The password must have %d to %d characters.",
			minPasswordLength, maxPasswordLength)
	case strings.Count(lower, lower[:1]) == len(lower):
		return apperr.New(apperr.Invalid, "The password must not be a single repeated character.")
	case contains(mailbox) || contains(name):
		return apperr.New(apperr.Invalid, "The password must not contain the user's name or email address.")
	}
	return nil
}

// productionParams follows the OWASP Password Storage Cheat Sheet (2025): 19 MiB, two passes, one thread.
var productionParams = &argon2id.Params{Memory: 19 * 1024, Iterations: 2, Parallelism: 1, SaltLength: 16, KeyLength: 32}

// hashParams returns productionParams, except in binaries built by go test, which use the minimum cost.
// No runtime setting can select that cost.
func hashParams() *argon2id.Params {
	if testing.Testing() {
		return &argon2id.Params{Memory: 8, Iterations: 1, Parallelism: 1, SaltLength: 16, KeyLength: 32}
	}
	return productionParams
}

// hashSlots limits concurrent hashing, so that a flood of sign-ins cannot exhaust memory.
var hashSlots = make(semaphore, 2)

type semaphore chan struct{}

// acquire returns an Unavailable error if no slot becomes free in time.
func (s semaphore) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-time.After(15 * time.Second):
		return apperr.New(apperr.Unavailable, "The server is busy. Try again in a moment.")
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s semaphore) release() { <-s }

func hashPassword(ctx context.Context, password string) (string, error) {
	if err := hashSlots.acquire(ctx); err != nil {
		return "", err
	}
	defer hashSlots.release()
	return argon2id.CreateHash(password, hashParams())
}

// comparePassword reports whether password matches hash. An empty hash matches nothing but takes as long, so that
// response times do not reveal which accounts exist.
func comparePassword(ctx context.Context, password, hash string) (bool, error) {
	if hash == "" {
		_, err := hashPassword(ctx, password)
		return false, err
	}
	if err := hashSlots.acquire(ctx); err != nil {
		return false, err
	}
	defer hashSlots.release()
	return argon2id.ComparePasswordAndHash(password, hash)
}

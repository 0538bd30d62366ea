package auth

import (
	"context"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/alexedwards/argon2id"
	"github.com/ccojocar/zxcvbn-go"
	"github.com/ccojocar/zxcvbn-go/matching"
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
	case contains(mailbox) || contains(name):
		return apperr.New(apperr.Invalid, "The password must not contain the user's name or email address.")
	case isGuessable(lower):
		return apperr.New(apperr.Invalid,
			"The password is too easy to guess. Use four or more unrelated words, or a password manager.")
	}
	return nil
}

var undoSubstitutions = strings.NewReplacer(
	"@", "a", "4", "a", "3", "e", "1", "i", "!", "i", "0", "o", "$", "s", "5", "s", "7", "t")

// isGuessable reports whether zxcvbn finds a lowercase password to consist of common passwords, words and patterns.
func isGuessable(password string) bool {
	// The cost grows faster than the length, so only the start is scored. zxcvbn treats every byte outside ASCII as
	// random, so those characters are scored as letters.
	var ascii []byte
	for _, r := range password {
		if r > unicode.MaxASCII {
			r = 'a' + r%26
		}
		ascii = append(ascii, byte(r))
	}
	start := string(ascii[:min(len(ascii), 32)])

	// zxcvbn misses a repeated group of characters.
	if period := strings.Index((start + start)[1:], start) + 1; period < len(start) {
		start = start[:period]
	}

	// Its search for substitutions, as in "p@ssw0rd", takes exponential time. Undo the common ones instead.
	words := strings.TrimRightFunc(start, func(r rune) bool { return !unicode.IsLetter(r) })
	plain := undoSubstitutions.Replace(words) + start[len(words):]
	return slices.ContainsFunc([]string{start, plain}, func(s string) bool {
		return zxcvbn.PasswordStrength(s, nil, matching.FilterL33tMatcher).Score < 3 // of 4
	})
}

// productionParams follows the OWASP Password Storage Cheat Sheet (2025): 19 MiB, two passes, one thread.
var productionParams = &argon2id.Params{Memory: 19 * 1024, Iterations: 2, Parallelism: 1, SaltLength: 16, KeyLength: 32}

var hashParams = productionParams

// UseMinimumHashCost makes new password hashes cheap and insecure. Only tests call it, from an init function.
func UseMinimumHashCost() {
	hashParams = &argon2id.Params{Memory: 8, Iterations: 1, Parallelism: 1, SaltLength: 16, KeyLength: 32}
}

// hashSlots limits concurrent hashing, so that a flood of sign-ins cannot exhaust memory.
var hashSlots = make(semaphore, 2)

type semaphore chan struct{}

// acquire returns a RateLimited error if no slot becomes free in time. Anyone can cause that, so it is no 5xx.
func (s semaphore) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-time.After(15 * time.Second):
		return apperr.New(apperr.RateLimited, "Too many people are signing in. Try again in a moment.")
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
	return argon2id.CreateHash(password, hashParams)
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

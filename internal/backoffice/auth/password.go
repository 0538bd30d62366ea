package auth

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/alexedwards/argon2id"

	"shop/internal/platform/apperr"
)

// productionParams is argon2id with 19 MiB, two passes and one
// lane, the first choice of the OWASP Password Storage Cheat Sheet (2025).
var productionParams = &argon2id.Params{Memory: 19 * 1024, Iterations: 2, Parallelism: 1, SaltLength: 16, KeyLength: 32}

// hashParams returns productionParams, except in binaries built by go test,
// which use the minimum cost. No runtime setting can select that cost.
func hashParams() *argon2id.Params {
	if testing.Testing() {
		return &argon2id.Params{Memory: 8, Iterations: 1, Parallelism: 1, SaltLength: 16, KeyLength: 32}
	}
	return productionParams
}

// hashers bounds how many passwords are hashed at once, so that a flood of
// sign-ins costs time and not memory.
var hashers = make(seats, 2)

type seats chan struct{}

// maxQueue is how long somebody waits for a seat.
const maxQueue = 15 * time.Second

// with does something on a seat. It is Unavailable when none becomes free in time.
func (s seats) with(ctx context.Context, do func() error) error {
	select {
	case s <- struct{}{}:
	case <-time.After(maxQueue):
		return apperr.New(apperr.Unavailable, "Very many passwords are being checked. Try again in a moment.")
	case <-ctx.Done():
		return fmt.Errorf("waiting to hash a password: %w", ctx.Err())
	}
	defer func() { <-s }()
	return do()
}

func hashPassword(ctx context.Context, password string) (hash string, err error) {
	err = hashers.with(ctx, func() error {
		hash, err = argon2id.CreateHash(password, hashParams())
		return err
	})
	if err != nil {
		return "", fmt.Errorf("hashing a password: %w", err)
	}
	return hash, nil
}

// nobody is the hash of a password that nobody knows. It is compared when there
// is no account, so that the time of the answer does not tell.
var nobody = sync.OnceValues(func() (string, error) { return argon2id.CreateHash(rand.Text(), hashParams()) })

func comparePassword(ctx context.Context, password string, hash *string) (match bool, err error) {
	err = hashers.with(ctx, func() error {
		against, err := nobody()
		if err != nil {
			return err
		}
		if hash != nil {
			against = *hash
		}
		match, err = argon2id.ComparePasswordAndHash(password, against)
		return err
	})
	if err != nil {
		return false, fmt.Errorf("comparing a password: %w", err)
	}
	return match && hash != nil, nil
}

// The shortest and the longest password, in characters. NIST SP 800-63B-4 asks
// for 15 where a password stands alone and 8 beside a second factor; a limit
// above keeps a megabyte from being hashed.
const (
	minPassword = 12
	maxPassword = 200
)

// checkPassword refuses a password that is too short or is somebody's name.
func checkPassword(password, email, name string) error {
	local, _, _ := strings.Cut(email, "@")
	lower := strings.ToLower(password)
	switch n := utf8.RuneCountInString(password); {
	case n < minPassword:
		return apperr.New(apperr.Invalid, "The password has %d characters; use %d or more. Four words do well.", n, minPassword)
	case n > maxPassword:
		return apperr.New(apperr.Invalid, "The password has %d characters; %d are the most.", n, maxPassword)
	case strings.Count(lower, lower[:1]) == len(lower):
		return apperr.New(apperr.Invalid, "The password is one character many times; use four words instead.")
	case len(local) >= 4 && strings.Contains(lower, local), len(name) >= 4 && strings.Contains(lower, strings.ToLower(name)):
		return apperr.New(apperr.Invalid, "The password contains the name of its owner; use something that nobody knows about you.")
	}
	return nil
}

// NewPassword makes a password for somebody to begin with: 130 random bits.
func NewPassword() string {
	text := strings.ToLower(rand.Text())
	return text[:6] + "-" + text[6:12] + "-" + text[12:18] + "-" + text[18:]
}

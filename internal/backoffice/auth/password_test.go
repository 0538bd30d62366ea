package auth

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/alexedwards/argon2id"
	"github.com/stretchr/testify/require"

	"shop/internal/platform/apperr"
)

func TestSemaphore_TimesOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		slots := make(semaphore, 1)
		require.NoError(t, slots.acquire(t.Context()))
		require.Equal(t, apperr.RateLimited, apperr.KindOf(slots.acquire(t.Context())))
		slots.release()
		require.NoError(t, slots.acquire(t.Context()))
	})
}

func TestValidatePassword_RejectsGuessablePasswords(t *testing.T) {
	t.Parallel()
	for _, weak := range []string{
		"password1234", "Password1234!", "P@ssw0rd1234!", "W3lc0m3123456", "qwertyuiop12", "1q2w3e4r5t6y",
		"1qaz2wsx3edc", "123456789012", "abcdefghijkl", "administrator", "December2026!", "iloveyou1234",
		"passwordpassword", "xk3Txk3Txk3T", "ääääääääääää", "qwertyuiopasdfghjkl", strings.Repeat("1", 200),
	} {
		require.ErrorContains(t, validatePassword(weak, "ada@example.com", "Ada"), "too easy to guess", weak)
	}
	for _, strong := range []string{
		NewPassword(), "seven quiet lanterns", "xk3Tq9vLm2Zp", "семь тихих фонарей",
		strings.Repeat("4@8({[<3691!|70$5+%2", 10), // takes seconds with zxcvbn's own search for substitutions
	} {
		require.NoError(t, validatePassword(strong, "ada@example.com", "Ada"), strong)
	}
}

func TestPassword_ProductionParams(t *testing.T) {
	t.Parallel()
	want := &argon2id.Params{Memory: 19456, Iterations: 2, Parallelism: 1, SaltLength: 16, KeyLength: 32}
	require.Equal(t, want, productionParams)
	hash, err := argon2id.CreateHash("secret", productionParams)
	require.NoError(t, err)
	match, err := comparePassword(t.Context(), "secret", hash)
	require.NoError(t, err)
	require.True(t, match)
}

package auth

import (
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
		require.Equal(t, apperr.Unavailable, apperr.KindOf(slots.acquire(t.Context())))
		slots.release()
		require.NoError(t, slots.acquire(t.Context()))
	})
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

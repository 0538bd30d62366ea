package auth

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/alexedwards/argon2id"
	"github.com/stretchr/testify/require"

	"shop/internal/platform/apperr"
)

// A flood of sign-ins keeps nobody waiting for minutes.
func TestNobodyWaitsLongForASeat(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		one := make(seats, 1)
		nothing := func() error { return nil }
		require.NoError(t, one.with(t.Context(), func() error {
			began := time.Now()
			err := one.with(t.Context(), nothing)
			require.Equal(t, apperr.Unavailable, apperr.KindOf(err))
			require.Equal(t, maxQueue, time.Since(began))
			return nil
		}))
		require.NoError(t, one.with(t.Context(), nothing), "the seat is free again")
	})
}

func TestPassword_ProductionParams(t *testing.T) {
	t.Parallel()
	require.Equal(t, &argon2id.Params{Memory: 19456, Iterations: 2, Parallelism: 1, SaltLength: 16, KeyLength: 32}, productionParams)
	hash, err := argon2id.CreateHash("secret", productionParams)
	require.NoError(t, err)
	match, err := comparePassword(t.Context(), "secret", &hash)
	require.NoError(t, err)
	require.True(t, match)
}

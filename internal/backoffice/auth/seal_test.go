package auth_test

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/secrets"
)

// A copy of the database holds no second factor.
func TestTheSecretOfAnAppIsNotReadableInTheDatabase(t *testing.T) {
	t.Parallel()
	plain, pool := newPeople(t)
	ctx := context.Background()
	boxOf := func(keys ...string) *secrets.Box {
		var raw [][]byte
		for _, k := range keys {
			raw = append(raw, bytes.Repeat([]byte(k), secrets.KeySize))
		}
		b, err := secrets.NewBox(raw...)
		require.NoError(t, err)
		return b
	}
	s := plain.WithBox(boxOf("k"))
	ada := add(t, s, "ada", auth.Operator)
	key, err := s.BeginTOTP(ctx, ada)
	require.NoError(t, err)
	pending, err := s.PendingTOTP(ctx, ada, key.Secret())
	require.NoError(t, err)
	require.Equal(t, key.Secret(), pending.Secret())
	code := func() string { // one code works once, so the last one is forgotten
		var now time.Time
		require.NoError(t, pool.QueryRow(ctx, `WITH used AS (UPDATE users SET totp_last_step = 0) SELECT clock_timestamp()`).Scan(&now))
		c, err := totp.GenerateCode(key.Secret(), now)
		require.NoError(t, err)
		return c
	}
	readable := func() bool { return strings.Contains(dbtest.Dump(t, pool), key.Secret()) }
	require.False(t, readable())
	_, err = s.ConfirmTOTP(ctx, ada, key.Secret(), code())
	require.NoError(t, err)
	ada, err = s.User(ctx, ada.ID)
	require.NoError(t, err)
	require.False(t, readable())

	// One from before the key was set goes on working, and is sealed at the next start.
	_, err = pool.Exec(ctx, `UPDATE users SET totp_secret = $2 WHERE id = $1`, ada.ID, key.Secret())
	require.NoError(t, err)
	require.True(t, readable())
	_, err = s.CheckCode(ctx, ada.ID, ada.Epoch, code(), here)
	require.NoError(t, err)
	for want := range 2 {
		n, err := s.Reseal(ctx)
		require.NoError(t, err)
		require.Equal(t, 1-want, n)
	}
	require.False(t, readable())

	for _, missing := range []*secrets.Box{nil, boxOf("n")} {
		_, err = plain.WithBox(missing).Reseal(ctx)
		require.ErrorIs(t, err, secrets.ErrKey)
		require.ErrorContains(t, err, ada.ID)
		_, err = plain.WithBox(missing).CheckCode(ctx, ada.ID, ada.Epoch, "123456", here)
		require.ErrorIs(t, err, secrets.ErrKey, "it lets nobody in")
	}
	n, err := plain.WithBox(boxOf("n", "k")).Reseal(ctx)
	require.NoError(t, err)
	require.Equal(t, 1, n)
	_, err = plain.WithBox(boxOf("n")).CheckCode(ctx, ada.ID, ada.Epoch, code(), here)
	require.NoError(t, err, "the old key is not needed any more")
}

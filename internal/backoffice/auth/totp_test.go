package auth_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/secrets"
	"shop/templates/ui"
)

func TestTOTP_AcceptsEachCodeOnce(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t)
	_, err := f.EnrollTOTP(ctx, f.ada)
	require.NoError(t, err)
	_, err = f.ConfirmTOTP(ctx, f.ada.Actor(), "wrong")
	require.ErrorIs(t, err, auth.ErrWrongCode)
	require.False(t, f.reload().HasTOTP)
	secret, recovery := f.enableTOTP()
	require.True(t, f.ada.HasTOTP)

	older, code := f.code(secret, 0), f.code(secret, 1)
	require.Equal(t, []error{nil}, failures(4, auth.ErrWrongCode, func(int) error { return f.checkCode(code, office) }))
	require.ErrorIs(t, f.checkCode(older, office), auth.ErrWrongCode)

	require.NoError(t, f.checkCode(strings.ToUpper(recovery[3]), office))
	require.ErrorIs(t, f.checkCode(recovery[3], office), auth.ErrWrongCode)
	left, err := f.RecoveryCodesLeft(ctx, f.ada)
	require.NoError(t, err)
	require.Equal(t, 9, left)

	reset := auth.PasswordParams{Password: password, ResetTOTP: true}
	require.NoError(t, f.SetPassword(ctx, cli, "lost phone", f.ada.ID, reset))
	require.False(t, f.reload().HasTOTP)
	require.Zero(t, f.count(`recovery_codes`))
}

// Report: https://github.com/WordPress/two-factor/issues/192
func TestTOTP_EscapesTheIssuerAndAccountInEveryKey(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t)
	user := f.ada
	user.Email = "a:d+a&%41@example.com"
	const account = "ad%2Ba%26%2541%40example.com"
	for name, escaped := range map[string]string{
		"Tea & Co": "Tea%20%26%20Co", "A+B=C": "A%2BB%3DC", "100%41": "100%2541", "Re: shop": "Re%20shop",
		"#1/2?": "%231%2F2%3F", "Zoë;": "Zo%C3%AB%3B",
	} {
		ctx, issuer := ui.WithShop(ctx, name, time.UTC), escaped+"%20dashboard"
		first, err := f.EnrollTOTP(ctx, user)
		require.NoError(t, err)
		require.Equal(t, "otpauth://totp/"+issuer+":"+account+"?secret="+first.Secret()+"&issuer="+issuer,
			first.String())
		again, err := f.PendingTOTP(ctx, user, first.Secret())
		require.NoError(t, err)
		require.Equal(t, first.String(), again.String())
	}
}

func TestCheckCode_ThrottlesAndAuditsGuesses(t *testing.T) {
	t.Parallel()
	f, _ := newFixture(t)
	_, recovery := f.enableTOTP()
	var unknown, known []auth.Client
	for i := range 12 {
		unknown = append(unknown, auth.Client{Address: fmt.Sprint("198.51.100.", i)})
		known = append(known, f.remember(f.ada, office))
	}
	allowed := func(clients []auth.Client) int {
		errs := failures(12, auth.ErrWrongCode, func(i int) error { return f.checkCode("wrong", clients[i]) })
		for _, err := range errs {
			requireThrottled(t, err)
		}
		return 12 - len(errs)
	}

	require.Equal(t, 5, allowed(unknown))
	requireThrottled(t, f.checkCode(recovery[0], office))
	f.elapse(10 * time.Minute)
	require.Zero(t, allowed(unknown))
	f.elapse(5 * time.Minute)
	require.Equal(t, 1, allowed(unknown))
	require.Equal(t, 5, allowed(known), "known browsers share one limit")
	require.Equal(t, 10, f.count(`known_browsers`))
	require.Equal(t, 11, f.count(`audit_entries WHERE action = 'sign_in.wrong_code'`))
}

func TestTOTP_EncryptsSecrets(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t)
	oldKey, newKey := bytes.Repeat([]byte{1}, secrets.KeySize), bytes.Repeat([]byte{2}, secrets.KeySize)
	useKeys := func(keys ...[]byte) {
		box, err := secrets.NewBox(keys...)
		require.NoError(t, err)
		f.Store = f.WithBox(box)
	}
	reencrypt := func() int {
		n, err := f.ReencryptSecrets(ctx)
		require.NoError(t, err)
		return n
	}
	useKeys(oldKey)
	secret, _ := f.enableTOTP()
	signIn := func() error {
		f.exec(`UPDATE users SET totp_last_step = 0`)
		return f.checkCode(f.code(secret, 0), office)
	}
	require.NotContains(t, dbtest.Dump(t, f.pool), secret)

	f.exec(`UPDATE users SET totp_secret = $1`, secret) // stored before a key was configured
	require.NoError(t, signIn())
	require.Equal(t, []int{1, 0}, []int{reencrypt(), reencrypt()})
	require.NotContains(t, dbtest.Dump(t, f.pool), secret)

	for _, keys := range [][][]byte{nil, {newKey}} {
		useKeys(keys...)
		_, err := f.ReencryptSecrets(ctx)
		require.ErrorContains(t, err, f.ada.ID)
		require.ErrorIs(t, signIn(), secrets.ErrUnknownKey)
	}

	useKeys(newKey, oldKey)
	require.Equal(t, 1, reencrypt())
	useKeys(newKey)
	require.NoError(t, signIn())
}

package auth_test

import (
	"errors"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
)

// Whoever had the password may have made their browser known. With the change that
// keeps them out it is a stranger's again.
func TestAChangedAccountKnowsNoBrowser(t *testing.T) {
	t.Parallel()
	s, pool := newPeople(t)
	ctx := t.Context()
	ada, bob := add(t, s, "ada", auth.Operator), add(t, s, "bob", auth.Operator)
	_, err := s.Know(ctx, bob, here)
	require.NoError(t, err)
	for name, change := range map[string]func() error{
		"password":            func() error { return s.SetPassword(ctx, root, "x", ada.ID, password, false) },
		"sign out everywhere": func() error { return s.SignOutEverywhere(ctx, root, "x", ada.ID) },
		"app": func() error {
			key, err := s.BeginTOTP(ctx, ada)
			require.NoError(t, err)
			code, err := totp.GenerateCode(key.Secret(), time.Now())
			require.NoError(t, err)
			_, err = s.ConfirmTOTP(ctx, ada, key.Secret(), code)
			return err
		},
	} {
		u, err := s.User(ctx, ada.ID)
		require.NoError(t, err)
		_, err = s.Know(ctx, u, here)
		require.NoError(t, err)
		require.NoError(t, change(), name)
		_, err = s.Know(ctx, u, here)
		require.ErrorIs(t, err, auth.ErrStartAgain, "%s: a sign-in that began before", name)
		var known []string
		require.NoError(t, pool.QueryRow(ctx, `SELECT array_agg(user_id) FROM known_browsers`).Scan(&known))
		require.Equal(t, []string{bob.ID}, known, name)
	}
}

// With the password alone one cannot make browsers known, and guess a code with each.
func TestKnownBrowsersDoNotMultiplyTheAttempts(t *testing.T) {
	t.Parallel()
	s, pool := newPeople(t)
	ctx := t.Context()
	ada := add(t, s, "ada", auth.Operator)
	var browsers []auth.Client
	for range 12 {
		token, err := s.Know(ctx, ada, auth.Client{Address: "192.0.2.9"})
		require.NoError(t, err)
		browsers = append(browsers, auth.Client{Address: "192.0.2.9", Browser: token})
	}
	_, err := pool.Exec(ctx, `UPDATE users SET totp_secret = 'GEZDGNBVGY3TQOJQ', totp_confirmed_at = now()`)
	require.NoError(t, err)
	var wrong []int
	for i, from := range browsers {
		_, err := s.CheckCode(ctx, ada.ID, ada.Epoch, "no code", from)
		if errors.Is(err, auth.ErrWrongCode) {
			wrong = append(wrong, i)
			continue
		}
		require.True(t, errors.As(err, new(*auth.ThrottledError)), err)
	}
	require.Equal(t, []int{0, 1, 2, 3, 4, 5, 6}, wrong, "two are strangers, for ten are known, and these have five attempts together")
}

// Two people at one browser are both known by it. Neither gets more attempts at the
// other's account by signing in to their own.
func TestABrowserIsKnownToAllWhoUseIt(t *testing.T) {
	t.Parallel()
	s, _ := newPeople(t)
	ctx := t.Context()
	ada, bob := add(t, s, "ada", auth.Operator), add(t, s, "bob", auth.Operator)
	desk := here
	for _, u := range []auth.User{ada, bob} {
		var err error
		desk.Browser, err = s.Know(ctx, u, desk)
		require.NoError(t, err)
		for range 6 {
			_, _ = s.SignIn(ctx, u.Email, "wrong", here)
		}
	}
	for _, u := range []auth.User{ada, bob} {
		_, err := s.SignIn(ctx, u.Email, password, desk)
		require.NoError(t, err, "strangers keep %s out", u.Name)
	}

	for range 4 {
		_, err := s.SignIn(ctx, ada.Email, "wrong", desk)
		require.ErrorIs(t, err, auth.ErrWrongPassword)
	}
	var err error
	desk.Browser, err = s.Know(ctx, bob, desk)
	require.NoError(t, err)
	_, err = s.SignIn(ctx, ada.Email, password, desk)
	require.ErrorAs(t, err, new(*auth.ThrottledError))
}

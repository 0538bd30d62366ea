package auth_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/pquerna/otp/totp"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
)

func init() { auth.UseMinimumHashCost() }

const password = "correct horse battery"

var (
	office = auth.Client{Address: "192.0.2.1"}
	cli    = auth.Actor{ID: auth.CommandLine, Name: "CLI", Role: auth.Admin}
)

// fixture is a Store with one operator, ada.
type fixture struct {
	*auth.Store
	t    *testing.T
	pool *pgxpool.Pool
	ada  auth.User
}

func newFixture(t *testing.T) (*fixture, context.Context) {
	pool := dbtest.New(t)
	f := &fixture{Store: auth.NewStore(pool), t: t, pool: pool}
	f.ada = f.addUser("ada", auth.Operator)
	return f, t.Context()
}

func (f *fixture) addUser(name string, role auth.Role) auth.User {
	u, err := f.AddUser(f.t.Context(), cli, "hired",
		auth.NewUser{Email: name + "@example.com", Name: name, Role: role, Password: password})
	require.NoError(f.t, err)
	return u
}

func (f *fixture) reload() auth.User {
	var err error
	f.ada, err = f.User(f.t.Context(), f.ada.ID)
	require.NoError(f.t, err)
	return f.ada
}

func (f *fixture) exec(sql string, args ...any) {
	_, err := f.pool.Exec(f.t.Context(), sql, args...)
	require.NoError(f.t, err)
}

func (f *fixture) count(from string, args ...any) (n int) {
	require.NoError(f.t, f.pool.QueryRow(f.t.Context(), `SELECT count(*) FROM `+from, args...).Scan(&n))
	return n
}

// elapse refills the rate limits as if d had passed.
func (f *fixture) elapse(d time.Duration) {
	f.exec(`UPDATE sign_in_throttle SET next_at = next_at - $1::interval`, d)
}

func (f *fixture) signIn(email, password string, from auth.Client) error {
	_, err := f.SignIn(f.t.Context(), email, password, from)
	return err
}

func (f *fixture) failSignIn(times int, email string, from auth.Client) {
	f.t.Helper()
	for range times {
		require.ErrorIs(f.t, f.signIn(email, "wrong", from), auth.ErrWrongPassword)
	}
}

func (f *fixture) checkCode(code string, from auth.Client) error {
	_, err := f.CheckCode(f.t.Context(), f.ada.ID, f.ada.Epoch, code, from)
	return err
}

func (f *fixture) remember(u auth.User, from auth.Client) auth.Client {
	token, err := f.RememberBrowser(f.t.Context(), u, from)
	require.NoError(f.t, err)
	return auth.Client{Address: from.Address, Browser: token}
}

func (f *fixture) enableTOTP() (secret string, recoveryCodes []string) {
	key, err := f.EnrollTOTP(f.t.Context(), f.ada)
	require.NoError(f.t, err)
	recoveryCodes, err = f.ConfirmTOTP(f.t.Context(), f.ada.Actor(), f.code(key.Secret(), 0))
	require.NoError(f.t, err)
	f.reload()
	return key.Secret(), recoveryCodes
}

func (f *fixture) code(secret string, stepsAhead time.Duration) string {
	code, err := totp.GenerateCode(secret, time.Now().Add(stepsAhead*30*time.Second))
	require.NoError(f.t, err)
	return code
}

func requireThrottled(t *testing.T, err error, message ...any) {
	t.Helper()
	var throttled *auth.ThrottledError
	require.ErrorAs(t, err, &throttled, message...)
	require.Positive(t, throttled.RetryAfter)
}

// failures calls fn n times concurrently and returns the errors that do not match expected.
func failures(n int, expected error, fn func(i int) error) []error {
	errs := make([]error, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { errs[i] = fn(i) })
	}
	wg.Wait()
	return slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, expected) })
}

package auth_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/pquerna/otp/totp"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/apperr"
)

const password = "four words do well"

var here = auth.Client{Address: "192.0.2.1"}

var root = auth.Actor{ID: "command-line", Name: "command line", Role: auth.Admin}

func newPeople(t *testing.T) (*auth.Store, *pgxpool.Pool) {
	t.Helper()
	pool := dbtest.New(t)
	return auth.NewStore(pool), pool
}

func add(t *testing.T, s *auth.Store, name string, role auth.Role) auth.User {
	t.Helper()
	u, err := s.AddUser(context.Background(), root, "first day", auth.NewUser{Email: name + "@example.com", Name: strings.ToUpper(name[:1]) + name[1:], Role: role, Password: password})
	require.NoError(t, err)
	return u
}

func TestSignIn(t *testing.T) {
	t.Parallel()
	s, pool := newPeople(t)
	ctx := context.Background()
	ada := add(t, s, "ada", auth.Operator)
	u, err := s.SignIn(ctx, " ADA@example.com ", password, here)
	require.NoError(t, err)
	require.Equal(t, ada.ID, u.ID)
	require.Equal(t, auth.Actor{ID: ada.ID, Name: "Ada", Role: auth.Operator}, u.Actor())
	for name, c := range map[string][2]string{"wrong password": {"ada@example.com", password + "!"}, "nobody": {"eve@example.com", password},
		"nothing": {"", ""}, "a very long password": {"ada@example.com", strings.Repeat("x", 1<<20)}} {
		_, err := s.SignIn(ctx, c[0], c[1], here)
		require.ErrorIs(t, err, auth.ErrWrongPassword, name)
	}
	require.NoError(t, s.Disable(ctx, root, "left", ada.ID))
	_, err = s.SignIn(ctx, "ada@example.com", password, here)
	require.ErrorIs(t, err, auth.ErrWrongPassword, "who is disabled learns no more than a stranger")

	var stored string
	require.NoError(t, pool.QueryRow(ctx, `SELECT password_hash FROM users WHERE id = $1`, ada.ID).Scan(&stored))
	require.True(t, strings.HasPrefix(stored, "$argon2id$v=19$m=8,t=1,p=1$"), stored)
	require.NotContains(t, stored, password)
}

func TestPasswordsThatAreTooWeak(t *testing.T) {
	t.Parallel()
	s, _ := newPeople(t)
	for _, bad := range []string{"", "short", "elevenchars", strings.Repeat("a", 20), "grace.hopper-2026", strings.Repeat("x", 201)} {
		_, err := s.AddUser(context.Background(), root, "x", auth.NewUser{Email: "grace.hopper@example.com", Name: "Grace", Role: auth.Viewer, Password: bad})
		require.Equal(t, apperr.Invalid, apperr.KindOf(err), bad)
	}
	for name, n := range map[string]auth.NewUser{"no address": {Email: "grace", Name: "G", Role: auth.Viewer}, "a name in it": {Email: "G <g@example.com>", Name: "G", Role: auth.Viewer},
		"no name": {Email: "g@example.com", Name: " ", Role: auth.Viewer}, "no role": {Email: "g@example.com", Name: "G"}, "a made-up role": {Email: "g@example.com", Name: "G", Role: "root"}} {
		n.Password = password
		_, err := s.AddUser(context.Background(), root, "x", n)
		require.Equal(t, apperr.Invalid, apperr.KindOf(err), name)
	}
	_, err := s.AddUser(context.Background(), root, " ", auth.NewUser{Email: "g@example.com", Name: "Grace", Role: auth.Viewer, Password: password})
	require.Equal(t, apperr.Invalid, apperr.KindOf(err), "a reason is asked for")
	all, err := s.Users(context.Background())
	require.NoError(t, err)
	require.Empty(t, all)
}

// Guesses that run side by side, in several processes, never get more tries at
// an account than the limit.
func TestSignInIsThrottledByAccount(t *testing.T) {
	t.Parallel()
	s, pool := newPeople(t)
	ctx := context.Background()
	add(t, s, "ada", auth.Operator)
	other := auth.NewStore(pool) // another process
	var wg sync.WaitGroup
	errs := make([]error, 16)
	for i := range errs {
		wg.Go(func() {
			_, errs[i] = []*auth.Store{s, other}[i%2].SignIn(ctx, "ada@example.com", "wrong", here)
		})
	}
	wg.Wait()
	wrong, throttled := 0, 0
	for _, err := range errs {
		if errors.Is(err, auth.ErrWrongPassword) {
			wrong++
			continue
		}
		limit, ok := errors.AsType[*auth.ThrottledError](err)
		require.True(t, ok, err)
		require.Positive(t, limit.RetryAfter)
		require.LessOrEqual(t, limit.RetryAfter, time.Minute)
		throttled++
	}
	require.Equal(t, []int{5, 11}, []int{wrong, throttled})
	_, err := s.SignIn(ctx, "ada@example.com", password, here)
	_, ok := errors.AsType[*auth.ThrottledError](err)
	require.True(t, ok, "the right password is not taken either: %v", err)

	_, err = pool.Exec(ctx, `UPDATE sign_in_throttle SET next_at = next_at - interval '1 minute'`)
	require.NoError(t, err)
	_, err = s.SignIn(ctx, "ada@example.com", password, here)
	require.NoError(t, err, "a minute later there is one more try")
	for range 5 {
		_, err = s.SignIn(ctx, "ada@example.com", "wrong", here)
		require.ErrorIs(t, err, auth.ErrWrongPassword, "whoever came in has all tries again")
	}
}

// However many strangers guess at an account, its owner gets in with a browser
// that they came in with before.
func TestStrangersKeepNobodyOutOfAKnownBrowser(t *testing.T) {
	t.Parallel()
	s, pool := newPeople(t)
	ctx := context.Background()
	ada, bob := add(t, s, "ada", auth.Operator), add(t, s, "bob", auth.Operator)
	known, elsewhere := here, auth.Client{Address: "198.51.100.1"}
	var err error
	known.Browser, err = s.Know(ctx, ada, here)
	require.NoError(t, err)
	for range 5 {
		_, err = s.SignIn(ctx, ada.Email, "wrong", here)
		require.ErrorIs(t, err, auth.ErrWrongPassword)
	}
	throttled := func(u auth.User, from auth.Client) bool {
		_, err := s.SignIn(ctx, u.Email, password, from)
		_, ok := errors.AsType[*auth.ThrottledError](err)
		require.Equal(t, err != nil, ok, err)
		return ok
	}
	require.True(t, throttled(ada, here))
	require.False(t, throttled(ada, elsewhere), "each address has tries of its own")
	// As if very many addresses had been used.
	_, err = pool.Exec(ctx, `UPDATE sign_in_throttle SET next_at = clock_timestamp() + interval '1 hour'`)
	require.NoError(t, err)
	require.True(t, throttled(ada, auth.Client{Address: "198.51.100.2"}), "all strangers together have a limit")
	require.False(t, throttled(ada, known))
	require.True(t, throttled(bob, known), "a browser is known to one account")

	known.Browser, err = s.Know(ctx, ada, known) // forgets the mistakes there
	require.NoError(t, err)
	for range 5 {
		_, err = s.SignIn(ctx, ada.Email, "wrong", known)
		require.ErrorIs(t, err, auth.ErrWrongPassword)
	}
	require.True(t, throttled(ada, known), "a known browser has a limit too")
}

func TestSignInIsThrottledByAddress(t *testing.T) {
	t.Parallel()
	s, pool := newPeople(t)
	ctx := context.Background()
	try := func(i int, address string) error {
		_, err := s.SignIn(ctx, fmt.Sprintf("nobody%d@example.com", i), "wrong", auth.Client{Address: address})
		return err
	}
	require.ErrorIs(t, try(0, "2001:db8::1"), auth.ErrWrongPassword)
	// As if much had been tried: 30 at once are too many, 29 are not, with a try of slack for a slow machine.
	fill := func(tries int) {
		_, err := pool.Exec(ctx, `UPDATE sign_in_throttle SET next_at = clock_timestamp() + make_interval(secs => 5 * $1) WHERE bucket LIKE 'address %'`, tries)
		require.NoError(t, err)
	}
	fill(28)
	require.ErrorIs(t, try(1, "2001:db8::2"), auth.ErrWrongPassword)
	fill(31)
	_, ok := errors.AsType[*auth.ThrottledError](try(2, "2001:db8::ffff"))
	require.True(t, ok, "all of a network count as one address")
	require.ErrorIs(t, try(3, "2001:db8:0:1::1"), auth.ErrWrongPassword, "another network")

	_, err := pool.Exec(ctx, `UPDATE sign_in_throttle SET next_at = clock_timestamp() + interval '5 minutes' WHERE bucket LIKE 'site %'`)
	require.NoError(t, err)
	require.ErrorAs(t, try(4, "2001:db8:0:2::1"), new(*auth.ThrottledError), "the networks of a site have a limit together")
	require.ErrorIs(t, try(5, "2001:db8:1::1"), auth.ErrWrongPassword, "another site")
}

func TestASecondFactor(t *testing.T) {
	t.Parallel()
	s, pool := newPeople(t)
	ctx := context.Background()
	ada := add(t, s, "ada", auth.Operator)
	key, err := s.BeginTOTP(ctx, ada)
	require.NoError(t, err)
	u, err := s.SignIn(ctx, ada.Email, password, here)
	require.NoError(t, err)
	require.False(t, u.HasTOTP, "what is not confirmed is not asked for")
	_, err = s.ConfirmTOTP(ctx, ada, key.Secret(), "000000")
	require.ErrorIs(t, err, auth.ErrWrongCode)
	code := func(steps int) string {
		var now time.Time
		require.NoError(t, pool.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now))
		c, err := totp.GenerateCode(key.Secret(), now.Add(time.Duration(steps)*30*time.Second))
		require.NoError(t, err)
		return c
	}
	recovery, err := s.ConfirmTOTP(ctx, ada, key.Secret(), code(0))
	require.NoError(t, err)
	require.Len(t, recovery, 10)

	u, err = s.SignIn(ctx, ada.Email, password, here)
	require.NoError(t, err)
	require.True(t, u.HasTOTP)
	require.Greater(t, u.Epoch, ada.Epoch, "earlier sessions are over")
	// One code lets one in, of however many send it at once.
	again := code(1)
	var wg sync.WaitGroup
	errs := make([]error, 4)
	for i := range errs {
		wg.Go(func() { _, errs[i] = s.CheckCode(ctx, ada.ID, u.Epoch, again, here) })
	}
	wg.Wait()
	in := 0
	for _, err := range errs {
		if err == nil {
			in++
			continue
		}
		require.ErrorIs(t, err, auth.ErrWrongCode)
	}
	require.Equal(t, 1, in)
	_, err = s.CheckCode(ctx, ada.ID, u.Epoch, code(0), here)
	require.ErrorIs(t, err, auth.ErrWrongCode, "an older code than the last one used")

	_, err = s.CheckCode(ctx, ada.ID, u.Epoch, strings.ToUpper(recovery[3]), here)
	require.NoError(t, err)
	_, err = s.CheckCode(ctx, ada.ID, u.Epoch, recovery[3], here)
	require.ErrorIs(t, err, auth.ErrWrongCode, "a recovery code works once")
	left, err := s.RecoveryCodesLeft(ctx, ada)
	require.NoError(t, err)
	require.Equal(t, 9, left)

	_, err = s.CheckCode(ctx, ada.ID, u.Epoch, recovery[4], here) // forgets the mistakes above
	require.NoError(t, err)
	for range 5 {
		_, err = s.CheckCode(ctx, ada.ID, u.Epoch, "123456", here)
		require.ErrorIs(t, err, auth.ErrWrongCode)
	}
	_, err = s.CheckCode(ctx, ada.ID, u.Epoch, recovery[5], here)
	_, ok := errors.AsType[*auth.ThrottledError](err)
	require.True(t, ok, "codes are throttled like passwords: %v", err)

	require.NoError(t, s.SetPassword(ctx, root, "lost the phone", ada.ID, password+" again", true))
	u, err = s.User(ctx, ada.ID)
	require.NoError(t, err)
	require.False(t, u.HasTOTP)
}

// Whoever has stolen a password does not get far with the code, and leaves a trace.
func TestGuessesAtACodeAreFewAndWrittenDown(t *testing.T) {
	t.Parallel()
	s, pool := newPeople(t)
	ctx := context.Background()
	ada := add(t, s, "ada", auth.Operator)
	_, err := pool.Exec(ctx, `UPDATE users SET totp_secret = 'GEZDGNBVGY3TQOJQ', totp_confirmed_at = now()`)
	require.NoError(t, err)
	// wrong counts the codes that were compared, of eight from as many addresses.
	wrong := func() (n int) {
		for i := range 8 {
			_, err := s.CheckCode(ctx, ada.ID, ada.Epoch, "no code", auth.Client{Address: fmt.Sprintf("192.0.2.%d", i)})
			if errors.Is(err, auth.ErrWrongCode) {
				n++
				continue
			}
			require.ErrorAs(t, err, new(*auth.ThrottledError))
		}
		return n
	}
	later := func(minutes int) {
		_, err := pool.Exec(ctx, `UPDATE sign_in_throttle SET next_at = next_at - make_interval(mins => $1)`, minutes)
		require.NoError(t, err)
	}
	require.Equal(t, 5, wrong())
	later(10)
	require.Zero(t, wrong())
	later(5)
	require.Equal(t, 1, wrong())
	var entries int
	require.NoError(t, pool.QueryRow(ctx, `SELECT count(*) FROM audit_entries WHERE action = 'sign_in.code_refused' AND subject_id = $1`, ada.ID).Scan(&entries))
	require.Equal(t, 6, entries)
}

func TestTheLastAdminStays(t *testing.T) {
	t.Parallel()
	s, _ := newPeople(t)
	ctx := context.Background()
	ada, bob := add(t, s, "ada", auth.Admin), add(t, s, "bob", auth.Admin)
	for range 5 {
		var wg sync.WaitGroup
		var first, second error
		wg.Go(func() { first = s.Disable(ctx, ada.Actor(), "x", bob.ID) })
		wg.Go(func() { second = s.SetRole(ctx, bob.Actor(), "x", ada.ID, auth.Viewer) })
		wg.Wait()
		require.NotEqual(t, first == nil, second == nil, "two admins who remove each other: one stays (%v, %v)", first, second)
		require.Equal(t, apperr.Conflict, apperr.KindOf(errors.Join(first, second)))
		require.NoError(t, s.Enable(ctx, root, "x", bob.ID))
		require.NoError(t, s.SetRole(ctx, root, "x", ada.ID, auth.Admin))
	}
}

func TestChangesOfPeopleAreWrittenDown(t *testing.T) {
	t.Parallel()
	s, pool := newPeople(t)
	ctx := context.Background()
	add(t, s, "root", auth.Admin)
	ada := add(t, s, "ada", auth.Viewer)
	require.NoError(t, s.SetRole(ctx, root, "on call", ada.ID, auth.Operator))
	require.Equal(t, apperr.Invalid, apperr.KindOf(s.SetRole(ctx, root, "", ada.ID, auth.Viewer)), "no reason, no change")
	u, err := s.User(ctx, ada.ID)
	require.NoError(t, err)
	require.Equal(t, auth.Operator, u.Role)
	require.Greater(t, u.Epoch, ada.Epoch)
	require.ErrorIs(t, s.Disable(ctx, root, "x", "usr_nobody"), auth.ErrNoUser)
	var action, reason, before, after string
	require.NoError(t, pool.QueryRow(ctx, `SELECT action, reason, before->>'role', after->>'role' FROM audit_entries WHERE subject_id = $1 ORDER BY id DESC LIMIT 1`, ada.ID).
		Scan(&action, &reason, &before, &after))
	require.Equal(t, []string{"user.role", "on call", "viewer", "operator"}, []string{action, reason, before, after})
	var secrets int
	require.NoError(t, pool.QueryRow(ctx, `SELECT count(*) FROM audit_entries WHERE concat(before, after, reason) ~ 'argon2id|four words'`).Scan(&secrets))
	require.Zero(t, secrets)
}

func TestALinkOfADisabledUserOpensNothing(t *testing.T) {
	t.Parallel()
	s, _ := newPeople(t)
	ctx := context.Background()
	id, err := s.AddDemoUser(ctx, "demo@once.example", "Demo", auth.Viewer)
	require.NoError(t, err)
	again, err := s.AddDemoUser(ctx, "demo@once.example", "Demo", auth.Admin)
	require.NoError(t, err)
	require.Equal(t, id, again)
	require.NoError(t, s.AddLink(ctx, "token", id, time.Hour))
	require.NoError(t, s.Disable(ctx, root, "x", id))
	_, err = s.UseLink(ctx, "token")
	require.ErrorIs(t, err, auth.ErrLinkExpired)
	require.NoError(t, s.Enable(ctx, root, "x", id))
	u, err := s.UseLink(ctx, "token")
	require.NoError(t, err)
	require.Equal(t, auth.Viewer, u.Role, "a second start does not raise the role")
	_, err = s.UseLink(ctx, "token")
	require.ErrorIs(t, err, auth.ErrLinkUsed)
	_, err = s.SignIn(ctx, "demo@once.example", "", here)
	require.ErrorIs(t, err, auth.ErrWrongPassword, "an account without a password takes none")
}

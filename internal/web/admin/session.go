package admin

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/alexedwards/scs/pgxstore"
	"github.com/alexedwards/scs/v2"
	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

// What a session keeps.
const (
	userKey    = "user"    // who signed in
	epochKey   = "epoch"   // of the user when the password was right; another one ends the session, and a sign-in that waits for the code
	pendingKey = "pending" // whose password was right and whose code is awaited
	untilKey   = "until"   // how long it is awaited, Unix seconds
	seenKey    = "seen"    // when the session was written last, Unix milliseconds
)

// newSessions keeps sessions in PostgreSQL, by the hash of their token, so that
// any process knows them and a copy of the table opens nothing. The cookie is
// lax and not strict: a link to an operation that a colleague sends should open
// it, and nothing that changes anything is a GET.
func newSessions(c Config, pool *pgxpool.Pool) *scs.SessionManager {
	s := scs.New()
	s.Store = sessionStore{pgxstore.NewWithCleanupInterval(pool, 0), pool} // expired rows are deleted with the other old rows
	s.HashTokenInStore = true
	s.Lifetime = cmp.Or(c.Absolute, 12*time.Hour)
	s.IdleTimeout = cmp.Or(c.Idle, time.Hour)
	s.Cookie = scs.SessionCookie{Name: "admin", Path: "/admin", HttpOnly: true, Secure: c.Secure, SameSite: http.SameSiteLaxMode}
	return s
}

// loadSession reads the session of the cookie; a token that is unknown or has
// expired gives an empty one.
func (a *Admin) loadSession(c *gin.Context) error {
	token, _ := c.Cookie(a.sessions.Cookie.Name)
	ctx, err := a.sessions.Load(c.Request.Context(), token)
	if err != nil {
		return fmt.Errorf("reading the session: %w", err)
	}
	c.Request = c.Request.WithContext(ctx)
	return nil
}

// saveSession commits the session and sends its cookie. It is called before
// the answer is written. A session that has ended meanwhile stays ended.
func (a *Admin) saveSession(c *gin.Context) error {
	ctx := c.Request.Context()
	token, expiry, err := a.sessions.Commit(ctx)
	if err != nil {
		return fmt.Errorf("keeping the session: %w", err)
	}
	a.sessions.WriteSessionCookie(ctx, c.Writer, token, expiry)
	return nil
}

// renewals is how often the idle timeout is renewed while it runs. To write the
// session for each page would let every look wait for the disk; so whoever is
// idle is signed out up to a sixtieth earlier.
const renewals = 60

// backgroundHeader marks what a page asks for by itself (live.js).
const backgroundHeader = "X-Background"

// inBackground says whether a request was made by an open page and not by a
// person: such a page would keep a screen signed in that nobody watches. Streams
// and River's page, which asks every few seconds, cannot mark what they send.
func inBackground(c *gin.Context) bool {
	path := c.Request.URL.Path
	return c.GetHeader(backgroundHeader) != "" || path == "/admin/events" ||
		(c.Request.Method == http.MethodGet && strings.HasPrefix(path, jobsPath+"/api/"))
}

func (a *Admin) renewSession(c *gin.Context) error {
	if inBackground(c) {
		return nil
	}
	ctx, now := c.Request.Context(), time.Now()
	if since := now.Sub(time.UnixMilli(a.sessions.GetInt64(ctx, seenKey))); since >= 0 && since < a.sessions.IdleTimeout/renewals {
		return nil
	}
	a.sessions.Put(ctx, seenKey, now.UnixMilli())
	return a.saveSession(c)
}

// open begins the session of a user.
func (a *Admin) open(c *gin.Context, u auth.User) error {
	if err := a.become(c, u); err != nil {
		return err
	}
	return a.saveSession(c)
}

// become makes the session in hand that of a user, under a token of its own.
func (a *Admin) become(c *gin.Context, u auth.User) error {
	if err := a.newToken(c); err != nil {
		return err
	}
	ctx := c.Request.Context()
	a.sessions.Remove(ctx, pendingKey)
	a.sessions.Remove(ctx, untilKey)
	a.sessions.Remove(ctx, jobsWhyKey) // of whoever was here before
	a.sessions.Put(ctx, userKey, u.ID)
	a.sessions.Put(ctx, epochKey, u.Epoch)
	return nil
}

// signedInKey is where the one who is signed in lives in gin's context.
const signedInKey = "signed in"

// userOf is who is signed in, as the account was when the request was let in; the
// zero User when nobody is.
func userOf(c *gin.Context) auth.User {
	u, _ := c.Value(signedInKey).(auth.User)
	return u
}

// actorOf is the same as somebody who does something.
func actorOf(c *gin.Context) auth.Actor { return userOf(c).Actor() }

// requireSignIn lets nobody in without an account. The account is read on each
// request: whoever is disabled, or has another password or role, is out at once.
func (a *Admin) requireSignIn(c *gin.Context) error {
	ctx := c.Request.Context()
	u, err := a.Access.User(ctx, a.sessions.GetString(ctx, userKey))
	switch {
	case err == nil && u.Active() && u.Epoch == a.sessions.GetInt64(ctx, epochKey):
		c.Set(signedInKey, u)
		return a.renewSession(c)
	case err != nil && !errors.Is(err, auth.ErrNoUser):
		return err
	}
	if isAPI(c) {
		return apperr.New(apperr.Unauthorized, "Sign in to the dashboard first.")
	}
	v := templates.AdminSignInView{AdminShell: a.shell(c), State: templates.SignInNeeded, Next: safeNext(nextOf(c))}
	if c.Request.Method != http.MethodGet && c.Request.Method != http.MethodHead {
		v.Notice = templates.Notice{Kind: templates.NoticeWarn, Title: "You were signed out", Text: "Nothing was changed just now. Sign in, and do it again."}
	}
	if err := httpx.Render(c, http.StatusUnauthorized, templates.AdminSignInPage(v)); err != nil {
		return err
	}
	c.Abort()
	return nil
}

func isAPI(c *gin.Context) bool {
	return strings.HasPrefix(c.Request.URL.Path, "/admin/api/") || strings.HasPrefix(c.Request.URL.Path, jobsPath+"/api/")
}

// readOnlyForViewers is closed by default: whatever is not a plain read takes
// an operator.
func (a *Admin) readOnlyForViewers(c *gin.Context) error {
	if c.Request.Method == http.MethodGet || c.Request.Method == http.MethodHead {
		return nil
	}
	return a.requireRole(auth.Operator)(c)
}

// requireRole refuses whoever has a lesser role.
func (a *Admin) requireRole(role auth.Role) httpx.Handler {
	return func(c *gin.Context) error {
		if who := actorOf(c); !who.Role.Covers(role) {
			return apperr.New(apperr.Forbidden, "This takes the role %s, and yours is %s. Nothing was changed.", role, who.Role)
		}
		return nil
	}
}

// longestNext is how long an address to come back to may be. It is sent as a header, and
// proxies take some thousand bytes of those.
const longestNext = 3000

// nextOf is where somebody wanted to go who has to sign in first. A form leads back to
// where it stands, with what was typed into it as far as it can be read from an address.
// Only what is named here is kept, since other fields can be secrets. The name of an
// action is: if it was done before the answer was lost, it is not done again.
func nextOf(c *gin.Context) string {
	at := c.Request.URL
	if c.Request.Method == http.MethodGet {
		return at.RequestURI()
	}
	path, names := at.EscapedPath(), []string{}
	switch {
	case strings.Contains(at.Path, "/actions/"):
		names = []string{"action_id", "amount", "outcome"} // a reason names people, who have no place in addresses
	case at.Path == "/admin/bulk":
		path, names = "/admin/act-on-many", []string{"filter", "action"}
	case strings.HasPrefix(at.Path, "/admin/account/"):
		path = "/admin/account"
	case strings.HasPrefix(at.Path, keysPath):
		path = keysPath
	case at.Path == "/admin/sign-out":
		path = "/admin"
	}
	form, _ := httpx.Form(c) // empty when it cannot be read
	typed := url.Values{}
	for _, name := range names {
		if form.Has(name) {
			typed.Set(name, form.Get(name))
		}
	}
	if next := address(path, typed); len(next) <= longestNext {
		return next
	}
	return path
}

// safeNext keeps an address only when it lies under /admin: a form must not
// send anybody elsewhere.
func safeNext(next string) string {
	if next == "/admin" || (strings.HasPrefix(next, "/admin/") && !strings.HasPrefix(next, "/admin/sign-in") && !strings.ContainsAny(next, "\\\r\n")) {
		return next
	}
	return "/admin"
}

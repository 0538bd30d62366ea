package admin

import (
	"context"

	"github.com/gin-gonic/gin"

	"once"
	"shop/internal/backoffice/auth"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
)

// Hooks are optional functions with which shopdev extends the dashboard. The production program sets none.
type Hooks struct {
	// SignIn can authenticate a request for the sign-in page or form by other means than a password. It returns the
	// zero User to pass the request on, and an Unauthorized error to reject it.
	SignIn func(*gin.Context) (auth.User, error)
	// Operation changes an operation's page.
	Operation func(once.Operation, *views.OperationView)
	// List changes a list's page.
	List func(*views.ListView)
}

// signInByHook answers the request if the SignIn hook accepts or rejects it.
func (a *Admin) signInByHook(c *gin.Context) error {
	if a.Hooks.SignIn == nil {
		return nil
	}
	user, err := a.Hooks.SignIn(c)
	if err == nil && user.ID == "" {
		return nil
	}

	c.Abort()
	switch {
	case err == nil:
		c.Set(sessionByHook, true)
		return a.completeSignIn(c, user, c.Query("next"))
	case a.sessions.Exists(c.Request.Context(), sessionUser):
		return httpx.SeeOther(c, "/admin") // a second click
	}
	return a.rejectSignIn(c, views.SignInView{State: views.SignInNeeded, Next: c.Query("next")}, err)
}

// admits reports whether this program could have started the user's session. Without a SignIn hook, it refuses those
// that shopdev started on the same database. One from before 0.3.0 has no mark, but its user has no password.
func (a *Admin) admits(ctx context.Context, user auth.User) bool {
	return a.Hooks.SignIn != nil || user.HasPassword && !a.sessions.GetBool(ctx, sessionByHook)
}

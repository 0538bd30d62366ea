package admin

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
	"shop/templates/ui"
)

const (
	codeTimeout   = 5 * time.Minute // between the password and the second factor
	browserCookie = "admin_browser" // see auth.Store.RememberBrowser
	testCookie    = "admin_test"    // see requireCookies
)

func (a *Admin) signInPage(c *gin.Context) error {
	return a.renderSignIn(c, http.StatusOK, views.SignInView{State: views.SignInNeeded, Next: c.Query("next")})
}

// requireCookies refuses a sign-in form that arrives without cookies, although its page set one. The browser would
// drop the session's cookie too, and the user would be back at the form with no explanation. A client that never
// loaded the page, such as a script, has neither the cookie nor the form's field test_cookie, and is not refused.
func (a *Admin) requireCookies(c *gin.Context) error {
	if len(c.Request.Cookies()) > 0 || !formOf(c).Has("test_cookie") {
		return nil
	}
	c.Abort()
	return a.rejectSignIn(c, signInView(formOf(c)),
		apperr.New(apperr.Unauthorized, "Cookies are needed to sign in. Allow them for this site, and try again."))
}

func (a *Admin) signIn(c *gin.Context) error {
	form := formOf(c)
	v := signInView(form)
	v.Email = form.Get("email")
	user, err := a.Auth.SignIn(c.Request.Context(), v.Email, form.Get("password"), clientOf(c))
	if err != nil {
		return a.rejectSignIn(c, v, err)
	}
	if !user.HasTOTP {
		return a.completeSignIn(c, user, v.Next)
	}

	err = a.startSession(c, map[string]any{
		sessionPendingUser: user.ID, sessionEpoch: user.Epoch, sessionPendingUntil: time.Now().Add(codeTimeout).Unix(),
	})
	if err != nil {
		return err
	}
	v.State = views.SignInCode
	return a.renderSignIn(c, http.StatusOK, v)
}

func (a *Admin) signInCode(c *gin.Context) error {
	ctx, form := c.Request.Context(), formOf(c)
	v := signInView(form)
	if time.Now().Unix() > a.sessions.GetInt64(ctx, sessionPendingUntil) {
		return a.rejectSignIn(c, v, apperr.New(apperr.Unauthorized, "Sign-in timed out. Enter your password again."))
	}

	userID, epoch := a.sessions.GetString(ctx, sessionPendingUser), a.sessions.GetInt64(ctx, sessionEpoch)
	user, err := a.Auth.CheckCode(ctx, userID, epoch, form.Get("code"), clientOf(c))
	if err == nil {
		return a.completeSignIn(c, user, v.Next)
	}
	if !errors.Is(err, auth.ErrSessionRevoked) {
		v.State = views.SignInCode
	}
	return a.rejectSignIn(c, v, err)
}

// signInView passes on the hidden fields of a sign-in form.
func signInView(form url.Values) views.SignInView {
	return views.SignInView{State: views.SignInNeeded, Next: form.Get("next"), Interrupted: form.Get(interruptedField)}
}

func (a *Admin) signOut(c *gin.Context) error {
	ctx := c.Request.Context()
	if err := a.sessions.Destroy(ctx); err != nil {
		return fmt.Errorf("destroying the session: %w", err)
	}
	a.sessions.WriteSessionCookie(ctx, c.Writer, "", time.Time{})
	return httpx.SeeOther(c, "/admin/sign-in")
}

func (a *Admin) completeSignIn(c *gin.Context, user auth.User, next string) error {
	if err := a.rememberBrowser(c, user); err != nil {
		return err
	}
	err := a.startSession(c, map[string]any{
		sessionUser: user.ID, sessionEpoch: user.Epoch, sessionInterrupted: interruptedFormOf(c, user),
		sessionByHook: c.GetBool(sessionByHook),
	})
	if err != nil {
		return err
	}
	return httpx.SeeOther(c, safeNext(next))
}

func (a *Admin) rememberBrowser(c *gin.Context, user auth.User) error {
	if !user.HasPassword {
		return nil // only passwords are rate limited
	}
	token, err := a.Auth.RememberBrowser(c.Request.Context(), user, clientOf(c))
	if err != nil {
		return err
	}
	http.SetCookie(c.Writer, &http.Cookie{
		Name: browserCookie, Value: token, Path: "/admin", MaxAge: int(auth.KnownBrowserTTL.Seconds()),
		HttpOnly: true, Secure: a.Secure, SameSite: http.SameSiteStrictMode,
	})
	return nil
}

func clientOf(c *gin.Context) auth.Client {
	browser, _ := c.Cookie(browserCookie)
	return auth.Client{Address: c.ClientIP(), Browser: browser}
}

func (a *Admin) rejectSignIn(c *gin.Context, v views.SignInView, err error) error {
	problem := formError{http.StatusUnauthorized, err.Error()}
	if throttled, ok := errors.AsType[*auth.ThrottledError](err); ok {
		c.Header("Retry-After", strconv.Itoa(int(throttled.RetryAfter.Seconds())+1))
		problem, _ = asFormError(throttled)
	} else if apperr.KindOf(err) != apperr.Unauthorized {
		return err
	}
	v.Notice = ui.Notice{Kind: ui.NoticeDanger, Text: problem.message}
	return a.renderSignIn(c, problem.status, v)
}

func (a *Admin) renderSignIn(c *gin.Context, status int, v views.SignInView) error {
	v.Next = safeNext(v.Next)
	http.SetCookie(c.Writer, &http.Cookie{
		Name: testCookie, Value: "1", Path: "/admin/sign-in",
		HttpOnly: true, Secure: a.Secure, SameSite: http.SameSiteLaxMode,
	})
	return httpx.Render(c, status, views.SignInPage(v))
}

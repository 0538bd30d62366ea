package admin

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

// codeTime is how long the second factor may take after the first.
const codeTime = 5 * time.Minute

// signInPage shows the form, or spends the one-time link that it was opened with.
func (a *Admin) signInPage(c *gin.Context) error {
	ctx := c.Request.Context()
	v := templates.AdminSignInView{State: templates.SignInNeeded, Next: safeNext(c.Query("next"))}
	// Who asks with HEAD, as previews of links do, does not mean to come in.
	if token := c.Query("token"); token != "" && !httpx.OnlyLooks(ctx) {
		u, err := a.Access.UseLink(ctx, token)
		switch {
		case err == nil:
			if err := a.open(c, u); err != nil {
				return err
			}
			return httpx.SeeOther(c, "/admin")
		case errors.Is(err, auth.ErrLinkUsed):
			v.State = templates.SignInLinkUsed
		case errors.Is(err, auth.ErrLinkExpired):
			v.State = templates.SignInLinkExpired
		default:
			return err
		}
		if a.sessions.GetString(ctx, userKey) != "" {
			return httpx.SeeOther(c, "/admin") // a second click on a link that did its work
		}
		return a.signInAnswer(c, http.StatusUnauthorized, v)
	}
	return a.signInAnswer(c, http.StatusOK, v)
}

// signIn takes an address and a password.
func (a *Admin) signIn(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	v := templates.AdminSignInView{State: templates.SignInNeeded, Email: form.Get("email"), Next: safeNext(form.Get("next"))}
	u, err := a.Access.SignIn(c.Request.Context(), form.Get("email"), form.Get("password"), clientOf(c))
	if err != nil {
		return a.refuseSignIn(c, v, err)
	}
	if !u.HasTOTP {
		return a.enter(c, u, v.Next)
	}
	if err := a.newToken(c); err != nil {
		return err
	}
	ctx := c.Request.Context()
	a.sessions.Remove(ctx, userKey)
	a.sessions.Put(ctx, pendingKey, u.ID)
	a.sessions.Put(ctx, epochKey, u.Epoch)
	a.sessions.Put(ctx, untilKey, time.Now().Add(codeTime).Unix())
	if err := a.saveSession(c); err != nil {
		return err
	}
	v.State = templates.SignInCode
	return a.signInAnswer(c, http.StatusOK, v)
}

// signInCode takes the second factor of somebody whose password was right.
func (a *Admin) signInCode(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	ctx := c.Request.Context()
	v := templates.AdminSignInView{State: templates.SignInCode, Next: safeNext(form.Get("next"))}
	pending := a.sessions.GetString(ctx, pendingKey)
	if pending == "" || time.Now().Unix() > a.sessions.GetInt64(ctx, untilKey) {
		v.State = templates.SignInNeeded
		v.Notice = templates.Notice{Kind: templates.NoticeWarn, Text: "That took too long. Start again with your password."}
		return a.signInAnswer(c, http.StatusUnauthorized, v)
	}
	u, err := a.Access.CheckCode(ctx, pending, a.sessions.GetInt64(ctx, epochKey), form.Get("code"), clientOf(c))
	if errors.Is(err, auth.ErrStartAgain) {
		v.State = templates.SignInNeeded
	}
	if err != nil {
		return a.refuseSignIn(c, v, err)
	}
	return a.enter(c, u, v.Next)
}

// knownCookie holds what a browser shows that somebody came in with before. It
// outlives the session and lets nobody in.
const knownCookie = "admin_browser"

// clientOf is where an attempt comes from: the address as SHOP_TRUSTED_PROXIES
// lets it be known, and the browser.
func clientOf(c *gin.Context) auth.Client {
	browser, _ := c.Cookie(knownCookie)
	return auth.Client{Address: c.ClientIP(), Browser: browser}
}

// know lets the browser be known when its user comes back.
func (a *Admin) know(c *gin.Context, u auth.User) error {
	browser, err := a.Access.Know(c.Request.Context(), u, clientOf(c))
	if err != nil {
		return err
	}
	http.SetCookie(c.Writer, &http.Cookie{Name: knownCookie, Value: browser, Path: "/admin", MaxAge: int(auth.KnownFor / time.Second),
		HttpOnly: true, Secure: a.Secure, SameSite: http.SameSiteStrictMode})
	return nil
}

// enter lets in who has shown all that is asked for.
func (a *Admin) enter(c *gin.Context, u auth.User, next string) error {
	if err := a.know(c, u); err != nil {
		return err
	}
	if err := a.open(c, u); err != nil {
		return err
	}
	return httpx.SeeOther(c, next)
}

// refuseSignIn shows the form again with what was wrong, or passes a fault on.
func (a *Admin) refuseSignIn(c *gin.Context, v templates.AdminSignInView, err error) error {
	if throttled, ok := errors.AsType[*auth.ThrottledError](err); ok {
		c.Header("Retry-After", strconv.Itoa(int(throttled.RetryAfter/time.Second)+1))
		v.Notice = templates.Notice{Kind: templates.NoticeDanger, Title: "Too many attempts",
			Text: "Wait " + howLong(throttled) + " and try again. A right password is not taken before that either."}
		return a.signInAnswer(c, http.StatusTooManyRequests, v)
	}
	if apperr.KindOf(err) != apperr.Unauthorized {
		return err
	}
	v.Notice = templates.Notice{Kind: templates.NoticeDanger, Text: err.Error()}
	return a.signInAnswer(c, http.StatusUnauthorized, v)
}

func (a *Admin) signInAnswer(c *gin.Context, status int, v templates.AdminSignInView) error {
	v.AdminShell = templates.AdminShell{Demo: a.Demo}
	return httpx.Render(c, status, templates.AdminSignInPage(v))
}

func (a *Admin) signOut(c *gin.Context) error {
	ctx := c.Request.Context()
	if err := a.sessions.Destroy(ctx); err != nil {
		return fmt.Errorf("ending the session: %w", err)
	}
	a.sessions.WriteSessionCookie(ctx, c.Writer, "", time.Time{})
	return httpx.SeeOther(c, "/admin/sign-in")
}

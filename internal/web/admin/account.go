package admin

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"image/png"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/pquerna/otp"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

func (a *Admin) account(c *gin.Context) error {
	v := templates.AdminAccountView{}
	switch c.Query("done") {
	case "password":
		v.Notice = templates.Notice{Kind: templates.NoticeOK, Text: "Your password is changed. Every other session of yours has ended."}
	case "app":
		v.Notice = templates.Notice{Kind: templates.NoticeOK, Text: "The app is removed. Every other session of yours has ended."}
	}
	return a.accountPage(c, http.StatusOK, v)
}

func (a *Admin) accountPage(c *gin.Context, status int, v templates.AdminAccountView) error {
	ctx := c.Request.Context()
	u, err := a.Access.User(ctx, actorOf(c).ID)
	if err != nil {
		return err
	}
	if v.RecoveryLeft, err = a.Access.RecoveryCodesLeft(ctx, u); err != nil {
		return err
	}
	v.AdminShell, v.Email, v.HasPassword, v.HasApp = a.shell(c), u.Email, u.HasPassword, u.HasTOTP
	v.PasswordForm, v.AppForm, v.SignOutForm = actions.NewID(), actions.NewID(), actions.NewID()
	return httpx.Render(c, status, templates.AdminAccountPage(v))
}

// accountAPI is the same for programs.
func (a *Admin) accountAPI(c *gin.Context) error {
	u, err := a.Access.User(c.Request.Context(), actorOf(c).ID)
	if err != nil {
		return err
	}
	left, err := a.Access.RecoveryCodesLeft(c.Request.Context(), u)
	if err != nil {
		return err
	}
	return writeJSON(c, object{{"id", u.ID}, {"email", u.Email}, {"name", u.Name}, {"role", u.Role}, {"has_password", u.HasPassword}, {"second_factor", u.HasTOTP},
		{"recovery_codes_left", left}, {"created_at", u.CreatedAt}, {"last_sign_in_at", u.LastSignInAt}})
}

// sentBefore says whether a form was refused because it has made its change. Its
// second copy is answered like the first, whose answer the browser may have dropped.
func sentBefore(err error) bool {
	_, ok := errors.AsType[*auth.RepeatedError](err)
	return ok
}

// renew goes on with the session in hand after a change by a form of people, which has
// ended all and forgotten all browsers. It does not last longer for that: its end
// counts from the sign-in. A session that somebody else's change has ended is not renewed.
func (a *Admin) renew(c *gin.Context, people *auth.Store) error {
	u, err := people.GoOn(c.Request.Context(), actorOf(c).ID)
	if err != nil {
		return err
	}
	if u.Epoch == a.sessions.GetInt64(c.Request.Context(), epochKey) {
		return nil // the form was sent again, with the session that it had left
	}
	if err := a.know(c, u); err != nil {
		return err
	}
	until := a.sessions.Deadline(c.Request.Context())
	c.Request = c.Request.WithContext(context.WithValue(c.Request.Context(), replaces{}, new(string)))
	if err := a.become(c, u); err != nil {
		return err
	}
	a.sessions.SetDeadline(c.Request.Context(), until)
	return a.saveSession(c)
}

func (a *Admin) changePassword(c *gin.Context) error {
	form, people, err := a.byForm(c)
	if err != nil {
		return err
	}
	u, err := a.Access.User(c.Request.Context(), actorOf(c).ID)
	if err != nil {
		return err
	}
	if err := people.ChangePassword(c.Request.Context(), u, form.Get("current"), form.Get("next")); err != nil && !sentBefore(err) {
		return a.refuseChange(c, err, "current", "next")
	}
	if err := a.renew(c, people); err != nil {
		return err
	}
	return httpx.SeeOther(c, "/admin/account?done=password")
}

// refuseChange shows the page again with what was wrong: a password that is not
// right at one field; a new one that is too weak, or a code, at the other.
func (a *Admin) refuseChange(c *gin.Context, err error, wrong, other string) error {
	if status, problem := wrongPassword(err); problem != "" {
		return a.accountPage(c, status, templates.AdminAccountView{Errors: []templates.FieldError{{Field: wrong, Message: problem}}})
	}
	if apperr.KindOf(err) == apperr.Invalid || errors.Is(err, auth.ErrWrongCode) {
		return a.accountPage(c, http.StatusUnprocessableEntity, templates.AdminAccountView{Errors: []templates.FieldError{{Field: other, Message: err.Error()}}})
	}
	return err
}

func tooOften(e *auth.ThrottledError) string {
	return "Too many attempts. Wait " + howLong(e) + "."
}

// howLong says how long to wait, rounded up.
func howLong(e *auth.ThrottledError) string {
	if e.RetryAfter < 2*time.Minute {
		return fmt.Sprintf("%d seconds", int(e.RetryAfter/time.Second)+1)
	}
	return fmt.Sprintf("%d minutes", int(e.RetryAfter/time.Minute)+1)
}

// beginApp makes a new secret and shows it. It counts once a code has come back.
// The password is asked for: from then on nobody gets in without the app, so a
// stolen session could lock its owner out.
func (a *Admin) beginApp(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	u, err := a.Access.User(c.Request.Context(), actorOf(c).ID)
	if err != nil {
		return err
	}
	if u.HasPassword {
		if err := a.Access.ProvePassword(c.Request.Context(), u, form.Get("app_password")); err != nil {
			return a.refuseChange(c, err, "app_password", "app_password")
		}
	}
	key, err := a.Access.BeginTOTP(c.Request.Context(), u)
	if err != nil {
		return err
	}
	return a.appPage(c, http.StatusOK, key, "")
}

func (a *Admin) appPage(c *gin.Context, status int, key *otp.Key, problem string) error {
	picture, err := key.Image(440, 440)
	if err != nil {
		return fmt.Errorf("drawing a QR code: %w", err)
	}
	var buf bytes.Buffer
	if err := png.Encode(&buf, picture); err != nil {
		return fmt.Errorf("drawing a QR code: %w", err)
	}
	return httpx.Render(c, status, templates.AdminAppPage(templates.AdminAppView{AdminShell: a.shell(c), Secret: key.Secret(), Problem: problem, ActionID: actions.NewID(),
		Picture: "data:image/png;base64," + base64.StdEncoding.EncodeToString(buf.Bytes())}))
}

// confirmApp turns the app on. A wrong code shows the same secret again, but only to
// whoever has it: the form of beginApp's page sends it along.
func (a *Admin) confirmApp(c *gin.Context) error {
	form, people, err := a.byForm(c)
	if err != nil {
		return err
	}
	ctx := c.Request.Context()
	u, err := a.Access.User(ctx, actorOf(c).ID)
	if err != nil {
		return err
	}
	codes, err := people.ConfirmTOTP(ctx, u, form.Get("secret"), form.Get("code"))
	throttled, tooMany := errors.AsType[*auth.ThrottledError](err)
	if tooMany || errors.Is(err, auth.ErrWrongCode) {
		key, err := a.Access.PendingTOTP(ctx, u, form.Get("secret"))
		if err != nil {
			return err
		}
		if tooMany {
			return a.appPage(c, http.StatusTooManyRequests, key, tooOften(throttled))
		}
		return a.appPage(c, http.StatusUnprocessableEntity, key, auth.ErrWrongCode.Message)
	}
	v := templates.AdminAccountView{RecoveryCodes: codes, Notice: templates.Notice{Kind: templates.NoticeOK, Text: "The app is on. Every other session of yours has ended."}}
	if again, ok := errors.AsType[*auth.RepeatedError](err); ok {
		v.Notice = sentTwice(again)
	} else if err != nil {
		return err
	}
	if err := a.renew(c, people); err != nil {
		return err
	}
	return a.accountPage(c, http.StatusOK, v) // not a redirect: the codes are shown this once and kept nowhere
}

func (a *Admin) removeApp(c *gin.Context) error {
	form, people, err := a.byForm(c)
	if err != nil {
		return err
	}
	u, err := a.Access.User(c.Request.Context(), actorOf(c).ID)
	if err != nil {
		return err
	}
	if err := people.RemoveTOTP(c.Request.Context(), u, form.Get("remove_password"), form.Get("remove_code")); err != nil && !sentBefore(err) {
		return a.refuseChange(c, err, "remove_password", "remove_code")
	}
	if err := a.renew(c, people); err != nil {
		return err
	}
	return httpx.SeeOther(c, "/admin/account?done=app")
}

func (a *Admin) signOutEverywhere(c *gin.Context) error {
	_, people, err := a.byForm(c)
	if err != nil {
		return err
	}
	who := actorOf(c)
	if err := people.SignOutEverywhere(c.Request.Context(), who, "asked for by its owner", who.ID); err != nil && !sentBefore(err) {
		return err
	}
	return a.signOut(c)
}

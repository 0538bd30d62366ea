package admin

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"image/png"
	"net/http"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"
	"github.com/pquerna/otp"

	"once/oncehttp"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
	"shop/templates/ui"
)

func (a *Admin) accountPage(c *gin.Context) error {
	var v views.AccountView
	switch c.Query("done") {
	case "password":
		v.Notice = accountChanged("Password changed.")
	case "app":
		v.Notice = accountChanged("Authenticator app removed.")
	}
	return a.renderAccount(c, http.StatusOK, v)
}

func (a *Admin) accountJSON(c *gin.Context) error {
	left, err := a.Auth.RecoveryCodesLeft(c.Request.Context(), userOf(c))
	if err != nil {
		return err
	}
	return writeJSON(c, fieldsObject(append(userFields(userOf(c)), data("recovery_codes_left", left))))
}

func (a *Admin) changePassword(c *gin.Context) error {
	form, by := formOf(c), actorOf(c)
	authErr := a.Auth.Reauthenticate(c.Request.Context(), userOf(c), form.Get("current"), clientOf(c))
	_, err := a.changeAccount(c, authErr, func(ctx context.Context, store *auth.Store) error {
		return store.SetPassword(ctx, by, "changed by the user", by.ID, auth.PasswordParams{Password: form.Get("next")})
	})
	switch {
	case err == nil:
		return httpx.SeeOther(c, accountPath+"?done=password")
	case authErr != nil:
		return a.rejectAccountForm(c, "current", err)
	}
	return a.rejectAccountForm(c, "next", err)
}

// enrollTOTP requires the password, because a stolen session could otherwise lock the user out.
func (a *Admin) enrollTOTP(c *gin.Context) error {
	if err := a.checkPassword(c, "app_password"); err != nil {
		return a.rejectAccountForm(c, "app_password", err)
	}
	key, err := a.Auth.EnrollTOTP(c.Request.Context(), userOf(c))
	if err != nil {
		return err
	}
	return a.renderEnrollment(c, key, nil)
}

func (a *Admin) confirmTOTP(c *gin.Context) error {
	ctx, form := c.Request.Context(), formOf(c)
	key, authErr := a.Auth.PendingTOTP(ctx, userOf(c), form.Get("secret"))
	if authErr == nil {
		authErr = a.Auth.CountCodeAttempt(ctx, userOf(c).ID)
	}

	v := views.AccountView{Notice: accountChanged("Authenticator app enabled.")}
	replayed, err := a.changeAccount(c, authErr, func(ctx context.Context, store *auth.Store) (err error) {
		v.RecoveryCodes, err = store.ConfirmTOTP(ctx, actorOf(c), form.Get("code"))
		return err
	})
	switch {
	case err != nil && key != nil:
		return a.renderEnrollment(c, key, err)
	case err != nil:
		return err
	case replayed:
		v = views.AccountView{
			Notice: alreadySubmitted("If you missed the recovery codes, remove the app and set it up again."),
		}
	}
	return a.renderAccount(c, http.StatusOK, v) // no redirect, because the recovery codes are not stored
}

func (a *Admin) removeTOTP(c *gin.Context) error {
	field, authErr := "remove_password", a.checkPassword(c, "remove_password")
	if authErr == nil {
		field, authErr = "remove_code", a.Auth.CountCodeAttempt(c.Request.Context(), userOf(c).ID)
	}
	_, err := a.changeAccount(c, authErr, func(ctx context.Context, store *auth.Store) error {
		return store.RemoveTOTP(ctx, actorOf(c), formOf(c).Get("remove_code"))
	})
	if field == "remove_code" {
		err = a.Auth.AuditCodeFailure(c.Request.Context(), userOf(c), clientOf(c), err)
	}
	if err != nil {
		return a.rejectAccountForm(c, field, err)
	}
	return httpx.SeeOther(c, accountPath+"?done=app")
}

func (a *Admin) signOutEverywhere(c *gin.Context) error {
	by := actorOf(c)
	_, err := a.submit(c, func(ctx context.Context, tx pgx.Tx) (oncehttp.Response, error) {
		return redirectTo("/admin/sign-in"), a.Auth.WithTx(tx).RevokeSessions(ctx, by, "requested by the user", by.ID)
	})
	if err != nil {
		return err
	}
	return a.signOut(c)
}

// changeAccount submits a change to the user's own account. The change revokes all of the user's sessions;
// changeAccount then rotates the one that submitted it.
//
// authErr is the result of checking the form's credentials. It does not prevent a replay, because the first
// submission may have replaced those credentials.
func (a *Admin) changeAccount(
	c *gin.Context, authErr error, change func(context.Context, *auth.Store) error,
) (replayed bool, err error) {
	// Store a hash of the session token and new epoch, so that a replay cannot revive another session.
	ctx, before := c.Request.Context(), userOf(c)
	rotation := func(epoch int64) string {
		return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, a.sessions.Token(ctx), " ", epoch)))
	}
	result, err := a.submit(c, func(ctx context.Context, tx pgx.Tx) (oncehttp.Response, error) {
		response := oncehttp.Response{Status: http.StatusOK, Body: rotation(before.Epoch + 1)}
		if authErr != nil {
			return response, authErr
		}
		return response, change(ctx, a.Auth.WithTx(tx))
	})
	if err != nil {
		return false, err
	}

	after, err := a.Auth.User(ctx, before.ID)
	if err != nil || after.Epoch == before.Epoch { // a replay from a session that is already current
		return result.Replayed, err
	}
	if result.Body != rotation(after.Epoch) {
		return false, auth.ErrSessionRevoked
	}
	if err := a.rememberBrowser(c, after); err != nil {
		return false, err
	}
	c.Set(userContextKey, after)
	return result.Replayed, a.rotateSession(c, after.Epoch)
}

func accountChanged(text string) ui.Notice {
	return ui.Notice{Kind: ui.NoticeOK, Text: text + " Your other sessions have been signed out."}
}

func (a *Admin) rejectAccountForm(c *gin.Context, field string, err error) error {
	problem, err := asFormError(err)
	if err != nil {
		return err
	}
	return a.renderAccount(c, problem.status, views.AccountView{Errors: problem.forField(field)})
}

func (a *Admin) renderAccount(c *gin.Context, status int, v views.AccountView) (err error) {
	user := userOf(c)
	if v.RecoveryLeft, err = a.Auth.RecoveryCodesLeft(c.Request.Context(), user); err != nil {
		return err
	}
	v.Shell, v.Email, v.HasPassword, v.HasTOTP = a.shell(c), user.Email, user.HasPassword, user.HasTOTP
	v.PasswordForm, v.TOTPForm, v.SignOutForm = actions.NewID(), actions.NewID(), actions.NewID()
	return httpx.Render(c, status, views.AccountPage(v))
}

func (a *Admin) renderEnrollment(c *gin.Context, key *otp.Key, submitErr error) error {
	problem, err := asFormError(submitErr)
	if err != nil {
		return err
	}
	var encoded bytes.Buffer
	qr, err := key.Image(440, 440)
	if err == nil {
		err = png.Encode(&encoded, qr)
	}
	if err != nil {
		return fmt.Errorf("generating a QR code: %w", err)
	}
	return httpx.Render(c, problem.status, views.TOTPPage(views.TOTPView{
		Shell: a.shell(c), Secret: key.Secret(), Error: problem.message, ActionID: actions.NewID(),
		QRCode: "data:image/png;base64," + base64.StdEncoding.EncodeToString(encoded.Bytes()),
	}))
}

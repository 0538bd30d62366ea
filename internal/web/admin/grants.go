package admin

import (
	"context"
	"net/http"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once/oncehttp"
	"shop/internal/backoffice/actions"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
)

// submitGrant applies g once, or redirects to its approval request.
func (a *Admin) submitGrant(c *gin.Context, g actions.Grant) error {
	form := formOf(c)
	request := actions.GrantRequest{Grant: g, ID: form.Get(tokenField), Actor: actorOf(c), Reason: form.Get("reason")}
	var granted actions.GrantResult
	result, err := a.submit(c, func(ctx context.Context, tx pgx.Tx) (_ oncehttp.Response, err error) {
		switch granted, err = a.Actions.Grant(ctx, tx, request); {
		case granted.AwaitingApproval:
			return redirectTo(approvalURL(request.ID)), err
		case !g.HasSecret():
			return redirectTo(usersPath), err
		}
		return oncehttp.Response{Status: http.StatusOK, Body: granted.KeyID}, err
	})

	switch {
	case err != nil && g.Action == actions.CreateKey:
		return a.rejectKeyForm(c, g, err)
	case err != nil:
		return a.rejectUserForm(c, err)
	case result.Location != "":
		return httpx.SeeOther(c, result.Location)
	}
	return a.renderSecret(c, g, result, granted.Secret)
}

// completeGrant generates the password or API key of an approved request.
func (a *Admin) completeGrant(c *gin.Context) error {
	r, err := a.Actions.Approval(c.Request.Context(), c.Param("id"))
	if err != nil {
		return err
	}
	if r.Grant == nil {
		return apperr.New(apperr.Conflict, "This request has nothing to complete.")
	}

	var granted actions.GrantResult
	complete := func(ctx context.Context, tx pgx.Tx) (_ oncehttp.Response, err error) {
		granted, err = a.Actions.CompleteGrant(ctx, tx, r.ID, actorOf(c))
		return oncehttp.Response{Status: http.StatusOK, Body: granted.KeyID}, err
	}
	return a.reauthenticated(c, r.Action.Label()+":", r.Grant.Access(), func() error {
		result, err := a.submitWithKey(c, "complete", complete)
		if err != nil {
			return err
		}
		return a.renderSecret(c, *r.Grant, result, granted.Secret)
	})
}

// renderSecret shows a new password or API key in the first response only. A replay knows just the key's ID.
func (a *Admin) renderSecret(c *gin.Context, g actions.Grant, result oncehttp.Result, secret string) error {
	keys, users := views.APIKeysView{NewSecret: secret}, views.UsersView{NewName: g.Name, NewPassword: secret}
	if result.Replayed {
		advice := "If you missed the secret, revoke " + result.Body + " and create another key."
		keys = views.APIKeysView{Notice: alreadySubmitted(advice)}
		users = views.UsersView{Notice: alreadySubmitted("If you missed the password, reset it.")}
	}
	if g.Action == actions.CreateKey {
		return a.renderKeys(c, http.StatusOK, keys)
	}
	return a.renderUsers(c, http.StatusOK, users)
}

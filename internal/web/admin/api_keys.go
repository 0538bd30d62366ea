package admin

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once/oncehttp"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
)

func (a *Admin) keysPage(c *gin.Context) error {
	return a.renderKeys(c, http.StatusOK, views.APIKeysView{})
}

func (a *Admin) readKeys(ctx context.Context, q query) (listResult, error) {
	keys, next, err := a.listKeys(ctx, q)
	table := tableOf(keys, func(k auth.Key) []field {
		return []field{
			data("id", k.ID), data("merchant", k.Merchant), data("ends_in", k.Hint), data("read_only", k.ReadOnly),
			data("created_at", k.CreatedAt), data("last_used_at", k.LastUsedAt), data("revoked_at", k.RevokedAt),
		}
	})
	return listResult{sections: oneSection("keys", table, ""), next: next}, err
}

func (a *Admin) listKeys(ctx context.Context, q query) (keys []auth.Key, next string, err error) {
	if q.after() != "" && !strings.HasPrefix(q.after(), "key_") {
		q.reject("after", invalidCursor)
	}
	keys, err = a.Auth.KeysAfter(ctx, "", q.after(), q.limit+1)
	keys, next = paginate(keys, q.limit, func(k auth.Key) string { return k.ID })
	return keys, next, err
}

func (a *Admin) createKey(c *gin.Context) error {
	form := formOf(c)
	p := auth.KeyParams{Merchant: form.Get("merchant"), ReadOnly: form.Get("read_only") == "yes"}
	access := "read-only"
	if !p.ReadOnly {
		if err := a.checkManagesAccess(); err != nil {
			return err
		}
		access = "read-write"
	}
	if _, err := audit.ParseReason(form.Get("reason")); err != nil {
		return a.rejectKeyForm(c, p, err)
	}
	if err := auth.CheckMerchant(p.Merchant); err != nil {
		return a.rejectKeyForm(c, p, err)
	}
	return a.reauthenticated(c, "Create a", access+" API key for "+p.Merchant, func() error {
		return a.submitNewKey(c, p)
	})
}

// submitNewKey creates a key once. Only the first response shows its secret; a replay knows just its ID.
func (a *Admin) submitNewKey(c *gin.Context, p auth.KeyParams) error {
	var v views.APIKeysView
	result, err := a.submit(c, func(ctx context.Context, tx pgx.Tx) (oncehttp.Response, error) {
		secret, key, err := a.Auth.WithTx(tx).CreateKey(ctx, actorOf(c), formOf(c).Get("reason"), p)
		v.NewSecret = secret
		return oncehttp.Response{Status: http.StatusOK, Body: key.ID}, err
	})
	if err != nil {
		return a.rejectKeyForm(c, p, err)
	}
	if result.Replayed {
		advice := "If you missed the secret, revoke " + result.Body + " and create another key."
		v = views.APIKeysView{Notice: alreadySubmitted(advice)}
	}
	return a.renderKeys(c, http.StatusOK, v)
}

func (a *Admin) revokeKey(c *gin.Context) error {
	_, err := a.submitWithKey(c, "revoke", func(ctx context.Context, tx pgx.Tx) (oncehttp.Response, error) {
		key, err := a.Auth.WithTx(tx).RevokeKey(ctx, actorOf(c), formOf(c).Get("reason"), c.Param("id"))
		if err == nil && !key.ReadOnly {
			err = a.checkManagesAccess() // an error rolls the revocation back
		}
		return redirectTo(keysPath), err
	})
	if err != nil {
		return err
	}
	return httpx.SeeOther(c, keysPath)
}

func (a *Admin) rejectKeyForm(c *gin.Context, p auth.KeyParams, err error) error {
	problem, err := asFormError(err)
	if err != nil {
		return err
	}
	return a.renderKeys(c, problem.status, views.APIKeysView{
		Notice: problem.notice(), Merchant: p.Merchant, ReadOnly: p.ReadOnly, Reason: formOf(c).Get("reason"),
	})
}

func (a *Admin) renderKeys(c *gin.Context, status int, v views.APIKeysView) error {
	q := newQuery(c.Request.URL.Query(), pageSize)
	keys, next, err := a.listKeys(c.Request.Context(), q)
	if err != nil {
		return err
	}
	if err := q.validate(nil); err != nil {
		return err
	}

	v.Shell, v.Now, v.ActionID = a.shell(c), time.Now(), actions.NewID()
	v.CanEdit, v.RequiresReauth = userOf(c).Role.Covers(auth.Admin), userOf(c).HasPassword
	v.DualApproval = a.Actions.DualApprovalEnabled()
	if next != "" {
		v.NextURL = keysPath + "?after=" + next
	}
	for _, k := range keys {
		v.Rows = append(v.Rows, views.APIKeyRow{
			ID: k.ID, Merchant: k.Merchant, Hint: k.Hint, ReadOnly: k.ReadOnly,
			CreatedAt: k.CreatedAt, UsedAt: deref(k.LastUsedAt), Revoked: k.RevokedAt != nil,
		})
	}
	return httpx.Render(c, status, views.APIKeysPage(v))
}

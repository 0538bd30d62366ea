package admin

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

// keysPath is where the keys of programs are listed and made.
const keysPath = "/admin/api-keys"

func (a *Admin) keys(c *gin.Context) error {
	return a.keysPage(c, http.StatusOK, templates.AdminKeysView{})
}

func (a *Admin) keysPage(c *gin.Context, status int, v templates.AdminKeysView) error {
	q, err := a.query(c, pageSize)
	if err != nil {
		return err
	}
	all, next, err := a.keysAfter(c.Request.Context(), q)
	if err == nil {
		err = q.refusal(nil)
	}
	if err != nil {
		return err
	}
	v.Now = q.now
	if next != "" {
		v.OlderURL = address(keysPath, url.Values{"after": {next}})
	}
	who := userOf(c)
	v.AdminShell, v.MayChange, v.AsksPassword, v.ActionID = a.shell(c), who.Role.Covers(auth.Admin), who.HasPassword, actions.NewID()
	v.Limited = a.Actions.Limited()
	for _, k := range all {
		row := templates.KeyRow{ID: k.ID, Merchant: k.Merchant, Hint: k.Hint, ReadOnly: k.ReadOnly, MadeAt: k.CreatedAt, Revoked: k.RevokedAt != nil}
		if k.LastUsedAt != nil {
			row.UsedAt = *k.LastUsedAt
		}
		v.Rows = append(v.Rows, row)
	}
	return httpx.Render(c, status, templates.AdminKeysPage(v))
}

// keysList is the keys of programs as data, without their secrets.
func (a *Admin) keysList() listing { return listing{path: "api-keys", read: a.readKeys} }

func (a *Admin) readKeys(ctx context.Context, q query) (found, error) {
	all, next, err := a.keysAfter(ctx, q)
	if err != nil {
		return found{}, err
	}
	t := templates.Table{Columns: []templates.Column{{Name: "id"}, {Name: "merchant"}, {Name: "ends_in"}, {Name: "read_only"}, {Name: "created_at"},
		{Name: "last_used_at"}, {Name: "revoked_at"}}}
	for _, k := range all {
		t.Rows = append(t.Rows, []cell{dataCell(k.ID), dataCell(k.Merchant), dataCell(orNil(k.Hint)), dataCell(k.ReadOnly), dataCell(k.CreatedAt),
			dataCell(timeOrNil(k.LastUsedAt)), dataCell(timeOrNil(k.RevokedAt))})
	}
	return found{sections: []templates.Section{{Name: "keys", Table: t}}, next: next}, nil
}

// keysAfter reads a part of the keys, and the cursor of the next.
func (a *Admin) keysAfter(ctx context.Context, q query) (keys []auth.Key, next string, err error) {
	if q.after() != "" && !strings.HasPrefix(q.after(), "key_") {
		q.refuse("after", notACursor)
	}
	if keys, err = a.Access.KeysAfter(ctx, "", q.after(), q.limit+1); err == nil && len(keys) > q.limit {
		keys = keys[:q.limit]
		next = keys[q.limit-1].ID
	}
	return keys, next, err
}

// addKey makes a key and shows it once. A reload of the answer, or a double
// click, is told so and makes no second one.
func (a *Admin) addKey(c *gin.Context) error {
	form, programs, err := a.byForm(c)
	if err != nil {
		return err
	}
	secret, _, err := programs.GrantKey(c.Request.Context(), actorOf(c), form.Get("reason"), form.Get("merchant"), form.Get("read_only") == "yes")
	if err != nil {
		return a.refuseKey(c, form, err)
	}
	return a.keysPage(c, http.StatusOK, templates.AdminKeysView{NewSecret: secret})
}

// refuseKey shows the form again as it was typed: whoever mends the name must not lose
// the tick that keeps the key from writing.
func (a *Admin) refuseKey(c *gin.Context, form url.Values, err error) error {
	if again, ok := errors.AsType[*auth.RepeatedError](err); ok {
		return a.keysPage(c, http.StatusOK, templates.AdminKeysView{Notice: sentTwice(again)})
	}
	wrong, ok := errors.AsType[*apperr.Error](err)
	if !ok || wrong.Kind != apperr.Invalid {
		return err
	}
	return a.keysPage(c, http.StatusUnprocessableEntity, templates.AdminKeysView{Merchant: form.Get("merchant"), ReadOnly: form.Get("read_only") == "yes", Reason: form.Get("reason"),
		Notice: templates.Notice{Kind: templates.NoticeDanger, Title: "Nothing was changed", Text: firstProblem(wrong)}})
}

// revokeKey ends a key at once.
func (a *Admin) revokeKey(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	if _, err := a.Access.ByForm(auth.Form{RequestID: httpx.RequestID(c)}).EndKey(c.Request.Context(), actorOf(c), form.Get("reason"), c.Param("id")); err != nil {
		return err
	}
	return httpx.SeeOther(c, keysPath)
}

package api

import (
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
)

// credentialKey is where a request has the id of its credential.
const credentialKey = "credential"

// signedIn lets in who shows a key, as often as its limit allows, and for
// changes only a key that may make them.
func (a *API) signedIn(method string, h func(c *gin.Context, who auth.Credential) error) httpx.Handler {
	return func(c *gin.Context) error {
		scheme, key, ok := strings.Cut(c.GetHeader("Authorization"), " ")
		if !ok || !strings.EqualFold(scheme, "Bearer") {
			c.Header("WWW-Authenticate", `Bearer realm="api"`)
			return apperr.New(apperr.Unauthorized, "Send your API key as Authorization: Bearer KEY.")
		}
		who, err := a.keys.CheckKey(c.Request.Context(), strings.TrimSpace(key))
		if err != nil {
			if apperr.KindOf(err) == apperr.Unauthorized {
				c.Header("WWW-Authenticate", `Bearer realm="api", error="invalid_token"`)
			}
			return err
		}
		if err := a.limiters.take(c, who.ID); err != nil {
			return err
		}
		if who.ReadOnly && method != http.MethodGet {
			return apperr.New(apperr.Forbidden, "This API key can only read. Nothing was changed.")
		}
		c.Set(credentialKey, who.ID)
		return h(c, who)
	}
}

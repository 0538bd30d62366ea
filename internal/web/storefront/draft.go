package storefront

import (
	"net/http"
	"net/url"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/web/httpx"
	views "shop/templates/storefront"
)

// A draft is the name, email and address in an unfinished checkout. It is personal data, so it is kept only in the
// shopper's browser, until it expires or the order is placed. checkout.js writes the same cookie as the shopper types.
const (
	draftCookie  = "checkout_draft"
	draftTTL     = time.Hour
	maxDraftSize = 2048 // bytes; a proxy may allow only 4 KiB for all of a response's headers
)

var draftFields = []string{"name", "email", "line1", "line2", "city", "state", "postal_code", "country"}

// editCart leaves the checkout without losing its form, even if JavaScript is disabled.
func (s *storefront) editCart(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	s.saveDraft(c, form)
	return httpx.SeeOther(c, "/cart")
}

func (s *storefront) saveDraft(c *gin.Context, form url.Values) {
	draft := url.Values{}
	for _, name := range draftFields {
		draft.Set(name, form.Get(name))
	}
	if encoded := draft.Encode(); len(encoded) <= maxDraftSize {
		s.setDraftCookie(c, encoded, draftTTL)
	} else {
		s.deleteDraft(c) // or an older address would come back
	}
}

func (s *storefront) deleteDraft(c *gin.Context) { s.setDraftCookie(c, "", -time.Second) }

// setDraftCookie omits HttpOnly, which would keep checkout.js from replacing the cookie.
func (s *storefront) setDraftCookie(c *gin.Context, value string, ttl time.Duration) {
	http.SetCookie(c.Writer, &http.Cookie{
		Name: draftCookie, Value: value, Path: "/checkout", MaxAge: int(ttl.Seconds()),
		Secure: s.Secure, SameSite: http.SameSiteLaxMode,
	})
}

// restoreDraft fills in view from the draft, if there is one.
func restoreDraft(c *gin.Context, view *views.CheckoutView) {
	cookie, err := c.Request.Cookie(draftCookie) // c.Cookie would unescape the separators
	if err != nil {
		return
	}
	if draft, err := url.ParseQuery(cookie.Value); err == nil {
		view.Name, view.Email, view.Address = draft.Get("name"), draft.Get("email"), views.Address(parseAddress(draft))
	}
}

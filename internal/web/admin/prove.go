package admin

import (
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/auth"
	"shop/internal/web/httpx"
	"shop/templates"
)

// provePassword asks for the password again before a form gives rights to somebody or
// to a program: a stolen session is not enough, since what it makes would outlive it.
// What was typed is kept by the page that asks. To keep somebody out takes no password,
// and an account that has none is let through.
func (a *Admin) provePassword(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	u := userOf(c)
	if !u.HasPassword || (c.Param("id") != "" && form.Get("do") == "disable") {
		return nil
	}
	status, problem := http.StatusOK, ""
	if form.Has("password") {
		err := a.Access.ProvePassword(c.Request.Context(), u, form.Get("password"))
		if err == nil {
			return nil
		}
		if status, problem = wrongPassword(err); problem == "" {
			return err
		}
	}
	what, whom, err := a.grant(c, form)
	if err != nil {
		c.Abort()
		if c.Request.URL.Path == keysPath {
			return a.refuseKey(c, form, err)
		}
		return a.refusePerson(c, form, err)
	}
	v := templates.AdminProveView{AdminShell: a.shell(c), URL: c.Request.URL.Path, What: what, Whom: whom, Email: u.Email, Problem: problem}
	for _, name := range slices.Sorted(maps.Keys(form)) {
		if name != "password" {
			v.Typed = append(v.Typed, templates.TypedField{Name: name, Value: form.Get(name)})
		}
	}
	c.Abort()
	return httpx.Render(c, status, templates.AdminProvePage(v))
}

// grant says what a form gives, and to whom. Its error is that of a form which would be
// refused anyway, so that nobody types their password for that.
func (a *Admin) grant(c *gin.Context, form url.Values) (what, whom string, err error) {
	if _, err := auth.Reason(form.Get("reason")); err != nil {
		return "", "", err
	}
	id, role := c.Param("id"), form.Get("role")
	if c.Request.URL.Path == keysPath {
		what, whom = "Make an API key that may read and write, for", form.Get("merchant")
		if form.Get("read_only") == "yes" {
			what = "Make an API key that may only read, for"
		}
		return what, whom, auth.CheckMerchant(whom)
	}
	if id == "" {
		return "Let in with the role " + role + ":", form.Get("email"), nil
	}
	u, err := a.Access.User(c.Request.Context(), id)
	if err != nil {
		return "", "", err
	}
	what, whom = "Change the account of", u.Name+", "+u.Email
	switch form.Get("do") {
	case "role":
		what, err = "Give the role "+role+" to", u.MayBecome(auth.Role(role))
	case "enable":
		what = "Enable the account of"
	case "password":
		what = "Make a new password for"
	}
	return what, whom, err
}

// wrongPassword is what to say to somebody whose password was asked for again and not
// taken; nothing when the error is another one.
func wrongPassword(err error) (status int, problem string) {
	if throttled, ok := errors.AsType[*auth.ThrottledError](err); ok {
		return http.StatusTooManyRequests, tooOften(throttled)
	}
	if errors.Is(err, auth.ErrWrongPassword) {
		return http.StatusUnprocessableEntity, "This is not your password."
	}
	return 0, ""
}

package admin

import (
	"maps"
	"net/url"
	"strings"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
)

// A form that is submitted without a session is interrupted. Its action and fields travel in a hidden field of the
// sign-in forms, and then in the new session until its page is shown again. They are never read from a URL, and only
// this site can post a form, so a link cannot fill in a field.
const interruptedField = "interrupted"

// interruptedForm encodes the request's form as "action?fields", without passwords and codes. It may return "".
func interruptedForm(c *gin.Context) string {
	action, fields := c.Request.URL.EscapedPath(), maps.Clone(formOf(c))
	if len(fields) == 0 || strings.HasPrefix(action, accountPath) { // those forms have only secrets
		return ""
	}
	fields.Del("password") // see reauthenticated
	return action + "?" + fields.Encode()
}

// interruptedFormOf returns the sign-in form's interrupted form if user filled it in, and otherwise "". Nobody may
// inherit another user's input or confirmation. The form names its author, because the old session may be gone.
func interruptedFormOf(c *gin.Context, user auth.User) string {
	form := formOf(c).Get(interruptedField)
	_, encoded, _ := strings.Cut(form, "?")
	if fields, _ := url.ParseQuery(encoded); fields.Get("author") != user.ID {
		return ""
	}
	return form
}

// checkAuthor refuses a form that was shown to another user, who has since been replaced in the browser's session.
func checkAuthor(c *gin.Context) error {
	if author := formOf(c).Get("author"); author != "" && author != userOf(c).ID {
		return apperr.New(apperr.Conflict, "Another user opened this form. Nothing was changed; open it again.")
	}
	return nil
}

// resumeURL returns the page to open after signing in. An action's URL has its token, so that an action whose response
// was lost is not performed twice, even if the page is reloaded.
func resumeURL(c *gin.Context) string {
	if isRead(c) {
		return c.Request.URL.RequestURI()
	}
	page, token := pageOfForm(c.Request.URL.EscapedPath()), formOf(c).Get(tokenField)
	if strings.Contains(page, "/actions/") && actions.CheckID(token) == nil {
		return withQuery(page, url.Values{tokenField: {token}})
	}
	return page
}

// pageOfForm returns the path of the page that has the form with the given action.
func pageOfForm(action string) string {
	for _, page := range []string{accountPath, keysPath, usersPath} {
		if strings.HasPrefix(action, page) {
			return page
		}
	}
	if action == "/admin/sign-out" {
		return "/admin"
	}
	return action
}

// resumeForm moves an interrupted form from the session to its page, which the user can then submit again.
func (a *Admin) resumeForm(c *gin.Context) error {
	ctx := c.Request.Context()
	action, encoded, _ := strings.Cut(a.sessions.GetString(ctx, sessionInterrupted), "?")
	if !isRead(c) || c.Request.URL.EscapedPath() != pageOfForm(action) {
		return nil
	}
	c.Request.PostForm, _ = url.ParseQuery(encoded) // so that the handler sees the form's token
	httpx.Refill(c, action, formOf(c))
	a.sessions.Remove(ctx, sessionInterrupted)
	return a.saveSession(ctx, c.Writer)
}

package admin

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once"
	"once/oncehttp"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/requests"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
	"shop/templates/ui"
)

// tokenField holds a form's idempotency key, which is generated when the form is rendered.
const tokenField = "action_id"

// storedFields are the fields that are stored with a submission and compared when its token is reused.
// Any other field might be a secret.
var storedFields = []string{
	"active", "amount", "carrier", "command", "email", "merchant", "name", "outcome", "price", "read_only", "result",
	"role", "stock", "tracking_number",
}

// parseForm validates the request body, which handlers then read with formOf.
func parseForm(c *gin.Context) (err error) {
	if !isRead(c) {
		_, err = httpx.Form(c)
	}
	return err
}

func formOf(c *gin.Context) url.Values { return c.Request.PostForm }

// A formHandler makes a form's change in tx. Its response is stored, so it must not contain secrets.
// An error stores nothing, so the user can correct the form and submit it with the same token.
type formHandler func(ctx context.Context, tx pgx.Tx) (oncehttp.Response, error)

// submit calls fn once per form token, and replays its response to every resubmission.
func (a *Admin) submit(c *gin.Context, fn formHandler) (oncehttp.Result, error) {
	token := formOf(c).Get(tokenField)
	if err := actions.CheckID(token); err != nil {
		return oncehttp.Result{}, err
	}
	return a.submitWithKey(c, token, fn)
}

// submitWithKey is submit with an explicit key, which is scoped to the user and the URL. A step that happens at
// most once per object, such as "approve", uses its name as the key and needs no token.
func (a *Admin) submitWithKey(c *gin.Context, key string, fn formHandler) (oncehttp.Result, error) {
	request := requests.Request{
		HTTP: c.Request, Scope: userOf(c).ID, Key: key,
		Body: pickFields(formOf(c), storedFields...), ID: httpx.RequestID(c),
	}
	result, err := a.forms.Do(c.Request.Context(), request,
		func(ctx context.Context, tx pgx.Tx, _ once.Key) (oncehttp.Response, error) {
			return fn(ctx, tx)
		})
	if errors.Is(err, once.ErrFingerprint) {
		err = actions.ErrTokenReused
	}
	return result, err
}

func redirectTo(location string) oncehttp.Response {
	return oncehttp.Response{Status: http.StatusSeeOther, Location: location}
}

func pickFields(form url.Values, names ...string) url.Values {
	picked := url.Values{}
	for _, name := range names {
		if form.Has(name) {
			picked[name] = form[name]
		}
	}
	return picked
}

// alreadySubmitted is the notice for a replayed form. advice is optional.
func alreadySubmitted(advice string) ui.Notice {
	text := strings.TrimSpace("This form was submitted more than once and applied once. " + advice)
	return ui.Notice{Kind: ui.NoticeInfo, Title: "Already submitted", Text: text}
}

// formError is a problem that is shown on the form instead of on an error page.
type formError struct {
	status  int // 200 if there is no problem
	message string
}

// asFormError converts an error that the user can resolve, or nil. It returns any other error unchanged.
func asFormError(err error) (formError, error) {
	if throttled, ok := errors.AsType[*auth.ThrottledError](err); ok {
		wait := formatDuration(throttled.RetryAfter + time.Second)
		return formError{http.StatusTooManyRequests, "Too many attempts. Try again in about " + wait + "."}, nil
	}
	e, ok := errors.AsType[*apperr.Error](err)
	switch {
	case !ok:
	case e == auth.ErrWrongPassword:
		return formError{http.StatusUnprocessableEntity, "Incorrect password."}, nil
	case len(e.Fields) > 0:
		return formError{http.StatusUnprocessableEntity, e.Fields[0].Problem}, nil
	case e.Kind == apperr.Invalid || e == auth.ErrWrongCode:
		return formError{http.StatusUnprocessableEntity, e.Message}, nil
	case e.Kind == apperr.Conflict:
		return formError{http.StatusConflict, e.Message}, nil
	}
	return formError{status: http.StatusOK}, err
}

func (e formError) forField(name string) []ui.FieldError {
	if e.message == "" {
		return nil
	}
	return []ui.FieldError{{Field: name, Message: e.message}}
}

func (e formError) notice() ui.Notice {
	if e.message == "" {
		return ui.Notice{}
	}
	return ui.Notice{Kind: ui.NoticeDanger, Title: "Nothing was changed", Text: e.message}
}

// reauthenticated calls next if the form includes the user's password. Otherwise it prompts for the password to
// apply action to target, and carries the other fields along. This keeps a stolen session from granting access
// that would outlive it. Users without a password are not asked.
func (a *Admin) reauthenticated(c *gin.Context, action, target string, next func() error) error {
	user, form := userOf(c), formOf(c)
	var err error
	if form.Has("password") || !user.HasPassword {
		if err = a.checkPassword(c, "password"); err == nil {
			return next()
		}
	}
	problem, err := asFormError(err)
	if err != nil {
		return err
	}

	v := views.ReauthView{
		Shell: a.shell(c), URL: c.Request.URL.Path, Action: action, Target: target,
		Email: user.Email, Error: problem.message,
	}
	for _, name := range slices.Sorted(maps.Keys(form)) {
		if name != "password" {
			v.Submitted = append(v.Submitted, views.HiddenField{Name: name, Value: form.Get(name)})
		}
	}
	return httpx.Render(c, problem.status, views.ReauthPage(v))
}

// checkPassword checks the signed-in user's password in a form field, if the user has one.
func (a *Admin) checkPassword(c *gin.Context, field string) error {
	if !userOf(c).HasPassword {
		return nil
	}
	return a.Auth.Reauthenticate(c.Request.Context(), userOf(c), formOf(c).Get(field), clientOf(c))
}

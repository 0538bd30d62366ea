package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/idempotency"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
)

func (a *Admin) usersPage(c *gin.Context) error {
	return a.renderUsers(c, http.StatusOK, views.UsersView{})
}

func (a *Admin) readUsers(ctx context.Context, q query) (result listResult, err error) {
	users, err := a.Auth.Users(ctx)
	last := slices.IndexFunc(users, func(u auth.User) bool { return u.ID == q.after() })
	if last < 0 && q.after() != "" {
		q.reject("after", invalidCursor)
	}
	users, result.next = paginate(users[last+1:], q.limit, func(u auth.User) string { return u.ID })
	result.sections = oneSection("users", tableOf(users, userFields), "")
	return result, err
}

func userFields(u auth.User) []field {
	return []field{
		data("id", u.ID), data("email", u.Email), data("name", u.Name), data("role", u.Role),
		data("has_password", u.HasPassword), data("second_factor", u.HasTOTP), data("created_at", u.CreatedAt),
		data("last_sign_in_at", u.LastSignInAt), data("disabled_at", u.DisabledAt),
	}
}

func (a *Admin) addUser(c *gin.Context) error {
	form := formOf(c)
	reason, err := audit.ParseReason(form.Get("reason"))
	if err != nil {
		return a.rejectUserForm(c, err)
	}
	user := auth.NewUser{
		Email: form.Get("email"), Name: form.Get("name"), Role: auth.Role(form.Get("role")),
		Password: auth.NewPassword(),
	}

	return a.reauthenticated(c, "Add "+string(user.Role), user.Email, func() error {
		v := views.UsersView{NewName: user.Name, NewPassword: user.Password}
		return a.submitUserForm(c, v, func(ctx context.Context, store *auth.Store) error {
			_, err := store.AddUser(ctx, actorOf(c), reason, user)
			return err
		})
	})
}

func (a *Admin) updateUser(c *gin.Context) error {
	form, by := formOf(c), actorOf(c)
	reason, reasonErr := audit.ParseReason(form.Get("reason"))
	user, err := a.Auth.User(c.Request.Context(), c.Param("id"))
	if err := cmp.Or(err, reasonErr); err != nil {
		return a.rejectUserForm(c, err)
	}
	var v views.UsersView
	grant := func(action string, change func(context.Context, *auth.Store) error) error {
		target := user.Name + ", " + user.Email
		return a.reauthenticated(c, action, target, func() error { return a.submitUserForm(c, v, change) })
	}

	switch do, role := form.Get("command"), auth.Role(form.Get("role")); {
	case do == "disable": // removing access needs no password
		return a.submitUserForm(c, v, func(ctx context.Context, store *auth.Store) error {
			return store.Disable(ctx, by, reason, user.ID)
		})
	case do == "enable":
		return grant("Enable", func(ctx context.Context, store *auth.Store) error {
			return store.Enable(ctx, by, reason, user.ID)
		})
	case do == "role" && role == user.Role: // either a replay or the wrong button
		return a.submitUserForm(c, v, func(context.Context, *auth.Store) error {
			return apperr.New(apperr.Conflict, "%s already has the %s role.", user.Name, role)
		})
	case do == "role":
		return grant("Give the "+string(role)+" role to", func(ctx context.Context, store *auth.Store) error {
			return store.SetRole(ctx, by, reason, user.ID, role)
		})
	case do == "password" && user.ID == by.ID:
		return a.rejectUserForm(c, apperr.New(apperr.Invalid, "Change your own password on your account page."))
	case do == "password":
		v.NewName, v.NewPassword = user.Name, auth.NewPassword()
		return grant("Reset the password of", func(ctx context.Context, store *auth.Store) error {
			return store.SetPassword(ctx, by, reason, user.ID, auth.PasswordParams{Password: v.NewPassword})
		})
	}
	return a.rejectUserForm(c, apperr.New(apperr.Invalid, "Select what to change."))
}

// submitUserForm applies change once. v.NewPassword, if any, appears in the first response only.
func (a *Admin) submitUserForm(
	c *gin.Context, v views.UsersView, change func(context.Context, *auth.Store) error,
) error {
	result, err := a.submit(c, func(ctx context.Context, tx pgx.Tx) (idempotency.Response, error) {
		return redirectTo(usersPath), change(ctx, a.Auth.WithTx(tx))
	})
	switch {
	case err != nil:
		return a.rejectUserForm(c, err)
	case v.NewPassword == "":
		return httpx.SeeOther(c, usersPath)
	case result.Replayed:
		v = views.UsersView{Notice: alreadySubmitted("If you missed the password, reset it.")}
	}
	return a.renderUsers(c, http.StatusOK, v)
}

func (a *Admin) rejectUserForm(c *gin.Context, err error) error {
	problem, err := asFormError(err)
	if err != nil {
		return err
	}
	form := formOf(c)
	typed := views.UserForm{
		ID: c.Param("id"), Email: form.Get("email"), Name: form.Get("name"),
		Role: form.Get("role"), Reason: form.Get("reason"),
	}
	return a.renderUsers(c, problem.status, views.UsersView{Notice: problem.notice(), Submitted: typed})
}

func (a *Admin) renderUsers(c *gin.Context, status int, v views.UsersView) error {
	users, err := a.Auth.Users(c.Request.Context())
	if err != nil {
		return err
	}
	self := userOf(c)
	v.Shell, v.Now, v.ActionID = a.shell(c), time.Now(), actions.NewID()
	v.CanEdit, v.RequiresReauth = self.Role.Covers(auth.Admin), self.HasPassword
	for _, u := range users {
		v.Rows = append(v.Rows, views.UserRow{
			ID: u.ID, Email: u.Email, Name: u.Name, Role: string(u.Role), Active: u.Active(), SecondFactor: u.HasTOTP,
			Self: u.ID == self.ID, LastSignIn: deref(u.LastSignInAt), ActionID: actions.NewID(),
		})
	}
	return httpx.Render(c, status, views.UsersPage(v))
}

package admin

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once/oncehttp"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
)

// checkManagesAccess returns a Forbidden error if users and read-write API keys cannot be changed in the dashboard.
// With dual approval on, an admin could use either to move money alone.
func (a *Admin) checkManagesAccess() error {
	if a.Actions.DualApprovalEnabled() {
		return apperr.New(apperr.Forbidden,
			"Dual approval is on. Manage users with “shop user” and read-write API keys with “shop apikey”.")
	}
	return nil
}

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
	if _, err := audit.ParseReason(form.Get("reason")); err != nil {
		return a.rejectUserForm(c, err)
	}
	user := auth.NewUser{Email: form.Get("email"), Name: form.Get("name"), Role: auth.Role(form.Get("role"))}
	return a.reauthenticated(c, "Add "+string(user.Role), user.Email, func() error {
		return a.submitNewPassword(c, user.Name, func(ctx context.Context, store *auth.Store, password string) error {
			user.Password = password
			_, err := store.AddUser(ctx, actorOf(c), form.Get("reason"), user)
			return err
		})
	})
}

func (a *Admin) updateUser(c *gin.Context) error {
	form := formOf(c)
	user, err := a.Auth.User(c.Request.Context(), c.Param("id"))
	if err != nil {
		return a.rejectUserForm(c, err)
	}
	reason, err := audit.ParseReason(form.Get("reason"))
	if err != nil {
		return a.rejectUserForm(c, err)
	}
	role, target := auth.Role(form.Get("role")), user.Name+", "+user.Email

	switch do := form.Get("command"); {
	case do == "disable": // removing access needs no password
		return a.submitUserForm(c, func(ctx context.Context, store *auth.Store) error {
			return store.Disable(ctx, actorOf(c), reason, user.ID)
		})
	case do == "enable":
		return a.reauthenticated(c, "Enable", target, func() error {
			return a.submitUserForm(c, func(ctx context.Context, store *auth.Store) error {
				return store.Enable(ctx, actorOf(c), reason, user.ID)
			})
		})
	case do == "role" && role == user.Role: // either a replay or the wrong button
		return a.submitUserForm(c, func(context.Context, *auth.Store) error {
			return apperr.New(apperr.Conflict, "%s already has the %s role.", user.Name, role)
		})
	case do == "role":
		return a.reauthenticated(c, "Give the "+string(role)+" role to", target, func() error {
			return a.submitUserForm(c, func(ctx context.Context, store *auth.Store) error {
				return store.SetRole(ctx, actorOf(c), reason, user.ID, role)
			})
		})
	case do == "password" && user.ID == userOf(c).ID:
		return a.rejectUserForm(c, apperr.New(apperr.Invalid, "Change your own password on your account page."))
	case do == "password":
		reset := func(ctx context.Context, store *auth.Store, password string) error {
			return store.SetPassword(ctx, actorOf(c), reason, user.ID, auth.PasswordParams{Password: password})
		}
		return a.reauthenticated(c, "Reset the password of", target, func() error {
			return a.submitNewPassword(c, user.Name, reset)
		})
	}
	return a.rejectUserForm(c, apperr.New(apperr.Invalid, "Select what to change."))
}

// submitUserForm applies a change once.
func (a *Admin) submitUserForm(c *gin.Context, change func(context.Context, *auth.Store) error) error {
	result, err := a.submit(c, func(ctx context.Context, tx pgx.Tx) (oncehttp.Response, error) {
		return redirectTo(usersPath), change(ctx, a.Auth.WithTx(tx))
	})
	if err != nil {
		return a.rejectUserForm(c, err)
	}
	return httpx.SeeOther(c, result.Location)
}

// submitNewPassword calls save once with a generated password, which only the first response shows.
func (a *Admin) submitNewPassword(
	c *gin.Context, name string, save func(ctx context.Context, store *auth.Store, password string) error,
) error {
	v := views.UsersView{NewName: name, NewPassword: auth.NewPassword()}
	result, err := a.submit(c, func(ctx context.Context, tx pgx.Tx) (oncehttp.Response, error) {
		return oncehttp.Response{Status: http.StatusOK}, save(ctx, a.Auth.WithTx(tx), v.NewPassword)
	})
	if err != nil {
		return a.rejectUserForm(c, err)
	}
	if result.Replayed {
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
	v.DualApproval = a.Actions.DualApprovalEnabled()
	v.CanEdit, v.RequiresReauth = self.Role.Covers(auth.Admin) && !v.DualApproval, self.HasPassword
	for _, u := range users {
		v.Rows = append(v.Rows, views.UserRow{
			ID: u.ID, Email: u.Email, Name: u.Name, Role: string(u.Role), Active: u.Active(), SecondFactor: u.HasTOTP,
			Self: u.ID == self.ID, LastSignIn: deref(u.LastSignInAt), ActionID: actions.NewID(),
		})
	}
	return httpx.Render(c, status, views.UsersPage(v))
}

package admin

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

func (a *Admin) people(c *gin.Context) error {
	return a.peoplePage(c, http.StatusOK, templates.AdminPeopleView{})
}

func (a *Admin) peoplePage(c *gin.Context, status int, v templates.AdminPeopleView) error {
	ctx := c.Request.Context()
	all, err := a.Access.Users(ctx)
	if err != nil {
		return err
	}
	if v.Now, err = a.Ops.Now(ctx); err != nil {
		return err
	}
	who := userOf(c)
	v.AdminShell, v.MayChange, v.AsksPassword, v.ActionID = a.shell(c), who.Role.Covers(auth.Admin), who.HasPassword, actions.NewID()
	for _, u := range all {
		p := templates.PersonRow{ID: u.ID, Email: u.Email, Name: u.Name, Role: string(u.Role), Active: u.Active(), SecondFactor: u.HasTOTP, Self: u.ID == who.ID,
			ActionID: actions.NewID()}
		if u.LastSignInAt != nil {
			p.LastSignIn = *u.LastSignInAt
		}
		v.Rows = append(v.Rows, p)
	}
	return httpx.Render(c, status, templates.AdminPeoplePage(v))
}

// peopleList is who may come in as data.
func (a *Admin) peopleList() listing { return listing{path: "people", read: a.readPeople} }

func (a *Admin) readPeople(ctx context.Context, q query) (found, error) {
	all, err := a.Access.Users(ctx)
	if err != nil {
		return found{}, err
	}
	if q.after() != "" {
		at := slices.IndexFunc(all, func(u auth.User) bool { return u.ID == q.after() })
		if at < 0 {
			q.refuse("after", notACursor)
		}
		all = all[at+1:]
	}
	out := found{}
	if len(all) > q.limit {
		all = all[:q.limit]
		out.next = all[q.limit-1].ID
	}
	t := templates.Table{Columns: []templates.Column{{Name: "id"}, {Name: "email"}, {Name: "name"}, {Name: "role"}, {Name: "has_password"}, {Name: "second_factor"},
		{Name: "created_at"}, {Name: "last_sign_in_at"}, {Name: "disabled_at"}}}
	for _, u := range all {
		t.Rows = append(t.Rows, []cell{dataCell(u.ID), dataCell(u.Email), dataCell(u.Name), dataCell(u.Role), dataCell(u.HasPassword), dataCell(u.HasTOTP),
			dataCell(u.CreatedAt), dataCell(timeOrNil(u.LastSignInAt)), dataCell(timeOrNil(u.DisabledAt))})
	}
	out.sections = []templates.Section{{Name: "people", Table: t}}
	return out, nil
}

// byForm reads a form that changes who may come in, and returns the store for
// its one change.
func (a *Admin) byForm(c *gin.Context) (url.Values, *auth.Store, error) {
	form, err := httpx.Form(c)
	if err != nil {
		return nil, nil, err
	}
	id := form.Get("action_id")
	ctx := c.Request.Context()
	return form, a.Access.ByForm(auth.Form{ID: id, RequestID: httpx.RequestID(c), Session: a.sessions.Token(ctx), Epoch: a.sessions.GetInt64(ctx, epochKey)}),
		actions.CheckID(id)
}

// addPerson lets somebody in with a password that is shown once. A reload of
// the answer, or a double click, is told so.
func (a *Admin) addPerson(c *gin.Context) error {
	form, people, err := a.byForm(c)
	if err != nil {
		return err
	}
	password := auth.NewPassword()
	u, err := people.AddUser(c.Request.Context(), actorOf(c), form.Get("reason"), auth.NewUser{Email: form.Get("email"), Name: form.Get("name"),
		Role: auth.Role(form.Get("role")), Password: password})
	if err != nil {
		return a.refusePerson(c, form, err)
	}
	return a.peoplePage(c, http.StatusOK, templates.AdminPeopleView{NewName: u.Name, NewPassword: password})
}

// changePerson changes an account, and ends its sessions.
func (a *Admin) changePerson(c *gin.Context) error {
	form, people, err := a.byForm(c)
	if err != nil {
		return err
	}
	ctx, id, who, reason := c.Request.Context(), c.Param("id"), actorOf(c), form.Get("reason")
	v := templates.AdminPeopleView{}
	switch form.Get("do") {
	case "role":
		err = people.SetRole(ctx, who, reason, id, auth.Role(form.Get("role")))
	case "disable":
		err = people.Disable(ctx, who, reason, id)
	case "enable":
		err = people.Enable(ctx, who, reason, id)
	case "password":
		if id == who.ID {
			// It would end the very session in which the new password is shown.
			err = apperr.New(apperr.Invalid, "You choose your own password on the page of your account.")
			break
		}
		v.NewPassword = auth.NewPassword()
		if u, findErr := a.Access.User(ctx, id); findErr == nil {
			v.NewName = u.Name
		}
		err = people.SetPassword(ctx, who, reason, id, v.NewPassword, false)
	default:
		err = apperr.New(apperr.Invalid, "Choose what to change.")
	}
	if err != nil {
		return a.refusePerson(c, form, err)
	}
	if id == who.ID {
		return httpx.SeeOther(c, "/admin/people") // the session in hand has ended too, so this asks to sign in
	}
	if v.NewPassword != "" {
		return a.peoplePage(c, http.StatusOK, v)
	}
	return httpx.SeeOther(c, "/admin/people")
}

// refusePerson says why nothing was changed, with the form as it was typed.
func (a *Admin) refusePerson(c *gin.Context, form url.Values, err error) error {
	if errors.Is(err, auth.ErrNoUser) {
		return apperr.New(apperr.NotFound, "There is no such account.")
	}
	if again, ok := errors.AsType[*auth.RepeatedError](err); ok {
		return a.peoplePage(c, http.StatusOK, templates.AdminPeopleView{Notice: sentTwice(again)})
	}
	wrong, ok := errors.AsType[*apperr.Error](err)
	if !ok || (wrong.Kind != apperr.Invalid && wrong.Kind != apperr.Conflict) {
		return err
	}
	return a.peoplePage(c, statusFor(wrong), templates.AdminPeopleView{
		Typed:  templates.PersonForm{ID: c.Param("id"), Email: form.Get("email"), Name: form.Get("name"), Role: form.Get("role"), Reason: form.Get("reason")},
		Notice: templates.Notice{Kind: templates.NoticeDanger, Title: "Nothing was changed", Text: firstProblem(wrong)}})
}

// sentTwice answers a form that was sent before. A secret is kept nowhere, so it
// cannot be shown again.
func sentTwice(again *auth.RepeatedError) templates.Notice {
	n := templates.Notice{Kind: templates.NoticeInfo, Title: "This was done before", Text: "The same form was sent more than once. It was done one time."}
	switch again.Entry.Action {
	case "user.add", "user.password":
		n.Text += " The password was shown then. If nobody has read it, press “New password” beside the account."
	case "user.second_factor":
		n.Text += " The recovery codes were shown then. If nobody has read them, remove the app and set it up again."
	case "key.add":
		n.Text += " The secret was shown then. If nobody has read it, revoke the key " + again.Entry.SubjectID + " and make another."
	}
	return n
}

package admin

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

// publishForm is the action on a message: the same form twice publishes once.
func publishForm(e outbox.Entry, who auth.Actor) templates.AdminActionForm {
	f := templates.AdminActionForm{Name: string(actions.Publish), Label: "Publish again", URL: messageURL(e.ID) + "/actions/publish", ActionID: actions.NewID(),
		Does: "The relay takes the message once more, within a second. An operation that it led to is not done again: it answers from its stored result."}
	switch {
	case !who.Role.Covers(auth.Operator):
		f.Why = fmt.Sprintf("It takes the role operator, and yours is %s.", who.Role)
	case e.DispatchedAt == nil && e.NotBefore == nil:
		f.Why = "It is on its way already."
	}
	return f
}

func (a *Admin) publishPage(c *gin.Context) error {
	e, err := a.readMessage(c)
	if err != nil {
		return err
	}
	form := publishForm(e, actorOf(c))
	form.ActionID = keptID(c)
	return a.askPublish(c, http.StatusOK, e, form, "", nil)
}

// publishAPI is the same question for programs.
func (a *Admin) publishAPI(c *gin.Context) error {
	e, err := a.readMessage(c)
	if err != nil {
		return err
	}
	return writeJSON(c, append(actionJSON(publishForm(e, actorOf(c))), member{"message", e.ID}, member{"state", e.Status()}))
}

func (a *Admin) askPublish(c *gin.Context, status int, e outbox.Entry, form templates.AdminActionForm, reason string, problems []templates.FieldError) error {
	return httpx.Render(c, status, templates.AdminActionPage(templates.AdminActionView{AdminShell: a.shell(c), ListURL: "/admin/outbox", List: "Outbox",
		Operation: templates.OperationRow{Kind: "message", Subject: fmt.Sprint(e.ID), URL: messageURL(e.ID), State: e.Status()},
		Action:    form, Reason: reason, Errors: problems}))
}

// publishAgain publishes an outbox message once more.
func (a *Admin) publishAgain(c *gin.Context) error {
	sent, err := httpx.Form(c)
	if err != nil {
		return err
	}
	e, err := a.readMessage(c)
	if err != nil {
		return err
	}
	id, reason := sent.Get("action_id"), sent.Get("reason")
	res, err := a.Actions.PublishAgain(c.Request.Context(), e.ID, actions.Request{ID: id, Actor: actorOf(c), Reason: reason, RequestID: httpx.RequestID(c)})
	if wrong, ok := errors.AsType[*apperr.Error](err); ok && len(wrong.Fields) > 0 {
		again := publishForm(e, actorOf(c))
		again.ActionID, again.Why = id, "" // a mistake is mended on the same form
		return a.askPublish(c, http.StatusUnprocessableEntity, e, again, reason, []templates.FieldError{{Field: "reason", Message: firstProblem(wrong)}})
	}
	if err != nil {
		return err
	}
	return a.afterAction(c, res, id)
}

func messageURL(id int64) string { return fmt.Sprintf("/admin/outbox/%d", id) }

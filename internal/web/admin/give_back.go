package admin

import (
	"errors"
	"net/http"
	"net/url"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/actions"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

func giveBackURL(intent string) string {
	return "/admin/orphans/" + url.PathEscape(intent) + "/actions/" + string(actions.GiveBack)
}

// giveBackPage asks before money goes back that no order here asked for.
func (a *Admin) giveBackPage(c *gin.Context) error {
	return a.askGiveBack(c, http.StatusOK, keptID(c), "", "", nil)
}

// readGiveBack says how the money of an address stands, and what can be done with it.
func (a *Admin) readGiveBack(c *gin.Context) (form templates.AdminActionForm, state string, err error) {
	intent := c.Param("intent")
	one, err := a.Actions.GiveBackNow(c.Request.Context(), intent, actorOf(c))
	if state = "orphan"; one.Moves.Amount == 0 {
		state = "settled"
	}
	return templates.AdminActionForm{Name: string(one.Name), Label: one.Label, Does: one.WhatItWillDo, Why: one.WhyNot, URL: giveBackURL(intent),
		Moves: one.Moves, Final: one.Final, SecondPerson: one.SecondPerson}, state, err
}

// giveBackAPI is the same question for programs.
func (a *Admin) giveBackAPI(c *gin.Context) error {
	form, state, err := a.readGiveBack(c)
	if err != nil {
		return err
	}
	return writeJSON(c, append(actionJSON(form), member{"payment_intent", c.Param("intent")}, member{"state", state}))
}

// askGiveBack draws the form; refused is why it could not be done just now.
func (a *Admin) askGiveBack(c *gin.Context, status int, id, reason, refused string, problems []templates.FieldError) error {
	intent := c.Param("intent")
	form, state, err := a.readGiveBack(c)
	if err != nil {
		return err
	}
	if form.ActionID = id; refused != "" {
		form.Why = refused
	}
	return httpx.Render(c, status, templates.AdminActionPage(templates.AdminActionView{AdminShell: a.shell(c), ListURL: "/admin/payments", List: "Payments",
		Operation: templates.OperationRow{Kind: "payment", Subject: intent, URL: requestSearch(intent), State: state},
		Action:    form, Reason: reason, Errors: problems}))
}

// giveBack gives it back, once for each form.
func (a *Admin) giveBack(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	r := actions.Request{ID: form.Get("action_id"), Name: actions.GiveBack, Intent: c.Param("intent"), Actor: actorOf(c), Reason: form.Get("reason"),
		Sure: form.Get("sure") != "", RequestID: httpx.RequestID(c)}
	res, err := a.Actions.Perform(c.Request.Context(), r)
	wrong, ok := errors.AsType[*apperr.Error](err)
	switch {
	case ok && len(wrong.Fields) > 0:
		return a.askGiveBack(c, http.StatusUnprocessableEntity, r.ID, r.Reason, "", fieldErrors(wrong))
	case ok && wrong.Kind == apperr.Conflict:
		return a.askGiveBack(c, http.StatusConflict, r.ID, r.Reason, wrong.Message, nil)
	case err != nil:
		return err
	}
	return a.afterAction(c, res, r.ID)
}

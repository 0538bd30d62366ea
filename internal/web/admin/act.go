package admin

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/actions"
	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/web/httpx"
	"shop/templates"
)

// ActionForms are the actions on an operation as a page shows them: each with
// the address of its form and an id of its own, so that a double click is one
// action.
func (a *Admin) ActionForms(c *gin.Context, op operations.Operation) ([]templates.AdminActionForm, error) {
	all, err := a.Actions.Safe(c.Request.Context(), op, actorOf(c))
	if err != nil {
		return nil, err
	}
	forms := make([]templates.AdminActionForm, 0, len(all))
	for _, one := range all {
		forms = append(forms, actionForm(op, one))
	}
	return forms, nil
}

func actionForm(op operations.Operation, one actions.Action) templates.AdminActionForm {
	f := templates.AdminActionForm{Name: string(one.Name), Label: one.Label, Does: one.WhatItWillDo, Why: one.WhyNot, Moves: one.Moves,
		URL: "/admin/operations/" + string(op.Key) + "/actions/" + string(one.Name), ActionID: actions.NewID(),
		Final: one.Final, SecondPerson: one.SecondPerson, Alone: one.Alone}
	if one.TakesAmount {
		f.Amount = one.Moves.Decimal()
	}
	for _, o := range one.Outcomes {
		f.Outcomes = append(f.Outcomes, string(o))
	}
	return f
}

// readAction finds the operation and the action of an address. What the
// operation does not offer, or not any more, is an action that is not allowed.
func (a *Admin) readAction(c *gin.Context) (operations.Operation, actions.Action, error) {
	name := actions.Name(c.Param("action"))
	if !slices.Contains(actions.All, name) {
		return operations.Operation{}, actions.Action{}, apperr.New(apperr.NotFound, "There is no such action.")
	}
	ctx := c.Request.Context()
	op, err := a.Ops.Get(ctx, operations.Key(c.Param("key")))
	if errors.Is(err, operations.ErrNotFound) {
		return op, actions.Action{}, apperr.New(apperr.NotFound, "There is no operation with this key.")
	}
	if err != nil {
		return op, actions.Action{}, err
	}
	all, err := a.Actions.Safe(ctx, op, actorOf(c))
	if err != nil {
		return op, actions.Action{}, err
	}
	one, ok := actions.Find(all, name)
	if !ok {
		one = actions.Action{Name: name, Label: templates.Capital(templates.Words(string(name))), WhyNot: "The operation does not offer this, or not any more. Its page says how it stands."}
	}
	return op, one, nil
}

// actionPage asks before an action is done, with a form that is good for once. What
// nextOf has kept of an earlier one stands in it.
func (a *Admin) actionPage(c *gin.Context) error {
	op, one, err := a.readAction(c)
	if err != nil {
		return err
	}
	form := actionForm(op, one)
	form.Outcome = c.Query("outcome")
	form.ActionID = keptID(c)
	if one.TakesAmount {
		form.Amount = cmp.Or(c.Query("amount"), form.Amount)
	}
	return a.askAction(c, http.StatusOK, op, form, "", nil)
}

// keptID names an action, as the form did that nextOf has kept.
func keptID(c *gin.Context) string {
	if id := c.Query("action_id"); actions.CheckID(id) == nil {
		return id
	}
	return actions.NewID()
}

// actionAPI is the same question for programs.
func (a *Admin) actionAPI(c *gin.Context) error {
	op, one, err := a.readAction(c)
	if err != nil {
		return err
	}
	return writeJSON(c, append(actionJSON(actionForm(op, one)), member{"operation", op.Key}, member{"state", op.State}))
}

func (a *Admin) askAction(c *gin.Context, status int, op operations.Operation, form templates.AdminActionForm, reason string, problems []templates.FieldError) error {
	return httpx.Render(c, status, templates.AdminActionPage(templates.AdminActionView{AdminShell: a.shell(c), ListURL: "/admin/operations", List: "Operations", Operation: a.facts(op), Action: form,
		Reason: reason, Errors: problems}))
}

// act does an action once and shows what was written down about it. Whether the
// form was sent before is asked first, by Perform: what a first click has ended is
// not offered to the second.
func (a *Admin) act(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	op, one, err := a.readAction(c)
	if err != nil {
		return err
	}
	r := actions.Request{ID: form.Get("action_id"), Name: one.Name, Key: op.Key, Actor: actorOf(c), Reason: form.Get("reason"),
		Outcome: operations.Outcome(form.Get("outcome")), Sure: form.Get("sure") != "", RequestID: httpx.RequestID(c)}
	if one.Name == actions.GiveBack {
		r.Intent = op.SubjectID // what the event is about
	}
	again := actionForm(op, one)
	again.ActionID, again.Outcome = r.ID, form.Get("outcome") // a mistake is mended on the same form
	if one.TakesAmount {
		again.Amount = form.Get("amount")
		if r.Amount, err = readAmount(form.Get("amount"), one.Moves); err != nil {
			return a.askAction(c, http.StatusUnprocessableEntity, op, again, r.Reason, []templates.FieldError{{Field: "amount", Message: err.Error()}})
		}
	}
	res, err := a.Actions.Perform(c.Request.Context(), r)
	if wrong, ok := errors.AsType[*apperr.Error](err); ok && len(wrong.Fields) > 0 {
		return a.askAction(c, http.StatusUnprocessableEntity, op, again, r.Reason, fieldErrors(wrong))
	}
	if wrong, ok := errors.AsType[*apperr.Error](err); ok && wrong.Kind == apperr.Conflict {
		again.Why = wrong.Message
		return a.askAction(c, http.StatusConflict, op, again, r.Reason, nil)
	}
	if err != nil {
		return err
	}
	return a.afterAction(c, res, r.ID)
}

// fieldErrors are what is wrong with a form, each with its field.
func fieldErrors(wrong *apperr.Error) (problems []templates.FieldError) {
	for _, f := range wrong.Fields {
		problems = append(problems, templates.FieldError{Field: f.Name, Message: f.Problem})
	}
	return problems
}

// afterAction ends the form with a redirect, so that a reload shows and does not do.
func (a *Admin) afterAction(c *gin.Context, res actions.Result, id string) error {
	switch {
	case res.Waiting:
		return httpx.SeeOther(c, "/admin/requests/"+id)
	case res.Repeat:
		return httpx.SeeOther(c, fmt.Sprintf("/admin/audit/%d?done=before", res.Entry.ID))
	}
	return httpx.SeeOther(c, fmt.Sprintf("/admin/audit/%d?done=now", res.Entry.ID))
}

// noAmount is always refused.
const noAmount = -1

// readAmount reads an amount in whole units, such as those of most.
func readAmount(text string, most money.Money) (int64, error) {
	if most.Currency == "" {
		// Nothing can be moved, and the action says why. If that has changed when it is
		// looked at again, 0 would be all there is.
		return noAmount, nil
	}
	m, err := money.Parse(text, most.Currency)
	if err != nil {
		return 0, err
	}
	if m.Amount == 0 {
		return 0, fmt.Errorf("the amount is nothing; write it like %s", most.Decimal())
	}
	return m.Amount, nil
}

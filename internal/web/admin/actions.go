package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once"
	"once/oncehttp"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
)

// actionPage is the confirmation form for an action on an operation, a group of them, an order, an outbox message, a
// PaymentIntent or a settlement.
type actionPage struct {
	views.ActionView
	target      member // identifies the target in JSON
	storedState string // for JSON, if it can differ from the state that is shown
	perform     func(ctx context.Context, tx pgx.Tx) (actions.Result, error)
}

// actionRoutes registers an action's form, its JSON description and its submission.
func (a *Admin) actionRoutes(
	r gin.IRouter, k *httpx.Kit, path string,
	load func(*gin.Context) (actionPage, error), submit func(*gin.Context, actionPage) error,
) {
	with := func(handle func(*gin.Context, actionPage) error) httpx.Handler {
		return func(c *gin.Context) error {
			page, err := load(c)
			if err != nil {
				return err
			}
			return handle(c, page)
		}
	}
	r.GET(path, k.Page(with(func(c *gin.Context, page actionPage) error {
		token := pickFields(c.Request.URL.Query(), tokenField) // see resumeURL
		return a.renderAction(c, http.StatusOK, page.ActionView, token)
	})))
	r.GET("/api"+path, k.JSON(with(func(c *gin.Context, page actionPage) error {
		state := cmp.Or(page.storedState, page.Operation.State)
		return writeJSON(c, append(actionJSON(page.Action), page.target, member{"state", state}))
	})))
	r.POST(path, k.Page(with(submit)))
}

func (a *Admin) submitAction(c *gin.Context, page actionPage) error {
	result, submitErr := a.submit(c, func(ctx context.Context, tx pgx.Tx) (oncehttp.Response, error) {
		performed, err := page.perform(ctx, tx)
		if performed.AwaitingApproval {
			return redirectTo(approvalURL(formOf(c).Get(tokenField))), err
		}
		return redirectTo(auditURL(performed.AuditID) + doneNow), err
	})
	if submitErr == nil {
		return a.finishAction(c, result)
	}

	problem, err := asFormError(submitErr)
	if err != nil {
		return err
	}
	if e, ok := errors.AsType[*apperr.Error](submitErr); ok && len(e.Fields) > 0 {
		page.Errors = problem.forField(e.Fields[0].Name)
	} else {
		page.Action.Unavailable = problem.message
	}
	return a.renderAction(c, problem.status, page.ActionView, formOf(c))
}

// Query strings that select the notice on an action's audit entry.
const (
	doneNow    = "?done=now"
	doneBefore = "?done=before"
)

func (a *Admin) finishAction(c *gin.Context, result oncehttp.Result) error {
	if result.Replayed {
		return httpx.SeeOther(c, strings.Replace(result.Location, doneNow, doneBefore, 1))
	}
	a.Actions.WakeRelay()
	return httpx.SeeOther(c, result.Location)
}

// renderAction shows the form with the values of an earlier submission, if any.
func (a *Admin) renderAction(c *gin.Context, status int, v views.ActionView, earlier url.Values) error {
	v.Shell, v.Reason = a.shell(c), formOf(c).Get("reason")
	v.Action.ActionID, v.Action.Outcome = earlier.Get(tokenField), earlier.Get("outcome")
	v.Carrier, v.TrackingNumber = earlier.Get("carrier"), earlier.Get("tracking_number")
	v.Recipient, v.Result = formOf(c).Get("recipient"), formOf(c).Get("result")
	if v.Action.Tracking {
		v.Reason = cmp.Or(v.Reason, "Order fulfilled")
	}
	if actions.CheckID(v.Action.ActionID) != nil {
		v.Action.ActionID = actions.NewID()
	}
	v.Action.Version = cmp.Or(earlier.Get("version"), v.Action.Version) // correcting a field must not hide a change
	if earlier.Has("amount") {
		v.Action.Amount = earlier.Get("amount")
	}
	return httpx.Render(c, status, views.ActionPage(v))
}

func (a *Admin) loadOperationAction(c *gin.Context) (page actionPage, err error) {
	ctx, name := c.Request.Context(), actions.Name(c.Param("action"))
	op, err := a.Ops.Get(ctx, once.Key(c.Param("key")))
	if errors.Is(err, once.ErrNotFound) || !slices.Contains(actions.All, name) {
		err = apperr.New(apperr.NotFound, "Operation or action not found.")
	}
	if err != nil {
		return page, err
	}
	status, err := a.operationStatus(ctx, op)
	if err != nil {
		return page, err
	}
	if page.Order, err = a.orderFacts(ctx, op, name); err != nil {
		return page, err
	}
	action, err := a.Actions.Describe(ctx, op, name, actorOf(c))

	page.List, page.ListURL, page.target = "Operations", "/admin/operations", member{"operation", op.Key}
	page.Operation, page.Action = operationSummary(status), actionForm(operationURL(op.Key), action)
	page.storedState = string(op.State)
	page.perform = func(ctx context.Context, tx pgx.Tx) (actions.Result, error) {
		return a.performAction(ctx, tx, c, action, actions.Request{Key: op.Key, PaymentIntent: op.SubjectID})
	}
	return page, err
}

func (a *Admin) loadReturnAction(c *gin.Context) (page actionPage, err error) {
	intentID := c.Param("intent")
	action, err := a.Actions.DescribeReturn(c.Request.Context(), intentID, actorOf(c))
	state := "orphan"
	if action.Amount.Amount == 0 {
		state = "resolved"
	}

	page.List, page.ListURL, page.target = "Payments", "/admin/payments", member{"payment_intent", intentID}
	page.Operation = views.OperationRow{Kind: "payment", Subject: intentID, URL: searchURL(intentID), State: state}
	page.Action = actionForm("/admin/orphans/"+url.PathEscape(intentID), action)
	page.perform = func(ctx context.Context, tx pgx.Tx) (actions.Result, error) {
		return a.performAction(ctx, tx, c, action, actions.Request{PaymentIntent: intentID})
	}
	return page, err
}

func (a *Admin) loadRepublishAction(c *gin.Context) (page actionPage, err error) {
	m, err := a.readMessage(c)

	page.List, page.ListURL, page.target = "Outbox", "/admin/outbox", member{"message", m.ID}
	page.Operation = views.OperationRow{
		Kind: "message", Subject: fmt.Sprint(m.ID), URL: messageURL(m.ID), State: m.Status(),
	}
	page.Action = publishForm(m, actorOf(c))
	page.perform = func(ctx context.Context, tx pgx.Tx) (actions.Result, error) {
		return a.Actions.Republish(ctx, tx, m.ID, actorOf(c), formOf(c).Get("reason"))
	}
	return page, err
}

// performAction completes r, which names the target, from the submitted form.
func (a *Admin) performAction(
	ctx context.Context, tx pgx.Tx, c *gin.Context, action actions.Action, r actions.Request,
) (actions.Result, error) {
	// An unavailable action has no currency to parse the amount in. If it became available just before Perform,
	// the missing amount would mean the whole payment.
	if action.Unavailable != "" {
		return actions.Result{}, apperr.New(apperr.Conflict, "%s", action.Unavailable)
	}

	form := formOf(c)
	r.ID, r.Name, r.Actor, r.Reason = form.Get(tokenField), action.Name, actorOf(c), form.Get("reason")
	r.Outcome, r.Result, r.Confirmed = once.Outcome(form.Get("outcome")), form.Get("result"), form.Get("confirm") != ""
	r.Tracking.Carrier, r.Tracking.Number = form.Get("carrier"), form.Get("tracking_number")
	r.Recipient, r.Consent = strings.TrimSpace(form.Get("recipient")), form.Get("consent")
	r.Version = form.Get("version")
	if action.Partial {
		amount, err := parseAmount(form.Get("amount"), action.Amount.Currency)
		if err != nil {
			return actions.Result{}, err
		}
		if amount == 0 { // Perform would take it for the whole payment
			return actions.Result{}, apperr.InvalidField("amount", "Enter an amount greater than 0.")
		}
		r.Amount = amount
	}
	return a.Actions.Perform(ctx, tx, r)
}

// parseAmount returns a form's amount in minor units, or an Invalid error that states the format. The error's example
// is not taken from the payment, because an operator could read it as the amount that is due.
func parseAmount(text, currency string) (int64, error) {
	amount, err := money.Parse(text, currency)
	if err != nil {
		example := money.Money{Amount: 1230, Currency: currency}.Decimal()
		return 0, apperr.InvalidField("amount", "Enter the amount in the format %s, with no currency symbol.", example)
	}
	return amount.Amount, nil
}

// actionForms returns the actions to list on an operation's page.
func (a *Admin) actionForms(c *gin.Context, op once.Operation) (forms []views.ActionForm, err error) {
	list, err := a.Actions.List(c.Request.Context(), op, actorOf(c))
	for _, action := range list {
		forms = append(forms, actionForm(operationURL(op.Key), action))
	}
	return forms, err
}

func publishForm(m outbox.Entry, by auth.Actor) views.ActionForm {
	action := actions.Action{
		Name:        actions.Republish,
		Description: "Dispatches the message again. Finished operations return their stored result.",
	}
	if err := by.Require(auth.Operator); err != nil {
		action.Unavailable = err.Error()
	} else if m.Status() == outbox.StatusPending {
		action.Unavailable = "The message is already pending."
	}
	return actionForm(messageURL(m.ID), action)
}

func actionForm(targetURL string, action actions.Action) views.ActionForm {
	form := views.ActionForm{
		Name: string(action.Name), Label: action.Name.Label(), URL: targetURL + "/actions/" + string(action.Name),
		Description: action.Description, Warning: action.Warning, Unavailable: action.Unavailable,
		MaxAmount: action.Amount, Irreversible: action.Irreversible, Tracking: action.Name == actions.Ship,
		RequiresApproval: action.RequiresApproval, ApprovalThreshold: action.ApprovalThreshold,
		Recipient: action.Name == actions.ResendReceipt, Result: action.Name == actions.Resolve,
		Version: action.Version, Partial: action.Partial, BlockedByURL: operationURL(action.BlockedBy),
		Consent: action.Consent, NeedsConsent: action.NeedsConsent, ConsentStatement: actions.ConsentStatement,
	}
	// Marking an email as delivered cannot be undone either, but it only records what has already happened.
	form.Destructive = action.Irreversible && action.Name != actions.MarkDelivered
	if action.Suggested.Amount > 0 {
		form.Amount = action.Suggested.Decimal()
	}
	for _, outcome := range action.Outcomes {
		form.Outcomes = append(form.Outcomes, string(outcome))
	}
	return form
}

func returnURL(intentID string) string {
	return "/admin/orphans/" + url.PathEscape(intentID) + "/actions/" + string(actions.ReturnPayment)
}

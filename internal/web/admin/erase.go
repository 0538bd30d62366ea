package admin

import (
	"cmp"
	"context"
	"errors"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	views "shop/templates/admin"
)

// eraseForm names the customer by one of their orders, which keeps the email out of URLs and the stored submission.
func eraseForm(o orders.Order, by auth.Actor) views.ActionForm {
	action := actions.Action{
		Name: actions.EraseCustomer, Irreversible: true,
		Description: "Removes the customer's name, email and address from all of their orders.",
	}
	if err := by.Require(auth.Admin); err != nil {
		action.Unavailable = err.Error()
	} else if o.Erased() {
		action.Unavailable = "The customer has already been erased."
	}
	return actionForm(orderURL(o.ID), action)
}

func (a *Admin) loadEraseAction(c *gin.Context) (page actionPage, err error) {
	o, err := a.Orders.OrderByID(c.Request.Context(), numericParam(c, "number"))
	if err != nil {
		return page, err
	}

	page.List, page.ListURL, page.target = "Orders", "/admin/orders", member{"order", o.ID}
	page.Operation = views.OperationRow{
		Kind: "order", Subject: o.SubjectID(), URL: orderURL(o.ID), State: string(o.State),
	}
	page.perform = func(ctx context.Context, tx pgx.Tx) (actions.Result, error) {
		form := formOf(c)
		return a.Actions.RequestErasure(ctx, tx, o.ID, actions.Request{
			ID: form.Get(tokenField), Actor: actorOf(c), Reason: form.Get("reason"),
			Confirmed: form.Get("confirm") != "",
		})
	}
	if page.Action = eraseForm(o, actorOf(c)); page.Action.Unavailable != "" {
		return page, nil
	}

	action, err := a.describeErasure(c.Request.Context(), o)
	page.Action = actionForm(page.Operation.URL, action)
	page.RequiresReauth = userOf(c).HasPassword
	return page, err
}

func (a *Admin) describeErasure(ctx context.Context, o orders.Order) (action actions.Action, err error) {
	err = actions.ErrNoCustomer
	if !o.Erased() {
		action, err = actions.DescribeErasure(ctx, a.Pool, o.Email)
	}
	if errors.Is(err, actions.ErrNoCustomer) {
		action.Unavailable, err = err.Error(), nil
	}
	action.RequiresApproval = a.Actions.DualApprovalEnabled()
	return action, err
}

// submitErasure asks for the password even if the page found the action unavailable, because that may have changed.
func (a *Admin) submitErasure(c *gin.Context, page actionPage) error {
	if err := actorOf(c).Require(auth.Admin); err != nil {
		return err
	}
	return a.reauthenticated(c, "Erase the customer of", "order "+page.Operation.Subject,
		func() error { return a.submitAction(c, page) })
}

// erasureEffect tells an approver what approving r would do now.
func (a *Admin) erasureEffect(ctx context.Context, r actions.Approval) (string, error) {
	o, err := a.Orders.OrderByID(ctx, r.OrderID())
	if err != nil {
		return "", err
	}
	action, err := a.describeErasure(ctx, o)
	return cmp.Or(action.Unavailable, action.Description+" This cannot be undone. "+action.Warning), err
}

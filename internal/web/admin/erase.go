package admin

import (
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
	return actionForm("/admin/orders/"+o.SubjectID(), action)
}

func (a *Admin) loadEraseAction(c *gin.Context) (page actionPage, err error) {
	o, err := a.Orders.OrderByID(c.Request.Context(), numericParam(c, "number"))
	if err != nil {
		return page, err
	}

	page.List, page.ListURL, page.target = "Orders", "/admin/orders", member{"order", o.ID}
	page.Operation = views.OperationRow{
		Kind: "order", Subject: o.SubjectID(), URL: "/admin/orders/" + o.SubjectID(), State: string(o.State),
	}
	page.perform = func(ctx context.Context, tx pgx.Tx) (actions.Result, error) {
		if o.Erased() {
			return actions.Result{}, actions.ErrNoCustomer
		}
		form := formOf(c)
		return actions.Erase(ctx, tx, actions.Erasure{
			Email: o.Email, Actor: actorOf(c), Reason: form.Get("reason"), Confirmed: form.Get("confirm") != "",
		})
	}
	if page.Action = eraseForm(o, actorOf(c)); page.Action.Unavailable != "" {
		return page, nil
	}

	action, err := actions.DescribeErasure(c.Request.Context(), a.Pool, o.Email)
	if errors.Is(err, actions.ErrNoCustomer) { // a duplicate submission has just committed
		action.Unavailable, err = err.Error(), nil
	}
	page.Action = actionForm(page.Operation.URL, action)
	return page, err
}

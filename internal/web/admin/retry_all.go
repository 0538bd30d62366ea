package admin

import (
	"cmp"
	"context"
	"net/url"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
	views "shop/templates/admin"
)

// noReason stands for an empty reason in a group's URL.
const noReason = "none"

// groupState returns the state by which the operations list finds g.
func groupState(g actions.Group) string {
	if g.Stuck {
		return string(once.Stuck)
	}
	return stateNeedsAttention
}

func groupURL(g actions.Group) string {
	return "/admin/groups/" + url.PathEscape(g.Kind) + "/" + groupState(g) + "/" +
		url.PathEscape(cmp.Or(string(g.Reason), noReason))
}

func groupListURL(g actions.Group) string {
	return withQuery("/admin/operations",
		url.Values{"state": {groupState(g)}, "kind": {g.Kind}, "reason": {string(g.Reason)}, "sort": {"oldest"}})
}

func (a *Admin) loadRetryAllAction(c *gin.Context) (page actionPage, err error) {
	g := actions.Group{Kind: c.Param("kind"), Stuck: c.Param("state") == string(once.Stuck)}
	if reason := c.Param("reason"); reason != noReason {
		g.Reason = once.Reason(reason)
	}
	if c.Param("state") != groupState(g) {
		return page, apperr.New(apperr.NotFound, "Group of operations not found.")
	}
	now, err := postgres.Now(c.Request.Context(), a.Pool)
	if err != nil {
		return page, err
	}
	if asOf, err := time.Parse(time.RFC3339, formOf(c).Get("as_of")); err == nil {
		now = asOf // a form that is shown again describes the same operations
	}
	action, err := a.Actions.DescribeRetryAll(c.Request.Context(), g, now, actorOf(c))

	page.List, page.ListURL, page.target = "Overview", "/admin", member{"kind", g.Kind}
	page.Operation = views.OperationRow{Kind: g.Kind, Subject: "operations", URL: groupListURL(g), State: groupState(g)}
	if g.Reason != "" {
		page.Operation.Subject += " (" + reasonLabel(g.Kind, g.Reason) + ")"
	}
	page.Action = actionForm(groupURL(g), action)
	page.Action.AsOf = now.Format(time.RFC3339Nano)
	page.perform = func(ctx context.Context, tx pgx.Tx) (actions.Result, error) {
		asOf, err := time.Parse(time.RFC3339, formOf(c).Get("as_of"))
		if err != nil {
			return actions.Result{}, apperr.New(apperr.Malformed, "The form is incomplete. Reload the page.")
		}
		return a.Actions.RetryAll(ctx, tx, g, asOf, actorOf(c), formOf(c).Get("reason"))
	}
	return page, err
}

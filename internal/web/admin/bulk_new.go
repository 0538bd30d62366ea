package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once"
	"once/oncehttp"
	"shop/internal/backoffice/actions"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
	"shop/templates/ui"
)

const (
	maxSelected   = 100              // selected keys travel in the URL between pages, and proxies limit its length
	planTimeLimit = 10 * time.Second // per request; the bulk action's page offers to continue
)

var bulkChoices = []views.BulkChoice{
	bulkChoice(actions.Retry, "Runs each operation again with its own key. Finished ones replay their stored result."),
	bulkChoice(actions.CheckStatus, "Fetches each outcome from Stripe, and continues the operation if that is safe."),
	bulkChoice(actions.ReleaseLease, "Retries operations whose lease has expired."),
	bulkChoice(actions.Recheck, "Matches Stripe events to their payments again."),
	bulkChoice(actions.ResendReceipt, "Emails another copy of each receipt."),
}

func bulkChoice(name actions.Name, description string) views.BulkChoice {
	return views.BulkChoice{Name: string(name), Label: name.Label(), Description: description}
}

// newBulkPage is first opened with the query string of the operations list. Its pagination buttons then submit the
// whole form with GET, which preserves the selection without JavaScript.
func (a *Admin) newBulkPage(c *gin.Context) error {
	form := c.Request.URL.Query()
	if !form.Has("filter") {
		form = url.Values{"filter": {c.Request.URL.RawQuery}}
	}
	return a.renderNewBulk(c, form, formError{status: http.StatusOK})
}

func (a *Admin) createBulk(c *gin.Context) error {
	form := formOf(c)
	params, err := a.bulkSelection(c.Request.Context(), form)
	params.ID, params.Action, params.Actor = form.Get("bulk_id"), actions.Name(form.Get("action")), actorOf(c)
	if err == nil {
		_, err = a.submitWithKey(c, params.ID, func(ctx context.Context, tx pgx.Tx) (oncehttp.Response, error) {
			return redirectTo(bulkURL(params.ID)), a.Actions.CreateBulk(ctx, tx, params)
		})
	}
	if err == nil {
		return a.planBulk(c, params.ID)
	}

	problem, err := asFormError(err)
	if err != nil {
		return err
	}
	return a.renderNewBulk(c, form, problem)
}

func (a *Admin) planBulk(c *gin.Context, id string) error {
	if err := a.Actions.PlanBulk(c.Request.Context(), id, time.Now().Add(planTimeLimit)); err != nil {
		return err
	}
	return httpx.SeeOther(c, bulkURL(id))
}

// emailValue matches a query value with an email address, which erasure could not find in a bulk action without items.
var emailValue = regexp.MustCompile(`[^&=]*(@|%40)[^&]*`)

// bulkSelection returns parameters with Filter and Selection set.
func (a *Admin) bulkSelection(ctx context.Context, form url.Values) (p actions.BulkParams, err error) {
	if form.Get("scope") == "selected" {
		p.Selection, p.Filter = "Selected individually.", selectedFilter(form)
		if n := len(p.Filter.Keys); n == 0 || n > maxSelected {
			err = apperr.New(apperr.Invalid, "%s", selectionLimitText(n))
		}
		return p, err
	}

	p.Selection = "All operations except handled Stripe events."
	if filter := form.Get("filter"); filter != "" {
		filter = emailValue.ReplaceAllString(filter, "[email]")
		p.Selection = "Operations matching " + strings.ReplaceAll(filter, "&", ", ") + "."
	}
	p.Filter, err = a.parseBulkFilter(ctx, form.Get("filter"), "")
	return p, err
}

func selectedFilter(form url.Values) opstore.Filter {
	keys := []once.Key{} // a nil slice would match everything
	for _, key := range form["key"] {
		keys = append(keys, once.Key(key))
	}
	return opstore.Filter{Keys: keys}
}

func selectionLimitText(selected int) string {
	return fmt.Sprintf("%d operations are selected. Select 1 to %d, or use a filter.", selected, maxSelected)
}

// parseBulkFilter parses a query string of the operations list. It rejects anything it does not understand,
// because ignoring a condition would widen the action.
func (a *Admin) parseBulkFilter(ctx context.Context, rawQuery, after string) (opstore.Filter, error) {
	values, err := url.ParseQuery(rawQuery)
	decoded, _ := url.QueryUnescape(rawQuery)
	if err != nil || !utf8.ValidString(decoded) || strings.ContainsRune(decoded, 0) {
		return opstore.Filter{}, apperr.New(apperr.Malformed, "The filter is invalid. Start again from the list.")
	}

	values.Set("after", after)
	q := newQuery(values, pageSize)
	if values.Has("limit") {
		q.reject("limit", "A bulk action cannot have a limit. Narrow the filter instead.")
	}
	filter, fields, err := a.operationFilter(ctx, q)
	if err != nil {
		return filter, err
	}
	return filter, q.validate(fields)
}

func (a *Admin) renderNewBulk(c *gin.Context, form url.Values, problem formError) error {
	ctx, rawQuery := c.Request.Context(), form.Get("filter")
	filter, err := a.parseBulkFilter(ctx, rawQuery, form.Get("after"))
	if err != nil {
		return err
	}
	total, exact, err := opstore.NewQueries(a.Pool).Count(ctx, filter)
	if err != nil {
		return err
	}
	page, next, err := a.listOperations(ctx, filter, pageSize)
	if err != nil {
		return err
	}
	selected, err := opstore.NewQueries(a.Pool).List(ctx, selectedFilter(form))
	if err != nil {
		return err
	}

	v := views.BulkNewView{
		Shell: a.shell(c), BulkID: actions.NewBulkID(), Filter: rawQuery, ListURL: "/admin/operations?" + rawQuery,
		Total: formatCount(total, exact, "operation", "operations"), Notice: problem.notice(),
		Actions: bulkChoices, Action: cmp.Or(form.Get("action"), bulkChoices[0].Name),
		After: form.Get("after"), Next: next, Selected: form["key"], MaxSelected: maxSelected,
	}
	if len(selected) > maxSelected {
		v.Notice = ui.Notice{Kind: ui.NoticeWarn, Text: selectionLimitText(len(selected))}
	}
	for _, op := range page {
		v.Rows = append(v.Rows, operationSummary(op))
	}
	for _, op := range selected {
		if !slices.ContainsFunc(page, func(shown once.Operation) bool { return shown.Key == op.Key }) {
			v.Elsewhere = append(v.Elsewhere, operationSummary(op))
		}
	}
	return httpx.Render(c, problem.status, views.BulkNewPage(v))
}

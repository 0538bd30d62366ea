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
	"time"
	"unicode/utf8"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/actions"
	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

// bulkChoices are the actions that can be done to many, in words.
var bulkChoices = []templates.BulkChoice{
	{Name: "replay", Label: "Replay", Does: "Delivers each again under its own key. What is done answers from its stored result."},
	{Name: "look_up", Label: "Look up at the provider", Does: "Asks the provider what became of each; what has not happened goes on under its own key."},
	{Name: "release", Label: "Release leases", Does: "Takes the lease from holders that let it pass."},
	{Name: "recheck", Label: "Check events again", Does: "Looks once more for the payments that events are about."},
	{Name: "resend_receipt", Label: "Send receipts again", Does: "Sends each letter once more."},
}

// mostTicked is how many operations can be chosen by hand. They stand in the
// address of the next page, 70 bytes each, and proxies take some thousand bytes.
const mostTicked = 100

// matching reads the filter of a list from its address, whole or not at all, and
// where in the list to begin.
func (a *Admin) matching(ctx context.Context, filter, after string) (f operations.Filter, err error) {
	values, err := url.ParseQuery(filter)
	if decoded, bad := url.QueryUnescape(filter); err != nil || bad != nil || !utf8.ValidString(decoded) || strings.ContainsRune(decoded, 0) {
		return f, apperr.New(apperr.Malformed, "The filter cannot be read. Go back to the list and begin again.")
	}
	values.Set("after", after)
	q := query{Values: values, wrong: new([]apperr.Field)}
	if values.Has("limit") {
		q.refuse("limit", "What is acted upon has no limit; narrow the filter.")
	}
	f, fields, err := a.operationFilter(ctx, q)
	if err == nil {
		err = q.refusal(fields) // never everything in its place
	}
	return f, err
}

// ticked reads the operations that a form names by hand, each once. What is not
// there any more is left out.
func (a *Admin) ticked(ctx context.Context, form url.Values) ([]operations.Operation, error) {
	keys := make([]operations.Key, len(form["key"]))
	for i, key := range form["key"] {
		keys[i] = operations.Key(key)
	}
	return a.Ops.List(ctx, operations.Filter{Keys: keys, Limit: len(keys)})
}

// bulkNew chooses what a bulk is about. It is opened with the address of a list.
// From then on its pages are turned by buttons that bring the whole form along, as
// an address: what is ticked stays so, also on the way back and without scripts.
func (a *Admin) bulkNew(c *gin.Context) error {
	form := c.Request.URL.Query()
	if !form.Has("filter") {
		form = url.Values{"filter": {c.Request.URL.RawQuery}}
	}
	return a.bulkNewPage(c, http.StatusOK, form, templates.Notice{})
}

func (a *Admin) bulkNewPage(c *gin.Context, status int, form url.Values, notice templates.Notice) error {
	ctx, filter := c.Request.Context(), form.Get("filter")
	f, err := a.matching(ctx, filter, form.Get("after"))
	if err != nil {
		return err
	}
	total, exact, err := a.Ops.Count(ctx, f)
	if err != nil {
		return err
	}
	ops, next, err := a.operationsPart(ctx, f, pageSize)
	if err != nil {
		return err
	}
	ticked, err := a.ticked(ctx, form)
	if err != nil {
		return err
	}
	if len(ticked) > mostTicked {
		notice = templates.Notice{Kind: templates.NoticeWarn, Title: "Too many are ticked",
			Text: fmt.Sprintf("%d are ticked, and %d can be chosen by hand. Untick some, or narrow the filter and take all that match.", len(ticked), mostTicked)}
	}
	v := templates.AdminBulkNewView{AdminShell: a.shell(c), BulkID: actions.NewBulkID(), Filter: filter, ListURL: "/admin/operations?" + filter,
		Total: counted(total, exact, "operation", "operations"), Actions: bulkChoices, Action: cmp.Or(form.Get("action"), bulkChoices[0].Name),
		Notice: notice, After: form.Get("after"), Next: next, Most: mostTicked}
	for _, op := range ops {
		v.Rows = append(v.Rows, a.facts(op))
	}
	for _, op := range ticked {
		v.Ticked = append(v.Ticked, string(op.Key))
		if !slices.ContainsFunc(ops, func(shown operations.Operation) bool { return shown.Key == op.Key }) {
			v.Elsewhere = append(v.Elsewhere, a.facts(op))
		}
	}
	return httpx.Render(c, status, templates.AdminBulkNewPage(v))
}

// planTime is how long one request makes a plan; the rest is gone on with from
// the page of the bulk.
const planTime = 10 * time.Second

// bulkPlan makes the plan of a bulk, and shows it.
func (a *Admin) bulkPlan(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	ctx, id, name := c.Request.Context(), form.Get("bulk_id"), actions.Name(form.Get("action"))
	if form.Get("which") == "ticked" {
		ops, wrong := a.ticked(ctx, form)
		if wrong != nil {
			return wrong
		}
		if len(ops) > mostTicked {
			return a.bulkNewPage(c, http.StatusUnprocessableEntity, form, templates.Notice{}) // which says so
		}
		err = a.Actions.PlanBulk(ctx, id, name, "Chosen by hand.", ops, actorOf(c))
	} else {
		f, wrong := a.matching(ctx, form.Get("filter"), "")
		if wrong != nil {
			return wrong
		}
		selection := "All operations."
		if form.Get("filter") != "" {
			selection = "All that matched " + strings.ReplaceAll(form.Get("filter"), "&", ", ") + "."
		}
		if err = a.Actions.PlanMatching(ctx, id, name, selection, f, actorOf(c)); err == nil {
			_, err = a.Actions.GoOnPlanning(ctx, id, time.Now().Add(planTime))
		}
	}
	if wrong, ok := errors.AsType[*apperr.Error](err); ok && wrong.Kind == apperr.Invalid {
		return a.bulkNewPage(c, http.StatusUnprocessableEntity, form, templates.Notice{Kind: templates.NoticeDanger, Text: firstProblem(wrong)})
	}
	if err != nil {
		return err
	}
	return httpx.SeeOther(c, "/admin/bulk/"+id)
}

package admin

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"once/oncehttp"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
)

const bulkPageSize = 200

// bulkPlans lists the plans in display order.
var bulkPlans = []string{
	actions.PlanStored, actions.PlanCheck, actions.PlanSend, actions.PlanResend, actions.PlanRejected,
}

var planLabels = map[string]string{
	actions.PlanStored:   "Return the stored result",
	actions.PlanCheck:    "Check the status first",
	actions.PlanSend:     "Send now",
	actions.PlanResend:   "Resend (possible duplicate)",
	actions.PlanRejected: "Skip",
}

func bulkURL(id string) string { return "/admin/bulk/" + id }

func (a *Admin) readBulkActions(ctx context.Context, q query) (result listResult, err error) {
	if q.after() != "" && !strings.HasPrefix(q.after(), "blk_") {
		q.reject("after", invalidCursor)
	}
	list, err := a.Actions.ListBulk(ctx, q.after(), q.limit+1)
	list, result.next = paginate(list, q.limit, func(b actions.Bulk) string { return b.ID })
	result.sections = oneSection("bulk_actions", tableOf(list, bulkFields), "No bulk actions yet.")
	return result, err
}

func bulkFields(b actions.Bulk) []field {
	return []field{
		col("id", "ID", idCell(b.ID, bulkURL(b.ID))),
		col("action", "Action", cell{Value: b.Action, Text: b.Action.Label()}),
		col("state", "State", badgeCell(b.State)),
		col("selection", "Selection", textCell(b.Selection)),
		col("created_by", "Created by", textCell(b.CreatedName)),
		col("reason", "Reason", textCell(b.Reason)),
		num("created_at", "Age", ageCell(b.CreatedAt)),
		data("started_by", b.StartedName), data("started_at", b.StartedAt),
		data("approved_by", b.ApprovedName), data("finished_at", b.FinishedAt),
	}
}

// updateBulk continues planning a bulk action, or starts, approves, rejects or stops it.
func (a *Admin) updateBulk(c *gin.Context) error {
	id, step := c.Param("id"), formOf(c).Get("command")
	if step == "plan" {
		return a.planBulk(c, id)
	}
	apply, ok := map[string]func(context.Context, pgx.Tx, string, auth.Actor, string) error{
		"start": a.Actions.StartBulk, "stop": a.Actions.StopBulk,
		"approve": a.Actions.ApproveBulk, "reject": a.Actions.RejectBulk,
	}[step]
	if !ok {
		return apperr.New(apperr.Invalid, "Select what to do with the bulk action.")
	}

	_, err := a.submitWithKey(c, step, func(ctx context.Context, tx pgx.Tx) (oncehttp.Response, error) {
		return redirectTo(bulkURL(id)), apply(ctx, tx, id, actorOf(c), formOf(c).Get("reason"))
	})
	if err != nil {
		return a.renderBulk(c, err)
	}
	return httpx.SeeOther(c, bulkURL(id))
}

// bulkDetail is a bulk action with one page of its items.
type bulkDetail struct {
	actions.Bulk
	summary   actions.Summary
	items     []actions.BulkItem
	next      string         // cursor of the next page
	operation once.Operation // zero until the bulk action runs
	blocker   string         // see approvalBlocker
}

func (a *Admin) loadBulk(c *gin.Context, limit int) (b bulkDetail, err error) {
	ctx := c.Request.Context()
	after, err := strconv.ParseUint(cmp.Or(c.Query("after"), "0"), 10, 31)
	if err != nil {
		return b, apperr.InvalidField("after", invalidCursor)
	}
	if b.Bulk, err = a.Actions.Bulk(ctx, c.Param("id")); err != nil {
		return b, err
	}
	if b.summary, err = a.Actions.BulkSummary(ctx, b.ID); err != nil {
		return b, err
	}
	if b.items, err = a.Actions.BulkItems(ctx, b.ID, int(after), limit+1); err != nil {
		return b, err
	}
	b.items, b.next = paginateByID(b.items, limit, func(item actions.BulkItem) int64 { return int64(item.Position) })

	if b.State == actions.BulkAwaitingApproval {
		b.blocker = approvalBlocker(c, b.Approval())
		return b, nil
	}
	ops, err := onceadmin.NewQueries(a.Pool).BySubject(ctx, actions.BulkSubjectType, b.ID)
	if len(ops) > 0 {
		b.operation = ops[0]
	}
	return b, err
}

func (a *Admin) renderBulk(c *gin.Context, submitErr error) error {
	problem, err := asFormError(submitErr)
	if err != nil {
		return err
	}
	b, err := a.loadBulk(c, bulkPageSize)
	if err != nil {
		return err
	}

	counts := b.summary.ByState
	v := views.BulkView{
		Shell: a.shell(c), ID: b.ID, Action: b.Action.Label(), State: b.State, Selection: b.Selection,
		Reason: b.Reason, By: b.CreatedName, Approver: b.ApprovedName, OperationURL: operationURL(b.operation.Key),
		Items: b.summary.Items, Pending: counts[actions.ItemPending], Done: counts[actions.ItemDone],
		Rejected: counts[actions.ItemRejected], Failed: counts[actions.ItemFailed],
		Skipped: counts[actions.ItemSkipped], Plan: describePlan(b.summary),
		MaxAmount: joinAmounts(b.summary.Amounts), RequiresApproval: b.summary.RequiresApproval,
		CanAct: userOf(c).Role.Covers(auth.Operator), CannotApprove: b.blocker,
		ReasonInput: formOf(c).Get("reason"), Errors: problem.forField("reason"),
	}
	if b.operation.State == once.Stuck && b.State == actions.BulkRunning {
		v.Stuck = b.operation.Error
	}
	if b.next != "" {
		v.NextURL = bulkURL(b.ID) + "?after=" + b.next
	}
	if c.Query("after") != "" {
		v.FirstURL = bulkURL(b.ID)
	}
	for _, item := range b.items {
		v.Rows = append(v.Rows, bulkRow(item))
	}
	return httpx.Render(c, problem.status, views.BulkPage(v))
}

func (a *Admin) bulkJSON(c *gin.Context) error {
	b, err := a.loadBulk(c, maxPageSize)
	if err != nil {
		return err
	}
	var plan object
	for _, name := range bulkPlans {
		total := b.summary.ByPlan[name]
		plan = append(plan, member{name, object{{"items", total.Items}, {"amounts", amountsJSON(total.Amounts)}}})
	}
	return writeJSON(c, fieldsObject(append(bulkFields(b.Bulk),
		data("operation", b.operation.Key), data("plan", plan), data("amounts", amountsJSON(b.summary.Amounts)),
		data("requires_approval", b.summary.RequiresApproval), data("approval_blocker", b.blocker),
		data("size", b.summary.Items), data("states", b.summary.ByState), data("items", b.items), data("next", b.next),
	)))
}

// describePlan returns lines such as "Send now: 2, moving up to $72.00".
func describePlan(summary actions.Summary) (lines []string) {
	for _, name := range bulkPlans {
		total, ok := summary.ByPlan[name]
		if !ok {
			continue
		}
		line := fmt.Sprintf("%s: %d", planLabels[name], total.Items)
		if len(total.Amounts) > 0 {
			line += ", moving up to " + joinAmounts(total.Amounts)
		}
		lines = append(lines, line)
	}
	return lines
}

func bulkRow(item actions.BulkItem) views.BulkRow {
	row := views.BulkRow{
		Key: string(item.OpKey), Subject: item.Subject,
		Plan: planLabels[item.Plan], State: item.State, Note: item.Note,
	}
	if item.Amount > 0 {
		row.Amount = money.Money{Amount: item.Amount, Currency: item.Currency}.String()
	}
	if item.AuditEntry != nil {
		row.EntryURL = auditURL(*item.AuditEntry)
	}
	return row
}

func joinAmounts(amounts []money.Money) string {
	texts := make([]string, len(amounts))
	for i, m := range amounts {
		texts[i] = m.String()
	}
	return strings.Join(texts, " and ")
}

package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

// wholeBulk is a bulk as its page and its JSON show it.
type wholeBulk struct {
	actions.Bulk
	tally     actions.Tally
	items     []actions.BulkItem // a part of them
	next      int                // the position after which the next part begins; 0 on the last
	operation operations.Key     // that it is since it has begun; empty before
	stuck     string             // why that operation cannot go on; empty when it can
	whyNot    string             // why the one who looks may not approve it; empty when they may, or nobody is asked to
}

func (a *Admin) readBulk(c *gin.Context, after, limit int) (b wholeBulk, err error) {
	ctx := c.Request.Context()
	if b.Bulk, err = a.Actions.Bulk(ctx, c.Param("id")); err != nil {
		return b, err
	}
	if b.tally, err = a.Actions.Tally(ctx, b.ID); err != nil {
		return b, err
	}
	if b.items, err = a.Actions.BulkItems(ctx, b.ID, after, limit+1); err != nil {
		return b, err
	}
	if len(b.items) > limit {
		b.items = b.items[:limit]
		b.next = b.items[limit-1].Position
	}
	if b.State == "asked" {
		if b.whyNot, err = a.whyNotApprove(ctx, actorOf(c), b.Action, text(b.StartedBy), *b.StartedAt); err != nil {
			return b, err
		}
	}
	key, err := b.Key()
	if err != nil {
		return b, err
	}
	op, err := a.Ops.Get(ctx, key)
	if errors.Is(err, operations.ErrNotFound) {
		return b, nil // not begun, or rejected before it could
	}
	b.operation = op.Key
	if op.State == operations.Stuck {
		b.stuck = text(op.Error)
	}
	return b, err
}

func (a *Admin) bulk(c *gin.Context) error { return a.bulkPage(c, http.StatusOK, "", nil) }

const bulkPageSize = 200

func (a *Admin) bulkPage(c *gin.Context, status int, why string, problems []templates.FieldError) error {
	after, _ := strconv.ParseInt(c.Query("after"), 10, 32) // what is no place starts at the first
	b, err := a.readBulk(c, int(max(after, 0)), bulkPageSize)
	if err != nil {
		return err
	}
	t := b.tally
	v := templates.AdminBulkView{AdminShell: a.shell(c), ID: b.ID, Action: bulkLabel(b.Action), State: b.State, Selection: b.Selection, Reason: text(b.Reason),
		By: b.CreatedName, Approver: text(b.ApprovedName), Plan: planWords(t), Items: t.Items, Open: t.Open, Done: t.Done, Refused: t.Refused, Failed: t.Failed, Skipped: t.Not,
		Moves: movesWords(t.Moves), Second: a.Actions.NeedsSecond(t), MayAct: actorOf(c).Role.Covers(auth.Operator), WhyNot: b.whyNot, Stuck: b.stuck, Errors: problems, Why: why}
	if b.operation != "" {
		v.Operation = operationURL(b.operation)
	}
	if b.next > 0 {
		v.NextURL = fmt.Sprintf("/admin/bulk/%s?after=%d", b.ID, b.next)
	}
	if after > 0 {
		v.FirstURL = "/admin/bulk/" + b.ID
	}
	for _, item := range b.items {
		v.Rows = append(v.Rows, bulkRow(item))
	}
	return httpx.Render(c, status, templates.AdminBulkPage(v))
}

// bulkAPI is one bulk as JSON. Its items go on with after, as lists do.
func (a *Admin) bulkAPI(c *gin.Context) error {
	after, err := strconv.ParseInt(cmp.Or(c.Query("after"), "0"), 10, 32)
	if err != nil || after < 0 {
		return apperr.InvalidFields(apperr.Field{Name: "after", Problem: notACursor})
	}
	b, err := a.readBulk(c, int(after), chunkSize)
	if err != nil {
		return err
	}
	t := b.tally
	rows := make([]object, len(b.items))
	for n, i := range b.items {
		rows[n] = object{{"key", i.OpKey}, {"subject", i.Subject}, {"plan", i.Plan}, {"amount", i.Amount}, {"currency", orNil(i.Currency)},
			{"state", i.State}, {"note", orNil(i.Note)}, {"audit_entry", i.AuditEntry}, {"at", i.At}}
	}
	body := object{{"id", b.ID}, {"action", b.Action}, {"state", b.State}, {"selection", b.Selection}, {"reason", b.Reason}, {"operation", orNil(string(b.operation))},
		{"created_by", b.CreatedName}, {"created_at", b.CreatedAt}, {"started_by", b.StartedName}, {"started_at", b.StartedAt}, {"finished_at", b.FinishedAt},
		{"approved_by", b.ApprovedName}, {"second_person", b.State == "asked" || a.Actions.NeedsSecond(t)}, {"why_not_approve", orNil(b.whyNot)}, {"plan", planJSON(t)}, {"moves", sumsJSON(t.Moves)},
		{"size", t.Items}, {"open", t.Open}, {"done", t.Done}, {"refused", t.Refused}, {"failed", t.Failed}, {"skipped", t.Not}, {"items", rows}}
	if b.next > 0 {
		body = append(body, member{"next", strconv.Itoa(b.next)})
	}
	return writeJSON(c, body)
}

// bulkDo goes on with the plan of a bulk, or starts, approves, rejects or stops it.
func (a *Admin) bulkDo(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	if form.Get("do") == "plan" {
		if _, err := a.Actions.GoOnPlanning(c.Request.Context(), c.Param("id"), time.Now().Add(planTime)); err != nil {
			return err
		}
		return httpx.SeeOther(c, "/admin/bulk/"+c.Param("id"))
	}
	do := map[string]func(context.Context, string, auth.Actor, string, string) error{
		"start": a.Actions.StartBulk, "approve": a.Actions.ApproveBulk, "reject": a.Actions.RejectBulk, "stop": a.Actions.StopBulk}[form.Get("do")]
	if do == nil {
		return apperr.New(apperr.Invalid, "Choose what to do.")
	}
	err = do(c.Request.Context(), c.Param("id"), actorOf(c), form.Get("why"), httpx.RequestID(c))
	if wrong, ok := errors.AsType[*apperr.Error](err); ok && (wrong.Kind == apperr.Invalid || wrong.Kind == apperr.Conflict) {
		return a.bulkPage(c, statusFor(wrong), form.Get("why"), []templates.FieldError{{Field: "why", Message: firstProblem(wrong)}})
	}
	if err != nil {
		return err
	}
	return httpx.SeeOther(c, "/admin/bulk/"+c.Param("id"))
}

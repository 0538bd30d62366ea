package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
)

// JobsUI is River's web UI.
type JobsUI interface {
	http.Handler
	// Change serves a request that modifies jobs or queues, and calls audit in the same transaction.
	Change(pool *pgxpool.Pool, w http.ResponseWriter, r *http.Request,
		audit func(ctx context.Context, tx pgx.Tx, before, after json.RawMessage) error) error
}

// jobsUnlockTTL is how long River's UI allows changes after the operator enters an audit reason.
const jobsUnlockTTL = 15 * time.Minute

func (a *Admin) jobRoutes(r gin.IRouter, k *httpx.Kit) {
	if a.JobsUI == nil {
		return
	}
	r.GET("/jobs", k.Page(func(c *gin.Context) error { return a.renderUnlockJobs(c, nil) }))
	r.POST("/jobs", k.Page(a.unlockJobs))
	r.GET("/jobs/*path", allowInlineStyles, gin.WrapH(a.JobsUI))
	r.Match([]string{http.MethodPost, http.MethodPut, http.MethodPatch}, "/jobs/*path", k.Text(a.changeJobs))
}

// allowInlineStyles relaxes the content security policy for River's UI. Scripts stay restricted.
func allowInlineStyles(c *gin.Context) {
	const header, directive = "Content-Security-Policy", "style-src 'self'"
	c.Header(header, strings.Replace(c.Writer.Header().Get(header), directive, directive+" 'unsafe-inline'", 1))
}

func (a *Admin) renderUnlockJobs(c *gin.Context, submitErr error) error {
	if !userOf(c).Role.Covers(auth.Operator) {
		return httpx.SeeOther(c, jobsPath+"/")
	}
	problem, err := asFormError(submitErr)
	if err != nil {
		return err
	}
	v := views.JobsView{
		Shell: a.shell(c), Minutes: int(jobsUnlockTTL.Minutes()),
		ReasonInput: formOf(c).Get("reason"), Errors: problem.forField("reason"),
	}
	v.Reason, v.Until = a.jobsReason(c.Request.Context())
	return httpx.Render(c, problem.status, views.JobsPage(v))
}

func (a *Admin) unlockJobs(c *gin.Context) error {
	reason, err := audit.ParseReason(formOf(c).Get("reason"))
	if err != nil {
		return a.renderUnlockJobs(c, err)
	}
	ctx := c.Request.Context()
	a.sessions.Put(ctx, sessionJobsReason, reason)
	a.sessions.Put(ctx, sessionJobsUntil, time.Now().Add(jobsUnlockTTL).Unix())
	if err := a.saveSession(ctx, c.Writer); err != nil {
		return err
	}
	return httpx.SeeOther(c, jobsPath+"/")
}

// jobsReason returns the session's reason for changing jobs, or "" if changes are locked.
func (a *Admin) jobsReason(ctx context.Context) (reason string, until time.Time) {
	if until = time.Unix(a.sessions.GetInt64(ctx, sessionJobsUntil), 0); time.Now().Before(until) {
		reason = a.sessions.GetString(ctx, sessionJobsReason)
	}
	return reason, until
}

func (a *Admin) changeJobs(c *gin.Context) error {
	reason, _ := a.jobsReason(c.Request.Context())
	if reason == "" {
		return apperr.New(apperr.Conflict, "Nothing was changed. Enter a reason at %s first.", jobsPath)
	}
	entry := audit.Entry{Action: "job." + path.Base(c.Param("path")), SubjectType: "job", Reason: reason}
	if rest, ok := strings.CutPrefix(c.Param("path"), "/api/queues/"); ok {
		queue, verb, _ := strings.Cut(rest, "/")
		entry.Action, entry.SubjectType, entry.SubjectID = "queue."+cmp.Or(verb, "update"), "queue", queue
	}

	record := func(ctx context.Context, tx pgx.Tx, before, after json.RawMessage) error {
		entry.Before, entry.After = decodeOrZero[audit.Fields](before), decodeOrZero[audit.Fields](after)
		_, err := actorOf(c).Audit(ctx, tx, entry)
		return err
	}
	return a.JobsUI.Change(a.Pool, c.Writer, c.Request, record)
}

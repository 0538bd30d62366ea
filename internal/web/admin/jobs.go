package admin

import (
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
	"shop/templates"
)

// JobBoard is River's own page of jobs. Change answers a request that changes
// something, together with a note in the same transaction.
type JobBoard interface {
	http.Handler
	Change(pool *pgxpool.Pool, w http.ResponseWriter, r *http.Request, note func(ctx context.Context, tx pgx.Tx, before, after json.RawMessage) error) error
}

// jobsPath is where River's own page of jobs is mounted.
const jobsPath = "/admin/jobs"

// jobsTime is for how long one reason opens the half of River's page that changes
// something. It has no field for a reason, so the reason comes first.
const jobsTime = 15 * time.Minute

// What a session keeps of that.
const (
	jobsWhyKey   = "jobs_why"
	jobsUntilKey = "jobs_until" // Unix seconds
)

// jobRoutes mounts River's page behind the same sign-in. Viewers read it.
func (a *Admin) jobRoutes(in gin.IRouter, k *httpx.Kit) {
	if a.JobBoard == nil {
		return
	}
	in.GET("/jobs", k.Page(a.jobsDoor))
	in.POST("/jobs", k.Page(a.openJobs))
	in.GET("/jobs/*path", ownStyles, gin.WrapH(a.JobBoard))
	for _, method := range []string{http.MethodPost, http.MethodPut, http.MethodPatch} {
		in.Handle(method, "/jobs/*path", k.Text(a.changeJobs))
	}
}

// ownStyles lets this page alone write styles into itself, as it does all over;
// scripts still come from here only.
func ownStyles(c *gin.Context) {
	policy := c.Writer.Header().Get("Content-Security-Policy")
	c.Header("Content-Security-Policy", strings.Replace(policy, "style-src 'self'", "style-src 'self' 'unsafe-inline'", 1))
}

// jobsReason is why the one who is signed in changes jobs at present, and until
// when that holds; an empty reason when they have not said.
func (a *Admin) jobsReason(c *gin.Context) (why string, until time.Time) {
	ctx := c.Request.Context()
	if until = time.Unix(a.sessions.GetInt64(ctx, jobsUntilKey), 0); time.Now().Before(until) {
		why = a.sessions.GetString(ctx, jobsWhyKey)
	}
	return why, until
}

// jobsDoor leads viewers to the jobs, and asks others whether they come to read or
// to change.
func (a *Admin) jobsDoor(c *gin.Context) error {
	if !actorOf(c).Role.Covers(auth.Operator) {
		return httpx.SeeOther(c, jobsPath+"/")
	}
	return a.jobsDoorPage(c, http.StatusOK, "", nil)
}

func (a *Admin) jobsDoorPage(c *gin.Context, status int, typed string, problems []templates.FieldError) error {
	v := templates.AdminJobsView{AdminShell: a.shell(c), Minutes: int(jobsTime / time.Minute), Why: typed, Errors: problems}
	v.Reason, v.Until = a.jobsReason(c)
	return httpx.Render(c, status, templates.AdminJobsPage(v))
}

// openJobs lets the one who is signed in change jobs for a while.
func (a *Admin) openJobs(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	why, err := auth.Reason(form.Get("why"))
	if err != nil {
		return a.jobsDoorPage(c, http.StatusUnprocessableEntity, form.Get("why"), []templates.FieldError{{Field: "why", Message: err.Error()}})
	}
	ctx := c.Request.Context()
	a.sessions.Put(ctx, jobsWhyKey, why)
	a.sessions.Put(ctx, jobsUntilKey, time.Now().Add(jobsTime).Unix())
	if err := a.saveSession(c); err != nil {
		return err
	}
	return httpx.SeeOther(c, jobsPath+"/")
}

// changeJobs lets River's page change something, once there is a reason, and
// writes it down in the same transaction.
func (a *Admin) changeJobs(c *gin.Context) error {
	why, _ := a.jobsReason(c)
	if why == "" {
		return apperr.New(apperr.Conflict, "Nothing was changed. Say first why you change jobs, at %s.", jobsPath)
	}
	address := c.Param("path")
	subject, id, verb := "job", "", path.Base(address)
	if queue, ok := strings.CutPrefix(address, "/api/queues/"); ok {
		subject, id = "queue", queue
		if path.Dir(queue) == "." {
			verb = "update"
		} else {
			id = path.Dir(queue)
		}
	}
	who := actorOf(c)
	return a.JobBoard.Change(a.Pool, c.Writer, c.Request, func(ctx context.Context, tx pgx.Tx, before, after json.RawMessage) error {
		_, err := audit.Append(ctx, tx, audit.Entry{Action: subject + "." + verb, ActorID: who.ID, ActorName: who.Name, ActorRole: string(who.Role),
			Reason: why, SubjectType: subject, SubjectID: id, RequestID: httpx.RequestID(c), Before: before, After: after})
		return err
	})
}

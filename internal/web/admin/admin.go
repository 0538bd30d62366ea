// Package admin is the operator's dashboard.
package admin

import (
	"log/slog"
	"strconv"
	"time"

	"github.com/alexedwards/scs/v2"
	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/backoffice/stats"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/verify"
	"shop/internal/web/httpx"
	"shop/templates"
)

// Config of the dashboard.
type Config struct {
	Secure    bool // the origin is https
	Demo      bool
	StripeURL string // page of the local Stripe; empty with the real one
	// StripeAccount names the account to the local Stripe's pages.
	StripeAccount string
	TestMode      bool // the account is a test account
	// Idle and Absolute are how long a session lasts without a request, and at
	// most; 0 means one hour and twelve.
	Idle, Absolute time.Duration
}

// Deps are what the dashboard works with.
type Deps struct {
	Pool    *pgxpool.Pool
	Ops     *operations.Store
	Orders  *orders.Store
	Access  *auth.Store
	Actions *actions.Service
	Jobs    Jobs
	// JobBoard is River's own page of jobs, for addresses below /admin/jobs; nil leaves it out.
	JobBoard JobBoard
	Log      *slog.Logger

	Outbox   *outbox.Reader
	Payments *payments.Reader
	Receipts *receipts.Reader
	Letters  *receipts.Service // writes letters to be looked at; sends none

	Pulse      *stats.Reader
	Invariants *verify.Watch // nil where this process does not check them
	Feed       *Feed         // nil where pages are not told of changes
}

// Admin answers the dashboard's pages.
type Admin struct {
	Config
	Deps
	sessions *scs.SessionManager
	pace     paceCache
}

// Register adds the dashboard's routes to r, which is mounted at /admin.
// Nothing is open but the way in. Whoever is signed in may read; what changes
// something takes an operator, unless it is about oneself (own); letting people
// and programs in (grants) takes an admin and the password again.
func Register(r gin.IRouter, k *httpx.Kit, c Config, d Deps) {
	a := &Admin{Config: c, Deps: d, sessions: newSessions(c, d.Pool)}
	r.Use(k.Middleware(a.loadSession))
	a.openRoutes(r, k)
	signedIn := r.Group("", k.Middleware(a.requireSignIn))
	in := signedIn.Group("", k.Middleware(a.readOnlyForViewers))
	own := signedIn.Group("")
	admins := in.Group("", k.Middleware(a.requireRole(auth.Admin)))
	grants := admins.Group("", k.Middleware(a.provePassword))

	a.pages(in, k)
	a.peopleRoutes(in, own, admins, grants, k)
	a.jobRoutes(in, k)
}

// openRoutes are for everybody.
func (a *Admin) openRoutes(r gin.IRouter, k *httpx.Kit) {
	r.GET("/sign-in", k.Page(a.signInPage))
	r.POST("/sign-in", k.Page(a.signIn))
	r.POST("/sign-in/code", k.Page(a.signInCode))
}

// peopleRoutes are about what people do and who they are.
func (a *Admin) peopleRoutes(in, own, admins, grants gin.IRouter, k *httpx.Kit) {
	for _, l := range []listing{a.auditList(), a.requestsList(), a.bulkList()} {
		a.list(in, k, l)
	}
	for _, l := range []listing{a.peopleList(), a.keysList()} { // with pages of their own
		in.GET("/"+l.path+".csv", k.Page(func(c *gin.Context) error { return a.listCSV(c, l) }))
		in.GET("/api/"+l.path, k.JSON(func(c *gin.Context) error { return a.listJSON(c, l) }))
	}
	own.POST("/sign-out", k.Page(a.signOut))
	own.GET("/account", k.Page(a.account))
	own.GET("/api/account", k.JSON(a.accountAPI))
	own.POST("/account/password", k.Page(a.changePassword))
	own.POST("/account/app", k.Page(a.beginApp))
	own.POST("/account/app/confirm", k.Page(a.confirmApp))
	own.POST("/account/app/remove", k.Page(a.removeApp))
	own.POST("/account/sign-out-everywhere", k.Page(a.signOutEverywhere))

	in.GET("/operations/:key/actions/:action", k.Page(a.actionPage))
	in.GET("/api/operations/:key/actions/:action", k.JSON(a.actionAPI))
	in.POST("/operations/:key/actions/:action", k.Page(a.act))
	in.GET("/outbox/:id/actions/publish", k.Page(a.publishPage))
	in.GET("/api/outbox/:id/actions/publish", k.JSON(a.publishAPI))
	in.POST("/outbox/:id/actions/publish", k.Page(a.publishAgain))
	in.GET("/orphans/:intent/actions/give_back", k.Page(a.giveBackPage))
	in.GET("/api/orphans/:intent/actions/give_back", k.JSON(a.giveBackAPI))
	in.POST("/orphans/:intent/actions/give_back", k.Page(a.giveBack))
	in.GET("/requests/:id", k.Page(a.request))
	in.POST("/requests/:id", k.Page(a.decide))
	in.GET("/api/requests/:id", k.JSON(a.requestJSON))
	in.GET("/act-on-many", k.Page(a.bulkNew))
	in.POST("/bulk", k.Page(a.bulkPlan))
	in.GET("/bulk/:id", k.Page(a.bulk))
	in.POST("/bulk/:id", k.Page(a.bulkDo))
	in.GET("/api/bulk/:id", k.JSON(a.bulkAPI))
	in.GET("/audit/:id", k.Page(a.auditEntry))
	in.GET("/api/audit/:id", k.JSON(a.auditEntryJSON))
	in.GET("/inspector", k.Page(a.inspector))
	in.GET("/api-keys", k.Page(a.keys))
	grants.POST("/api-keys", k.Page(a.addKey))
	admins.POST("/api-keys/:id/revoke", k.Page(a.revokeKey))
	in.GET("/people", k.Page(a.people))
	grants.POST("/people", k.Page(a.addPerson))
	grants.POST("/people/:id", k.Page(a.changePerson))
	// What answered a form there is asked for again when it is loaded anew.
	in.GET("/people/:id", k.Page(func(c *gin.Context) error { return httpx.SeeOther(c, "/admin/people") }))

	in.GET("/api/inspector", k.JSON(a.inspectorAPI))
}

func (a *Admin) shell(c *gin.Context) templates.AdminShell {
	who := actorOf(c)
	shell := templates.AdminShell{Demo: a.Demo, SignedIn: who.ID != "", Path: c.Request.URL.Path, EventsURL: "/admin/events", Name: who.Name, Role: string(who.Role)}
	if !shell.SignedIn {
		return shell
	}
	n, err := a.Actions.CountWaiting(c.Request.Context(), 100)
	switch {
	case err != nil: // the page is worth more than this number
		a.Log.WarnContext(c.Request.Context(), "counting approvals for the navigation", "error", err)
	case n > 99:
		shell.Waiting = "99+"
	case n > 0:
		shell.Waiting = strconv.Itoa(n)
	}
	return shell
}

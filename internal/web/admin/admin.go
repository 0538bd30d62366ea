// Package admin serves the operator dashboard at /admin.
//
// Pages are rendered on the server. Each is also available as JSON under /admin/api, and each list as CSV.
// Any signed-in user can read; changes require the operator or admin role, and are idempotent and audited.
package admin

import (
	"errors"
	"log/slog"
	"time"

	"github.com/alexedwards/scs/v2"
	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/oncehttp"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/platform/installation"
	"shop/internal/platform/opstore"
	"shop/internal/receipts"
	"shop/internal/requests"
	"shop/internal/web/httpx"
	"shop/internal/web/live"
	views "shop/templates/admin"
)

// Config configures the dashboard.
type Config struct {
	Installation  installation.Installation
	Secure        bool   // the origin uses HTTPS
	StripeURL     string // base URL of the Stripe simulator; empty for real Stripe
	StripeAccount string // account name in links to the simulator
	TestMode      bool   // link to the test mode of the Stripe Dashboard
	TraceURL      string // link to a trace, with the placeholder {trace_id}; optional

	SessionIdleTimeout time.Duration // default 1 hour
	SessionLifetime    time.Duration // default 12 hours

	Hooks Hooks
}

// Deps are the dashboard's dependencies.
type Deps struct {
	Pool    *pgxpool.Pool
	Ops     *once.Client
	Orders  *orders.Store
	Auth    *auth.Store
	Actions *actions.Service
	Emails  *receipts.Service // for previews only
	Log     *slog.Logger

	// The rest are optional.
	Jobs   Jobs
	JobsUI JobsUI    // River UI, served under /admin/jobs
	Feed   *live.Hub // from NewFeed
}

// Admin holds the state that the dashboard's handlers share.
type Admin struct {
	Config
	Deps
	sessions *scs.SessionManager
	forms    *requests.Store
}

// Register adds the dashboard's routes to r, which must be mounted at /admin.
func Register(r gin.IRouter, k *httpx.Kit, c Config, d Deps) {
	forms := requests.NewStore(d.Ops, c.Installation, &oncehttp.Options{
		Kind: requests.FormKind, ScopeType: "user", TTL: oncehttp.Forever, MaxWait: 10 * time.Second,
	})
	a := &Admin{Config: c, Deps: d, sessions: newSessions(c, d.Pool), forms: forms}
	a.routes(r, k)
}

// pageRoutes adds the read-only pages to r, which must require a signed-in user.
func (a *Admin) pageRoutes(r gin.IRouter, k *httpx.Kit) {
	r.GET("", k.Page(a.overview))
	r.GET("/api/overview", k.JSON(a.overview))
	r.GET("/events", k.JSON(a.events))
	r.GET("/receipts/:id/preview", k.Page(a.emailPreview))

	for path, handler := range map[string]httpx.Handler{
		"/operations/:key": a.operation,
		"/orders/:number":  a.order,
		"/outbox/:id":      a.message,
		"/receipts/:id":    a.receipt,
		"/inspector":       a.inspector,
	} {
		r.GET(path, k.Page(handler))
		r.GET("/api"+path, k.JSON(handler))
	}

	for _, l := range append(a.leaseEventLists(),
		a.operationsList(), a.leasesList(), a.holdersList(), a.replaysList(), a.replaySourcesList(),
		a.ordersList(), a.paymentsList(), a.reviewsList(), a.disputesList(), a.orphansList(), a.refundsList(),
		a.owedList(), a.settlementsList(),
		a.receiptsList(), a.outboxList(), a.stripeEventsList(), a.deliveriesList(), a.endpointsList(),
	) {
		a.listRoutes(r, k, l)
	}
}

// shell returns the data for the page layout and navigation.
func (a *Admin) shell(c *gin.Context) views.Shell {
	actor := actorOf(c)
	shell := views.Shell{
		SignedIn: actor.ID != "", UserID: actor.ID, Name: actor.Name, Role: string(actor.Role),
		Path: c.Request.URL.Path, EventsURL: "/admin/events", DualApproval: a.Actions.DualApprovalEnabled(),
	}
	if !shell.SignedIn {
		return shell
	}

	ctx := c.Request.Context()
	approvals, approvalsErr := a.Actions.CountPendingApprovals(ctx, 100)
	attention, _, attentionErr := opstore.NewQueries(a.Pool).Count(ctx, opstore.Filter{NeedsAttention: true})
	if err := errors.Join(approvalsErr, attentionErr); err != nil { // render the page without the badge
		a.Log.WarnContext(ctx, "counting for the navigation failed", "error", err)
	}
	shell.PendingApprovals, shell.NeedsAttention = badgeCount(int64(approvals)), badgeCount(attention)
	return shell
}

package admin

import (
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/auth"
	"shop/internal/web/httpx"
)

const (
	accountPath = "/admin/account"
	usersPath   = "/admin/users"
	keysPath    = "/admin/api-keys"
	jobsPath    = "/admin/jobs"
)

// routes registers every route, grouped by who may use it.
func (a *Admin) routes(public gin.IRouter, k *httpx.Kit) {
	public.Use(k.Middleware(parseForm), k.Middleware(a.loadSession))
	public.GET("/sign-in", k.Middleware(a.signInByHook), k.Page(a.signInPage))
	public.POST("/sign-in", k.Middleware(a.requireCookies), k.Middleware(a.signInByHook), k.Page(a.signIn))
	public.POST("/sign-in/code", k.Page(a.signInCode))

	// Every user manages their own account.
	self := public.Group("", k.Middleware(a.requireSignIn), k.Middleware(checkAuthor), k.Middleware(a.resumeForm))
	self.POST("/sign-out", k.Page(a.signOut))
	self.GET("/account", k.Page(a.accountPage))
	self.GET("/api/account", k.JSON(a.accountJSON))
	self.POST("/account/password", k.Page(a.changePassword))
	self.POST("/account/totp", k.Page(a.enrollTOTP))
	self.POST("/account/totp/confirm", k.Page(a.confirmTOTP))
	self.POST("/account/totp/remove", k.Page(a.removeTOTP))
	self.POST("/account/sign-out-everywhere", k.Page(a.signOutEverywhere))

	// Viewers read and operators write.
	r := self.Group("", k.Middleware(requireOperatorToWrite))
	a.pageRoutes(r, k)
	a.jobRoutes(r, k)
	a.actionRoutes(r, k, "/operations/:key/actions/:action", a.loadOperationAction, a.submitAction)
	a.actionRoutes(r, k, "/groups/:kind/:state/:reason/actions/retry_all", a.loadRetryAllAction, a.submitAction)
	a.actionRoutes(r, k, "/outbox/:id/actions/republish", a.loadRepublishAction, a.submitAction)
	a.actionRoutes(r, k, "/orphans/:intent/actions/return_payment", a.loadReturnAction, a.submitAction)
	a.actionRoutes(r, k, "/payments/:intent/actions/mark_as_settled", a.loadSettleAction, a.submitAction)
	a.actionRoutes(r, k, "/payments/settlements/:id/actions/undo_settlement", a.loadUndoAction, a.submitAction)
	a.actionRoutes(r, k, "/orders/:number/actions/erase_customer", a.loadEraseAction, a.submitErasure) // admins only
	r.POST("/alerts/:code", k.Page(a.dismissAlert))
	r.GET("/alerts/:code", k.Page(func(c *gin.Context) error { return httpx.SeeOther(c, "/admin") })) // after sign-in

	a.listRoutes(r, k, listing{
		path: "approvals", title: "Approvals", read: a.readApprovals,
		lead: "Actions that need a second operator. Requests expire after 24 hours, and must then be rejected.",
	})
	r.GET("/approvals/:id", k.Page(func(c *gin.Context) error { return a.renderApproval(c, nil) }))
	r.GET("/api/approvals/:id", k.JSON(a.approvalJSON))
	r.POST("/approvals/:id", k.Page(a.decideApproval))

	a.listRoutes(r, k, listing{
		path: "products", title: "Products", read: a.readProducts,
		lead: "Prices, stock and availability. To add products, run “shop products import”.",
	})
	r.GET("/products/:sku", k.Page(a.product))
	r.GET("/api/products/:sku", k.JSON(a.product))
	r.POST("/products/:sku", k.Page(a.updateProduct))

	a.listRoutes(r, k, listing{
		path: "audit", title: "Audit log", read: a.readAudit,
		lead: "Who changed what, and why. Entries are permanent, except for the details of erased customers.",
	})
	r.GET("/audit/:id", k.Page(a.auditEntryPage))
	r.GET("/api/audit/:id", k.JSON(a.auditEntryJSON))

	a.exportRoutes(r, k, listing{path: "users", read: a.readUsers})
	a.exportRoutes(r, k, listing{path: "api-keys", read: a.readKeys})
	r.GET("/users", k.Page(a.usersPage))
	r.GET("/users/:id", k.Page(func(c *gin.Context) error { return httpx.SeeOther(c, usersPath) }))
	r.GET("/api-keys", k.Page(a.keysPage))

	// Admins manage access. The handlers that grant it also call reauthenticated.
	admins := r.Group("", k.Middleware(func(c *gin.Context) error { return actorOf(c).Require(auth.Admin) }))
	users := admins.Group("/users", k.Middleware(func(*gin.Context) error { return a.checkManagesAccess() }))
	users.POST("", k.Page(a.addUser))
	users.POST("/:id", k.Page(a.updateUser))
	admins.POST("/api-keys", k.Page(a.createKey))
	admins.POST("/api-keys/:id/revoke", k.Page(a.revokeKey))
}

func requireOperatorToWrite(c *gin.Context) error {
	if isRead(c) {
		return nil
	}
	return actorOf(c).Require(auth.Operator)
}

func isRead(c *gin.Context) bool {
	return c.Request.Method == http.MethodGet || c.Request.Method == http.MethodHead
}

func isAPI(c *gin.Context) bool { return strings.HasPrefix(c.Request.URL.Path, "/admin/api/") }

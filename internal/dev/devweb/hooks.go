package devweb

import (
	"net/netip"

	"github.com/gin-gonic/gin"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/web"
	"shop/templates/admin"
	"shop/templates/lab"
	"shop/templates/storefront"
	"shop/templates/ui"
)

// AddHooks links order pages to the mail simulator's inbox, if any. If demo is set, it also fills in the checkout form,
// exempts local clients from limits, and adds a disclaimer, links and advice for visitors.
func AddHooks(config *web.Config, inboxURL string, demo bool) {
	config.Storefront.Order = func(order orders.Order, v *storefront.OrderView) {
		v.ReceiptLink = lab.InboxLink(inboxURL)
		if demo {
			v.TimelineLink = lab.TimelineLink(order.SubjectID())
		}
	}
	if !demo {
		return
	}

	config.Middleware = append(config.Middleware, func(c *gin.Context) {
		c.Request = c.Request.WithContext(ui.FooterNote.Fill(c.Request.Context(), lab.FooterNote()))
	})
	config.Storefront.Exempt = func(c *gin.Context) bool {
		addr, _ := netip.ParseAddr(c.ClientIP())
		return addr.IsLoopback() || addr.IsPrivate()
	}
	config.Storefront.Checkout = func(cart orders.Cart, v *storefront.CheckoutView) {
		// With a shared email address, visitors' orders would replace each other; see orders.CheckPayable. The cart's
		// ID is a credential, so the address must not reveal it.
		id := config.Installation.DeriveID("demo", cart.ID)
		v.Name, v.Email, v.Address = "Alex Morgan", "alex."+id[len(id)-6:]+"@example.com", lab.SampleAddress
	}
	config.Dashboard.Operation = func(op once.Operation, v *admin.OperationView) {
		if op.State == once.Stuck && config.StripeURL != "" {
			v.Next += demoAdvice[op.Reason]
		}
	}
}

// demoAdvice says where to follow the advice for the demo's stuck samples.
var demoAdvice = map[once.Reason]string{
	payments.ReasonPermissionDenied:  " In this demo, open the Stripe simulator and choose Grant permission.",
	receipts.ReasonPossiblyDelivered: " In this demo, open the Inbox and find this order's receipt, near the bottom.",
}

// OfferScenario is the dashboard's List hook. An empty list links to a scenario that would fill it.
func OfferScenario(v *admin.ListView) { v.Sections[0].Scenario = listScenarios[v.Path] }

var (
	lostResponse = ui.Link{Text: "Lose a response from Stripe", URL: "/lab/try/lost-response"}
	killWorker   = ui.Link{Text: "Kill a worker during a charge", URL: "/lab/try/kill-worker"}
	freezeWorker = ui.Link{Text: "Freeze a worker past its lease", URL: "/lab/try/freeze-worker"}

	listScenarios = map[string]ui.Link{
		"/admin/operations":        lostResponse,
		"/admin/leases":            freezeWorker,
		"/admin/leases/takeovers":  killWorker,
		"/admin/leases/fenced_off": freezeWorker,
		"/admin/leases/expired":    killWorker,
		"/admin/leases/recent":     lostResponse,
		"/admin/replays":           {Text: "Submit an order six times", URL: "/lab/try/duplicate-submit"},
		"/admin/webhooks":          {Text: "Deliver a duplicate webhook", URL: "/lab/try/duplicate-webhook"},
	}
)

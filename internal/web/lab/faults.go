package lab

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/platform/apperr"
	"shop/internal/platform/fault"
	"shop/internal/web/httpx"
	views "shop/templates/lab"
	"shop/templates/ui"
)

func (l *lab) renderCrashPage(c *gin.Context, notice ui.Notice) error {
	status, err := l.status(c.Request.Context())
	if err != nil {
		return err
	}
	return httpx.Render(c, http.StatusOK, views.CrashPage(views.CrashView{
		Shell: l.shell(), Notice: notice, Status: status, Lease: l.Ops.Config().LeaseTTL, Groups: faultGroups(),
		StripeURL: l.StripeURL, StripeFaults: stripeFaults,
	}))
}

func (l *lab) arm(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	f := fault.Fault{Point: form.Get("point"), Mode: fault.Mode(form.Get("mode"))}
	switch f.Mode {
	case fault.Delay:
		f.For = 3 * time.Second
	case fault.Freeze:
		f.For = l.Ops.Config().LeaseTTL + freezeMargin // so that the process resumes with a stale fencing token
	}
	if err := f.Validate(); err != nil {
		return apperr.New(apperr.Invalid, "Invalid fault: %s.", err)
	}

	if err := l.Faults.Arm(f); err != nil {
		return err
	}
	return httpx.SeeOther(c, "/lab/break")
}

func (l *lab) disarm(c *gin.Context) error {
	if err := l.Faults.Disarm(); err != nil {
		return err
	}
	return httpx.SeeOther(c, "/lab/break")
}

var stripeFaults = []views.StripeFault{
	{Kind: "html_502_with_effect", Label: "Charge, then return 502"},
	{Kind: "drop_after", Label: "Charge, then disconnect"},
	{Kind: "error_500_with_effect", Label: "Charge, then return 500"},
	{Kind: "broken_json", Label: "Charge, then return invalid JSON"},
	{Kind: "slow_after", Label: "Charge, then delay the response"},
	{Kind: "unavailable", Label: "Return 503"},
	{Kind: "rate_limit", Label: "Return 429"},
}

// armStripeFault makes the simulator fail the next PaymentIntent confirmation.
func (l *lab) armStripeFault(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	kind := form.Get("kind")
	known := slices.ContainsFunc(stripeFaults, func(f views.StripeFault) bool { return f.Kind == kind })
	if !known || l.StripeURL == "" {
		return apperr.New(apperr.Invalid, "This Stripe fault is not available.")
	}

	if err := l.failConfirm(c.Request.Context(), kind, ""); err != nil {
		return err
	}
	return l.renderCrashPage(c, ui.Notice{
		Kind: ui.NoticeInfo, Title: "Stripe fault armed", Text: "Place an order to trigger it.",
	})
}

// Shell commands for the fault points that the storefront does not reach.
const (
	orderCommandPrefix = `KEY=lab-$RANDOM
curl "$SHOP_URL/api/v1/orders" -H "Authorization: Bearer $SHOP_API_KEY" -H "Idempotency-Key: $KEY" \
  -d '{"email": "ada@example.com", "name": "Ada", "payment_method": "pm_card_visa",
       "lines": [{"sku": "enamel-mug", "quantity": 1}]`
	orderCommand     = orderCommandPrefix + `}'`
	authorizeCommand = orderCommandPrefix + `, "capture_method": "manual"}'`
	orphanCommand    = `curl "$STRIPE_API_BASE/v1/payment_intents" -u "$STRIPE_SECRET_KEY:" -d amount=500 \
  -d currency=usd -d "payment_method_types[]=card" -d payment_method=pm_card_visa -d confirm=true`
)

// groupsByPrefix describes how to reach the fault points, by the first segment of their names.
var groupsByPrefix = map[string]views.FaultGroup{
	"form-submission": {Title: "Checkout", Instructions: "Place an order."},
	"http-request": {
		Title: "API request", Command: orderCommand,
		Instructions: "Create an order through the API. If there is no response, retry with the same key.",
	},
	"relay":         {Title: "Outbox relay", Instructions: "Place an order."},
	"charge":        {Title: "Charge", Instructions: "Place an order. For a decline, use card 4000 0000 0000 9995."},
	"receipt-email": {Title: "Receipt", Instructions: "Place an order."},
	"stripe-event": {
		Title: "Stripe event", Command: orphanCommand,
		Instructions: "Refund an order. For a deferred event, create a payment without an order.",
	},
	"refund": {Title: "Refund", Instructions: "Place an order, then refund its charge in the dashboard."},
	"capture": {
		Title: "Capture", Instructions: "Authorize a payment, then capture it.",
		Command: authorizeCommand + "\nshop capture ORDER --all --reason lab",
	},
	"void": {
		Title: "Void", Instructions: "Authorize a payment, then void it.",
		Command: authorizeCommand + "\nshop void ORDER --reason lab",
	},
	"orphan-return": {
		Title: "Orphaned payment", Command: orphanCommand + "\nshop reconcile",
		Instructions: "Create a payment without an order, reconcile, then return it from the dashboard’s Payments " +
			"page. Invariant violations are expected until then. For an authorization, add -d capture_method=manual.",
	},
}

// faultGroups groups consecutive fault points by prefix.
func faultGroups() (groups []views.FaultGroup) {
	var current string
	for _, p := range fault.Points {
		if prefix, _, _ := strings.Cut(p.Name, "."); prefix != current {
			groups, current = append(groups, groupsByPrefix[prefix]), prefix
		}
		g := &groups[len(groups)-1]
		g.Points = append(g.Points, views.FaultPoint{
			Name: p.Name, When: p.When, Recovery: p.Recovery, InWebServer: strings.Contains(p.Name, ".commit."),
		})
	}
	return groups
}

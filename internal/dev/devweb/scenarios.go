package devweb

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"shop/internal/dev/fault"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/internal/web/storefront"
	views "shop/templates/lab"
	storeviews "shop/templates/storefront"
)

const (
	crashPoint        = "charge.confirm.after"
	submissions       = 6               // of the form, in views.DuplicateSubmit
	resubmitAttempts  = 10              // of each copy, which gets a 503 if it times out waiting for the original
	webhookDeliveries = 3               // of each event, with the simulator's duplicate_webhooks fault
	freezeMargin      = 2 * time.Second // how long a freeze outlasts the lease
)

// Scenarios injects the fault that a visitor chose at checkout and reports on the recovery. A fault applies only to
// that order's first payment attempt. Choices are kept in memory, so a restart discards the reports.
type Scenarios struct {
	Faults *fault.Dir
	Ops    *once.Client
	Pool   *pgxpool.Pool
	Orders *orders.Store

	ShopURL, StripeURL, InboxURL string // origins of the shop and the simulators

	runs sync.Map // *scenarioRun by public order ID
}

type scenarioRun struct {
	views.Scenario
	form       once.Key     // the checkout's operation
	resent     atomic.Int32 // copies of the form whose requests have ended
	deliveries atomic.Value // []delivery, once complete; the simulator lists only recent ones
}

// Register adds the link that starts a scenario, and the part of the order page that lab.js polls.
func (s *Scenarios) Register(r gin.IRouter, k *httpx.Kit, fill storefront.FillCart) {
	r.GET("/lab/try/:name", k.Page(func(c *gin.Context) error { return try(c, fill) }))
	r.GET("/lab/orders/:id", k.Page(s.showProgress))
}

// try redirects to checkout with a scenario selected. It adds a product if the cart is empty.
func try(c *gin.Context, fill storefront.FillCart) error {
	scenario, ok := views.FindScenario(c.Param("name"))
	if !ok {
		return apperr.New(apperr.NotFound, "Scenario not found.")
	}
	err := fill(c, "enamel-mug")
	if apperr.KindOf(err) == apperr.NotFound {
		return apperr.New(apperr.NotFound, "The sample product is inactive. Add a product to your cart first.")
	}
	if err != nil {
		return err
	}
	return httpx.SeeOther(c, "/checkout?scenario="+scenario.Name)
}

func (s *Scenarios) showProgress(c *gin.Context) error {
	order, err := s.Orders.Order(c.Request.Context(), c.Param("id"))
	if err != nil {
		return err
	}
	report, err := s.report(c.Request.Context(), order)
	if err != nil {
		return err
	}
	if report == nil {
		return apperr.New(apperr.NotFound, "This order has no scenario.")
	}
	return httpx.Render(c, http.StatusOK, views.ReportProgress(report))
}

// ChoicePanel implements storefront.Scenarios.
func (*Scenarios) ChoicePanel(name string) *storeviews.Panel { return views.ChoicePanel(name) }

// ReportPanel implements storefront.Scenarios.
func (s *Scenarios) ReportPanel(ctx context.Context, order orders.Order) (*storeviews.Panel, error) {
	report, err := s.report(ctx, order)
	if report == nil {
		return nil, err
	}
	return views.ReportPanel(report), nil
}

// Start starts the scenario in the form's "scenario" field, if any, at most once per order. Call it before the order
// commits, so that no worker can charge it before the fault is armed. A rollback does not disarm the fault.
func (s *Scenarios) Start(ctx context.Context, c storefront.Submission) (err error) {
	scenario, ok := views.FindScenario(c.Form.Get("scenario"))
	if !ok {
		return nil
	}
	run := &scenarioRun{Scenario: scenario, form: c.Operation}
	if _, started := s.runs.LoadOrStore(c.OrderID, run); started {
		return nil
	}

	crash := fault.Fault{Point: crashPoint, Operation: string(payments.InitialChargeKey(c.OrderID, 1))}
	switch scenario.Name {
	case views.DuplicateSubmit:
		for range submissions - 1 {
			go s.resubmit(context.WithoutCancel(ctx), run, c)
		}
	case views.LostResponse:
		err = s.failConfirm(ctx, "html_502_with_effect", c.OrderID)
	case views.DuplicateWebhook:
		err = s.failConfirm(ctx, "duplicate_webhooks", c.OrderID)
	case views.KillWorker:
		crash.Mode = fault.Exit
		err = s.Faults.Arm(crash)
	case views.FreezeWorker:
		// fault.Freeze would stop other orders too.
		crash.Mode, crash.For = fault.Delay, s.Ops.Config().LeaseTTL+freezeMargin
		err = s.Faults.Arm(crash)
	}
	if err != nil {
		s.runs.Delete(c.OrderID)
	}
	return err
}

// resubmit sends a copy of the form, which races with the original. A failure shows as a lower count in the report.
func (s *Scenarios) resubmit(ctx context.Context, run *scenarioRun, c storefront.Submission) {
	defer run.resent.Add(1)
	for range resubmitAttempts {
		body := strings.NewReader(c.Form.Encode())
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.ShopURL+"/checkout", body)
		if err != nil {
			return
		}
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		req.Header.Set("Cookie", c.Cookie)

		resp, err := httpClient.Do(req)
		if err != nil {
			return
		}
		_ = resp.Body.Close()
		if resp.StatusCode != http.StatusServiceUnavailable {
			return
		}
	}
}

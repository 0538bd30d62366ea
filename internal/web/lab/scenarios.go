package lab

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"once"
	"shop/internal/dev/fault"
	"shop/internal/payments"
	views "shop/templates/lab"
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
	Deps
	ShopURL, InboxURL string // origins

	runs sync.Map // *scenarioRun by public order ID
}

type scenarioRun struct {
	views.Scenario
	form       once.Key     // the checkout's operation
	resent     atomic.Int32 // copies of the form whose requests have ended
	deliveries atomic.Value // []delivery, once complete; the simulator lists only recent ones
}

// Checkout is a checkout form that is placing an order.
type Checkout struct {
	OrderID   string // public ID
	Operation once.Key
	Form      url.Values
	Cookie    string // the request's Cookie header
}

// Start starts the scenario in the form's "scenario" field, if any, at most once per order. Call it before the order
// commits, so that no worker can charge it before the fault is armed. A rollback does not disarm the fault.
func (s *Scenarios) Start(ctx context.Context, c Checkout) (err error) {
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
func (s *Scenarios) resubmit(ctx context.Context, run *scenarioRun, c Checkout) {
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

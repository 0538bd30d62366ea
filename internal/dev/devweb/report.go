package devweb

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"once"
	"once/onceadmin"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/receipts"
	views "shop/templates/lab"
	"shop/templates/ui"
)

// faultTimeout limits how long a report waits for a fault that is never triggered.
const faultTimeout = time.Minute

// report collects what has happened to an order.
type report struct {
	views.Report
	order    orders.Order
	charge   once.Operation    // the first attempt; zero until planned
	events   []onceadmin.Event // of that attempt
	crashes  int64             // of workers, during that attempt
	receipts []once.Key        // of the finished receipts for the payment
}

func (r *report) add(at time.Time, actor, kind, text string) {
	r.Steps = append(r.Steps, views.Step{At: max(0, at.Sub(r.order.PlacedAt)), Actor: actor, Kind: kind, Text: text})
}

// report returns the progress of an order's scenario, or nil if it has none.
func (s *Scenarios) report(ctx context.Context, order orders.Order) (*views.Report, error) {
	stored, _ := s.runs.Load(order.PublicID)
	run, ok := stored.(*scenarioRun)
	if !ok {
		return nil, nil
	}

	r := &report{Report: views.Report{Scenario: run.Scenario, URL: "/lab/orders/" + order.PublicID}, order: order}
	r.add(order.PlacedAt, "checkout", "", "places the order")
	if err := s.addOperations(ctx, r); err != nil {
		return nil, err
	}
	if err := s.addCrash(r); err != nil {
		return nil, err
	}
	faults, err := s.observeFaults(ctx, run, r)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(r.Steps, func(a, b views.Step) int { return cmp.Compare(a.At, b.At) })

	// While the payment, receipt or fault is pending, leave Counts empty so that the page keeps polling.
	if order.State == orders.Placed || order.State == orders.Paid && len(r.receipts) == 0 ||
		faults == 0 && time.Since(order.PlacedAt) < faultTimeout {
		return &r.Report, nil
	}
	charges, err := s.countCharges(ctx, order.PublicID)
	if err != nil {
		return nil, err
	}
	emails, err := s.countEmails(ctx, order.Email, r.receipts)
	if err != nil {
		return nil, err
	}
	r.Counts = fmt.Sprintf("%s, %s, %s", ui.CountOf(faults, run.Unit, run.Units),
		ui.CountOf(charges, "charge", "charges"), ui.CountOf(emails, "receipt", "receipts"))
	return &r.Report, nil
}

// addOperations adds the timeline of the first payment attempt, and the results of later attempts and the receipt.
func (s *Scenarios) addOperations(ctx context.Context, r *report) error {
	ops, err := onceadmin.NewQueries(s.Pool).BySubject(ctx, orders.SubjectType, r.order.SubjectID())
	if err != nil {
		return err
	}
	charges, err := payments.Charges(ctx, s.Pool, r.order.ID)
	if err != nil {
		return err
	}
	attempts := map[once.Key]int{}
	for _, c := range charges {
		attempts[c.OpKey] = c.Attempt
	}
	for _, op := range ops {
		chargeID, refundID, isReceipt := receipts.References(op)
		switch attempt := attempts[op.Key]; {
		case attempt == 1:
			r.charge = op
		case op.State != once.Done:
		case attempt > 1:
			r.add(op.UpdatedAt, "worker", "", fmt.Sprintf("tries another card: %s", op.Outcome))
		case isReceipt && chargeID == "" && refundID == "":
			r.receipts = append(r.receipts, op.Key)
			r.add(op.UpdatedAt, "worker", "", fmt.Sprintf("sends the receipt: %s", op.Outcome))
		}
	}

	r.events, err = onceadmin.NewQueries(s.Pool).Timeline(ctx, r.charge.Key)
	for _, step := range steps(r.events) {
		r.add(r.events[0].At.Add(step.At), step.Actor, step.Kind, step.Text)
	}
	return err
}

var crashTexts = map[string]string{
	views.KillWorker:   "calls confirm and is killed before it records the result",
	views.FreezeWorker: "calls confirm and freezes before it records the result",
}

// addCrash adds the kill or freeze, which the worker could not record in the database.
func (s *Scenarios) addCrash(r *report) error {
	text, ok := crashTexts[r.Name]
	if !ok || r.charge.Key == "" {
		return nil
	}
	triggers, err := s.Faults.Triggered()
	for _, t := range triggers {
		if t.Operation == string(r.charge.Key) && t.Point == crashPoint {
			r.add(t.At, fmt.Sprintf("%s %d", t.Role, t.PID), "bad", text)
			r.crashes++
		}
	}
	return err
}

// observeFaults returns the number of requests, webhooks, killed workers, lost responses or rejected writes,
// depending on the scenario, or 0 while the fault is pending. It adds a step to r for each replay or delivery.
func (s *Scenarios) observeFaults(ctx context.Context, run *scenarioRun, r *report) (n int64, err error) {
	switch run.Name {
	case views.DuplicateSubmit:
		if run.resent.Load() < submissions-1 {
			return 0, nil
		}
		events, err := onceadmin.NewQueries(s.Pool).Timeline(ctx, run.form)
		for _, e := range events {
			if e.Type == onceadmin.EventReplayed {
				n++
				r.add(e.At, "checkout", "good", fmt.Sprintf("replays the stored response to request %d", n+1))
			}
		}
		return n + 1, err // the replays and the original request
	case views.DuplicateWebhook:
		deliveries, err := s.duplicateDeliveries(ctx, run, r.charge.ProviderRef)
		for i, d := range deliveries {
			r.add(d.Time, "webhook", "effect", fmt.Sprintf("acknowledges delivery %d of %s", i+1, d.Type))
		}
		return int64(len(deliveries)), err
	case views.KillWorker:
		return r.crashes, nil
	case views.LostResponse:
		return s.countLostResponses(ctx, r.charge.ProviderRef)
	case views.FreezeWorker:
		for _, e := range r.events {
			if e.Type == onceadmin.EventFencedOff {
				n++
			}
		}
	}
	return n, nil
}

package storefront

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"once"
	"once/onceadmin"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/receipts"
	"shop/internal/web/httpx"
	"shop/internal/web/live"
	views "shop/templates/storefront"
	"shop/templates/ui"
)

// withOrder loads the order named in the URL. Knowing its public ID is the only authorization required.
func (s *storefront) withOrder(next func(*gin.Context, orders.Order) error) httpx.Handler {
	return func(c *gin.Context) error {
		id := c.Param("id")
		order, err := s.Orders.Order(c.Request.Context(), id)
		if apperr.KindOf(err) == apperr.NotFound && orderIDFormat.MatchString(id) {
			return s.showLostOrder(c, id)
		}
		if err != nil {
			return err
		}
		return next(c, order)
	}
}

// alreadyPaid is for a shopper whose order we cannot find. A restore may have lost it after it was paid.
const alreadyPaid = "If you have already paid, do not pay again."

// showLostOrder shows the payment for an order that does not exist, once it is known as an orphan.
func (s *storefront) showLostOrder(c *gin.Context, publicID string) error {
	lost, found, err := payments.FindLostOrder(c.Request.Context(), s.Pool, publicID)
	if err != nil {
		return err
	}
	if !found {
		return apperr.New(apperr.NotFound,
			"We cannot find this order. %s Check this page later, or contact us and quote its URL.", alreadyPaid)
	}
	cart, err := s.cart(c)
	if err != nil {
		return err
	}
	return httpx.Render(c, http.StatusOK, views.LostOrderPage(views.LostOrderView{
		Shell: s.shell(cart), PublicID: publicID, Amount: lost.Amount,
		Returned: lost.State == payments.OrphanReturned, Settled: lost.State == payments.OrphanSettled,
	}))
}

func (s *storefront) showOrder(c *gin.Context, order orders.Order) error {
	return s.renderOrder(c, http.StatusOK, order, nil)
}

// renderOrder shows the order. rejection, if not nil, is why its payment form was not accepted.
func (s *storefront) renderOrder(c *gin.Context, status int, order orders.Order, rejection error) error {
	view, err := s.orderView(c.Request.Context(), order)
	if err != nil {
		return err
	}
	cart, err := s.cart(c)
	if err != nil {
		return err
	}

	if s.Scenarios != nil {
		if view.Scenario, err = s.Scenarios.ReportPanel(c.Request.Context(), order); err != nil {
			return err
		}
	}

	view.Shell, view.Errors = s.shell(cart), fieldErrors(rejection)
	if apperr.KindOf(rejection) == apperr.Conflict {
		view.Notice = warning("This order cannot be paid", "The card that you just entered was not used.")
	}
	if stale := staleFormCookie(order); stale.get(c) != "" {
		view.Notice = warning("This form was already submitted",
			"What you just entered was not used. The order's current status is below.")
		stale.ttl = -time.Second
		s.setCookie(c, stale, "")
	}
	return httpx.Render(c, status, views.OrderPage(view))
}

// A client beyond either limit gets the status once and reconnects after overflowRetry.
const (
	maxStreams         = 1000
	maxStreamsPerOrder = 20
	overflowRetry      = 5 * time.Second
)

// streamOrder sends a "status" event now and after every change, and a "done" event after the last.
func (s *storefront) streamOrder(c *gin.Context, order orders.Order) error {
	changed, stop := s.Feed.Watch(live.Order(order.ID))
	defer stop()
	overflow := s.openStreams.Add(1) > maxStreams || s.Feed.Watchers(live.Order(order.ID)) > maxStreamsPerOrder
	defer s.openStreams.Add(-1)

	stream, err := live.NewStream(c.Writer)
	if err != nil {
		return err
	}
	if overflow {
		stream.SetRetry(overflowRetry)
	}

	ctx := c.Request.Context()
	for {
		html, final, err := s.renderStatus(ctx, order.PublicID)
		if err != nil {
			return nil // too late for an error page; the browser reconnects
		}
		stream.Send("status", html)
		if final {
			stream.Send("done", "")
		}
		if final || overflow || !stream.Wait(ctx, changed) {
			return nil
		}
	}
}

func (s *storefront) renderStatus(ctx context.Context, publicID string) (html string, final bool, err error) {
	order, err := s.Orders.Order(ctx, publicID)
	if err != nil {
		return "", false, err
	}
	view, err := s.orderView(ctx, order)
	if err != nil {
		return "", false, err
	}
	var buf strings.Builder
	err = views.OrderStatus(view).Render(ctx, &buf)
	return buf.String(), view.Final, err
}

func (s *storefront) orderView(ctx context.Context, order orders.Order) (views.OrderView, error) {
	last, _, err := payments.LastCharge(ctx, s.Pool, order.ID)
	if err != nil {
		return views.OrderView{}, err
	}
	ops, err := onceadmin.NewQueries(s.Pool).BySubject(ctx, orders.SubjectType, order.SubjectID())
	if err != nil {
		return views.OrderView{}, err
	}
	var charge, receipt once.Operation // zero until planned
	for _, op := range ops {
		switch {
		case op.Key == last.OpKey:
			charge = op
		case isPaymentReceipt(op) && (op.Succeeded() || !receipt.Succeeded()): // the latest, preferring a sent one
			receipt = op
		}
	}

	url := orderURL(order.PublicID)
	view := views.OrderView{
		Number: order.SubjectID(), PlacedAt: order.PlacedAt, EventsURL: url + "/events",
		Name: order.Name, Email: order.Email, Total: order.Total, Captured: order.AmountCaptured,
		Attempt: max(1, last.Attempt),
		Card:    s.cardView(order.Total, cmp.Or(last.Capture, payments.CaptureAutomatic), url+"/return"),
	}
	view.Address, view.ShippedAt = order.Address.Lines(), order.Shipment.ShippedAt
	view.Tracking = order.Shipment.Tracking.String()
	view.Card.Name, view.Card.Email = order.Name, order.Email
	for _, line := range order.Lines {
		view.Lines = append(view.Lines, ui.LineItem{
			SKU: line.SKU, Name: line.Name, Image: line.Image,
			Quantity: line.Quantity, UnitPrice: line.UnitPrice, Total: line.Total,
		})
	}
	setStep(&view, order, charge, receipt)
	if s.Hooks.Order != nil {
		s.Hooks.Order(order, &view)
	}
	if receipt.Succeeded() && order.FormerEmails != nil { // the address has been corrected
		if view.Email, err = receipts.NewReader(s.Pool).Recipient(ctx, receipt.Key); err != nil {
			return view, err
		}
	}

	if step, err := s.orphanStep(ctx, order); err != nil || step != "" {
		view.Step = step
		return view, err
	}
	switch order.State {
	case orders.Paid:
		err = s.addChargesAndRefunds(ctx, &view, order)
	case orders.PaymentFailed:
		var payability orders.Payability
		if payability, err = payments.CheckPayable(ctx, s.Pool, order.ID); payability.Refusal != nil {
			view.RetryURL, view.Message = "", payability.Refusal.Message
		}
	}
	return view, err
}

// orphanStep returns the step of an order whose payment is an open or settled orphan, and otherwise "". The order's
// failure reason is not shown then: it may say that the payment was refunded, although that refund has failed since.
func (s *storefront) orphanStep(ctx context.Context, order orders.Order) (views.OrderStep, error) {
	if order.State != orders.PaymentFailed && order.State != orders.Expired {
		return "", nil
	}
	state, err := payments.PaidByOrphan(ctx, s.Pool, order)
	return orphanSteps[state], err
}

var orphanSteps = map[payments.OrphanState]views.OrderStep{
	payments.OrphanOpen: views.StepOrphaned, payments.OrphanSettled: views.StepSettled,
}

// setStep sets the progress shown to the shopper. It offers the card form only after a definite failure.
func setStep(v *views.OrderView, order orders.Order, charge, receipt once.Operation) {
	v.Final = true
	switch order.State {
	case orders.Placed:
		v.Step, v.Final = chargeStep(charge), false
		if v.Step == views.StepActionRequired {
			v.ActionURL = orderURL(order.PublicID) + "/authenticate"
		}
	case orders.Paid:
		v.Step, v.Final = receiptStep(receipt), receipt.State == once.Done
	case orders.PaymentFailed:
		v.Step, v.FailureReason, v.RetryURL = views.StepFailed, order.Reason, orderURL(order.PublicID)+"/pay"
		if charge.Outcome == once.Declined {
			v.Step = views.StepDeclined
		}
	case orders.Authorized:
		v.Step = views.StepAuthorized
	case orders.Canceled:
		v.Step, v.FailureReason = views.StepCanceled, order.Reason
	case orders.Expired:
		v.Step = views.StepExpired
	case orders.NeedsReview:
		v.Step = views.StepNeedsReview
	}
}

func chargeStep(charge once.Operation) views.OrderStep {
	switch {
	case charge.Reason == payments.ReasonRequiresAction: // also during a status check, so that the link stays in place
		return views.StepActionRequired
	case charge.State == once.Running, charge.State == once.Pending && charge.Claims > 0:
		return views.StepCharging
	case charge.State == once.Waiting:
		return views.StepWaiting
	case charge.State == once.Stuck:
		return views.StepNeedsReview
	}
	return views.StepPlaced
}

// isPaymentReceipt reports whether op sends the receipt for the order's initial charge, or a copy of it.
func isPaymentReceipt(op once.Operation) bool {
	chargeID, refundID, ok := receipts.References(op)
	return ok && chargeID == "" && refundID == ""
}

func receiptStep(receipt once.Operation) views.OrderStep {
	switch {
	case receipt.Succeeded():
		return views.StepReceiptSent
	case receipt.State == once.Done:
		return views.StepReceiptFailed
	case receipt.Attempts > 0, receipt.Error != "":
		return views.StepReceiptDelayed
	}
	return views.StepPaid
}

var purposeLabels = map[payments.Purpose]string{
	payments.Balance: "Balance", payments.Partial: "Partial payment", payments.Tip: "Tip",
}

var chargeStateViews = map[payments.ChargeState]views.AdditionalCharge{
	payments.ChargeRequested: {State: "Processing"},
	payments.ChargeStuck:     {State: "Under review"},
	payments.ChargeDeclined:  {State: "Declined", Failed: true},
	payments.ChargeCanceled:  {State: "Canceled", Failed: true},
	payments.ChargeFailed:    {State: "Failed", Failed: true},
}

// addChargesAndRefunds adds a paid order's additional charges and refund totals to v.
func (s *storefront) addChargesAndRefunds(ctx context.Context, v *views.OrderView, order orders.Order) error {
	charges, err := payments.Charges(ctx, s.Pool, order.ID)
	if err != nil {
		return err
	}

	currency := order.Total.Currency
	v.Refunded.Currency, v.Repaid.Currency, v.RefundPending.Currency = currency, currency, currency
	for _, charge := range charges {
		v.Refunded.Amount += charge.Refunded.Amount - charge.Repaid.Amount - charge.RefundPending.Amount
		v.Repaid.Amount += charge.Repaid.Amount
		v.RefundPending.Amount += charge.RefundPending.Amount
		if charge.Purpose == "" {
			continue // the initial charge
		}
		row := chargeStateViews[charge.State]
		row.Label, row.Amount = purposeLabels[charge.Purpose], charge.Amount
		if charge.Reason == payments.ReasonRequiresAction {
			row.State, row.ActionURL = "Authentication required", orderURL(order.PublicID)+"/authenticate"
		}
		v.AdditionalCharges = append(v.AdditionalCharges, row)
	}
	if err := s.addFailedRefunds(ctx, v, order, charges); err != nil {
		return err
	}
	if v.Refunded.Amount+v.Repaid.Amount == 0 {
		return nil
	}
	fully, err := payments.RefundedOrders(ctx, s.Pool, []int64{order.ID})
	v.FullyRefunded = fully[order.ID]
	return err
}

const maxFailedRefunds = 20 // on an order's page

// addFailedRefunds adds a paid order's failed refunds to v. It runs no query if no refund has failed.
func (s *storefront) addFailedRefunds(
	ctx context.Context, v *views.OrderView, order orders.Order, charges []payments.Charge,
) error {
	if !slices.ContainsFunc(charges, func(c payments.Charge) bool { return c.RefundFailed }) {
		return nil
	}
	failed, err := payments.ListRefunds(ctx, s.Pool,
		payments.ListFilter{OrderID: order.ID, State: payments.StateFailed, Limit: maxFailedRefunds})
	if err != nil {
		return err
	}
	for _, refund := range slices.Backward(failed) {
		if refund.ProviderRef != "" { // a refused or abandoned request never became a refund in Stripe
			row := views.FailedRefund{Amount: refund.Amount, Canceled: refund.Canceled()}
			v.FailedRefunds = append(v.FailedRefunds, row)
		}
	}
	v.ChargedBack = slices.ContainsFunc(charges, func(c payments.Charge) bool {
		return c.RefundFailed && slices.ContainsFunc(c.Disputes, payments.Dispute.HasTakenFunds)
	})

	// A debt is an estimate for operators. It only chooses the heading, and its amount is never shown.
	debts, err := payments.Debts(ctx, s.Pool, payments.ExceptionFilter{OrderID: order.ID, Limit: 1})
	v.RefundOutstanding = len(debts) > 0 &&
		slices.ContainsFunc(v.FailedRefunds, func(r views.FailedRefund) bool { return !r.Canceled })
	return err
}

package storefront

import (
	"strconv"
	"time"

	"shop/internal/platform/money"
	"shop/templates/ui"
)

// OrderStep is an order's status as shown to the customer.
type OrderStep string

// A successful order goes through StepPlaced, StepCharging, StepPaid and StepReceiptSent.
const (
	StepPlaced         OrderStep = "placed"
	StepCharging       OrderStep = "charging"
	StepWaiting        OrderStep = "waiting" // the payment's outcome is not known yet
	StepActionRequired OrderStep = "action_required"
	StepDeclined       OrderStep = "declined"
	StepFailed         OrderStep = "failed" // for a reason other than a decline
	StepPaid           OrderStep = "paid"
	StepReceiptSent    OrderStep = "receipt_sent"
	StepReceiptDelayed OrderStep = "receipt_delayed"
	StepReceiptFailed  OrderStep = "receipt_failed"
	StepNeedsReview    OrderStep = "needs_review"
	StepExpired        OrderStep = "expired"
	StepAuthorized     OrderStep = "authorized"
	StepCanceled       OrderStep = "canceled" // the authorization was voided or expired

	// These steps replace StepFailed, StepDeclined and StepExpired if a payment that names the order is an orphan.
	StepOrphaned OrderStep = "orphaned" // the shop has the money
	StepSettled  OrderStep = "settled"  // an operator has stated that nothing more is owed
)

// OrderView is the data of OrderPage and OrderStatus.
type OrderView struct {
	ui.Shell
	Number   string
	PlacedAt time.Time
	Name     string
	Email    string
	Lines    []ui.LineItem

	Address   []string // lines; empty if there is none
	ShippedAt *time.Time
	Tracking  string // shown once shipped

	Total             money.Money
	Captured          money.Money // shown if less than Total
	AdditionalCharges []AdditionalCharge
	Refunded          money.Money // to the card
	Repaid            money.Money // outside Stripe
	RefundPending     money.Money
	FullyRefunded     bool
	FailedRefunds     []FailedRefund
	RefundOutstanding bool // one of FailedRefunds has not been made up for, as far as the shop knows
	ChargedBack       bool // a payment with a failed refund has an open or lost chargeback

	Step          OrderStep
	Message       string // overrides the step's default text
	FailureReason string
	Final         bool   // no further updates are expected
	ActionURL     string // starts 3D Secure authentication
	EventsURL     string // server-sent events: "status" carries OrderStatus, "done" ends the stream
	Notice        ui.Notice

	ReceiptLink  ui.Link // shown once the receipt is sent; set by a hook
	TimelineLink ui.Link // set by a hook
	Scenario     *Panel  // nil unless one was chosen at checkout

	RetryURL string // action of the retry form; empty hides it
	Attempt  int    // posted back to deduplicate retries
	Card     CardView
	Errors   []ui.FieldError
}

// AdditionalCharge is a charge made after checkout, such as a tip.
type AdditionalCharge struct {
	Label     string
	Amount    money.Money
	State     string // empty if it succeeded
	Failed    bool
	ActionURL string // set if 3D Secure authentication is required
}

// FailedRefund is a refund that did not reach the customer. Its cause is not shown: anyone with the order's URL could
// learn that the card was stolen, or that the shop's balance is low.
type FailedRefund struct {
	Amount   money.Money
	Canceled bool
}

// needsInput reports whether the page is waiting for the customer, in which case it must not reload.
func (v OrderView) needsInput() bool {
	return v.offersRetry() || (v.Step == StepActionRequired && v.ActionURL != "")
}

// offersRetry also checks the step, so that a paid order never shows a payment form.
func (v OrderView) offersRetry() bool { return v.paymentFailed() && v.RetryURL != "" }

func (v OrderView) paymentFailed() bool { return v.Step == StepDeclined || v.Step == StepFailed }

func (v OrderView) paid() bool {
	_, ok := receiptMilestones[v.Step]
	return ok
}

// needsStripeJS reports whether the card form is shown or could appear after an update.
func (v OrderView) needsStripeJS() bool {
	return v.offersRetry() || (!v.Final && !v.paid() && v.Step != StepAuthorized)
}

func (v OrderView) partiallyCaptured() bool {
	return v.Captured.Amount > 0 && v.Captured.Amount < v.Total.Amount
}

func (v OrderView) showsReason() bool {
	return v.FailureReason != "" && (v.paymentFailed() || v.Step == StepCanceled)
}

// stateKey lets order.js skip updates that change nothing, which would clear a partly completed form.
func (v OrderView) stateKey() string { return string(v.Step) + "-" + strconv.Itoa(v.Attempt) }

func (v OrderView) head() ui.Head {
	h := ui.Head{
		Title:       "Order " + v.Number,
		Description: "Track your order.",
		Refresh:     (!v.Final || v.Scenario != nil && v.Scenario.Changing) && !v.needsInput(),
	}
	if v.Scenario != nil {
		h.Styles, h.Scripts = v.Scenario.Styles, v.Scenario.Scripts
	}
	if !v.Final && v.EventsURL != "" {
		h.Scripts = append(h.Scripts, "order.js")
	}
	if v.needsStripeJS() {
		h.StripeJS = v.Card.StripeJS
		h.Scripts = append(h.Scripts, "checkout.js")
	}
	return h
}

var stepTexts = map[OrderStep]struct {
	tone          ui.NoticeKind
	heading, text string
}{
	StepPlaced:   {ui.NoticeInfo, "Order placed", "Your payment will be processed in a few seconds."},
	StepCharging: {ui.NoticeInfo, "Processing payment", "You can safely close this page."},
	StepWaiting: {ui.NoticeWarn, "Payment pending",
		"This is taking longer than usual. You will not be charged twice. We will email your receipt."},
	StepActionRequired: {ui.NoticeWarn, "Authentication required", "Your bank needs you to confirm this payment."},
	StepDeclined:       {ui.NoticeDanger, "Card declined", "Your order is saved."},
	StepFailed:         {ui.NoticeDanger, "Payment failed", "Your order is saved."},
	StepPaid:           {ui.NoticeOK, "Payment received", "Your receipt is on its way."},
	StepReceiptSent:    {ui.NoticeOK, "Payment received", "We sent your receipt."},
	StepReceiptDelayed: {ui.NoticeOK, "Payment received",
		"Your receipt email is delayed. You can save this page as your receipt."},
	StepReceiptFailed: {ui.NoticeOK, "Payment received",
		"We could not confirm that your receipt email arrived. Save this page as your receipt."},
	StepNeedsReview: {ui.NoticeWarn, "Order under review",
		"We are reviewing this payment and will email you. You will not be charged twice."},
	StepAuthorized: {ui.NoticeOK, "Order confirmed", "Your card will be charged when the order ships."},
	StepCanceled:   {ui.NoticeInfo, "Order canceled", "Any hold on your card may take a few days to disappear."},
	StepExpired: {ui.NoticeInfo, "Order expired",
		"We did not record a payment in time. If you have already paid, contact us and do not pay again."},
	StepOrphaned: {ui.NoticeWarn, "We have your payment",
		"Do not pay again. Contact us, and we will complete your order or return your payment."},
	StepSettled: {ui.NoticeInfo, "Payment settled", "Do not pay again. " + settledText},
}

// settledText must be true whether the shop kept the payment or repaid it.
const settledText = "Our staff handled this order separately, and nothing more is due. " +
	"If you receive neither your order nor your money, contact us."

func (v OrderView) heading() string {
	if v.FullyRefunded && v.Repaid.Amount > 0 {
		return "Repayment arranged"
	}
	if v.FullyRefunded {
		return "Order refunded"
	}
	if v.RefundOutstanding {
		return "Refund failed"
	}
	if v.ShippedAt != nil {
		return "Order shipped"
	}
	return stepTexts[v.Step].heading
}

func (v OrderView) text() string {
	if v.FullyRefunded && v.Repaid.Amount > 0 {
		// A repayment is recorded before it is sent, and the shop never learns when it arrives.
		return "We could not refund " + v.Repaid.Format() + " to your card, so we have arranged to repay it " +
			"another way. If it does not arrive, contact us."
	}
	if v.FullyRefunded {
		return "Your payment was refunded in full. It may take 5-10 business days to appear on your statement."
	}
	if text := v.failedRefundText(); text != "" {
		return text
	}
	if v.Message != "" {
		return v.Message
	}
	if v.partiallyCaptured() && v.paid() {
		return "We charged " + v.Captured.Format() + " of " + v.Total.Format() + " and released the rest. " +
			stepTexts[v.Step].text
	}
	if v.Step == StepReceiptSent && v.Email != "" {
		return "We sent your receipt to " + v.Email + "."
	}
	return stepTexts[v.Step].text
}

// failedRefundText returns "" unless a refund has failed. It never says what is owed, or that nothing is, because
// the shop's figure is only an estimate.
func (v OrderView) failedRefundText() string {
	switch {
	case len(v.FailedRefunds) == 0:
		return ""
	case v.ChargedBack:
		return "A refund was not completed. The payment was disputed with your bank, which can tell you its status."
	case v.Refunded.Amount+v.Repaid.Amount+v.RefundPending.Amount > 0:
		return "A refund was not completed. The order summary shows your other refunds. If you expect more, contact us."
	}
	return "A refund was not completed. If you still expect a refund, contact us."
}

func (v OrderView) tone() ui.NoticeKind {
	if v.RefundOutstanding {
		return ui.NoticeWarn
	}
	return stepTexts[v.Step].tone
}

// milestone is a point on the progress indicator.
type milestone struct {
	label string
	state string // done, current, paused, failed or ahead
}

// receiptMilestones has an entry for each step of a paid order.
var receiptMilestones = map[OrderStep]milestone{
	StepPaid:           {"Sending receipt", "current"},
	StepReceiptSent:    {"Receipt sent", "done"},
	StepReceiptDelayed: {"Receipt delayed", "paused"},
	StepReceiptFailed:  {"Receipt unconfirmed", "failed"},
}

func (v OrderView) milestones() []milestone {
	placed, payment := milestone{"Placed", "done"}, milestone{"Charging", "current"}
	paid, receipt := milestone{"Paid", "ahead"}, milestone{"Receipt sent", "ahead"}
	switch v.Step {
	case StepWaiting, StepActionRequired, StepNeedsReview:
		payment.state = "paused"
	case StepDeclined, StepFailed, StepExpired, StepCanceled:
		payment = milestone{ui.Label(string(v.Step)), "failed"}
	case StepOrphaned:
		return []milestone{placed, {"Charged", "done"}, {"Under review", "paused"}}
	case StepSettled:
		return []milestone{placed, {"Charged", "done"}, {"Settled", "done"}}
	case StepAuthorized:
		payment, paid = milestone{"Authorized", "done"}, milestone{"Paid on shipment", "paused"}
	}
	if v.paid() {
		payment, paid.state, receipt = milestone{"Charged", "done"}, "done", receiptMilestones[v.Step]
	}
	return []milestone{placed, payment, paid, receipt}
}

// milestoneStateLabels replace the icons for screen readers.
var milestoneStateLabels = map[string]string{
	"done": "complete", "current": "in progress", "paused": "waiting", "failed": "failed", "ahead": "not started",
}

func (s milestone) isCurrent() bool {
	return s.state == "current" || s.state == "paused" || s.state == "failed"
}

// LostOrderView is the data of the page for a payment whose order no longer exists.
type LostOrderView struct {
	ui.Shell
	PublicID string
	Amount   money.Money
	Returned bool
	Settled  bool
}

func (v LostOrderView) heading() string {
	if v.Returned {
		return "Your payment of " + v.Amount.Format() + " was returned"
	}
	if v.Settled {
		return "Your payment of " + v.Amount.Format() + " is settled"
	}
	return "We have your payment of " + v.Amount.Format()
}

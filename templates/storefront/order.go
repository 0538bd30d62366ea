package storefront

import (
	"strconv"
	"strings"
	"time"

	"shop/internal/platform/money"
	"shop/templates/ui"
)

// OrderStep is how far an order has come, as its page tells it.
type OrderStep string

// The steps of an order. The first, StepCharging, StepPaid and StepReceiptSent
// are the journey; the others are where it pauses or ends.
const (
	StepPlaced         OrderStep = "placed"
	StepCharging       OrderStep = "charging"
	StepWaiting        OrderStep = "waiting"         // the provider has not answered; nobody acts twice
	StepActionRequired OrderStep = "action_required" // the bank wants the shopper
	StepDeclined       OrderStep = "declined"
	StepFailed         OrderStep = "failed" // nothing was charged, and no card was declined
	StepPaid           OrderStep = "paid"
	StepReceiptSent    OrderStep = "receipt_sent"
	StepNeedsReview    OrderStep = "needs_review"
	StepExpired        OrderStep = "expired"
	StepAuthorized     OrderStep = "authorized" // the money is held and not taken
	StepCanceled       OrderStep = "canceled"   // the hold ended and nothing was taken
)

// OrderView is the page of one order. Lines and Total are those frozen when
// the order was placed.
type OrderView struct {
	ui.Shell
	PublicID    string // ord_…
	Number      string // what people say on the telephone
	PlacedAt    time.Time
	Lines       []ui.LineItem
	Total       money.Money
	Taken       money.Money        // of the total so far; shown when it is a part
	More        []AdditionalCharge // what else was charged
	Refunded    money.Money        // what went back
	Returning   money.Money        // what is on its way back
	AllBack     bool               // all that was taken went back
	Name        string             // of the buyer
	Email       string
	Step        OrderStep
	Message     string // replaces the usual sentence of the step when not empty
	ReasonWords string // why nothing was charged, in human words
	RetryURL    string // where another card is sent; empty hides the form
	ActionURL   string // the bank's page
	Attempt     int    // number of the charge attempt, sent back with another card
	Final       bool   // nothing more will happen by itself
	EventsURL   string // server-sent events: "status" carries OrderStatus, then "done"
	InboxURL    string // the demo's inbox, linked once the receipt is sent
	Card        CardView
	Errors      []ui.FieldError // field "payment", after a refused retry
	Notice      ui.Notice
}

// AdditionalCharge is a further charge of an order, such as a tip.
type AdditionalCharge struct {
	Label     string
	Amount    money.Money
	State     string // in words, unless it simply was charged
	Void      bool   // nothing was charged
	ActionURL string // the bank's page; empty when the bank asks nothing
}

// waitsForPerson reports whether the page shows something to fill in or to
// follow. Such a page must not reload under the shopper's hands.
func (v OrderView) waitsForPerson() bool {
	return v.offersRetry() || (v.Step == StepActionRequired && v.ActionURL != "")
}

// offersRetry reports whether another card may be tried. The step decides as
// well as the address: a page of a paid order never offers to pay.
func (v OrderView) offersRetry() bool { return v.isUnpaid() && v.RetryURL != "" }

// isUnpaid reports whether the last attempt to pay is over and took nothing.
func (v OrderView) isUnpaid() bool { return v.Step == StepDeclined || v.Step == StepFailed }

// mayTakeCard reports whether this page may yet show the card form.
func (v OrderView) mayTakeCard() bool {
	return v.offersRetry() || (!v.Final && v.Step != StepPaid && v.Step != StepReceiptSent && v.Step != StepAuthorized)
}

// partlyTaken reports whether less than the total was taken.
func (v OrderView) partlyTaken() bool {
	return v.Taken.Amount > 0 && v.Taken.Amount < v.Total.Amount
}

// showsReason reports whether the page says why it came to this.
func (v OrderView) showsReason() bool {
	return v.ReasonWords != "" && (v.isUnpaid() || v.Step == StepCanceled)
}

// stateKey changes whenever the status fragment shows another state, so that
// the script does not replace a form in which someone is typing.
func (v OrderView) stateKey() string { return string(v.Step) + "-" + strconv.Itoa(v.Attempt) }

func (v OrderView) head() ui.Head {
	h := ui.Head{
		Title:       "Order " + v.Number,
		Description: "The progress of your order, from placed to receipt sent.",
		Refresh:     !v.Final && !v.waitsForPerson(),
	}
	if !v.Final && v.EventsURL != "" {
		h.Scripts = append(h.Scripts, "order.js")
	}
	if v.mayTakeCard() {
		h.StripeJS = v.Card.StripeJS
		h.Scripts = append(h.Scripts, "checkout.js")
	}
	return h
}

// spoken is the label in the middle of a sentence.
func (m AdditionalCharge) spoken() string { return strings.ToLower(m.Label) }

// stepWords are the heading, the sentence and the tone of each step.
var stepWords = map[OrderStep]struct {
	heading, text string
	tone          ui.NoticeKind
}{
	StepPlaced: {"Your order is placed", "The charge comes next. It takes a few seconds.", ui.NoticeInfo},
	StepCharging: {"Charging your card",
		"We are asking your bank. You can close this page; the order goes on without it.", ui.NoticeInfo},
	StepWaiting: {"Waiting for the bank",
		"We are still waiting for the bank. You will not be charged twice. You can close this page, we e-mail the receipt.", ui.NoticeWarn},
	StepActionRequired: {"Your bank wants a word",
		"Your bank asks you to confirm this payment. Nothing is charged until you do.", ui.NoticeWarn},
	StepDeclined:    {"The card was declined", "Nothing was charged. Your order is kept.", ui.NoticeDanger},
	StepFailed:      {"The payment did not go through", "Nothing was charged. Your order is kept.", ui.NoticeDanger},
	StepPaid:        {"Paid, thank you", "Your payment went through. The receipt is on its way.", ui.NoticeOK},
	StepReceiptSent: {"Paid, thank you", "We have sent the receipt.", ui.NoticeOK},
	StepNeedsReview: {"A person is looking at this order",
		"Something did not add up, so we stopped and asked a colleague. You will not be charged twice. We will e-mail you.", ui.NoticeWarn},
	StepAuthorized: {"Your order is confirmed",
		"Your bank has set the amount aside. Nothing has been taken yet; the shop takes it when the order is sent.", ui.NoticeOK},
	StepCanceled: {"This order was canceled",
		"Nothing was taken. What your bank had set aside is free again; that can take a few days to show.",
		ui.NoticeInfo},
	StepExpired: {"This order has expired",
		"It was not paid in time and nothing was charged. You are welcome to order again.", ui.NoticeInfo},
}

func (v OrderView) heading() string {
	if v.AllBack {
		return "You have your money back"
	}
	return stepWords[v.Step].heading
}

func (v OrderView) text() string {
	if v.AllBack {
		return "We gave back all that you paid. It can take a few days to show on your card."
	}
	if v.Message != "" {
		return v.Message
	}
	if v.partlyTaken() && (v.Step == StepPaid || v.Step == StepReceiptSent) {
		return "We took " + v.Taken.Format() + " of " + v.Total.Format() + " and released the rest. " +
			stepWords[v.Step].text
	}
	if v.Step == StepReceiptSent && v.Email != "" {
		return "We have sent the receipt to " + v.Email + "."
	}
	return stepWords[v.Step].text
}

func (v OrderView) tone() ui.NoticeKind { return stepWords[v.Step].tone }

// trackStep is one stop on the progress track.
type trackStep struct {
	label string
	state string // done, current, paused, failed or ahead
}

// track lays the order's step onto the four stops of the journey.
func (v OrderView) track() []trackStep {
	labels := []string{"Placed", "Charging", "Paid", "Receipt sent"}
	at, state := 0, "current"
	switch v.Step {
	case StepPlaced:
	case StepCharging:
		at = 1
	case StepWaiting, StepActionRequired, StepNeedsReview:
		at, state = 1, "paused"
	case StepDeclined, StepFailed, StepExpired, StepCanceled:
		at, state = 1, "failed"
		labels[1] = map[OrderStep]string{StepDeclined: "Declined", StepFailed: "Not paid", StepExpired: "Expired",
			StepCanceled: "Canceled"}[v.Step]
	case StepAuthorized:
		at, state = 2, "paused"
		labels[1], labels[2] = "Amount set aside", "Paid when sent"
	case StepPaid:
		at = 3
	case StepReceiptSent:
		at = 4
	}
	steps := make([]trackStep, len(labels))
	for i, label := range labels {
		steps[i] = trackStep{label: label, state: "ahead"}
		if i < at || (v.Step == StepPlaced && i == 0) {
			steps[i].state = "done"
		}
	}
	if v.Step == StepPaid || v.Step == StepReceiptSent {
		steps[1].label = "Charged"
	}
	if v.Step == StepPaid {
		steps[3].label = "Sending receipt"
	}
	switch {
	case v.Step == StepPlaced:
		// Placed is a fact the moment the page exists; the next stop is under way.
		steps[1].state = "current"
	case at < len(steps):
		steps[at].state = state
	}
	return steps
}

// isCurrent reports whether the order stands at this stop.
func (s trackStep) isCurrent() bool {
	return s.state == "current" || s.state == "paused" || s.state == "failed"
}

// spoken says the state of a stop for those who cannot see its mark.
func (s trackStep) spoken() string {
	switch s.state {
	case "done":
		return "done"
	case "current":
		return "in progress"
	case "paused":
		return "waiting"
	case "failed":
		return "stopped"
	}
	return "to come"
}

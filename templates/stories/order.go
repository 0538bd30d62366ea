package stories

import (
	"strconv"

	"shop/templates/admin"
	"shop/templates/email"
	"shop/templates/storefront"
	"shop/templates/ui"
)

func (t teller) orderStories() []Story {
	story := func(name string, v storefront.OrderView) Story { return Story{name, "Order", storefront.OrderPage(v)} }
	declined := t.storyOrder(storefront.StepDeclined)
	declined.ReasonWords, declined.RetryURL = "Your bank says there is not enough money on the card.",
		"/orders/ord_story/retry"
	refused := declined
	refused.Errors = []ui.FieldError{{"payment", "Enter the card again. We never keep it between two tries."}}
	closed := declined
	closed.RetryURL, closed.Final = "", true
	failed := declined
	failed.Step, failed.ReasonWords = storefront.StepFailed, "The payment was not confirmed with the bank in time."
	action := t.storyOrder(storefront.StepActionRequired)
	action.ActionURL = "http://localhost/bank"
	paid := t.storyOrder(storefront.StepPaid)
	sent := t.storyOrder(storefront.StepReceiptSent)
	sent.Final, sent.InboxURL = true, "http://localhost:8025"
	review := t.storyOrder(storefront.StepNeedsReview)
	review.Final = true
	expired := t.storyOrder(storefront.StepExpired)
	expired.Final = true
	held := t.storyOrder(storefront.StepAuthorized)
	held.Final = true
	canceled := t.storyOrder(storefront.StepCanceled)
	canceled.Final, canceled.ReasonWords = true, "The hold on your card ran out before the money was taken."
	more := sent
	more.More = []storefront.AdditionalCharge{{Label: "Tip", Amount: usd(500)},
		{Label: "Tip", Amount: usd(900), State: "Declined, nothing was charged", Void: true},
		{Label: "Part payment", Amount: usd(1200), State: "Waits for your bank", ActionURL: "http://localhost/bank"}}
	more.Refunded = usd(4800)
	part := sent
	part.Taken = usd(4800)
	hostile := t.storyOrder(storefront.StepDeclined)
	hostile.Lines, hostile.Total, hostile.Name, hostile.Email, hostile.ReasonWords = hostileLines(), usd(6400),
		hostileName(), hostileName(), hostileName()
	yen := t.storyOrder(storefront.StepPaid)
	yen.Lines, yen.Total = yenLines(), jpy(14400)
	return []Story{
		story("placed", t.storyOrder(storefront.StepPlaced)),
		story("charging", t.storyOrder(storefront.StepCharging)),
		story("waiting for the bank", t.storyOrder(storefront.StepWaiting)),
		story("bank asks", action),
		story("card declined", declined),
		story("retry refused", refused),
		story("declined for good", closed),
		story("payment failed", failed),
		story("paid", paid),
		story("receipt sent", sent),
		story("part taken", part),
		story("charged further", more),
		story("amount set aside", held),
		story("canceled", canceled),
		story("needs review", review),
		story("expired", expired),
		story("hostile name", hostile),
		story("in yen", yen),
	}
}

func (t teller) storyOrder(step storefront.OrderStep) storefront.OrderView {
	return storefront.OrderView{
		Shell: ui.Shell{Demo: true}, PublicID: "ord_01jdy3m2q8", Number: "1042", PlacedAt: storyNow,
		Lines: storyLines(), Total: storyTotal(), Name: "Ada Lovelace", Email: "ada@example.com", Step: step,
		Attempt:   1,
		EventsURL: "/orders/ord_01jdy3m2q8/events", Card: t.storyCard(storyTotal()),
	}
}

func errorStories() []Story {
	var all []Story
	for _, status := range []int{400, 401, 403, 404, 405, 409, 413, 422, 429, 500, 503} {
		v := ui.ErrorView{Shell: ui.Shell{Demo: true}, Status: status, RequestID: "req_7Hq2mVx0aK"}
		all = append(all, Story{"status " + strconv.Itoa(status), "Error", ui.ErrorPage(v)})
	}
	return append(all,
		Story{"unusual status", "Error", ui.ErrorPage(ui.ErrorView{Status: 418})},
		Story{"on the dashboard", "Error",
			admin.ErrorPage(admin.Shell{Demo: true, SignedIn: true, Path: "/admin/orders/7"}, ui.ErrorView{Status: 404,
				Text: "There is no such order.", RequestID: "req_7Hq2mVx0aK", BackURL: "/admin",
				BackLabel: "Back to the dashboard"})},
		Story{"own words", "Error",
			ui.ErrorPage(ui.ErrorView{Status: 409, Title: "Your cart is empty",
				Text:    "There is nothing to check out. Your last order may have gone through already.",
				BackURL: "/cart", BackLabel: "To the cart"})},
	)
}

func receiptStories() []Story {
	mail := email.Order{Number: "1042", PublicID: "ord_01jdy3m2q8", Name: "Ada Lovelace",
		OrderURL: "http://localhost:8080/orders/ord_01jdy3m2q8", Demo: true}
	plain := email.ReceiptView{Order: mail, PaidAt: storyNow, Lines: storyLines(), Total: storyTotal(),
		Taken: storyTotal()}
	part := plain
	part.Taken = usd(4800)
	yen := plain
	yen.Lines, yen.Total, yen.Taken = yenLines(), jpy(14400), jpy(14400)
	hostile := plain
	hostile.Name, hostile.Lines, hostile.Total, hostile.Taken = hostileName(), hostileLines(), usd(6400), usd(6400)
	refund := email.RefundView{Order: mail, RefundedAt: storyNow, Amount: usd(4800), Paid: storyTotal(),
		Kept: usd(18900)}
	whole := refund
	whole.Amount, whole.Kept = storyTotal(), usd(0)
	charge := email.ChargeView{Order: mail, ChargedAt: storyNow, Amount: usd(4800), Total: storyTotal()}
	tip := charge
	tip.Tip, tip.Amount = true, usd(500)
	failed := email.RefundFailedView{Order: mail, FailedAt: storyNow, Amount: usd(4800)}
	hostileFailed := failed
	hostileFailed.Name = hostileName()
	reminder := email.ReminderView{Order: mail, Lines: storyLines(), Total: storyTotal(),
		Until: storyNow.AddDate(0, 0, 2)}
	hostileReminder := reminder
	hostileReminder.Name, hostileReminder.Lines = hostileName(), hostileLines()
	return []Story{
		{"plain", "Receipt mail", email.ReceiptHTML(plain)},
		{"part of it", "Receipt mail", email.ReceiptHTML(part)},
		{"in yen", "Receipt mail", email.ReceiptHTML(yen)},
		{"hostile name", "Receipt mail", email.ReceiptHTML(hostile)},
		{"part of it", "Refund mail", email.RefundHTML(refund)},
		{"all of it", "Refund mail", email.RefundHTML(whole)},
		{"further charge", "Receipt mail", email.ChargeHTML(charge)},
		{"tip", "Receipt mail", email.ChargeHTML(tip)},
		{"did not arrive", "Refund mail", email.RefundFailedHTML(failed)},
		{"did not arrive, hostile name", "Refund mail", email.RefundFailedHTML(hostileFailed)},
		{"not paid yet", "Reminder mail", email.ReminderHTML(reminder)},
		{"hostile name", "Reminder mail", email.ReminderHTML(hostileReminder)},
	}
}

package fault

// Place is a fault point as a page lists it.
type Place struct {
	Point string
	// Where says in words when it is reached.
	Where string
	// Cut says what a power cut right there leaves, and who goes on.
	Cut string
}

// Places are the points in the order of the journey; docs/order-cycle.md tells each step.
var Places = []Place{
	{"order.commit.before", "before the order commits", "The cart is as it was; the shopper presses Pay again."},
	{"order.commit.after", "after the order has committed, before the answer", "The order is there; a repeated form meets it."},
	{"http-request.commit.before", "before a program's request commits", "Nothing; the same Idempotency-Key starts afresh."},
	{"http-request.commit.after", "after a program's request has committed, before the answer", "The stored answer; the same key gets it."},
	{"relay.commit.before", "before the relay commits", "The message is pending; any relay takes it."},
	{"relay.commit.after", "after the relay has committed", "The operation and its job; a worker takes it."},
	{"charge.claim.after", "the charge is claimed", "A lease that nobody renews; the sweeper sends the charge round again."},
	{"charge.create.after", "Stripe has made the PaymentIntent, its id is not stored", "The next holder finds it in Stripe's list, or sends the same key and gets the stored answer."},
	{"charge.create.recorded", "the id of the PaymentIntent is stored", "The next holder reads it and goes on."},
	{"charge.confirm.after", "the money has moved, nothing is stored", "The next holder reads the PaymentIntent and books it."},
	{"charge.confirm.recorded", "the confirm is stored, the payment is not booked", "The next holder reads the PaymentIntent and books it."},
	{"charge.cancel.after", "the PaymentIntent of a declined charge is canceled, its answer is not stored", "The next holder reads that it is canceled and ends the attempt as was meant."},
	{"charge.cancel.recorded", "the cancel is on the timeline, the attempt is not over", "The next holder reads that it is canceled and ends the attempt as was meant."},
	{"charge.complete.before", "before the booking commits", "Everything rolls back; the next holder books it, once."},
	{"charge.complete.after", "booked, but the job is not acknowledged", "The job comes again and is answered from the stored result."},
	{"receipt-email.claim.after", "the receipt is claimed", "A lease that nobody renews; the sweeper sends it round again."},
	{"receipt-email.smtp.before", "before the mail is handed over", "The next holder sends it."},
	{"receipt-email.smtp.after", "the mail server has taken it, nothing is stored", "The next holder sends it again under the same Message-ID."},
	{"receipt-email.complete.before", "the answer is on the timeline, the receipt is not entered", "The next holder enters it and sends nothing."},
	{"receipt-email.complete.after", "entered, but the job is not acknowledged", "The job comes again and does nothing."},
	{"stripe-event.commit.before", "before an event of Stripe commits", "Nothing; Stripe delivers again."},
	{"stripe-event.commit.after", "after an event has committed, before the answer", "The handled event; the repeat is answered from the stored result."},
	{"stripe-event.claim.after", "an event that waited for its charge is claimed", "A lease that nobody renews; the sweeper sends it round again."},
	{"stripe-event.complete.before", "before the event that waited commits", "Everything rolls back; the next holder applies it, once."},
	{"stripe-event.complete.after", "the event that waited is applied, but the job is not acknowledged", "The job comes again and is answered from the stored result."},
	{"refund.claim.after", "the refund is claimed", "A lease that nobody renews; the sweeper sends it round again."},
	{"refund.refund.after", "Stripe has given the money back, nothing is stored", "The next holder finds it by the operation in its metadata."},
	{"refund.refund.recorded", "the id of the refund is stored", "The next holder reads it and goes on."},
	{"refund.complete.before", "before the refund is booked", "Everything rolls back; the next holder books it, once."},
	{"refund.complete.after", "booked, but the job is not acknowledged", "The job comes again and is answered from the stored result."},
	{"capture.claim.after", "the capture is claimed", "A lease that nobody renews; the sweeper sends it round again."},
	{"capture.capture.after", "the held money is taken, nothing is stored", "The next holder reads the PaymentIntent, which says who took it."},
	{"capture.capture.recorded", "the answer is on the timeline, nothing is booked", "The next holder reads the PaymentIntent, which says who took it."},
	{"capture.complete.before", "before the capture is booked", "Everything rolls back; the next holder books it, once."},
	{"capture.complete.after", "booked, but the job is not acknowledged", "The job comes again and is answered from the stored result."},
	{"void.claim.after", "the void is claimed", "A lease that nobody renews; the sweeper sends it round again."},
	{"void.cancel.after", "the hold is given up, nothing is stored", "The next holder is told that it is canceled, and books that."},
	{"void.cancel.recorded", "the answer is on the timeline, nothing is booked", "The next holder is told that it is canceled, and books that."},
	{"void.complete.before", "before the void is booked", "Everything rolls back; the next holder books it, once."},
	{"void.complete.after", "booked, but the job is not acknowledged", "The job comes again and is answered from the stored result."},
	{"orphan-return.claim.after", "the return of money that no order asked for is claimed", "A lease that nobody renews; the sweeper sends it round again."},
	{"orphan-return.refund.after", "Stripe has given that money back, nothing is stored", "The next holder reads what has gone back and asks for the rest only."},
	{"orphan-return.refund.recorded", "the answer is on the timeline, the money is still on the list", "The next holder reads what has gone back and asks for the rest only."},
	{"orphan-return.cancel.after", "the hold that no order asked for is given up, nothing is stored", "The next holder reads that it is canceled and takes it off the list."},
	{"orphan-return.cancel.recorded", "the answer is on the timeline, the hold is still on the list", "The next holder reads that it is canceled and takes it off the list."},
	{"orphan-return.complete.before", "before the money of nobody is taken off the list", "Everything rolls back; the next holder takes it off, once."},
	{"orphan-return.complete.after", "off the list, but the job is not acknowledged", "The job comes again and is answered from the stored result."},
}

// Find returns the place of a point.
func Find(point string) (Place, bool) {
	for _, p := range Places {
		if p.Point == point {
			return p, true
		}
	}
	return Place{}, false
}

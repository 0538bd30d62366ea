package fault

import "slices"

// Point describes a fault point.
type Point struct {
	Name     string // such as "charge.confirm.after"
	When     string // when it is reached
	Recovery string // what happens after a crash there
}

// Points lists the fault points that can be armed, in the order in which an order reaches them.
var Points = slices.Concat(
	commitPoints("form-submission", "a checkout or dashboard form"),
	commitPoints("http-request", "an API request"),
	[]Point{
		{"relay.commit.before", "before the relay commits", "The message stays pending for the next relay."},
		{"relay.commit.after", "after the relay commits", "The operation and its job are stored; a worker runs it."},
	},
	leasePoints("charge", "the charge", []Point{
		{"charge.create.after", "after Stripe creates the PaymentIntent, before its ID is saved",
			"Retrying with the same key returns the original PaymentIntent."},
		{"charge.checkpoint.after", "after the PaymentIntent's ID is saved",
			"The next worker retrieves the PaymentIntent and continues."},
		{"charge.confirm.after", "after the card is charged, before the payment is recorded",
			"The next worker retrieves the PaymentIntent and records the payment."},
		{"charge.cancel.after", "after a declined PaymentIntent is canceled",
			"The next worker sees the cancellation and records the decline."},
	}),
	leasePoints("receipt-email", "the receipt", []Point{
		{"receipt-email.smtp.before", "before the email is sent", "The next worker sends it."},
		{"receipt-email.smtp.after", "after the mail server accepts the email",
			"The next worker sends it again with the same Message-ID."},
	}),
	commitPoints("stripe-event", "a Stripe event"),
	leasePoints("stripe-event", "a deferred Stripe event", nil),
	leasePoints("refund", "the refund", []Point{
		{"refund.refund.after", "after Stripe creates the refund", "The next worker finds the refund and records it."},
	}),
	leasePoints("capture", "the capture", []Point{
		{"capture.capture.after", "after Stripe captures the payment",
			"The next worker retrieves the PaymentIntent and records the capture."},
	}),
	leasePoints("void", "the void", []Point{
		{"void.cancel.after", "after Stripe cancels the authorization",
			"The next worker sees the cancellation and records the void."},
	}),
	leasePoints("orphan-return", "the return of an orphaned payment", []Point{
		{"orphan-return.refund.after", "after Stripe refunds an orphaned payment",
			"The next worker sees that nothing is left to refund."},
		{"orphan-return.cancel.after", "after Stripe cancels an orphaned authorization",
			"The next worker sees the cancellation and records it."},
	}),
)

// commitPoints returns the points of a local effect.
func commitPoints(kind, label string) []Point {
	return []Point{
		{kind + ".commit.before", "before " + label + " commits", "Nothing is stored, so a retry starts over."},
		{kind + ".commit.after", "after " + label + " commits, before the response is sent",
			"A retry gets the stored response."},
	}
}

// leasePoints returns the points of an external effect: the claim, the given steps and the completion.
func leasePoints(kind, label string, steps []Point) []Point {
	claim := Point{kind + ".claim.after", "after " + label + " is claimed",
		"The lease expires and the sweeper redelivers the operation."}
	return slices.Concat([]Point{claim}, steps, []Point{
		{kind + ".complete.before", "before the result of " + label + " commits",
			"The transaction rolls back and the next worker completes the operation."},
		{kind + ".complete.after", "after the result of " + label + " commits, before the job is acknowledged",
			"The redelivered job is a replay and has no effect."},
	})
}

// Find returns the point with the given name.
func Find(name string) (Point, bool) {
	for _, p := range Points {
		if p.Name == name {
			return p, true
		}
	}
	return Point{}, false
}

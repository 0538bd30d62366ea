package fault

import "slices"

// Points lists the fault points that can be armed, in the order in which an order reaches them. The comments say what
// follows a crash there.
var Points = slices.Concat(
	commitPoints("form-submission"),
	commitPoints("http-request"),
	[]string{
		"relay.commit.before", // the message stays pending for the next relay
		"relay.commit.after",  // the operation and its job are stored, and a worker runs it
	},
	leasePoints("charge",
		"charge.create.after",     // a retry with the same key returns the original PaymentIntent
		"charge.checkpoint.after", // the next worker retrieves the PaymentIntent and continues
		"charge.confirm.after",    // the next worker retrieves the PaymentIntent and records the payment
		"charge.cancel.after",     // the next worker sees the cancellation and records the decline
	),
	leasePoints("receipt-email",
		"receipt-email.smtp.before", // the next worker sends the email
		"receipt-email.smtp.after",  // the next worker sends it again with the same Message-ID
	),
	commitPoints("stripe-event"),
	leasePoints("stripe-event"),
	leasePoints("refund", "refund.refund.after"),    // the next worker finds the refund and records it
	leasePoints("capture", "capture.capture.after"), // the next worker sees the capture and records it
	leasePoints("void", "void.cancel.after"),        // the next worker sees the cancellation and records the void
	leasePoints("orphan-return",
		"orphan-return.refund.after", // the next worker sees that nothing is left to refund
		"orphan-return.cancel.after", // the next worker sees the cancellation and records it
	),
)

// commitPoints returns the points of a local effect.
func commitPoints(kind string) []string {
	return []string{
		kind + ".commit.before", // nothing is stored, so a retry starts over
		kind + ".commit.after",  // a retry gets the stored response
	}
}

// leasePoints returns the points of an external effect: the claim, the given steps and the completion.
func leasePoints(kind string, steps ...string) []string {
	claim := kind + ".claim.after" // the lease expires and the sweeper redelivers the operation
	return slices.Concat([]string{claim}, steps, []string{
		kind + ".complete.before", // the transaction rolls back and the next worker completes the operation
		kind + ".complete.after",  // the redelivered job is a replay and has no effect
	})
}

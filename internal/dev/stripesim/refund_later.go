package stripesim

// refundTime is how long a refund takes that does not end at once, in seconds.
const refundTime = 30

// follow sets a new refund on the course that its card has.
func (f *refund) follow(course refundCourse, now int64) {
	switch course {
	case refundSucceeds:
		f.Status, f.Sim = "pending", refundSim{Then: "succeeded", At: now + refundTime}
	case refundFails:
		f.Sim = refundSim{Then: "failed", At: now + refundTime}
	}
}

// moveRefunds lets refunds go on that have taken their time.
func (c *call) moveRefunds() {
	for i := len(c.acct.refunds.rows) - 1; i >= 0; i-- {
		if f := c.acct.refunds.rows[i]; f.Sim.Then != "" && f.Sim.At <= c.now {
			c.moveRefund(f)
		}
	}
}

func (c *call) moveRefund(stored *refund) {
	f := *stored
	f.Status, f.Sim = stored.Sim.Then, refundSim{}
	if f.Status == "failed" {
		// The bank sent the money back: it is the merchant's again, and can be refunded again.
		ch := *c.acct.charges.get(f.Charge)
		ch.AmountRefunded -= f.Amount
		ch.Refunded = false
		c.put(&ch)
		f.FailureReason = ptr("expired_or_canceled_card")
		f.FailureTransaction = c.book(f.Amount, f.Currency, "refund_failure", f.ID, true)
	}
	c.put(&f)
	c.emit("charge.refund.updated", &f)
	c.emit("refund.updated", &f)
	if f.Status == "failed" {
		c.emit("refund.failed", &f)
	}
}

package once

// HoldGroups makes claims and checkpoints queue, as they do while a statement runs. queued counts them.
func (c *Client) HoldGroups() (queued func() int, release func()) {
	groups := []*group{&c.claims, &c.checkpoints}
	for _, g := range groups {
		g.mu.Lock()
		g.sending = true
		g.mu.Unlock()
	}
	queued = func() (n int) {
		for _, g := range groups {
			g.mu.Lock()
			n += len(g.queue)
			g.mu.Unlock()
		}
		return n
	}
	return queued, func() {
		for _, g := range groups {
			go g.drain()
		}
	}
}

// WritesUnderALease holds the statements that only a lease holder may apply.
var WritesUnderALease = []string{checkpointSQL, heartbeatSQL, completeSQL, releaseSQL}

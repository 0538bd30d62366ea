package once

import (
	"context"
	"errors"
	"runtime"
	"time"
)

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

// Heartbeat sends one heartbeat for op's lease. It also returns any cause with which a handler would be interrupted.
func (op *Op) Heartbeat() error {
	h := heartbeat{client: op.client}
	var cause error
	err := h.renew(op.client.db, map[*lease]context.CancelCauseFunc{op.lease: func(err error) { cause = err }})
	return errors.Join(err, cause)
}

// UntilDue returns how long the sweeper would wait.
func (c *Client) UntilDue(ctx context.Context) (time.Duration, error) {
	return c.untilDue(ctx, c.kinds())
}

// AwaitHandlerReturn returns once the handler has returned, or Lease.Finish has been called.
func (op *Op) AwaitHandlerReturn() {
	for closed := false; !closed; runtime.Gosched() {
		op.gate.mu.Lock()
		closed = op.gate.closed
		op.gate.mu.Unlock()
	}
}

// StallCommits cancels the client's commits in progress, as the heartbeat does when a commit has stalled.
func StallCommits(c *Client) {
	c.heartbeat.mu.Lock()
	defer c.heartbeat.mu.Unlock()
	for w := range c.heartbeat.watches {
		w.cancel(errStalled)
	}
}

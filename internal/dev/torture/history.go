package torture

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// history records what clients and operators sent and received. The audit compares the shop against it.
// A request is recorded before it is sent, because it may take effect without a response.
type history struct {
	purchases list[*purchase]
	refunds   list[*refundRequest]
	resends   counter // requested receipt resends, by recipient
	abandons  counter // requests to abandon an operation, by key
	lostAcks  counter // Stripe events that were acknowledged without being stored, by ID
	faults    counter // by name; countFaults adds those that other processes record
	problems  list[string]

	shipmentsSent, shipmentsAccepted counter // requests, by order public ID

	orderStarts list[time.Time] // of the workload's purchases

	lastNumber      atomic.Int64 // of a purchase
	confirmed       atomic.Int64 // purchases that received an order ID or were out of stock
	retries         atomic.Int64
	duplicates      atomic.Int64 // requests deliberately sent twice
	authentications atomic.Int64 // completed 3D Secure challenges
	actions         atomic.Int64 // accepted dashboard actions
}

// purchase is one intended order. Only the client that places it modifies it.
type purchase struct {
	number        int
	email         string // unique, so it identifies the order even if every response is lost
	product       product
	quantity      int
	card          string
	browser       bool   // use the storefront rather than the API
	manualCapture bool   // authorize first, then capture or void
	ships         bool   // then ship this order if it is authorized, or else a recently paid one
	challenge     string // the response to 3D Secure: "approve", "fail", or empty to abandon it

	orderID string   // from the shop's response; empty until then
	soldOut bool     // the shop refused the order for lack of stock
	allowed []string // acceptable final states of the order
}

func (p *purchase) total() int64 { return p.product.Price * int64(p.quantity) }

// allow accepts one more final state, before a request that may or may not take effect.
func (p *purchase) allow(state string) { p.allowed = append(p.allowed, state) }

// expect accepts only one final state.
func (p *purchase) expect(state string) { p.allowed = []string{state} }

// refundRequest is one intended refund.
type refundRequest struct {
	reason   string // unique, so it identifies the refund whichever ID the shop assigns
	amount   int64  // in minor units
	accepted bool
}

func (r *run) nextNumber() int { return int(r.history.lastNumber.Add(1)) }

// problem records a defect, which fails the run.
func (r *run) problem(format string, args ...any) {
	r.history.problems.add(fmt.Sprintf(format, args...))
}

// list is an append-only slice that is safe for concurrent use.
type list[T any] struct {
	mu    sync.Mutex
	items []T
}

func (l *list[T]) add(item T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.items = append(l.items, item)
}

func (l *list[T]) all() []T {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clip(l.items)
}

func (l *list[T]) len() int { return len(l.all()) }

// counter is a set of named, positive counts that is safe for concurrent use.
type counter struct {
	mu     sync.Mutex
	counts map[string]int
}

func (c *counter) add(name string, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts == nil {
		c.counts = map[string]int{}
	}
	if n > 0 {
		c.counts[name] += n
	}
}

func (c *counter) all() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := map[string]int{}
	maps.Copy(counts, c.counts)
	return counts
}

package mailsim

import (
	"fmt"
	"slices"
	"sync"
)

// Fault kinds. See docs/mail-sim.md.
const (
	faultAcceptThenDrop  = "accept_then_drop"  // store the message, then disconnect without responding
	faultRejectRcpt      = "reject_rcpt"       // SMTP 550 or HTTP 422
	faultMailboxFull     = "mailbox_full"      // SMTP 552
	faultMailboxTempfail = "mailbox_tempfail"  // SMTP 452
	faultRejectSender    = "reject_sender"     // SMTP 504 or HTTP 403
	faultTempfail        = "tempfail"          // SMTP 451 or HTTP 500
	faultHang            = "hang"              // block until faults are cleared or the client disconnects
	faultRefuse          = "refuse_connection" // close a new or reused SMTP connection
	faultRateLimit       = "rate_limit"        // HTTP 429
	faultErrorWithEffect = "error_with_effect" // store the message, then return HTTP 500
)

var faultKinds = []string{
	faultAcceptThenDrop, faultRejectRcpt, faultMailboxFull, faultMailboxTempfail, faultRejectSender, faultTempfail,
	faultHang, faultRefuse, faultRateLimit, faultErrorWithEffect,
}

// Fault is an injected failure. It is the request body of POST /api/faults.
type Fault struct {
	Kind  string `json:"kind"`
	Count int    `json:"count"`           // remaining occurrences
	Match string `json:"match,omitempty"` // substring of an address; empty matches all
}

const maxFaultCount = 1_000_000

func (f Fault) validate() error {
	if !slices.Contains(faultKinds, f.Kind) {
		return fmt.Errorf("kind is %q, expected one of %q", f.Kind, faultKinds)
	}
	if f.Count < 1 || f.Count > maxFaultCount {
		return fmt.Errorf("count is %d, expected 1 to %d", f.Count, maxFaultCount)
	}
	if f.Kind == faultRefuse && f.Match != "" {
		return fmt.Errorf("%s does not support match: it occurs before any address is sent", faultRefuse)
	}
	return nil
}

// faults holds the active faults, oldest first.
type faults struct {
	mu       sync.Mutex
	active   []Fault
	hanging  int
	released chan struct{} // closed to resume hanging requests
}

func newFaults() *faults { return &faults{released: make(chan struct{})} }

func (f *faults) add(fault Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.active = append(f.active, fault)
}

// trigger reports whether a fault of this kind applies to any of the addresses, and decrements its count.
func (f *faults) trigger(kind string, addresses ...string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.triggerLocked(kind, addresses)
}

func (f *faults) triggerLocked(kind string, addresses []string) bool {
	for i := range f.active {
		fault := &f.active[i]
		if fault.Kind != kind || (fault.Match != "" && !anyContainsFold(addresses, fault.Match)) {
			continue
		}
		if fault.Count--; fault.Count == 0 {
			f.active = slices.Delete(f.active, i, i+1)
		}
		return true
	}
	return false
}

// isActive reports whether there is a fault of this kind, without decrementing its count.
func (f *faults) isActive(kind string) bool {
	active, _ := f.state()
	return slices.ContainsFunc(active, func(fault Fault) bool { return fault.Kind == kind })
}

// startHang triggers faultHang, or returns nil if none applies.
// The caller waits for the channel to close and then calls endHang.
func (f *faults) startHang(addresses ...string) <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.triggerLocked(faultHang, addresses) {
		return nil
	}
	f.hanging++
	return f.released
}

func (f *faults) endHang() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hanging--
}

// clear removes all faults and resumes hanging requests.
func (f *faults) clear() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.active = nil
	close(f.released)
	f.released = make(chan struct{})
}

// state returns the active faults and the number of hanging requests.
func (f *faults) state() ([]Fault, int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.active), f.hanging
}

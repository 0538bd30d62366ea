package oncetest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
)

// point is a moment in a subtest at which Run can inject a fault, such as an HTTP request. The first subtest records
// the points that it reaches, and Run derives the scenarios with faults from them.
type point struct {
	kind pointKind
	name string
	nth  int // how many earlier points have the same name

	inWork       bool // the function passed to Do was running
	afterRestore bool
}

type pointKind int

const (
	stepPoint     pointKind = iota // between two steps of an operation
	readPoint                      // an HTTP request that changes nothing
	writePoint                     // any other HTTP request
	responsePoint                  // a call of Env.Response
)

func (p point) mayHaveEffect() bool { return p.kind == writePoint || p.kind == responsePoint }

// fault is what happens at a point. The zero value is no fault.
type fault struct {
	executed bool  // the provider gets the request
	err      error // replaces the response
	status   int   // replaces the response with one of this HTTP status
	bodyErr  error // ends the real response halfway through its body
	outage   bool  // every later request is dropped, until the environment ends the outage
}

var (
	errCrash   = errors.New("oncetest: injected crash")
	errDropped = fmt.Errorf("oncetest: the request did not arrive: %w", io.ErrUnexpectedEOF)
	errTimeout = timeoutError{}

	// These have the types that package net returns, because handlers test for them.
	errRefused = &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	errNoHost  = &net.OpError{Op: "dial", Net: "tcp", Err: &net.DNSError{
		Err: "no such host", Name: "provider", IsNotFound: true,
	}}
	errDialTimeout = &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}
	errReset       = &net.OpError{Op: "read", Net: "tcp", Err: os.NewSyscallError("read", syscall.ECONNRESET)}
)

// timeoutError passes each of the usual tests for a timeout.
type timeoutError struct{}

func (timeoutError) Error() string   { return "oncetest: the response was lost: timeout" }
func (timeoutError) Timeout() bool   { return true }
func (timeoutError) Temporary() bool { return true }
func (timeoutError) Unwrap() error   { return context.DeadlineExceeded }

// trial records the points that a subtest reaches, and fails the one that its scenario names.
type trial struct {
	scenario

	mu      sync.Mutex
	state   trialState
	reached []point
	firedAt int    // the length of reached when the fault occurred, or 0
	request string // identifies the request that the fault has hit
	faults  int    // how many faults have occurred, counting scenario.fault and each of scenario.then
}

type trialState struct {
	inDo, inWork bool
	restored     bool
	outage       bool
}

func (t *trial) hook(_ context.Context, name string) error { return t.reach(stepPoint, name, "").err }

// reach records that the subtest has come to a point, and returns the fault to inject there, if any. request identifies
// an HTTP request, so that reach can recognize its retries and give them the faults in scenario.then.
func (t *trial) reach(kind pointKind, name, request string) fault {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.state.inDo {
		return fault{}
	}
	p := point{kind: kind, name: name, inWork: t.state.inWork, afterRestore: t.state.restored}
	for _, earlier := range t.reached {
		if earlier.name == name {
			p.nth++
		}
	}
	t.reached = append(t.reached, p)
	switch {
	case p.name == t.at.name && p.nth == t.at.nth:
		t.firedAt, t.request, t.faults = len(t.reached), request, 1
		t.state.outage = t.fault.outage
		return t.fault
	case t.faults > 0 && t.faults <= len(t.then) && request == t.request:
		t.faults++
		return t.then[t.faults-2]
	case t.state.outage && kind != stepPoint:
		return fault{err: errDropped}
	}
	return fault{}
}

func (t *trial) update(change func(*trialState)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change(&t.state)
}

// withoutFaults calls f, during which no point is recorded or failed.
func (t *trial) withoutFaults(f func()) {
	var inDo bool
	t.update(func(s *trialState) { inDo, s.inDo = s.inDo, false })
	defer t.update(func(s *trialState) { s.inDo = inDo })
	f()
}

func (t *trial) inOutage() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.state.outage
}

func (t *trial) points() []point {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.reached)
}

// afterFault returns the points that were reached after the fault, and whether the fault has occurred.
func (t *trial) afterFault() (_ []point, fired bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.reached[t.firedAt:]), t.firedAt > 0
}

// injected returns how many faults have occurred. An outage counts as one.
func (t *trial) injected() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.faults
}

func (t *trial) fired() bool { return t.injected() > 0 }

package oncetest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
)

// point is a place at which a fault is possible.
type point struct {
	kind pointKind
	name string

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
	status   int   // likewise
	outage   bool  // every later request is dropped, until the environment ends the outage
}

var (
	errCrash   = errors.New("oncetest: injected crash")
	errDropped = fmt.Errorf("oncetest: the request did not arrive: %w", io.ErrUnexpectedEOF)
	errTimeout = timeoutError{}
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
}

type trialState struct {
	inDo, inWork bool
	restored     bool // during this call of Do
	outage       bool
}

func (t *trial) hook(_ context.Context, name string) error { return t.reach(stepPoint, name).err }

func (t *trial) reach(kind pointKind, name string) fault {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.state.inDo {
		return fault{}
	}
	t.reached = append(t.reached, point{kind, name, t.state.inWork, t.state.restored})
	switch {
	case len(t.reached) == t.at:
		t.state.outage = t.fault.outage
		return t.fault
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

func (t *trial) fired() bool { return t.at > 0 && len(t.points()) >= t.at }

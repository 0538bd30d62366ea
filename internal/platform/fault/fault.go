// Package fault makes the program fail on purpose at named points of the
// journey, so that a test, a torture run or a reader can see what recovery does.
//
// A point is one call of At. Unless a process was started with SHOP_FAULTS_DIR the
// call is one comparison with nil.
package fault

import (
	"context"
	"errors"
	"sync/atomic"
)

// Mode is what happens at a point.
type Mode string

// The modes.
const (
	// Error makes the step fail. After a step it makes one fail that was done.
	Error Mode = "error"
	// Delay lets the step wait.
	Delay Mode = "delay"
	// Freeze stops the whole process and lets it go on later: SIGSTOP, SIGCONT.
	Freeze Mode = "freeze"
	// Exit ends the process as kill -9 does: nothing after the point runs.
	Exit Mode = "exit"
)

// Modes lists the modes as a page offers them.
var Modes = []Mode{Error, Delay, Freeze, Exit}

// ErrInjected is what a step returns that was made to fail.
var ErrInjected = errors.New("this step was made to fail")

// Source gives out what is armed.
type Source interface {
	// Take uses up one fault that is armed for a point; false when there is none.
	// The context may say what is struck.
	Take(ctx context.Context, point string) (Fault, bool)
}

// active is nil in every process in which nothing can be armed.
var active atomic.Pointer[Source]

// Enable lets faults of a source strike in this process from now on. A source
// in the context comes first; nil lets only those strike.
func Enable(s Source) {
	if s == nil {
		s = none{}
	}
	active.Store(&s)
}

type none struct{}

func (none) Take(context.Context, string) (Fault, bool) { return Fault{}, false }

type scopeKey struct{}

// With returns a context in which the faults of a source strike, so that tests
// beside each other do not meet each other's.
func With(ctx context.Context, s Source) context.Context {
	return context.WithValue(ctx, scopeKey{}, s)
}

type aboutKey struct{}

// About returns a context that says which operation is worked on, so that whoever
// looks at a strike finds what became of it.
func About(ctx context.Context, operation string) context.Context {
	if active.Load() == nil {
		return ctx
	}
	return context.WithValue(ctx, aboutKey{}, operation)
}

// At is a fault point: moment is "before" or "after" a step of a part of the
// program. It returns ErrInjected when the step shall fail.
func At(ctx context.Context, part, step, moment string) error {
	if s := active.Load(); s != nil {
		return strike(ctx, *s, Name(part, step, moment))
	}
	return nil
}

// Name is how a point is called.
func Name(part, step, moment string) string { return part + "." + step + "." + moment }

func strike(ctx context.Context, everywhere Source, point string) error {
	source := everywhere
	if scoped, ok := ctx.Value(scopeKey{}).(Source); ok {
		source = scoped
	}
	f, armed := source.Take(ctx, point)
	if !armed {
		return nil
	}
	return f.happen(ctx)
}

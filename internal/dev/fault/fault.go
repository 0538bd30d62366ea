// Package fault injects failures at named points, for tests, torture runs and the lab.
//
// Each call of [faultpoint.At] is a fault point, once [Enable] has been called. [Points] lists the points, and a [Dir]
// arms them across processes.
package fault

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"once"
	"shop/internal/platform/faultpoint"
	"shop/internal/platform/postgres"
)

// Mode is a type of failure.
type Mode string

// Failure modes.
const (
	Error  Mode = "error"  // the point returns ErrInjected
	Delay  Mode = "delay"  // the point blocks
	Freeze Mode = "freeze" // the process is suspended with SIGSTOP and resumed later
	Exit   Mode = "exit"   // the process is killed with SIGKILL
)

// Modes lists all modes.
var Modes = []Mode{Error, Delay, Freeze, Exit}

// ErrInjected is the error of a fault in Error mode.
var ErrInjected = errors.New("injected fault")

// Fault is a failure that triggers once at one point.
type Fault struct {
	Point string        `json:"point"`
	Mode  Mode          `json:"mode"`
	For   time.Duration `json:"for,omitempty"` // length of a delay or freeze
	// Operation, if set, limits the fault to the operation with this key. Freeze and Exit still affect the whole
	// process. To freeze only the operation, use a Delay longer than the lease, which is not renewed during [Hook] as
	// once.Hooks.Fault. It is renewed while a handler calls [faultpoint.At].
	Operation string `json:"operation,omitempty"`
	// Do replaces the mode's behavior, so that a test can stop one goroutine instead of the process.
	Do func() error `json:"-"`
}

// Validate checks the point, mode and duration.
func (f Fault) Validate() error {
	if !slices.Contains(Points, f.Point) {
		return fmt.Errorf("%q is not a fault point", f.Point)
	}
	switch f.Mode {
	case Error, Exit:
		return nil
	case Delay, Freeze:
		if f.For <= 0 || f.For > 10*time.Minute {
			return fmt.Errorf("invalid %s duration %s: must be positive and at most 10 minutes", f.Mode, f.For)
		}
		return nil
	}
	return fmt.Errorf("%q is not a mode; expected one of %v", f.Mode, Modes)
}

// Source supplies armed faults.
type Source interface {
	// Take removes and returns a fault that is armed at point, if there is one.
	Take(ctx context.Context, point string) (Fault, bool)
}

var enabled atomic.Pointer[Source]

// Enable turns fault injection on for this process. If s is nil, only sources set by [With] apply.
func Enable(s Source) {
	enabled.Store(&s)
	faultpoint.SetHook(Hook)
}

type (
	sourceKey    struct{}
	operationKey struct{}
)

// With returns a context that uses s instead of the process's source, which isolates parallel tests.
func With(ctx context.Context, s Source) context.Context {
	return context.WithValue(ctx, sourceKey{}, s)
}

// withOperation returns a context that belongs to the operation with the given key. See Fault.Operation.
func withOperation(ctx context.Context, operation string) context.Context {
	return context.WithValue(ctx, operationKey{}, operation)
}

// Hooks are the shop's hooks for a test's once.Client.
var Hooks = once.Hooks{InTx: postgres.InTx, Fault: Hook}

// Hook triggers the fault armed at point, if any.
func Hook(ctx context.Context, point string) error {
	global := enabled.Load()
	if global == nil {
		return nil
	}

	if key := once.KeyFromContext(ctx); key != "" {
		ctx = withOperation(ctx, string(key))
	}
	source, ok := ctx.Value(sourceKey{}).(Source)
	if !ok {
		source = *global
	}
	if source == nil {
		return nil
	}
	if f, ok := source.Take(ctx, point); ok {
		return f.trigger(ctx)
	}
	return nil
}

func (f Fault) trigger(ctx context.Context) error {
	if f.Do != nil {
		return f.Do()
	}

	switch f.Mode {
	case Error:
		return fmt.Errorf("at %s: %w", f.Point, ErrInjected)
	case Delay:
		select {
		case <-time.After(f.For):
		case <-ctx.Done():
		}
	case Freeze:
		return freeze(f.For)
	case Exit:
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	}
	return nil
}

// freeze suspends this process for d. A child process sends the SIGCONT.
func freeze(d time.Duration) error {
	until := time.Now().Add(d)
	resume := exec.Command("/bin/sh", "-c", `sleep "$1"; kill -CONT "$2"`, "resume",
		fmt.Sprintf("%.3f", d.Seconds()), strconv.Itoa(os.Getpid()))
	resume.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := resume.Start(); err != nil {
		return fmt.Errorf("scheduling the end of a freeze: %w", err)
	}
	go func() { _ = resume.Wait() }()

	if err := syscall.Kill(os.Getpid(), syscall.SIGSTOP); err != nil {
		return fmt.Errorf("freezing the process: %w", err)
	}
	// SIGSTOP is asynchronous. Without the sleep, this thread could run past the fault point.
	time.Sleep(time.Until(until))
	return nil
}

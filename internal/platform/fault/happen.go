package fault

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"
)

// Fault is one misbehaviour at one point, for one time.
type Fault struct {
	Point string `json:"point"`
	Mode  Mode   `json:"mode"`
	// For is how long a delay or a freeze lasts.
	For time.Duration `json:"for,omitempty"`
	// Do is what happens instead, for a test inside one process: it can end or
	// hold the goroutine in which the process would have died or been frozen.
	Do func() error `json:"-"`
}

// Validate says what is wrong with a fault.
func (f Fault) Validate() error {
	if _, known := Find(f.Point); !known {
		return fmt.Errorf("%q is not a fault point", f.Point)
	}
	switch f.Mode {
	case Error, Exit:
		return nil
	case Delay, Freeze:
		if f.For <= 0 || f.For > 10*time.Minute {
			return fmt.Errorf("a %s lasts %s; give more than nothing and at most 10 minutes", f.Mode, f.For)
		}
		return nil
	}
	return fmt.Errorf("%q is not a mode; expected one of %v", f.Mode, Modes)
}

// happen does it.
func (f Fault) happen(ctx context.Context) error {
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
		// No handler can run, no connection is closed in order: a kill is a kill.
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	}
	return nil
}

// freeze stops this process as a suspended machine is stopped. Somebody else has
// to wake it, so a small process is started first that does.
func freeze(d time.Duration) error {
	pid := strconv.Itoa(os.Getpid())
	alarm := exec.Command("/bin/sh", "-c", `sleep "$1"; kill -CONT "$2"`, "alarm", strconv.FormatFloat(d.Seconds(), 'f', 3, 64), pid)
	alarm.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	until := time.Now().Add(d)
	if err := alarm.Start(); err != nil {
		return fmt.Errorf("setting the alarm before a freeze: %w", err)
	}
	defer func() { go func() { _ = alarm.Wait() }() }()
	if err := syscall.Kill(os.Getpid(), syscall.SIGSTOP); err != nil {
		return fmt.Errorf("freezing: %w", err)
	}
	// The kernel stops one thread after the other, and this one may run on for some
	// milliseconds: enough to record what shall not be recorded before the freeze.
	time.Sleep(time.Until(until))
	return nil
}

package once

import (
	"context"
	"errors"
	"runtime/debug"
	"time"
)

var errLeftBehind = errors.New("the handler ignored its context and has not returned")

// awaitedPanic carries a panic from the goroutine that await started to await's caller. It includes the original stack,
// which panicking again would lose.
type awaitedPanic struct {
	value any
	stack []byte
}

// await calls fn and returns its results. If fn panics, await panics with an awaitedPanic.
//
// fn runs in another goroutine, so that code that ignores its context cannot block the caller forever. Once ctx is
// done, fn has the grace period to return. After that, await returns errLeftBehind and leaves fn running.
func await(ctx context.Context, grace time.Duration, fn func() (any, error)) (any, error) {
	type outcome struct {
		result any
		err    error
		panic  *awaitedPanic
	}
	done := make(chan outcome, 1)
	go func() {
		o := outcome{err: errors.New("the handler's goroutine has exited")}
		defer func() {
			if value := recover(); value != nil {
				o.panic = &awaitedPanic{value, debug.Stack()}
			}
			done <- o
		}()
		o.result, o.err = fn()
	}()

	patience, cancel := withGrace(ctx, grace)
	defer cancel()
	select {
	case o := <-done:
		if o.panic != nil {
			panic(*o.panic)
		}
		return o.result, o.err
	case <-patience.Done():
		return nil, errLeftBehind
	}
}

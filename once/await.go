package once

import (
	"context"
	"errors"
	"runtime/debug"
	"time"
)

var errLeftBehind = errors.New("the handler ignored its context and has not returned")

// awaitedPanic is a panic that await has passed on, with the stack on which it began.
type awaitedPanic struct {
	value any
	stack []byte
}

// await calls fn in another goroutine, and returns its results or passes on its panic. If fn is still running grace
// after ctx is done, await returns errLeftBehind.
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

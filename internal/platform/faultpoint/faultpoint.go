// Package faultpoint marks the places where a crash is worth testing, such as just before and after a commit.
//
// The points do nothing in the production program, which never calls [SetHook]. Package dev/fault injects the failures.
package faultpoint

import (
	"context"
	"sync/atomic"
)

var hook atomic.Pointer[func(ctx context.Context, point string) error]

// SetHook makes [At] call fn in this process.
func SetHook(fn func(ctx context.Context, point string) error) { hook.Store(&fn) }

// At marks the point "<component>.<step>.<before or after>". It also serves as once.Hooks.Fault.
func At(ctx context.Context, point string) error {
	if fn := hook.Load(); fn != nil {
		return (*fn)(ctx, point)
	}
	return nil
}

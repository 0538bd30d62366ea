package ui

import "context"

// Demo holds the destinations of the demo bar that depend on the configuration. Empty ones are omitted.
type Demo struct{ LabURL, InboxURL, StripeURL string }

type demoKey struct{}

// WithDemo returns a context in which pages render as part of the demo.
func WithDemo(ctx context.Context, d Demo) context.Context {
	return context.WithValue(ctx, demoKey{}, d)
}

// IsDemo reports whether the page is part of the demo.
func IsDemo(ctx context.Context) bool { return ctx.Value(demoKey{}) != nil }

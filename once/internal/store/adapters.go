package store

import (
	"context"
)

// EventRecordPrefix precedes a route's name in the kind of its records of Stripe's events. It is part of their keys,
// and dates from when only the events that needed a retry were recorded.
const EventRecordPrefix = "stripe-event-retry:"

// ReasonConflictingEvent is oncestripe.ReasonConflictingEvent.
const ReasonConflictingEvent = "conflicting_event"

type withoutEffects struct{}

// WithoutEffects returns a context under which an Op refuses to send requests.
func WithoutEffects(ctx context.Context) context.Context {
	return context.WithValue(ctx, withoutEffects{}, true)
}

// IsWithoutEffects reports whether ctx comes from [WithoutEffects].
func IsWithoutEffects(ctx context.Context) bool { return ctx.Value(withoutEffects{}) != nil }

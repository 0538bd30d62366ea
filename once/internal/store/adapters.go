package store

import (
	"context"
)

// EventRecordPrefix and a route's name form the kind of the operations in which package oncestripe records that
// route's events. The word "retry" dates from when only events that needed a retry were recorded. The prefix cannot
// change, because the kind is part of every operation's key.
const EventRecordPrefix = "stripe-event-retry:"

// ReasonConflictingEvent is the reason why a Stripe event's record is stuck when the event may contradict or repeat
// earlier work. It copies oncestripe.ReasonConflictingEvent, so that onceadmin need not import that package.
const ReasonConflictingEvent = "conflicting_event"

type withoutEffects struct{}

// WithoutEffects returns a context under which a once.Op refuses to send requests to a provider. Package oncestripe
// passes it to Sync handlers. They may run several times for one change at Stripe, and would repeat any effect.
func WithoutEffects(ctx context.Context) context.Context {
	return context.WithValue(ctx, withoutEffects{}, true)
}

// IsWithoutEffects reports whether ctx comes from [WithoutEffects].
func IsWithoutEffects(ctx context.Context) bool { return ctx.Value(withoutEffects{}) != nil }

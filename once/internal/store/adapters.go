package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// The packages that own these set them, so that the library's others need no exported name.
var (
	// DBOf returns the database of a *once.Op or a *once.Client, in the client's schema.
	DBOf func(owner any) DB
	// PoolOf returns the pool of a *once.Client.
	PoolOf func(client any) *pgxpool.Pool
	// RunTasks runs the tasks of a *once.Client that are due, and no operation.
	RunTasks func(ctx context.Context, client any)
	// AddTask is Client.Every for the client of a *once.Op, and is safe at any time. A repeated name is ignored.
	AddTask func(op any, name string, interval time.Duration, run func(context.Context) error)
	// LookupFailed returns what a once.Step returns for a *once.Op when its Lookup fails with err.
	LookupFailed func(op any, err error) error
	// CustomRoute returns an oncestripe.Route. See stripeshared.Route.
	CustomRoute func(name string, since time.Time, handle func(context.Context, []byte) error, types []string) any
)

// Package onceadmin sets these for package adminshared. op is a once.Operation.
var (
	// Resume is adminshared.Resume.
	Resume func(ctx context.Context, db DB, op any) error
	// RefuseToResume returns the reason, if any, why Resume does not apply to op.
	RefuseToResume func(op any, now time.Time) error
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

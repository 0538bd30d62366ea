package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

type (
	waitLimitKey struct{}
	endWaitKey   struct{}
)

// WithWaitLimit returns a context in which each wait for a connection, and each statement, fails with a transient
// error after limit. Unlike a deadline, it suits work of any length, such as a stream or an export. It applies to
// pools that have a Monitor.
func WithWaitLimit(ctx context.Context, limit time.Duration) context.Context {
	return context.WithValue(ctx, waitLimitKey{}, limit)
}

// waitTracer ends waits for the database. pgx runs each call with the context that its tracer returns.
type waitTracer struct{ monitor *Monitor }

func startWait(ctx context.Context) (context.Context, context.CancelFunc) {
	if limit, ok := ctx.Value(waitLimitKey{}).(time.Duration); ok {
		return context.WithTimeout(ctx, limit)
	}
	return ctx, func() {}
}

func startStatement(ctx context.Context) context.Context {
	ctx, cancel := startWait(ctx)
	return context.WithValue(ctx, endWaitKey{}, cancel)
}

func endWait(ctx context.Context) {
	if end, ok := ctx.Value(endWaitKey{}).(context.CancelFunc); ok {
		end()
	}
}

func (t waitTracer) endStatement(ctx context.Context, err error) {
	endWait(ctx)
	if err == nil {
		t.monitor.answered.Store(true)
	}
}

func (t waitTracer) TraceAcquireStart(
	ctx context.Context, _ *pgxpool.Pool, _ pgxpool.TraceAcquireStartData,
) context.Context {
	ctx, endLimit := startWait(ctx)
	ctx, cancel := context.WithCancelCause(ctx)
	responsive := t.monitor.untilHung()
	if responsive.Err() != nil {
		cancel(ErrHung) // AfterFunc would race with Acquire
	}
	stop := context.AfterFunc(responsive, func() { cancel(ErrHung) })
	end := context.CancelFunc(func() {
		stop()
		cancel(nil)
		endLimit()
	})
	return context.WithValue(hungContext{ctx}, endWaitKey{}, end)
}

func (waitTracer) TraceAcquireEnd(ctx context.Context, _ *pgxpool.Pool, _ pgxpool.TraceAcquireEndData) {
	endWait(ctx)
}

func (waitTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return startStatement(ctx)
}

func (t waitTracer) TraceQueryEnd(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryEndData) {
	t.endStatement(ctx, data.Err)
}

func (waitTracer) TraceBatchStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceBatchStartData) context.Context {
	return startStatement(ctx)
}

func (waitTracer) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}

func (t waitTracer) TraceBatchEnd(ctx context.Context, _ *pgx.Conn, data pgx.TraceBatchEndData) {
	t.endStatement(ctx, data.Err)
}

// hungContext makes Acquire return ErrHung instead of context.Canceled, which would mean that the caller gave up.
type hungContext struct{ context.Context }

func (c hungContext) Err() error {
	err := c.Context.Err()
	if err != nil && errors.Is(context.Cause(c.Context), ErrHung) {
		return ErrHung
	}
	return err
}

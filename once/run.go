package once

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"once/internal/store"
)

// maxFailures is the number of consecutive expired leases after which an operation is marked stuck.
const maxFailures = 50

// RunOptions controls how an operation is claimed.
type RunOptions struct {
	Source string // labels the delivery on the timeline, such as "queue"
	// Early requests a status check, for example after a webhook. It also claims an operation that is not due yet
	// or is stuck with an unknown outcome, and it never counts as a replay.
	Early bool
	// Force also claims any stuck operation. Use it when the provider shows that the effect has happened.
	Force bool
}

// Run claims the operation identified by key, calls its handler and records what that returns. It returns the
// operation in its new state. If the operation is already done, Run counts a replay and returns it. opts may be nil.
//
// Run returns ErrNotFound, ErrUnknownKind, ErrLeaseHeld or ErrNotDue without calling the handler. It returns
// ErrLeaseLost if the lease expired while the handler ran; in that case the result is not stored. See [IsSkipped].
func (c *Client) Run(ctx context.Context, key Key, opts *RunOptions) (Operation, error) {
	o := orZero(opts)
	op, err := c.claim(ctx, key, o, c.kinds())
	if errors.Is(err, ErrNotFound) {
		return c.replayOrReject(ctx, key, o)
	}
	if err != nil {
		return Operation{}, err
	}

	ctx, end := op.observe(context.WithValue(ctx, contextKey{}, key))
	err = c.handle(ctx, op)
	end(err)
	return op.Operation, err
}

// handle calls the handler and ends the lease. After a panic, the lease is left to expire.
func (c *Client) handle(ctx context.Context, op *Op) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			c.config.Logger.ErrorContext(ctx, "handler panicked", "op_key", op.Key, "stack", string(debug.Stack()))
			err = fmt.Errorf("running %s %s: panic: %v", op.Kind, op.Key, cause)
			// Show the error to operators if possible. Recovery does not depend on this write.
			_ = op.update(ctx, `error = w.new_error`, change{Error: store.CleanText(err.Error())}, nil)
		}
	}()
	if err := op.hook(ctx, "claim.after"); err != nil {
		return err
	}
	if op.Failures >= maxFailures {
		cause := fmt.Errorf("%d consecutive attempts crashed or outlasted their lease", op.Failures)
		if op.Error != "" {
			cause = fmt.Errorf("%w; last error: %s", cause, op.Error)
		}
		return op.Finish(ctx, nil, &StuckError{Reason: "too_many_failures", Err: cause})
	}
	result, err := c.handlers[op.Kind](ctx, op)
	return op.Finish(ctx, result, err)
}

// Claim leases an operation without calling a handler, for example to send several operations in one request. The
// caller must call [Op.Finish]; otherwise the lease expires, as after a crash. opts may be nil.
//
// Claim returns ErrNotFound, ErrLeaseHeld or ErrNotDue. An operation that is done is not due.
func (c *Client) Claim(ctx context.Context, key Key, opts *RunOptions) (*Op, error) {
	op, err := c.claim(ctx, key, orZero(opts), nil)
	if !errors.Is(err, ErrNotFound) {
		return op, err
	}
	existing, err := c.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	return nil, whyUnclaimed(existing, orZero(opts))
}

// claim takes the lease and the next fencing token in one conditional statement, so only one of several concurrent
// callers succeeds. It returns ErrNotFound if no row is claimable. If kinds is nil, every kind is.
//
// A crash after the claim leaves a lease that expires. The next delivery takes it over with this same statement.
func (c *Client) claim(ctx context.Context, key Key, opts RunOptions, kinds []string) (*Op, error) {
	start := time.Now()
	claimed, err := c.claims.do(ctx, key, map[string]any{
		"key": key, "kinds": kinds, "holder": c.config.Owner, "ttl": interval(c.config.LeaseTTL),
		"trace": traceparent(ctx), "source": opts.Source, "early": opts.Early, "force": opts.Force,
	})
	if err != nil {
		return nil, fmt.Errorf("claiming operation %s: %w", key, err)
	}
	return &Op{
		Operation: claimed, Early: opts.Early, forced: opts.Force,
		client: c, started: time.Now(), deadline: start.Add(c.config.LeaseTTL),
	}, nil
}

const claimSQL = `
	WITH writes AS (
		SELECT *
		FROM jsonb_to_recordset($1::text::jsonb)
			AS (key text, kinds text[], holder text, ttl interval,
				trace text, source text, early boolean, force boolean)
		` + whereLocked + `
	), claimed AS (
		UPDATE /* schema */operations
		SET state = 'running', owner = w.holder, fence = fence + 1, claims = claims + 1,
			(claimed_at, updated_at, due_at) = (SELECT t, t, t + w.ttl FROM clock_timestamp() t),
			deadline_at = least(` + store.DeadlineAt + `, clock_timestamp() + ` + store.GracePeriod + `),
			traceparent = coalesce(traceparent, nullif(w.trace, '')),
			` + store.SetExpired + `
		FROM writes w
		WHERE op_key = w.key AND (kind = ANY (w.kinds) OR w.kinds IS NULL) AND CASE state
			WHEN 'pending' THEN true
			WHEN 'running' THEN due_at <= clock_timestamp()
			WHEN 'waiting' THEN due_at <= clock_timestamp() OR w.early AND claims > 0
			WHEN 'stuck' THEN (w.early AND outcome_unknown) OR w.force
		END
		RETURNING ` + store.Columns + `
	), events AS (
		INSERT INTO /* schema */operation_events (op_key, type, at, fence, owner, source, detail)
		SELECT op_key, CASE WHEN previous IS NULL THEN 'claimed' ELSE 'taken_over' END, claimed_at, fence, owner,
			nullif(w.source, ''), CASE WHEN previous IS NOT NULL THEN jsonb_build_object('from', previous) END
		FROM claimed
		JOIN writes w ON w.key = op_key,
			LATERAL (SELECT owner AS previous FROM /* schema */operations WHERE op_key = w.key LIMIT 1) before
	)
	SELECT * FROM claimed`

// replayOrReject handles an operation that Run could not claim.
func (c *Client) replayOrReject(ctx context.Context, key Key, opts RunOptions) (Operation, error) {
	op, err := c.Get(ctx, key)
	switch {
	case err != nil, op.State == Done && opts.Early:
		return op, err
	case op.State == Done:
		return op, store.RecordReplay(ctx, c.db, key, opts.Source, "")
	case c.handlers[op.Kind] == nil:
		return op, fmt.Errorf("claiming %s %s: %w", op.Kind, key, ErrUnknownKind)
	}
	return op, whyUnclaimed(op, opts)
}

// whyUnclaimed explains a failed claim from a later read, before which a lease may have ended.
func whyUnclaimed(op Operation, opts RunOptions) error {
	err := ErrNotDue
	if op.State == Running || op.State == Pending || op.State == Waiting && opts.Early && op.Claims > 0 {
		err = ErrLeaseHeld
	}
	return fmt.Errorf("claiming %s %s, which is %s: %w", op.Kind, op.Key, op.State, err)
}

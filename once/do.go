package once

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/fault"
	"shop/internal/platform/telemetry"
)

// MaxFailures is the number of consecutive expired leases after which an operation is marked stuck.
const MaxFailures = 50

// A Handler performs an operation's effect. It must end the lease with Complete, Wait or MarkStuck.
//
// An error or panic is treated like a crash: the lease expires, the outcome becomes unknown, and the sweeper
// redelivers the operation.
type Handler func(ctx context.Context, lease *Lease) error

// DoOptions controls how Do claims an operation.
type DoOptions struct {
	Source Source
	// Early requests a status check, for example after a webhook. It also claims an operation that is not due yet
	// or is stuck with an unknown outcome, and it never counts as a replay.
	Early bool
	// Force also claims any stuck operation. Use it when the provider shows that the effect has happened.
	Force bool
}

// Do claims the planned operation identified by key and calls fn while holding its lease. No transaction is open
// while fn runs. Do returns the operation as fn left it. If the operation is already done, Do records a replay and
// returns it with its stored result.
//
// Do returns ErrNotFound, ErrLeaseHeld, ErrNotDue or ErrStuck without calling fn. It returns ErrLeaseLost if the
// lease expired while fn ran; in that case fn's result is not stored. See also [IsSkipped].
func (s *Store) Do(ctx context.Context, key Key, opts DoOptions, fn Handler) (Operation, error) {
	lease, err := s.claim(ctx, key, opts)
	if errors.Is(err, ErrNotFound) {
		return s.replayOrReject(ctx, key, opts)
	}
	if err != nil {
		return Operation{}, fmt.Errorf("claiming operation %s: %w", key, err)
	}

	ctx = fault.WithOperation(ctx, string(key))
	ctx, end := lease.observe(ctx)
	if lease.Failures >= MaxFailures {
		fn = stopRetrying
	}
	err = s.runHandler(ctx, lease, fn)
	switch {
	case errors.Is(err, errInvalidParams):
		err = lease.MarkStuck(ctx, StuckParams{Reason: ReasonInvalidParams, Error: err.Error()}, nil)
	case err != nil && lease.State == Running && !errors.Is(err, ErrLeaseLost):
		// Show the error to operators if possible. Recovery does not depend on this write.
		_ = lease.update(ctx, `error = @error`, pgx.NamedArgs{"error": CleanText(err.Error())}, nil)
	}
	end(err)
	return lease.Operation, err
}

// IsSkipped reports whether an error from Do only means that another worker, the sweeper or an operator is now
// responsible for the operation. The caller can acknowledge its message, provided that a [Sweeper] is running.
func IsSkipped(err error) bool {
	return errors.Is(err, ErrLeaseHeld) || errors.Is(err, ErrLeaseLost) ||
		errors.Is(err, ErrNotDue) || errors.Is(err, ErrStuck)
}

// setExpired is part of every UPDATE that can end an expired lease. The lease holder may have reached the provider,
// so the outcome becomes unknown. It changes nothing in a row that is not running.
const setExpired = `
	outcome_unknown = outcome_unknown OR state = 'running',
	attempts = attempts + (state = 'running')::int,
	expirations = expirations + (state = 'running')::int,
	failures = failures + (state = 'running')::int,
	first_sent_at = coalesce(first_sent_at, CASE WHEN state = 'running' THEN claimed_at END)`

// claim takes the lease and the next fencing token in one conditional statement, so only one of several concurrent
// callers succeeds. It returns ErrNotFound if no row is claimable.
//
// A crash after the claim leaves a lease that expires. The next delivery takes it over with this same statement.
func (s *Store) claim(ctx context.Context, key Key, opts DoOptions) (*Lease, error) {
	start := time.Now()
	op, err := queryOperation(ctx, s.pool, `
		WITH claimed AS (
			UPDATE operations
			SET state = 'running', owner = @owner, fence = fence + 1, claims = claims + 1,
				(claimed_at, updated_at, due_at) = (SELECT t, t, t + @ttl::interval FROM clock_timestamp() t),
				deadline_at = least(`+deadlineAt+`, clock_timestamp() + `+gracePeriod+`), -- ends an expected wait
				traceparent = coalesce(traceparent, nullif(@traceparent, '')),
				`+setExpired+`
			WHERE op_key = @key AND CASE state
				WHEN 'pending' THEN true
				WHEN 'running' THEN due_at <= clock_timestamp()
				WHEN 'waiting' THEN due_at <= clock_timestamp() OR @early
				WHEN 'stuck' THEN (@early AND outcome_unknown) OR @force
			END
			RETURNING `+columns+`
		), event AS (
			INSERT INTO operation_events (op_key, type, at, fence, owner, source, detail)
			SELECT op_key, CASE previous.state WHEN 'running' THEN 'taken_over' ELSE 'claimed' END,
				claimed.claimed_at, claimed.fence, claimed.owner, nullif(@source, ''),
				CASE previous.state WHEN 'running' THEN jsonb_build_object('from', previous.owner) END
			FROM claimed
			JOIN operations previous USING (op_key)
		)
		SELECT * FROM claimed`,
		pgx.NamedArgs{
			"key": key, "owner": s.owner, "ttl": s.ttl, "traceparent": telemetry.Traceparent(ctx),
			"source": opts.Source, "early": opts.Early, "force": opts.Force,
		})
	if err != nil {
		return nil, err
	}
	return &Lease{Operation: op, Early: opts.Early, store: s, started: time.Now(), deadline: start.Add(s.ttl)}, nil
}

// replayOrReject handles an operation that could not be claimed.
func (s *Store) replayOrReject(ctx context.Context, key Key, opts DoOptions) (Operation, error) {
	op, err := s.Queries().Get(ctx, key)
	if err != nil {
		return op, err
	}
	switch op.State {
	case Done:
		if opts.Early {
			return op, nil
		}
		return op, recordReplay(ctx, s.pool, key, opts.Source, "")
	case Stuck:
		err = ErrStuck
	case Waiting:
		err = ErrNotDue
	default:
		err = ErrLeaseHeld
	}
	if opts.Early && op.State == Waiting {
		err = ErrLeaseHeld // the lease ended between the claim and the read
	}
	return op, fmt.Errorf("claiming %s %s: %w", op.Kind, key, err)
}

// runHandler calls fn and converts a panic to an error.
func (s *Store) runHandler(ctx context.Context, lease *Lease, fn Handler) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			s.log.ErrorContext(ctx, "handler panicked", "op_key", lease.Key, "stack", string(debug.Stack()))
			err = fmt.Errorf("running %s %s: panic: %v", lease.Kind, lease.Key, cause)
		}
	}()
	if err := fault.At(ctx, lease.Kind, "claim", "after"); err != nil {
		return err
	}
	if err := fn(ctx, lease); err != nil {
		return err
	}
	if lease.State == Running {
		return fmt.Errorf("running %s %s: the handler did not call Complete, Wait or MarkStuck", lease.Kind, lease.Key)
	}
	return nil
}

// stopRetrying replaces the handler of an operation that keeps failing or crashing its worker.
func stopRetrying(ctx context.Context, lease *Lease) error {
	message := fmt.Sprintf("%d consecutive attempts failed", lease.Failures)
	if lease.Error != "" {
		message += "; last error: " + lease.Error
	}
	return lease.MarkStuck(ctx, StuckParams{Reason: ReasonTooManyFailures, Error: message}, nil)
}

package once

import (
	"context"
	"errors"
	"fmt"
	"time"

	"once/internal/store"
)

// See "An operation's life" in once/DESIGN.md for how claims, leases and fencing tokens fit together.

// Lease is an operation that [Client.Claim] has claimed. Pass its Op to [Call] or an adapter, as a handler would.
type Lease struct{ *Op }

// Claim leases an operation without calling a handler, for example to send several operations in one request. opts may
// be nil. The caller must call [Lease.Finish]; otherwise the lease expires, as after a crash. The lease is renewed only
// during a request to the provider, and by [Op.Save].
//
// Claim leaves two of Run's checks to the caller:
//
//   - Run stops an operation whose leases keep expiring, because it may be crashing the process. Claim keeps granting
//     leases, so check Operation.Failures.
//   - Run never calls the handler of an operation that is stuck as [ReasonTransactionEnded], because its changes may
//     have committed. With opts.Early, Claim can lease such an operation, so check Operation.Reason.
//
// Claim returns ErrNotFound, ErrLeaseHeld or ErrNotDue. An operation that is done is not due.
func (c *Client) Claim(ctx context.Context, key Key, opts *RunOptions) (Lease, error) {
	op, err := c.claim(ctx, key, orZero(opts), claimScope{})
	if !errors.Is(err, ErrNotFound) {
		return Lease{op}, err
	}
	ctx, cancel := context.WithTimeout(ctx, unleasedTimeout)
	defer cancel()
	existing, err := c.Get(ctx, key)
	if err != nil {
		return Lease{}, err
	}
	return Lease{}, whyUnclaimed(existing, orZero(opts))
}

// Finish ends the lease as if a handler had returned result and cause; see [Kind.Handle]. It returns nil once it has
// recorded them. After an error, such as ErrLeaseLost, the lease expires and the operation runs again.
func (l Lease) Finish(ctx context.Context, result any, cause error) error {
	patience, cancel := context.WithTimeout(ctx, l.client.Timeout(l.gate.kind))
	defer cancel()
	if !l.gate.close(ctx, patience.Done()) {
		return fmt.Errorf("finishing operation %s: a step is still running: %w", l.lease.key, patience.Err())
	}
	result, cause = l.overrule(ctx, result, cause)
	return l.finish(ctx, result, cause)
}

// claimScope limits what may be claimed. The zero value allows any operation.
type claimScope struct {
	kinds        []string
	isolateAfter int // excludes an operation with this many consecutive expired leases
}

// claim takes the lease and the next fencing token in one conditional statement, so only one of several concurrent
// callers succeeds. It returns ErrNotFound if no row is claimable.
//
// A crash after the claim leaves a lease that expires. The next delivery takes it over with this same statement.
func (c *Client) claim(ctx context.Context, key Key, opts RunOptions, scope claimScope) (*Op, error) {
	claimed, err := c.claims.do(ctx, key, map[string]any{
		"key": key, "kinds": scope.kinds, "holder": c.config.Owner, "ttl": interval(c.config.LeaseTTL),
		"trace": traceparent(ctx), "source": opts.Source, "early": opts.Early, "force": opts.force,
		"isolate_after": scope.isolateAfter,
	}, store.LockWait)
	if store.IsLocked(err) {
		err = fmt.Errorf("%w: %w", store.ErrLocked, ErrLeaseHeld)
	}
	if err != nil {
		return nil, fmt.Errorf("claiming operation %s: %w", key, err)
	}
	op := claimed.Operation
	return &Op{
		Operation: op, statusCheck: opts.Early || claimed.Woken, gate: &stepGate{kind: op.Kind},
		client: c, started: time.Now(), lease: newLease(op, claimed.sentAt.Add(c.config.LeaseTTL)),
	}, nil
}

// claimSQL claims a group of operations. No other statement grants a lease, so its condition on created_at is what
// keeps every effect from happening before RunAt. An abandoned operation is exempt, because its run causes no effect.
//
// When the statement takes over an expired lease, it makes the outcome unknown, because the previous holder may have
// reached the provider. It reads the clock once for each operation, so a lease never starts before the previous lease
// has expired.
//
// The statement also drops a consent to abandon that is over 20 hours old. An operator may have withdrawn that consent
// by retrying, and the retry may have sent a request. A restore can then bring the consent back and erase the request,
// and the operation would be canceled in spite of its effect.
const claimSQL = `
	WITH writes AS (
		SELECT *, clock_timestamp() AS now
		FROM jsonb_to_recordset($1::text::jsonb)
			AS (key text, kinds text[], holder text, ttl interval,
				trace text, source text, early boolean, force boolean, isolate_after int)
		WHERE key = CASE WHEN $2 THEN key ELSE
			(SELECT op_key FROM /* schema */operations WHERE op_key = key FOR NO KEY UPDATE SKIP LOCKED) END
	), claimed AS (
		UPDATE /* schema */operations
		SET state = 'running', owner = w.holder, fence = fence + 1, claims = claims + 1,
			claimed_at = now, updated_at = now, due_at = now + w.ttl,
			deadline_at = least(coalesce(deadline_at, created_at + interval '30 minutes'), now + interval '30 minutes'),
			traceparent = coalesce(traceparent, nullif(w.trace, '')),
			consented_at = CASE
				WHEN NOT cancel_requested OR consented_at > now - interval '20 hours' THEN consented_at
			END,
			` + store.CountExpiredLease + `
		FROM writes w
		WHERE op_key = w.key
			AND (kind = ANY (w.kinds) OR w.kinds IS NULL)
			AND (failures + (state = 'running')::int < w.isolate_after OR w.isolate_after = 0)
			AND CASE state
				WHEN 'pending' THEN true
				WHEN 'running' THEN due_at <= now
				WHEN 'waiting' THEN due_at <= now OR w.early AND claims > 0
				WHEN 'stuck' THEN (w.early AND outcome_unknown) OR w.force
			END
			AND (created_at <= now OR cancel_requested)
		RETURNING op_key, kind, identity, subject_type, subject_id, params, fingerprint,
			state, due_at, deadline_at, fence, owner, outcome_unknown, checkpoint, cancel_requested, consented_at,
			needs_consent, coalesce(reason, '') AS reason, coalesce(error, '') AS error,
			coalesce(provider_ref, '') AS provider_ref, coalesce(traceparent, '') AS traceparent,
			claims, attempts, expirations, failures, errors, created_at, updated_at, claimed_at, first_sent_at,
			woken_fence IS NOT NULL AS woken
	), events AS (
		INSERT INTO /* schema */operation_events (op_key, type, at, fence, owner, source, detail)
		SELECT op_key, CASE WHEN previous IS NULL THEN 'claimed' ELSE 'taken_over' END, claimed_at, fence, owner,
			nullif(w.source, ''), CASE WHEN previous IS NOT NULL THEN jsonb_build_object('from', previous) END
		FROM claimed
		JOIN writes w ON w.key = op_key,
			LATERAL (SELECT owner AS previous FROM /* schema */operations WHERE op_key = w.key LIMIT 1) before
	)
	SELECT * FROM claimed`

// whyUnclaimed returns the error for a claim that matched no row. op was read after the claim. If op looks claimable by
// now, another worker presumably held the lease and has just released it, so the error is ErrLeaseHeld.
func whyUnclaimed(op Operation, opts RunOptions) error {
	wasClaimable := op.State == Pending || op.State == Waiting && opts.Early && op.Claims > 0
	err := ErrNotDue
	if op.State == Running || wasClaimable && !op.CreatedAt.After(op.UpdatedAt) {
		err = ErrLeaseHeld
	}
	return fmt.Errorf("claiming %s %s, which is %s: %w", op.Kind, op.Key, op.State, err)
}

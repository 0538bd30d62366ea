package opstore

// These fragments are copies of the library's private SQL. TestSQL_MatchesTheLibrary fails if they drift from it.

// operationColumns selects every field of a once.Operation. It names the columns, because a prepared SELECT * fails
// when a migration adds a column.
const operationColumns = `op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, due_at, fence,
	coalesce(deadline_at, created_at + interval '30 minutes') AS deadline_at,
	coalesce(owner, '') AS owner, coalesce(reason, '') AS reason, coalesce(error, '') AS error, outcome_unknown,
	coalesce(provider_ref, '') AS provider_ref, checkpoint, coalesce(outcome, '') AS outcome, result,
	cancel_requested, needs_consent, consented_at, claims, attempts, expirations, failures, errors, replays,
	created_at, updated_at, claimed_at, first_sent_at, finished_at, expires_at,
	coalesce(location, '') AS location, coalesce(traceparent, '') AS traceparent`

// needsAttention is true for an operation that is stuck, or unfinished past its deadline. It is NULL for an operation
// that is done.
//
// The CASE must match the index operations_attention. The lower bound makes the planner expect few rows. Adding a
// condition on state would let the planner choose operations_unfinished instead.
const needsAttention = `(CASE state WHEN 'done' THEN NULL WHEN 'stuck' THEN '-infinity'
	ELSE coalesce(deadline_at, timezone('UTC', timezone('UTC', created_at) + interval '30 minutes')) END
	BETWEEN '-infinity' AND (SELECT clock_timestamp()))`

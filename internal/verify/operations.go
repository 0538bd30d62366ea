package verify

import (
	"context"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/opstore"
)

var staleWritesCheck = check{
	Invariant: Invariant{NoStaleWrites, "No stale writes",
		"No worker wrote with an outdated fencing token, and no operation completed twice."},
	count:   `SELECT count(*) FROM operation_events WHERE at >= @since AND ` + isLeaseWrite,
	queries: []string{writesAfterTakeover, writesWithWrongFence, repeatedCompletions},
}

var keysCheck = check{
	Invariant: Invariant{KeysMatchOperations, "Keys match operations",
		"Every key is derived from its operation, and every charge at Stripe has its own operation."},
	count: `
		SELECT (SELECT count(*) FROM operations WHERE created_at >= @since)
			+ (SELECT count(*) FROM stripe_intents WHERE created >= @since)
			+ (SELECT count(*) FROM stripe_requests)`,
	queries: []string{intentsWithoutOperation, intentsMissingAtStripe, requestsWithWrongKey},
	extra:   (*snapshot).checkDerivation,
}

// isLeaseWrite matches the events that a lease holder writes under the operation's row lock, so their IDs are in
// commit order. It omits fenced_off, which records a rejected write under its old token.
const isLeaseWrite = `type IN ('completed', 'waiting', 'stuck', 'provider_call') AND owner IS NOT NULL`

const writesAfterTakeover = `
	WITH events AS (
		SELECT e.*, max(e.fence) OVER (PARTITION BY op_key ORDER BY e.id) AS issued
		FROM operations op
		JOIN operation_events e USING (op_key)
		WHERE op.fence > 1 AND op_key IN (SELECT op_key FROM operation_events WHERE at >= @since)
	)
	SELECT 'operation ' || op_key,
		format('event %s (%s) was written with fencing token %s after token %s was issued', id, type, fence, issued),
		false
	FROM events
	WHERE fence < issued AND ` + isLeaseWrite

const writesWithWrongFence = `
	SELECT 'operation ' || op_key,
		format('event %s (%s) has fencing token %s, but the latest is %s', e.id, e.type, e.fence, op.fence), false
	FROM operation_events e
	JOIN operations op USING (op_key)
	WHERE e.at >= @since AND (e.fence > op.fence OR e.type = 'completed' AND e.fence <> op.fence)`

const repeatedCompletions = `
	SELECT 'operation ' || op_key, format('completed %s times', count(*)), false
	FROM operation_events
	WHERE type = 'completed'
		AND op_key IN (SELECT op_key FROM operation_events WHERE type = 'completed' AND at >= @since)
	GROUP BY op_key
	HAVING count(*) > 1`

// intentsWithoutOperation ignores PaymentIntents that hold no money. A restore or a delayed create request can
// leave one behind, and nothing confirms it afterward.
const intentsWithoutOperation = withIntents + `
	SELECT id, format('names payment %L, but no charge has recorded it', payment), in_progress
	FROM intents
	WHERE created >= @since AND status IN ('succeeded', 'requires_capture', 'processing')
		AND provider_ref IS DISTINCT FROM id`

const intentsMissingAtStripe = `
	SELECT 'operation ' || op_key, format('%s is missing at Stripe', provider_ref), updated_at >= @start
	FROM operations
	WHERE kind = @charge AND provider_ref IS NOT NULL AND created_at >= @since
		AND NOT EXISTS (SELECT FROM stripe_intents i WHERE i.id = provider_ref)`

// requestsWithWrongKey examines the requests that changed the PaymentIntent or refund of an operation. Their keys
// must be "<installation>.<derived key>:<call>". A create key is derived from the payment and ends with the generation.
// A confirm may come from any attempt at the payment, and a capture, cancellation or refund marker from any
// operation, even one that a restore has erased. A capture, cancellation or edit made in Stripe's dashboard may have
// any key, and is recognized by its absence from our timelines.
const requestsWithWrongKey = `
	SELECT r.id, format('%s for %s used the idempotency key %L, which is not derived from its operation',
		r.endpoint, r.object, r.key), false
	FROM stripe_requests r
	JOIN operations op ON op.provider_ref = r.object AND op.kind IN (@charge, @refund)
	LEFT JOIN stripe_intents i ON i.id = r.object,
	LATERAL substring(r.key FROM '^(?:[0-9a-f]{12}[.])?([0-9a-f]{64}):[A-Za-z0-9_-]+$') AS used_key
	WHERE NOT coalesce(CASE
		WHEN r.endpoint ~ '/payment_intents$' THEN i.id IS NULL OR r.key LIKE '%:create-' || i.generation
			AND used_key = encode(sha256(format('payment:{"paymentId":"%s"}', i.payment)::bytea), 'hex')
		WHEN r.key LIKE '%:mark-%' OR op.kind = @charge AND r.key LIKE '%:refund' THEN used_key IS NOT NULL
		WHEN r.endpoint ~ '/(capture|cancel)$' AND used_key IS NOT NULL THEN true
		WHEN r.endpoint ~ '/(capture|cancel|[{]id[}])$'
			AND NOT EXISTS (SELECT FROM operation_events WHERE detail ->> 'request_id' = r.id) THEN true
		ELSE used_key = op.op_key OR used_key IN (
			SELECT encode(sha256(format('charge:{"attempt":%s,"orderId":"%s"}', n, i.payment)::bytea), 'hex')
			FROM generate_series(1, @max_attempts::int) n
		)
	END, false)`

// checkDerivation recomputes the key and fingerprint of every operation.
func (s *snapshot) checkDerivation(ctx context.Context, r *Result) error {
	if s.Simulator.URL == "" {
		r.addNote("Stripe's API does not list idempotency keys, so only metadata was compared")
	}
	var (
		key, kind, fingerprint string
		identity, params       []byte
	)
	rows, _ := s.tx.Query(ctx, `
		SELECT op_key, kind, identity, params, fingerprint
		FROM operations
		WHERE created_at >= @since`, s.args)
	_, err := pgx.ForEachRow(rows, []any{&key, &kind, &identity, &params, &fingerprint}, func() error {
		if derived, _, err := opstore.DeriveKey(kind, identity); err != nil || string(derived) != key {
			r.addViolation(Violation{"operation " + key, "the key is not derived from its kind and identity"})
		}
		if derived, err := opstore.Fingerprint(params); err != nil || derived != fingerprint {
			r.addViolation(Violation{"operation " + key, "the parameters do not match their fingerprint"})
		}
		return nil
	})
	return err
}

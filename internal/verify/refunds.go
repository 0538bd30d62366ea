package verify

var refundsCheck = check{
	Invariant: Invariant{RefundsMatchStripe, "Refunds match Stripe",
		"Stripe and the database have the same refunds, at most one per operation and never more than was paid."},
	count: `
		SELECT (SELECT count(*) FROM stripe_refunds WHERE created >= @since)
			+ (SELECT count(*) FROM refunds WHERE created_at >= @since)`,
	queries: []string{
		unexpectedRefunds, refundsMissingAtStripe, inconsistentRefunds, operationsWithoutRefund,
		overRefundedPayments, overRefundedIntents, inconsistentRepayments,
	},
}

// unexpectedRefunds finds refunds at Stripe that duplicate an operation, lack one, or are not recorded correctly.
// The first two depend on Stripe's metadata rather than the refunds table, so importing a refund cannot hide them.
//
// A refund made in Stripe's dashboard has no metadata, and is pending for the 30 minutes that its import can take.
// Refunds of unrecorded payments are left out: such a payment is itself a violation until it is refunded in full.
// An orphan's return names no request. If a restore erases it and the payment is adopted, importing it is enough.
const unexpectedRefunds = `
	WITH findings AS (
		SELECT s.*, op.state, op.due_at,
			r.id IS NULL OR r.op_key IS NULL AND (r.state = 'requested' OR r.finalized_at >= @start) AS awaits_sync,
			r.id AS recorded,
			op.provider_ref <> s.id
				OR op.provider_ref IS NULL AND s.op_key <> '' AND count(*) OVER (PARTITION BY s.op_key) > 1
				AS duplicate,
			s.op_key <> '' AND op.op_key IS NULL AND (s.request <> '' OR r.id IS NULL) AS lacks_operation,
			(r.amount, r.currency, r.state) IS DISTINCT FROM (s.amount, s.currency,
				CASE WHEN s.status <> 'succeeded' AND r.op_key IS NULL THEN 'requested' ELSE 'succeeded' END)
				AS differs,
			concat_ws(' ', r.public_id, r.amount, r.currency, r.state) AS record
		FROM live_refunds s
		JOIN payments p ON p.provider_ref = s.intent
		LEFT JOIN refunds r ON r.provider_ref = s.id
		LEFT JOIN operations op ON op.op_key = s.op_key
	)
	SELECT id,
		format('the refund of %s %s from %s ', amount, currency, intent) || CASE
			WHEN duplicate THEN 'duplicates another refund of operation ' || op_key
			WHEN lacks_operation THEN format('names operation %s, which does not exist; '
				'after a restore, retry the request or run shop reconcile', op_key)
			WHEN recorded IS NULL THEN 'is not recorded; run shop reconcile'
			ELSE 'is recorded as ' || record || CASE WHEN awaits_sync THEN '; run shop reconcile' ELSE '' END
		END,
		duplicate IS NOT TRUE AND awaits_sync AND (
			due_at IS NOT NULL
			OR op_key = '' AND (status <> 'succeeded' OR created > @start::timestamptz - interval '30 minutes')
		)
	FROM findings
	WHERE created >= @since AND (duplicate OR lacks_operation OR differs) AND id NOT IN (` + settledReviews + `)`

// refundsMissingAtStripe allows 30 minutes to record that a refund failed after it had succeeded or was imported.
const refundsMissingAtStripe = `
	SELECT 'order ' || r.order_id,
		format('refund %s of %s %s is recorded as %s, but %s is %s at Stripe', r.public_id, r.amount, r.currency,
			r.state, r.provider_ref, coalesce(s.status, 'missing')),
		coalesce(r.finalized_at, r.created_at) >= @start OR s.failed > @start::timestamptz - interval '30 minutes'
	FROM refunds r
	LEFT JOIN stripe_refunds s ON s.id = r.provider_ref
	WHERE (r.state = 'succeeded' OR r.state = 'requested' AND r.op_key IS NULL) AND r.provider_ref IS NOT NULL
		AND r.created_at >= @since AND (s.id IS NULL OR s.status IN ('failed', 'canceled'))`

const inconsistentRefunds = `
	SELECT 'order ' || r.order_id,
		format('refund %s is %s, but operation %s is %s', r.public_id, r.state, op_key, coalesce(op.outcome, op.state)),
		false
	FROM refunds r
	JOIN operations op USING (op_key)
	WHERE greatest(r.created_at, r.finalized_at, r.reversed_at) >= @since AND (
		(r.state = 'succeeded' OR r.reversed_at IS NOT NULL) <> (op.outcome IS NOT DISTINCT FROM 'succeeded')
		OR r.state = 'requested' AND op.state = 'done'
	) AND coalesce(r.provider_ref, '') NOT IN (` + settledReviews + `)`

const operationsWithoutRefund = `
	SELECT 'operation ' || op_key, 'succeeded, but its refund is not recorded', false
	FROM operations op
	WHERE kind = @refund AND outcome = 'succeeded' AND created_at >= @since
		AND NOT EXISTS (SELECT FROM refunds r WHERE r.op_key = op.op_key)`

// overRefundedPayments checks two totals: the refunds that the shop has requested, and those that Stripe has made. All
// refunds together may exceed the payment, because a refund made in Stripe can overtake an unfinished request.
const overRefundedPayments = `
	SELECT 'order ' || p.order_id,
		format('refunds total %s, but only %s %s was paid', sum(r.amount), p.amount, p.currency), false
	FROM payments p
	JOIN refunds r ON r.payment_id = p.id
	WHERE r.state <> 'failed' AND p.id IN (SELECT payment_id FROM refunds WHERE created_at >= @since)
	GROUP BY p.id
	HAVING sum(r.amount) FILTER (WHERE r.op_key IS NOT NULL) > p.amount
		OR sum(r.amount) FILTER (WHERE r.state = 'succeeded' OR r.op_key IS NULL) > p.amount`

// overRefundedIntents compares refunded with the authorized amount, because Stripe also counts the uncaptured part
// of an authorization as refunded.
const overRefundedIntents = `
	SELECT i.id,
		format('refunds total %s, but it received only %s %s', greatest(i.refunded, r.amount), i.received, i.currency),
		false
	FROM stripe_intents i
	LEFT JOIN (SELECT intent, sum(amount) AS amount FROM live_refunds GROUP BY intent) r ON r.intent = i.id
	WHERE i.refunded > i.amount OR i.status = 'succeeded' AND r.amount > i.received`

const inconsistentRepayments = `
	SELECT 'order ' || p.order_id,
		format('payment %s records %s %s as repaid, but its settlements total %s', p.public_id, p.repaid, p.currency,
			s.repaid),
		false
	FROM (
		SELECT payment_id, coalesce(sum(repaid) FILTER (WHERE undone_at IS NULL), 0) AS repaid
		FROM settlements
		GROUP BY payment_id
	) s
	JOIN payments p ON p.id = s.payment_id
	WHERE p.repaid <> s.repaid`

package verify

import (
	"context"
	"fmt"
)

var duplicateChargesCheck = check{
	Invariant: Invariant{NoDuplicateCharges, "No duplicate charges",
		"Each payment of a paid order has exactly one succeeded PaymentIntent, with the right amount and currency."},
	count:   `SELECT count(*) FROM orders WHERE state = 'paid' AND placed_at >= @since`,
	queries: []string{wrongCharges},
	extra: func(s *snapshot, ctx context.Context, r *Result) error {
		var open int64
		err := s.tx.QueryRow(ctx, `SELECT count(*) FROM disputes WHERE closed_at IS NULL`).Scan(&open)
		if open > 0 {
			r.addNote(fmt.Sprint("open disputes: ", open))
		}
		return err
	},
}

var unrecordedChargesCheck = check{
	Invariant: Invariant{NoUnrecordedCharges, "No unrecorded charges",
		"Every captured or authorized PaymentIntent belongs to an order in the matching state."},
	count: `
		SELECT count(*)
		FROM stripe_intents
		WHERE status IN ('succeeded', 'requires_capture') AND created >= @since`,
	queries: []string{unrecordedCaptures, unrecordedAuthorizations, canceledAuthorizations},
}

var ordersCheck = check{
	Invariant: Invariant{OrdersMatchPayments, "Orders match payments",
		"Orders, charges, payments, captures and their operations agree on state and amount."},
	count: `SELECT count(*) FROM orders WHERE placed_at >= @since`,
	queries: []string{
		inconsistentOrders, inconsistentCharges, operationsWithoutCharge, inconsistentAdditionalCharges,
		unrequestedPayments, inconsistentAuthorizations, inconsistentCaptures,
	},
}

// withIntents adds each PaymentIntent's charge and order. The charge is the one that has checkpointed it, or else an
// unfinished one of the payment in its metadata. additional_key is empty for an order's initial payment, and otherwise
// identifies the additional charge. A charge counts as in progress for at most two days, which exceeds the longest
// 3D Secure timeout.
const withIntents = `
	WITH intents AS (
		SELECT i.*, op.op_key, op.provider_ref, op.outcome, o.id AS order_id,
			CASE WHEN i.payment = i.order_public_id THEN '' ELSE coalesce(a.op_key, i.id) END AS additional_key,
			op.due_at IS NOT NULL AND greatest(i.created, op.created_at) > @start::timestamptz - interval '2 days'
				AS in_progress
		FROM stripe_intents i
		LEFT JOIN orders o ON o.public_id = i.order_public_id
		LEFT JOIN charges a ON a.public_id = i.payment AND a.purpose <> 'order'
		LEFT JOIN LATERAL (
			SELECT *
			FROM operations
			WHERE subject_type = 'order' AND subject_id = o.id::text AND kind = @charge AND (
				provider_ref = i.id
				OR state <> 'done' AND coalesce(identity ->> 'paymentId', identity ->> 'orderId') = i.payment
			)
			ORDER BY created_at
			LIMIT 1
		) op ON true
		WHERE i.id NOT IN (` + returnedIntents + `) AND i.id NOT IN (` + settledOrphans + `)
	)`

// wrongCharges compares what Stripe received with both the amount due and the recorded payment. The amount due is
// the order total, the amount of a partial capture, or the amount of an additional charge.
const wrongCharges = withIntents + `, received AS (
		SELECT order_id, additional_key, count(*) AS n, min(received) AS amount, min(currency) AS currency,
			string_agg(id, ', ' ORDER BY id) AS ids
		FROM intents
		WHERE status = 'succeeded'
		GROUP BY order_id, additional_key
	), due AS (
		SELECT o.id AS order_id, '' AS additional_key, '' AS label, coalesce(c.amount, o.total) AS amount,
			o.currency, o.paid_at, p.op_key
		FROM orders o
		LEFT JOIN payments p ON p.order_id = o.id AND p.purpose = 'order'
		LEFT JOIN captures c ON c.payment_id = p.id AND c.action = 'capture' AND c.state = 'succeeded'
		WHERE o.state = 'paid' AND o.placed_at >= @since
		UNION ALL
		SELECT order_id, op_key, format('%s %s: ', purpose, sequence), amount, currency, finalized_at, op_key
		FROM charges
		WHERE purpose <> 'order' AND state = 'succeeded' AND created_at >= @since
	)
	SELECT 'order ' || d.order_id,
		d.label || CASE
			WHEN r.n IS NULL THEN 'paid, but Stripe has no succeeded PaymentIntent'
			WHEN r.n > 1 THEN format('%s succeeded PaymentIntents: %s', r.n, r.ids)
			ELSE format('%s received %s %s, but %s %s is due and %s %s is recorded',
				r.ids, r.amount, r.currency, d.amount, d.currency, p.amount, p.currency)
		END,
		r.n IS NULL AND d.paid_at >= @start
	FROM due d
	LEFT JOIN received r USING (order_id, additional_key)
	LEFT JOIN payments p USING (op_key)
	WHERE r.n IS DISTINCT FROM 1 OR r.ids NOT IN (` + settledReviews + `) AND (
		(r.amount, r.currency) <> (d.amount, d.currency)
		OR (r.amount, r.currency) <> (p.amount, p.currency)
	)`

// unrecordedCaptures leaves a second initial charge to wrongCharges, unless the order is older than Since.
// A captured authorization is pending until its capture is stuck or the seven-day authorization period is over.
const unrecordedCaptures = withIntents + `
	SELECT i.id,
		format('received %s %s ', i.received, i.currency) || CASE
			WHEN o.id IS NULL THEN 'for no known order; retry the lost request, or return or settle the payment'
			ELSE format('for order %s (%s), but the payment is not recorded', o.id, o.state)
		END,
		o.id IS NOT NULL AND i.in_progress
			OR o.state = 'authorized' AND i.outcome = 'succeeded'
			AND i.created > @start::timestamptz - interval '8 days'
			AND NOT EXISTS (
				SELECT
				FROM captures c
				JOIN operations op USING (op_key)
				WHERE c.order_id = o.id AND op.state = 'stuck'
			)
	FROM intents i
	LEFT JOIN orders o ON o.id = i.order_id
	LEFT JOIN payments p ON p.provider_ref = i.id
	WHERE i.status = 'succeeded' AND i.created >= @since AND (
		o.state IS DISTINCT FROM 'paid'
		OR (i.additional_key <> '' OR o.placed_at < @since) AND p.state IS DISTINCT FROM 'captured'
	)`

const unrecordedAuthorizations = withIntents + `
	SELECT i.id,
		format('%s %s is still authorized, but the payment is %s', i.amount, i.currency,
			coalesce(p.state, 'not recorded')),
		i.in_progress OR p.finalized_at >= @start
	FROM intents i
	LEFT JOIN payments p ON p.provider_ref = i.id
	WHERE i.status = 'requires_capture' AND i.created >= @since AND p.state IS DISTINCT FROM 'authorized'`

// canceledAuthorizations allows a day for a webhook or the periodic sync to record the cancellation.
const canceledAuthorizations = `
	SELECT 'order ' || p.order_id, format('payment %s is authorized, but %s is canceled', p.public_id, i.id),
		i.canceled > @start::timestamptz - interval '1 day'
	FROM payments p
	JOIN stripe_intents i ON i.id = p.provider_ref
	WHERE p.state = 'authorized' AND i.status = 'canceled'`

// inconsistentOrders requires one successful initial charge and its payment for an order that is paid, authorized
// or canceled, and neither for any other order.
const inconsistentOrders = `
	SELECT 'order ' || o.id,
		format('%s with %s %s captured, but it has %s successful charges (%s) and %s initial payments (%s), '
			'and its payments total %s', o.state, o.amount_captured, o.currency, c.n, c.ref,
			p.n, concat_ws(', ', p.ref, p.state, p.currency), captured.amount),
		false
	FROM orders o, LATERAL (
		SELECT count(*) AS n, min(op_key) AS op_key, min(provider_ref) AS ref
		FROM operations
		WHERE subject_type = 'order' AND subject_id = o.id::text
			AND kind = @charge AND outcome = 'succeeded' AND identity ? 'attempt'
	) c, LATERAL (
		SELECT count(*) AS n, min(op_key) AS op_key, min(provider_ref) AS ref, min(currency) AS currency,
			min(state) AS state
		FROM payments
		WHERE order_id = o.id AND purpose = 'order'
	) p, LATERAL (
		SELECT coalesce(sum(amount), 0) AS amount FROM payments WHERE order_id = o.id AND purpose <> 'tip'
	) captured
	WHERE o.id IN (
		SELECT id FROM orders WHERE placed_at >= @since
		UNION
		SELECT order_id FROM payments WHERE greatest(created_at, finalized_at) >= @since
	) AND (
		c.n <> (o.state IN ('paid', 'authorized', 'canceled'))::int
		OR (p.n, p.op_key, p.ref) IS DISTINCT FROM (c.n, c.op_key, c.ref)
		OR p.currency <> o.currency
		OR p.state <> CASE o.state WHEN 'paid' THEN 'captured' ELSE o.state END
		OR captured.amount <> o.amount_captured
			AND o.id NOT IN (SELECT order_id FROM payments WHERE provider_ref IN (` + settledReviews + `))
		OR o.amount_captured > o.total
	)`

// inconsistentCharges compares what each charge records with its operation's parameters and result.
const inconsistentCharges = `
	SELECT 'order ' || c.order_id,
		format('charge %s records %s, but operation %s has %s', c.public_id, recorded, op_key, expected), false
	FROM charges c
	JOIN operations op USING (op_key),
		concat_ws(' ', c.order_id, c.order_public_id, c.purpose, c.sequence, c.attempt, c.amount, c.currency,
			c.capture_method, c.state,
			-- If two attempts have found the same settled orphan, only the first one records it.
			coalesce(c.provider_ref, CASE c.failure_code WHEN 'payment_settled' THEN op.provider_ref END),
			c.adopted, c.next_generation) recorded,
		concat_ws(' ', op.subject_id, op.params ->> 'order_public_id', coalesce(op.params ->> 'purpose', 'order'),
			coalesce(op.params ->> 'sequence', '0'), coalesce(op.params ->> 'attempt', '0'), op.params ->> 'amount',
			op.params ->> 'currency', coalesce(op.params ->> 'capture_method', 'automatic'),
			coalesce(op.outcome, 'requested'), CASE op.state WHEN 'done' THEN op.provider_ref END,
			op.result ->> 'adopted' IS NOT DISTINCT FROM 'true',
			coalesce(op.result ->> 'next_generation', '0')) expected
	WHERE greatest(c.created_at, c.finalized_at) >= @since AND recorded <> expected`

const inconsistentAdditionalCharges = `
	SELECT 'order ' || c.order_id,
		format('%s %s is %s, but its payment is %s', c.purpose, c.sequence, c.state,
			coalesce(p.amount || ' ' || p.currency, 'not recorded')),
		false
	FROM charges c
	LEFT JOIN payments p USING (op_key)
	WHERE c.purpose <> 'order' AND greatest(c.created_at, c.finalized_at) >= @since AND (
		(c.state = 'succeeded') <> (p.id IS NOT NULL)
		OR (p.amount, p.currency, p.purpose, p.sequence) <> (c.amount, c.currency, c.purpose, c.sequence)
	)`

const operationsWithoutCharge = `
	SELECT 'order ' || subject_id, format('operation %s has no row in charges', op_key), false
	FROM operations op
	WHERE kind = @charge AND created_at >= @since AND NOT EXISTS (SELECT FROM charges c WHERE c.op_key = op.op_key)`

const unrequestedPayments = `
	SELECT 'order ' || order_id, format('payment %s (%s) was never requested', public_id, purpose), false
	FROM payments p
	WHERE created_at >= @since AND NOT EXISTS (SELECT FROM charges c WHERE c.op_key = p.op_key)`

// inconsistentAuthorizations requires exactly one capture or void, for the recorded amount, to end an authorization.
const inconsistentAuthorizations = `
	SELECT 'order ' || p.order_id,
		format('payment %s is %s with %s of %s %s captured, but it has %s captures or voids totaling %s',
			p.public_id, p.state, p.amount, p.authorized, p.currency, c.n, coalesce(c.amount, 0)),
		false
	FROM payments p, LATERAL (
		SELECT count(*) AS n, sum(amount) AS amount FROM captures WHERE payment_id = p.id AND state = 'succeeded'
	) c
	WHERE greatest(p.created_at, p.finalized_at) >= @since AND p.provider_ref NOT IN (` + settledReviews + `) AND (
		c.amount <> p.amount
		OR p.state = 'authorized' AND c.n <> 0
		OR p.state <> 'authorized' AND p.amount <> p.authorized AND c.n <> 1
	)`

const inconsistentCaptures = `
	SELECT 'order ' || c.order_id,
		format('%s %s is %s, but operation %s is %s', c.action, c.public_id, c.state, op_key,
			coalesce(op.outcome, op.state)),
		false
	FROM captures c
	JOIN operations op USING (op_key)
	WHERE greatest(c.created_at, c.finalized_at) >= @since AND (
		(c.state = 'succeeded') <> (op.outcome IS NOT DISTINCT FROM 'succeeded')
		OR (c.state = 'requested') <> (op.outcome IS NULL)
	)`

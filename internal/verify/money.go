package verify

import "context"

// owners finds the order of each PaymentIntent: through the operation that its
// metadata names, or by the public id of the order when that is not ours. The
// first charge of an order has no purpose; each further one has one and a number.
const owners = `owners AS (
	SELECT i.id, i.status, i.amount, i.received, i.refunded, i.currency, i.created, c.op_key, c.state AS charge_state, c.outcome AS charge_outcome,
	       coalesce(c.subject_id, p.id::text) AS order_id, coalesce(c.identity ->> 'purpose', 'order') AS purpose,
	       coalesce((c.identity ->> 'sequence')::integer, 0) AS sequence
	FROM provider_intents i
	LEFT JOIN operations c ON c.op_key = i.operation AND c.kind = @charge
	LEFT JOIN orders p ON p.public_id = i.order_ref
)`

// checkPaidOrders is I1. The first payment of a paid order is over its total, or
// over what was captured of it; each further payment is over what was asked for.
// What is booked is compared as well: the shop asks for a balance, and gives money
// back, by that. An order that was paid after the provider was read may lack its
// PaymentIntent there.
func checkPaidOrders(ctx context.Context, l *look, r *Result) error {
	if err := l.count(ctx, r, `SELECT count(*) FROM orders WHERE state = 'paid' AND placed_at >= @since`); err != nil {
		return err
	}
	var disputed int64
	if err := l.tx.QueryRow(ctx, `SELECT count(*) FROM disputes WHERE closed_at IS NULL`).Scan(&disputed); err != nil {
		return err
	}
	if disputed > 0 {
		r.note("payments that are disputed: %d; the provider has taken their money back until it is decided", disputed)
	}
	return l.tally(ctx, r, `
		WITH `+owners+`, settled AS (
			SELECT order_id, purpose, sequence, count(*) AS n, min(received) AS amount, min(currency) AS currency, string_agg(id, ', ' ORDER BY id) AS ids
			FROM owners WHERE status = 'succeeded' AND id NOT IN (`+wentBack+`) GROUP BY order_id, purpose, sequence
		), owed AS (
			SELECT o.id, 'order' AS purpose, 0 AS sequence, o.currency, o.paid_at AS finalized_at,
			       coalesce((SELECT c.amount FROM captures c JOIN payments p ON p.id = c.payment_id
			                 WHERE p.order_id = o.id AND p.purpose = 'order' AND c.state = 'succeeded' AND c.action = 'capture'), o.total) AS amount
			FROM orders o WHERE o.state = 'paid' AND o.placed_at >= @since
			UNION ALL
			-- A tip is as old as itself, and not as its order.
			SELECT order_id, purpose, sequence, currency, finalized_at, amount FROM additional_charges WHERE state = 'succeeded' AND created_at >= @since
		)
		SELECT 'order ' || w.id, CASE WHEN w.purpose = 'order' THEN '' ELSE format('%s %s: ', w.purpose, w.sequence) END || CASE
		       WHEN s.n IS NULL THEN 'it is paid, and the provider has no succeeded PaymentIntent for it'
		       WHEN s.n > 1 THEN format('it has %s succeeded PaymentIntents: %s', s.n, s.ids)
		       WHEN (s.amount, s.currency) <> (w.amount, w.currency)
		       THEN format('the provider received %s %s with %s, and the order comes to %s %s', s.amount, s.currency, s.ids, w.amount, w.currency)
		       ELSE format('the provider received %s %s with %s, and %s %s is booked', s.amount, s.currency, s.ids, p.amount, p.currency)
		       END, s.n IS NULL AND w.finalized_at >= @seen
		FROM owed w LEFT JOIN settled s ON s.order_id = w.id::text AND s.purpose = w.purpose AND s.sequence = w.sequence
		LEFT JOIN payments p ON p.order_id = w.id AND p.purpose = w.purpose AND p.sequence = w.sequence AND p.created_at >= @since
		WHERE s.n IS DISTINCT FROM 1 OR (s.amount, s.currency) <> (w.amount, w.currency) OR (s.amount, s.currency) <> (p.amount, p.currency)
		ORDER BY w.id, w.purpose, w.sequence`)
}

// checkTakenAndHeld is I2. While the charge, or the capture of its hold, is
// open, the order may still become paid. So it may when a hold was taken at the
// provider itself: its event makes us look, at the latest when the hold has run out,
// which is after a week.
func checkTakenAndHeld(ctx context.Context, l *look, r *Result) error {
	if err := l.count(ctx, r, `SELECT count(*) FROM provider_intents WHERE status IN ('succeeded', 'requires_capture') AND created >= @since`); err != nil {
		return err
	}
	for _, sql := range []string{heldForNobody, heldNoMore} {
		if err := l.tally(ctx, r, sql); err != nil {
			return err
		}
	}
	return l.tally(ctx, r, `
		WITH `+owners+`
		SELECT w.id, CASE
		       WHEN o.id IS NULL THEN format('it received %s %s for no order that is here', w.received, w.currency)
		       WHEN o.state = 'paid' THEN format('it received %s %s for order %s as %s %s, which is not booked; the charge is %s', w.received, w.currency, o.id,
		                   w.purpose, w.sequence, coalesce(w.charge_outcome, w.charge_state, 'not here'))
		       ELSE format('it received %s %s for order %s, which is %s; the charge is %s', w.received, w.currency, o.id, o.state,
		                   coalesce(w.charge_outcome, w.charge_state, 'not here'))
		       END, coalesce(o.id IS NOT NULL AND (`+underWay+`
		                OR o.state = 'authorized' AND w.charge_outcome = 'succeeded' AND w.created > @seen::timestamptz - interval '8 days'
		                   AND NOT EXISTS (SELECT FROM captures c JOIN operations x ON x.op_key = c.op_key WHERE c.order_id = o.id AND x.state = 'stuck')), false)
		FROM owners w LEFT JOIN orders o ON o.id::text = w.order_id
		-- What has gone back whole is nobody's money any more. A second first payment
		-- is for I1, unless its order is too old to be looked at there.
		WHERE w.status = 'succeeded' AND w.created >= @since AND w.id NOT IN (`+wentBack+`) AND (o.state IS DISTINCT FROM 'paid'
		   OR (w.purpose <> 'order' OR o.placed_at < @since) AND (SELECT p.state FROM payments p WHERE p.provider_ref = w.id) IS DISTINCT FROM 'captured')
		ORDER BY w.id`)
}

// underWay says of an owner that its charge may still book it. Most take seconds; a
// shopper has a day at most to confirm one with the bank.
const underWay = `w.charge_state IN ('pending', 'running', 'waiting') AND w.created > @seen::timestamptz - interval '2 days'`

// heldForNobody: the shopper cannot use money that is held, so a hold that was
// given up here has to be given up there. One that ended here since the provider
// was read may still be shown there.
const heldForNobody = `
	WITH ` + owners + `
	SELECT w.id, format('it still holds %s %s for order %s, which is %s', w.amount, w.currency, coalesce(w.order_id, 'unknown'), coalesce(o.state, 'not here')),
	       coalesce(` + underWay + ` OR p.finalized_at >= @seen, false)
	FROM owners w LEFT JOIN orders o ON o.id::text = w.order_id LEFT JOIN payments p ON p.provider_ref = w.id
	WHERE w.status = 'requires_capture' AND w.created >= @since AND p.state IS DISTINCT FROM 'authorized'
	ORDER BY w.id`

// heldNoMore: whoever sends the goods of an authorized order counts on its hold. One
// that ended at the provider is entered when its event has come, or at the next look,
// which is after hours.
const heldNoMore = `
	SELECT 'order ' || p.order_id, format('it is authorized by payment %s, and %s was canceled', p.public_id, i.id), i.canceled > @seen::timestamptz - interval '1 day'
	FROM payments p JOIN provider_intents i ON i.id = p.provider_ref
	WHERE p.state = 'authorized' AND i.status = 'canceled'
	ORDER BY p.order_id`

// checkBooks is I3: every charge that succeeded has one payment with its
// PaymentIntent, and what the payments of an order add up to is what the order
// says. A hold is a payment of which nothing was taken.
func checkBooks(ctx context.Context, l *look, r *Result) error {
	if err := l.count(ctx, r, `SELECT count(*) FROM orders WHERE placed_at >= @since`); err != nil {
		return err
	}
	for _, sql := range []string{booksOfOrders, booksOfCharges, booksOfHolds} {
		if err := l.tally(ctx, r, sql); err != nil {
			return err
		}
	}
	return nil
}

// booksOfOrders: an order is paid when, and only when, its first charge succeeded
// and money of it is booked; it is authorized or canceled with a hold. An order is
// judged whole when it, or a payment of it, is in the window.
const booksOfOrders = `
	WITH recent AS (
		SELECT * FROM orders WHERE placed_at >= @since
		   OR id IN (SELECT order_id FROM payments WHERE created_at >= @since OR finalized_at >= @since)
	), charges AS (
		SELECT c.subject_id, c.op_key, c.provider_ref FROM operations c
		WHERE c.kind = @charge AND c.state = 'done' AND c.outcome = 'succeeded' AND c.identity ->> 'purpose' IS NULL
		  AND c.subject_type = 'order' AND c.subject_id IN (SELECT id::text FROM recent)
		UNION ALL
		SELECT c.subject_id, c.op_key, c.provider_ref FROM operations c
		WHERE c.kind = @charge AND c.state = 'done' AND c.outcome = 'succeeded' AND c.identity ->> 'purpose' IS NULL
		  AND c.created_at >= @since AND NOT EXISTS (SELECT FROM orders x WHERE x.id::text = c.subject_id)
	), charged AS (
		SELECT subject_id, count(*) AS n, min(op_key) AS op_key, min(provider_ref) AS ref FROM charges GROUP BY subject_id
	), booked AS (
		SELECT order_id, count(*) AS n, min(op_key) AS op_key, min(provider_ref) AS ref, min(amount) AS amount, min(currency) AS currency, min(state) AS state
		FROM payments WHERE purpose = 'order' AND order_id IN (SELECT id FROM recent) GROUP BY order_id
	), taken AS (
		SELECT order_id, sum(amount)::bigint AS amount FROM payments WHERE purpose <> 'tip' AND order_id IN (SELECT id FROM recent) GROUP BY order_id
	)
	SELECT 'order ' || coalesce(o.id::text, c.subject_id), CASE
	       WHEN (c.n, b.n) IS DISTINCT FROM (1::bigint, 1::bigint) OR o.id IS NULL OR o.state NOT IN ('paid', 'authorized', 'canceled', 'needs_review')
	       THEN format('the order is %s, charges that succeeded: %s, payments booked: %s', coalesce(o.state, 'not here'), coalesce(c.n, 0), coalesce(b.n, 0))
	       WHEN b.state <> CASE o.state WHEN 'paid' THEN 'captured' ELSE o.state END
	       THEN format('the order is %s, and its payment %s is %s', o.state, b.ref, b.state)
	       WHEN t.amount <> o.taken THEN format('its payments took %s %s, and it says %s', t.amount, o.currency, o.taken)
	       ELSE format('the payment booked is %s %s with %s by operation %s; the order comes to %s %s, its charge is %s by operation %s',
	                   b.amount, b.currency, b.ref, b.op_key, o.total, o.currency, coalesce(c.ref, 'nothing'), c.op_key)
	       END, false
	FROM recent o FULL JOIN charged c ON c.subject_id = o.id::text LEFT JOIN booked b ON b.order_id = o.id LEFT JOIN taken t ON t.order_id = o.id
	WHERE coalesce(c.n, 0) <> coalesce((o.state IN ('paid', 'authorized', 'canceled'))::int, 0)
	   OR coalesce(b.n, 0) <> coalesce((o.state IN ('paid', 'authorized', 'canceled'))::int, 0)
	   OR o.id IS NULL OR b.op_key <> c.op_key OR b.ref IS DISTINCT FROM c.ref OR b.currency <> o.currency
	   OR b.state <> CASE o.state WHEN 'paid' THEN 'captured' ELSE o.state END OR coalesce(t.amount, 0) <> o.taken OR o.taken > o.total
	ORDER BY o.id`

// booksOfCharges: a further charge succeeded when, and only when, its payment is
// booked over what was asked for.
const booksOfCharges = `
	SELECT 'order ' || f.order_id, format('%s %s is %s, its charge is %s, and its payment is %s', f.purpose, f.sequence, f.state,
	       coalesce(c.outcome, c.state, 'not planned'), coalesce(format('%s %s', p.amount, p.currency), 'not booked')), false
	FROM additional_charges f LEFT JOIN operations c ON c.op_key = f.op_key LEFT JOIN payments p ON p.op_key = f.op_key
	WHERE greatest(f.created_at, f.finalized_at) >= @since AND ((f.state = 'succeeded') <> coalesce(c.outcome = 'succeeded', false) OR (f.state = 'succeeded') <> (p.id IS NOT NULL)
	   OR (f.state = 'requested') <> coalesce(c.state <> 'done', true) OR p.amount <> f.amount OR p.currency <> f.currency
	   OR p.purpose <> f.purpose OR p.sequence <> f.sequence)
	UNION ALL
	SELECT 'order ' || p.order_id, format('a payment is booked as %s %s with %s, and nobody asked for it', p.purpose, p.sequence, p.provider_ref), false
	FROM payments p WHERE p.created_at >= @since AND p.purpose <> 'order' AND NOT EXISTS (SELECT FROM additional_charges f WHERE f.op_key = p.op_key)
	ORDER BY 1, 2`

// booksOfHolds: a hold ended when, and only when, one request or the provider
// ended it, and over what was taken.
const booksOfHolds = `
	SELECT 'order ' || p.order_id, format('payment %s is %s over %s of %s %s, and %s requests ended its hold', p.public_id, p.state, p.amount, p.authorized,
	       p.currency, e.n), false
	FROM payments p CROSS JOIN LATERAL (
		SELECT count(*) AS n, sum(c.amount) AS amount FROM captures c WHERE c.payment_id = p.id AND c.state = 'succeeded'
	) e
	WHERE greatest(p.created_at, p.finalized_at) >= @since AND ((p.state = 'authorized' AND e.n <> 0) OR (p.state = 'canceled' AND e.n <> 1) OR (e.n > 0 AND e.amount <> p.amount)
	   OR (p.state = 'captured' AND p.amount <> p.authorized AND e.n <> 1))
	UNION ALL
	SELECT 'order ' || c.order_id, format('%s %s is %s, and its operation %s is %s', c.action, c.public_id, c.state, o.op_key, coalesce(o.outcome, o.state)), false
	FROM captures c JOIN operations o ON o.op_key = c.op_key
	WHERE greatest(c.created_at, c.finalized_at) >= @since AND ((c.state = 'succeeded') <> coalesce(o.outcome = 'succeeded', false) OR (c.state = 'requested') <> (o.state <> 'done'))
	ORDER BY 1, 2`

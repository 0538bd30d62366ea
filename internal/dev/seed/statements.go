package seed

// past is the order number i of all, with the moment at which it was placed:
// thirty days, evenly, the last one just now. One in 997 is stuck, one in 499
// waits, one in 2003 is being worked on, one in 1999 has not begun, one in 50 was
// declined. Of those that were paid, one in 40 is given back.
const past = `past AS (
	SELECT i, clock_timestamp() - (interval '30 days' * (@all::bigint - i) / @all::bigint) AS at,
	       CASE WHEN i % 997 = 0 THEN 'stuck' WHEN i % 499 = 0 THEN 'waiting' WHEN i % 2003 = 0 THEN 'running' WHEN i % 1999 = 0 THEN 'pending' ELSE 'done' END AS state,
	       CASE WHEN i % 997 = 0 OR i % 499 = 0 OR i % 2003 = 0 OR i % 1999 = 0 THEN NULL WHEN i % 50 = 0 THEN 'declined' ELSE 'succeeded' END AS outcome,
	       encode(sha256(('charge' || i)::bytea), 'hex') AS charge, encode(sha256(('receipt' || i)::bytea), 'hex') AS receipt,
	       encode(sha256(('event' || i)::bytea), 'hex') AS event, 'pi_seed' || lpad(i::text, 12, '0') AS pi, 1000 + i AS number
	FROM generate_series(@from::bigint, @to::bigint) i
)`

// statements write one chunk, in the order of their references.
var statements = []string{
	`WITH ` + past + ` INSERT INTO orders (id, public_id, checkout_token, email, name, currency, total, taken, state, placed_at, paid_at)
		OVERRIDING SYSTEM VALUE
		SELECT number, 'ord_' || substr(charge, 1, 26), 'seed_' || i, 'buyer' || i % 5000 || '@example.com', 'Buyer ' || i % 5000, 'usd', 3600,
		       CASE WHEN outcome = 'succeeded' THEN 3600 ELSE 0 END,
		       CASE outcome WHEN 'succeeded' THEN 'paid' WHEN 'declined' THEN 'payment_failed' ELSE 'placed' END, at,
		       CASE WHEN outcome = 'succeeded' THEN at + interval '1 second' * (0.05 + (i % 100) / 50.0) END FROM past`,
	`SELECT setval(pg_get_serial_sequence('orders', 'id'), 1000 + @to::bigint)`,
	`WITH ` + past + ` INSERT INTO order_lines (order_id, line, sku, name, unit_price, quantity) SELECT number, 1, 'seed', 'Seed', 1800, 2 FROM past`,
	`WITH ` + past + ` INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, outcome, fence, owner, lease_until, retry_at, wait_reason,
		start_by, first_sent_at, outcome_unknown, provider_ref, result, error, claims, replays, created_at, updated_at, finished_at)
		SELECT charge, 'charge', jsonb_build_object('orderId', number, 'attempt', 1), 'order', number::text,
		       jsonb_build_object('amount', 3600, 'currency', 'usd'), charge, state, outcome, CASE state WHEN 'pending' THEN 0 ELSE 1 + i % 3 END,
		       CASE state WHEN 'running' THEN 'worker/seed/' || i % 4 END, CASE state WHEN 'running' THEN clock_timestamp() + interval '1 day' END,
		       CASE state WHEN 'waiting' THEN clock_timestamp() + interval '1 day' END, CASE state WHEN 'waiting' THEN 'provider unknown' END,
		       CASE state WHEN 'pending' THEN clock_timestamp() + interval '1 day' ELSE at END, at, state = 'stuck', pi, jsonb_build_object('payment_intent', pi),
		       CASE WHEN state = 'stuck' THEN 'the provider never answered' WHEN outcome = 'declined' THEN '402 card_error card_declined' END,
		       1 + (i % 40 = 0)::integer, CASE WHEN i % 10 = 0 THEN 2 ELSE 0 END, at, at, CASE state WHEN 'done' THEN at END FROM past
		UNION ALL SELECT receipt, 'receipt-email', jsonb_build_object('orderId', number), 'order', number::text, jsonb_build_object('order_id', number, 'receipt', 'paid'), receipt, 'done', 'succeeded', 1,
		       NULL, NULL, NULL, NULL, at, at, false, receipt || '@once.example', '{}'::jsonb, NULL, 1, 0, at, at, at FROM past
		UNION ALL SELECT event, 'stripe-event', jsonb_build_object('eventId', 'evt_' || i), 'payment_intent', pi,
		       jsonb_build_object('id', 'evt_' || i, 'type', 'payment_intent.succeeded', 'payment_intent', pi, 'created', extract(epoch FROM at)::bigint), event, 'done', CASE WHEN i % 900 = 0 THEN 'failed' ELSE 'succeeded' END, 1,
		       NULL, NULL, NULL, NULL, at, NULL, false, NULL, jsonb_build_object('charge', charge), NULL, 1, 0, at, at, at FROM past`,
	// What is rare stands where it would: replays last, takeovers and late writes between.
	`WITH ` + past + ` INSERT INTO operation_events (op_key, at, type, fence, owner, source, detail)
		SELECT key, at + interval '10 milliseconds' * n, CASE WHEN n = 1 THEN 'planned' WHEN n = 2 THEN 'claimed' WHEN n = 10 AND i % 10 = 0 THEN 'replayed'
		       WHEN n = 3 AND i % 40 = 0 THEN 'taken_over' WHEN n = 5 AND i % 160 = 0 THEN 'fenced_off' WHEN n = 7 AND i % 60 = 0 THEN 'lease_expired'
		       WHEN n = 8 AND i % 20 = 4 THEN 'operator_action' WHEN n = 9 THEN 'completed' WHEN n IN (4, 6) THEN 'provider_call' ELSE 'swept' END, 1, 'worker/seed/1',
		       CASE WHEN n < 10 THEN 'queue' WHEN i % 30 = 0 THEN 'webhook' ELSE 'http' END,
		       CASE WHEN n IN (4, 6) THEN jsonb_build_object('call', 'create', 'status', CASE WHEN i % 200 = 0 THEN 500 ELSE 200 END, 'duration_ms', 40 + i % 60,
		            'request_id', 'req_seed' || i || 'x' || n || left(key, 4)) END
		FROM past CROSS JOIN LATERAL (VALUES (charge), (receipt), (event)) AS keys (key) CROSS JOIN generate_series(1, @events::integer) n`,
	`WITH ` + past + ` INSERT INTO outbox_messages (topic, subject_type, subject_id, payload, created_at, dispatched_at)
		SELECT topic, 'order', number::text, jsonb_build_object('order_id', number), at, at + interval '20 milliseconds'
		FROM past CROSS JOIN (VALUES ('order.placed'), ('order.paid')) AS topics (topic)`,
	// Parked for a day, so that no relay takes them up while somebody measures.
	`WITH ` + past + ` INSERT INTO outbox_messages (topic, subject_type, subject_id, payload, created_at, attempts, not_before, last_error)
		SELECT 'order.expired', 'order', number::text, jsonb_build_object('order_id', number), at, 3, clock_timestamp() + interval '1 day', 'the queue is full'
		FROM past WHERE i % 1999 = 0`,
	`WITH ` + past + ` INSERT INTO payments (public_id, order_id, op_key, provider_ref, authorized, amount, currency, created_at, finalized_at)
		SELECT 'pay_' || left(charge, 26), number, charge, pi, 3600, 3600, 'usd', at, at FROM past WHERE outcome = 'succeeded'`,
	`WITH ` + past + ` INSERT INTO receipts (order_id, kind, op_key, message_id, recipient, content_hash, provider_response, sent_at)
		SELECT number, 'paid', receipt, receipt || '@once.example', 'buyer' || i % 5000 || '@example.com', receipt, '250 ok', at + interval '2 seconds' FROM past WHERE outcome = 'succeeded'`,
}

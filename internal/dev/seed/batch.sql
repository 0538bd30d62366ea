-- Generates one batch of orders, spread evenly over the last 30 days. Unfinished work is due tomorrow, so that
-- workers leave it alone during a benchmark.
SET LOCAL synchronous_commit = off;

CREATE TEMPORARY TABLE batch ON COMMIT DROP AS
SELECT i, 1000 + i AS number, state, outcome, charge,
    clock_timestamp() - interval '30 days' * (@total::bigint - i) / @total::bigint AS at,
    clock_timestamp() + interval '1 day' AS tomorrow,
    'ord_' || left(charge, 26) AS order_ref,
    'rfd_' || left(charge, 26) AS refund_ref,
    'pi_seed' || lpad(i::text, 12, '0') AS intent,
    'buyer' || i % 5000 || '@example.com' AS email,
    encode(sha256(('receipt' || i)::bytea), 'hex') AS receipt,
    encode(sha256(('event' || i)::bytea), 'hex') AS event,
    encode(sha256(('refund' || i)::bytea), 'hex') AS refund,
    encode(sha256(('refund-receipt' || i)::bytea), 'hex') AS refund_receipt,
    CASE WHEN outcome = 'succeeded' THEN
        CASE 7 WHEN i % 1200 THEN 'requested' WHEN i % 400 THEN 'failed' WHEN i % 40 THEN 'succeeded' END
    END AS refund_state
FROM generate_series(@first::bigint, @last::bigint) i,
    encode(sha256(('charge' || i)::bytea), 'hex') charge,
    LATERAL (
        SELECT CASE 0 WHEN i % 997 THEN 'stuck' WHEN i % 499 THEN 'waiting' WHEN i % 2003 THEN 'running'
            WHEN i % 1999 THEN 'pending' ELSE 'done' END AS state
    ) s,
    LATERAL (SELECT CASE WHEN state <> 'done' THEN NULL WHEN i % 50 = 0 THEN 'declined' ELSE 'succeeded' END)
        o (outcome);

INSERT INTO orders (id, public_id, checkout_token, email, name, currency, total, amount_captured, state, placed_at,
    paid_at, shipping_address)
OVERRIDING SYSTEM VALUE
SELECT number, order_ref, 'seed_' || i, email, 'Buyer ' || i % 5000, 'usd', 3600,
    CASE outcome WHEN 'succeeded' THEN 3600 ELSE 0 END,
    CASE outcome WHEN 'succeeded' THEN 'paid' WHEN 'declined' THEN 'payment_failed' ELSE 'placed' END, at,
    CASE outcome WHEN 'succeeded' THEN at + interval '1 second' * (0.05 + i % 100 / 50.0) END,
    jsonb_build_object('line1', i % 5000 || ' Main Street', 'city', 'Portland', 'state', 'OR',
        'postal_code', '97205', 'country', 'US')
FROM batch;

SELECT setval(pg_get_serial_sequence('orders', 'id'), max(number)) FROM batch;

INSERT INTO order_lines (order_id, line, sku, name, unit_price, quantity)
SELECT number, 1, 'seed', 'Seed', 1800, 2 FROM batch;

-- Charges, in every state.
INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, outcome, fence,
    owner, due_at, reason, outcome_unknown, provider_ref, result, error, claims, attempts, replays,
    created_at, updated_at, claimed_at, first_sent_at, finished_at)
SELECT charge, 'charge', jsonb_build_object('orderId', order_ref, 'attempt', 1), 'order', number,
    jsonb_build_object('order_id', number, 'order_public_id', order_ref, 'attempt', 1, 'amount', 3600,
        'currency', 'usd'),
    charge, state, outcome,
    CASE state WHEN 'pending' THEN 0 ELSE 1 + i % 3 END,
    CASE state WHEN 'running' THEN 'worker/seed/' || i % 4 END,
    CASE WHEN state NOT IN ('done', 'stuck') THEN tomorrow END,
    CASE state WHEN 'waiting' THEN 'outcome_unknown' WHEN 'stuck' THEN 'too_many_failures' END,
    state = 'stuck', intent, jsonb_build_object('payment_intent', intent),
    CASE WHEN state = 'stuck' THEN 'no response from Stripe'
        WHEN outcome = 'declined' THEN '402 card_error card_declined' END,
    1 + (i % 40 = 0)::int, 1, 2 * (i % 10 = 0)::int, at, at, at, at, CASE state WHEN 'done' THEN at END
FROM batch;

INSERT INTO charges (op_key, public_id, order_id, order_public_id, purpose, sequence, attempt, amount, currency,
    created_at, state, provider_ref, finalized_at)
SELECT charge, 'pay_' || left(charge, 26), number, order_ref, 'order', 0, 1, 3600, 'usd',
    at, coalesce(outcome, 'requested'), CASE state WHEN 'done' THEN intent END, CASE state WHEN 'done' THEN at END
FROM batch;

-- All other operations. A NULL outcome means waiting.
INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, outcome, provider_ref, result,
    fingerprint, state, due_at, reason, error, fence, claims, created_at, updated_at, finished_at)
SELECT op.*, key,
    CASE WHEN op.outcome IS NULL THEN 'waiting' ELSE 'done' END,
    CASE WHEN op.outcome IS NULL THEN tomorrow END,
    CASE WHEN op.outcome IS NULL THEN 'outcome_unknown' END,
    CASE op.outcome WHEN 'failed' THEN 'the request was rejected' END,
    1, 1, at, at, CASE WHEN op.outcome IS NOT NULL THEN at END
FROM batch, LATERAL (
    SELECT receipt, 'receipt-email', jsonb_build_object('orderId', order_ref, 'template', 'paid', 'reference', ''),
        'order', number::text, jsonb_build_object('order_id', number, 'order_public_id', order_ref, 'receipt', 'paid'),
        'succeeded', receipt || '@once.example', '{}'::jsonb
    UNION ALL
    SELECT event, 'stripe-event', jsonb_build_object('eventId', 'evt_' || i), 'payment_intent', intent,
        jsonb_build_object('id', 'evt_' || i, 'type', 'payment_intent.succeeded', 'payment_intent', intent,
            'created', extract(epoch FROM at)::bigint),
        CASE WHEN i % 900 = 0 THEN 'failed' ELSE 'succeeded' END, NULL, jsonb_build_object('charge', charge)
    UNION ALL
    SELECT refund, 'refund', jsonb_build_object('orderId', order_ref, 'refundId', refund_ref), 'order', number::text,
        '{"amount": 1200, "currency": "usd"}', nullif(refund_state, 'requested'), 're_seed' || i, '{}'
    WHERE refund_state IS NOT NULL
    UNION ALL
    SELECT refund_receipt, 'receipt-email',
        jsonb_build_object('orderId', order_ref, 'template', 'refund', 'reference', refund_ref), 'order', number::text,
        jsonb_build_object('order_id', number, 'order_public_id', order_ref, 'receipt', 'refund',
            'reference', refund_ref, 'amount', 1200, 'net', 2400, 'at', at),
        'succeeded', refund_receipt || '@once.example', '{}'
    WHERE refund_state = 'succeeded'
    UNION ALL
    SELECT encode(sha256(('delivery' || i)::bytea), 'hex'), 'webhook-delivery', delivery, 'webhook-endpoint',
        delivery ->> 'endpoint', delivery, CASE WHEN i % 700 = 1 THEN 'failed' ELSE 'succeeded' END, NULL, NULL
    FROM jsonb_build_object('endpoint', 'we_' || lpad((i / 10 % 10)::text, 26, '0'),
        'event', 'evt_' || left(charge, 26)) delivery
    WHERE i % 10 = 1
) op (key, kind, identity, subject_type, subject_id, params, outcome, provider_ref, result);

INSERT INTO operation_events (op_key, at, type, fence, owner, source, detail)
SELECT key, at + interval '10 milliseconds' * n, type,
    1, 'worker/seed/1', CASE WHEN type <> 'replayed' THEN 'queue' WHEN i % 30 = 0 THEN 'webhook' ELSE 'http' END,
    CASE type WHEN 'provider_call' THEN
        jsonb_build_object('call', 'create', 'status', CASE WHEN i % 200 = 0 THEN 500 ELSE 200 END,
            'duration_ms', 40 + i % 60, 'request_id', 'req_seed' || i || 'x' || n || left(key, 4))
    END
FROM batch, unnest(ARRAY[charge, receipt, event]) key, LATERAL (
    VALUES (1, 'claimed', true),
        (2, 'lease_expired', i % 60 = 0),
        (3, 'taken_over', i % 40 = 0),
        (4, 'provider_call', true),
        (5, 'fenced_off', i % 160 = 0),
        (6, 'provider_call', key = charge),
        (7, 'operator_action', i % 20 = 4),
        (8, 'completed', true),
        (9, 'replayed', i % 10 = 0)
) e (n, type, occurred)
WHERE occurred AND @timelines::boolean;

INSERT INTO outbox_messages (topic, subject_type, subject_id, payload, created_at, dispatched_at)
SELECT topic, 'order', number, jsonb_build_object('order_id', number), at, at + interval '20 milliseconds'
FROM batch, unnest(ARRAY['order.placed', 'order.paid']) topic;

INSERT INTO outbox_messages (topic, subject_type, subject_id, payload, created_at, attempts, retry_at, last_error)
SELECT 'order.expired', 'order', number, jsonb_build_object('order_id', number), at, 3, tomorrow, 'the queue is full'
FROM batch
WHERE i % 1999 = 0;

INSERT INTO payments (public_id, order_id, op_key, provider_ref, authorized, amount, currency, created_at, finalized_at)
SELECT 'pay_' || left(charge, 26), number, charge, intent, 3600, 3600, 'usd', at, at
FROM batch
WHERE outcome = 'succeeded';

INSERT INTO refunds (public_id, order_id, payment_id, op_key, provider_ref, amount, currency, state, reason,
    requested_by, created_at, finalized_at)
SELECT refund_ref, number, p.id, refund, 're_seed' || i, 1200, 'usd', refund_state, 'Damaged in transit',
    'Seed', at, CASE WHEN refund_state <> 'requested' THEN at END
FROM batch
JOIN payments p ON p.op_key = charge
WHERE refund_state IS NOT NULL;

-- A trigger has recorded a debt for each failed refund. Half of them are settled.
INSERT INTO settlements (provider_ref, payment_id, order_public_id, amount, owed, repaid, currency, note, settled_by,
    settled_at)
SELECT intent, p.id, order_ref, 1200, 1200, 0, 'usd', 'Sent a replacement', 'Seed', at + interval '1 second'
FROM batch
JOIN payments p ON p.op_key = charge
WHERE refund_state = 'failed' AND i % 1200 = 807;

INSERT INTO receipts (order_id, kind, reference, op_key, message_id, recipient, content_hash, provider_response, sent_at)
SELECT number, kind, reference, key, key || '@once.example', email, key, '250 ok', at + interval '2 seconds'
FROM batch, LATERAL (VALUES ('paid', '', receipt, outcome), ('refund', refund_ref, refund_receipt, refund_state))
    r (kind, reference, key, result)
WHERE result = 'succeeded';

INSERT INTO disputes (provider_ref, order_id, payment_id, amount, currency, reason, state, evidence_due_at, opened_at,
    closed_at)
SELECT 'du_seed' || i, number, p.id, 3600, 'usd', 'fraudulent',
    CASE WHEN due > now() THEN 'needs_response' ELSE 'won' END, due, at, CASE WHEN due <= now() THEN due END
FROM batch
JOIN payments p ON p.op_key = charge, LATERAL (SELECT at + interval '7 days' AS due) d
WHERE i % 500 = 3;

INSERT INTO webhook_endpoints (id, merchant, url, secret, state, disabled_at)
SELECT 'we_' || lpad(n::text, 26, '0'), 'store', 'https://merchant.example/' || n, sha256(n::text::bytea),
    'disabled', now()
FROM generate_series(0, 9) n
ON CONFLICT DO NOTHING;

INSERT INTO audit_entries (at, action, actor_id, actor_name, actor_role, reason, subject_type, subject_id, op_key,
    request_id, before, after)
SELECT at, (ARRAY['check_status', 'retry', 'resend_receipt', 'refund', 'sign_in'])[1 + i / 20 % 5],
    'usr_seed' || i % 7, 'Seed', 'operator', 'Customer request', 'order', number, charge, 'req-' || i,
    '{"state": "waiting"}', '{"state": "done"}'
FROM batch
WHERE i % 20 = 4;

-- River keeps completed jobs for a day.
INSERT INTO river_job (state, attempt, attempted_at, created_at, finalized_at, scheduled_at, args, attempted_by, kind)
SELECT 'completed', 1, at, at, at, at, jsonb_build_object('op_key', key, 'kind', kind), ARRAY['seed'], 'operation'
FROM batch, LATERAL (VALUES (charge, 'charge'), (receipt, 'receipt-email'), (event, 'stripe-event')) j (key, kind)
WHERE at > now() - interval '1 day';

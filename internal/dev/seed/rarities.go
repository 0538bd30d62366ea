package seed

// refunded are the orders of past that were given back, with where that stands.
const refunded = past + `, refunded AS (
	SELECT past.*, encode(sha256(('refund' || i)::bytea), 'hex') AS refund, encode(sha256(('refund-receipt' || i)::bytea), 'hex') AS letter,
	       'ref_' || substr(charge, 1, 26) AS public_id, CASE WHEN i % 1200 = 7 THEN 'requested' WHEN i % 400 = 7 THEN 'failed' ELSE 'succeeded' END AS standing
	FROM past WHERE i % 40 = 7 AND outcome = 'succeeded'
)`

// rarities write what happens to some of the orders of one chunk: refunds and
// their letters, disputes, deliveries to merchants, what operators did, and the
// jobs of the last day, which is how long they are kept.
var rarities = []string{
	`WITH ` + refunded + ` INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, outcome, fence, retry_at, wait_reason,
		start_by, first_sent_at, provider_ref, result, error, claims, created_at, updated_at, finished_at)
		SELECT refund, 'refund', jsonb_build_object('refund', public_id), 'order', number::text, jsonb_build_object('amount', 1200, 'currency', 'usd'), refund,
		       CASE standing WHEN 'requested' THEN 'waiting' ELSE 'done' END, nullif(standing, 'requested'), 1,
		       CASE standing WHEN 'requested' THEN clock_timestamp() + interval '1 day' END, CASE standing WHEN 'requested' THEN 'provider unknown' END,
		       at, at, 're_seed' || i, '{}'::jsonb, CASE standing WHEN 'failed' THEN 'expired_or_canceled_card' END, 1, at, at, CASE WHEN standing <> 'requested' THEN at END FROM refunded
		UNION ALL SELECT letter, 'refund-receipt', jsonb_build_object('refund', public_id), 'order', number::text,
		       jsonb_build_object('order_id', number, 'receipt', 'refund', 'refund', jsonb_build_object('refund_id', public_id, 'amount', 1200, 'currency', 'usd', 'kept', 2400, 'at', at)), letter, 'done', 'succeeded', 1,
		       NULL, NULL, at, at, letter || '@once.example', '{}'::jsonb, NULL, 1, at, at, at FROM refunded WHERE standing = 'succeeded'`,
	`WITH ` + refunded + ` INSERT INTO refunds (public_id, order_id, payment_id, op_key, provider_ref, amount, currency, state, reason, requested_by, created_at, finalized_at)
		SELECT f.public_id, number, p.id, refund, 're_seed' || i, 1200, 'usd', standing, 'it came broken', 'Seed', at, CASE WHEN standing <> 'requested' THEN at END
		FROM refunded f JOIN payments p ON p.op_key = charge`,
	`WITH ` + refunded + ` INSERT INTO receipts (order_id, kind, about, op_key, message_id, recipient, content_hash, provider_response, sent_at)
		SELECT number, 'refund', public_id, letter, letter || '@once.example', 'buyer' || i % 5000 || '@example.com', letter, '250 ok', at FROM refunded WHERE standing = 'succeeded'`,
	`WITH ` + past + ` INSERT INTO disputes (provider_ref, order_id, payment_id, amount, currency, reason, state, evidence_due_at, opened_at, closed_at)
		SELECT 'du_seed' || i, number, p.id, 3600, 'usd', 'fraudulent', CASE WHEN at > clock_timestamp() - interval '7 days' THEN 'needs_response' ELSE 'won' END,
		       at + interval '7 days', at, CASE WHEN at <= clock_timestamp() - interval '7 days' THEN at + interval '7 days' END
		FROM past JOIN payments p ON p.op_key = charge WHERE i % 500 = 3`,
	`INSERT INTO webhook_endpoints (id, merchant, url, secret, state, disabled_at)
		SELECT 'we_' || lpad(e::text, 26, '0'), 'store', 'https://merchant.example/' || e, sha256(e::text::bytea), 'disabled', clock_timestamp()
		FROM generate_series(0, 9) e ON CONFLICT DO NOTHING`,
	`WITH ` + past + ` INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, outcome, fence, start_by, error, claims, created_at, updated_at, finished_at)
		SELECT key, 'webhook-delivery', jsonb_build_object('event', told), 'webhook-endpoint', endpoint, jsonb_build_object('endpoint', endpoint, 'event', told), key,
		       'done', CASE WHEN i % 700 = 1 THEN 'failed' ELSE 'succeeded' END, 1, at, CASE WHEN i % 700 = 1 THEN 'the merchant answered 500' END, 1, at, at, at
		FROM past CROSS JOIN LATERAL (SELECT encode(sha256(('delivery' || i)::bytea), 'hex') AS key, 'evt_' || substr(charge, 1, 26) AS told,
		       'we_' || lpad((i / 10 % 10)::text, 26, '0') AS endpoint) d WHERE i % 10 = 1`,
	`WITH ` + past + ` INSERT INTO audit_entries (at, action, actor_id, actor_name, actor_role, reason, subject_type, subject_id, op_key, request_id, before, after)
		SELECT at, (ARRAY['look_up', 'replay', 'resend_receipt', 'refund', 'sign_in'])[1 + i / 20 % 5], 'usr_seed' || i % 7, 'Seed', 'operator', 'a shopper asked',
		       'order', number::text, charge, 'req-' || i, '{"state":"waiting"}', '{"state":"done"}' FROM past WHERE i % 20 = 4`,
	`WITH ` + past + ` INSERT INTO river_job (state, attempt, attempted_at, created_at, finalized_at, scheduled_at, args, attempted_by, kind)
		SELECT 'completed', 1, at, at, at, at, jsonb_build_object('op_key', key), ARRAY['seed'], kind
		FROM past CROSS JOIN LATERAL (VALUES (charge, 'charge'), (receipt, 'receipt'), (event, 'stripe_event')) AS keys (key, kind) WHERE at > clock_timestamp() - interval '1 day'`,
}

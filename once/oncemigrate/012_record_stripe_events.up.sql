-- +goose Up

-- When the last committed read of each subject of an oncestripe.Sync began.
CREATE TABLE once_stripe_syncs (
    scope   text COLLATE "C" NOT NULL,
    route   text COLLATE "C" NOT NULL,
    subject text COLLATE "C" NOT NULL,
    read_at timestamptz NOT NULL,
    PRIMARY KEY (scope, route, subject)
);

-- An event that was set aside becomes that event's record, under the same key.
UPDATE operations
SET created_at = least(created_at, (params ->> 'created')::timestamptz),
    subject_type = 'stripe_object', subject_id = params ->> 'object'
WHERE kind >= 'stripe-event-retry:' AND kind < 'stripe-event-retry;' AND params ->> 'object' IS NOT NULL;

-- The events that precede a route but share its cursor's second get finished records, so that they are still not
-- routed. The JSON is in canonical form.
INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint,
    state, outcome, result, finished_at)
SELECT encode(sha256(convert_to(kind || ':' || identity, 'UTF8')), 'hex'), kind, identity::jsonb, '', '',
    canonical::jsonb, encode(sha256(convert_to(canonical, 'UTF8')), 'hex'), 'done', 'succeeded', 'null', clock_timestamp()
FROM once_stripe_cursors, jsonb_array_elements(earlier) event,
    concat('stripe-event-retry:', route, substring(scope FROM '/acct_\w+$')) kind,
    concat('{"eventId":', event, '}') identity,
    concat('{"event":', event, ',"route":', to_jsonb(route), '}') canonical
ON CONFLICT (op_key) DO NOTHING;

-- A cursor that precedes a since that has already taken effect would be held.
UPDATE once_stripe_cursors SET read_to = since WHERE read_to < since;

ALTER TABLE once_stripe_cursors
    DROP earlier,
    DROP since,
    DROP reader,
    ADD added_at bigint NOT NULL DEFAULT 0; -- Unix seconds; events that had expired by then are not a gap

-- +goose Up

-- 0.1.0 knows nothing of the table below, so it must not start or finish another charge. It no longer recognizes this
-- checksum, so it refuses to start. A process that is still running needs the first column to dispatch a message, and
-- the second to read or change an order. The renames also wait for its open transactions, so the copy misses nothing.
UPDATE migration_checksums SET checksum = checksum || ' superseded' WHERE version = 5;
ALTER TABLE outbox_messages RENAME not_before TO retry_at;
ALTER TABLE orders RENAME state_reason TO state_message;

-- The constraints of charges replace the shop's indexes on the library's table.
DROP INDEX operations_one_live_charge, operations_one_charge_per_intent;
CREATE INDEX operations_provider_ref ON operations (provider_ref) WHERE provider_ref IS NOT NULL;

-- One row per attempt at a payment. It is inserted with its operation, and updated once, in the transaction that ends
-- that operation. As in payments, the order, purpose and sequence identify the payment.
CREATE TABLE charges (
    op_key          text COLLATE "C" PRIMARY KEY,
    public_id       text NOT NULL UNIQUE CHECK (public_id <> ''), -- also that of its row in payments
    order_id        bigint NOT NULL REFERENCES orders,
    order_public_id text NOT NULL,
    purpose         text NOT NULL CHECK (purpose IN ('order', 'balance', 'partial', 'tip')),
    sequence        integer NOT NULL CHECK (sequence >= 0), -- of an additional charge, from 1 within the purpose
    attempt         integer NOT NULL CHECK (attempt >= 0),  -- at the initial payment, from 1
    amount          bigint NOT NULL CHECK (amount > 0),
    currency        text NOT NULL CHECK (currency ~ '^[a-z]{3}$'),
    capture_method  text NOT NULL DEFAULT 'automatic' CHECK (capture_method IN ('automatic', 'manual')),
    requested_by    text NOT NULL DEFAULT '', -- additional charges only
    created_at      timestamptz NOT NULL DEFAULT clock_timestamp(),

    state           text NOT NULL DEFAULT 'requested'
                        CHECK (state IN ('requested', 'succeeded', 'declined', 'failed', 'canceled')),
    provider_ref    text, -- the PaymentIntent with which it ended
    failure_code    text,
    adopted         boolean NOT NULL DEFAULT false, -- another attempt confirmed the PaymentIntent
    next_generation integer NOT NULL DEFAULT 0,     -- where the next attempt starts
    finalized_at    timestamptz,

    CONSTRAINT initial_has_attempt CHECK ((purpose = 'order') = (attempt > 0)),
    CONSTRAINT initial_has_no_sequence CHECK ((purpose = 'order') = (sequence = 0)),
    CONSTRAINT open_is_not_finalized CHECK ((state = 'requested') = (finalized_at IS NULL)),
    CONSTRAINT charges_order UNIQUE (order_id, purpose, sequence, attempt)
);

INSERT INTO charges (op_key, public_id, order_id, order_public_id, purpose, sequence, attempt, amount, currency,
    capture_method, requested_by, created_at, state, provider_ref, failure_code, adopted, next_generation, finalized_at)
SELECT op_key, coalesce(a.public_id, 'pay_' || left(op_key, 26)), op.subject_id::bigint, op.identity ->> 'orderId',
    coalesce(a.purpose, 'order'), coalesce(a.sequence, 0), coalesce((op.identity ->> 'attempt')::integer, 0),
    (op.params ->> 'amount')::bigint, op.params ->> 'currency', coalesce(op.params ->> 'capture_method', 'automatic'),
    coalesce(a.requested_by, ''), op.created_at, coalesce(op.outcome, 'requested'),
    CASE op.state WHEN 'done' THEN op.provider_ref END, op.result ->> 'decline_code',
    coalesce((op.result ->> 'adopted')::boolean, false), coalesce((op.result ->> 'next_generation')::integer, 0),
    op.finished_at
FROM operations op
LEFT JOIN additional_charges a USING (op_key)
WHERE op.kind = 'charge';

DROP TABLE additional_charges;

-- At most one attempt at an initial payment is unfinished or successful. An additional charge has only one attempt.
CREATE UNIQUE INDEX charges_one_live_attempt ON charges (order_id)
    WHERE purpose = 'order' AND state IN ('requested', 'succeeded');
CREATE UNIQUE INDEX charges_one_per_intent ON charges (provider_ref) WHERE provider_ref IS NOT NULL;
ANALYZE charges;

-- unclaimed_intents now has every PaymentIntent that was seen at Stripe without a charge to record it. A row with a
-- note is an orphan: it had funds that no order could take.
ALTER TABLE orphan_payments
    ALTER amount DROP NOT NULL,
    ALTER currency DROP NOT NULL,
    ALTER note DROP NOT NULL,
    ALTER created_at DROP NOT NULL,
    ADD CONSTRAINT orphan_has_details CHECK (num_nulls(amount, currency, note, created_at) IN (0, 4));

INSERT INTO orphan_payments (provider_ref, payment)
SELECT provider_ref, payment
FROM unclaimed_intents
ON CONFLICT DO NOTHING;

DROP TABLE unclaimed_intents;
DROP INDEX orphan_payments_order_public_id;
ALTER TABLE orphan_payments RENAME TO unclaimed_intents;
ALTER INDEX orphan_payments_pkey RENAME TO unclaimed_intents_pkey;
CREATE INDEX unclaimed_intents_payment ON unclaimed_intents (payment);
CREATE INDEX unclaimed_intents_orphans ON unclaimed_intents (order_public_id) WHERE note IS NOT NULL;

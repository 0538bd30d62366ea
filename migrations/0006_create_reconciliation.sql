-- +goose Up

-- How far each of Stripe's lists has been reconciled.
CREATE TABLE reconciliation_cursors (
    name text PRIMARY KEY,
    at   timestamptz NOT NULL
);

-- Payments at Stripe that match no order. An operator returns them, or a charge adopts one when an order that was
-- lost in a restore is retried.
CREATE TABLE orphan_payments (
    provider_ref    text PRIMARY KEY,
    payment         text NOT NULL DEFAULT '', -- public ID from the metadata; the payment may not exist
    order_public_id text NOT NULL DEFAULT '', -- likewise
    amount          bigint NOT NULL,
    currency        text NOT NULL,
    note            text NOT NULL,
    created_at      timestamptz NOT NULL,
    seen_at         timestamptz NOT NULL DEFAULT clock_timestamp(),
    finalized_at    timestamptz
);
CREATE INDEX orphan_payments_order_public_id ON orphan_payments (order_public_id);

-- PaymentIntents, in any status, that were listed at Stripe and that no charge may have recorded. A charge that runs
-- after a restore finds its payment's earlier PaymentIntents here once Stripe has dropped their idempotency keys.
CREATE TABLE unclaimed_intents (
    payment      text NOT NULL, -- public ID from the metadata; the payment may not exist
    provider_ref text NOT NULL,
    PRIMARY KEY (payment, provider_ref)
);

-- Payments for which Stripe reports a different amount or currency than expected.
CREATE TABLE payment_reviews (
    provider_ref      text PRIMARY KEY,
    order_id          bigint NOT NULL REFERENCES orders,
    op_key            text COLLATE "C" NOT NULL REFERENCES operations,
    expected          bigint NOT NULL,
    expected_currency text NOT NULL,
    received          bigint NOT NULL,
    received_currency text NOT NULL,
    note              text NOT NULL,
    found_at          timestamptz NOT NULL DEFAULT clock_timestamp(),
    finalized_at      timestamptz
);
CREATE INDEX payment_reviews_order ON payment_reviews (order_id);

-- Raw Stripe webhook payloads, for the dashboard. A row is inserted before its operation, in the same transaction.
CREATE TABLE event_bodies (
    op_key             text COLLATE "C" PRIMARY KEY REFERENCES operations
                           ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    body               text NOT NULL,    -- redacted and possibly truncated
    size               integer NOT NULL, -- original size in bytes
    mismatched_version text,             -- the event's API version, unless it is the expected one
    received_at        timestamptz NOT NULL DEFAULT clock_timestamp()
);
CREATE INDEX event_bodies_mismatched ON event_bodies (received_at) WHERE mismatched_version IS NOT NULL;

-- Each worker's circuit breaker state and recent Stripe call statistics.
CREATE TABLE provider_health (
    owner         text PRIMARY KEY,
    breaker       text NOT NULL CHECK (breaker IN ('closed', 'open', 'half-open')),
    since         timestamptz NOT NULL,
    calls         bigint NOT NULL CHECK (calls >= 0),
    failures      bigint NOT NULL CHECK (failures BETWEEN 0 AND calls),
    last_error    text,
    last_error_at timestamptz,
    seen_at       timestamptz NOT NULL,
    CONSTRAINT error_has_time CHECK ((last_error IS NULL) = (last_error_at IS NULL))
) WITH (fillfactor = 50);

-- When each periodic task that reads from Stripe may run again.
CREATE TABLE periodic_tasks (
    name        text PRIMARY KEY,
    started_at  timestamptz NOT NULL, -- of the latest run
    attempts    integer NOT NULL,     -- runs started since the last success
    incarnation text NOT NULL         -- changes when the database is restarted, restored or failed over
);

-- The result of background verification: at most one row, holding a verify.Status.
CREATE TABLE verification_status (
    singleton boolean PRIMARY KEY DEFAULT true CHECK (singleton),
    status    jsonb NOT NULL
);

-- +goose Up

-- How far each of Stripe's lists has been reconciled.
CREATE TABLE reconciliation_cursors (
    name text PRIMARY KEY,
    at   timestamptz NOT NULL
);

-- Payments at Stripe that match no order. An operator decides what to do with them.
CREATE TABLE orphan_payments (
    provider_ref text PRIMARY KEY,
    amount       bigint NOT NULL,
    currency     text NOT NULL,
    note         text NOT NULL,
    created_at   timestamptz NOT NULL,
    seen_at      timestamptz NOT NULL DEFAULT clock_timestamp(),
    finalized_at timestamptz
);

-- Payments for which Stripe reports a different amount or currency than expected.
CREATE TABLE payment_reviews (
    provider_ref      text PRIMARY KEY,
    order_id          bigint NOT NULL REFERENCES orders,
    op_key            text NOT NULL REFERENCES operations,
    expected          bigint NOT NULL,
    expected_currency text NOT NULL,
    received          bigint NOT NULL,
    received_currency text NOT NULL,
    note              text NOT NULL,
    found_at          timestamptz NOT NULL DEFAULT clock_timestamp(),
    finalized_at      timestamptz
);
CREATE INDEX payment_reviews_order ON payment_reviews (order_id);

-- Raw Stripe webhook payloads, for the dashboard.
CREATE TABLE event_bodies (
    op_key text PRIMARY KEY REFERENCES operations ON DELETE CASCADE,
    body   text NOT NULL,   -- redacted and possibly truncated
    size   integer NOT NULL -- original size in bytes
);
CREATE INDEX operations_foreign_events ON operations (finished_at)
    WHERE kind = 'stripe-event' AND result ->> 'foreign_api_version' <> '';

-- Each worker's circuit breaker state and recent Stripe call statistics.
CREATE TABLE provider_health (
    owner         text PRIMARY KEY,
    breaker       text NOT NULL CHECK (breaker IN ('closed', 'open', 'half-open')),
    since         timestamptz NOT NULL,
    paused_until  timestamptz,
    calls         bigint NOT NULL CHECK (calls >= 0),
    failures      bigint NOT NULL CHECK (failures BETWEEN 0 AND calls),
    last_error    text,
    last_error_at timestamptz,
    seen_at       timestamptz NOT NULL,
    CONSTRAINT error_has_time CHECK ((last_error IS NULL) = (last_error_at IS NULL))
) WITH (fillfactor = 50);

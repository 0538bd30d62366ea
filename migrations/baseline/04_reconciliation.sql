-- How far each of Stripe's lists has been reconciled.
CREATE TABLE reconciliation_cursors (
    name text PRIMARY KEY,
    at   timestamptz NOT NULL
);

-- PaymentIntents, in any status, that were seen at Stripe without a charge to record them. A row with a note is an
-- orphan: it had funds that no order could take. An operator returns it, or a charge adopts it when an order that was
-- lost in a restore is retried.
CREATE TABLE unclaimed_intents (
    provider_ref    text PRIMARY KEY,
    payment         text NOT NULL DEFAULT '', -- public ID from the metadata; the payment may not exist
    order_public_id text NOT NULL DEFAULT '', -- likewise
    amount          bigint,
    currency        text,
    note            text,
    created_at      timestamptz,
    seen_at         timestamptz NOT NULL DEFAULT clock_timestamp(),
    finalized_at    timestamptz,
    CONSTRAINT orphan_has_details CHECK (num_nulls(amount, currency, note, created_at) IN (0, 4))
);
CREATE INDEX unclaimed_intents_payment ON unclaimed_intents (payment);
CREATE INDEX unclaimed_intents_orphans ON unclaimed_intents (order_public_id) WHERE note IS NOT NULL;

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

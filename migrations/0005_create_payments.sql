-- +goose Up

-- At most one attempt at an order's initial charge is unfinished or successful.
CREATE UNIQUE INDEX operations_one_live_charge ON operations (subject_id)
    WHERE kind = 'charge' AND identity ? 'attempt' AND (state <> 'done' OR outcome = 'succeeded');

-- No two charges share a PaymentIntent. For other kinds the second column is NULL, which never conflicts. They are
-- included so that this index can replace the general one on provider_ref.
CREATE UNIQUE INDEX operations_one_charge_per_intent ON operations (provider_ref, nullif(kind = 'charge', false))
    WHERE provider_ref IS NOT NULL;
DROP INDEX operations_provider_ref;

-- One row per successful charge, inserted in the transaction that completes its operation.
CREATE TABLE payments (
    id             bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    public_id      text NOT NULL UNIQUE,
    order_id       bigint NOT NULL REFERENCES orders,
    op_key         text COLLATE "C" NOT NULL UNIQUE REFERENCES operations,
    provider_ref   text NOT NULL UNIQUE, -- PaymentIntent ID
    purpose        text NOT NULL DEFAULT 'order' CHECK (purpose IN ('order', 'balance', 'partial', 'tip')),
    sequence       integer NOT NULL DEFAULT 0 CHECK (sequence >= 0),
    state          text NOT NULL DEFAULT 'captured' CHECK (state IN ('authorized', 'captured', 'canceled')),
    authorized     bigint NOT NULL CHECK (authorized > 0),
    amount         bigint NOT NULL, -- captured
    currency       text NOT NULL CHECK (currency ~ '^[a-z]{3}$'),
    created_at     timestamptz NOT NULL DEFAULT clock_timestamp(),
    last_synced_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    finalized_at   timestamptz,
    CONSTRAINT captured_has_amount CHECK ((state = 'captured') = (amount > 0)),
    CONSTRAINT amount_within_authorized CHECK (amount BETWEEN 0 AND authorized),
    CONSTRAINT open_is_not_finalized CHECK ((state = 'authorized') = (finalized_at IS NULL)),
    CONSTRAINT initial_has_no_sequence CHECK ((purpose = 'order') = (sequence = 0))
);
CREATE UNIQUE INDEX payments_one_per_purpose ON payments (order_id, purpose, sequence);
CREATE INDEX payments_authorized ON payments (last_synced_at) WHERE state = 'authorized';

-- Rows in additional_charges, captures and refunds are inserted under a lock before Stripe is called. This
-- reserves the amount, so concurrent requests cannot exceed what is available. A NULL op_key means that the
-- change was made directly in Stripe.
CREATE TABLE additional_charges (
    id              bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    public_id       text NOT NULL UNIQUE CHECK (public_id <> ''),
    order_id        bigint NOT NULL REFERENCES orders,
    purpose         text NOT NULL CHECK (purpose IN ('balance', 'partial', 'tip')),
    sequence        integer NOT NULL CHECK (sequence > 0),
    op_key          text COLLATE "C" NOT NULL UNIQUE,
    amount          bigint NOT NULL CHECK (amount > 0),
    currency        text NOT NULL CHECK (currency ~ '^[a-z]{3}$'),
    state           text NOT NULL CHECK (state IN ('requested', 'succeeded', 'failed')),
    requested_by    text NOT NULL,
    created_at      timestamptz NOT NULL DEFAULT clock_timestamp(),
    finalized_at    timestamptz,
    CONSTRAINT open_is_not_finalized CHECK ((state = 'requested') = (finalized_at IS NULL)),
    UNIQUE (order_id, purpose, sequence)
);

-- Captures and voids of an authorization.
CREATE TABLE captures (
    id              bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    public_id       text NOT NULL UNIQUE CHECK (public_id <> ''),
    order_id        bigint NOT NULL REFERENCES orders,
    payment_id      bigint NOT NULL REFERENCES payments,
    op_key          text COLLATE "C" UNIQUE,
    action          text NOT NULL CHECK (action IN ('capture', 'void')),
    amount          bigint NOT NULL CHECK (amount >= 0),
    currency        text NOT NULL CHECK (currency ~ '^[a-z]{3}$'),
    state           text NOT NULL CHECK (state IN ('requested', 'succeeded', 'failed')),
    reason          text NOT NULL,
    requested_by    text NOT NULL,
    failure_message text,
    created_at      timestamptz NOT NULL DEFAULT clock_timestamp(),
    finalized_at    timestamptz,
    CONSTRAINT void_has_no_amount CHECK ((action = 'void') = (amount = 0)),
    CONSTRAINT open_is_not_finalized CHECK ((state = 'requested') = (finalized_at IS NULL))
);
CREATE INDEX captures_order ON captures (order_id);
CREATE UNIQUE INDEX captures_one_live_per_payment ON captures (payment_id) WHERE state <> 'failed';

CREATE TABLE refunds (
    id              bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    public_id       text NOT NULL UNIQUE CHECK (public_id <> ''),
    order_id        bigint NOT NULL REFERENCES orders,
    payment_id      bigint NOT NULL REFERENCES payments,
    op_key          text COLLATE "C" UNIQUE,
    provider_ref    text UNIQUE,
    amount          bigint NOT NULL CHECK (amount > 0),
    currency        text NOT NULL CHECK (currency ~ '^[a-z]{3}$'),
    state           text NOT NULL CHECK (state IN ('requested', 'succeeded', 'failed')),
    reason          text NOT NULL,
    requested_by    text NOT NULL,
    failure_message text,
    created_at      timestamptz NOT NULL DEFAULT clock_timestamp(),
    finalized_at    timestamptz,
    reversed_at     timestamptz, -- set when a refund fails after it had succeeded
    CONSTRAINT succeeded_has_provider_ref CHECK (state <> 'succeeded' OR provider_ref IS NOT NULL),
    CONSTRAINT open_is_not_finalized CHECK ((state = 'requested') = (finalized_at IS NULL)),
    CONSTRAINT reversed_is_failed CHECK (reversed_at IS NULL OR state = 'failed')
);
CREATE INDEX refunds_order ON refunds (order_id);
CREATE INDEX refunds_unsuccessful ON refunds (state, id) WHERE state <> 'succeeded';
CREATE INDEX refunds_reversed ON refunds (reversed_at) WHERE reversed_at IS NOT NULL;

CREATE TABLE disputes (
    provider_ref    text PRIMARY KEY,
    order_id        bigint NOT NULL REFERENCES orders,
    payment_id      bigint NOT NULL REFERENCES payments,
    amount          bigint NOT NULL CHECK (amount > 0),
    currency        text NOT NULL CHECK (currency ~ '^[a-z]{3}$'),
    reason          text NOT NULL,
    state           text NOT NULL CHECK (state <> ''),
    past_states     text[] NOT NULL DEFAULT '{}', -- a state can recur, and each time is a new merchant event
    evidence_due_at timestamptz,
    opened_at       timestamptz NOT NULL,
    seen_at         timestamptz NOT NULL DEFAULT clock_timestamp(),
    closed_at       timestamptz
);
CREATE INDEX disputes_order ON disputes (order_id);

-- Recent storefront payment attempts by client address, to limit card testing. Purged after an hour.
CREATE TABLE card_attempts (
    op_key          text COLLATE "C" PRIMARY KEY, -- the charge, which may not be planned yet
    order_public_id text NOT NULL,
    network         text NOT NULL, -- IPv4 address or IPv6 /64
    site            text NOT NULL, -- IPv4 address or IPv6 /48
    created_at      timestamptz NOT NULL DEFAULT clock_timestamp()
);
CREATE INDEX card_attempts_site ON card_attempts (site, created_at);

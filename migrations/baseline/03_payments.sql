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
-- At most one attempt at an initial payment is unfinished or successful. An additional charge has only one attempt.
CREATE UNIQUE INDEX charges_one_live_attempt ON charges (order_id)
    WHERE purpose = 'order' AND state IN ('requested', 'succeeded');
CREATE UNIQUE INDEX charges_one_per_intent ON charges (provider_ref) WHERE provider_ref IS NOT NULL;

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

-- Captures and voids of an authorization.
--
-- Rows in charges, captures and refunds are inserted under a lock before Stripe is called. This reserves the amount, so
-- concurrent requests cannot exceed what is available. A NULL op_key means that the change was made directly in Stripe.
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

-- Events published to merchants. seq is assigned under a lock held until commit, so a
-- client that pages by seq misses no event.
CREATE TABLE merchant_events (
    seq        bigint GENERATED ALWAYS AS IDENTITY,
    public_id  text PRIMARY KEY,
    message_id bigint NOT NULL, -- the outbox message that first produced the event
    merchant   text NOT NULL,
    type       text NOT NULL,
    body       text NOT NULL, -- text rather than jsonb, so that every delivery sends the same bytes
    created_at timestamptz NOT NULL DEFAULT clock_timestamp()
);
CREATE INDEX merchant_events_merchant ON merchant_events (merchant, seq);
CREATE INDEX merchant_events_created_at ON merchant_events (created_at);

-- Each merchant's most recently purged event, which remains valid as a pagination cursor.
CREATE TABLE last_purged_events (
    merchant  text PRIMARY KEY,
    seq       bigint NOT NULL,
    public_id text NOT NULL
);

CREATE TABLE webhook_endpoints (
    id              text PRIMARY KEY CHECK (id ~ '^we_[0-9a-z]{26}$'),
    merchant        text NOT NULL,
    url             text NOT NULL,
    secret          bytea NOT NULL CHECK (length(secret) >= 24), -- signing secret; encrypted if a key is configured
    types           text[] NOT NULL DEFAULT '{}',
    contact         text NOT NULL DEFAULT '',
    state           text NOT NULL DEFAULT 'enabled' CHECK (state IN ('enabled', 'disabled', 'deleted')),
    disabled_reason text NOT NULL DEFAULT '',
    disabled_at     timestamptz,
    disabled_times  integer NOT NULL DEFAULT 0,
    failing_since   timestamptz, -- NULL after a successful delivery
    last_error      text NOT NULL DEFAULT '',
    last_success_at timestamptz,
    -- While an endpoint is failing, only one delivery at a time probes it.
    probe_key       text COLLATE "C",
    probe_until     timestamptz,
    created_at      timestamptz NOT NULL DEFAULT clock_timestamp(),
    CONSTRAINT disabled_has_time CHECK ((state = 'disabled') = (disabled_at IS NOT NULL)),
    CONSTRAINT probe_has_expiry CHECK ((probe_key IS NULL) = (probe_until IS NULL))
);
CREATE INDEX webhook_endpoints_merchant ON webhook_endpoints (merchant);

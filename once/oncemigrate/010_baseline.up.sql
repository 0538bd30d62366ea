-- +goose Up

-- One row per operation. See the Operation type for the meaning of each column.
--
-- Keys use the "C" collation, which is the cheapest to compare. Declare op_key the same way in other tables, or
-- joins cannot use their indexes.
CREATE TABLE operations (
    op_key          text COLLATE "C" PRIMARY KEY CHECK (length(op_key) = 64),
    kind            text COLLATE "C" NOT NULL CHECK (kind <> ''),
    identity        jsonb NOT NULL,
    subject_type    text COLLATE "C" NOT NULL,
    subject_id      text COLLATE "C" NOT NULL,
    params          jsonb NOT NULL,
    fingerprint     text NOT NULL,
    traceparent     text,

    state           text NOT NULL CHECK (state IN ('pending', 'running', 'waiting', 'done', 'stuck')),
    -- When the sweeper steps in: a pending operation should have been claimed, a running operation's lease
    -- expires, or a waiting operation is retried.
    due_at          timestamptz,
    -- When an unfinished operation starts to need attention. NULL means 30 minutes after created_at.
    deadline_at     timestamptz,
    fence           bigint NOT NULL DEFAULT 0,
    owner           text,
    reason          text,
    error           text,
    outcome_unknown boolean NOT NULL DEFAULT false,
    cancel_requested boolean NOT NULL DEFAULT false,
    provider_ref    text,
    checkpoint      jsonb,
    outcome         text CHECK (outcome IN ('succeeded', 'declined', 'failed', 'canceled')),
    result          jsonb,
    location        text,

    claims          bigint NOT NULL DEFAULT 0,
    attempts        integer NOT NULL DEFAULT 0,
    expirations     integer NOT NULL DEFAULT 0,
    failures        integer NOT NULL DEFAULT 0,
    replays         bigint NOT NULL DEFAULT 0,

    created_at      timestamptz NOT NULL DEFAULT clock_timestamp(),
    updated_at      timestamptz NOT NULL DEFAULT clock_timestamp(),
    claimed_at      timestamptz,
    first_sent_at   timestamptz,
    finished_at     timestamptz,
    expires_at      timestamptz,

    -- These come last so that new and upgraded databases have the same column order.
    errors          integer NOT NULL DEFAULT 0,
    consented_at    timestamptz,
    -- The fencing token when Client.Wake was last called, or NULL if no wake-up is outstanding. It has no meaning once
    -- the operation is done.
    woken_fence     bigint,

    CONSTRAINT open_has_due_at      CHECK ((state IN ('pending', 'running', 'waiting')) = (due_at IS NOT NULL)),
    CONSTRAINT running_has_owner    CHECK ((state = 'running') = (owner IS NOT NULL)),
    CONSTRAINT running_has_fence    CHECK (state <> 'running' OR fence > 0),
    CONSTRAINT waiting_has_reason   CHECK (state <> 'waiting' OR reason IS NOT NULL),
    CONSTRAINT stuck_has_error      CHECK (state <> 'stuck' OR error IS NOT NULL),
    CONSTRAINT done_has_outcome     CHECK ((state = 'done') = (outcome IS NOT NULL)),
    CONSTRAINT done_has_finished_at CHECK ((state = 'done') = (finished_at IS NOT NULL)),
    CONSTRAINT done_is_known        CHECK (state <> 'done' OR NOT outcome_unknown)
) WITH (fillfactor = 70);

-- Every index slows down every state change, so rare filters and sort orders have none.
CREATE INDEX operations_unfinished ON operations (due_at) WHERE state <> 'done';
CREATE INDEX operations_unsuccessful ON operations (outcome, kind, finished_at) WHERE outcome <> 'succeeded';
CREATE INDEX operations_cancel_requested ON operations (finished_at) WHERE cancel_requested;
CREATE INDEX operations_created_at ON operations (created_at);
CREATE INDEX operations_replayed ON operations (created_at) WHERE replays > 0;
CREATE INDEX operations_kind ON operations (kind, created_at);
CREATE INDEX operations_subject ON operations (subject_type, subject_id, created_at);
CREATE INDEX operations_provider_ref ON operations (provider_ref) WHERE provider_ref IS NOT NULL;
CREATE INDEX operations_expires_at ON operations (expires_at) WHERE expires_at IS NOT NULL AND result IS NOT NULL;
CREATE STATISTICS operations_subjects (mcv) ON subject_type, subject_id, kind FROM operations;

-- Each of the next two indexes is on expressions that only its own statements use, and those statements match no other
-- index. The planner therefore has no choice that missing or outdated statistics could make it get wrong.

-- The sweeper reads each of its kinds here: the leases, and the other operations, in the order that they become due.
CREATE INDEX operations_due ON operations ((kind || ''), (owner IS NULL), due_at) WHERE outcome IS NULL;

-- When an unfinished operation starts to need attention. See store.NeedsAttention.
-- The time zone makes the sum immutable.
CREATE INDEX operations_attention ON operations ((
    CASE state WHEN 'done' THEN NULL WHEN 'stuck' THEN '-infinity'
    ELSE coalesce(deadline_at, timezone('UTC', timezone('UTC', created_at) + interval '30 minutes')) END
)) WHERE
    CASE state WHEN 'done' THEN NULL WHEN 'stuck' THEN '-infinity'
    ELSE coalesce(deadline_at, timezone('UTC', timezone('UTC', created_at) + interval '30 minutes')) END IS NOT NULL;

-- The append-only timeline, for operators and verification. The protocol never reads it.
CREATE TABLE operation_events (
    id     bigint GENERATED ALWAYS AS IDENTITY,
    op_key text COLLATE "C" NOT NULL,
    at     timestamptz NOT NULL DEFAULT clock_timestamp(),
    type   text NOT NULL CHECK (type IN ('claimed', 'taken_over', 'provider_call', 'completed', 'waiting',
               'stuck', 'lease_expired', 'swept', 'fenced_off', 'replayed', 'operator_action')),
    fence  bigint NOT NULL,
    owner  text,
    source text,
    detail jsonb,
    PRIMARY KEY (at, id)
);
CREATE INDEX operation_events_op_key ON operation_events (op_key); -- not unique, so PostgreSQL stores each key once
CREATE INDEX operation_events_type ON operation_events (type, at)
    WHERE type IN ('replayed', 'taken_over', 'lease_expired', 'fenced_off', 'operator_action');
CREATE INDEX operation_events_request_id ON operation_events ((detail ->> 'request_id'))
    WHERE (detail ->> 'request_id') IS NOT NULL;
CREATE STATISTICS operation_events_requests ON (detail ->> 'request_id') FROM operation_events;

-- When each task of Client.Every may next start.
CREATE TABLE once_tasks (
    name   text COLLATE "C" PRIMARY KEY,
    due_at timestamptz NOT NULL
);

-- Package oncestripe reads a Stripe account's list of PaymentIntents into these tables, so that a charge can find its
-- payment's earlier ones after their idempotency keys have expired. A scope is one installation on one account.
CREATE TABLE once_stripe_intents (
    scope      text COLLATE "C" NOT NULL,
    payment_id text COLLATE "C" NOT NULL,
    intent_id  text COLLATE "C" NOT NULL,
    generation bigint NOT NULL,
    PRIMARY KEY (scope, payment_id, intent_id)
);

-- How far each list has been read. See the scan type for the meaning of each column.
CREATE TABLE once_stripe_scans (
    scope           text COLLATE "C" PRIMARY KEY,
    version         uuid NOT NULL DEFAULT gen_random_uuid(),
    read_from       bigint NOT NULL,
    read_to         bigint NOT NULL,
    current_at      timestamptz NOT NULL,
    passes_started  bigint NOT NULL DEFAULT 0,
    passes_finished bigint NOT NULL DEFAULT 0,
    pass            jsonb
);

-- Every scope starts from this row, which says that nothing from before these tables needs to be read. An hour covers
-- the clock skew.
INSERT INTO once_stripe_scans (scope, read_from, read_to, current_at)
SELECT '', extract(epoch FROM start) - 3600, extract(epoch FROM start) - 3600, start
FROM clock_timestamp() start;

-- How far package oncestripe has read Stripe's event list, for each route and event type. A restore rewinds a cursor
-- together with the operations that its events have enqueued.
CREATE TABLE once_stripe_cursors (
    scope      text COLLATE "C" NOT NULL,
    route      text COLLATE "C" NOT NULL,
    event_type text COLLATE "C" NOT NULL,
    read_to    bigint NOT NULL, -- Unix seconds; every earlier event has been routed
    earlier    jsonb NOT NULL,  -- the IDs of the events that precede the route, but share its first second
    since      bigint NOT NULL DEFAULT 0, -- the Route.Since that has taken effect, if any
    reader     text,            -- random; only the latest fetch may move the cursor
    PRIMARY KEY (scope, route, event_type)
);

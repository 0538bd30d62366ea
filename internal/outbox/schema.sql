-- The relay selects by dispatched_at, never by "id greater than the last one seen": IDs are assigned before commit,
-- so a lower ID can become visible later.
CREATE TABLE outbox_messages (
    id             bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    topic          text NOT NULL CHECK (topic <> ''),
    subject_type   text COLLATE "C" NOT NULL,
    subject_id     text COLLATE "C" NOT NULL,
    payload        jsonb NOT NULL,
    request_id     text,
    traceparent    text,
    attempts       integer NOT NULL DEFAULT 0,
    last_error     text,
    retry_at       timestamptz NOT NULL DEFAULT '-infinity',
    created_at     timestamptz NOT NULL DEFAULT clock_timestamp(),
    dispatched_at  timestamptz,
    republished_at timestamptz
) WITH (fillfactor = 80);

CREATE INDEX outbox_messages_pending ON outbox_messages (id) WHERE dispatched_at IS NULL;
CREATE INDEX outbox_messages_dispatched_at ON outbox_messages (dispatched_at) WHERE dispatched_at IS NOT NULL;
CREATE INDEX outbox_messages_subject ON outbox_messages (subject_type, subject_id);
CREATE INDEX outbox_messages_request_id ON outbox_messages (request_id) WHERE request_id IS NOT NULL;

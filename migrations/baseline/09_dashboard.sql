-- Rollups for the dashboard charts. They can be rebuilt from the other tables and are kept for eight days.
CREATE TABLE stats_minutes (
    series text NOT NULL,
    minute timestamptz NOT NULL,
    bucket smallint NOT NULL, -- latency histogram bucket
    count  bigint NOT NULL CHECK (count >= 0),
    PRIMARY KEY (minute, series, bucket)
) WITH (fillfactor = 80);

-- How far stats_minutes has been computed.
CREATE TABLE stats_progress (
    only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    minute   timestamptz NOT NULL
);

CREATE TABLE stats_hours (
    series text NOT NULL,
    minute timestamptz NOT NULL, -- start of the hour
    bucket smallint NOT NULL,
    count  bigint NOT NULL CHECK (count >= 0),
    PRIMARY KEY (minute, series, bucket)
) WITH (fillfactor = 80);

CREATE TABLE stats_replays (
    minute timestamptz NOT NULL,
    kind   text NOT NULL,
    source text NOT NULL,
    count  bigint NOT NULL CHECK (count > 0),
    PRIMARY KEY (minute, kind, source)
) WITH (fillfactor = 80);

-- Conditions that need an operator but are not operations. One row per code.
CREATE TABLE alerts (
    code          text PRIMARY KEY,
    message       text NOT NULL,
    count         bigint NOT NULL DEFAULT 1,
    min_count     integer NOT NULL,
    first_seen_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    last_seen_at  timestamptz NOT NULL DEFAULT clock_timestamp(),
    expires_at    timestamptz NOT NULL
) WITH (fillfactor = 50);

-- For the dashboard's lists of leases. Only a statement that repeats this predicate can use the index, so PostgreSQL
-- never prefers it to the primary key when the statistics say that it is empty.
CREATE INDEX operations_running ON operations (due_at) WHERE state || '' = 'running';

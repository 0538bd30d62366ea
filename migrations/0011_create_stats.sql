-- +goose Up

-- Rollups for the dashboard charts. They can be rebuilt from the other tables and are kept for eight days.
CREATE TABLE stats_minutes (
    series text NOT NULL,
    minute timestamptz NOT NULL,
    bucket smallint NOT NULL, -- latency histogram bucket
    count  bigint NOT NULL CHECK (count >= 0),
    PRIMARY KEY (minute, series, bucket)
) WITH (fillfactor = 80);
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

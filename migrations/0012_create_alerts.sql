-- +goose Up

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

-- How fast orders come in, are paid and get their receipts, by the minute. To
-- work a week of percentiles out of the tables themselves means to read a week
-- of orders for each look at the dashboard; here each of them is read about
-- once. The rows can be made again from the tables, and are deleted after eight
-- days.

-- +goose Up
CREATE TABLE pulse_minutes (
    series text NOT NULL,
    minute timestamptz NOT NULL,
    bucket smallint NOT NULL, -- of how long it took; the bounds are in internal/backoffice/stats
    count  bigint NOT NULL CHECK (count >= 0),
    failed bigint NOT NULL DEFAULT 0 CHECK (failed BETWEEN 0 AND count),
    PRIMARY KEY (minute, series, bucket)
) WITH (fillfactor = 80);
-- How far it has been read; one row.
CREATE TABLE pulse_progress (
    only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    minute   timestamptz NOT NULL
);

CREATE INDEX outbox_messages_dispatched_at ON outbox_messages (dispatched_at) WHERE dispatched_at IS NOT NULL;
CREATE INDEX orders_paid_at ON orders (paid_at) WHERE paid_at IS NOT NULL;

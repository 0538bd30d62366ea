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

-- Every scope starts from this row, which says that nothing before the database's latest activity needs to be read. That
-- is not now if the database has just been restored. An hour covers the clock skew.
INSERT INTO once_stripe_scans (scope, read_from, read_to, current_at)
SELECT '', extract(epoch FROM start) - 3600, extract(epoch FROM start) - 3600, start
FROM (
    SELECT coalesce(max(created_at), clock_timestamp()) AS start
    FROM operations
    WHERE created_at <= (SELECT clock_timestamp())
) latest;

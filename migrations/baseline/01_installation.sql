-- A single row that identifies this database. It survives a restore, so IDs derived from it do too.
CREATE TABLE installation (
    singleton  boolean PRIMARY KEY DEFAULT true CHECK (singleton),
    -- Sent to Stripe as metadata, so that several installations can share one account.
    id         text NOT NULL CHECK (id ~ '^[0-9a-f]{12}$'),
    -- HMAC key for public IDs. An order's ID grants access to its page, so it must not be guessable.
    id_secret  bytea NOT NULL,
    created_at timestamptz NOT NULL DEFAULT clock_timestamp(),

    -- The Stripe account and mode first used, and HMACs of the API keys that have been found to belong to them.
    stripe_account text NOT NULL DEFAULT '',
    stripe_live    boolean NOT NULL DEFAULT false,
    stripe_keys    text[] NOT NULL DEFAULT '{}',
    -- An empty value encrypted with SHOP_SECRETS_KEY, which reveals a wrong key before a secret is needed.
    secrets_check  bytea
);

INSERT INTO installation (id, id_secret)
VALUES (right(gen_random_uuid()::text, 12), uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid()));

-- The library's scan for PaymentIntents starts when the installation was created. The hours cover the clock skew.
UPDATE once_stripe_scans
SET read_from = extract(epoch FROM i.created_at - interval '2 hours'),
    read_to = extract(epoch FROM i.created_at - interval '1 hour'),
    current_at = i.created_at
FROM installation i
WHERE scope = '';

-- The oldest version of the shop that may use this schema. A program whose last migration is below last_migration
-- exits, and names the version to run.
CREATE TABLE oldest_version (
    only_row       boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    version        text NOT NULL,
    last_migration bigint NOT NULL
);
INSERT INTO oldest_version (version, last_migration) VALUES ('0.3.0', 29);

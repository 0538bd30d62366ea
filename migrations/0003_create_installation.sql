-- +goose Up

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

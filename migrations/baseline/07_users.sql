-- Dashboard users.
CREATE TABLE users (
    id                text PRIMARY KEY CHECK (id ~ '^usr_[a-z2-7]+$'),
    email             text NOT NULL UNIQUE CHECK (email = lower(email) AND email <> ''),
    name              text NOT NULL CHECK (name <> ''),
    role              text NOT NULL CHECK (role IN ('viewer', 'operator', 'admin')),
    password_hash     text, -- argon2id
    epoch             bigint NOT NULL DEFAULT 1, -- incrementing it revokes the user's sessions
    totp_secret       text,
    totp_confirmed_at timestamptz,
    totp_last_step    bigint NOT NULL DEFAULT 0,
    disabled_at       timestamptz,
    last_sign_in_at   timestamptz,
    created_at        timestamptz NOT NULL DEFAULT clock_timestamp(),
    CONSTRAINT confirmed_has_secret CHECK (totp_confirmed_at IS NULL OR totp_secret IS NOT NULL)
);

CREATE TABLE recovery_codes (
    user_id   text NOT NULL REFERENCES users,
    code_hash text NOT NULL,
    used_at   timestamptz,
    PRIMARY KEY (user_id, code_hash)
);

CREATE TABLE sign_in_links (
    token_hash text PRIMARY KEY,
    user_id    text NOT NULL REFERENCES users,
    expires_at timestamptz NOT NULL,
    used_at    timestamptz
);

CREATE TABLE sessions (
    token  text PRIMARY KEY,
    data   bytea NOT NULL,
    expiry timestamptz NOT NULL
);
CREATE INDEX sessions_expiry ON sessions (expiry);

-- Sign-in rate limits per account and IP address, shared by all processes.
CREATE TABLE sign_in_throttle (
    bucket  text PRIMARY KEY,
    next_at timestamptz NOT NULL
);

-- A browser that has signed in before has its own rate limit, so an attacker cannot lock its user out.
CREATE TABLE known_browsers (
    id         bigint GENERATED ALWAYS AS IDENTITY,
    token_hash text NOT NULL,
    user_id    text NOT NULL REFERENCES users,
    expires_at timestamptz NOT NULL,
    PRIMARY KEY (token_hash, user_id)
);

CREATE TABLE api_keys (
    key_hash     text PRIMARY KEY,
    id           text NOT NULL GENERATED ALWAYS AS ('key_' || left(key_hash, 24)) STORED UNIQUE,
    merchant     text NOT NULL,
    hint         text NOT NULL DEFAULT '',
    read_only    boolean NOT NULL DEFAULT false,
    created_at   timestamptz NOT NULL DEFAULT clock_timestamp(),
    last_used_at timestamptz,
    revoked_at   timestamptz
);

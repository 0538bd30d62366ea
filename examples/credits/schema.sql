CREATE TABLE IF NOT EXISTS accounts (
    id         text PRIMARY KEY,
    email      text NOT NULL,
    token_hash bytea NOT NULL UNIQUE,
    created_at bigint NOT NULL DEFAULT extract(epoch FROM now())
);

-- A row for an account that does not exist is refused, so its operation is retried and then needs attention.
CREATE TABLE IF NOT EXISTS plans (
    id   text PRIMARY KEY REFERENCES accounts,
    name text NOT NULL
);
-- The customer who pays for the plan. It is null in a row that an earlier release has written.
ALTER TABLE plans ADD COLUMN IF NOT EXISTS customer text;

CREATE TABLE IF NOT EXISTS purchases (
    id             text PRIMARY KEY, -- of a Checkout Session or an invoice
    account        text NOT NULL REFERENCES accounts,
    payment_intent text NOT NULL,    -- empty for an invoice or a free session
    amount         bigint NOT NULL,
    credits        bigint NOT NULL
);
CREATE INDEX IF NOT EXISTS purchases_account ON purchases (account);

CREATE TABLE IF NOT EXISTS payments (
    id             text PRIMARY KEY,
    invoice        text NOT NULL,
    payment_intent text NOT NULL
);
CREATE INDEX IF NOT EXISTS payments_invoice ON payments (invoice);

-- A refund has a row for each status that it has had. It does not reference its purchase, which may be granted later
-- or never.
CREATE TABLE IF NOT EXISTS refunds (
    id             text,
    status         text,
    payment_intent text NOT NULL CHECK (payment_intent <> ''),
    amount         bigint NOT NULL,
    PRIMARY KEY (id, status)
);
CREATE INDEX IF NOT EXISTS refunds_payment_intent ON refunds (payment_intent);

CREATE OR REPLACE VIEW standing_refunds AS
SELECT id, payment_intent, amount
FROM refunds
GROUP BY id, payment_intent, amount
HAVING NOT bool_or(status IN ('failed', 'canceled'));

-- A purchase loses the share of its credits that has been refunded. Its refunds are added up before that is rounded,
-- so a full refund in several parts leaves nothing.
CREATE OR REPLACE VIEW balances AS
SELECT accounts.id AS account, coalesce(plans.name, 'free') AS plan, (
    SELECT coalesce(sum(credits - credits * refunded / greatest(amount, 1)), 0)::bigint
    FROM purchases p, LATERAL (
        SELECT coalesce(sum(r.amount), 0)::bigint AS refunded
        FROM standing_refunds r
        WHERE r.payment_intent IN (
            SELECT p.payment_intent UNION SELECT payment_intent FROM payments WHERE invoice = p.id
        )
    ) total
    WHERE p.account = accounts.id
) AS credits
FROM accounts
LEFT JOIN plans USING (id);

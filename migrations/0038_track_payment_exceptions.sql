-- +goose Up

-- An operator's statement that nothing more is owed on a PaymentIntent.
CREATE TABLE settlements (
    id              bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    provider_ref    text NOT NULL,              -- PaymentIntent ID
    payment_id      bigint REFERENCES payments, -- NULL for an orphan
    order_public_id text NOT NULL,              -- an orphan's order may not exist
    amount          bigint NOT NULL,            -- what was at stake, which decides who must approve
    owed            bigint NOT NULL,
    excess          bigint NOT NULL DEFAULT 0,  -- of the debt; it is settled too
    repaid          bigint NOT NULL,            -- outside Stripe
    currency        text NOT NULL CHECK (currency ~ '^[a-z]{3}$'),
    note            text NOT NULL CHECK (note <> ''),
    settled_by      text NOT NULL,
    settled_at      timestamptz NOT NULL DEFAULT clock_timestamp(),
    changed_at      timestamptz, -- when a later refund or dispute was recorded
    undone_by       text,
    undone_at       timestamptz,
    CONSTRAINT repaid_within_owed CHECK (repaid BETWEEN 0 AND owed),
    CONSTRAINT undone_has_actor CHECK ((undone_by IS NULL) = (undone_at IS NULL))
);
CREATE INDEX settlements_intent ON settlements (provider_ref);
CREATE INDEX settlements_order ON settlements (order_public_id);

-- The sum of settlements.repaid, without those that were undone. It counts as refunded.
ALTER TABLE payments ADD COLUMN repaid bigint NOT NULL DEFAULT 0;

-- Stripe's time, if the charge had to retrieve its PaymentIntent. An authorization that is recorded late, as after a
-- restore, expires sooner than created_at suggests.
ALTER TABLE payments ADD COLUMN authorized_at timestamptz;

ALTER TABLE payment_reviews ADD COLUMN settlement_id bigint REFERENCES settlements;
CREATE INDEX payment_reviews_open ON payment_reviews (found_at) WHERE finalized_at IS NULL;
CREATE INDEX disputes_open ON disputes (opened_at) WHERE closed_at IS NULL;

-- What the latest read of a PaymentIntent has shown. 0.5.0 leaves these columns NULL.
ALTER TABLE unclaimed_intents
    ADD COLUMN read_at    timestamptz, -- when that read began
    ADD COLUMN held       bigint,      -- authorized, or captured and neither refunded nor charged back
    ADD COLUMN uncaptured boolean;
CREATE INDEX unclaimed_intents_open ON unclaimed_intents (seen_at) WHERE note IS NOT NULL AND finalized_at IS NULL;

-- Disputes of PaymentIntents that have no payment. They cannot be rows of disputes, where 0.5.0 expects an order.
CREATE TABLE orphan_disputes (
    provider_ref    text PRIMARY KEY,
    payment_intent  text NOT NULL REFERENCES unclaimed_intents ON DELETE CASCADE,
    amount          bigint NOT NULL,
    currency        text NOT NULL,
    reason          text NOT NULL,
    state           text NOT NULL,
    evidence_due_at timestamptz,
    opened_at       timestamptz NOT NULL,
    closed_at       timestamptz
);
CREATE INDEX orphan_disputes_intent ON orphan_disputes (payment_intent);
CREATE INDEX orphan_disputes_open ON orphan_disputes (opened_at) WHERE closed_at IS NULL;

-- 0.5.0 takes a settled orphan for a returned one, and so neither returns nor adopts it. But it would reopen the orphan
-- when it sees that Stripe still has the money. This trigger skips that update.
-- +goose StatementBegin
CREATE FUNCTION keep_orphan_settled() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF EXISTS (SELECT FROM settlements WHERE provider_ref = OLD.provider_ref AND undone_at IS NULL) THEN
        RETURN NULL;
    END IF;
    RETURN NEW;
END $$;
-- +goose StatementEnd
CREATE TRIGGER unclaimed_intents_stay_settled BEFORE UPDATE ON unclaimed_intents
    FOR EACH ROW WHEN (OLD.finalized_at IS NOT NULL AND NEW.finalized_at IS NULL)
    EXECUTE FUNCTION keep_orphan_settled();

-- Stripe's times, which say in what order things happened if we learn of them late, as after a restore. They are stored
-- whenever the payment's refunds are synced.
ALTER TABLE refunds
    ADD COLUMN provider_created_at timestamptz, -- only if the refund existed at Stripe before this row
    ADD COLUMN provider_failed_at  timestamptz;

-- The payments whose customers are owed a refund now. Triggers maintain the table, so that it is also right after
-- 0.5.0 has recorded a refund or its failure.
CREATE TABLE debts (
    payment_id bigint PRIMARY KEY REFERENCES payments ON DELETE CASCADE,
    amount     bigint NOT NULL CHECK (amount > 0),
    excess     bigint NOT NULL DEFAULT 0 -- promised, but not owed because the payment does not hold it
);

-- Recomputes a payment's row in debts. The caller has locked the payment.
--
-- A credit is anything that gives money back or says that it need not be: a refund, a chargeback or a settlement. A new
-- credit first replaces the refunds that have failed by then, and only its excess is a new promise. So the customer has
-- been promised the highest total that the credits have ever had, and is owed what is missing from that total now.
--
-- For example, refunds of 10 and 5 make a total of 15. The first fails, and 10 is owed. It is reissued and fails again,
-- but the total never exceeded 15, so 10 is still owed.
-- +goose StatementBegin
CREATE FUNCTION update_debt(payment bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    p       payments;
    missing bigint;
    held    bigint;
BEGIN
    DELETE FROM debts WHERE payment_id = payment;
    SELECT * INTO p FROM payments WHERE id = payment;
    IF (SELECT count(*) FILTER (WHERE state = 'failed') FROM refunds WHERE order_id = p.order_id) = 0 THEN
        RETURN;
    END IF;

    WITH credits (id, amount, returned, began_at, failed_at, provider_created_at, provider_failed_at) AS (
        SELECT id, amount, amount, least(created_at, provider_created_at),
            CASE WHEN state = 'failed' THEN coalesce(reversed_at, finalized_at) END,
            provider_created_at, provider_failed_at
        FROM refunds r
        WHERE order_id = p.order_id AND payment_id = p.id
            AND (SELECT outcome FROM once_operations WHERE op_key = r.op_key) IS DISTINCT FROM 'canceled' -- abandoned
            -- Nobody promised a duplicate, so it is not owed if it fails.
            AND (state <> 'failed'
                OR (SELECT expected FROM payment_reviews WHERE provider_ref = r.provider_ref) IS DISTINCT FROM 0)
        UNION ALL
        -- Exchange rates can make a full chargeback up to 5% smaller than the payment. But if the difference has room
        -- for one of the payment's refunds, the customer may have disputed only the rest, so the amount stands.
        SELECT 0, amount,
            CASE WHEN amount >= p.amount - p.amount / 20 AND NOT EXISTS (
                SELECT FROM refunds WHERE order_id = p.order_id AND payment_id = p.id AND amount <= p.amount - d.amount
            ) THEN p.amount ELSE amount END,
            closed_at, NULL, NULL, NULL
        FROM disputes d
        WHERE order_id = p.order_id AND payment_id = p.id AND state = 'lost'
        UNION ALL
        SELECT 0, s.owed + s.excess, repaid, settled_at, NULL, NULL, NULL
        FROM settlements s
        WHERE provider_ref = p.provider_ref AND undone_at IS NULL
    ), spans AS MATERIALIZED (
        -- A failed refund leaves the total for good when the first credit replaces it.
        SELECT id, amount, began_at, (
            SELECT coalesce(min(later.began_at), 'infinity')
            FROM credits later
            WHERE c.failed_at IS NOT NULL AND (later.began_at, later.id) > (c.began_at, c.id)
                AND coalesce(c.provider_failed_at <= later.provider_created_at, c.failed_at <= later.began_at)
        ) AS replaced_at
        FROM credits c
    ), totals AS (
        SELECT c.amount + (
            SELECT coalesce(sum(earlier.amount), 0)
            FROM spans earlier
            WHERE (earlier.began_at, earlier.id) < (c.began_at, c.id) AND earlier.replaced_at > c.began_at
        ) AS total
        FROM credits c
    )
    SELECT (SELECT coalesce(max(total), 0) FROM totals) - coalesce(sum(amount), 0),
        p.amount - coalesce(sum(returned), 0)
    INTO missing, held
    FROM credits
    WHERE failed_at IS NULL;

    IF least(missing, held) > 0 THEN
        INSERT INTO debts VALUES (payment, least(missing, held), greatest(missing - held, 0));
    END IF;
END $$;

CREATE FUNCTION update_debt_of_row() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    PERFORM update_debt(NEW.payment_id);
    RETURN NULL;
END $$;
-- +goose StatementEnd
CREATE TRIGGER refunds_update_debt
    AFTER INSERT OR UPDATE OF state, amount, provider_created_at, provider_failed_at ON refunds
    FOR EACH ROW EXECUTE FUNCTION update_debt_of_row();
CREATE TRIGGER disputes_update_debt AFTER INSERT OR UPDATE OF state, amount ON disputes
    FOR EACH ROW EXECUTE FUNCTION update_debt_of_row();
CREATE TRIGGER settlements_update_debt AFTER INSERT OR UPDATE OF undone_at ON settlements
    FOR EACH ROW EXECUTE FUNCTION update_debt_of_row();

SELECT update_debt(payment_id) FROM refunds WHERE state = 'failed' GROUP BY payment_id;

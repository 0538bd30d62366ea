-- +goose Up

-- The failure_code (see below) of the PaymentIntent's latest refund, if the latest read showed that it had failed.
ALTER TABLE unclaimed_intents ADD COLUMN refund_failure_code text;

-- Why a refund is in the state 'failed': 'canceled' if it was canceled in Stripe, and otherwise Stripe's failure_reason
-- or the code of its refusal. 0.5.0 leaves the column NULL. A sync then fills it in, if Stripe has the refund.
ALTER TABLE refunds ADD COLUMN failure_code text;

-- A debt can be understated, so an operator may record a larger repayment. The amount at stake includes the repayment.
ALTER TABLE settlements
    DROP CONSTRAINT repaid_within_owed,
    ADD CONSTRAINT repaid_within_amount CHECK (repaid BETWEEN 0 AND amount);

-- The disputes that have taken money from a payment. A chargeback takes it on opening, and gives it back if it is won.
-- An inquiry, whose states begin with 'warning_', takes none.
--
-- A chargeback of at least 95% has taken the whole payment, to allow for exchange rates. The exception is a payment
-- with a refund no larger than the undisputed part: the customer may have left that refund out on purpose.
CREATE VIEW chargebacks AS
    SELECT d.order_id, d.payment_id, d.amount, d.closed_at, (
        SELECT CASE WHEN d.amount >= p.amount - p.amount / 20 AND NOT EXISTS (
            SELECT FROM refunds WHERE order_id = p.order_id AND payment_id = p.id AND amount <= p.amount - d.amount
        ) THEN p.amount ELSE d.amount END
        FROM payments p
        WHERE p.id = d.payment_id
    ) AS taken
    FROM disputes d
    WHERE d.state IN ('needs_response', 'under_review', 'lost');

-- Recomputes a payment's row in debts. The caller has locked the payment.
--
-- A credit is anything that gives money back or says that it need not be: a refund, a chargeback or a settlement. A new
-- credit first replaces the refunds that have failed by then, and only its excess is a new promise. So the customer has
-- been promised the highest total that the credits have ever had, and is owed what is missing from that total now.
--
-- For example, refunds of 10 and 5 make a total of 15. The first fails, and 10 is owed. It is reissued and fails again,
-- but the total never exceeded 15, so 10 is still owed.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION update_debt(payment bigint) RETURNS void LANGUAGE plpgsql AS $$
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
            AND failure_code IS DISTINCT FROM 'canceled'
            -- Nobody promised a duplicate, so it is not owed if it fails.
            AND (state <> 'failed'
                OR (SELECT expected FROM payment_reviews WHERE provider_ref = r.provider_ref) IS DISTINCT FROM 0)
        UNION ALL
        -- An open chargeback counts as if it were lost now, so that losing it does not change the debt. A lost one
        -- also replaces a refund that had failed at Stripe by then, even if we learn of the failure later.
        SELECT 0, amount, taken, coalesce(closed_at, clock_timestamp()), NULL, closed_at, NULL
        FROM chargebacks
        WHERE order_id = p.order_id AND payment_id = p.id
        UNION ALL
        SELECT 0, greatest(s.owed + s.excess, repaid), repaid, settled_at, NULL, NULL, NULL
        FROM settlements s
        WHERE provider_ref = p.provider_ref AND undone_at IS NULL
    ), spans AS MATERIALIZED (
        -- A failed refund leaves the total for good when the first credit replaces it.
        SELECT id, amount, began_at, (
            SELECT coalesce(min(later.began_at), 'infinity')
            FROM credits later
            WHERE c.failed_at IS NOT NULL AND (later.began_at, later.id) > (c.began_at, c.id)
                AND (c.failed_at <= later.began_at OR c.provider_failed_at <= later.provider_created_at)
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
-- +goose StatementEnd
CREATE OR REPLACE TRIGGER refunds_update_debt
    AFTER INSERT OR UPDATE OF state, amount, provider_created_at, provider_failed_at, failure_code ON refunds
    FOR EACH ROW EXECUTE FUNCTION update_debt_of_row();

SELECT update_debt(payment_id) FROM refunds WHERE state = 'failed' GROUP BY payment_id;

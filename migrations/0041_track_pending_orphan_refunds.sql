-- +goose Up

-- When the PaymentIntent's oldest pending refund was created, as of the latest read. Only refunds that were made in
-- Stripe count. Such a refund resolves an orphan, but needs attention if it stays pending.
ALTER TABLE unclaimed_intents ADD COLUMN refund_pending_since timestamptz;
CREATE INDEX unclaimed_intents_refund_pending ON unclaimed_intents (refund_pending_since)
    WHERE refund_pending_since IS NOT NULL;

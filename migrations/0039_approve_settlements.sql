-- +goose Up

-- What a request to mark a payment as settled, or to undo that, would record. Version 0.5.0 can list and reject such a
-- request. It cannot approve one, because the request names no operation.
ALTER TABLE approval_requests ADD COLUMN settlement jsonb NOT NULL DEFAULT '{}';

-- The PaymentIntents whose settlement awaits a decision. Package payments reads this view, not the table.
CREATE VIEW pending_settlements AS
    SELECT settlement ->> 'payment_intent' AS provider_ref
    FROM approval_requests
    WHERE state = 'pending' AND action = 'mark_as_settled';

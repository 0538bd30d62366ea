-- +goose Up

-- The requests to approve a refund. op_key is the charge of the payment to refund. A request that has expired is still
-- 'pending'. Package payments reads this view, not the table.
CREATE VIEW refund_approvals AS
    SELECT op_key, amount, state, requested_at, decided_at
    FROM approval_requests
    WHERE action = 'refund';

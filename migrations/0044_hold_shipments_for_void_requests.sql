-- +goose Up

-- The voids that await approval, including requests that have expired. op_key is the charge of the payment to void.
-- Package payments reads this view, not the table.
CREATE VIEW pending_voids AS
    SELECT op_key
    FROM approval_requests
    WHERE state = 'pending' AND action = 'void';

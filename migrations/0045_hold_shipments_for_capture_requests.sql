-- +goose Up

-- The captures that await approval, including requests that have expired. op_key is the charge of the payment to
-- capture. Package payments reads this view, not the table.
CREATE VIEW pending_captures AS
    SELECT op_key, amount
    FROM approval_requests
    WHERE state = 'pending' AND action = 'capture';

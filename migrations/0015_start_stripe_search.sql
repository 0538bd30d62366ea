-- +goose Up

-- Charges now rely on the library's scan of the account instead of on reconciliation. The scan starts where
-- reconciliation has got to, because unclaimed_intents has what that has found. An hour covers the clock skew.
UPDATE once_stripe_scans
SET read_from = extract(epoch FROM i.created_at - interval '2 hours'),
    read_to = extract(epoch FROM coalesce(c.at, i.created_at) - interval '1 hour'),
    current_at = coalesce(c.at, i.created_at)
FROM installation i
LEFT JOIN reconciliation_cursors c ON c.name = 'stripe'
WHERE scope = '';

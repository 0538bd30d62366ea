-- +goose Up

-- For the dashboard's filters by claims and by error text. An operation that succeeds on its first claim is never in
-- it. It prevents no HOT update that matters, because a run changes these columns only together with due_at.
CREATE INDEX operations_troubled ON operations (created_at) WHERE claims > 1 OR error <> '';

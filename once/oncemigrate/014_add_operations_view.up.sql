-- +goose Up

-- What a service may query. The package comment describes the columns.
CREATE VIEW once_operations AS
SELECT op_key, kind, subject_type, subject_id, params, state, reason, error, outcome, result, provider_ref,
    outcome_unknown, state = 'stuck' AND needs_consent AS needs_consent,
    -- The lower bound makes the planner expect few rows. With clock_timestamp(), it could not use the index.
    attention_at IS NOT NULL AND attention_at BETWEEN '-infinity' AND now() AS needs_attention,
    attempts, created_at, updated_at, due_at, finished_at
-- The subquery makes the view read-only. Its CASE must match the index operations_attention.
FROM (
    SELECT op_key, kind, subject_type, subject_id, params, state, reason, error, outcome, result, provider_ref,
        outcome_unknown, needs_consent, attempts, created_at, updated_at, due_at, finished_at,
        CASE state WHEN 'done' THEN NULL WHEN 'stuck' THEN '-infinity'
        ELSE coalesce(deadline_at, timezone('UTC', timezone('UTC', created_at) + interval '30 minutes')) END
            AS attention_at
    FROM operations
) stored;

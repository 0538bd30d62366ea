-- +goose Up

-- See the Operation type. Until now, these reasons implied it.
ALTER TABLE operations ADD needs_consent boolean NOT NULL DEFAULT false;
UPDATE operations
SET needs_consent = true
WHERE state = 'stuck' AND reason IN ('key_expired', 'possibly_delivered', 'refund_unconfirmed', 'server_error');

-- A run must now reach every step that is in the checkpoint. What Refund has left under a step's name is not one.
UPDATE operations
SET checkpoint = checkpoint - 'step:refund'
WHERE state <> 'done' AND checkpoint ? 'oncestripe:refund'
    AND (checkpoint ? 'settled:refund' OR checkpoint #> '{step:refund,result}' ? 'adopted');

-- Note the effects that have happened, and record the step of each Create that has been sent but has not finished.
UPDATE operations
SET checkpoint = (
    SELECT coalesce(jsonb_object_agg(name, added.value), '{}')
    FROM jsonb_each(checkpoint) stored, LATERAL (
        SELECT 'once:effect', 'true'::jsonb WHERE key = 'paused_after' OR key LIKE 'step:%'
        UNION ALL
        SELECT 'step:' || substr(key, 8), '{"done": false}' WHERE key LIKE 'create:%' AND stored.value ? 'sent_at'
    ) added (name, value)
) || checkpoint
WHERE state <> 'done' AND checkpoint IS NOT NULL;

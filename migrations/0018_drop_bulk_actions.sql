-- +goose Up

-- No worker runs bulk actions any more, so cancel the unfinished ones. Their queued jobs then end as duplicates.
WITH canceled AS (
    UPDATE operations
    SET state = 'done', outcome = 'canceled', error = 'bulk actions were removed; the remaining items did not run',
        fence = fence + 1, owner = NULL, due_at = NULL, reason = NULL, outcome_unknown = false,
        finished_at = clock_timestamp(), updated_at = clock_timestamp()
    WHERE kind = 'bulk-action' AND state <> 'done'
    RETURNING op_key, fence, outcome
)
INSERT INTO operation_events (op_key, type, fence, source, detail)
SELECT op_key, 'completed', fence, 'operator', jsonb_build_object('outcome', outcome)
FROM canceled;

DROP TABLE bulk_items, bulk_actions;

-- The column stays, because the audit log is append-only.
DROP INDEX audit_entries_bulk;

-- See the Operation type for the meaning of each column.
ALTER TABLE operations
    ADD COLUMN errors       integer NOT NULL DEFAULT 0,
    ADD COLUMN consented_at timestamptz;

-- An operator could retry an operation before it was due. The age of its keys must count from that request.
UPDATE operations
SET created_at = first_sent_at
WHERE state <> 'done' AND first_sent_at < created_at;

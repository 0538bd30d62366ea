-- The append-only audit log. An entry commits together with the change it describes.
CREATE TABLE audit_entries (
    id           bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    at           timestamptz NOT NULL DEFAULT clock_timestamp(),
    action       text NOT NULL CHECK (action <> ''),
    actor_id     text NOT NULL CHECK (actor_id <> ''),
    actor_name   text NOT NULL CHECK (actor_name <> ''),
    actor_role   text NOT NULL,
    reason       text NOT NULL CHECK (reason <> ''),
    subject_type text NOT NULL,
    subject_id   text NOT NULL,
    op_key       text COLLATE "C",
    bulk_id      text, -- no longer written; kept because the log is append-only
    request_id   text NOT NULL DEFAULT '',
    before       jsonb NOT NULL,
    after        jsonb NOT NULL
);
CREATE INDEX audit_entries_subject ON audit_entries (subject_type, subject_id, id);
CREATE INDEX audit_entries_op_key ON audit_entries (op_key, id) WHERE op_key IS NOT NULL;
CREATE INDEX audit_entries_actor ON audit_entries (actor_id, id);
CREATE INDEX audit_entries_action ON audit_entries (action, id);

-- Reports whether redacted is original with zero or more passages replaced by "[erased]".
CREATE FUNCTION is_redaction(original text, redacted text) RETURNS boolean LANGUAGE sql IMMUTABLE
RETURN original IS NOT DISTINCT FROM redacted
    OR original LIKE replace(regexp_replace(redacted, '[%_\\]', '\\\&', 'g'), '[erased]', '_%');

CREATE FUNCTION reject_audit_change() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    -- Erasing a customer may remove passages from free text and email addresses, and change nothing else.
    IF TG_OP = 'UPDATE' AND current_setting('shop.redacting', true) = 'on'
        AND to_jsonb(NEW) - 'reason' #- '{before,error}' #- '{after,error}' #- '{before,email}' #- '{after,email}'
          = to_jsonb(OLD) - 'reason' #- '{before,error}' #- '{after,error}' #- '{before,email}' #- '{after,email}'
        AND is_redaction(OLD.reason, NEW.reason)
        AND is_redaction(OLD.before ->> 'error', NEW.before ->> 'error')
        AND is_redaction(OLD.after ->> 'error', NEW.after ->> 'error')
        AND is_redaction(OLD.before ->> 'email', NEW.before ->> 'email')
        AND is_redaction(OLD.after ->> 'email', NEW.after ->> 'email')
    THEN
        RETURN NEW;
    END IF;
    RAISE EXCEPTION 'the audit log is append-only';
END $$;
CREATE TRIGGER audit_entries_append_only BEFORE UPDATE OR DELETE ON audit_entries
    FOR EACH ROW EXECUTE FUNCTION reject_audit_change();
CREATE TRIGGER audit_entries_no_truncate BEFORE TRUNCATE ON audit_entries
    FOR EACH STATEMENT EXECUTE FUNCTION reject_audit_change();

-- Actions that need dual approval. An action runs in the transaction that approves it.
CREATE TABLE approval_requests (
    id             text PRIMARY KEY, -- token of the form that requested the action
    action         text NOT NULL CHECK (action <> ''),
    op_key         text COLLATE "C" NOT NULL,
    subject_type   text NOT NULL,
    subject_id     text NOT NULL,
    amount         bigint NOT NULL,
    currency       text NOT NULL,
    tracking       jsonb NOT NULL DEFAULT '{}', -- for shipping an order
    reason         text NOT NULL CHECK (reason <> ''),
    requested_by   text NOT NULL,
    requested_name text NOT NULL,
    requested_at   timestamptz NOT NULL DEFAULT clock_timestamp(),
    state          text NOT NULL DEFAULT 'pending' CHECK (state IN ('pending', 'approved', 'rejected')),
    decided_by     text,
    decided_name   text,
    decided_at     timestamptz,
    decision       text,
    -- The requester's consent to a retry, which only covers the operation as they saw it. Empty if they gave none.
    consent        text NOT NULL DEFAULT '',
    CONSTRAINT has_amount CHECK (action = 'erase_customer' OR amount > 0 AND currency ~ '^[a-z]{3}$'),
    CONSTRAINT pending_is_undecided CHECK ((state = 'pending') = (decided_by IS NULL)),
    CONSTRAINT no_self_approval CHECK (state <> 'approved' OR decided_by <> requested_by)
);
CREATE INDEX approval_requests_pending ON approval_requests (requested_at) WHERE state = 'pending';
CREATE INDEX approval_requests_op_key ON approval_requests (op_key);

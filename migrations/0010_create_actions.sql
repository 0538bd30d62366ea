-- +goose Up

-- The append-only audit log. An entry commits together with the change it describes.
CREATE TABLE audit_entries (
    id           bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    at           timestamptz NOT NULL DEFAULT clock_timestamp(),
    action_id    text UNIQUE CHECK (action_id <> ''),
    action       text NOT NULL CHECK (action <> ''),
    actor_id     text NOT NULL CHECK (actor_id <> ''),
    actor_name   text NOT NULL CHECK (actor_name <> ''),
    actor_role   text NOT NULL,
    reason       text NOT NULL CHECK (reason <> ''),
    subject_type text NOT NULL,
    subject_id   text NOT NULL,
    op_key       text,
    bulk_id      text,
    request_id   text NOT NULL DEFAULT '',
    before       jsonb NOT NULL,
    after        jsonb NOT NULL
);
CREATE INDEX audit_entries_subject ON audit_entries (subject_type, subject_id, id);
CREATE INDEX audit_entries_op_key ON audit_entries (op_key, id) WHERE op_key IS NOT NULL;
CREATE INDEX audit_entries_actor ON audit_entries (actor_id, id);
CREATE INDEX audit_entries_action ON audit_entries (action, id);
CREATE INDEX audit_entries_bulk ON audit_entries (bulk_id, id) WHERE bulk_id IS NOT NULL;

-- +goose StatementBegin
CREATE FUNCTION refuse_change_of_audit_entries() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'audit entries are never changed or deleted';
END $$;
-- +goose StatementEnd
CREATE TRIGGER audit_entries_stay BEFORE UPDATE OR DELETE ON audit_entries
    FOR EACH ROW EXECUTE FUNCTION refuse_change_of_audit_entries();
CREATE TRIGGER audit_entries_stay_all BEFORE TRUNCATE ON audit_entries
    FOR EACH STATEMENT EXECUTE FUNCTION refuse_change_of_audit_entries();

-- Actions that need dual approval. An action runs in the transaction that approves it.
CREATE TABLE action_requests (
    action_id      text PRIMARY KEY,
    action         text NOT NULL CHECK (action <> ''),
    op_key         text NOT NULL,
    subject_type   text NOT NULL,
    subject_id     text NOT NULL,
    amount         bigint NOT NULL CHECK (amount > 0),
    currency       text NOT NULL CHECK (currency ~ '^[a-z]{3}$'),
    reason         text NOT NULL CHECK (reason <> ''),
    requested_by   text NOT NULL,
    requested_name text NOT NULL,
    requested_at   timestamptz NOT NULL DEFAULT clock_timestamp(),
    state          text NOT NULL DEFAULT 'open' CHECK (state IN ('open', 'approved', 'rejected')),
    decided_by     text,
    decided_name   text,
    decided_at     timestamptz,
    decision       text,
    CONSTRAINT open_is_undecided CHECK ((state = 'open') = (decided_by IS NULL)),
    CONSTRAINT nobody_approves_alone CHECK (state <> 'approved' OR decided_by <> requested_by)
);
CREATE INDEX action_requests_open ON action_requests (requested_at) WHERE state = 'open';
CREATE INDEX action_requests_op_key ON action_requests (op_key);

-- One action applied to many operations. The plan is stored, so exactly the previewed items are run.
CREATE TABLE bulks (
    id            text PRIMARY KEY CHECK (id ~ '^blk_[a-z2-7]{26}$'),
    action        text NOT NULL CHECK (action <> ''),
    selection     text NOT NULL, -- the filter's query string, or the number of selected operations
    filter        jsonb, -- filter and cursor, while planning
    created_by    text NOT NULL,
    created_name  text NOT NULL,
    created_at    timestamptz NOT NULL DEFAULT clock_timestamp(),
    state         text NOT NULL DEFAULT 'planned'
                  CHECK (state IN ('planning', 'planned', 'asked', 'running', 'stopping', 'done', 'stopped')),
    reason        text,
    started_by    text,
    started_name  text,
    started_at    timestamptz,
    approved_by   text,
    approved_name text,
    finished_at   timestamptz,
    CONSTRAINT planning_has_filter CHECK ((state = 'planning') = (filter IS NOT NULL)),
    CONSTRAINT started_has_reason CHECK ((state IN ('planning', 'planned')) = (reason IS NULL)),
    CONSTRAINT nobody_approves_their_own CHECK (approved_by IS NULL OR approved_by <> started_by)
);
CREATE INDEX bulks_created_at ON bulks (created_at, id);
CREATE INDEX bulks_asked ON bulks (started_at, id) WHERE state = 'asked';

CREATE TABLE bulk_items (
    bulk_id     text NOT NULL REFERENCES bulks,
    position    integer NOT NULL,
    op_key      text NOT NULL,
    subject     text NOT NULL,
    plan        text NOT NULL CHECK (plan IN ('stored', 'look', 'send', 'again', 'refused')),
    amount      bigint NOT NULL DEFAULT 0 CHECK (amount >= 0),
    currency    text NOT NULL DEFAULT '',
    state       text NOT NULL DEFAULT 'open' CHECK (state IN ('open', 'done', 'refused', 'skipped', 'failed')),
    note        text NOT NULL DEFAULT '',
    audit_entry bigint,
    at          timestamptz,
    PRIMARY KEY (bulk_id, position),
    UNIQUE (bulk_id, op_key)
);
CREATE INDEX bulk_items_open ON bulk_items (bulk_id, position) WHERE state = 'open';

-- Item totals per bulk action, maintained by the triggers below.
CREATE TABLE bulk_counts (
    bulk_id  text NOT NULL REFERENCES bulks,
    plan     text NOT NULL,
    state    text NOT NULL,
    currency text NOT NULL,
    items    integer NOT NULL,
    amount   bigint NOT NULL, -- upper bound
    PRIMARY KEY (bulk_id, plan, state, currency)
) WITH (fillfactor = 50);

-- +goose StatementBegin
CREATE FUNCTION count_added_bulk_items() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO bulk_counts AS c (bulk_id, plan, state, currency, items, amount)
    SELECT bulk_id, plan, state, currency, count(*), sum(amount) FROM added
    GROUP BY bulk_id, plan, state, currency ORDER BY bulk_id, plan, state, currency
    ON CONFLICT (bulk_id, plan, state, currency) DO UPDATE SET items = c.items + excluded.items, amount = c.amount + excluded.amount;
    RETURN NULL;
END $$;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE FUNCTION count_changed_bulk_items() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO bulk_counts AS c (bulk_id, plan, state, currency, items, amount)
    SELECT bulk_id, plan, state, currency, sum(n), sum(n * amount)
    FROM (SELECT bulk_id, plan, state, currency, amount, 1 AS n FROM changed
          UNION ALL SELECT bulk_id, plan, state, currency, amount, -1 FROM before) moved
    GROUP BY bulk_id, plan, state, currency HAVING sum(n) <> 0 OR sum(n * amount) <> 0
    ORDER BY bulk_id, plan, state, currency
    ON CONFLICT (bulk_id, plan, state, currency) DO UPDATE SET items = c.items + excluded.items, amount = c.amount + excluded.amount;
    RETURN NULL;
END $$;
-- +goose StatementEnd
CREATE TRIGGER bulk_items_added AFTER INSERT ON bulk_items REFERENCING NEW TABLE AS added
    FOR EACH STATEMENT EXECUTE FUNCTION count_added_bulk_items();
CREATE TRIGGER bulk_items_changed AFTER UPDATE ON bulk_items REFERENCING OLD TABLE AS before NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_changed_bulk_items();

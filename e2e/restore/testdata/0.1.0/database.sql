SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE TYPE public.river_job_state AS ENUM (
    'available',
    'cancelled',
    'completed',
    'discarded',
    'pending',
    'retryable',
    'running',
    'scheduled'
);
CREATE FUNCTION public.is_redaction(original text, redacted text) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    RETURN ((NOT (original IS DISTINCT FROM redacted)) OR (original ~~ replace(regexp_replace(redacted, '[%_\\]'::text, '\\\&'::text, 'g'::text), '[erased]'::text, '_%'::text)));
CREATE FUNCTION public.reject_audit_change() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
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
CREATE FUNCTION public.river_job_state_in_bitmask(bitmask bit, state public.river_job_state) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    AS $$
    SELECT CASE state
        WHEN 'available' THEN get_bit(bitmask, 7)
        WHEN 'cancelled' THEN get_bit(bitmask, 6)
        WHEN 'completed' THEN get_bit(bitmask, 5)
        WHEN 'discarded' THEN get_bit(bitmask, 4)
        WHEN 'pending'   THEN get_bit(bitmask, 3)
        WHEN 'retryable' THEN get_bit(bitmask, 2)
        WHEN 'running'   THEN get_bit(bitmask, 1)
        WHEN 'scheduled' THEN get_bit(bitmask, 0)
        ELSE 0
    END = 1;
$$;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE public.additional_charges (
    id bigint NOT NULL,
    public_id text NOT NULL,
    order_id bigint NOT NULL,
    purpose text NOT NULL,
    sequence integer NOT NULL,
    op_key text NOT NULL COLLATE pg_catalog."C",
    amount bigint NOT NULL,
    currency text NOT NULL,
    state text NOT NULL,
    requested_by text NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    finalized_at timestamp with time zone,
    CONSTRAINT additional_charges_amount_check CHECK ((amount > 0)),
    CONSTRAINT additional_charges_currency_check CHECK ((currency ~ '^[a-z]{3}$'::text)),
    CONSTRAINT additional_charges_public_id_check CHECK ((public_id <> ''::text)),
    CONSTRAINT additional_charges_purpose_check CHECK ((purpose = ANY (ARRAY['balance'::text, 'partial'::text, 'tip'::text]))),
    CONSTRAINT additional_charges_sequence_check CHECK ((sequence > 0)),
    CONSTRAINT additional_charges_state_check CHECK ((state = ANY (ARRAY['requested'::text, 'succeeded'::text, 'failed'::text]))),
    CONSTRAINT open_is_not_finalized CHECK (((state = 'requested'::text) = (finalized_at IS NULL)))
);
ALTER TABLE public.additional_charges ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.additional_charges_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.alerts (
    code text NOT NULL,
    message text NOT NULL,
    count bigint DEFAULT 1 NOT NULL,
    min_count integer NOT NULL,
    first_seen_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    last_seen_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    expires_at timestamp with time zone NOT NULL
)
WITH (fillfactor='50');
CREATE TABLE public.api_keys (
    key_hash text NOT NULL,
    id text GENERATED ALWAYS AS (('key_'::text || "left"(key_hash, 24))) STORED NOT NULL,
    merchant text NOT NULL,
    hint text DEFAULT ''::text NOT NULL,
    read_only boolean DEFAULT false NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    last_used_at timestamp with time zone,
    revoked_at timestamp with time zone
);
CREATE TABLE public.approval_requests (
    id text NOT NULL,
    action text NOT NULL,
    op_key text NOT NULL COLLATE pg_catalog."C",
    subject_type text NOT NULL,
    subject_id text NOT NULL,
    amount bigint NOT NULL,
    currency text NOT NULL,
    tracking jsonb DEFAULT '{}'::jsonb NOT NULL,
    reason text NOT NULL,
    requested_by text NOT NULL,
    requested_name text NOT NULL,
    requested_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    state text DEFAULT 'pending'::text NOT NULL,
    decided_by text,
    decided_name text,
    decided_at timestamp with time zone,
    decision text,
    CONSTRAINT approval_requests_action_check CHECK ((action <> ''::text)),
    CONSTRAINT approval_requests_reason_check CHECK ((reason <> ''::text)),
    CONSTRAINT approval_requests_state_check CHECK ((state = ANY (ARRAY['pending'::text, 'approved'::text, 'rejected'::text]))),
    CONSTRAINT has_amount CHECK (((action = 'erase_customer'::text) OR ((amount > 0) AND (currency ~ '^[a-z]{3}$'::text)))),
    CONSTRAINT no_self_approval CHECK (((state <> 'approved'::text) OR (decided_by <> requested_by))),
    CONSTRAINT pending_is_undecided CHECK (((state = 'pending'::text) = (decided_by IS NULL)))
);
CREATE TABLE public.audit_entries (
    id bigint NOT NULL,
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    action text NOT NULL,
    actor_id text NOT NULL,
    actor_name text NOT NULL,
    actor_role text NOT NULL,
    reason text NOT NULL,
    subject_type text NOT NULL,
    subject_id text NOT NULL,
    op_key text COLLATE pg_catalog."C",
    bulk_id text,
    request_id text DEFAULT ''::text NOT NULL,
    before jsonb NOT NULL,
    after jsonb NOT NULL,
    CONSTRAINT audit_entries_action_check CHECK ((action <> ''::text)),
    CONSTRAINT audit_entries_actor_id_check CHECK ((actor_id <> ''::text)),
    CONSTRAINT audit_entries_actor_name_check CHECK ((actor_name <> ''::text)),
    CONSTRAINT audit_entries_reason_check CHECK ((reason <> ''::text))
);
ALTER TABLE public.audit_entries ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.audit_entries_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.bulk_actions (
    id text NOT NULL,
    action text NOT NULL,
    selection text NOT NULL,
    filter jsonb,
    created_by text NOT NULL,
    created_name text NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    state text DEFAULT 'planned'::text NOT NULL,
    reason text,
    started_by text,
    started_name text,
    started_at timestamp with time zone,
    approved_by text,
    approved_name text,
    finished_at timestamp with time zone,
    CONSTRAINT bulk_actions_action_check CHECK ((action <> ''::text)),
    CONSTRAINT bulk_actions_id_check CHECK ((id ~ '^blk_[a-z2-7]{26}$'::text)),
    CONSTRAINT bulk_actions_state_check CHECK ((state = ANY (ARRAY['planning'::text, 'planned'::text, 'awaiting_approval'::text, 'running'::text, 'done'::text, 'stopped'::text]))),
    CONSTRAINT no_self_approval CHECK (((approved_by IS NULL) OR (approved_by <> started_by))),
    CONSTRAINT planning_has_filter CHECK (((state = 'planning'::text) = (filter IS NOT NULL))),
    CONSTRAINT started_has_reason CHECK (((state = ANY (ARRAY['planning'::text, 'planned'::text])) = (reason IS NULL)))
);
CREATE TABLE public.bulk_items (
    bulk_id text NOT NULL,
    "position" integer NOT NULL,
    op_key text NOT NULL COLLATE pg_catalog."C",
    subject text NOT NULL,
    plan text NOT NULL,
    amount bigint DEFAULT 0 NOT NULL,
    currency text DEFAULT ''::text NOT NULL,
    state text DEFAULT 'pending'::text NOT NULL,
    note text DEFAULT ''::text NOT NULL,
    audit_entry bigint,
    at timestamp with time zone,
    CONSTRAINT bulk_items_amount_check CHECK ((amount >= 0)),
    CONSTRAINT bulk_items_plan_check CHECK ((plan = ANY (ARRAY['stored'::text, 'check'::text, 'send'::text, 'resend'::text, 'rejected'::text]))),
    CONSTRAINT bulk_items_state_check CHECK ((state = ANY (ARRAY['pending'::text, 'done'::text, 'rejected'::text, 'failed'::text])))
);
CREATE TABLE public.captures (
    id bigint NOT NULL,
    public_id text NOT NULL,
    order_id bigint NOT NULL,
    payment_id bigint NOT NULL,
    op_key text COLLATE pg_catalog."C",
    action text NOT NULL,
    amount bigint NOT NULL,
    currency text NOT NULL,
    state text NOT NULL,
    reason text NOT NULL,
    requested_by text NOT NULL,
    failure_message text,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    finalized_at timestamp with time zone,
    CONSTRAINT captures_action_check CHECK ((action = ANY (ARRAY['capture'::text, 'void'::text]))),
    CONSTRAINT captures_amount_check CHECK ((amount >= 0)),
    CONSTRAINT captures_currency_check CHECK ((currency ~ '^[a-z]{3}$'::text)),
    CONSTRAINT captures_public_id_check CHECK ((public_id <> ''::text)),
    CONSTRAINT captures_state_check CHECK ((state = ANY (ARRAY['requested'::text, 'succeeded'::text, 'failed'::text]))),
    CONSTRAINT open_is_not_finalized CHECK (((state = 'requested'::text) = (finalized_at IS NULL))),
    CONSTRAINT void_has_no_amount CHECK (((action = 'void'::text) = (amount = 0)))
);
ALTER TABLE public.captures ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.captures_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.card_attempts (
    op_key text NOT NULL COLLATE pg_catalog."C",
    order_public_id text NOT NULL,
    network text NOT NULL,
    site text NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);
CREATE TABLE public.cart_adds (
    cart_id text NOT NULL,
    token text NOT NULL
);
CREATE TABLE public.cart_lines (
    cart_id text NOT NULL,
    sku text NOT NULL,
    quantity integer NOT NULL,
    added_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    CONSTRAINT cart_lines_quantity_check CHECK (((quantity >= 1) AND (quantity <= 20)))
);
CREATE TABLE public.carts (
    id text NOT NULL,
    version text NOT NULL,
    updated_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);
CREATE TABLE public.disputes (
    provider_ref text NOT NULL,
    order_id bigint NOT NULL,
    payment_id bigint NOT NULL,
    amount bigint NOT NULL,
    currency text NOT NULL,
    reason text NOT NULL,
    state text NOT NULL,
    past_states text[] DEFAULT '{}'::text[] NOT NULL,
    evidence_due_at timestamp with time zone,
    opened_at timestamp with time zone NOT NULL,
    seen_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    closed_at timestamp with time zone,
    CONSTRAINT disputes_amount_check CHECK ((amount > 0)),
    CONSTRAINT disputes_currency_check CHECK ((currency ~ '^[a-z]{3}$'::text)),
    CONSTRAINT disputes_state_check CHECK ((state <> ''::text))
);
CREATE TABLE public.event_bodies (
    op_key text NOT NULL COLLATE pg_catalog."C",
    body text NOT NULL,
    size integer NOT NULL,
    mismatched_version text,
    received_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);
CREATE TABLE public.goose_db_version (
    id integer NOT NULL,
    version_id bigint NOT NULL,
    is_applied boolean NOT NULL,
    tstamp timestamp without time zone DEFAULT now() NOT NULL
);
ALTER TABLE public.goose_db_version ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME public.goose_db_version_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.installation (
    singleton boolean DEFAULT true NOT NULL,
    id text NOT NULL,
    id_secret bytea NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    stripe_account text DEFAULT ''::text NOT NULL,
    stripe_live boolean DEFAULT false NOT NULL,
    stripe_keys text[] DEFAULT '{}'::text[] NOT NULL,
    secrets_check bytea,
    CONSTRAINT installation_id_check CHECK ((id ~ '^[0-9a-f]{12}$'::text)),
    CONSTRAINT installation_singleton_check CHECK (singleton)
);
CREATE TABLE public.known_browsers (
    id bigint NOT NULL,
    token_hash text NOT NULL,
    user_id text NOT NULL,
    expires_at timestamp with time zone NOT NULL
);
ALTER TABLE public.known_browsers ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.known_browsers_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.last_purged_events (
    merchant text NOT NULL,
    seq bigint NOT NULL,
    public_id text NOT NULL
);
CREATE TABLE public.merchant_events (
    seq bigint NOT NULL,
    public_id text NOT NULL,
    message_id bigint NOT NULL,
    merchant text NOT NULL,
    type text NOT NULL,
    body text NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);
ALTER TABLE public.merchant_events ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.merchant_events_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.migration_checksums (
    version bigint NOT NULL,
    checksum text NOT NULL
);
CREATE TABLE public.operation_events (
    id bigint NOT NULL,
    op_key text NOT NULL COLLATE pg_catalog."C",
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    type text NOT NULL,
    fence bigint NOT NULL,
    owner text,
    source text,
    detail jsonb,
    CONSTRAINT operation_events_type_check CHECK ((type = ANY (ARRAY['claimed'::text, 'taken_over'::text, 'provider_call'::text, 'completed'::text, 'waiting'::text, 'stuck'::text, 'lease_expired'::text, 'swept'::text, 'fenced_off'::text, 'replayed'::text, 'operator_action'::text])))
);
ALTER TABLE public.operation_events ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.operation_events_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.operations (
    op_key text NOT NULL COLLATE pg_catalog."C",
    kind text NOT NULL COLLATE pg_catalog."C",
    identity jsonb NOT NULL,
    subject_type text NOT NULL COLLATE pg_catalog."C",
    subject_id text NOT NULL COLLATE pg_catalog."C",
    params jsonb NOT NULL,
    fingerprint text NOT NULL,
    traceparent text,
    state text NOT NULL,
    due_at timestamp with time zone,
    deadline_at timestamp with time zone,
    fence bigint DEFAULT 0 NOT NULL,
    owner text,
    reason text,
    error text,
    outcome_unknown boolean DEFAULT false NOT NULL,
    cancel_requested boolean DEFAULT false NOT NULL,
    provider_ref text,
    checkpoint jsonb,
    outcome text,
    result jsonb,
    location text,
    claims bigint DEFAULT 0 NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    expirations integer DEFAULT 0 NOT NULL,
    failures integer DEFAULT 0 NOT NULL,
    replays bigint DEFAULT 0 NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    updated_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    claimed_at timestamp with time zone,
    first_sent_at timestamp with time zone,
    finished_at timestamp with time zone,
    expires_at timestamp with time zone,
    CONSTRAINT done_has_finished_at CHECK (((state = 'done'::text) = (finished_at IS NOT NULL))),
    CONSTRAINT done_has_outcome CHECK (((state = 'done'::text) = (outcome IS NOT NULL))),
    CONSTRAINT done_is_known CHECK (((state <> 'done'::text) OR (NOT outcome_unknown))),
    CONSTRAINT open_has_due_at CHECK (((state = ANY (ARRAY['pending'::text, 'running'::text, 'waiting'::text])) = (due_at IS NOT NULL))),
    CONSTRAINT operations_kind_check CHECK ((kind <> ''::text)),
    CONSTRAINT operations_op_key_check CHECK ((length(op_key) = 64)),
    CONSTRAINT operations_outcome_check CHECK ((outcome = ANY (ARRAY['succeeded'::text, 'declined'::text, 'failed'::text, 'canceled'::text]))),
    CONSTRAINT operations_state_check CHECK ((state = ANY (ARRAY['pending'::text, 'running'::text, 'waiting'::text, 'done'::text, 'stuck'::text]))),
    CONSTRAINT running_has_fence CHECK (((state <> 'running'::text) OR (fence > 0))),
    CONSTRAINT running_has_owner CHECK (((state = 'running'::text) = (owner IS NOT NULL))),
    CONSTRAINT stuck_has_error CHECK (((state <> 'stuck'::text) OR (error IS NOT NULL))),
    CONSTRAINT waiting_has_reason CHECK (((state <> 'waiting'::text) OR (reason IS NOT NULL)))
)
WITH (fillfactor='70');
CREATE TABLE public.order_lines (
    order_id bigint NOT NULL,
    line integer NOT NULL,
    sku text NOT NULL,
    name text NOT NULL,
    unit_price bigint NOT NULL,
    quantity integer NOT NULL,
    allocation text,
    recounted boolean DEFAULT false NOT NULL,
    CONSTRAINT order_lines_allocation_check CHECK ((allocation = ANY (ARRAY['reserved'::text, 'released'::text, 'short'::text]))),
    CONSTRAINT order_lines_quantity_check CHECK (((quantity >= 1) AND (quantity <= 20))),
    CONSTRAINT order_lines_unit_price_check CHECK ((unit_price > 0))
);
CREATE TABLE public.orders (
    id bigint NOT NULL,
    public_id text NOT NULL,
    checkout_token text,
    cart text,
    merchant text DEFAULT 'store'::text NOT NULL,
    email text NOT NULL,
    former_emails text[],
    name text NOT NULL,
    currency text NOT NULL,
    total bigint NOT NULL,
    amount_captured bigint DEFAULT 0 NOT NULL,
    state text DEFAULT 'placed'::text NOT NULL,
    state_reason text,
    transitions integer DEFAULT 0 NOT NULL,
    placed_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    attempts integer DEFAULT 1 NOT NULL,
    attempted_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    attempt_time interval DEFAULT '00:00:00'::interval NOT NULL,
    paid_at timestamp with time zone,
    shipping_address jsonb,
    shipment_state text,
    tracking jsonb,
    shipped_at timestamp with time zone,
    CONSTRAINT captured_within_total CHECK (((amount_captured >= 0) AND (amount_captured <= total))),
    CONSTRAINT orders_currency_check CHECK ((currency ~ '^[a-z]{3}$'::text)),
    CONSTRAINT orders_merchant_check CHECK ((merchant <> ''::text)),
    CONSTRAINT orders_public_id_check CHECK ((public_id ~ '^ord_[0-9a-z]{26}$'::text)),
    CONSTRAINT orders_shipment_state_check CHECK ((shipment_state = ANY (ARRAY['requested'::text, 'failed'::text, 'shipped'::text]))),
    CONSTRAINT orders_shipping_address_check CHECK ((jsonb_typeof(shipping_address) = 'object'::text)),
    CONSTRAINT orders_state_check CHECK ((state = ANY (ARRAY['placed'::text, 'authorized'::text, 'paid'::text, 'payment_failed'::text, 'expired'::text, 'canceled'::text, 'needs_review'::text]))),
    CONSTRAINT orders_total_check CHECK ((total > 0)),
    CONSTRAINT paid_has_paid_at CHECK (((state = 'paid'::text) = (paid_at IS NOT NULL))),
    CONSTRAINT shipped_has_shipped_at CHECK ((COALESCE((shipment_state = 'shipped'::text), false) = (shipped_at IS NOT NULL))),
    CONSTRAINT shipped_is_paid CHECK (((shipped_at IS NULL) OR (state = 'paid'::text)))
)
WITH (fillfactor='80');
ALTER TABLE public.orders ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.orders_id_seq
    START WITH 1001
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.orphan_payments (
    provider_ref text NOT NULL,
    payment text DEFAULT ''::text NOT NULL,
    order_public_id text DEFAULT ''::text NOT NULL,
    amount bigint NOT NULL,
    currency text NOT NULL,
    note text NOT NULL,
    created_at timestamp with time zone NOT NULL,
    seen_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    finalized_at timestamp with time zone
);
CREATE TABLE public.outbox_messages (
    id bigint NOT NULL,
    topic text NOT NULL,
    subject_type text NOT NULL COLLATE pg_catalog."C",
    subject_id text NOT NULL COLLATE pg_catalog."C",
    payload jsonb NOT NULL,
    request_id text,
    traceparent text,
    attempts integer DEFAULT 0 NOT NULL,
    last_error text,
    not_before timestamp with time zone DEFAULT '-infinity'::timestamp with time zone NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    dispatched_at timestamp with time zone,
    republished_at timestamp with time zone,
    CONSTRAINT outbox_messages_topic_check CHECK ((topic <> ''::text))
)
WITH (fillfactor='80');
ALTER TABLE public.outbox_messages ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.outbox_messages_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.payment_reviews (
    provider_ref text NOT NULL,
    order_id bigint NOT NULL,
    op_key text NOT NULL COLLATE pg_catalog."C",
    expected bigint NOT NULL,
    expected_currency text NOT NULL,
    received bigint NOT NULL,
    received_currency text NOT NULL,
    note text NOT NULL,
    found_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    finalized_at timestamp with time zone
);
CREATE TABLE public.payments (
    id bigint NOT NULL,
    public_id text NOT NULL,
    order_id bigint NOT NULL,
    op_key text NOT NULL COLLATE pg_catalog."C",
    provider_ref text NOT NULL,
    purpose text DEFAULT 'order'::text NOT NULL,
    sequence integer DEFAULT 0 NOT NULL,
    state text DEFAULT 'captured'::text NOT NULL,
    authorized bigint NOT NULL,
    amount bigint NOT NULL,
    currency text NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    last_synced_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    finalized_at timestamp with time zone,
    CONSTRAINT amount_within_authorized CHECK (((amount >= 0) AND (amount <= authorized))),
    CONSTRAINT captured_has_amount CHECK (((state = 'captured'::text) = (amount > 0))),
    CONSTRAINT initial_has_no_sequence CHECK (((purpose = 'order'::text) = (sequence = 0))),
    CONSTRAINT open_is_not_finalized CHECK (((state = 'authorized'::text) = (finalized_at IS NULL))),
    CONSTRAINT payments_authorized_check CHECK ((authorized > 0)),
    CONSTRAINT payments_currency_check CHECK ((currency ~ '^[a-z]{3}$'::text)),
    CONSTRAINT payments_purpose_check CHECK ((purpose = ANY (ARRAY['order'::text, 'balance'::text, 'partial'::text, 'tip'::text]))),
    CONSTRAINT payments_sequence_check CHECK ((sequence >= 0)),
    CONSTRAINT payments_state_check CHECK ((state = ANY (ARRAY['authorized'::text, 'captured'::text, 'canceled'::text])))
);
ALTER TABLE public.payments ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.payments_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.periodic_tasks (
    name text NOT NULL,
    started_at timestamp with time zone NOT NULL,
    attempts integer NOT NULL,
    incarnation text NOT NULL
);
CREATE TABLE public.products (
    sku text NOT NULL,
    name text NOT NULL,
    tagline text NOT NULL,
    description text NOT NULL,
    price bigint NOT NULL,
    currency text NOT NULL,
    "position" bigint NOT NULL,
    sample boolean DEFAULT false NOT NULL,
    image text DEFAULT ''::text NOT NULL,
    active boolean DEFAULT true NOT NULL,
    stock integer,
    imported_stock integer,
    supplied bigint DEFAULT 0 NOT NULL,
    CONSTRAINT products_currency_check CHECK ((currency ~ '^[a-z]{3}$'::text)),
    CONSTRAINT products_price_check CHECK ((price > 0)),
    CONSTRAINT products_sku_check CHECK ((sku ~ '^[A-Za-z0-9][A-Za-z0-9._-]*$'::text)),
    CONSTRAINT products_stock_check CHECK ((stock >= 0))
);
ALTER TABLE public.products ALTER COLUMN "position" ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME public.products_position_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.provider_health (
    owner text NOT NULL,
    breaker text NOT NULL,
    since timestamp with time zone NOT NULL,
    calls bigint NOT NULL,
    failures bigint NOT NULL,
    last_error text,
    last_error_at timestamp with time zone,
    seen_at timestamp with time zone NOT NULL,
    CONSTRAINT error_has_time CHECK (((last_error IS NULL) = (last_error_at IS NULL))),
    CONSTRAINT provider_health_breaker_check CHECK ((breaker = ANY (ARRAY['closed'::text, 'open'::text, 'half-open'::text]))),
    CONSTRAINT provider_health_calls_check CHECK ((calls >= 0)),
    CONSTRAINT provider_health_check CHECK (((failures >= 0) AND (failures <= calls)))
)
WITH (fillfactor='50');
CREATE TABLE public.receipts (
    id bigint NOT NULL,
    order_id bigint NOT NULL,
    kind text NOT NULL,
    reference text DEFAULT ''::text NOT NULL,
    op_key text NOT NULL COLLATE pg_catalog."C",
    message_id text NOT NULL,
    recipient text NOT NULL,
    content_hash text NOT NULL,
    provider_response text NOT NULL,
    sent_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    CONSTRAINT receipts_kind_check CHECK ((kind = ANY (ARRAY['paid'::text, 'authorized'::text, 'canceled'::text, 'refund'::text, 'reminder'::text, 'resend'::text, 'charge'::text, 'refund_failed'::text, 'shipped'::text]))),
    CONSTRAINT reference_matches_kind CHECK (((kind = ANY (ARRAY['paid'::text, 'authorized'::text, 'canceled'::text, 'shipped'::text])) = (reference = ''::text)))
);
ALTER TABLE public.receipts ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.receipts_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.reconciliation_cursors (
    name text NOT NULL,
    at timestamp with time zone NOT NULL
);
CREATE TABLE public.recovery_codes (
    user_id text NOT NULL,
    code_hash text NOT NULL,
    used_at timestamp with time zone
);
CREATE TABLE public.refunds (
    id bigint NOT NULL,
    public_id text NOT NULL,
    order_id bigint NOT NULL,
    payment_id bigint NOT NULL,
    op_key text COLLATE pg_catalog."C",
    provider_ref text,
    amount bigint NOT NULL,
    currency text NOT NULL,
    state text NOT NULL,
    reason text NOT NULL,
    requested_by text NOT NULL,
    failure_message text,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    finalized_at timestamp with time zone,
    reversed_at timestamp with time zone,
    CONSTRAINT open_is_not_finalized CHECK (((state = 'requested'::text) = (finalized_at IS NULL))),
    CONSTRAINT refunds_amount_check CHECK ((amount > 0)),
    CONSTRAINT refunds_currency_check CHECK ((currency ~ '^[a-z]{3}$'::text)),
    CONSTRAINT refunds_public_id_check CHECK ((public_id <> ''::text)),
    CONSTRAINT refunds_state_check CHECK ((state = ANY (ARRAY['requested'::text, 'succeeded'::text, 'failed'::text]))),
    CONSTRAINT reversed_is_failed CHECK (((reversed_at IS NULL) OR (state = 'failed'::text))),
    CONSTRAINT succeeded_has_provider_ref CHECK (((state <> 'succeeded'::text) OR (provider_ref IS NOT NULL)))
);
ALTER TABLE public.refunds ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.refunds_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.river_job (
    id bigint NOT NULL,
    state public.river_job_state DEFAULT 'available'::public.river_job_state NOT NULL,
    attempt smallint DEFAULT 0 NOT NULL,
    max_attempts smallint DEFAULT 25 NOT NULL,
    attempted_at timestamp with time zone,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    finalized_at timestamp with time zone,
    scheduled_at timestamp with time zone DEFAULT now() NOT NULL,
    priority smallint DEFAULT 1 NOT NULL,
    args jsonb NOT NULL,
    attempted_by text[],
    errors jsonb[],
    kind text NOT NULL,
    metadata jsonb DEFAULT '{}'::jsonb NOT NULL,
    queue text DEFAULT 'default'::text NOT NULL,
    tags character varying(255)[] DEFAULT '{}'::character varying[] NOT NULL,
    unique_key bytea,
    unique_states bit(8),
    CONSTRAINT finalized_or_finalized_at_null CHECK ((((finalized_at IS NULL) AND (state <> ALL (ARRAY['cancelled'::public.river_job_state, 'completed'::public.river_job_state, 'discarded'::public.river_job_state]))) OR ((finalized_at IS NOT NULL) AND (state = ANY (ARRAY['cancelled'::public.river_job_state, 'completed'::public.river_job_state, 'discarded'::public.river_job_state]))))),
    CONSTRAINT kind_length CHECK (((char_length(kind) > 0) AND (char_length(kind) < 128))),
    CONSTRAINT max_attempts_is_positive CHECK ((max_attempts > 0)),
    CONSTRAINT priority_in_range CHECK (((priority >= 1) AND (priority <= 4))),
    CONSTRAINT queue_length CHECK (((char_length(queue) > 0) AND (char_length(queue) < 128)))
);
CREATE SEQUENCE public.river_job_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.river_job_id_seq OWNED BY public.river_job.id;
CREATE UNLOGGED TABLE public.river_leader (
    elected_at timestamp with time zone NOT NULL,
    expires_at timestamp with time zone NOT NULL,
    leader_id text NOT NULL,
    name text DEFAULT 'default'::text NOT NULL,
    CONSTRAINT leader_id_length CHECK (((char_length(leader_id) > 0) AND (char_length(leader_id) < 128))),
    CONSTRAINT name_length CHECK ((name = 'default'::text))
);
CREATE TABLE public.river_migration (
    line text NOT NULL,
    version bigint NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    CONSTRAINT line_length CHECK (((char_length(line) > 0) AND (char_length(line) < 128))),
    CONSTRAINT version_gte_1 CHECK ((version >= 1))
);
CREATE TABLE public.river_notification (
    id bigint NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    payload text NOT NULL,
    topic text NOT NULL,
    CONSTRAINT topic_length CHECK (((length(topic) > 0) AND (length(topic) < 128)))
);
CREATE SEQUENCE public.river_notification_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.river_notification_id_seq OWNED BY public.river_notification.id;
CREATE TABLE public.river_queue (
    name text NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    metadata jsonb DEFAULT '{}'::jsonb NOT NULL,
    paused_at timestamp with time zone,
    updated_at timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL
);
CREATE TABLE public.sessions (
    token text NOT NULL,
    data bytea NOT NULL,
    expiry timestamp with time zone NOT NULL
);
CREATE TABLE public.sign_in_links (
    token_hash text NOT NULL,
    user_id text NOT NULL,
    expires_at timestamp with time zone NOT NULL,
    used_at timestamp with time zone
);
CREATE TABLE public.sign_in_throttle (
    bucket text NOT NULL,
    next_at timestamp with time zone NOT NULL
);
CREATE TABLE public.stats_hours (
    series text NOT NULL,
    minute timestamp with time zone NOT NULL,
    bucket smallint NOT NULL,
    count bigint NOT NULL,
    CONSTRAINT stats_hours_count_check CHECK ((count >= 0))
)
WITH (fillfactor='80');
CREATE TABLE public.stats_minutes (
    series text NOT NULL,
    minute timestamp with time zone NOT NULL,
    bucket smallint NOT NULL,
    count bigint NOT NULL,
    CONSTRAINT stats_minutes_count_check CHECK ((count >= 0))
)
WITH (fillfactor='80');
CREATE TABLE public.stats_progress (
    only_row boolean DEFAULT true NOT NULL,
    minute timestamp with time zone NOT NULL,
    CONSTRAINT stats_progress_only_row_check CHECK (only_row)
);
CREATE TABLE public.stats_replays (
    minute timestamp with time zone NOT NULL,
    kind text NOT NULL,
    source text NOT NULL,
    count bigint NOT NULL,
    CONSTRAINT stats_replays_count_check CHECK ((count > 0))
)
WITH (fillfactor='80');
CREATE TABLE public.unclaimed_intents (
    payment text NOT NULL,
    provider_ref text NOT NULL
);
CREATE TABLE public.users (
    id text NOT NULL,
    email text NOT NULL,
    name text NOT NULL,
    role text NOT NULL,
    password_hash text,
    epoch bigint DEFAULT 1 NOT NULL,
    totp_secret text,
    totp_confirmed_at timestamp with time zone,
    totp_last_step bigint DEFAULT 0 NOT NULL,
    disabled_at timestamp with time zone,
    last_sign_in_at timestamp with time zone,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    CONSTRAINT confirmed_has_secret CHECK (((totp_confirmed_at IS NULL) OR (totp_secret IS NOT NULL))),
    CONSTRAINT users_email_check CHECK (((email = lower(email)) AND (email <> ''::text))),
    CONSTRAINT users_id_check CHECK ((id ~ '^usr_[a-z2-7]+$'::text)),
    CONSTRAINT users_name_check CHECK ((name <> ''::text)),
    CONSTRAINT users_role_check CHECK ((role = ANY (ARRAY['viewer'::text, 'operator'::text, 'admin'::text])))
);
CREATE TABLE public.verification_status (
    singleton boolean DEFAULT true NOT NULL,
    status jsonb NOT NULL,
    CONSTRAINT verification_status_singleton_check CHECK (singleton)
);
CREATE TABLE public.webhook_endpoints (
    id text NOT NULL,
    merchant text NOT NULL,
    url text NOT NULL,
    secret bytea NOT NULL,
    types text[] DEFAULT '{}'::text[] NOT NULL,
    contact text DEFAULT ''::text NOT NULL,
    state text DEFAULT 'enabled'::text NOT NULL,
    disabled_reason text DEFAULT ''::text NOT NULL,
    disabled_at timestamp with time zone,
    disabled_times integer DEFAULT 0 NOT NULL,
    failing_since timestamp with time zone,
    last_error text DEFAULT ''::text NOT NULL,
    last_success_at timestamp with time zone,
    probe_key text COLLATE pg_catalog."C",
    probe_until timestamp with time zone,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    CONSTRAINT disabled_has_time CHECK (((state = 'disabled'::text) = (disabled_at IS NOT NULL))),
    CONSTRAINT probe_has_expiry CHECK (((probe_key IS NULL) = (probe_until IS NULL))),
    CONSTRAINT webhook_endpoints_id_check CHECK ((id ~ '^we_[0-9a-z]{26}$'::text)),
    CONSTRAINT webhook_endpoints_secret_check CHECK ((length(secret) >= 24)),
    CONSTRAINT webhook_endpoints_state_check CHECK ((state = ANY (ARRAY['enabled'::text, 'disabled'::text, 'deleted'::text])))
);
ALTER TABLE ONLY public.river_job ALTER COLUMN id SET DEFAULT nextval('public.river_job_id_seq'::regclass);
ALTER TABLE ONLY public.river_notification ALTER COLUMN id SET DEFAULT nextval('public.river_notification_id_seq'::regclass);
INSERT INTO public.additional_charges OVERRIDING SYSTEM VALUE VALUES (1, 'pay_gxdmdcqj6vw4mburwtuxm2jz52', 1001, 'tip', 1, '4b4a7c8e159671820b24560b43e5d63bb4894fb7401c08c23ebfe0723f57b32b', 300, 'usd', 'requested', 'API key key_a65361c73b5c7b382228509f', '2026-12-26 03:04:54.372063+00', NULL);
INSERT INTO public.api_keys VALUES ('a65361c73b5c7b382228509facf7a3ef65fdcd511b7a3fbeb54b36e3fe90e05c', DEFAULT, 'store', 'key2', false, '2026-12-26 03:04:52.460314+00', '2026-12-26 03:04:52.498045+00', NULL);
INSERT INTO public.captures OVERRIDING SYSTEM VALUE VALUES (1, 'cap_ee3azlt3yys2ky7cgg52q776x4', 1003, 3, '45ac16d46a3082131812795ff3f742bec0425942263e94b63b65ebd771e4ac0d', 'capture', 1000, 'usd', 'requested', 'requested through the API', 'API key key_a65361c73b5c7b382228509f', NULL, '2026-12-26 03:04:54.32279+00', NULL);
INSERT INTO public.captures OVERRIDING SYSTEM VALUE VALUES (2, 'void_2vffxouqrmvstczioyg35mocml', 1004, 2, 'b326ecfc8841bc96c3d4ab7c24d087c856bc9889957ed56e55088871f492c696', 'void', 0, 'usd', 'requested', 'requested through the API', 'API key key_a65361c73b5c7b382228509f', NULL, '2026-12-26 03:04:54.340024+00', NULL);
INSERT INTO public.goose_db_version VALUES (1, 0, true, '2026-12-26 02:38:09.67948');
INSERT INTO public.goose_db_version VALUES (2, 1, true, '2026-12-26 02:38:09.707916');
INSERT INTO public.goose_db_version VALUES (3, 2, true, '2026-12-26 02:38:09.72685');
INSERT INTO public.goose_db_version VALUES (4, 3, true, '2026-12-26 02:38:09.730182');
INSERT INTO public.goose_db_version VALUES (5, 4, true, '2026-12-26 02:38:09.736437');
INSERT INTO public.goose_db_version VALUES (6, 5, true, '2026-12-26 02:38:09.785323');
INSERT INTO public.goose_db_version VALUES (7, 6, true, '2026-12-26 02:38:09.823394');
INSERT INTO public.goose_db_version VALUES (8, 7, true, '2026-12-26 02:38:09.843204');
INSERT INTO public.goose_db_version VALUES (9, 8, true, '2026-12-26 02:38:09.853781');
INSERT INTO public.goose_db_version VALUES (10, 9, true, '2026-12-26 02:38:09.862083');
INSERT INTO public.goose_db_version VALUES (11, 10, true, '2026-12-26 02:38:09.882033');
INSERT INTO public.goose_db_version VALUES (12, 11, true, '2026-12-26 02:38:09.905705');
INSERT INTO public.goose_db_version VALUES (13, 12, true, '2026-12-26 02:38:09.916335');
INSERT INTO public.installation VALUES (true, '176acb393376', '\x4d8b7f5014404d8f96be4fb012fccce464823eff665c41858e1eeb7e18ec4263', '2026-12-26 02:38:09.733858+00', 'acct_13d11a1eb526c2b7d', false, '{key_ozjdothrjsnxgv5tkh2ljgcl7d}', NULL);
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (1, 'evt_22272feba58764adf09256e810', 1, 'store', 'order.placed', '{"id":"evt_22272feba58764adf09256e810","type":"order.placed","timestamp":"2026-12-26T03:04:52.5183Z","data":{"order":"ord_4tu3sizkgh6gvujr6bfyd2hgzr","number":1001,"amount":7600,"currency":"usd"}}', '2026-12-26 03:04:52.554934+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (2, 'evt_492bcfd2efee94ed1f6377e0d9', 2, 'store', 'order.placed', '{"id":"evt_492bcfd2efee94ed1f6377e0d9","type":"order.placed","timestamp":"2026-12-26T03:04:52.552787Z","data":{"order":"ord_wrf4ciwifzalvw6wafgulo7hgp","number":1002,"amount":7600,"currency":"usd"}}', '2026-12-26 03:04:52.572992+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (3, 'evt_7d96fbf64f03156251b05fa184', 3, 'store', 'order.placed', '{"id":"evt_7d96fbf64f03156251b05fa184","type":"order.placed","timestamp":"2026-12-26T03:04:52.573369Z","data":{"order":"ord_ycycis5ksvk4fakquyu3tvahtq","number":1003,"amount":7600,"currency":"usd"}}', '2026-12-26 03:04:52.58571+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (4, 'evt_dd03011a54125cce52ec38ef4b', 4, 'store', 'order.placed', '{"id":"evt_dd03011a54125cce52ec38ef4b","type":"order.placed","timestamp":"2026-12-26T03:04:52.582282Z","data":{"order":"ord_hbqlsjy3ktun6tcfqwmzgbteit","number":1004,"amount":7600,"currency":"usd"}}', '2026-12-26 03:04:52.597501+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (5, 'evt_552963f1d94a14077088d5b3b9', 5, 'store', 'order.paid', '{"id":"evt_552963f1d94a14077088d5b3b9","type":"order.paid","timestamp":"2026-12-26T03:04:52.606995Z","data":{"order":"ord_4tu3sizkgh6gvujr6bfyd2hgzr","number":1001,"amount":7600,"currency":"usd"}}', '2026-12-26 03:04:52.611775+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (6, 'evt_0ee6a74233bb1a519cddbd4fe1', 6, 'store', 'order.authorized', '{"id":"evt_0ee6a74233bb1a519cddbd4fe1","type":"order.authorized","timestamp":"2026-12-26T03:04:52.642923Z","data":{"order":"ord_ycycis5ksvk4fakquyu3tvahtq","number":1003,"amount":7600,"currency":"usd"}}', '2026-12-26 03:04:52.652555+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (7, 'evt_629ffd3fe6f7e47f075791bc8d', 7, 'store', 'order.authorized', '{"id":"evt_629ffd3fe6f7e47f075791bc8d","type":"order.authorized","timestamp":"2026-12-26T03:04:52.645244Z","data":{"order":"ord_hbqlsjy3ktun6tcfqwmzgbteit","number":1004,"amount":7600,"currency":"usd"}}', '2026-12-26 03:04:52.66048+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (8, 'evt_5a9e436c4bd9281f1503c88083', 8, 'store', 'order.paid', '{"id":"evt_5a9e436c4bd9281f1503c88083","type":"order.paid","timestamp":"2026-12-26T03:04:52.647772Z","data":{"order":"ord_wrf4ciwifzalvw6wafgulo7hgp","number":1002,"amount":7600,"currency":"usd"}}', '2026-12-26 03:04:52.660515+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (9, 'evt_fe0addb71893f5199d80badac2', 9, 'store', 'order.placed', '{"id":"evt_fe0addb71893f5199d80badac2","type":"order.placed","timestamp":"2026-12-26T03:04:53.107028Z","data":{"order":"ord_oofyxoxs77rdyjpjpfcgwf3gba","number":1005,"amount":7600,"currency":"usd"}}', '2026-12-26 03:04:53.120442+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (10, 'evt_3111d205b2081d328559a41749', 10, 'store', 'order.placed', '{"id":"evt_3111d205b2081d328559a41749","type":"order.placed","timestamp":"2026-12-26T03:04:54.276518Z","data":{"order":"ord_zn6c2d7o3tue2gxqosaptbyuys","number":1006,"amount":7600,"currency":"usd"}}', '2026-12-26 03:04:54.285689+00');
INSERT INTO public.migration_checksums VALUES (1, 'a2e31964d7b51c537515b867ba1efe2f8dcf7352055b17672d163d4749c752c2');
INSERT INTO public.migration_checksums VALUES (2, '8ca69872a07a3038a488dfbbc8281708724ea0ee29e7f723820a4b541bda718a');
INSERT INTO public.migration_checksums VALUES (3, '15ea5a14fa3ef2493fac3868340a186015e83a92d1a4ab842cd8a49685ef693f');
INSERT INTO public.migration_checksums VALUES (4, 'f8bbf4b1f416b59dd0e97318186396194f939e9987b316c8329bce99e74194b9');
INSERT INTO public.migration_checksums VALUES (5, 'be1ebfd295d2ff28a980f6e1f5bd5da836ace714a89fb45c87798e08f7c249e7');
INSERT INTO public.migration_checksums VALUES (6, 'c923fb287485469e6cd0a9a1d553ec5ff79fb30752fc842ec9fe1e66d91cfdf4');
INSERT INTO public.migration_checksums VALUES (7, 'c1e9de1ad510a923526a19ea3ae2e1ab0886365b47293ee9df0ea0318e33648e');
INSERT INTO public.migration_checksums VALUES (8, '9729a2a8acf6c3aac5e0616109a4320ca554a1dd7934512e4418ab60f0feae77');
INSERT INTO public.migration_checksums VALUES (9, '751ed44941dab46aa484888b62d5982b4151e770307d0faca92b3cc9c46e46e1');
INSERT INTO public.migration_checksums VALUES (10, '8e99bf292f4fccaf17150ab7cfd973b5c4c91e7d5f27996e26fb77fdaf09abe9');
INSERT INTO public.migration_checksums VALUES (11, '426da81bf9da4dd8ea13fa2a38ffe3ca9af6dbf5ff47f2b2837dc54fb8937704');
INSERT INTO public.migration_checksums VALUES (12, '0fea25f5135b25c6c72db86ea18dce0545914c4daf7a18ea650ae57e27b90efb');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (1, '25fb56a7abcdd27cf8c6161bc85da39f5f67a8d697850a661caaf9c3deb22b6b', '2026-12-26 03:04:52.522319+00', 'completed', 1, 'web/host/7607', 'http', '{"outcome": "succeeded", "request_id": "req_cjl3ftxtwzrsoqo2valfnntbiv"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (2, '1c16a6a693a2e11fa556046e342ba3ba6e0c810d6bd9fd1b974bba6e45a2bffc', '2026-12-26 03:04:52.556104+00', 'completed', 1, 'web/host/7607', 'http', '{"outcome": "succeeded", "request_id": "req_iulafsnhxciclz67ewhtog4tub"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (3, '441d471ea2f57afa9f9e27be872b5fa4249a1ba1c48febd0bffaf4108ca91e0a', '2026-12-26 03:04:52.573796+00', 'claimed', 1, 'web/host/7607', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (4, 'fb43dd9e47d717b1d87b8d0662dc63d7aafbff86f726bac657f923613054a35b', '2026-12-26 03:04:52.574394+00', 'completed', 1, 'web/host/7607', 'http', '{"outcome": "succeeded", "request_id": "req_hxkhoucdiggufeobmxt6cfewkk"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (5, 'fe151d0da46213c13a170b47efc6ab82362346d5cc5db09f1345aa79903ebd2e', '2026-12-26 03:04:52.583395+00', 'completed', 1, 'web/host/7607', 'http', '{"outcome": "succeeded", "request_id": "req_hrg5j3l2ogzepagbr5b4xjuw2q"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (6, '441d471ea2f57afa9f9e27be872b5fa4249a1ba1c48febd0bffaf4108ca91e0a', '2026-12-26 03:04:52.589332+00', 'provider_call', 1, 'web/host/7607', NULL, '{"key": "176acb393376.935aefdcae64ab9315097fd1d4bde7b87f49a66654c0df5ee356967f35d50478:create-1", "call": "create", "result": "requires_payment_method", "status": 200, "request_id": "req_v1BpIABCgHGdhm", "duration_ms": 9}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (7, '441d471ea2f57afa9f9e27be872b5fa4249a1ba1c48febd0bffaf4108ca91e0a', '2026-12-26 03:04:52.599038+00', 'provider_call', 1, 'web/host/7607', NULL, '{"key": "176acb393376.441d471ea2f57afa9f9e27be872b5fa4249a1ba1c48febd0bffaf4108ca91e0a:confirm-pi_3YNXKZRIXa3NyFRQgnwdbg1W", "call": "confirm", "result": "succeeded", "status": 200, "request_id": "req_GJG5n7Jf4sh8Ma", "duration_ms": 1}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (8, '441d471ea2f57afa9f9e27be872b5fa4249a1ba1c48febd0bffaf4108ca91e0a', '2026-12-26 03:04:52.602218+00', 'completed', 1, 'web/host/7607', NULL, '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (9, '531e6ca9804882655ca4d6cd25ee50ce659822a10e3e880426dd32d025f68cc0', '2026-12-26 03:04:52.61312+00', 'claimed', 1, 'web/host/7607', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (10, '23e50e6d96d035a27cf6af4a17c37e416c5277c91bc7fdb707153db1218ea998', '2026-12-26 03:04:52.615266+00', 'claimed', 1, 'web/host/7607', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (11, '54594e88a5b2b0154114d9e65c301b336d5ea963da870a76d86488576fa8ddbf', '2026-12-26 03:04:52.615266+00', 'claimed', 1, 'web/host/7607', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (12, '531e6ca9804882655ca4d6cd25ee50ce659822a10e3e880426dd32d025f68cc0', '2026-12-26 03:04:52.615631+00', 'provider_call', 1, 'web/host/7607', NULL, '{"key": "176acb393376.59344005e89c5e4ed2f14baaa98a3fb98198e99cd13b98a144d658663193a9c0:create-1", "call": "create", "result": "requires_payment_method", "status": 200, "request_id": "req_VkksHq2yI0zi3h", "duration_ms": 1}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (13, '1dea3a90007b27e5c01aea2336cf6af8626ab54b28ec53d0e09eaa335c867724', '2026-12-26 03:04:52.622456+00', 'claimed', 1, 'web/host/7607', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (14, '1dea3a90007b27e5c01aea2336cf6af8626ab54b28ec53d0e09eaa335c867724', '2026-12-26 03:04:52.624277+00', 'provider_call', 1, 'web/host/7607', NULL, '{"key": "1dea3a90007b27e5c01aea2336cf6af8626ab54b28ec53d0e09eaa335c867724@rpgexvx4wmd5.once.example", "call": "smtp", "error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (15, '1dea3a90007b27e5c01aea2336cf6af8626ab54b28ec53d0e09eaa335c867724', '2026-12-26 03:04:52.62679+00', 'waiting', 1, 'web/host/7607', NULL, '{"error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused", "reason": "mail_unavailable", "after_ms": 766}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (16, '23e50e6d96d035a27cf6af4a17c37e416c5277c91bc7fdb707153db1218ea998', '2026-12-26 03:04:52.620034+00', 'provider_call', 1, 'web/host/7607', NULL, '{"key": "176acb393376.844ff0c88d1696a1915ee60153bed2875421024e264ad801dbfdf981436edb3a:create-1", "call": "create", "result": "requires_payment_method", "status": 200, "request_id": "req_eX4ocdESiLowLz", "duration_ms": 2}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (17, '531e6ca9804882655ca4d6cd25ee50ce659822a10e3e880426dd32d025f68cc0', '2026-12-26 03:04:52.618808+00', 'provider_call', 1, 'web/host/7607', NULL, '{"key": "176acb393376.531e6ca9804882655ca4d6cd25ee50ce659822a10e3e880426dd32d025f68cc0:confirm-pi_371Ljkpuog7DJR773sQUxNxG", "call": "confirm", "result": "requires_capture", "status": 200, "request_id": "req_fQCPkd29njZtF5", "duration_ms": 1}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (18, '531e6ca9804882655ca4d6cd25ee50ce659822a10e3e880426dd32d025f68cc0', '2026-12-26 03:04:52.628794+00', 'completed', 1, 'web/host/7607', NULL, '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (19, '54594e88a5b2b0154114d9e65c301b336d5ea963da870a76d86488576fa8ddbf', '2026-12-26 03:04:52.624192+00', 'provider_call', 1, 'web/host/7607', NULL, '{"key": "176acb393376.596135d132b2196c92177bf8c9865bb1e245a012309f5384de24391dc8b82a5a:create-1", "call": "create", "result": "requires_payment_method", "status": 200, "request_id": "req_DbHr5tJEDIBNLx", "duration_ms": 7}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (20, '23e50e6d96d035a27cf6af4a17c37e416c5277c91bc7fdb707153db1218ea998', '2026-12-26 03:04:52.629092+00', 'provider_call', 1, 'web/host/7607', NULL, '{"key": "176acb393376.23e50e6d96d035a27cf6af4a17c37e416c5277c91bc7fdb707153db1218ea998:confirm-pi_3ugFhGFPziNJjt6vUbiHkEMd", "call": "confirm", "result": "succeeded", "status": 200, "request_id": "req_XYuHFqDYdIjKM5", "duration_ms": 2}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (21, '23e50e6d96d035a27cf6af4a17c37e416c5277c91bc7fdb707153db1218ea998', '2026-12-26 03:04:52.634701+00', 'completed', 1, 'web/host/7607', NULL, '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (22, '54594e88a5b2b0154114d9e65c301b336d5ea963da870a76d86488576fa8ddbf', '2026-12-26 03:04:52.632084+00', 'provider_call', 1, 'web/host/7607', NULL, '{"key": "176acb393376.54594e88a5b2b0154114d9e65c301b336d5ea963da870a76d86488576fa8ddbf:confirm-pi_3xeOFICIAx8HClex76tBNM7Y", "call": "confirm", "result": "requires_capture", "status": 200, "request_id": "req_vBiEHpeCvkUy5L", "duration_ms": 3}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (23, '54594e88a5b2b0154114d9e65c301b336d5ea963da870a76d86488576fa8ddbf', '2026-12-26 03:04:52.637681+00', 'completed', 1, 'web/host/7607', NULL, '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (24, '896c46646739b65197cd2ce35aed80e6eee09374d879996bdafed8fef6d6cb44', '2026-12-26 03:04:52.655098+00', 'claimed', 1, 'web/host/7607', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (25, '896c46646739b65197cd2ce35aed80e6eee09374d879996bdafed8fef6d6cb44', '2026-12-26 03:04:52.65905+00', 'provider_call', 1, 'web/host/7607', NULL, '{"key": "896c46646739b65197cd2ce35aed80e6eee09374d879996bdafed8fef6d6cb44@rpgexvx4wmd5.once.example", "call": "smtp", "error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused", "duration_ms": 1}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (26, '896c46646739b65197cd2ce35aed80e6eee09374d879996bdafed8fef6d6cb44', '2026-12-26 03:04:52.66357+00', 'waiting', 1, 'web/host/7607', NULL, '{"error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused", "reason": "mail_unavailable", "after_ms": 890}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (27, '7941d617a3cf4aeafd1e54a32f3005efc0eb10774178f3162f7b841826ff483f', '2026-12-26 03:04:52.696934+00', 'claimed', 1, 'web/host/7607', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (28, '014f079ff67787a073f8013b2d272fb78949729598fcf0cc60b278b2d6e8cba8', '2026-12-26 03:04:52.699357+00', 'claimed', 1, 'web/host/7607', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (29, '7941d617a3cf4aeafd1e54a32f3005efc0eb10774178f3162f7b841826ff483f', '2026-12-26 03:04:52.699762+00', 'provider_call', 1, 'web/host/7607', NULL, '{"key": "7941d617a3cf4aeafd1e54a32f3005efc0eb10774178f3162f7b841826ff483f@rpgexvx4wmd5.once.example", "call": "smtp", "error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (30, '7941d617a3cf4aeafd1e54a32f3005efc0eb10774178f3162f7b841826ff483f', '2026-12-26 03:04:52.701811+00', 'waiting', 1, 'web/host/7607', NULL, '{"error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused", "reason": "mail_unavailable", "after_ms": 701}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (31, '014f079ff67787a073f8013b2d272fb78949729598fcf0cc60b278b2d6e8cba8', '2026-12-26 03:04:52.701948+00', 'provider_call', 1, 'web/host/7607', NULL, '{"key": "014f079ff67787a073f8013b2d272fb78949729598fcf0cc60b278b2d6e8cba8@rpgexvx4wmd5.once.example", "call": "smtp", "error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (32, '014f079ff67787a073f8013b2d272fb78949729598fcf0cc60b278b2d6e8cba8', '2026-12-26 03:04:52.703815+00', 'waiting', 1, 'web/host/7607', NULL, '{"error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused", "reason": "mail_unavailable", "after_ms": 526}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (33, '9bde281b92cd82f1d7a31301ea6e801aff22f266fda6df0d6fa1cd8361165154', '2026-12-26 03:04:53.109291+00', 'completed', 1, 'web/host/7644', 'http', '{"outcome": "succeeded", "request_id": "req_zid7yjqw2e3o327smjotbcniqu"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (34, '1dea3a90007b27e5c01aea2336cf6af8626ab54b28ec53d0e09eaa335c867724', '2026-12-26 03:04:53.443855+00', 'swept', 1, NULL, 'sweeper', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (35, '7941d617a3cf4aeafd1e54a32f3005efc0eb10774178f3162f7b841826ff483f', '2026-12-26 03:04:53.444266+00', 'swept', 1, NULL, 'sweeper', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (36, '014f079ff67787a073f8013b2d272fb78949729598fcf0cc60b278b2d6e8cba8', '2026-12-26 03:04:53.444301+00', 'swept', 1, NULL, 'sweeper', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (37, 'aa76da561eb14c4ba5f4b58a7258ae7e7b0cf8d2a983b5610217bb057119d1c0', '2026-12-26 03:04:53.451132+00', 'claimed', 1, 'worker/host/7668', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (38, '7941d617a3cf4aeafd1e54a32f3005efc0eb10774178f3162f7b841826ff483f', '2026-12-26 03:04:53.478943+00', 'claimed', 2, 'worker/host/7668', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (39, '014f079ff67787a073f8013b2d272fb78949729598fcf0cc60b278b2d6e8cba8', '2026-12-26 03:04:53.48133+00', 'claimed', 2, 'worker/host/7668', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (40, '1dea3a90007b27e5c01aea2336cf6af8626ab54b28ec53d0e09eaa335c867724', '2026-12-26 03:04:53.48133+00', 'claimed', 2, 'worker/host/7668', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (41, 'aa76da561eb14c4ba5f4b58a7258ae7e7b0cf8d2a983b5610217bb057119d1c0', '2026-12-26 03:04:53.471366+00', 'provider_call', 1, 'worker/host/7668', NULL, '{"key": "176acb393376.7f946b554c0d714b068a5706afb47b2a6a78cf15ae6f52a4363d850f1261bcb3:create-1", "call": "create", "result": "requires_payment_method", "status": 200, "request_id": "req_1WE71HHjUhV57b", "duration_ms": 14}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (42, '1dea3a90007b27e5c01aea2336cf6af8626ab54b28ec53d0e09eaa335c867724', '2026-12-26 03:04:53.488055+00', 'provider_call', 2, 'worker/host/7668', NULL, '{"key": "1dea3a90007b27e5c01aea2336cf6af8626ab54b28ec53d0e09eaa335c867724@rpgexvx4wmd5.once.example", "call": "smtp", "error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (43, '1dea3a90007b27e5c01aea2336cf6af8626ab54b28ec53d0e09eaa335c867724', '2026-12-26 03:04:53.493855+00', 'waiting', 2, 'worker/host/7668', NULL, '{"error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused", "reason": "mail_unavailable", "after_ms": 1367}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (44, '5642b85aae9aedc74928f4b17acb5d98226f47873a0c5106ae2c0aeb4336a0c3', '2026-12-26 03:04:53.914162+00', 'completed', 1, 'web/host/7692', 'http', '{"outcome": "succeeded", "request_id": "req_pa7ykydpm5sy37kokb36kro3et"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (45, '896c46646739b65197cd2ce35aed80e6eee09374d879996bdafed8fef6d6cb44', '2026-12-26 03:04:54.234597+00', 'swept', 1, NULL, 'sweeper', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (46, '90b14da87fb0ba3efce4da1cce0884bc1f75b3de112940969b62fb13f938a3d4', '2026-12-26 03:04:54.243528+00', 'claimed', 1, 'worker/host/7717', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (47, '896c46646739b65197cd2ce35aed80e6eee09374d879996bdafed8fef6d6cb44', '2026-12-26 03:04:54.253547+00', 'claimed', 2, 'worker/host/7717', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (48, 'e6814633aadfebd06c62bb72e7c878daebb11c884900646b40b43ca4476b5e3b', '2026-12-26 03:04:54.277362+00', 'completed', 1, 'web/host/7692', 'http', '{"outcome": "succeeded", "request_id": "req_2n2ztt5jmcuo5akts6aoq6sepf"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (49, 'a84406f4475051294c3085c0ea4351915f3ba4f4d92576665d03c3ded74a32f9', '2026-12-26 03:04:54.307818+00', 'completed', 1, 'web/host/7692', 'http', '{"outcome": "succeeded", "request_id": "req_vk7nyfp6xloimodj4eby3r73s2"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (50, 'fe22a2591ee0e724a44e5754b879fbbc107450c5905724886b04226c4c2149b0', '2026-12-26 03:04:54.324795+00', 'completed', 1, 'web/host/7692', 'http', '{"outcome": "succeeded", "request_id": "req_hpa4s27dhhgfndiwq4t53bew72"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (51, 'd6f25959c52eb8b7681e50a54f0d9455eccd4b2d8f6a174a4c589e509ee1a5f4', '2026-12-26 03:04:54.341654+00', 'completed', 1, 'web/host/7692', 'http', '{"outcome": "succeeded", "request_id": "req_653imswci6npzxdm6tydb3j67i"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (52, 'b6df16ba28503a69227c3446db20fb63bc512934a4a636381aefde5c1368787b', '2026-12-26 03:04:54.357789+00', 'completed', 1, 'web/host/7692', 'http', '{"outcome": "succeeded", "request_id": "req_6g5uiaym3g2o3ev2pcy6hsb3qw"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (53, '4332491324480e0ecb0c5ddcd13dcf6cb98303307955acbf10012ac7bc4e9013', '2026-12-26 03:04:54.377872+00', 'completed', 1, 'web/host/7692', 'http', '{"outcome": "succeeded", "request_id": "req_anxfr7p4s6xzdwx6tz363mmf3z"}');
INSERT INTO public.operations VALUES ('25fb56a7abcdd27cf8c6161bc85da39f5f67a8d697850a661caaf9c3deb22b6b', 'http-request', '{"key": "paid", "scope": "store", "endpoint": "POST /api/v1/orders"}', 'merchant', 'store', '{"name": "hmac_tuvnincwtxwpvkt6o5rfqthvhb", "email": "hmac_5pvvakb35tehkewicnillnfgu5", "lines": [{"sku": "wall-clock", "quantity": 1}], "capture_method": "automatic", "payment_method": "pm_card_visa"}', '7c166a12822a98748ab42f7a0892c01893cee0c5691568e8fd9dfafba311bf13', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"ord_4tu3sizkgh6gvujr6bfyd2hgzr\",\"number\":1001,\"state\":\"placed\",\"total\":7600,\"amount_captured\":0,\"currency\":\"usd\",\"email\":\"paid@example.com\",\"name\":\"Ada\",\"lines\":[{\"sku\":\"wall-clock\",\"name\":\"Wall clock\",\"unit_price\":7600,\"quantity\":1}],\"placed_at\":\"2026-12-26T03:04:52.510381Z\",\"url\":\"http://127.0.0.1:45375/orders/ord_4tu3sizkgh6gvujr6bfyd2hgzr\",\"charges\":\"/api/v1/orders/ord_4tu3sizkgh6gvujr6bfyd2hgzr/charges\",\"self\":\"/api/v1/orders/ord_4tu3sizkgh6gvujr6bfyd2hgzr\"}", "status": 201, "location": "/api/v1/orders/ord_4tu3sizkgh6gvujr6bfyd2hgzr", "request_id": "req_cjl3ftxtwzrsoqo2valfnntbiv", "content_type": "application/json; charset=utf-8"}', '/api/v1/orders/ord_4tu3sizkgh6gvujr6bfyd2hgzr', 1, 0, 0, 0, 0, '2026-12-26 03:04:52.504341+00', '2026-12-26 03:04:52.522319+00', NULL, NULL, '2026-12-26 03:04:52.522319+00', '2026-12-27 03:04:52.522319+00');
INSERT INTO public.operations VALUES ('1c16a6a693a2e11fa556046e342ba3ba6e0c810d6bd9fd1b974bba6e45a2bffc', 'http-request', '{"key": "unshipped", "scope": "store", "endpoint": "POST /api/v1/orders"}', 'merchant', 'store', '{"name": "hmac_jgtrfuajaa4ej63jzliqvqj7vz", "email": "hmac_ktjkrviqor3e3s77krbdeixcdh", "lines": [{"sku": "wall-clock", "quantity": 1}], "capture_method": "automatic", "payment_method": "pm_card_visa"}', '6b43701b7e8a5fd20b53d85711b4c2e9019ed5ccf3e1a95b203627f8eec1d7c0', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"ord_wrf4ciwifzalvw6wafgulo7hgp\",\"number\":1002,\"state\":\"placed\",\"total\":7600,\"amount_captured\":0,\"currency\":\"usd\",\"email\":\"unshipped@example.com\",\"name\":\"Ada\",\"lines\":[{\"sku\":\"wall-clock\",\"name\":\"Wall clock\",\"unit_price\":7600,\"quantity\":1}],\"placed_at\":\"2026-12-26T03:04:52.549468Z\",\"url\":\"http://127.0.0.1:45375/orders/ord_wrf4ciwifzalvw6wafgulo7hgp\",\"charges\":\"/api/v1/orders/ord_wrf4ciwifzalvw6wafgulo7hgp/charges\",\"self\":\"/api/v1/orders/ord_wrf4ciwifzalvw6wafgulo7hgp\"}", "status": 201, "location": "/api/v1/orders/ord_wrf4ciwifzalvw6wafgulo7hgp", "request_id": "req_iulafsnhxciclz67ewhtog4tub", "content_type": "application/json; charset=utf-8"}', '/api/v1/orders/ord_wrf4ciwifzalvw6wafgulo7hgp', 1, 0, 0, 0, 0, '2026-12-26 03:04:52.539462+00', '2026-12-26 03:04:52.556104+00', NULL, NULL, '2026-12-26 03:04:52.556104+00', '2026-12-27 03:04:52.556104+00');
INSERT INTO public.operations VALUES ('441d471ea2f57afa9f9e27be872b5fa4249a1ba1c48febd0bffaf4108ca91e0a', 'charge', '{"attempt": 1, "orderId": "ord_4tu3sizkgh6gvujr6bfyd2hgzr"}', 'order', '1001', '{"amount": 7600, "method": {"shop_url": "http://127.0.0.1:45375", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "attempt": 1, "currency": "usd", "metadata": {"order_id": "ord_4tu3sizkgh6gvujr6bfyd2hgzr"}, "order_id": 1001, "return_url": "http://127.0.0.1:45375/orders/ord_4tu3sizkgh6gvujr6bfyd2hgzr/return", "description": "Order ord_4tu3sizkgh6gvujr6bfyd2hgzr", "order_public_id": "ord_4tu3sizkgh6gvujr6bfyd2hgzr", "payment_method_types": ["card"]}', '2ac2ec20376cb5c707a016d4e089f3eb92cd0de6ae3ca52dc6bad6d92be1c5cc', NULL, 'done', NULL, '2026-12-26 03:34:52.5183+00', 1, NULL, NULL, NULL, false, false, 'pi_3YNXKZRIXa3NyFRQgnwdbg1W', NULL, 'succeeded', '{"amount": 7600, "charge": "ch_3i6Gm0qiB3zwRitG8eEuqVFC", "currency": "usd", "payment_intent": "pi_3YNXKZRIXa3NyFRQgnwdbg1W", "next_generation": 2}', NULL, 1, 1, 0, 0, 0, '2026-12-26 03:04:52.5183+00', '2026-12-26 03:04:52.602218+00', '2026-12-26 03:04:52.573796+00', '2026-12-26 03:04:52.573796+00', '2026-12-26 03:04:52.602218+00', NULL);
INSERT INTO public.operations VALUES ('23e50e6d96d035a27cf6af4a17c37e416c5277c91bc7fdb707153db1218ea998', 'charge', '{"attempt": 1, "orderId": "ord_wrf4ciwifzalvw6wafgulo7hgp"}', 'order', '1002', '{"amount": 7600, "method": {"shop_url": "http://127.0.0.1:45375", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "attempt": 1, "currency": "usd", "metadata": {"order_id": "ord_wrf4ciwifzalvw6wafgulo7hgp"}, "order_id": 1002, "return_url": "http://127.0.0.1:45375/orders/ord_wrf4ciwifzalvw6wafgulo7hgp/return", "description": "Order ord_wrf4ciwifzalvw6wafgulo7hgp", "order_public_id": "ord_wrf4ciwifzalvw6wafgulo7hgp", "payment_method_types": ["card"]}', '8cf4e56e91c31a5cb36d91bdc0b523e58d8e3ce8c08e025bd3e35a26d3c7a17f', NULL, 'done', NULL, '2026-12-26 03:34:52.552787+00', 1, NULL, NULL, NULL, false, false, 'pi_3ugFhGFPziNJjt6vUbiHkEMd', NULL, 'succeeded', '{"amount": 7600, "charge": "ch_3aE9CDCsqrq41LsrOQUJbGQM", "currency": "usd", "payment_intent": "pi_3ugFhGFPziNJjt6vUbiHkEMd", "next_generation": 2}', NULL, 1, 1, 0, 0, 0, '2026-12-26 03:04:52.552787+00', '2026-12-26 03:04:52.634701+00', '2026-12-26 03:04:52.615266+00', '2026-12-26 03:04:52.615266+00', '2026-12-26 03:04:52.634701+00', NULL);
INSERT INTO public.operations VALUES ('fb43dd9e47d717b1d87b8d0662dc63d7aafbff86f726bac657f923613054a35b', 'http-request', '{"key": "capture", "scope": "store", "endpoint": "POST /api/v1/orders"}', 'merchant', 'store', '{"name": "hmac_j64mh5gxf5q5rzl3yb2gmwb6bw", "email": "hmac_x4giog6jz4sdbeohala6k5pbsk", "lines": [{"sku": "wall-clock", "quantity": 1}], "capture_method": "manual", "payment_method": "pm_card_visa"}', 'f85e4fed0c8e3fd6a488a68a5240617ad2d365a102becce7c6ed77a700f069e0', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"ord_ycycis5ksvk4fakquyu3tvahtq\",\"number\":1003,\"state\":\"placed\",\"total\":7600,\"amount_captured\":0,\"currency\":\"usd\",\"email\":\"capture@example.com\",\"name\":\"Ada\",\"lines\":[{\"sku\":\"wall-clock\",\"name\":\"Wall clock\",\"unit_price\":7600,\"quantity\":1}],\"placed_at\":\"2026-12-26T03:04:52.571484Z\",\"url\":\"http://127.0.0.1:45375/orders/ord_ycycis5ksvk4fakquyu3tvahtq\",\"charges\":\"/api/v1/orders/ord_ycycis5ksvk4fakquyu3tvahtq/charges\",\"self\":\"/api/v1/orders/ord_ycycis5ksvk4fakquyu3tvahtq\"}", "status": 201, "location": "/api/v1/orders/ord_ycycis5ksvk4fakquyu3tvahtq", "request_id": "req_hxkhoucdiggufeobmxt6cfewkk", "content_type": "application/json; charset=utf-8"}', '/api/v1/orders/ord_ycycis5ksvk4fakquyu3tvahtq', 1, 0, 0, 0, 0, '2026-12-26 03:04:52.563071+00', '2026-12-26 03:04:52.574394+00', NULL, NULL, '2026-12-26 03:04:52.574394+00', '2026-12-27 03:04:52.574394+00');
INSERT INTO public.operations VALUES ('54594e88a5b2b0154114d9e65c301b336d5ea963da870a76d86488576fa8ddbf', 'charge', '{"attempt": 1, "orderId": "ord_ycycis5ksvk4fakquyu3tvahtq"}', 'order', '1003', '{"amount": 7600, "method": {"shop_url": "http://127.0.0.1:45375", "capture_method": "manual", "payment_method": "pm_card_visa"}, "attempt": 1, "currency": "usd", "metadata": {"order_id": "ord_ycycis5ksvk4fakquyu3tvahtq"}, "order_id": 1003, "return_url": "http://127.0.0.1:45375/orders/ord_ycycis5ksvk4fakquyu3tvahtq/return", "description": "Order ord_ycycis5ksvk4fakquyu3tvahtq", "capture_method": "manual", "order_public_id": "ord_ycycis5ksvk4fakquyu3tvahtq", "payment_method_types": ["card"]}', 'b341605a5a8d501f3e12377fc95ade36e1e116aaf1018fa8d564950fd009922e', NULL, 'done', NULL, '2026-12-26 03:34:52.573369+00', 1, NULL, NULL, NULL, false, false, 'pi_3xeOFICIAx8HClex76tBNM7Y', NULL, 'succeeded', '{"amount": 7600, "charge": "ch_3eUrfjKvzLExq9dVxmx3D8Yb", "status": "authorized", "currency": "usd", "payment_intent": "pi_3xeOFICIAx8HClex76tBNM7Y", "next_generation": 2}', NULL, 1, 1, 0, 0, 0, '2026-12-26 03:04:52.573369+00', '2026-12-26 03:04:52.637681+00', '2026-12-26 03:04:52.615266+00', '2026-12-26 03:04:52.615266+00', '2026-12-26 03:04:52.637681+00', NULL);
INSERT INTO public.operations VALUES ('1dea3a90007b27e5c01aea2336cf6af8626ab54b28ec53d0e09eaa335c867724', 'receipt-email', '{"orderId": "ord_4tu3sizkgh6gvujr6bfyd2hgzr", "template": "paid", "reference": ""}', 'order', '1001', '{"receipt": "paid", "order_id": 1001, "order_public_id": "ord_4tu3sizkgh6gvujr6bfyd2hgzr"}', '6fcfd3a241df1dbbf736413901217c9d0db1c0c94c0496227f0a731a2725859b', NULL, 'waiting', '2026-12-26 03:04:54.861626+00', '2026-12-26 03:34:52.606995+00', 2, NULL, 'mail_unavailable', 'connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused', false, false, NULL, '{"email": {}}', NULL, NULL, NULL, 2, 2, 0, 0, 0, '2026-12-26 03:04:52.606995+00', '2026-12-26 03:04:53.493855+00', '2026-12-26 03:04:53.48133+00', '2026-12-26 03:04:52.622456+00', NULL, NULL);
INSERT INTO public.operations VALUES ('896c46646739b65197cd2ce35aed80e6eee09374d879996bdafed8fef6d6cb44', 'receipt-email', '{"orderId": "ord_ycycis5ksvk4fakquyu3tvahtq", "template": "authorized", "reference": ""}', 'order', '1003', '{"receipt": "authorized", "order_id": 1003, "order_public_id": "ord_ycycis5ksvk4fakquyu3tvahtq"}', 'f54fb034554b6010e2e59f2186b54e69810a429a9babb9e0e5e3f3aa02f34409', NULL, 'running', '2026-12-26 03:05:44.253547+00', '2026-12-26 03:34:52.642923+00', 2, 'worker/host/7717', 'mail_unavailable', 'connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused', false, false, NULL, '{"email": {}}', NULL, NULL, NULL, 2, 1, 0, 0, 0, '2026-12-26 03:04:52.642923+00', '2026-12-26 03:04:54.253547+00', '2026-12-26 03:04:54.253547+00', '2026-12-26 03:04:52.655098+00', NULL, NULL);
INSERT INTO public.operations VALUES ('fe151d0da46213c13a170b47efc6ab82362346d5cc5db09f1345aa79903ebd2e', 'http-request', '{"key": "void", "scope": "store", "endpoint": "POST /api/v1/orders"}', 'merchant', 'store', '{"name": "hmac_g32msek2bzwzgdzcfy6oas7xoy", "email": "hmac_n2v6kbmqsk75voyarw2p5w4raj", "lines": [{"sku": "wall-clock", "quantity": 1}], "capture_method": "manual", "payment_method": "pm_card_visa"}', 'e172dc4bb88062d2a52a59c211176cb583cdc2c6e096374a0943994f4b7bf1a9', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"ord_hbqlsjy3ktun6tcfqwmzgbteit\",\"number\":1004,\"state\":\"placed\",\"total\":7600,\"amount_captured\":0,\"currency\":\"usd\",\"email\":\"void@example.com\",\"name\":\"Ada\",\"lines\":[{\"sku\":\"wall-clock\",\"name\":\"Wall clock\",\"unit_price\":7600,\"quantity\":1}],\"placed_at\":\"2026-12-26T03:04:52.581335Z\",\"url\":\"http://127.0.0.1:45375/orders/ord_hbqlsjy3ktun6tcfqwmzgbteit\",\"charges\":\"/api/v1/orders/ord_hbqlsjy3ktun6tcfqwmzgbteit/charges\",\"self\":\"/api/v1/orders/ord_hbqlsjy3ktun6tcfqwmzgbteit\"}", "status": 201, "location": "/api/v1/orders/ord_hbqlsjy3ktun6tcfqwmzgbteit", "request_id": "req_hrg5j3l2ogzepagbr5b4xjuw2q", "content_type": "application/json; charset=utf-8"}', '/api/v1/orders/ord_hbqlsjy3ktun6tcfqwmzgbteit', 1, 0, 0, 0, 0, '2026-12-26 03:04:52.579403+00', '2026-12-26 03:04:52.583394+00', NULL, NULL, '2026-12-26 03:04:52.583395+00', '2026-12-27 03:04:52.583395+00');
INSERT INTO public.operations VALUES ('531e6ca9804882655ca4d6cd25ee50ce659822a10e3e880426dd32d025f68cc0', 'charge', '{"attempt": 1, "orderId": "ord_hbqlsjy3ktun6tcfqwmzgbteit"}', 'order', '1004', '{"amount": 7600, "method": {"shop_url": "http://127.0.0.1:45375", "capture_method": "manual", "payment_method": "pm_card_visa"}, "attempt": 1, "currency": "usd", "metadata": {"order_id": "ord_hbqlsjy3ktun6tcfqwmzgbteit"}, "order_id": 1004, "return_url": "http://127.0.0.1:45375/orders/ord_hbqlsjy3ktun6tcfqwmzgbteit/return", "description": "Order ord_hbqlsjy3ktun6tcfqwmzgbteit", "capture_method": "manual", "order_public_id": "ord_hbqlsjy3ktun6tcfqwmzgbteit", "payment_method_types": ["card"]}', '7112c469f131cb4ea6542fe677498c7065e514557075d0063d1d11769ea98676', NULL, 'done', NULL, '2026-12-26 03:34:52.582282+00', 1, NULL, NULL, NULL, false, false, 'pi_371Ljkpuog7DJR773sQUxNxG', NULL, 'succeeded', '{"amount": 7600, "charge": "ch_3BJMPp8uh602BVj4AB8YR8TG", "status": "authorized", "currency": "usd", "payment_intent": "pi_371Ljkpuog7DJR773sQUxNxG", "next_generation": 2}', NULL, 1, 1, 0, 0, 0, '2026-12-26 03:04:52.582282+00', '2026-12-26 03:04:52.628794+00', '2026-12-26 03:04:52.61312+00', '2026-12-26 03:04:52.61312+00', '2026-12-26 03:04:52.628794+00', NULL);
INSERT INTO public.operations VALUES ('9bde281b92cd82f1d7a31301ea6e801aff22f266fda6df0d6fa1cd8361165154', 'http-request', '{"key": "crashed", "scope": "store", "endpoint": "POST /api/v1/orders"}', 'merchant', 'store', '{"name": "hmac_umg76amvgu3df5o34ld7ovoqea", "email": "hmac_qe2nacr65tqtgpi5mdrst5yv2q", "lines": [{"sku": "wall-clock", "quantity": 1}], "capture_method": "automatic", "payment_method": "pm_card_visa"}', '633f464fd41195de5b0b65035e27ffb65be4bbbf92d029b4a8b01df03abd57d1', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"ord_oofyxoxs77rdyjpjpfcgwf3gba\",\"number\":1005,\"state\":\"placed\",\"total\":7600,\"amount_captured\":0,\"currency\":\"usd\",\"email\":\"crashed@example.com\",\"name\":\"Ada\",\"lines\":[{\"sku\":\"wall-clock\",\"name\":\"Wall clock\",\"unit_price\":7600,\"quantity\":1}],\"placed_at\":\"2026-12-26T03:04:53.104933Z\",\"url\":\"http://127.0.0.1:45375/orders/ord_oofyxoxs77rdyjpjpfcgwf3gba\",\"charges\":\"/api/v1/orders/ord_oofyxoxs77rdyjpjpfcgwf3gba/charges\",\"self\":\"/api/v1/orders/ord_oofyxoxs77rdyjpjpfcgwf3gba\"}", "status": 201, "location": "/api/v1/orders/ord_oofyxoxs77rdyjpjpfcgwf3gba", "request_id": "req_zid7yjqw2e3o327smjotbcniqu", "content_type": "application/json; charset=utf-8"}', '/api/v1/orders/ord_oofyxoxs77rdyjpjpfcgwf3gba', 1, 0, 0, 0, 0, '2026-12-26 03:04:53.09943+00', '2026-12-26 03:04:53.109291+00', NULL, NULL, '2026-12-26 03:04:53.109291+00', '2026-12-27 03:04:53.109291+00');
INSERT INTO public.operations VALUES ('7941d617a3cf4aeafd1e54a32f3005efc0eb10774178f3162f7b841826ff483f', 'receipt-email', '{"orderId": "ord_wrf4ciwifzalvw6wafgulo7hgp", "template": "paid", "reference": ""}', 'order', '1002', '{"receipt": "paid", "order_id": 1002, "order_public_id": "ord_wrf4ciwifzalvw6wafgulo7hgp"}', 'ba45335c19d5ef7465faea11d8f6d880dd42a0b9d2355e4a4250a9fe07866bf9', NULL, 'running', '2026-12-26 03:05:43.478943+00', '2026-12-26 03:34:52.647772+00', 2, 'worker/host/7668', 'mail_unavailable', 'connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused', false, false, NULL, '{"email": {}}', NULL, NULL, NULL, 2, 1, 0, 0, 0, '2026-12-26 03:04:52.647772+00', '2026-12-26 03:04:53.478943+00', '2026-12-26 03:04:53.478943+00', '2026-12-26 03:04:52.696934+00', NULL, NULL);
INSERT INTO public.operations VALUES ('014f079ff67787a073f8013b2d272fb78949729598fcf0cc60b278b2d6e8cba8', 'receipt-email', '{"orderId": "ord_hbqlsjy3ktun6tcfqwmzgbteit", "template": "authorized", "reference": ""}', 'order', '1004', '{"receipt": "authorized", "order_id": 1004, "order_public_id": "ord_hbqlsjy3ktun6tcfqwmzgbteit"}', 'ad891301c52146d44c8e20c4284a3777799e526163ed89f3ed6203663d9b4d84', NULL, 'running', '2026-12-26 03:05:43.48133+00', '2026-12-26 03:34:52.645244+00', 2, 'worker/host/7668', 'mail_unavailable', 'connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused', false, false, NULL, '{"email": {}}', NULL, NULL, NULL, 2, 1, 0, 0, 0, '2026-12-26 03:04:52.645244+00', '2026-12-26 03:04:53.48133+00', '2026-12-26 03:04:53.48133+00', '2026-12-26 03:04:52.699357+00', NULL, NULL);
INSERT INTO public.operations VALUES ('aa76da561eb14c4ba5f4b58a7258ae7e7b0cf8d2a983b5610217bb057119d1c0', 'charge', '{"attempt": 1, "orderId": "ord_oofyxoxs77rdyjpjpfcgwf3gba"}', 'order', '1005', '{"amount": 7600, "method": {"shop_url": "http://127.0.0.1:45375", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "attempt": 1, "currency": "usd", "metadata": {"order_id": "ord_oofyxoxs77rdyjpjpfcgwf3gba"}, "order_id": 1005, "return_url": "http://127.0.0.1:45375/orders/ord_oofyxoxs77rdyjpjpfcgwf3gba/return", "description": "Order ord_oofyxoxs77rdyjpjpfcgwf3gba", "order_public_id": "ord_oofyxoxs77rdyjpjpfcgwf3gba", "payment_method_types": ["card"]}', 'eb066642436ce98568cc9000cf3be3cac990bad42768aea73fc1d5e70410b74f', NULL, 'running', '2026-12-26 03:05:43.483875+00', '2026-12-26 03:34:53.107028+00', 1, 'worker/host/7668', NULL, NULL, false, false, 'pi_3R0cZG56B6he7f6lR6UzRcgS', '{"charge": {"created": "2026-12-26T03:04:53Z", "payment": "ord_oofyxoxs77rdyjpjpfcgwf3gba", "generation": 2, "payment_intent": "pi_3R0cZG56B6he7f6lR6UzRcgS"}}', NULL, NULL, NULL, 1, 0, 0, 0, 0, '2026-12-26 03:04:53.107028+00', '2026-12-26 03:04:53.483886+00', '2026-12-26 03:04:53.451132+00', NULL, NULL, NULL);
INSERT INTO public.operations VALUES ('5642b85aae9aedc74928f4b17acb5d98226f47873a0c5106ae2c0aeb4336a0c3', 'http-request', '{"key": "crashed", "scope": "store", "endpoint": "POST /api/v1/charges/pay_441d471ea2f57afa9f9e27be87/refunds"}', 'merchant', 'store', '{"amount": 500}', '0780491803d7a0848aa262e346d8b1a3d7cfa31fe7655948de034ec7c10f84d0', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"rfd_5ajh5zvj6enyxtpqam4lwjst7x\",\"order\":\"/api/v1/orders/ord_4tu3sizkgh6gvujr6bfyd2hgzr\",\"charge\":\"/api/v1/charges/pay_441d471ea2f57afa9f9e27be87\",\"state\":\"requested\",\"amount\":500,\"currency\":\"usd\",\"reason\":\"requested through the API\",\"created_at\":\"2026-12-26T03:04:53.910907Z\",\"operation\":\"/api/v1/operations/90b14da87fb0ba3efce4da1cce0884bc1f75b3de112940969b62fb13f938a3d4\",\"self\":\"/api/v1/refunds/rfd_5ajh5zvj6enyxtpqam4lwjst7x\"}", "status": 202, "location": "/api/v1/refunds/rfd_5ajh5zvj6enyxtpqam4lwjst7x", "request_id": "req_pa7ykydpm5sy37kokb36kro3et", "content_type": "application/json; charset=utf-8"}', '/api/v1/refunds/rfd_5ajh5zvj6enyxtpqam4lwjst7x', 1, 0, 0, 0, 0, '2026-12-26 03:04:53.892629+00', '2026-12-26 03:04:53.914162+00', NULL, NULL, '2026-12-26 03:04:53.914162+00', '2026-12-27 03:04:53.914162+00');
INSERT INTO public.operations VALUES ('90b14da87fb0ba3efce4da1cce0884bc1f75b3de112940969b62fb13f938a3d4', 'refund', '{"orderId": "ord_4tu3sizkgh6gvujr6bfyd2hgzr", "refundId": "rfd_5ajh5zvj6enyxtpqam4lwjst7x"}', 'order', '1001', '{"amount": 500, "currency": "usd", "order_id": 1001, "refund_id": "rfd_5ajh5zvj6enyxtpqam4lwjst7x", "payment_intent": "pi_3YNXKZRIXa3NyFRQgnwdbg1W", "order_public_id": "ord_4tu3sizkgh6gvujr6bfyd2hgzr"}', '72a6628d02af8e467f91d1454f87b21f41449e568817582a23dafd6c9a0fad85', NULL, 'running', '2026-12-26 03:05:44.243528+00', '2026-12-26 03:34:53.902316+00', 1, 'worker/host/7717', NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 1, 0, 0, 0, 0, '2026-12-26 03:04:53.902316+00', '2026-12-26 03:04:54.243528+00', '2026-12-26 03:04:54.243528+00', NULL, NULL, NULL);
INSERT INTO public.operations VALUES ('e6814633aadfebd06c62bb72e7c878daebb11c884900646b40b43ca4476b5e3b', 'http-request', '{"key": "queued", "scope": "store", "endpoint": "POST /api/v1/orders"}', 'merchant', 'store', '{"name": "hmac_ulcfkndxycpssmfgwqlrktocnk", "email": "hmac_4esfjwgymwo7plircmphas4epr", "lines": [{"sku": "wall-clock", "quantity": 1}], "capture_method": "automatic", "payment_method": "pm_card_visa"}', '475534c9c66833fc2fd03e1c3c7151dce4a3b87c7a791822b707a00816e0e6e1', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"ord_zn6c2d7o3tue2gxqosaptbyuys\",\"number\":1006,\"state\":\"placed\",\"total\":7600,\"amount_captured\":0,\"currency\":\"usd\",\"email\":\"queued@example.com\",\"name\":\"Ada\",\"lines\":[{\"sku\":\"wall-clock\",\"name\":\"Wall clock\",\"unit_price\":7600,\"quantity\":1}],\"placed_at\":\"2026-12-26T03:04:54.274642Z\",\"url\":\"http://127.0.0.1:45375/orders/ord_zn6c2d7o3tue2gxqosaptbyuys\",\"charges\":\"/api/v1/orders/ord_zn6c2d7o3tue2gxqosaptbyuys/charges\",\"self\":\"/api/v1/orders/ord_zn6c2d7o3tue2gxqosaptbyuys\"}", "status": 201, "location": "/api/v1/orders/ord_zn6c2d7o3tue2gxqosaptbyuys", "request_id": "req_2n2ztt5jmcuo5akts6aoq6sepf", "content_type": "application/json; charset=utf-8"}', '/api/v1/orders/ord_zn6c2d7o3tue2gxqosaptbyuys', 1, 0, 0, 0, 0, '2026-12-26 03:04:54.272594+00', '2026-12-26 03:04:54.277362+00', NULL, NULL, '2026-12-26 03:04:54.277362+00', '2026-12-27 03:04:54.277362+00');
INSERT INTO public.operations VALUES ('8b8eb2d1c4d3b2f21b7fa0150bb0c51b57f353bb73bd394c27fa1e3fb7fcb7ee', 'charge', '{"attempt": 1, "orderId": "ord_zn6c2d7o3tue2gxqosaptbyuys"}', 'order', '1006', '{"amount": 7600, "method": {"shop_url": "http://127.0.0.1:45375", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "attempt": 1, "currency": "usd", "metadata": {"order_id": "ord_zn6c2d7o3tue2gxqosaptbyuys"}, "order_id": 1006, "return_url": "http://127.0.0.1:45375/orders/ord_zn6c2d7o3tue2gxqosaptbyuys/return", "description": "Order ord_zn6c2d7o3tue2gxqosaptbyuys", "order_public_id": "ord_zn6c2d7o3tue2gxqosaptbyuys", "payment_method_types": ["card"]}', '37c42845c23105126e88d0432949fdea8ad0e390eefd2df13c31535419a69fa4', NULL, 'pending', '2026-12-26 03:05:44.280567+00', NULL, 0, NULL, NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 0, 0, 0, 0, 0, '2026-12-26 03:04:54.276518+00', '2026-12-26 03:04:54.280608+00', NULL, NULL, NULL, NULL);
INSERT INTO public.operations VALUES ('07813fc16d1a63360dc15c3cba16149521c8af6a23a767a71de630fae4285035', 'refund', '{"orderId": "ord_wrf4ciwifzalvw6wafgulo7hgp", "refundId": "rfd_bqqhwyfmle5bmemjs2ggo2clvt"}', 'order', '1002', '{"amount": 200, "currency": "usd", "order_id": 1002, "refund_id": "rfd_bqqhwyfmle5bmemjs2ggo2clvt", "payment_intent": "pi_3ugFhGFPziNJjt6vUbiHkEMd", "order_public_id": "ord_wrf4ciwifzalvw6wafgulo7hgp"}', 'bc202b9d06f4f346c966ec9f735f93a24bdb4985c5bb1a4c3bebedf62ce87e37', NULL, 'pending', '2026-12-26 03:05:44.302797+00', NULL, 0, NULL, NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 0, 0, 0, 0, 0, '2026-12-26 03:04:54.302817+00', '2026-12-26 03:04:54.302819+00', NULL, NULL, NULL, NULL);
INSERT INTO public.operations VALUES ('a84406f4475051294c3085c0ea4351915f3ba4f4d92576665d03c3ded74a32f9', 'http-request', '{"key": "queued", "scope": "store", "endpoint": "POST /api/v1/charges/pay_23e50e6d96d035a27cf6af4a17/refunds"}', 'merchant', 'store', '{"amount": 200}', '1cbbc951d99ac7588df0547a8abdc67f4c28a63a8d94c6a5edd5c6843f4e4c6e', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"rfd_bqqhwyfmle5bmemjs2ggo2clvt\",\"order\":\"/api/v1/orders/ord_wrf4ciwifzalvw6wafgulo7hgp\",\"charge\":\"/api/v1/charges/pay_23e50e6d96d035a27cf6af4a17\",\"state\":\"requested\",\"amount\":200,\"currency\":\"usd\",\"reason\":\"requested through the API\",\"created_at\":\"2026-12-26T03:04:54.30555Z\",\"operation\":\"/api/v1/operations/07813fc16d1a63360dc15c3cba16149521c8af6a23a767a71de630fae4285035\",\"self\":\"/api/v1/refunds/rfd_bqqhwyfmle5bmemjs2ggo2clvt\"}", "status": 202, "location": "/api/v1/refunds/rfd_bqqhwyfmle5bmemjs2ggo2clvt", "request_id": "req_vk7nyfp6xloimodj4eby3r73s2", "content_type": "application/json; charset=utf-8"}', '/api/v1/refunds/rfd_bqqhwyfmle5bmemjs2ggo2clvt', 1, 0, 0, 0, 0, '2026-12-26 03:04:54.293411+00', '2026-12-26 03:04:54.307818+00', NULL, NULL, '2026-12-26 03:04:54.307818+00', '2026-12-27 03:04:54.307818+00');
INSERT INTO public.operations VALUES ('45ac16d46a3082131812795ff3f742bec0425942263e94b63b65ebd771e4ac0d', 'capture', '{"orderId": "ord_ycycis5ksvk4fakquyu3tvahtq", "captureId": "cap_ee3azlt3yys2ky7cgg52q776x4"}', 'order', '1003', '{"id": "cap_ee3azlt3yys2ky7cgg52q776x4", "amount": 1000, "currency": "usd", "order_id": 1003, "payment_intent": "pi_3xeOFICIAx8HClex76tBNM7Y", "order_public_id": "ord_ycycis5ksvk4fakquyu3tvahtq"}', 'ea334cec14d2826600c105095d4a5c14276e223057d116f5747ab550fce51265', NULL, 'pending', '2026-12-26 03:05:44.320993+00', NULL, 0, NULL, NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 0, 0, 0, 0, 0, '2026-12-26 03:04:54.321019+00', '2026-12-26 03:04:54.321021+00', NULL, NULL, NULL, NULL);
INSERT INTO public.operations VALUES ('fe22a2591ee0e724a44e5754b879fbbc107450c5905724886b04226c4c2149b0', 'http-request', '{"key": "queued", "scope": "store", "endpoint": "POST /api/v1/charges/pay_54594e88a5b2b0154114d9e65c/captures"}', 'merchant', 'store', '{"amount": 1000}', '612612d208fb618eb2b007d2a7f8d7a1cfb511532389298f1cc33322c3094bcc', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"cap_ee3azlt3yys2ky7cgg52q776x4\",\"order\":\"/api/v1/orders/ord_ycycis5ksvk4fakquyu3tvahtq\",\"charge\":\"/api/v1/charges/pay_54594e88a5b2b0154114d9e65c\",\"state\":\"requested\",\"amount\":1000,\"currency\":\"usd\",\"reason\":\"requested through the API\",\"created_at\":\"2026-12-26T03:04:54.32279Z\",\"operation\":\"/api/v1/operations/45ac16d46a3082131812795ff3f742bec0425942263e94b63b65ebd771e4ac0d\",\"self\":\"/api/v1/captures/cap_ee3azlt3yys2ky7cgg52q776x4\"}", "status": 202, "location": "/api/v1/captures/cap_ee3azlt3yys2ky7cgg52q776x4", "request_id": "req_hpa4s27dhhgfndiwq4t53bew72", "content_type": "application/json; charset=utf-8"}', '/api/v1/captures/cap_ee3azlt3yys2ky7cgg52q776x4', 1, 0, 0, 0, 0, '2026-12-26 03:04:54.316819+00', '2026-12-26 03:04:54.324795+00', NULL, NULL, '2026-12-26 03:04:54.324795+00', '2026-12-27 03:04:54.324795+00');
INSERT INTO public.operations VALUES ('b326ecfc8841bc96c3d4ab7c24d087c856bc9889957ed56e55088871f492c696', 'void', '{"voidId": "void_2vffxouqrmvstczioyg35mocml", "orderId": "ord_hbqlsjy3ktun6tcfqwmzgbteit"}', 'order', '1004', '{"id": "void_2vffxouqrmvstczioyg35mocml", "amount": 0, "currency": "usd", "order_id": 1004, "payment_intent": "pi_371Ljkpuog7DJR773sQUxNxG", "order_public_id": "ord_hbqlsjy3ktun6tcfqwmzgbteit"}', 'fe1bf951d4194cdadc0764c0b616b65f8d330a5560840b6a9beb9c02344b4618', NULL, 'pending', '2026-12-26 03:05:44.337992+00', NULL, 0, NULL, NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 0, 0, 0, 0, 0, '2026-12-26 03:04:54.338028+00', '2026-12-26 03:04:54.338031+00', NULL, NULL, NULL, NULL);
INSERT INTO public.operations VALUES ('d6f25959c52eb8b7681e50a54f0d9455eccd4b2d8f6a174a4c589e509ee1a5f4', 'http-request', '{"key": "queued", "scope": "store", "endpoint": "POST /api/v1/charges/pay_531e6ca9804882655ca4d6cd25/voids"}', 'merchant', 'store', '{}', '44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"void_2vffxouqrmvstczioyg35mocml\",\"order\":\"/api/v1/orders/ord_hbqlsjy3ktun6tcfqwmzgbteit\",\"charge\":\"/api/v1/charges/pay_531e6ca9804882655ca4d6cd25\",\"state\":\"requested\",\"amount\":0,\"currency\":\"usd\",\"reason\":\"requested through the API\",\"created_at\":\"2026-12-26T03:04:54.340024Z\",\"operation\":\"/api/v1/operations/b326ecfc8841bc96c3d4ab7c24d087c856bc9889957ed56e55088871f492c696\",\"self\":\"/api/v1/captures/void_2vffxouqrmvstczioyg35mocml\"}", "status": 202, "location": "/api/v1/captures/void_2vffxouqrmvstczioyg35mocml", "request_id": "req_653imswci6npzxdm6tydb3j67i", "content_type": "application/json; charset=utf-8"}', '/api/v1/captures/void_2vffxouqrmvstczioyg35mocml', 1, 0, 0, 0, 0, '2026-12-26 03:04:54.33313+00', '2026-12-26 03:04:54.341654+00', NULL, NULL, '2026-12-26 03:04:54.341654+00', '2026-12-27 03:04:54.341654+00');
INSERT INTO public.operations VALUES ('16c783b03ccbbaca4566aea3cf7280540ce4617ac6a18850e83e22dbfe5d4f78', 'shipment', '{"orderId": "ord_wrf4ciwifzalvw6wafgulo7hgp"}', 'order', '1002', '{"order_id": 1002, "public_id": "ord_wrf4ciwifzalvw6wafgulo7hgp"}', 'd95ae4d31ab5f27c96a23d75bfb916fa7ea2df556613fb7342bca0ddbe5f4fff', NULL, 'pending', '2026-12-26 03:05:44.350078+00', NULL, 0, NULL, NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 0, 0, 0, 0, 0, '2026-12-26 03:04:54.350107+00', '2026-12-26 03:04:54.350109+00', NULL, NULL, NULL, NULL);
INSERT INTO public.operations VALUES ('b6df16ba28503a69227c3446db20fb63bc512934a4a636381aefde5c1368787b', 'http-request', '{"key": "queued", "scope": "store", "endpoint": "POST /api/v1/orders/ord_wrf4ciwifzalvw6wafgulo7hgp/shipments"}', 'merchant', 'store', '{}', '44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"order\":\"/api/v1/orders/ord_wrf4ciwifzalvw6wafgulo7hgp\",\"state\":\"requested\",\"operation\":\"/api/v1/operations/16c783b03ccbbaca4566aea3cf7280540ce4617ac6a18850e83e22dbfe5d4f78\",\"self\":\"/api/v1/shipments/ord_wrf4ciwifzalvw6wafgulo7hgp\"}", "status": 202, "location": "/api/v1/shipments/ord_wrf4ciwifzalvw6wafgulo7hgp", "request_id": "req_6g5uiaym3g2o3ev2pcy6hsb3qw", "content_type": "application/json; charset=utf-8"}', '/api/v1/shipments/ord_wrf4ciwifzalvw6wafgulo7hgp', 1, 0, 0, 0, 0, '2026-12-26 03:04:54.348408+00', '2026-12-26 03:04:54.357789+00', NULL, NULL, '2026-12-26 03:04:54.357789+00', '2026-12-27 03:04:54.357789+00');
INSERT INTO public.operations VALUES ('4b4a7c8e159671820b24560b43e5d63bb4894fb7401c08c23ebfe0723f57b32b', 'charge', '{"orderId": "ord_4tu3sizkgh6gvujr6bfyd2hgzr", "paymentId": "pay_gxdmdcqj6vw4mburwtuxm2jz52"}', 'order', '1001', '{"amount": 300, "method": {"shop_url": "http://127.0.0.1:45375", "payment_method": "pm_card_visa"}, "purpose": "tip", "currency": "usd", "metadata": {"purpose": "tip", "order_id": "ord_4tu3sizkgh6gvujr6bfyd2hgzr"}, "order_id": 1001, "sequence": 1, "payment_id": "pay_gxdmdcqj6vw4mburwtuxm2jz52", "return_url": "http://127.0.0.1:45375/orders/ord_4tu3sizkgh6gvujr6bfyd2hgzr/return", "description": "Order ord_4tu3sizkgh6gvujr6bfyd2hgzr", "order_public_id": "ord_4tu3sizkgh6gvujr6bfyd2hgzr", "payment_method_types": ["card"]}', '21d66c8363733a1c3d1ad9f9a5b79bf17c3cad5829841f6826aa220f121788b1', NULL, 'pending', '2026-12-26 03:05:44.367416+00', NULL, 0, NULL, NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 0, 0, 0, 0, 0, '2026-12-26 03:04:54.367449+00', '2026-12-26 03:04:54.367451+00', NULL, NULL, NULL, NULL);
INSERT INTO public.operations VALUES ('4332491324480e0ecb0c5ddcd13dcf6cb98303307955acbf10012ac7bc4e9013', 'http-request', '{"key": "queued", "scope": "store", "endpoint": "POST /api/v1/orders/ord_4tu3sizkgh6gvujr6bfyd2hgzr/charges"}', 'merchant', 'store', '{"amount": 300, "purpose": "tip", "payment_method": "pm_card_visa"}', '47b64892edc74221e19f39034fd47cc75f22cb4f0ecfcb3389c0b2f564591fa3', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"pay_gxdmdcqj6vw4mburwtuxm2jz52\",\"order\":\"/api/v1/orders/ord_4tu3sizkgh6gvujr6bfyd2hgzr\",\"purpose\":\"tip\",\"state\":\"requested\",\"amount\":300,\"amount_captured\":0,\"amount_refunded\":0,\"currency\":\"usd\",\"created_at\":\"2026-12-26T03:04:54.367449Z\",\"operation\":\"/api/v1/operations/4b4a7c8e159671820b24560b43e5d63bb4894fb7401c08c23ebfe0723f57b32b\",\"self\":\"/api/v1/charges/pay_gxdmdcqj6vw4mburwtuxm2jz52\"}", "status": 202, "location": "/api/v1/charges/pay_gxdmdcqj6vw4mburwtuxm2jz52", "request_id": "req_anxfr7p4s6xzdwx6tz363mmf3z", "content_type": "application/json; charset=utf-8"}', '/api/v1/charges/pay_gxdmdcqj6vw4mburwtuxm2jz52', 1, 0, 0, 0, 0, '2026-12-26 03:04:54.363361+00', '2026-12-26 03:04:54.377872+00', NULL, NULL, '2026-12-26 03:04:54.377872+00', '2026-12-27 03:04:54.377872+00');
INSERT INTO public.order_lines VALUES (1001, 1, 'wall-clock', 'Wall clock', 7600, 1, NULL, false);
INSERT INTO public.order_lines VALUES (1002, 1, 'wall-clock', 'Wall clock', 7600, 1, NULL, false);
INSERT INTO public.order_lines VALUES (1003, 1, 'wall-clock', 'Wall clock', 7600, 1, NULL, false);
INSERT INTO public.order_lines VALUES (1004, 1, 'wall-clock', 'Wall clock', 7600, 1, NULL, false);
INSERT INTO public.order_lines VALUES (1005, 1, 'wall-clock', 'Wall clock', 7600, 1, NULL, false);
INSERT INTO public.order_lines VALUES (1006, 1, 'wall-clock', 'Wall clock', 7600, 1, NULL, false);
INSERT INTO public.orders OVERRIDING SYSTEM VALUE VALUES (1001, 'ord_4tu3sizkgh6gvujr6bfyd2hgzr', NULL, NULL, 'store', 'paid@example.com', NULL, 'Ada', 'usd', 7600, 7600, 'paid', NULL, 0, '2026-12-26 03:04:52.510381+00', 1, '2026-12-26 03:04:52.510381+00', '00:00:00', '2026-12-26 03:04:52.606311+00', NULL, NULL, NULL, NULL);
INSERT INTO public.orders OVERRIDING SYSTEM VALUE VALUES (1004, 'ord_hbqlsjy3ktun6tcfqwmzgbteit', NULL, NULL, 'store', 'void@example.com', NULL, 'Ada', 'usd', 7600, 0, 'authorized', NULL, 1, '2026-12-26 03:04:52.581335+00', 1, '2026-12-26 03:04:52.581335+00', '00:00:00', NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.orders OVERRIDING SYSTEM VALUE VALUES (1003, 'ord_ycycis5ksvk4fakquyu3tvahtq', NULL, NULL, 'store', 'capture@example.com', NULL, 'Ada', 'usd', 7600, 0, 'authorized', NULL, 1, '2026-12-26 03:04:52.571484+00', 1, '2026-12-26 03:04:52.571484+00', '00:00:00', NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.orders OVERRIDING SYSTEM VALUE VALUES (1005, 'ord_oofyxoxs77rdyjpjpfcgwf3gba', NULL, NULL, 'store', 'crashed@example.com', NULL, 'Ada', 'usd', 7600, 0, 'placed', NULL, 0, '2026-12-26 03:04:53.104933+00', 1, '2026-12-26 03:04:53.104933+00', '00:00:00', NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.orders OVERRIDING SYSTEM VALUE VALUES (1006, 'ord_zn6c2d7o3tue2gxqosaptbyuys', NULL, NULL, 'store', 'queued@example.com', NULL, 'Ada', 'usd', 7600, 0, 'placed', NULL, 0, '2026-12-26 03:04:54.274642+00', 1, '2026-12-26 03:04:54.274642+00', '00:00:00', NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.orders OVERRIDING SYSTEM VALUE VALUES (1002, 'ord_wrf4ciwifzalvw6wafgulo7hgp', NULL, NULL, 'store', 'unshipped@example.com', NULL, 'Ada', 'usd', 7600, 7600, 'paid', NULL, 0, '2026-12-26 03:04:52.549468+00', 1, '2026-12-26 03:04:52.549468+00', '00:00:00', '2026-12-26 03:04:52.644751+00', NULL, 'requested', '{}', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (1, 'order.placed', 'order', '1001', '{"amount": 7600, "payment": {"shop_url": "http://127.0.0.1:45375", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "currency": "usd", "order_id": 1001, "public_id": "ord_4tu3sizkgh6gvujr6bfyd2hgzr"}', 'req_cjl3ftxtwzrsoqo2valfnntbiv', NULL, 0, NULL, '-infinity', '2026-12-26 03:04:52.5183+00', '2026-12-26 03:04:52.536388+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (2, 'order.placed', 'order', '1002', '{"amount": 7600, "payment": {"shop_url": "http://127.0.0.1:45375", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "currency": "usd", "order_id": 1002, "public_id": "ord_wrf4ciwifzalvw6wafgulo7hgp"}', 'req_iulafsnhxciclz67ewhtog4tub', NULL, 0, NULL, '-infinity', '2026-12-26 03:04:52.552787+00', '2026-12-26 03:04:52.561848+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (3, 'order.placed', 'order', '1003', '{"amount": 7600, "payment": {"shop_url": "http://127.0.0.1:45375", "capture_method": "manual", "payment_method": "pm_card_visa"}, "currency": "usd", "order_id": 1003, "public_id": "ord_ycycis5ksvk4fakquyu3tvahtq"}', 'req_hxkhoucdiggufeobmxt6cfewkk', NULL, 0, NULL, '-infinity', '2026-12-26 03:04:52.573369+00', '2026-12-26 03:04:52.577021+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (4, 'order.placed', 'order', '1004', '{"amount": 7600, "payment": {"shop_url": "http://127.0.0.1:45375", "capture_method": "manual", "payment_method": "pm_card_visa"}, "currency": "usd", "order_id": 1004, "public_id": "ord_hbqlsjy3ktun6tcfqwmzgbteit"}', 'req_hrg5j3l2ogzepagbr5b4xjuw2q', NULL, 0, NULL, '-infinity', '2026-12-26 03:04:52.582282+00', '2026-12-26 03:04:52.59272+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (5, 'order.paid', 'order', '1001', '{"order_id": 1001, "public_id": "ord_4tu3sizkgh6gvujr6bfyd2hgzr"}', NULL, NULL, 0, NULL, '-infinity', '2026-12-26 03:04:52.606995+00', '2026-12-26 03:04:52.608532+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (6, 'order.authorized', 'order', '1003', '{"order_id": 1003, "public_id": "ord_ycycis5ksvk4fakquyu3tvahtq", "transition": 1}', NULL, NULL, 0, NULL, '-infinity', '2026-12-26 03:04:52.642923+00', '2026-12-26 03:04:52.646452+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (7, 'order.authorized', 'order', '1004', '{"order_id": 1004, "public_id": "ord_hbqlsjy3ktun6tcfqwmzgbteit", "transition": 1}', NULL, NULL, 0, NULL, '-infinity', '2026-12-26 03:04:52.645244+00', '2026-12-26 03:04:52.656031+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (8, 'order.paid', 'order', '1002', '{"order_id": 1002, "public_id": "ord_wrf4ciwifzalvw6wafgulo7hgp"}', NULL, NULL, 0, NULL, '-infinity', '2026-12-26 03:04:52.647772+00', '2026-12-26 03:04:52.656077+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (9, 'order.placed', 'order', '1005', '{"amount": 7600, "payment": {"shop_url": "http://127.0.0.1:45375", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "currency": "usd", "order_id": 1005, "public_id": "ord_oofyxoxs77rdyjpjpfcgwf3gba"}', 'req_zid7yjqw2e3o327smjotbcniqu', NULL, 0, NULL, '-infinity', '2026-12-26 03:04:53.107028+00', '2026-12-26 03:04:53.112958+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (10, 'order.placed', 'order', '1006', '{"amount": 7600, "payment": {"shop_url": "http://127.0.0.1:45375", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "currency": "usd", "order_id": 1006, "public_id": "ord_zn6c2d7o3tue2gxqosaptbyuys"}', 'req_2n2ztt5jmcuo5akts6aoq6sepf', NULL, 0, NULL, '-infinity', '2026-12-26 03:04:54.276518+00', '2026-12-26 03:04:54.279086+00', NULL);
INSERT INTO public.payments OVERRIDING SYSTEM VALUE VALUES (1, 'pay_441d471ea2f57afa9f9e27be87', 1001, '441d471ea2f57afa9f9e27be872b5fa4249a1ba1c48febd0bffaf4108ca91e0a', 'pi_3YNXKZRIXa3NyFRQgnwdbg1W', 'order', 0, 'captured', 7600, 7600, 'usd', '2026-12-26 03:04:52.603336+00', '2026-12-26 03:04:52.603336+00', '2026-12-26 03:04:52.603336+00');
INSERT INTO public.payments OVERRIDING SYSTEM VALUE VALUES (2, 'pay_531e6ca9804882655ca4d6cd25', 1004, '531e6ca9804882655ca4d6cd25ee50ce659822a10e3e880426dd32d025f68cc0', 'pi_371Ljkpuog7DJR773sQUxNxG', 'order', 0, 'authorized', 7600, 0, 'usd', '2026-12-26 03:04:52.632522+00', '2026-12-26 03:04:52.632522+00', NULL);
INSERT INTO public.payments OVERRIDING SYSTEM VALUE VALUES (3, 'pay_54594e88a5b2b0154114d9e65c', 1003, '54594e88a5b2b0154114d9e65c301b336d5ea963da870a76d86488576fa8ddbf', 'pi_3xeOFICIAx8HClex76tBNM7Y', 'order', 0, 'authorized', 7600, 0, 'usd', '2026-12-26 03:04:52.638493+00', '2026-12-26 03:04:52.638493+00', NULL);
INSERT INTO public.payments OVERRIDING SYSTEM VALUE VALUES (4, 'pay_23e50e6d96d035a27cf6af4a17', 1002, '23e50e6d96d035a27cf6af4a17c37e416c5277c91bc7fdb707153db1218ea998', 'pi_3ugFhGFPziNJjt6vUbiHkEMd', 'order', 0, 'captured', 7600, 7600, 'usd', '2026-12-26 03:04:52.640839+00', '2026-12-26 03:04:52.640839+00', '2026-12-26 03:04:52.640839+00');
INSERT INTO public.products VALUES ('cast-iron-pan', 'Cast-iron pan', '26 cm, seasoned twice, good for a century.', 'Poured in one piece and seasoned twice with flaxseed oil. It is heavy, it takes its time to warm up, and it will outlive the stove. Wipe it dry, oil it now and then, and hand it down.', 4800, 'usd', 1, true, 'products/cast-iron-pan.svg', true, NULL, NULL, 0);
INSERT INTO public.products VALUES ('fountain-pen', 'Fountain pen', 'Steel nib, piston filler, no cartridges.', 'A resin barrel, a steel nib that grows into your hand, and a piston that draws ink from a bottle. Every part unscrews and every part can be ordered on its own.', 6400, 'usd', 2, true, 'products/fountain-pen.svg', true, NULL, NULL, 0);
INSERT INTO public.products VALUES ('wool-blanket', 'Wool blanket', '130 × 180 cm of undyed merino.', 'Woven from undyed merino and fulled until it no longer frays. Warm when damp, cool in June, and better after ten winters than after one.', 12900, 'usd', 3, true, 'products/wool-blanket.svg', true, NULL, NULL, 0);
INSERT INTO public.products VALUES ('enamel-mug', 'Enamel mug', 'Steel under glass, 350 ml.', 'Two coats of enamel on rolled steel. It will chip one day, and it will be more yours for it. Fire, dishwasher and bicycle pannier are all fine.', 1800, 'usd', 4, true, 'products/enamel-mug.svg', true, NULL, NULL, 0);
INSERT INTO public.products VALUES ('brass-lamp', 'Brass desk lamp', 'One hinge, one switch, one bulb.', 'Turned brass on a cast foot, with a single hinge that can be tightened with a coin. It takes any E27 bulb and darkens to a warm brown where hands touch it.', 14900, 'usd', 5, true, 'products/brass-lamp.svg', true, NULL, NULL, 0);
INSERT INTO public.products VALUES ('oak-stool', 'Oak stool', 'Three legs, wedged joints, no screws.', 'Three legs never wobble. The joints are wedged, not glued, so that they tighten as the wood dries. Seat it, stand on it, put a plant on it.', 9800, 'usd', 6, true, 'products/oak-stool.svg', true, NULL, NULL, 0);
INSERT INTO public.products VALUES ('leather-notebook', 'Leather notebook', 'One cover for every refill.', 'A single piece of vegetable-tanned leather with an elastic inside. The paper is replaced, the cover stays and remembers.', 3200, 'usd', 7, true, 'products/leather-notebook.svg', true, NULL, NULL, 0);
INSERT INTO public.products VALUES ('steel-scissors', 'Steel scissors', 'Forged, ground, and made to be sharpened.', 'Two forged halves and a screw that you can reach. They come sharp, and send them back any year to be ground again.', 2600, 'usd', 8, true, 'products/steel-scissors.svg', true, NULL, NULL, 0);
INSERT INTO public.products VALUES ('linen-apron', 'Linen apron', 'Heavy linen, two pockets, long strings.', 'Stone-washed Belgian linen, strong where the pockets pull. The strings are long enough to tie in front.', 5400, 'usd', 9, true, 'products/linen-apron.svg', true, NULL, NULL, 0);
INSERT INTO public.products VALUES ('moka-pot', 'Moka pot', 'Four cups, stainless, spare seals included.', 'The stove-top pot in stainless steel, with a handle that does not melt and three spare seals in the box, which is about twenty years of coffee.', 4200, 'usd', 10, true, 'products/moka-pot.svg', true, NULL, NULL, 0);
INSERT INTO public.products VALUES ('pocket-knife', 'Pocket knife', 'Carbon blade, beech handle, a ring to lock it.', 'A carbon-steel blade that keeps an edge and earns a patina, in a handle of oiled beech. A turn of the ring locks it open or shut.', 5900, 'usd', 11, true, 'products/pocket-knife.svg', true, NULL, NULL, 0);
INSERT INTO public.products VALUES ('wall-clock', 'Wall clock', 'Silent sweep, glass front, one battery a year.', 'A spun aluminium case, a mineral glass front and a movement that sweeps instead of ticking. Easy to read from across the room.', 7600, 'usd', 12, true, 'products/wall-clock.svg', true, NULL, NULL, 0);
INSERT INTO public.provider_health VALUES ('web/host/7607', 'closed', '2026-12-26 03:04:52.443093+00', 1, 0, NULL, NULL, '2026-12-26 03:04:52.48078+00');
INSERT INTO public.provider_health VALUES ('worker/host/7668', 'closed', '2026-12-26 03:04:53.409168+00', 0, 0, NULL, NULL, '2026-12-26 03:04:53.419733+00');
INSERT INTO public.provider_health VALUES ('worker/host/7717', 'closed', '2026-12-26 03:04:54.207725+00', 0, 0, NULL, NULL, '2026-12-26 03:04:54.215469+00');
INSERT INTO public.refunds OVERRIDING SYSTEM VALUE VALUES (1, 'rfd_5ajh5zvj6enyxtpqam4lwjst7x', 1001, 1, '90b14da87fb0ba3efce4da1cce0884bc1f75b3de112940969b62fb13f938a3d4', NULL, 500, 'usd', 'requested', 'requested through the API', 'API key key_a65361c73b5c7b382228509f', NULL, '2026-12-26 03:04:53.910907+00', NULL, NULL);
INSERT INTO public.refunds OVERRIDING SYSTEM VALUE VALUES (2, 'rfd_bqqhwyfmle5bmemjs2ggo2clvt', 1002, 4, '07813fc16d1a63360dc15c3cba16149521c8af6a23a767a71de630fae4285035', NULL, 200, 'usd', 'requested', 'requested through the API', 'API key key_a65361c73b5c7b382228509f', NULL, '2026-12-26 03:04:54.30555+00', NULL, NULL);
INSERT INTO public.river_job VALUES (1, 'running', 1, 10, '2026-12-26 03:04:52.564345+00', '2026-12-26 03:04:52.540215+00', NULL, '2026-12-26 03:04:52.540215+00', 2, '{"kind": "charge", "op_key": "441d471ea2f57afa9f9e27be872b5fa4249a1ba1c48febd0bffaf4108ca91e0a"}', '{vm_2026_12_26T03_04_52_469842}', NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (2, 'running', 1, 10, '2026-12-26 03:04:52.607301+00', '2026-12-26 03:04:52.563727+00', NULL, '2026-12-26 03:04:52.563727+00', 2, '{"kind": "charge", "op_key": "23e50e6d96d035a27cf6af4a17c37e416c5277c91bc7fdb707153db1218ea998"}', '{vm_2026_12_26T03_04_52_469842}', NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (3, 'running', 1, 10, '2026-12-26 03:04:52.607301+00', '2026-12-26 03:04:52.578413+00', NULL, '2026-12-26 03:04:52.578413+00', 2, '{"kind": "charge", "op_key": "54594e88a5b2b0154114d9e65c301b336d5ea963da870a76d86488576fa8ddbf"}', '{vm_2026_12_26T03_04_52_469842}', NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (4, 'running', 1, 10, '2026-12-26 03:04:52.607301+00', '2026-12-26 03:04:52.595043+00', NULL, '2026-12-26 03:04:52.595043+00', 2, '{"kind": "charge", "op_key": "531e6ca9804882655ca4d6cd25ee50ce659822a10e3e880426dd32d025f68cc0"}', '{vm_2026_12_26T03_04_52_469842}', NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (5, 'running', 1, 10, '2026-12-26 03:04:52.61332+00', '2026-12-26 03:04:52.610309+00', NULL, '2026-12-26 03:04:52.610309+00', 2, '{"kind": "receipt-email", "op_key": "1dea3a90007b27e5c01aea2336cf6af8626ab54b28ec53d0e09eaa335c867724"}', '{vm_2026_12_26T03_04_52_469842}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (6, 'running', 1, 10, '2026-12-26 03:04:52.653086+00', '2026-12-26 03:04:52.650635+00', NULL, '2026-12-26 03:04:52.650635+00', 2, '{"kind": "receipt-email", "op_key": "896c46646739b65197cd2ce35aed80e6eee09374d879996bdafed8fef6d6cb44"}', '{vm_2026_12_26T03_04_52_469842}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (7, 'running', 1, 10, '2026-12-26 03:04:52.694377+00', '2026-12-26 03:04:52.657035+00', NULL, '2026-12-26 03:04:52.657035+00', 2, '{"kind": "receipt-email", "op_key": "014f079ff67787a073f8013b2d272fb78949729598fcf0cc60b278b2d6e8cba8"}', '{vm_2026_12_26T03_04_52_469842}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (8, 'running', 1, 10, '2026-12-26 03:04:52.694377+00', '2026-12-26 03:04:52.657035+00', NULL, '2026-12-26 03:04:52.657035+00', 2, '{"kind": "receipt-email", "op_key": "7941d617a3cf4aeafd1e54a32f3005efc0eb10774178f3162f7b841826ff483f"}', '{vm_2026_12_26T03_04_52_469842}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (9, 'running', 1, 10, '2026-12-26 03:04:53.435821+00', '2026-12-26 03:04:53.114619+00', NULL, '2026-12-26 03:04:53.114619+00', 2, '{"kind": "charge", "op_key": "aa76da561eb14c4ba5f4b58a7258ae7e7b0cf8d2a983b5610217bb057119d1c0"}', '{vm_2026_12_26T03_04_53_407090}', NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (10, 'running', 1, 10, '2026-12-26 03:04:53.475342+00', '2026-12-26 03:04:53.444466+00', NULL, '2026-12-26 03:04:53.444466+00', 2, '{"kind": "receipt-email", "op_key": "014f079ff67787a073f8013b2d272fb78949729598fcf0cc60b278b2d6e8cba8"}', '{vm_2026_12_26T03_04_53_407090}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (11, 'running', 1, 10, '2026-12-26 03:04:53.475342+00', '2026-12-26 03:04:53.444466+00', NULL, '2026-12-26 03:04:53.444466+00', 2, '{"kind": "receipt-email", "op_key": "1dea3a90007b27e5c01aea2336cf6af8626ab54b28ec53d0e09eaa335c867724"}', '{vm_2026_12_26T03_04_53_407090}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (12, 'running', 1, 10, '2026-12-26 03:04:53.475342+00', '2026-12-26 03:04:53.444466+00', NULL, '2026-12-26 03:04:53.444466+00', 2, '{"kind": "receipt-email", "op_key": "7941d617a3cf4aeafd1e54a32f3005efc0eb10774178f3162f7b841826ff483f"}', '{vm_2026_12_26T03_04_53_407090}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (13, 'running', 1, 10, '2026-12-26 03:04:54.228114+00', '2026-12-26 03:04:53.90431+00', NULL, '2026-12-26 03:04:53.90431+00', 2, '{"kind": "refund", "op_key": "90b14da87fb0ba3efce4da1cce0884bc1f75b3de112940969b62fb13f938a3d4"}', '{vm_2026_12_26T03_04_54_202354}', NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (14, 'running', 1, 10, '2026-12-26 03:04:54.241145+00', '2026-12-26 03:04:54.234952+00', NULL, '2026-12-26 03:04:54.234952+00', 2, '{"kind": "receipt-email", "op_key": "896c46646739b65197cd2ce35aed80e6eee09374d879996bdafed8fef6d6cb44"}', '{vm_2026_12_26T03_04_54_202354}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (15, 'available', 0, 10, NULL, '2026-12-26 03:04:54.280983+00', NULL, '2026-12-26 03:04:54.280983+00', 2, '{"kind": "charge", "op_key": "8b8eb2d1c4d3b2f21b7fa0150bb0c51b57f353bb73bd394c27fa1e3fb7fcb7ee"}', NULL, NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (16, 'available', 0, 10, NULL, '2026-12-26 03:04:54.303098+00', NULL, '2026-12-26 03:04:54.303098+00', 2, '{"kind": "refund", "op_key": "07813fc16d1a63360dc15c3cba16149521c8af6a23a767a71de630fae4285035"}', NULL, NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (17, 'available', 0, 10, NULL, '2026-12-26 03:04:54.321409+00', NULL, '2026-12-26 03:04:54.321409+00', 2, '{"kind": "capture", "op_key": "45ac16d46a3082131812795ff3f742bec0425942263e94b63b65ebd771e4ac0d"}', NULL, NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (18, 'available', 0, 10, NULL, '2026-12-26 03:04:54.338566+00', NULL, '2026-12-26 03:04:54.338566+00', 2, '{"kind": "void", "op_key": "b326ecfc8841bc96c3d4ab7c24d087c856bc9889957ed56e55088871f492c696"}', NULL, NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (19, 'available', 0, 10, NULL, '2026-12-26 03:04:54.350526+00', NULL, '2026-12-26 03:04:54.350526+00', 2, '{"kind": "shipment", "op_key": "16c783b03ccbbaca4566aea3cf7280540ce4617ac6a18850e83e22dbfe5d4f78"}', NULL, NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (20, 'available', 0, 10, NULL, '2026-12-26 03:04:54.367903+00', NULL, '2026-12-26 03:04:54.367903+00', 2, '{"kind": "charge", "op_key": "4b4a7c8e159671820b24560b43e5d63bb4894fb7401c08c23ebfe0723f57b32b"}', NULL, NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_leader VALUES ('2026-12-26 03:04:52.505649+00', '2026-12-26 03:05:07.505649+00', 'vm_2026_12_26T03_04_52_469842', 'default');
INSERT INTO public.river_migration VALUES ('main', 1, '2026-12-26 02:38:09.921614+00');
INSERT INTO public.river_migration VALUES ('main', 2, '2026-12-26 02:38:09.92688+00');
INSERT INTO public.river_migration VALUES ('main', 3, '2026-12-26 02:38:09.941135+00');
INSERT INTO public.river_migration VALUES ('main', 4, '2026-12-26 02:38:09.944716+00');
INSERT INTO public.river_migration VALUES ('main', 5, '2026-12-26 02:38:09.951577+00');
INSERT INTO public.river_migration VALUES ('main', 6, '2026-12-26 02:38:09.963628+00');
INSERT INTO public.river_migration VALUES ('main', 7, '2026-12-26 02:38:09.965459+00');
INSERT INTO public.river_migration VALUES ('main', 8, '2026-12-26 02:38:09.973905+00');
INSERT INTO public.river_queue VALUES ('email', '2026-12-26 03:04:52.52548+00', '{}', NULL, '2026-12-26 03:04:54.218915+00');
INSERT INTO public.river_queue VALUES ('webhooks', '2026-12-26 03:04:52.527314+00', '{}', NULL, '2026-12-26 03:04:54.220418+00');
INSERT INTO public.river_queue VALUES ('maintenance', '2026-12-26 03:04:52.537801+00', '{}', NULL, '2026-12-26 03:04:54.222373+00');
INSERT INTO public.river_queue VALUES ('default', '2026-12-26 03:04:52.519777+00', '{}', NULL, '2026-12-26 03:04:54.224254+00');
INSERT INTO public.stats_hours VALUES ('placed', '2026-12-26 03:00:00+00', 0, 5);
INSERT INTO public.stats_hours VALUES ('paid', '2026-12-26 03:00:00+00', 11, 2);
INSERT INTO public.stats_minutes VALUES ('paid', '2026-12-26 03:04:00+00', 11, 2);
INSERT INTO public.stats_minutes VALUES ('placed', '2026-12-26 03:04:00+00', 0, 5);
INSERT INTO public.stats_progress VALUES (true, '2026-12-26 03:03:53.887852+00');
SELECT pg_catalog.setval('public.additional_charges_id_seq', 1, true);
SELECT pg_catalog.setval('public.audit_entries_id_seq', 1, false);
SELECT pg_catalog.setval('public.captures_id_seq', 2, true);
SELECT pg_catalog.setval('public.goose_db_version_id_seq', 13, true);
SELECT pg_catalog.setval('public.known_browsers_id_seq', 1, false);
SELECT pg_catalog.setval('public.merchant_events_seq_seq', 10, true);
SELECT pg_catalog.setval('public.operation_events_id_seq', 53, true);
SELECT pg_catalog.setval('public.orders_id_seq', 1006, true);
SELECT pg_catalog.setval('public.outbox_messages_id_seq', 10, true);
SELECT pg_catalog.setval('public.payments_id_seq', 4, true);
SELECT pg_catalog.setval('public.products_position_seq', 12, true);
SELECT pg_catalog.setval('public.receipts_id_seq', 1, false);
SELECT pg_catalog.setval('public.refunds_id_seq', 2, true);
SELECT pg_catalog.setval('public.river_job_id_seq', 20, true);
SELECT pg_catalog.setval('public.river_notification_id_seq', 1, false);
ALTER TABLE ONLY public.additional_charges
    ADD CONSTRAINT additional_charges_op_key_key UNIQUE (op_key);
ALTER TABLE ONLY public.additional_charges
    ADD CONSTRAINT additional_charges_order_id_purpose_sequence_key UNIQUE (order_id, purpose, sequence);
ALTER TABLE ONLY public.additional_charges
    ADD CONSTRAINT additional_charges_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.additional_charges
    ADD CONSTRAINT additional_charges_public_id_key UNIQUE (public_id);
ALTER TABLE ONLY public.alerts
    ADD CONSTRAINT alerts_pkey PRIMARY KEY (code);
ALTER TABLE ONLY public.api_keys
    ADD CONSTRAINT api_keys_id_key UNIQUE (id);
ALTER TABLE ONLY public.api_keys
    ADD CONSTRAINT api_keys_pkey PRIMARY KEY (key_hash);
ALTER TABLE ONLY public.approval_requests
    ADD CONSTRAINT approval_requests_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.audit_entries
    ADD CONSTRAINT audit_entries_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.bulk_actions
    ADD CONSTRAINT bulk_actions_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.bulk_items
    ADD CONSTRAINT bulk_items_bulk_id_op_key_key UNIQUE (bulk_id, op_key);
ALTER TABLE ONLY public.bulk_items
    ADD CONSTRAINT bulk_items_pkey PRIMARY KEY (bulk_id, "position");
ALTER TABLE ONLY public.captures
    ADD CONSTRAINT captures_op_key_key UNIQUE (op_key);
ALTER TABLE ONLY public.captures
    ADD CONSTRAINT captures_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.captures
    ADD CONSTRAINT captures_public_id_key UNIQUE (public_id);
ALTER TABLE ONLY public.card_attempts
    ADD CONSTRAINT card_attempts_pkey PRIMARY KEY (op_key);
ALTER TABLE ONLY public.cart_adds
    ADD CONSTRAINT cart_adds_pkey PRIMARY KEY (cart_id, token);
ALTER TABLE ONLY public.cart_lines
    ADD CONSTRAINT cart_lines_pkey PRIMARY KEY (cart_id, sku);
ALTER TABLE ONLY public.carts
    ADD CONSTRAINT carts_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.disputes
    ADD CONSTRAINT disputes_pkey PRIMARY KEY (provider_ref);
ALTER TABLE ONLY public.event_bodies
    ADD CONSTRAINT event_bodies_pkey PRIMARY KEY (op_key);
ALTER TABLE ONLY public.goose_db_version
    ADD CONSTRAINT goose_db_version_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.installation
    ADD CONSTRAINT installation_pkey PRIMARY KEY (singleton);
ALTER TABLE ONLY public.known_browsers
    ADD CONSTRAINT known_browsers_pkey PRIMARY KEY (token_hash, user_id);
ALTER TABLE ONLY public.last_purged_events
    ADD CONSTRAINT last_purged_events_pkey PRIMARY KEY (merchant);
ALTER TABLE ONLY public.merchant_events
    ADD CONSTRAINT merchant_events_pkey PRIMARY KEY (public_id);
ALTER TABLE ONLY public.migration_checksums
    ADD CONSTRAINT migration_checksums_pkey PRIMARY KEY (version);
ALTER TABLE ONLY public.operation_events
    ADD CONSTRAINT operation_events_pkey PRIMARY KEY (at, id);
ALTER TABLE ONLY public.operations
    ADD CONSTRAINT operations_pkey PRIMARY KEY (op_key);
ALTER TABLE ONLY public.order_lines
    ADD CONSTRAINT order_lines_pkey PRIMARY KEY (order_id, line);
ALTER TABLE ONLY public.orders
    ADD CONSTRAINT orders_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.orders
    ADD CONSTRAINT orders_public_id_key UNIQUE (public_id);
ALTER TABLE ONLY public.orphan_payments
    ADD CONSTRAINT orphan_payments_pkey PRIMARY KEY (provider_ref);
ALTER TABLE ONLY public.outbox_messages
    ADD CONSTRAINT outbox_messages_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.payment_reviews
    ADD CONSTRAINT payment_reviews_pkey PRIMARY KEY (provider_ref);
ALTER TABLE ONLY public.payments
    ADD CONSTRAINT payments_op_key_key UNIQUE (op_key);
ALTER TABLE ONLY public.payments
    ADD CONSTRAINT payments_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.payments
    ADD CONSTRAINT payments_provider_ref_key UNIQUE (provider_ref);
ALTER TABLE ONLY public.payments
    ADD CONSTRAINT payments_public_id_key UNIQUE (public_id);
ALTER TABLE ONLY public.periodic_tasks
    ADD CONSTRAINT periodic_tasks_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.products
    ADD CONSTRAINT products_pkey PRIMARY KEY (sku);
ALTER TABLE ONLY public.products
    ADD CONSTRAINT products_position_key UNIQUE ("position");
ALTER TABLE ONLY public.provider_health
    ADD CONSTRAINT provider_health_pkey PRIMARY KEY (owner);
ALTER TABLE ONLY public.receipts
    ADD CONSTRAINT receipts_no_duplicates UNIQUE (order_id, kind, reference);
ALTER TABLE ONLY public.receipts
    ADD CONSTRAINT receipts_op_key_key UNIQUE (op_key);
ALTER TABLE ONLY public.receipts
    ADD CONSTRAINT receipts_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.reconciliation_cursors
    ADD CONSTRAINT reconciliation_cursors_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.recovery_codes
    ADD CONSTRAINT recovery_codes_pkey PRIMARY KEY (user_id, code_hash);
ALTER TABLE ONLY public.refunds
    ADD CONSTRAINT refunds_op_key_key UNIQUE (op_key);
ALTER TABLE ONLY public.refunds
    ADD CONSTRAINT refunds_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.refunds
    ADD CONSTRAINT refunds_provider_ref_key UNIQUE (provider_ref);
ALTER TABLE ONLY public.refunds
    ADD CONSTRAINT refunds_public_id_key UNIQUE (public_id);
ALTER TABLE ONLY public.river_job
    ADD CONSTRAINT river_job_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.river_leader
    ADD CONSTRAINT river_leader_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.river_migration
    ADD CONSTRAINT river_migration_pkey1 PRIMARY KEY (line, version);
ALTER TABLE ONLY public.river_notification
    ADD CONSTRAINT river_notification_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.river_queue
    ADD CONSTRAINT river_queue_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.sessions
    ADD CONSTRAINT sessions_pkey PRIMARY KEY (token);
ALTER TABLE ONLY public.sign_in_links
    ADD CONSTRAINT sign_in_links_pkey PRIMARY KEY (token_hash);
ALTER TABLE ONLY public.sign_in_throttle
    ADD CONSTRAINT sign_in_throttle_pkey PRIMARY KEY (bucket);
ALTER TABLE ONLY public.stats_hours
    ADD CONSTRAINT stats_hours_pkey PRIMARY KEY (minute, series, bucket);
ALTER TABLE ONLY public.stats_minutes
    ADD CONSTRAINT stats_minutes_pkey PRIMARY KEY (minute, series, bucket);
ALTER TABLE ONLY public.stats_progress
    ADD CONSTRAINT stats_progress_pkey PRIMARY KEY (only_row);
ALTER TABLE ONLY public.stats_replays
    ADD CONSTRAINT stats_replays_pkey PRIMARY KEY (minute, kind, source);
ALTER TABLE ONLY public.unclaimed_intents
    ADD CONSTRAINT unclaimed_intents_pkey PRIMARY KEY (payment, provider_ref);
ALTER TABLE ONLY public.users
    ADD CONSTRAINT users_email_key UNIQUE (email);
ALTER TABLE ONLY public.users
    ADD CONSTRAINT users_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.verification_status
    ADD CONSTRAINT verification_status_pkey PRIMARY KEY (singleton);
ALTER TABLE ONLY public.webhook_endpoints
    ADD CONSTRAINT webhook_endpoints_pkey PRIMARY KEY (id);
CREATE INDEX approval_requests_op_key ON public.approval_requests USING btree (op_key);
CREATE INDEX approval_requests_pending ON public.approval_requests USING btree (requested_at) WHERE (state = 'pending'::text);
CREATE INDEX audit_entries_action ON public.audit_entries USING btree (action, id);
CREATE INDEX audit_entries_actor ON public.audit_entries USING btree (actor_id, id);
CREATE INDEX audit_entries_bulk ON public.audit_entries USING btree (bulk_id, id) WHERE (bulk_id IS NOT NULL);
CREATE INDEX audit_entries_op_key ON public.audit_entries USING btree (op_key, id) WHERE (op_key IS NOT NULL);
CREATE INDEX audit_entries_subject ON public.audit_entries USING btree (subject_type, subject_id, id);
CREATE INDEX bulk_actions_awaiting_approval ON public.bulk_actions USING btree (started_at, id) WHERE (state = 'awaiting_approval'::text);
CREATE INDEX bulk_actions_created_at ON public.bulk_actions USING btree (created_at, id);
CREATE INDEX bulk_items_pending ON public.bulk_items USING btree (bulk_id, "position") WHERE (state = 'pending'::text);
CREATE UNIQUE INDEX captures_one_live_per_payment ON public.captures USING btree (payment_id) WHERE (state <> 'failed'::text);
CREATE INDEX captures_order ON public.captures USING btree (order_id);
CREATE INDEX card_attempts_site ON public.card_attempts USING btree (site, created_at);
CREATE INDEX carts_updated_at ON public.carts USING btree (updated_at);
CREATE INDEX disputes_order ON public.disputes USING btree (order_id);
CREATE INDEX event_bodies_mismatched ON public.event_bodies USING btree (received_at) WHERE (mismatched_version IS NOT NULL);
CREATE INDEX merchant_events_created_at ON public.merchant_events USING btree (created_at);
CREATE INDEX merchant_events_merchant ON public.merchant_events USING btree (merchant, seq);
CREATE INDEX operation_events_op_key ON public.operation_events USING btree (op_key);
CREATE INDEX operation_events_request_id ON public.operation_events USING btree (((detail ->> 'request_id'::text))) WHERE ((detail ->> 'request_id'::text) IS NOT NULL);
CREATE INDEX operation_events_type ON public.operation_events USING btree (type, at) WHERE (type = ANY (ARRAY['replayed'::text, 'taken_over'::text, 'lease_expired'::text, 'fenced_off'::text, 'operator_action'::text]));
CREATE INDEX operations_cancel_requested ON public.operations USING btree (finished_at) WHERE cancel_requested;
CREATE INDEX operations_created_at ON public.operations USING btree (created_at);
CREATE INDEX operations_expires_at ON public.operations USING btree (expires_at) WHERE ((expires_at IS NOT NULL) AND (result IS NOT NULL));
CREATE INDEX operations_kind ON public.operations USING btree (kind, created_at);
CREATE UNIQUE INDEX operations_one_charge_per_intent ON public.operations USING btree (provider_ref, NULLIF((kind = 'charge'::text), false)) WHERE (provider_ref IS NOT NULL);
CREATE UNIQUE INDEX operations_one_live_charge ON public.operations USING btree (subject_id) WHERE ((kind = 'charge'::text) AND (identity ? 'attempt'::text) AND ((state <> 'done'::text) OR (outcome = 'succeeded'::text)));
CREATE INDEX operations_replayed ON public.operations USING btree (created_at) WHERE (replays > 0);
CREATE INDEX operations_subject ON public.operations USING btree (subject_type, subject_id, created_at);
CREATE INDEX operations_unfinished ON public.operations USING btree (due_at) WHERE (state <> 'done'::text);
CREATE INDEX operations_unsuccessful ON public.operations USING btree (outcome, kind, finished_at) WHERE (outcome <> 'succeeded'::text);
CREATE INDEX order_lines_reserved ON public.order_lines USING btree (sku, quantity) WHERE (allocation = 'reserved'::text);
CREATE INDEX orders_cart ON public.orders USING btree (cart) WHERE (cart IS NOT NULL);
CREATE UNIQUE INDEX orders_checkout_token ON public.orders USING btree (checkout_token) WHERE (checkout_token IS NOT NULL);
CREATE INDEX orders_email ON public.orders USING btree (lower(email));
CREATE INDEX orders_former_emails ON public.orders USING gin (former_emails) WHERE (former_emails IS NOT NULL);
CREATE INDEX orders_merchant ON public.orders USING btree (merchant, id);
CREATE INDEX orders_paid_at ON public.orders USING btree (paid_at) WHERE (paid_at IS NOT NULL);
CREATE INDEX orders_placed_at ON public.orders USING btree (placed_at);
CREATE INDEX orders_shipped_at ON public.orders USING btree (shipped_at) WHERE (shipped_at IS NOT NULL);
CREATE INDEX orders_unpaid ON public.orders USING btree (state, id) WHERE (state <> 'paid'::text);
CREATE INDEX orders_unshipped ON public.orders USING btree (id) WHERE ((shipped_at IS NULL) AND (state = ANY (ARRAY['authorized'::text, 'paid'::text])));
CREATE INDEX orphan_payments_order_public_id ON public.orphan_payments USING btree (order_public_id);
CREATE INDEX outbox_messages_dispatched_at ON public.outbox_messages USING btree (dispatched_at) WHERE (dispatched_at IS NOT NULL);
CREATE INDEX outbox_messages_pending ON public.outbox_messages USING btree (id) WHERE (dispatched_at IS NULL);
CREATE INDEX outbox_messages_request_id ON public.outbox_messages USING btree (request_id) WHERE (request_id IS NOT NULL);
CREATE INDEX outbox_messages_subject ON public.outbox_messages USING btree (subject_type, subject_id);
CREATE INDEX payment_reviews_order ON public.payment_reviews USING btree (order_id);
CREATE INDEX payments_authorized ON public.payments USING btree (last_synced_at) WHERE (state = 'authorized'::text);
CREATE UNIQUE INDEX payments_one_per_purpose ON public.payments USING btree (order_id, purpose, sequence);
CREATE INDEX receipts_kind ON public.receipts USING btree (kind, id) WHERE (kind <> 'paid'::text);
CREATE INDEX receipts_sent_at ON public.receipts USING btree (sent_at);
CREATE INDEX refunds_order ON public.refunds USING btree (order_id);
CREATE INDEX refunds_reversed ON public.refunds USING btree (reversed_at) WHERE (reversed_at IS NOT NULL);
CREATE INDEX refunds_unsuccessful ON public.refunds USING btree (state, id) WHERE (state <> 'succeeded'::text);
CREATE INDEX river_job_args_index ON public.river_job USING gin (args);
CREATE INDEX river_job_kind ON public.river_job USING btree (kind);
CREATE INDEX river_job_metadata_index ON public.river_job USING gin (metadata);
CREATE INDEX river_job_prioritized_fetching_index ON public.river_job USING btree (state, queue, priority, scheduled_at, id);
CREATE INDEX river_job_state_and_finalized_at_index ON public.river_job USING btree (state, finalized_at) WHERE (finalized_at IS NOT NULL);
CREATE UNIQUE INDEX river_job_unique_idx ON public.river_job USING btree (unique_key) WHERE ((unique_key IS NOT NULL) AND (unique_states IS NOT NULL) AND public.river_job_state_in_bitmask(unique_states, state));
CREATE INDEX river_notification_created_at_idx ON public.river_notification USING btree (created_at);
CREATE INDEX river_notification_topic_id_idx ON public.river_notification USING btree (topic, id);
CREATE INDEX sessions_expiry ON public.sessions USING btree (expiry);
CREATE INDEX webhook_endpoints_merchant ON public.webhook_endpoints USING btree (merchant);
CREATE STATISTICS public.operation_events_requests ON (detail ->> 'request_id'::text) FROM public.operation_events;
CREATE STATISTICS public.operations_subjects (mcv) ON kind, subject_type, subject_id FROM public.operations;
CREATE TRIGGER audit_entries_append_only BEFORE DELETE OR UPDATE ON public.audit_entries FOR EACH ROW EXECUTE FUNCTION public.reject_audit_change();
CREATE TRIGGER audit_entries_no_truncate BEFORE TRUNCATE ON public.audit_entries FOR EACH STATEMENT EXECUTE FUNCTION public.reject_audit_change();
ALTER TABLE ONLY public.additional_charges
    ADD CONSTRAINT additional_charges_order_id_fkey FOREIGN KEY (order_id) REFERENCES public.orders(id);
ALTER TABLE ONLY public.bulk_items
    ADD CONSTRAINT bulk_items_bulk_id_fkey FOREIGN KEY (bulk_id) REFERENCES public.bulk_actions(id);
ALTER TABLE ONLY public.captures
    ADD CONSTRAINT captures_order_id_fkey FOREIGN KEY (order_id) REFERENCES public.orders(id);
ALTER TABLE ONLY public.captures
    ADD CONSTRAINT captures_payment_id_fkey FOREIGN KEY (payment_id) REFERENCES public.payments(id);
ALTER TABLE ONLY public.cart_adds
    ADD CONSTRAINT cart_adds_cart_id_fkey FOREIGN KEY (cart_id) REFERENCES public.carts(id) ON DELETE CASCADE;
ALTER TABLE ONLY public.cart_lines
    ADD CONSTRAINT cart_lines_cart_id_fkey FOREIGN KEY (cart_id) REFERENCES public.carts(id) ON DELETE CASCADE;
ALTER TABLE ONLY public.cart_lines
    ADD CONSTRAINT cart_lines_sku_fkey FOREIGN KEY (sku) REFERENCES public.products(sku);
ALTER TABLE ONLY public.disputes
    ADD CONSTRAINT disputes_order_id_fkey FOREIGN KEY (order_id) REFERENCES public.orders(id);
ALTER TABLE ONLY public.disputes
    ADD CONSTRAINT disputes_payment_id_fkey FOREIGN KEY (payment_id) REFERENCES public.payments(id);
ALTER TABLE ONLY public.event_bodies
    ADD CONSTRAINT event_bodies_op_key_fkey FOREIGN KEY (op_key) REFERENCES public.operations(op_key) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED;
ALTER TABLE ONLY public.known_browsers
    ADD CONSTRAINT known_browsers_user_id_fkey FOREIGN KEY (user_id) REFERENCES public.users(id);
ALTER TABLE ONLY public.order_lines
    ADD CONSTRAINT order_lines_order_id_fkey FOREIGN KEY (order_id) REFERENCES public.orders(id);
ALTER TABLE ONLY public.payment_reviews
    ADD CONSTRAINT payment_reviews_op_key_fkey FOREIGN KEY (op_key) REFERENCES public.operations(op_key);
ALTER TABLE ONLY public.payment_reviews
    ADD CONSTRAINT payment_reviews_order_id_fkey FOREIGN KEY (order_id) REFERENCES public.orders(id);
ALTER TABLE ONLY public.payments
    ADD CONSTRAINT payments_op_key_fkey FOREIGN KEY (op_key) REFERENCES public.operations(op_key);
ALTER TABLE ONLY public.payments
    ADD CONSTRAINT payments_order_id_fkey FOREIGN KEY (order_id) REFERENCES public.orders(id);
ALTER TABLE ONLY public.receipts
    ADD CONSTRAINT receipts_op_key_fkey FOREIGN KEY (op_key) REFERENCES public.operations(op_key);
ALTER TABLE ONLY public.receipts
    ADD CONSTRAINT receipts_order_id_fkey FOREIGN KEY (order_id) REFERENCES public.orders(id);
ALTER TABLE ONLY public.recovery_codes
    ADD CONSTRAINT recovery_codes_user_id_fkey FOREIGN KEY (user_id) REFERENCES public.users(id);
ALTER TABLE ONLY public.refunds
    ADD CONSTRAINT refunds_order_id_fkey FOREIGN KEY (order_id) REFERENCES public.orders(id);
ALTER TABLE ONLY public.refunds
    ADD CONSTRAINT refunds_payment_id_fkey FOREIGN KEY (payment_id) REFERENCES public.payments(id);
ALTER TABLE ONLY public.sign_in_links
    ADD CONSTRAINT sign_in_links_user_id_fkey FOREIGN KEY (user_id) REFERENCES public.users(id);

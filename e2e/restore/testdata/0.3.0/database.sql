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
COMMENT ON SCHEMA public IS '';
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
    consent text DEFAULT ''::text NOT NULL,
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
CREATE TABLE public.charges (
    op_key text NOT NULL COLLATE pg_catalog."C",
    public_id text NOT NULL,
    order_id bigint NOT NULL,
    order_public_id text NOT NULL,
    purpose text NOT NULL,
    sequence integer NOT NULL,
    attempt integer NOT NULL,
    amount bigint NOT NULL,
    currency text NOT NULL,
    capture_method text DEFAULT 'automatic'::text NOT NULL,
    requested_by text DEFAULT ''::text NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    state text DEFAULT 'requested'::text NOT NULL,
    provider_ref text,
    failure_code text,
    adopted boolean DEFAULT false NOT NULL,
    next_generation integer DEFAULT 0 NOT NULL,
    finalized_at timestamp with time zone,
    CONSTRAINT charges_amount_check CHECK ((amount > 0)),
    CONSTRAINT charges_attempt_check CHECK ((attempt >= 0)),
    CONSTRAINT charges_capture_method_check CHECK ((capture_method = ANY (ARRAY['automatic'::text, 'manual'::text]))),
    CONSTRAINT charges_currency_check CHECK ((currency ~ '^[a-z]{3}$'::text)),
    CONSTRAINT charges_public_id_check CHECK ((public_id <> ''::text)),
    CONSTRAINT charges_purpose_check CHECK ((purpose = ANY (ARRAY['order'::text, 'balance'::text, 'partial'::text, 'tip'::text]))),
    CONSTRAINT charges_sequence_check CHECK ((sequence >= 0)),
    CONSTRAINT charges_state_check CHECK ((state = ANY (ARRAY['requested'::text, 'succeeded'::text, 'declined'::text, 'failed'::text, 'canceled'::text]))),
    CONSTRAINT initial_has_attempt CHECK (((purpose = 'order'::text) = (attempt > 0))),
    CONSTRAINT initial_has_no_sequence CHECK (((purpose = 'order'::text) = (sequence = 0))),
    CONSTRAINT open_is_not_finalized CHECK (((state = 'requested'::text) = (finalized_at IS NULL)))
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
CREATE TABLE public.oldest_version (
    only_row boolean DEFAULT true NOT NULL,
    version text NOT NULL,
    last_migration bigint NOT NULL,
    CONSTRAINT oldest_version_only_row_check CHECK (only_row)
);
CREATE TABLE public.once_stripe_cursors (
    scope text NOT NULL COLLATE pg_catalog."C",
    route text NOT NULL COLLATE pg_catalog."C",
    event_type text NOT NULL COLLATE pg_catalog."C",
    read_to bigint NOT NULL,
    earlier jsonb NOT NULL,
    since bigint DEFAULT 0 NOT NULL,
    reader text
);
CREATE TABLE public.once_stripe_intents (
    scope text NOT NULL COLLATE pg_catalog."C",
    payment_id text NOT NULL COLLATE pg_catalog."C",
    intent_id text NOT NULL COLLATE pg_catalog."C",
    generation bigint NOT NULL
);
CREATE TABLE public.once_stripe_scans (
    scope text NOT NULL COLLATE pg_catalog."C",
    version uuid DEFAULT gen_random_uuid() NOT NULL,
    read_from bigint NOT NULL,
    read_to bigint NOT NULL,
    current_at timestamp with time zone NOT NULL,
    passes_started bigint DEFAULT 0 NOT NULL,
    passes_finished bigint DEFAULT 0 NOT NULL,
    pass jsonb
);
CREATE TABLE public.once_tasks (
    name text NOT NULL COLLATE pg_catalog."C",
    due_at timestamp with time zone NOT NULL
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
    errors integer DEFAULT 0 NOT NULL,
    consented_at timestamp with time zone,
    woken_fence bigint,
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
    state_message text,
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
    retry_at timestamp with time zone DEFAULT '-infinity'::timestamp with time zone NOT NULL,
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
    provider_ref text NOT NULL,
    payment text DEFAULT ''::text NOT NULL,
    order_public_id text DEFAULT ''::text NOT NULL,
    amount bigint,
    currency text,
    note text,
    created_at timestamp with time zone,
    seen_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    finalized_at timestamp with time zone,
    CONSTRAINT orphan_has_details CHECK ((num_nulls(amount, currency, note, created_at) = ANY (ARRAY[0, 4])))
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
INSERT INTO public.api_keys VALUES ('a65361c73b5c7b382228509facf7a3ef65fdcd511b7a3fbeb54b36e3fe90e05c', DEFAULT, 'store', 'key2', false, '2026-12-27 09:44:27.728026+00', '2026-12-27 09:44:27.793248+00', NULL);
INSERT INTO public.captures OVERRIDING SYSTEM VALUE VALUES (1, 'cap_mrnqddq3jxg7pgig43rwpisxyq', 1003, 2, 'c71f8a6ae2aab47eb2d6a44ecc389df69551bfefb3de630113c4c3b83c489359', 'capture', 1000, 'usd', 'requested', 'requested through the API', 'API key key_a65361c73b5c7b382228509f', NULL, '2026-12-27 09:44:29.856778+00', NULL);
INSERT INTO public.captures OVERRIDING SYSTEM VALUE VALUES (2, 'void_kbxd2jby2p4egrqntwtqif6yfi', 1004, 4, 'bd698d1ef05d192bf1eec048b3108f3d8fa1540987c5ea0fe1b82809c0c752cf', 'void', 0, 'usd', 'requested', 'requested through the API', 'API key key_a65361c73b5c7b382228509f', NULL, '2026-12-27 09:44:29.87272+00', NULL);
INSERT INTO public.charges VALUES ('1f93a5d071ea6207ccb0f8b76acda8ca3f580a73cae6717c3989fa402176db36', 'pay_1f93a5d071ea6207ccb0f8b76a', 1001, 'ord_ndy6jpfdpqykwxjgusjagrjl62', 'order', 0, 1, 7600, 'usd', 'automatic', '', '2026-12-27 09:44:27.810114+00', 'succeeded', 'pi_3IeUe6X3Js74I9gbxgSDAWaV', NULL, false, 1, '2026-12-27 09:44:27.897636+00');
INSERT INTO public.charges VALUES ('48483558d505bc0d1516c19eb388f860c0a0692edf82cbcc1ef7bcea778fa7b4', 'pay_48483558d505bc0d1516c19eb3', 1003, 'ord_h7lwfky444wty2nuwrmnuiuxui', 'order', 0, 1, 7600, 'usd', 'manual', '', '2026-12-27 09:44:27.837105+00', 'succeeded', 'pi_3cDouwTaXF6x5JX4QDptCLsL', NULL, false, 1, '2026-12-27 09:44:27.932594+00');
INSERT INTO public.charges VALUES ('443901dca07df6d1e5d1b31ebc9f4f60fcd2b472a718d88fcc8374611f8dbe6b', 'pay_443901dca07df6d1e5d1b31ebc', 1002, 'ord_ob2fimjjh55jzk26t2yapbwlwe', 'order', 0, 1, 7600, 'usd', 'automatic', '', '2026-12-27 09:44:27.827993+00', 'succeeded', 'pi_3z0EQ39qWms4QnymA3S3sQS5', NULL, false, 1, '2026-12-27 09:44:27.937767+00');
INSERT INTO public.charges VALUES ('210dd6c0daeb23307a33ec12f289068896f425a5140ff7e5d0cf9e674fa186fe', 'pay_210dd6c0daeb23307a33ec12f2', 1004, 'ord_6nqqa4n3x5dfiuhcfuuvsgzoce', 'order', 0, 1, 7600, 'usd', 'manual', '', '2026-12-27 09:44:27.848255+00', 'succeeded', 'pi_3XMdUsXzJLgGhXUAXrWWxmDS', NULL, false, 1, '2026-12-27 09:44:27.948242+00');
INSERT INTO public.charges VALUES ('3535b5c67b7b98a9364726e0d7feef736bc8b1e318a8aea6b87589a041a362d1', 'pay_3535b5c67b7b98a9364726e0d7', 1005, 'ord_3dqwnyybnp4gohgimrq7uylasf', 'order', 0, 1, 7600, 'usd', 'automatic', '', '2026-12-27 09:44:28.354078+00', 'requested', NULL, NULL, false, 0, NULL);
INSERT INTO public.charges VALUES ('0ab9464bce13dd9ea2e60561bb59555c1bd3958bb99192a424cc229c2ace310a', 'pay_0ab9464bce13dd9ea2e60561bb', 1006, 'ord_ov35xmwvirysdcqx24lw7fxubi', 'order', 0, 1, 7600, 'usd', 'automatic', '', '2026-12-27 09:44:29.801785+00', 'requested', NULL, NULL, false, 0, NULL);
INSERT INTO public.charges VALUES ('a5565b0087145a9a76b623bdbd44713b2eb262184bd19ec3aa7e56a4bf501330', 'pay_qrqcu7mwwjfp7jpv44drdzwccn', 1001, 'ord_ndy6jpfdpqykwxjgusjagrjl62', 'tip', 1, 0, 300, 'usd', 'automatic', 'API key key_a65361c73b5c7b382228509f', '2026-12-27 09:44:29.905002+00', 'requested', NULL, NULL, false, 0, NULL);
INSERT INTO public.goose_db_version VALUES (1, 0, true, '2026-12-27 09:44:27.147888');
INSERT INTO public.goose_db_version VALUES (2, 1, true, '2026-12-27 09:44:27.157763');
INSERT INTO public.goose_db_version VALUES (3, 2, true, '2026-12-27 09:44:27.170088');
INSERT INTO public.goose_db_version VALUES (4, 3, true, '2026-12-27 09:44:27.173529');
INSERT INTO public.goose_db_version VALUES (5, 4, true, '2026-12-27 09:44:27.177051');
INSERT INTO public.goose_db_version VALUES (6, 5, true, '2026-12-27 09:44:27.199648');
INSERT INTO public.goose_db_version VALUES (7, 6, true, '2026-12-27 09:44:27.251236');
INSERT INTO public.goose_db_version VALUES (8, 7, true, '2026-12-27 09:44:27.271815');
INSERT INTO public.goose_db_version VALUES (9, 8, true, '2026-12-27 09:44:27.277675');
INSERT INTO public.goose_db_version VALUES (10, 9, true, '2026-12-27 09:44:27.286355');
INSERT INTO public.goose_db_version VALUES (11, 10, true, '2026-12-27 09:44:27.296993');
INSERT INTO public.goose_db_version VALUES (12, 11, true, '2026-12-27 09:44:27.31748');
INSERT INTO public.goose_db_version VALUES (13, 12, true, '2026-12-27 09:44:27.322932');
INSERT INTO public.goose_db_version VALUES (14, 13, true, '2026-12-27 09:44:27.324721');
INSERT INTO public.goose_db_version VALUES (15, 14, true, '2026-12-27 09:44:27.326439');
INSERT INTO public.goose_db_version VALUES (16, 15, true, '2026-12-27 09:44:27.330542');
INSERT INTO public.goose_db_version VALUES (17, 16, true, '2026-12-27 09:44:27.331821');
INSERT INTO public.goose_db_version VALUES (18, 17, true, '2026-12-27 09:44:27.332432');
INSERT INTO public.goose_db_version VALUES (19, 18, true, '2026-12-27 09:44:27.35052');
INSERT INTO public.goose_db_version VALUES (20, 19, true, '2026-12-27 09:44:27.356938');
INSERT INTO public.goose_db_version VALUES (21, 20, true, '2026-12-27 09:44:27.362035');
INSERT INTO public.goose_db_version VALUES (22, 21, true, '2026-12-27 09:44:27.362972');
INSERT INTO public.goose_db_version VALUES (23, 22, true, '2026-12-27 09:44:27.364036');
INSERT INTO public.goose_db_version VALUES (24, 23, true, '2026-12-27 09:44:27.369843');
INSERT INTO public.goose_db_version VALUES (25, 24, true, '2026-12-27 09:44:27.371338');
INSERT INTO public.goose_db_version VALUES (26, 25, true, '2026-12-27 09:44:27.372896');
INSERT INTO public.goose_db_version VALUES (27, 26, true, '2026-12-27 09:44:27.374778');
INSERT INTO public.goose_db_version VALUES (28, 27, true, '2026-12-27 09:44:27.375924');
INSERT INTO public.goose_db_version VALUES (29, 28, true, '2026-12-27 09:44:27.377307');
INSERT INTO public.goose_db_version VALUES (30, 29, true, '2026-12-27 09:44:27.389081');
INSERT INTO public.installation VALUES (true, 'cac483a82b4a', '\x173130cb9cf84723b366e6822ad8e0de2e4dc0dd1bcf4527b1b111baf6fe1000', '2026-12-27 09:44:27.176275+00', 'acct_13d11a1eb526c2b7d', false, '{key_4e2sdyyi7y6paj7kixfe3x3aba}', NULL);
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (1, 'evt_5c662ea5081b135d979f6ac0ce', 1, 'store', 'order.placed', '{"id":"evt_5c662ea5081b135d979f6ac0ce","type":"order.placed","timestamp":"2026-12-27T09:44:27.810114Z","data":{"order":"ord_ndy6jpfdpqykwxjgusjagrjl62","number":1001,"amount":7600,"currency":"usd"}}', '2026-12-27 09:44:27.836593+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (2, 'evt_b53cca5629f11f410bbef5f1fb', 2, 'store', 'order.placed', '{"id":"evt_b53cca5629f11f410bbef5f1fb","type":"order.placed","timestamp":"2026-12-27T09:44:27.827993Z","data":{"order":"ord_ob2fimjjh55jzk26t2yapbwlwe","number":1002,"amount":7600,"currency":"usd"}}', '2026-12-27 09:44:27.864038+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (3, 'evt_c6c5a0c9844efe6c34510f6705', 3, 'store', 'order.placed', '{"id":"evt_c6c5a0c9844efe6c34510f6705","type":"order.placed","timestamp":"2026-12-27T09:44:27.837105Z","data":{"order":"ord_h7lwfky444wty2nuwrmnuiuxui","number":1003,"amount":7600,"currency":"usd"}}', '2026-12-27 09:44:27.864079+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (4, 'evt_8e73eba7c6e4bdc9a1b8a8596c', 4, 'store', 'order.placed', '{"id":"evt_8e73eba7c6e4bdc9a1b8a8596c","type":"order.placed","timestamp":"2026-12-27T09:44:27.848255Z","data":{"order":"ord_6nqqa4n3x5dfiuhcfuuvsgzoce","number":1004,"amount":7600,"currency":"usd"}}', '2026-12-27 09:44:27.901326+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (5, 'evt_e8f9c90d824aa5e78233e68a1d', 5, 'store', 'order.paid', '{"id":"evt_e8f9c90d824aa5e78233e68a1d","type":"order.paid","timestamp":"2026-12-27T09:44:27.903956Z","data":{"order":"ord_ndy6jpfdpqykwxjgusjagrjl62","number":1001,"amount":7600,"currency":"usd"}}', '2026-12-27 09:44:27.914742+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (6, 'evt_e5ba2954d74fe192d3e3178b16', 6, 'store', 'order.authorized', '{"id":"evt_e5ba2954d74fe192d3e3178b16","type":"order.authorized","timestamp":"2026-12-27T09:44:27.940447Z","data":{"order":"ord_h7lwfky444wty2nuwrmnuiuxui","number":1003,"amount":7600,"currency":"usd"}}', '2026-12-27 09:44:27.950874+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (7, 'evt_87b92c66a6917972a399d55cc3', 7, 'store', 'order.paid', '{"id":"evt_87b92c66a6917972a399d55cc3","type":"order.paid","timestamp":"2026-12-27T09:44:27.947574Z","data":{"order":"ord_ob2fimjjh55jzk26t2yapbwlwe","number":1002,"amount":7600,"currency":"usd"}}', '2026-12-27 09:44:27.959698+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (8, 'evt_150c7914bc933b54a57d33fb44', 8, 'store', 'order.authorized', '{"id":"evt_150c7914bc933b54a57d33fb44","type":"order.authorized","timestamp":"2026-12-27T09:44:27.953498Z","data":{"order":"ord_6nqqa4n3x5dfiuhcfuuvsgzoce","number":1004,"amount":7600,"currency":"usd"}}', '2026-12-27 09:44:27.959721+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (9, 'evt_689d5922b3d02ae593e7ad61c6', 9, 'store', 'order.placed', '{"id":"evt_689d5922b3d02ae593e7ad61c6","type":"order.placed","timestamp":"2026-12-27T09:44:28.354078Z","data":{"order":"ord_3dqwnyybnp4gohgimrq7uylasf","number":1005,"amount":7600,"currency":"usd"}}', '2026-12-27 09:44:28.389751+00');
INSERT INTO public.merchant_events OVERRIDING SYSTEM VALUE VALUES (10, 'evt_ab6301716cf070987e705ee3c6', 10, 'store', 'order.placed', '{"id":"evt_ab6301716cf070987e705ee3c6","type":"order.placed","timestamp":"2026-12-27T09:44:29.801785Z","data":{"order":"ord_ov35xmwvirysdcqx24lw7fxubi","number":1006,"amount":7600,"currency":"usd"}}', '2026-12-27 09:44:29.810589+00');
INSERT INTO public.migration_checksums VALUES (1, 'a2e31964d7b51c537515b867ba1efe2f8dcf7352055b17672d163d4749c752c2');
INSERT INTO public.migration_checksums VALUES (2, '8ca69872a07a3038a488dfbbc8281708724ea0ee29e7f723820a4b541bda718a');
INSERT INTO public.migration_checksums VALUES (3, '15ea5a14fa3ef2493fac3868340a186015e83a92d1a4ab842cd8a49685ef693f');
INSERT INTO public.migration_checksums VALUES (4, 'f8bbf4b1f416b59dd0e97318186396194f939e9987b316c8329bce99e74194b9');
INSERT INTO public.migration_checksums VALUES (6, 'c923fb287485469e6cd0a9a1d553ec5ff79fb30752fc842ec9fe1e66d91cfdf4');
INSERT INTO public.migration_checksums VALUES (7, 'c1e9de1ad510a923526a19ea3ae2e1ab0886365b47293ee9df0ea0318e33648e');
INSERT INTO public.migration_checksums VALUES (8, '9729a2a8acf6c3aac5e0616109a4320ca554a1dd7934512e4418ab60f0feae77');
INSERT INTO public.migration_checksums VALUES (9, '751ed44941dab46aa484888b62d5982b4151e770307d0faca92b3cc9c46e46e1');
INSERT INTO public.migration_checksums VALUES (10, '8e99bf292f4fccaf17150ab7cfd973b5c4c91e7d5f27996e26fb77fdaf09abe9');
INSERT INTO public.migration_checksums VALUES (11, '426da81bf9da4dd8ea13fa2a38ffe3ca9af6dbf5ff47f2b2837dc54fb8937704');
INSERT INTO public.migration_checksums VALUES (12, '0fea25f5135b25c6c72db86ea18dce0545914c4daf7a18ea650ae57e27b90efb');
INSERT INTO public.migration_checksums VALUES (13, '9f673383a5842ffbcc919a8e24df66553fa5a690bcf3455a9df50da62886ae2e');
INSERT INTO public.migration_checksums VALUES (14, 'ee3935d3940f72866218c95767224e207913e8595af8cf607b27b17d5a38627f');
INSERT INTO public.migration_checksums VALUES (15, 'd5ece80b48c6b1b55521a853a8c3225470105346285b0e78e10cf8ec451c4199');
INSERT INTO public.migration_checksums VALUES (16, '63e122309b15520a6cad547efdeaa571f26faaaa8375e64f615ced6fbe2b254a');
INSERT INTO public.migration_checksums VALUES (17, '5f4cf564d20904cdf881bd4e09732627d58e14c065f81405b6bae74f9ec8b63a');
INSERT INTO public.migration_checksums VALUES (18, 'af6629310e1df30ee853b1b344aa1d460838a7d02f9e877c61df7713a633ef88');
INSERT INTO public.migration_checksums VALUES (19, '181d77328dd36b233c9350f87ae112fbf484b989d902d9eac628feee67b0460a');
INSERT INTO public.migration_checksums VALUES (20, '00d85fb0a18b9d9cc151b10a8fea329ee0a4e90a105bf8ebdb3777d256cb7e5c');
INSERT INTO public.migration_checksums VALUES (21, 'b0a5da52113e345f26694faf7416607466999d9e748448942e0565fc1f40adcc');
INSERT INTO public.migration_checksums VALUES (22, '3a9b8639dddcf7dc8d59d1f9aa2669778b611501c01efab8069c98415ff9764f');
INSERT INTO public.migration_checksums VALUES (23, 'c7b5d9a38b411df6b7eccc57e7843c964872f0f37127b929ebee62a6062b64fa');
INSERT INTO public.migration_checksums VALUES (24, 'd6167315f5db5d49162c94c1882e14f63fb0e61c9bd551b9e0d42a88abf8e71d');
INSERT INTO public.migration_checksums VALUES (25, '05c93c54c533f3dc3f4b593b855b76ddd0f04d96c9f505ff29455e5dfd78e2e2');
INSERT INTO public.migration_checksums VALUES (26, '0004021cfa2ac04d1c30a49a06785228ada508eab2438a273c58fb2e4fa02533');
INSERT INTO public.migration_checksums VALUES (27, '41ad697285da62a96e7c0ed490be496a5e297a15f413c2d381679257ddab38e2');
INSERT INTO public.migration_checksums VALUES (28, '640b773b76c1db8ed09861181140ef490772b86a76f8ff0944b1a97be9196ff3');
INSERT INTO public.migration_checksums VALUES (29, 'cb83b3b2eac81052ff290317891b9c53f933f0e0e32264f368cf86ea3e2af4de');
INSERT INTO public.migration_checksums VALUES (5, 'be1ebfd295d2ff28a980f6e1f5bd5da836ace714a89fb45c87798e08f7c249e7 superseded');
INSERT INTO public.oldest_version VALUES (true, '0.2.0', 18);
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'charge.captured', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'charge.failed', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'charge.succeeded', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'payment_intent.amount_capturable_updated', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'payment_intent.canceled', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'payment_intent.payment_failed', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'payment_intent.processing', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'payment_intent.requires_action', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'payment_intent.succeeded', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'charge.expired', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'charge.refunded', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'charge.refund.updated', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'charge.dispute.created', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'charge.dispute.updated', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'charge.dispute.closed', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'charge.dispute.funds_withdrawn', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'charge.dispute.funds_reinstated', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'refund.created', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_cursors VALUES ('cac483a82b4a/', 'payments', 'refund.updated', 1798364667, '[]', 1798364667, 'LUEQVIFSUQ5SGP4ONXIU6HTNZ3');
INSERT INTO public.once_stripe_scans VALUES ('', '7f075201-137b-4b9e-a8fc-efd0e8eb6946', 1798357467, 1798361067, '2026-12-27 09:44:27.176275+00', 0, 0, NULL);
INSERT INTO public.once_stripe_scans VALUES ('c91d7dfbe40b94d0', '1c03602b-1fe3-4a8c-8a25-610e3ebff431', 1798357467, 1798361067, '2026-12-27 09:44:27.176275+00', 0, 0, NULL);
INSERT INTO public.once_tasks VALUES ('stripe-events:cac483a82b4a/:2d7b8cbe', '2026-12-27 10:04:27.805752+00');
INSERT INTO public.once_tasks VALUES ('stripe-scan:c91d7dfbe40b94d0', '2026-12-27 09:54:27.806996+00');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (1, '25fb56a7abcdd27cf8c6161bc85da39f5f67a8d697850a661caaf9c3deb22b6b', '2026-12-27 09:44:27.812409+00', 'completed', 1, 'web/host/32400', 'http', '{"outcome": "succeeded", "request_id": "req_73z2qk6pkgeyojbgqx3h627ymb"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (2, '1c16a6a693a2e11fa556046e342ba3ba6e0c810d6bd9fd1b974bba6e45a2bffc', '2026-12-27 09:44:27.829921+00', 'completed', 1, 'web/host/32400', 'http', '{"outcome": "succeeded", "request_id": "req_7pt3m52yhybd333sag6or3tqdq"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (3, 'fb43dd9e47d717b1d87b8d0662dc63d7aafbff86f726bac657f923613054a35b', '2026-12-27 09:44:27.837773+00', 'completed', 1, 'web/host/32400', 'http', '{"outcome": "succeeded", "request_id": "req_gfhomae2joobip7f7aspb22nhx"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (4, 'fe151d0da46213c13a170b47efc6ab82362346d5cc5db09f1345aa79903ebd2e', '2026-12-27 09:44:27.850428+00', 'completed', 1, 'web/host/32400', 'http', '{"outcome": "succeeded", "request_id": "req_nwg5hhhqik7wergzqvaksic6ts"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (5, '1f93a5d071ea6207ccb0f8b76acda8ca3f580a73cae6717c3989fa402176db36', '2026-12-27 09:44:27.855515+00', 'claimed', 1, 'web/host/32400', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (6, '1f93a5d071ea6207ccb0f8b76acda8ca3f580a73cae6717c3989fa402176db36', '2026-12-27 09:44:27.864747+00', 'provider_call', 1, 'web/host/32400', NULL, '{"key": "cac483a82b4a.d7f316d9d32ea5d3489f33a3bc88ec98241c35e723ab077e6dcfecd564bdf7f1:create-1", "call": "create", "result": "requires_payment_method", "status": 200, "request_id": "req_ff3YYnQClxh6rK", "duration_ms": 3}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (7, '1f93a5d071ea6207ccb0f8b76acda8ca3f580a73cae6717c3989fa402176db36', '2026-12-27 09:44:27.877792+00', 'provider_call', 1, 'web/host/32400', NULL, '{"key": "cac483a82b4a.1f93a5d071ea6207ccb0f8b76acda8ca3f580a73cae6717c3989fa402176db36:confirm-pi_3IeUe6X3Js74I9gbxgSDAWaV", "call": "confirm", "result": "succeeded", "status": 200, "request_id": "req_A1tylVBcdEmgdz", "duration_ms": 10}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (8, '1f93a5d071ea6207ccb0f8b76acda8ca3f580a73cae6717c3989fa402176db36', '2026-12-27 09:44:27.882617+00', 'completed', 1, 'web/host/32400', NULL, '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (9, '48483558d505bc0d1516c19eb388f860c0a0692edf82cbcc1ef7bcea778fa7b4', '2026-12-27 09:44:27.902591+00', 'claimed', 1, 'web/host/32400', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (10, '443901dca07df6d1e5d1b31ebc9f4f60fcd2b472a718d88fcc8374611f8dbe6b', '2026-12-27 09:44:27.906398+00', 'claimed', 1, 'web/host/32400', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (11, '48483558d505bc0d1516c19eb388f860c0a0692edf82cbcc1ef7bcea778fa7b4', '2026-12-27 09:44:27.911907+00', 'provider_call', 1, 'web/host/32400', NULL, '{"key": "cac483a82b4a.91f8f23a0ed6eacc26bc66a2de51ab06aee41b5fea0785e0eb509471400c0976:create-1", "call": "create", "result": "requires_payment_method", "status": 200, "request_id": "req_lBKwmcKGzhaEau", "duration_ms": 1}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (12, '980a3e85263c1f42d1a766280cea2cdf8867a1da76113315cf60afb1dd40fcf5', '2026-12-27 09:44:27.919114+00', 'claimed', 1, 'web/host/32400', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (13, '443901dca07df6d1e5d1b31ebc9f4f60fcd2b472a718d88fcc8374611f8dbe6b', '2026-12-27 09:44:27.923675+00', 'provider_call', 1, 'web/host/32400', NULL, '{"key": "cac483a82b4a.37e0f98e12f6553e9d0e2236df451227a8cffdaf468f8e9414679a94814ab666:create-1", "call": "create", "result": "requires_payment_method", "status": 200, "request_id": "req_NlJrNDZlJ8oIIq", "duration_ms": 9}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (14, '48483558d505bc0d1516c19eb388f860c0a0692edf82cbcc1ef7bcea778fa7b4', '2026-12-27 09:44:27.923942+00', 'provider_call', 1, 'web/host/32400', NULL, '{"key": "cac483a82b4a.48483558d505bc0d1516c19eb388f860c0a0692edf82cbcc1ef7bcea778fa7b4:confirm-pi_3cDouwTaXF6x5JX4QDptCLsL", "call": "confirm", "result": "requires_capture", "status": 200, "request_id": "req_I2VYYhAkr6zFyB", "duration_ms": 5}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (15, '48483558d505bc0d1516c19eb388f860c0a0692edf82cbcc1ef7bcea778fa7b4', '2026-12-27 09:44:27.928369+00', 'completed', 1, 'web/host/32400', NULL, '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (16, '980a3e85263c1f42d1a766280cea2cdf8867a1da76113315cf60afb1dd40fcf5', '2026-12-27 09:44:27.925572+00', 'provider_call', 1, 'web/host/32400', NULL, '{"key": "980a3e85263c1f42d1a766280cea2cdf8867a1da76113315cf60afb1dd40fcf5@avuxje42ps5e.once.example", "call": "smtp", "error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (17, '980a3e85263c1f42d1a766280cea2cdf8867a1da76113315cf60afb1dd40fcf5', '2026-12-27 09:44:27.929454+00', 'waiting', 1, 'web/host/32400', NULL, '{"error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused", "reason": "mail_unavailable", "after_ms": 909}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (18, '443901dca07df6d1e5d1b31ebc9f4f60fcd2b472a718d88fcc8374611f8dbe6b', '2026-12-27 09:44:27.928242+00', 'provider_call', 1, 'web/host/32400', NULL, '{"key": "cac483a82b4a.443901dca07df6d1e5d1b31ebc9f4f60fcd2b472a718d88fcc8374611f8dbe6b:confirm-pi_3z0EQ39qWms4QnymA3S3sQS5", "call": "confirm", "result": "succeeded", "status": 200, "request_id": "req_j4Gs15lRpZmLSE"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (19, '443901dca07df6d1e5d1b31ebc9f4f60fcd2b472a718d88fcc8374611f8dbe6b', '2026-12-27 09:44:27.93203+00', 'completed', 1, 'web/host/32400', NULL, '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (20, '210dd6c0daeb23307a33ec12f289068896f425a5140ff7e5d0cf9e674fa186fe', '2026-12-27 09:44:27.93467+00', 'claimed', 1, 'web/host/32400', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (21, '210dd6c0daeb23307a33ec12f289068896f425a5140ff7e5d0cf9e674fa186fe', '2026-12-27 09:44:27.939214+00', 'provider_call', 1, 'web/host/32400', NULL, '{"key": "cac483a82b4a.f75c0cbc2948e9864eafc88704e0eff3892555fdd8ce810184f075cc61e44997:create-1", "call": "create", "result": "requires_payment_method", "status": 200, "request_id": "req_UkKwn2sySiOkf5", "duration_ms": 1}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (22, '210dd6c0daeb23307a33ec12f289068896f425a5140ff7e5d0cf9e674fa186fe', '2026-12-27 09:44:27.946007+00', 'provider_call', 1, 'web/host/32400', NULL, '{"key": "cac483a82b4a.210dd6c0daeb23307a33ec12f289068896f425a5140ff7e5d0cf9e674fa186fe:confirm-pi_3XMdUsXzJLgGhXUAXrWWxmDS", "call": "confirm", "result": "requires_capture", "status": 200, "request_id": "req_GgopMuVFJae7dl"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (23, '210dd6c0daeb23307a33ec12f289068896f425a5140ff7e5d0cf9e674fa186fe', '2026-12-27 09:44:27.947423+00', 'completed', 1, 'web/host/32400', NULL, '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (24, 'f45f47841e24333cec897a2824d2ff270b782792bd217a9c410712dccce2f430', '2026-12-27 09:44:27.958052+00', 'claimed', 1, 'web/host/32400', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (25, 'f45f47841e24333cec897a2824d2ff270b782792bd217a9c410712dccce2f430', '2026-12-27 09:44:27.961982+00', 'provider_call', 1, 'web/host/32400', NULL, '{"key": "f45f47841e24333cec897a2824d2ff270b782792bd217a9c410712dccce2f430@avuxje42ps5e.once.example", "call": "smtp", "error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (26, 'f45f47841e24333cec897a2824d2ff270b782792bd217a9c410712dccce2f430', '2026-12-27 09:44:27.966363+00', 'waiting', 1, 'web/host/32400', NULL, '{"error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused", "reason": "mail_unavailable", "after_ms": 972}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (27, 'a5e66b56e29059b951a8a4447237432b7fc376bc88eff365445623ae718997b3', '2026-12-27 09:44:28.000565+00', 'claimed', 1, 'web/host/32400', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (28, 'b10cd223d4b9f7dbeb36d1a54a7425cb43eb530d1ca3674d9d18c267a9904ed2', '2026-12-27 09:44:28.001984+00', 'claimed', 1, 'web/host/32400', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (29, 'a5e66b56e29059b951a8a4447237432b7fc376bc88eff365445623ae718997b3', '2026-12-27 09:44:28.001636+00', 'provider_call', 1, 'web/host/32400', NULL, '{"key": "a5e66b56e29059b951a8a4447237432b7fc376bc88eff365445623ae718997b3@avuxje42ps5e.once.example", "call": "smtp", "error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (30, 'a5e66b56e29059b951a8a4447237432b7fc376bc88eff365445623ae718997b3', '2026-12-27 09:44:28.003401+00', 'waiting', 1, 'web/host/32400', NULL, '{"error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused", "reason": "mail_unavailable", "after_ms": 752}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (31, 'b10cd223d4b9f7dbeb36d1a54a7425cb43eb530d1ca3674d9d18c267a9904ed2', '2026-12-27 09:44:28.005679+00', 'provider_call', 1, 'web/host/32400', NULL, '{"key": "b10cd223d4b9f7dbeb36d1a54a7425cb43eb530d1ca3674d9d18c267a9904ed2@avuxje42ps5e.once.example", "call": "smtp", "error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (32, 'b10cd223d4b9f7dbeb36d1a54a7425cb43eb530d1ca3674d9d18c267a9904ed2', '2026-12-27 09:44:28.006954+00', 'waiting', 1, 'web/host/32400', NULL, '{"error": "connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused", "reason": "mail_unavailable", "after_ms": 804}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (33, '9bde281b92cd82f1d7a31301ea6e801aff22f266fda6df0d6fa1cd8361165154', '2026-12-27 09:44:28.355405+00', 'completed', 1, 'web/host/32434', 'http', '{"outcome": "succeeded", "request_id": "req_5bglkzwucggum43kus5jolwrmi"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (34, '3535b5c67b7b98a9364726e0d7feef736bc8b1e318a8aea6b87589a041a362d1', '2026-12-27 09:44:28.765136+00', 'claimed', 1, 'worker/host/32467', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (35, '3535b5c67b7b98a9364726e0d7feef736bc8b1e318a8aea6b87589a041a362d1', '2026-12-27 09:44:28.782535+00', 'provider_call', 1, 'worker/host/32467', NULL, '{"key": "cac483a82b4a.9b93f88e41250e4ce71e029d89470d5a99a3dbef3482fa642790569568c7cdac:create-1", "call": "create", "result": "requires_payment_method", "status": 200, "request_id": "req_izmXlBzdy9LzBk", "duration_ms": 12}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (36, '91af230a7bba3208dc17953956f9dc5019a143d075465ed3715aadee33d539a4', '2026-12-27 09:44:29.28196+00', 'completed', 1, 'web/host/32505', 'http', '{"outcome": "succeeded", "request_id": "req_6y7gnwtuz6labfa5wthzva24u3"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (37, '723f59472fbc6fe6fe746525467cda182e4609538c9c656af21a28dd219fb83f', '2026-12-27 09:44:29.740813+00', 'claimed', 1, 'worker/host/32535', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (38, 'a5e66b56e29059b951a8a4447237432b7fc376bc88eff365445623ae718997b3', '2026-12-27 09:44:29.745025+00', 'swept', 1, NULL, 'sweeper', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (39, 'b10cd223d4b9f7dbeb36d1a54a7425cb43eb530d1ca3674d9d18c267a9904ed2', '2026-12-27 09:44:29.745252+00', 'swept', 1, NULL, 'sweeper', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (40, '980a3e85263c1f42d1a766280cea2cdf8867a1da76113315cf60afb1dd40fcf5', '2026-12-27 09:44:29.745258+00', 'swept', 1, NULL, 'sweeper', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (41, 'f45f47841e24333cec897a2824d2ff270b782792bd217a9c410712dccce2f430', '2026-12-27 09:44:29.745262+00', 'swept', 1, NULL, 'sweeper', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (42, 'f45f47841e24333cec897a2824d2ff270b782792bd217a9c410712dccce2f430', '2026-12-27 09:44:29.765546+00', 'claimed', 2, 'worker/host/32535', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (43, 'a5e66b56e29059b951a8a4447237432b7fc376bc88eff365445623ae718997b3', '2026-12-27 09:44:29.769281+00', 'claimed', 2, 'worker/host/32535', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (44, 'b10cd223d4b9f7dbeb36d1a54a7425cb43eb530d1ca3674d9d18c267a9904ed2', '2026-12-27 09:44:29.769494+00', 'claimed', 2, 'worker/host/32535', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (45, '980a3e85263c1f42d1a766280cea2cdf8867a1da76113315cf60afb1dd40fcf5', '2026-12-27 09:44:29.769525+00', 'claimed', 2, 'worker/host/32535', 'queue', NULL);
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (46, '723f59472fbc6fe6fe746525467cda182e4609538c9c656af21a28dd219fb83f', '2026-12-27 09:44:29.76212+00', 'provider_call', 1, 'worker/host/32535', NULL, '{"key": "", "call": "retrieve", "result": "succeeded", "status": 200, "request_id": "req_I58HVs5OJHrWKN", "duration_ms": 20}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (47, '723f59472fbc6fe6fe746525467cda182e4609538c9c656af21a28dd219fb83f', '2026-12-27 09:44:29.764861+00', 'provider_call', 1, 'worker/host/32535', NULL, '{"key": "", "call": "find", "result": "0 listed", "status": 200, "duration_ms": 2}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (48, 'e6814633aadfebd06c62bb72e7c878daebb11c884900646b40b43ca4476b5e3b', '2026-12-27 09:44:29.80265+00', 'completed', 1, 'web/host/32505', 'http', '{"outcome": "succeeded", "request_id": "req_vpqpy2td5qd7vvazsfplb3vv3d"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (49, 'ad4aa113b3e9ebdf9f1bb3e0a6339f23aa7368b65b19bf4d7c5799d3f395b708', '2026-12-27 09:44:29.844656+00', 'completed', 1, 'web/host/32505', 'http', '{"outcome": "succeeded", "request_id": "req_szsotuq2ewt4mp36wkt2e2wrdy"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (50, '993d49b8392875b18f74a7314699e435656128226583704a1369c4bf6b8418e6', '2026-12-27 09:44:29.858044+00', 'completed', 1, 'web/host/32505', 'http', '{"outcome": "succeeded", "request_id": "req_ylhhdjfxgmdkoy2lqhxg4n43hy"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (51, 'c04c6b05644d83291686ac3f7b56c81ee2510357b5f4fa4c300c301c370c2f3a', '2026-12-27 09:44:29.878178+00', 'completed', 1, 'web/host/32505', 'http', '{"outcome": "succeeded", "request_id": "req_dlx2tpdy5e6zenvw2bbmwnphu2"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (52, 'abd711ef234cedcda0063935977ff977513e4fbe06a7e785c7abcd134320453e', '2026-12-27 09:44:29.892795+00', 'completed', 1, 'web/host/32505', 'http', '{"outcome": "succeeded", "request_id": "req_ajdtknpyhl3noj4tg5vx4ezogw"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (53, 'edf17ab6d715a7e5ebd620c95fc4ca4f487e6ddb1260a97fdacae6d6553c13b1', '2026-12-27 09:44:29.911222+00', 'completed', 1, 'web/host/32505', 'http', '{"outcome": "succeeded", "request_id": "req_mkrzr6brhtx7uwcklrf4rpj2jw"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (54, 'd38a9738777efe1d63ddeb1b0de4d1bfa381ca76407da9895c08c4ad50def432', '2026-12-27 09:44:30.25678+00', 'completed', 1, 'reconcile/host/32564', 'reconcile', '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (55, 'b3aa963dfa93bacb1000bbd34a21af73f81fd9e9007e2e2abe658cf66dcec8a9', '2026-12-27 09:44:30.259177+00', 'completed', 1, 'reconcile/host/32564', 'reconcile', '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (56, '2dbbbe9c9ffe1f3c1859e39be3d24a791f02175bdb6b77ae530a367453161ec9', '2026-12-27 09:44:30.262424+00', 'completed', 1, 'reconcile/host/32564', 'reconcile', '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (57, '28dac6f51fcb24b27f9bf53bb96bb43246652a1d407d1df1363f09951f3fac8e', '2026-12-27 09:44:30.26431+00', 'completed', 1, 'reconcile/host/32564', 'reconcile', '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (58, 'a12d6ad1856458b376b155170ec0cf824825b2c036f6e35bf333c49bbbaffd56', '2026-12-27 09:44:30.970775+00', 'completed', 1, 'reconcile/host/32564', 'reconcile', '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (59, '0aabd023ca725df70707577b6152adc54a6a0e770c7c86967c4c0856cd3410ab', '2026-12-27 09:44:31.676653+00', 'completed', 1, 'reconcile/host/32564', 'reconcile', '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (60, '0f844df659122509b226f3c419d64cc5d704c92d315d758adb6c2fb8b957054e', '2026-12-27 09:44:31.682375+00', 'completed', 1, 'reconcile/host/32564', 'reconcile', '{"outcome": "succeeded"}');
INSERT INTO public.operation_events OVERRIDING SYSTEM VALUE VALUES (61, 'be103513de87fec89172d6c097477fbf3db0ca21369c7a7d8c227da932ce8c3a', '2026-12-27 09:44:31.687824+00', 'completed', 1, 'reconcile/host/32564', 'reconcile', '{"outcome": "succeeded"}');
INSERT INTO public.operations VALUES ('25fb56a7abcdd27cf8c6161bc85da39f5f67a8d697850a661caaf9c3deb22b6b', 'http-request', '{"key": "paid", "scope": "store", "endpoint": "POST /api/v1/orders"}', 'merchant', 'store', '{"name": "hmac_tbv4d4jquveenf5oewnubqnzis", "email": "hmac_caqaxhokzmarox2javrt6xkrzu", "lines": [{"sku": "wall-clock", "quantity": 1}], "capture_method": "automatic", "payment_method": "pm_card_visa"}', '610ec5451126a8f36014cb130c0119b7eca563987ef86c7c53f6778f0eae2697', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"ord_ndy6jpfdpqykwxjgusjagrjl62\",\"number\":1001,\"state\":\"placed\",\"total\":7600,\"amount_captured\":0,\"currency\":\"usd\",\"email\":\"paid@example.com\",\"name\":\"Ada\",\"lines\":[{\"sku\":\"wall-clock\",\"name\":\"Wall clock\",\"unit_price\":7600,\"quantity\":1}],\"placed_at\":\"2026-12-27T09:44:27.800364Z\",\"url\":\"http://127.0.0.1:35711/orders/ord_ndy6jpfdpqykwxjgusjagrjl62\",\"charges\":\"/api/v1/orders/ord_ndy6jpfdpqykwxjgusjagrjl62/charges\",\"self\":\"/api/v1/orders/ord_ndy6jpfdpqykwxjgusjagrjl62\"}", "status": 201, "location": "/api/v1/orders/ord_ndy6jpfdpqykwxjgusjagrjl62", "request_id": "req_73z2qk6pkgeyojbgqx3h627ymb", "content_type": "application/json; charset=utf-8"}', '/api/v1/orders/ord_ndy6jpfdpqykwxjgusjagrjl62', 1, 0, 0, 0, 0, '2026-12-27 09:44:27.796506+00', '2026-12-27 09:44:27.812409+00', NULL, NULL, '2026-12-27 09:44:27.812409+00', '2026-12-28 09:44:27.812409+00', 0, NULL, NULL);
INSERT INTO public.operations VALUES ('1c16a6a693a2e11fa556046e342ba3ba6e0c810d6bd9fd1b974bba6e45a2bffc', 'http-request', '{"key": "unshipped", "scope": "store", "endpoint": "POST /api/v1/orders"}', 'merchant', 'store', '{"name": "hmac_y5r6ihdfyf5h7gmsrbz5votb77", "email": "hmac_gwhfiv5bpx5jkzptijzhwgxzit", "lines": [{"sku": "wall-clock", "quantity": 1}], "capture_method": "automatic", "payment_method": "pm_card_visa"}', '92d62e22120867578813d0fa04055354b0716d453ba8d5d348cfb2ac4f2b6aa7', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"ord_ob2fimjjh55jzk26t2yapbwlwe\",\"number\":1002,\"state\":\"placed\",\"total\":7600,\"amount_captured\":0,\"currency\":\"usd\",\"email\":\"unshipped@example.com\",\"name\":\"Ada\",\"lines\":[{\"sku\":\"wall-clock\",\"name\":\"Wall clock\",\"unit_price\":7600,\"quantity\":1}],\"placed_at\":\"2026-12-27T09:44:27.825717Z\",\"url\":\"http://127.0.0.1:35711/orders/ord_ob2fimjjh55jzk26t2yapbwlwe\",\"charges\":\"/api/v1/orders/ord_ob2fimjjh55jzk26t2yapbwlwe/charges\",\"self\":\"/api/v1/orders/ord_ob2fimjjh55jzk26t2yapbwlwe\"}", "status": 201, "location": "/api/v1/orders/ord_ob2fimjjh55jzk26t2yapbwlwe", "request_id": "req_7pt3m52yhybd333sag6or3tqdq", "content_type": "application/json; charset=utf-8"}', '/api/v1/orders/ord_ob2fimjjh55jzk26t2yapbwlwe', 1, 0, 0, 0, 0, '2026-12-27 09:44:27.820063+00', '2026-12-27 09:44:27.829921+00', NULL, NULL, '2026-12-27 09:44:27.829921+00', '2026-12-28 09:44:27.829921+00', 0, NULL, NULL);
INSERT INTO public.operations VALUES ('fb43dd9e47d717b1d87b8d0662dc63d7aafbff86f726bac657f923613054a35b', 'http-request', '{"key": "capture", "scope": "store", "endpoint": "POST /api/v1/orders"}', 'merchant', 'store', '{"name": "hmac_ii6s7nzfsfxgg3nquduyeslztn", "email": "hmac_lxzl6imktxy2oobyifqxxas5wd", "lines": [{"sku": "wall-clock", "quantity": 1}], "capture_method": "manual", "payment_method": "pm_card_visa"}', '18bf2427f73ade8deb1d82a55b1ea7fc70919c0a1a9a908c4092a75ce3c9c12e', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"ord_h7lwfky444wty2nuwrmnuiuxui\",\"number\":1003,\"state\":\"placed\",\"total\":7600,\"amount_captured\":0,\"currency\":\"usd\",\"email\":\"capture@example.com\",\"name\":\"Ada\",\"lines\":[{\"sku\":\"wall-clock\",\"name\":\"Wall clock\",\"unit_price\":7600,\"quantity\":1}],\"placed_at\":\"2026-12-27T09:44:27.835705Z\",\"url\":\"http://127.0.0.1:35711/orders/ord_h7lwfky444wty2nuwrmnuiuxui\",\"charges\":\"/api/v1/orders/ord_h7lwfky444wty2nuwrmnuiuxui/charges\",\"self\":\"/api/v1/orders/ord_h7lwfky444wty2nuwrmnuiuxui\"}", "status": 201, "location": "/api/v1/orders/ord_h7lwfky444wty2nuwrmnuiuxui", "request_id": "req_gfhomae2joobip7f7aspb22nhx", "content_type": "application/json; charset=utf-8"}', '/api/v1/orders/ord_h7lwfky444wty2nuwrmnuiuxui', 1, 0, 0, 0, 0, '2026-12-27 09:44:27.835055+00', '2026-12-27 09:44:27.837773+00', NULL, NULL, '2026-12-27 09:44:27.837773+00', '2026-12-28 09:44:27.837773+00', 0, NULL, NULL);
INSERT INTO public.operations VALUES ('1f93a5d071ea6207ccb0f8b76acda8ca3f580a73cae6717c3989fa402176db36', 'charge', '{"attempt": 1, "orderId": "ord_ndy6jpfdpqykwxjgusjagrjl62"}', 'order', '1001', '{"amount": 7600, "method": {"shop_url": "http://127.0.0.1:35711", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "attempt": 1, "currency": "usd", "metadata": {"order_id": "ord_ndy6jpfdpqykwxjgusjagrjl62"}, "order_id": 1001, "return_url": "http://127.0.0.1:35711/orders/ord_ndy6jpfdpqykwxjgusjagrjl62/return", "description": "Order ord_ndy6jpfdpqykwxjgusjagrjl62", "order_public_id": "ord_ndy6jpfdpqykwxjgusjagrjl62", "payment_method_types": ["card"]}', 'd077da5b05ee58ad4aaedc5d574c4a7beea25dcc00063a2bfef02b993d474660', NULL, 'done', NULL, '2026-12-27 10:14:27.820612+00', 1, NULL, NULL, NULL, false, false, 'pi_3IeUe6X3Js74I9gbxgSDAWaV', NULL, 'succeeded', '{"amount": 7600, "charge": "ch_3eo5EZyEgujamEODUYkjlJlm", "currency": "usd", "payment_intent": "pi_3IeUe6X3Js74I9gbxgSDAWaV", "next_generation": 1}', NULL, 1, 1, 0, 0, 0, '2026-12-27 09:44:27.810114+00', '2026-12-27 09:44:27.882617+00', '2026-12-27 09:44:27.855515+00', '2026-12-27 09:44:27.855515+00', '2026-12-27 09:44:27.882617+00', NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('48483558d505bc0d1516c19eb388f860c0a0692edf82cbcc1ef7bcea778fa7b4', 'charge', '{"attempt": 1, "orderId": "ord_h7lwfky444wty2nuwrmnuiuxui"}', 'order', '1003', '{"amount": 7600, "method": {"shop_url": "http://127.0.0.1:35711", "capture_method": "manual", "payment_method": "pm_card_visa"}, "attempt": 1, "currency": "usd", "metadata": {"order_id": "ord_h7lwfky444wty2nuwrmnuiuxui"}, "order_id": 1003, "return_url": "http://127.0.0.1:35711/orders/ord_h7lwfky444wty2nuwrmnuiuxui/return", "description": "Order ord_h7lwfky444wty2nuwrmnuiuxui", "capture_method": "manual", "order_public_id": "ord_h7lwfky444wty2nuwrmnuiuxui", "payment_method_types": ["card"]}', '5e4857797978631e44bdac2de11315a20271a4aec6c1431be3decc283904aeaf', NULL, 'done', NULL, '2026-12-27 10:14:27.845687+00', 1, NULL, NULL, NULL, false, false, 'pi_3cDouwTaXF6x5JX4QDptCLsL', NULL, 'succeeded', '{"amount": 7600, "charge": "ch_3b0hs8hz8IHV8adwExeGyFin", "status": "authorized", "currency": "usd", "payment_intent": "pi_3cDouwTaXF6x5JX4QDptCLsL", "next_generation": 1}', NULL, 1, 1, 0, 0, 0, '2026-12-27 09:44:27.837105+00', '2026-12-27 09:44:27.928369+00', '2026-12-27 09:44:27.902591+00', '2026-12-27 09:44:27.902591+00', '2026-12-27 09:44:27.928369+00', NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('443901dca07df6d1e5d1b31ebc9f4f60fcd2b472a718d88fcc8374611f8dbe6b', 'charge', '{"attempt": 1, "orderId": "ord_ob2fimjjh55jzk26t2yapbwlwe"}', 'order', '1002', '{"amount": 7600, "method": {"shop_url": "http://127.0.0.1:35711", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "attempt": 1, "currency": "usd", "metadata": {"order_id": "ord_ob2fimjjh55jzk26t2yapbwlwe"}, "order_id": 1002, "return_url": "http://127.0.0.1:35711/orders/ord_ob2fimjjh55jzk26t2yapbwlwe/return", "description": "Order ord_ob2fimjjh55jzk26t2yapbwlwe", "order_public_id": "ord_ob2fimjjh55jzk26t2yapbwlwe", "payment_method_types": ["card"]}', 'fafaa947d87c803c5ebcb1f574c9b6a28ffd49715f56a94f02c9da778c6b3d8a', NULL, 'done', NULL, '2026-12-27 10:14:27.845311+00', 1, NULL, NULL, NULL, false, false, 'pi_3z0EQ39qWms4QnymA3S3sQS5', NULL, 'succeeded', '{"amount": 7600, "charge": "ch_3zb1M5jwkE5uzF2pNwgBP1ov", "currency": "usd", "payment_intent": "pi_3z0EQ39qWms4QnymA3S3sQS5", "next_generation": 1}', NULL, 1, 1, 0, 0, 0, '2026-12-27 09:44:27.827993+00', '2026-12-27 09:44:27.93203+00', '2026-12-27 09:44:27.906398+00', '2026-12-27 09:44:27.906398+00', '2026-12-27 09:44:27.93203+00', NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('fe151d0da46213c13a170b47efc6ab82362346d5cc5db09f1345aa79903ebd2e', 'http-request', '{"key": "void", "scope": "store", "endpoint": "POST /api/v1/orders"}', 'merchant', 'store', '{"name": "hmac_hmz4w7j5ruuwxnniyhogsuqeik", "email": "hmac_dsfuvecmc3maki7lf5qnlvrmxx", "lines": [{"sku": "wall-clock", "quantity": 1}], "capture_method": "manual", "payment_method": "pm_card_visa"}', '690a686261b02a098de413961697c91df9f49aa96617f539aaf90c8f56578e20', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"ord_6nqqa4n3x5dfiuhcfuuvsgzoce\",\"number\":1004,\"state\":\"placed\",\"total\":7600,\"amount_captured\":0,\"currency\":\"usd\",\"email\":\"void@example.com\",\"name\":\"Ada\",\"lines\":[{\"sku\":\"wall-clock\",\"name\":\"Wall clock\",\"unit_price\":7600,\"quantity\":1}],\"placed_at\":\"2026-12-27T09:44:27.846446Z\",\"url\":\"http://127.0.0.1:35711/orders/ord_6nqqa4n3x5dfiuhcfuuvsgzoce\",\"charges\":\"/api/v1/orders/ord_6nqqa4n3x5dfiuhcfuuvsgzoce/charges\",\"self\":\"/api/v1/orders/ord_6nqqa4n3x5dfiuhcfuuvsgzoce\"}", "status": 201, "location": "/api/v1/orders/ord_6nqqa4n3x5dfiuhcfuuvsgzoce", "request_id": "req_nwg5hhhqik7wergzqvaksic6ts", "content_type": "application/json; charset=utf-8"}', '/api/v1/orders/ord_6nqqa4n3x5dfiuhcfuuvsgzoce', 1, 0, 0, 0, 0, '2026-12-27 09:44:27.842723+00', '2026-12-27 09:44:27.850428+00', NULL, NULL, '2026-12-27 09:44:27.850428+00', '2026-12-28 09:44:27.850428+00', 0, NULL, NULL);
INSERT INTO public.operations VALUES ('210dd6c0daeb23307a33ec12f289068896f425a5140ff7e5d0cf9e674fa186fe', 'charge', '{"attempt": 1, "orderId": "ord_6nqqa4n3x5dfiuhcfuuvsgzoce"}', 'order', '1004', '{"amount": 7600, "method": {"shop_url": "http://127.0.0.1:35711", "capture_method": "manual", "payment_method": "pm_card_visa"}, "attempt": 1, "currency": "usd", "metadata": {"order_id": "ord_6nqqa4n3x5dfiuhcfuuvsgzoce"}, "order_id": 1004, "return_url": "http://127.0.0.1:35711/orders/ord_6nqqa4n3x5dfiuhcfuuvsgzoce/return", "description": "Order ord_6nqqa4n3x5dfiuhcfuuvsgzoce", "capture_method": "manual", "order_public_id": "ord_6nqqa4n3x5dfiuhcfuuvsgzoce", "payment_method_types": ["card"]}', 'a9b91f3ace95597b91fa40f3b8124b6e88c815b29b3a25a06eb6bac11b549daa', NULL, 'done', NULL, '2026-12-27 10:14:27.891819+00', 1, NULL, NULL, NULL, false, false, 'pi_3XMdUsXzJLgGhXUAXrWWxmDS', NULL, 'succeeded', '{"amount": 7600, "charge": "ch_30fl5r6nj9n23muut6kXDUWp", "status": "authorized", "currency": "usd", "payment_intent": "pi_3XMdUsXzJLgGhXUAXrWWxmDS", "next_generation": 1}', NULL, 1, 1, 0, 0, 0, '2026-12-27 09:44:27.848255+00', '2026-12-27 09:44:27.947423+00', '2026-12-27 09:44:27.93467+00', '2026-12-27 09:44:27.93467+00', '2026-12-27 09:44:27.947423+00', NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('f45f47841e24333cec897a2824d2ff270b782792bd217a9c410712dccce2f430', 'receipt-email', '{"orderId": "ord_h7lwfky444wty2nuwrmnuiuxui", "template": "authorized", "reference": ""}', 'order', '1003', '{"receipt": "authorized", "order_id": 1003, "order_public_id": "ord_h7lwfky444wty2nuwrmnuiuxui"}', '8749ae25f34fd3294dc944fe9b5a2491d6e0514211e94d3531050369a8df6923', NULL, 'running', '2026-12-27 09:45:19.765546+00', '2026-12-27 10:14:27.947265+00', 2, 'worker/host/32535', 'mail_unavailable', 'connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused', false, false, NULL, '{"email": {}}', NULL, NULL, NULL, 2, 1, 0, 0, 0, '2026-12-27 09:44:27.940447+00', '2026-12-27 09:44:29.765546+00', '2026-12-27 09:44:29.765546+00', '2026-12-27 09:44:27.958052+00', NULL, NULL, 1, NULL, NULL);
INSERT INTO public.operations VALUES ('a5e66b56e29059b951a8a4447237432b7fc376bc88eff365445623ae718997b3', 'receipt-email', '{"orderId": "ord_ob2fimjjh55jzk26t2yapbwlwe", "template": "paid", "reference": ""}', 'order', '1002', '{"receipt": "paid", "order_id": 1002, "order_public_id": "ord_ob2fimjjh55jzk26t2yapbwlwe"}', '92d94a98485fb112c33d4922e75836474f5f94da7f0f9c703948ea51ce2b0b3e', NULL, 'running', '2026-12-27 09:45:19.769281+00', '2026-12-27 10:14:27.957885+00', 2, 'worker/host/32535', 'mail_unavailable', 'connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused', false, false, NULL, '{"email": {}}', NULL, NULL, NULL, 2, 1, 0, 0, 0, '2026-12-27 09:44:27.947574+00', '2026-12-27 09:44:29.769281+00', '2026-12-27 09:44:29.769281+00', '2026-12-27 09:44:28.000565+00', NULL, NULL, 1, NULL, NULL);
INSERT INTO public.operations VALUES ('b10cd223d4b9f7dbeb36d1a54a7425cb43eb530d1ca3674d9d18c267a9904ed2', 'receipt-email', '{"orderId": "ord_6nqqa4n3x5dfiuhcfuuvsgzoce", "template": "authorized", "reference": ""}', 'order', '1004', '{"receipt": "authorized", "order_id": 1004, "order_public_id": "ord_6nqqa4n3x5dfiuhcfuuvsgzoce"}', '891ba923a4c2c71ae56f5cfb59c6b0eb860c9827845996f65275e2995b5f6295', NULL, 'running', '2026-12-27 09:45:19.769494+00', '2026-12-27 10:14:27.958029+00', 2, 'worker/host/32535', 'mail_unavailable', 'connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused', false, false, NULL, '{"email": {}}', NULL, NULL, NULL, 2, 1, 0, 0, 0, '2026-12-27 09:44:27.953498+00', '2026-12-27 09:44:29.769494+00', '2026-12-27 09:44:29.769494+00', '2026-12-27 09:44:28.001984+00', NULL, NULL, 1, NULL, NULL);
INSERT INTO public.operations VALUES ('980a3e85263c1f42d1a766280cea2cdf8867a1da76113315cf60afb1dd40fcf5', 'receipt-email', '{"orderId": "ord_ndy6jpfdpqykwxjgusjagrjl62", "template": "paid", "reference": ""}', 'order', '1001', '{"receipt": "paid", "order_id": 1001, "order_public_id": "ord_ndy6jpfdpqykwxjgusjagrjl62"}', 'feaa4b6c5ecc7db9229b92d8de4044ed0e9e4317b59c94653a6881a2ebf1cdb9', NULL, 'running', '2026-12-27 09:45:19.769525+00', '2026-12-27 10:14:27.910837+00', 2, 'worker/host/32535', 'mail_unavailable', 'connecting to the mail server: dial tcp 127.0.0.1:1: connect: connection refused', false, false, NULL, '{"email": {}}', NULL, NULL, NULL, 2, 1, 0, 0, 0, '2026-12-27 09:44:27.903956+00', '2026-12-27 09:44:29.769525+00', '2026-12-27 09:44:29.769525+00', '2026-12-27 09:44:27.919114+00', NULL, NULL, 1, NULL, NULL);
INSERT INTO public.operations VALUES ('9bde281b92cd82f1d7a31301ea6e801aff22f266fda6df0d6fa1cd8361165154', 'http-request', '{"key": "crashed", "scope": "store", "endpoint": "POST /api/v1/orders"}', 'merchant', 'store', '{"name": "hmac_spo2n4nbpvnaqqsxi6hnbqtoqy", "email": "hmac_tazizfwiytmkg7df7mon5rc73b", "lines": [{"sku": "wall-clock", "quantity": 1}], "capture_method": "automatic", "payment_method": "pm_card_visa"}', '17e68d460cc4a75b3d84b987afda11ba9abf260d3110ad96d1e118543a805732', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"ord_3dqwnyybnp4gohgimrq7uylasf\",\"number\":1005,\"state\":\"placed\",\"total\":7600,\"amount_captured\":0,\"currency\":\"usd\",\"email\":\"crashed@example.com\",\"name\":\"Ada\",\"lines\":[{\"sku\":\"wall-clock\",\"name\":\"Wall clock\",\"unit_price\":7600,\"quantity\":1}],\"placed_at\":\"2026-12-27T09:44:28.351157Z\",\"url\":\"http://127.0.0.1:35711/orders/ord_3dqwnyybnp4gohgimrq7uylasf\",\"charges\":\"/api/v1/orders/ord_3dqwnyybnp4gohgimrq7uylasf/charges\",\"self\":\"/api/v1/orders/ord_3dqwnyybnp4gohgimrq7uylasf\"}", "status": 201, "location": "/api/v1/orders/ord_3dqwnyybnp4gohgimrq7uylasf", "request_id": "req_5bglkzwucggum43kus5jolwrmi", "content_type": "application/json; charset=utf-8"}', '/api/v1/orders/ord_3dqwnyybnp4gohgimrq7uylasf', 1, 0, 0, 0, 0, '2026-12-27 09:44:28.347441+00', '2026-12-27 09:44:28.355405+00', NULL, NULL, '2026-12-27 09:44:28.355405+00', '2026-12-28 09:44:28.355405+00', 0, NULL, NULL);
INSERT INTO public.operations VALUES ('3535b5c67b7b98a9364726e0d7feef736bc8b1e318a8aea6b87589a041a362d1', 'charge', '{"attempt": 1, "orderId": "ord_3dqwnyybnp4gohgimrq7uylasf"}', 'order', '1005', '{"amount": 7600, "method": {"shop_url": "http://127.0.0.1:35711", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "attempt": 1, "currency": "usd", "metadata": {"order_id": "ord_3dqwnyybnp4gohgimrq7uylasf"}, "order_id": 1005, "return_url": "http://127.0.0.1:35711/orders/ord_3dqwnyybnp4gohgimrq7uylasf/return", "description": "Order ord_3dqwnyybnp4gohgimrq7uylasf", "order_public_id": "ord_3dqwnyybnp4gohgimrq7uylasf", "payment_method_types": ["card"]}', '31dd1c4dd9aa28f900004048fa28e866880450120fc86c493596e72cead41613', NULL, 'running', '2026-12-27 09:45:18.788537+00', '2026-12-27 10:14:28.36704+00', 1, 'worker/host/32467', NULL, NULL, false, false, 'pi_3XcSxMZcKjR09masTtbMhAlq', '{"charge": {"account": "", "payment": "ord_3dqwnyybnp4gohgimrq7uylasf", "generation": 2, "payment_intent": "pi_3XcSxMZcKjR09masTtbMhAlq"}}', NULL, NULL, NULL, 1, 0, 0, 0, 0, '2026-12-27 09:44:28.354078+00', '2026-12-27 09:44:28.788537+00', '2026-12-27 09:44:28.765136+00', NULL, NULL, NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('723f59472fbc6fe6fe746525467cda182e4609538c9c656af21a28dd219fb83f', 'refund', '{"orderId": "ord_ndy6jpfdpqykwxjgusjagrjl62", "refundId": "rfd_3z3ewka2mtu3a67ty3qairppac"}', 'order', '1001', '{"amount": 500, "currency": "usd", "order_id": 1001, "refund_id": "rfd_3z3ewka2mtu3a67ty3qairppac", "payment_intent": "pi_3IeUe6X3Js74I9gbxgSDAWaV", "order_public_id": "ord_ndy6jpfdpqykwxjgusjagrjl62"}', 'd59092d4d37a8475b3a1f978144fd2d3bcd403257c261c605734367a1858e29c', NULL, 'running', '2026-12-27 09:45:19.767637+00', '2026-12-27 10:14:29.270391+00', 1, 'worker/host/32535', NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 1, 0, 0, 0, 0, '2026-12-27 09:44:29.270391+00', '2026-12-27 09:44:29.767637+00', '2026-12-27 09:44:29.740813+00', NULL, NULL, NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('91af230a7bba3208dc17953956f9dc5019a143d075465ed3715aadee33d539a4', 'http-request', '{"key": "crashed", "scope": "store", "endpoint": "POST /api/v1/charges/pay_1f93a5d071ea6207ccb0f8b76a/refunds"}', 'merchant', 'store', '{"amount": 500}', '0780491803d7a0848aa262e346d8b1a3d7cfa31fe7655948de034ec7c10f84d0', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"rfd_3z3ewka2mtu3a67ty3qairppac\",\"order\":\"/api/v1/orders/ord_ndy6jpfdpqykwxjgusjagrjl62\",\"charge\":\"/api/v1/charges/pay_1f93a5d071ea6207ccb0f8b76a\",\"state\":\"requested\",\"amount\":500,\"currency\":\"usd\",\"reason\":\"requested through the API\",\"created_at\":\"2026-12-27T09:44:29.278242Z\",\"operation\":\"/api/v1/operations/723f59472fbc6fe6fe746525467cda182e4609538c9c656af21a28dd219fb83f\",\"self\":\"/api/v1/refunds/rfd_3z3ewka2mtu3a67ty3qairppac\"}", "status": 202, "location": "/api/v1/refunds/rfd_3z3ewka2mtu3a67ty3qairppac", "request_id": "req_6y7gnwtuz6labfa5wthzva24u3", "content_type": "application/json; charset=utf-8"}', '/api/v1/refunds/rfd_3z3ewka2mtu3a67ty3qairppac', 1, 0, 0, 0, 0, '2026-12-27 09:44:29.260456+00', '2026-12-27 09:44:29.28196+00', NULL, NULL, '2026-12-27 09:44:29.28196+00', '2026-12-28 09:44:29.28196+00', 0, NULL, NULL);
INSERT INTO public.operations VALUES ('e6814633aadfebd06c62bb72e7c878daebb11c884900646b40b43ca4476b5e3b', 'http-request', '{"key": "queued", "scope": "store", "endpoint": "POST /api/v1/orders"}', 'merchant', 'store', '{"name": "hmac_44dvaiemh5azt6sgc2tkriel24", "email": "hmac_uly2lahglwp2rck5ezah3r3n5z", "lines": [{"sku": "wall-clock", "quantity": 1}], "capture_method": "automatic", "payment_method": "pm_card_visa"}', 'bd4d531f0c9a735f9c74cda8058c862cf6ee7b057af86bef3c41ba23d6f5ac73', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"ord_ov35xmwvirysdcqx24lw7fxubi\",\"number\":1006,\"state\":\"placed\",\"total\":7600,\"amount_captured\":0,\"currency\":\"usd\",\"email\":\"queued@example.com\",\"name\":\"Ada\",\"lines\":[{\"sku\":\"wall-clock\",\"name\":\"Wall clock\",\"unit_price\":7600,\"quantity\":1}],\"placed_at\":\"2026-12-27T09:44:29.799875Z\",\"url\":\"http://127.0.0.1:35711/orders/ord_ov35xmwvirysdcqx24lw7fxubi\",\"charges\":\"/api/v1/orders/ord_ov35xmwvirysdcqx24lw7fxubi/charges\",\"self\":\"/api/v1/orders/ord_ov35xmwvirysdcqx24lw7fxubi\"}", "status": 201, "location": "/api/v1/orders/ord_ov35xmwvirysdcqx24lw7fxubi", "request_id": "req_vpqpy2td5qd7vvazsfplb3vv3d", "content_type": "application/json; charset=utf-8"}', '/api/v1/orders/ord_ov35xmwvirysdcqx24lw7fxubi', 1, 0, 0, 0, 0, '2026-12-27 09:44:29.797791+00', '2026-12-27 09:44:29.80265+00', NULL, NULL, '2026-12-27 09:44:29.80265+00', '2026-12-28 09:44:29.80265+00', 0, NULL, NULL);
INSERT INTO public.operations VALUES ('0ab9464bce13dd9ea2e60561bb59555c1bd3958bb99192a424cc229c2ace310a', 'charge', '{"attempt": 1, "orderId": "ord_ov35xmwvirysdcqx24lw7fxubi"}', 'order', '1006', '{"amount": 7600, "method": {"shop_url": "http://127.0.0.1:35711", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "attempt": 1, "currency": "usd", "metadata": {"order_id": "ord_ov35xmwvirysdcqx24lw7fxubi"}, "order_id": 1006, "return_url": "http://127.0.0.1:35711/orders/ord_ov35xmwvirysdcqx24lw7fxubi/return", "description": "Order ord_ov35xmwvirysdcqx24lw7fxubi", "order_public_id": "ord_ov35xmwvirysdcqx24lw7fxubi", "payment_method_types": ["card"]}', 'ac683fdde8c0209b075ac13339f2c03fae11184905a6192140f77c85f515b162', NULL, 'pending', '2026-12-27 09:45:19.804804+00', '2026-12-27 10:14:29.804804+00', 0, NULL, NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 0, 0, 0, 0, 0, '2026-12-27 09:44:29.801785+00', '2026-12-27 09:44:29.804804+00', NULL, NULL, NULL, NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('28f1b348614fa0e2a7857322f64398867588cb2382fda08222af38f229605b56', 'refund', '{"orderId": "ord_ob2fimjjh55jzk26t2yapbwlwe", "refundId": "rfd_6icakrtogis5gvjhirk2p5ub4s"}', 'order', '1002', '{"amount": 200, "currency": "usd", "order_id": 1002, "refund_id": "rfd_6icakrtogis5gvjhirk2p5ub4s", "payment_intent": "pi_3z0EQ39qWms4QnymA3S3sQS5", "order_public_id": "ord_ob2fimjjh55jzk26t2yapbwlwe"}', 'b33c2e6a6ceb967e1b331c8b8df0feb74dbf680fd2af3b0357ba657be70a984f', NULL, 'pending', '2026-12-27 09:45:19.828683+00', '2026-12-27 10:14:29.828683+00', 0, NULL, NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 0, 0, 0, 0, 0, '2026-12-27 09:44:29.828683+00', '2026-12-27 09:44:29.828683+00', NULL, NULL, NULL, NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('ad4aa113b3e9ebdf9f1bb3e0a6339f23aa7368b65b19bf4d7c5799d3f395b708', 'http-request', '{"key": "queued", "scope": "store", "endpoint": "POST /api/v1/charges/pay_443901dca07df6d1e5d1b31ebc/refunds"}', 'merchant', 'store', '{"amount": 200}', '1cbbc951d99ac7588df0547a8abdc67f4c28a63a8d94c6a5edd5c6843f4e4c6e', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"rfd_6icakrtogis5gvjhirk2p5ub4s\",\"order\":\"/api/v1/orders/ord_ob2fimjjh55jzk26t2yapbwlwe\",\"charge\":\"/api/v1/charges/pay_443901dca07df6d1e5d1b31ebc\",\"state\":\"requested\",\"amount\":200,\"currency\":\"usd\",\"reason\":\"requested through the API\",\"created_at\":\"2026-12-27T09:44:29.840887Z\",\"operation\":\"/api/v1/operations/28f1b348614fa0e2a7857322f64398867588cb2382fda08222af38f229605b56\",\"self\":\"/api/v1/refunds/rfd_6icakrtogis5gvjhirk2p5ub4s\"}", "status": 202, "location": "/api/v1/refunds/rfd_6icakrtogis5gvjhirk2p5ub4s", "request_id": "req_szsotuq2ewt4mp36wkt2e2wrdy", "content_type": "application/json; charset=utf-8"}', '/api/v1/refunds/rfd_6icakrtogis5gvjhirk2p5ub4s', 1, 0, 0, 0, 0, '2026-12-27 09:44:29.822543+00', '2026-12-27 09:44:29.844656+00', NULL, NULL, '2026-12-27 09:44:29.844656+00', '2026-12-28 09:44:29.844656+00', 0, NULL, NULL);
INSERT INTO public.operations VALUES ('c71f8a6ae2aab47eb2d6a44ecc389df69551bfefb3de630113c4c3b83c489359', 'capture', '{"orderId": "ord_h7lwfky444wty2nuwrmnuiuxui", "captureId": "cap_mrnqddq3jxg7pgig43rwpisxyq"}', 'order', '1003', '{"id": "cap_mrnqddq3jxg7pgig43rwpisxyq", "amount": 1000, "currency": "usd", "order_id": 1003, "payment_intent": "pi_3cDouwTaXF6x5JX4QDptCLsL", "order_public_id": "ord_h7lwfky444wty2nuwrmnuiuxui"}', 'c786848828f8e0dadd0127efe4eb67595ec441624c8cb780cc85ce74690016ce', NULL, 'pending', '2026-12-27 09:45:19.855411+00', '2026-12-27 10:14:29.855411+00', 0, NULL, NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 0, 0, 0, 0, 0, '2026-12-27 09:44:29.855411+00', '2026-12-27 09:44:29.855411+00', NULL, NULL, NULL, NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('993d49b8392875b18f74a7314699e435656128226583704a1369c4bf6b8418e6', 'http-request', '{"key": "queued", "scope": "store", "endpoint": "POST /api/v1/charges/pay_48483558d505bc0d1516c19eb3/captures"}', 'merchant', 'store', '{"amount": 1000}', '612612d208fb618eb2b007d2a7f8d7a1cfb511532389298f1cc33322c3094bcc', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"cap_mrnqddq3jxg7pgig43rwpisxyq\",\"order\":\"/api/v1/orders/ord_h7lwfky444wty2nuwrmnuiuxui\",\"charge\":\"/api/v1/charges/pay_48483558d505bc0d1516c19eb3\",\"state\":\"requested\",\"amount\":1000,\"currency\":\"usd\",\"reason\":\"requested through the API\",\"created_at\":\"2026-12-27T09:44:29.856778Z\",\"operation\":\"/api/v1/operations/c71f8a6ae2aab47eb2d6a44ecc389df69551bfefb3de630113c4c3b83c489359\",\"self\":\"/api/v1/captures/cap_mrnqddq3jxg7pgig43rwpisxyq\"}", "status": 202, "location": "/api/v1/captures/cap_mrnqddq3jxg7pgig43rwpisxyq", "request_id": "req_ylhhdjfxgmdkoy2lqhxg4n43hy", "content_type": "application/json; charset=utf-8"}', '/api/v1/captures/cap_mrnqddq3jxg7pgig43rwpisxyq', 1, 0, 0, 0, 0, '2026-12-27 09:44:29.849256+00', '2026-12-27 09:44:29.858044+00', NULL, NULL, '2026-12-27 09:44:29.858044+00', '2026-12-28 09:44:29.858044+00', 0, NULL, NULL);
INSERT INTO public.operations VALUES ('7dac078994c638cc92362870623667626f5da884a4721f6a781982b39a7fb0c5', 'shipment', '{"orderId": "ord_ob2fimjjh55jzk26t2yapbwlwe"}', 'order', '1002', '{"order_id": 1002, "public_id": "ord_ob2fimjjh55jzk26t2yapbwlwe"}', '52c0d1e81f6080be2d27d3bbc7eb902825023a755a15982c646598796335553b', NULL, 'pending', '2026-12-27 09:45:19.887293+00', '2026-12-27 10:14:29.887293+00', 0, NULL, NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 0, 0, 0, 0, 0, '2026-12-27 09:44:29.887293+00', '2026-12-27 09:44:29.887293+00', NULL, NULL, NULL, NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('abd711ef234cedcda0063935977ff977513e4fbe06a7e785c7abcd134320453e', 'http-request', '{"key": "queued", "scope": "store", "endpoint": "POST /api/v1/orders/ord_ob2fimjjh55jzk26t2yapbwlwe/shipments"}', 'merchant', 'store', '{}', '44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"order\":\"/api/v1/orders/ord_ob2fimjjh55jzk26t2yapbwlwe\",\"state\":\"requested\",\"operation\":\"/api/v1/operations/7dac078994c638cc92362870623667626f5da884a4721f6a781982b39a7fb0c5\",\"self\":\"/api/v1/shipments/ord_ob2fimjjh55jzk26t2yapbwlwe\"}", "status": 202, "location": "/api/v1/shipments/ord_ob2fimjjh55jzk26t2yapbwlwe", "request_id": "req_ajdtknpyhl3noj4tg5vx4ezogw", "content_type": "application/json; charset=utf-8"}', '/api/v1/shipments/ord_ob2fimjjh55jzk26t2yapbwlwe', 1, 0, 0, 0, 0, '2026-12-27 09:44:29.882781+00', '2026-12-27 09:44:29.892795+00', NULL, NULL, '2026-12-27 09:44:29.892795+00', '2026-12-28 09:44:29.892795+00', 0, NULL, NULL);
INSERT INTO public.operations VALUES ('bd698d1ef05d192bf1eec048b3108f3d8fa1540987c5ea0fe1b82809c0c752cf', 'void', '{"voidId": "void_kbxd2jby2p4egrqntwtqif6yfi", "orderId": "ord_6nqqa4n3x5dfiuhcfuuvsgzoce"}', 'order', '1004', '{"id": "void_kbxd2jby2p4egrqntwtqif6yfi", "amount": 0, "currency": "usd", "order_id": 1004, "payment_intent": "pi_3XMdUsXzJLgGhXUAXrWWxmDS", "order_public_id": "ord_6nqqa4n3x5dfiuhcfuuvsgzoce"}', '4c963114d3a18a8b90430f48e1138fe0affc01527426438de998c6ef1d808182', NULL, 'pending', '2026-12-27 09:45:19.871242+00', '2026-12-27 10:14:29.871242+00', 0, NULL, NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 0, 0, 0, 0, 0, '2026-12-27 09:44:29.871242+00', '2026-12-27 09:44:29.871242+00', NULL, NULL, NULL, NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('c04c6b05644d83291686ac3f7b56c81ee2510357b5f4fa4c300c301c370c2f3a', 'http-request', '{"key": "queued", "scope": "store", "endpoint": "POST /api/v1/charges/pay_210dd6c0daeb23307a33ec12f2/voids"}', 'merchant', 'store', '{}', '44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"void_kbxd2jby2p4egrqntwtqif6yfi\",\"order\":\"/api/v1/orders/ord_6nqqa4n3x5dfiuhcfuuvsgzoce\",\"charge\":\"/api/v1/charges/pay_210dd6c0daeb23307a33ec12f2\",\"state\":\"requested\",\"amount\":0,\"currency\":\"usd\",\"reason\":\"requested through the API\",\"created_at\":\"2026-12-27T09:44:29.87272Z\",\"operation\":\"/api/v1/operations/bd698d1ef05d192bf1eec048b3108f3d8fa1540987c5ea0fe1b82809c0c752cf\",\"self\":\"/api/v1/captures/void_kbxd2jby2p4egrqntwtqif6yfi\"}", "status": 202, "location": "/api/v1/captures/void_kbxd2jby2p4egrqntwtqif6yfi", "request_id": "req_dlx2tpdy5e6zenvw2bbmwnphu2", "content_type": "application/json; charset=utf-8"}', '/api/v1/captures/void_kbxd2jby2p4egrqntwtqif6yfi', 1, 0, 0, 0, 0, '2026-12-27 09:44:29.86372+00', '2026-12-27 09:44:29.878178+00', NULL, NULL, '2026-12-27 09:44:29.878178+00', '2026-12-28 09:44:29.878178+00', 0, NULL, NULL);
INSERT INTO public.operations VALUES ('a5565b0087145a9a76b623bdbd44713b2eb262184bd19ec3aa7e56a4bf501330', 'charge', '{"orderId": "ord_ndy6jpfdpqykwxjgusjagrjl62", "paymentId": "pay_qrqcu7mwwjfp7jpv44drdzwccn"}', 'order', '1001', '{"amount": 300, "method": {"shop_url": "http://127.0.0.1:35711", "payment_method": "pm_card_visa"}, "purpose": "tip", "currency": "usd", "metadata": {"purpose": "tip", "order_id": "ord_ndy6jpfdpqykwxjgusjagrjl62"}, "order_id": 1001, "sequence": 1, "payment_id": "pay_qrqcu7mwwjfp7jpv44drdzwccn", "return_url": "http://127.0.0.1:35711/orders/ord_ndy6jpfdpqykwxjgusjagrjl62/return", "description": "Order ord_ndy6jpfdpqykwxjgusjagrjl62", "order_public_id": "ord_ndy6jpfdpqykwxjgusjagrjl62", "payment_method_types": ["card"]}', '3342d75d58ee21c62dcb34b3962fda98e8dca34e7283beee6fa0f012c288e3bd', NULL, 'pending', '2026-12-27 09:45:19.90184+00', '2026-12-27 10:14:29.90184+00', 0, NULL, NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 0, 0, 0, 0, 0, '2026-12-27 09:44:29.90184+00', '2026-12-27 09:44:29.90184+00', NULL, NULL, NULL, NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('edf17ab6d715a7e5ebd620c95fc4ca4f487e6ddb1260a97fdacae6d6553c13b1', 'http-request', '{"key": "queued", "scope": "store", "endpoint": "POST /api/v1/orders/ord_ndy6jpfdpqykwxjgusjagrjl62/charges"}', 'merchant', 'store', '{"amount": 300, "purpose": "tip", "payment_method": "pm_card_visa"}', '47b64892edc74221e19f39034fd47cc75f22cb4f0ecfcb3389c0b2f564591fa3', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"body": "{\"id\":\"pay_qrqcu7mwwjfp7jpv44drdzwccn\",\"order\":\"/api/v1/orders/ord_ndy6jpfdpqykwxjgusjagrjl62\",\"purpose\":\"tip\",\"state\":\"requested\",\"amount\":300,\"amount_captured\":0,\"amount_refunded\":0,\"currency\":\"usd\",\"created_at\":\"2026-12-27T09:44:29.905002Z\",\"operation\":\"/api/v1/operations/a5565b0087145a9a76b623bdbd44713b2eb262184bd19ec3aa7e56a4bf501330\",\"self\":\"/api/v1/charges/pay_qrqcu7mwwjfp7jpv44drdzwccn\"}", "status": 202, "location": "/api/v1/charges/pay_qrqcu7mwwjfp7jpv44drdzwccn", "request_id": "req_mkrzr6brhtx7uwcklrf4rpj2jw", "content_type": "application/json; charset=utf-8"}', '/api/v1/charges/pay_qrqcu7mwwjfp7jpv44drdzwccn', 1, 0, 0, 0, 0, '2026-12-27 09:44:29.897892+00', '2026-12-27 09:44:29.911222+00', NULL, NULL, '2026-12-27 09:44:29.911222+00', '2026-12-28 09:44:29.911222+00', 0, NULL, NULL);
INSERT INTO public.operations VALUES ('d38a9738777efe1d63ddeb1b0de4d1bfa381ca76407da9895c08c4ad50def432', 'stripe-event', '{"eventId": "evt_3ZkcAubNiMzlhN8IPxZ4d0ns"}', 'payment_intent', 'pi_3cDouwTaXF6x5JX4QDptCLsL', '{"id": "evt_3ZkcAubNiMzlhN8IPxZ4d0ns", "type": "charge.succeeded", "order": "ord_h7lwfky444wty2nuwrmnuiuxui", "object": "ch_3b0hs8hz8IHV8adwExeGyFin", "created": 1798364667, "payment": "ord_h7lwfky444wty2nuwrmnuiuxui", "operation": "", "api_version": "2023-10-16", "request_key": "cac483a82b4a.48483558d505bc0d1516c19eb388f860c0a0692edf82cbcc1ef7bcea778fa7b4:confirm-pi_3cDouwTaXF6x5JX4QDptCLsL", "installation": "cac483a82b4a", "payment_intent": "pi_3cDouwTaXF6x5JX4QDptCLsL"}', '69794e5da5cb22227e1d18bb78038b8e18ea81112129a4270c7d67cbc22b5061', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"charge": "48483558d505bc0d1516c19eb388f860c0a0692edf82cbcc1ef7bcea778fa7b4"}', NULL, 1, 0, 0, 0, 0, '2026-12-27 09:44:30.254551+00', '2026-12-27 09:44:30.25678+00', NULL, NULL, '2026-12-27 09:44:30.25678+00', NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('f264b9265d7579accb9aeb5ddf485dddb1ff052054d08947c648287a80f4b6a9', 'stripe-event-retry:payments', '{"eventId": "evt_3QxlmNqIneWjerA3mWEXJKV5"}', '', '', '{"event": "evt_3QxlmNqIneWjerA3mWEXJKV5", "route": "payments"}', 'cbb50a6b54d3017ef00e0422010fb80669512dcceb6aed0c1867c4941e4c5bf0', NULL, 'pending', '2026-12-27 09:44:31.685776+00', '2026-12-27 10:14:31.685776+00', 0, NULL, NULL, NULL, false, false, NULL, NULL, NULL, NULL, NULL, 0, 0, 0, 0, 0, '2026-12-27 09:44:31.685776+00', '2026-12-27 09:44:31.685776+00', NULL, NULL, NULL, NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('b3aa963dfa93bacb1000bbd34a21af73f81fd9e9007e2e2abe658cf66dcec8a9', 'stripe-event', '{"eventId": "evt_3HTp9EmwuRfAaEpFEtiqjkbL"}', 'payment_intent', 'pi_3cDouwTaXF6x5JX4QDptCLsL', '{"id": "evt_3HTp9EmwuRfAaEpFEtiqjkbL", "type": "payment_intent.amount_capturable_updated", "order": "ord_h7lwfky444wty2nuwrmnuiuxui", "object": "pi_3cDouwTaXF6x5JX4QDptCLsL", "created": 1798364667, "payment": "ord_h7lwfky444wty2nuwrmnuiuxui", "operation": "", "api_version": "2023-10-16", "request_key": "cac483a82b4a.48483558d505bc0d1516c19eb388f860c0a0692edf82cbcc1ef7bcea778fa7b4:confirm-pi_3cDouwTaXF6x5JX4QDptCLsL", "installation": "cac483a82b4a", "payment_intent": "pi_3cDouwTaXF6x5JX4QDptCLsL"}', '766a524c3f4488281b320ef070786e2257a019ba3cb067446640049752e6ff37', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"charge": "48483558d505bc0d1516c19eb388f860c0a0692edf82cbcc1ef7bcea778fa7b4"}', NULL, 1, 0, 0, 0, 0, '2026-12-27 09:44:30.258284+00', '2026-12-27 09:44:30.259177+00', NULL, NULL, '2026-12-27 09:44:30.259177+00', NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('2dbbbe9c9ffe1f3c1859e39be3d24a791f02175bdb6b77ae530a367453161ec9', 'stripe-event', '{"eventId": "evt_3VxbohcbnrEBcs84telcU5Yf"}', 'payment_intent', 'pi_3XMdUsXzJLgGhXUAXrWWxmDS', '{"id": "evt_3VxbohcbnrEBcs84telcU5Yf", "type": "charge.succeeded", "order": "ord_6nqqa4n3x5dfiuhcfuuvsgzoce", "object": "ch_30fl5r6nj9n23muut6kXDUWp", "created": 1798364667, "payment": "ord_6nqqa4n3x5dfiuhcfuuvsgzoce", "operation": "", "api_version": "2023-10-16", "request_key": "cac483a82b4a.210dd6c0daeb23307a33ec12f289068896f425a5140ff7e5d0cf9e674fa186fe:confirm-pi_3XMdUsXzJLgGhXUAXrWWxmDS", "installation": "cac483a82b4a", "payment_intent": "pi_3XMdUsXzJLgGhXUAXrWWxmDS"}', '3132853ea3d3a578ea034e2d14b9cb711be2e14433b4fa98f2050170cdc7ca90', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"charge": "210dd6c0daeb23307a33ec12f289068896f425a5140ff7e5d0cf9e674fa186fe"}', NULL, 1, 0, 0, 0, 0, '2026-12-27 09:44:30.261638+00', '2026-12-27 09:44:30.262424+00', NULL, NULL, '2026-12-27 09:44:30.262424+00', NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('28dac6f51fcb24b27f9bf53bb96bb43246652a1d407d1df1363f09951f3fac8e', 'stripe-event', '{"eventId": "evt_3AKjoGGnXOkhj6l4anQHTuhV"}', 'payment_intent', 'pi_3XMdUsXzJLgGhXUAXrWWxmDS', '{"id": "evt_3AKjoGGnXOkhj6l4anQHTuhV", "type": "payment_intent.amount_capturable_updated", "order": "ord_6nqqa4n3x5dfiuhcfuuvsgzoce", "object": "pi_3XMdUsXzJLgGhXUAXrWWxmDS", "created": 1798364667, "payment": "ord_6nqqa4n3x5dfiuhcfuuvsgzoce", "operation": "", "api_version": "2023-10-16", "request_key": "cac483a82b4a.210dd6c0daeb23307a33ec12f289068896f425a5140ff7e5d0cf9e674fa186fe:confirm-pi_3XMdUsXzJLgGhXUAXrWWxmDS", "installation": "cac483a82b4a", "payment_intent": "pi_3XMdUsXzJLgGhXUAXrWWxmDS"}', '0f608d6675d91da6dd72d5ccc6325bdb2932facb350d51ba9f06769004a99640', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"charge": "210dd6c0daeb23307a33ec12f289068896f425a5140ff7e5d0cf9e674fa186fe"}', NULL, 1, 0, 0, 0, 0, '2026-12-27 09:44:30.263533+00', '2026-12-27 09:44:30.26431+00', NULL, NULL, '2026-12-27 09:44:30.26431+00', NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('a12d6ad1856458b376b155170ec0cf824825b2c036f6e35bf333c49bbbaffd56', 'stripe-event', '{"eventId": "evt_34Xmp31lhxDPN1zZvrREjG2j"}', 'payment_intent', 'pi_3XcSxMZcKjR09masTtbMhAlq', '{"id": "evt_34Xmp31lhxDPN1zZvrREjG2j", "type": "charge.succeeded", "order": "ord_3dqwnyybnp4gohgimrq7uylasf", "object": "ch_3dGMTb9hSyunVefWG1L1yamd", "created": 1798364668, "payment": "ord_3dqwnyybnp4gohgimrq7uylasf", "operation": "", "api_version": "2023-10-16", "request_key": "cac483a82b4a.3535b5c67b7b98a9364726e0d7feef736bc8b1e318a8aea6b87589a041a362d1:confirm-pi_3XcSxMZcKjR09masTtbMhAlq", "installation": "cac483a82b4a", "payment_intent": "pi_3XcSxMZcKjR09masTtbMhAlq"}', '245999477327550fc7f7cfe0bf723e23f87def07f3de99de1c58bd2970d610ce', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"charge": "3535b5c67b7b98a9364726e0d7feef736bc8b1e318a8aea6b87589a041a362d1"}', NULL, 1, 0, 0, 0, 0, '2026-12-27 09:44:30.969767+00', '2026-12-27 09:44:30.970775+00', NULL, NULL, '2026-12-27 09:44:30.970775+00', NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('0aabd023ca725df70707577b6152adc54a6a0e770c7c86967c4c0856cd3410ab', 'stripe-event', '{"eventId": "evt_39pZJjkm1gV69HMViehUcw4X"}', 'payment_intent', 'pi_3XcSxMZcKjR09masTtbMhAlq', '{"id": "evt_39pZJjkm1gV69HMViehUcw4X", "type": "payment_intent.succeeded", "order": "ord_3dqwnyybnp4gohgimrq7uylasf", "object": "pi_3XcSxMZcKjR09masTtbMhAlq", "created": 1798364668, "payment": "ord_3dqwnyybnp4gohgimrq7uylasf", "operation": "", "api_version": "2023-10-16", "request_key": "cac483a82b4a.3535b5c67b7b98a9364726e0d7feef736bc8b1e318a8aea6b87589a041a362d1:confirm-pi_3XcSxMZcKjR09masTtbMhAlq", "installation": "cac483a82b4a", "payment_intent": "pi_3XcSxMZcKjR09masTtbMhAlq"}', '5de454b7c62927be85512395d10faa790f1d75b0c9817b89f561d0f4b6861bf6', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"charge": "3535b5c67b7b98a9364726e0d7feef736bc8b1e318a8aea6b87589a041a362d1"}', NULL, 1, 0, 0, 0, 0, '2026-12-27 09:44:31.675585+00', '2026-12-27 09:44:31.676653+00', NULL, NULL, '2026-12-27 09:44:31.676653+00', NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('0f844df659122509b226f3c419d64cc5d704c92d315d758adb6c2fb8b957054e', 'stripe-event', '{"eventId": "evt_35xHmnhZuzLLp5opfCHt3NWE"}', 'payment_intent', 'pi_3IeUe6X3Js74I9gbxgSDAWaV', '{"id": "evt_35xHmnhZuzLLp5opfCHt3NWE", "type": "charge.refunded", "order": "ord_ndy6jpfdpqykwxjgusjagrjl62", "object": "ch_3eo5EZyEgujamEODUYkjlJlm", "created": 1798364669, "payment": "ord_ndy6jpfdpqykwxjgusjagrjl62", "operation": "", "api_version": "2023-10-16", "request_key": "cac483a82b4a.723f59472fbc6fe6fe746525467cda182e4609538c9c656af21a28dd219fb83f:refund", "installation": "cac483a82b4a", "payment_intent": "pi_3IeUe6X3Js74I9gbxgSDAWaV"}', '4347ec05d2c2cc9de683feef92b4780ea86fae13777d776c4007dad0f3356bf3', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"charge": "1f93a5d071ea6207ccb0f8b76acda8ca3f580a73cae6717c3989fa402176db36"}', NULL, 1, 0, 0, 0, 0, '2026-12-27 09:44:31.67793+00', '2026-12-27 09:44:31.682375+00', NULL, NULL, '2026-12-27 09:44:31.682375+00', NULL, 0, NULL, NULL);
INSERT INTO public.operations VALUES ('be103513de87fec89172d6c097477fbf3db0ca21369c7a7d8c227da932ce8c3a', 'stripe-event', '{"eventId": "evt_3Dm7NEhN11wBHrDNDthNNpjp"}', 'payment_intent', 'pi_3IeUe6X3Js74I9gbxgSDAWaV', '{"id": "evt_3Dm7NEhN11wBHrDNDthNNpjp", "type": "charge.refund.updated", "order": "ord_ndy6jpfdpqykwxjgusjagrjl62", "object": "re_3g1dp5l3AxaFZ5OCQ4GT6dqz", "created": 1798364669, "operation": "723f59472fbc6fe6fe746525467cda182e4609538c9c656af21a28dd219fb83f", "api_version": "2023-10-16", "request_key": "cac483a82b4a.723f59472fbc6fe6fe746525467cda182e4609538c9c656af21a28dd219fb83f:refund", "installation": "cac483a82b4a", "payment_intent": "pi_3IeUe6X3Js74I9gbxgSDAWaV"}', '7966466712d3465f9299cccee086f33979b91473076a9e76e4527c9bb5d86ece', NULL, 'done', NULL, NULL, 1, NULL, NULL, NULL, false, false, NULL, NULL, 'succeeded', '{"charge": "1f93a5d071ea6207ccb0f8b76acda8ca3f580a73cae6717c3989fa402176db36"}', NULL, 1, 0, 0, 0, 0, '2026-12-27 09:44:31.686711+00', '2026-12-27 09:44:31.687824+00', NULL, NULL, '2026-12-27 09:44:31.687824+00', NULL, 0, NULL, NULL);
INSERT INTO public.order_lines VALUES (1001, 1, 'wall-clock', 'Wall clock', 7600, 1, NULL, false);
INSERT INTO public.order_lines VALUES (1002, 1, 'wall-clock', 'Wall clock', 7600, 1, NULL, false);
INSERT INTO public.order_lines VALUES (1003, 1, 'wall-clock', 'Wall clock', 7600, 1, NULL, false);
INSERT INTO public.order_lines VALUES (1004, 1, 'wall-clock', 'Wall clock', 7600, 1, NULL, false);
INSERT INTO public.order_lines VALUES (1005, 1, 'wall-clock', 'Wall clock', 7600, 1, NULL, false);
INSERT INTO public.order_lines VALUES (1006, 1, 'wall-clock', 'Wall clock', 7600, 1, NULL, false);
INSERT INTO public.orders OVERRIDING SYSTEM VALUE VALUES (1001, 'ord_ndy6jpfdpqykwxjgusjagrjl62', NULL, NULL, 'store', 'paid@example.com', NULL, 'Ada', 'usd', 7600, 7600, 'paid', NULL, 0, '2026-12-27 09:44:27.800364+00', 1, '2026-12-27 09:44:27.800364+00', '00:00:00', '2026-12-27 09:44:27.902621+00', NULL, NULL, NULL, NULL);
INSERT INTO public.orders OVERRIDING SYSTEM VALUE VALUES (1003, 'ord_h7lwfky444wty2nuwrmnuiuxui', NULL, NULL, 'store', 'capture@example.com', NULL, 'Ada', 'usd', 7600, 0, 'authorized', NULL, 1, '2026-12-27 09:44:27.835705+00', 1, '2026-12-27 09:44:27.835705+00', '00:00:00', NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.orders OVERRIDING SYSTEM VALUE VALUES (1004, 'ord_6nqqa4n3x5dfiuhcfuuvsgzoce', NULL, NULL, 'store', 'void@example.com', NULL, 'Ada', 'usd', 7600, 0, 'authorized', NULL, 1, '2026-12-27 09:44:27.846446+00', 1, '2026-12-27 09:44:27.846446+00', '00:00:00', NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.orders OVERRIDING SYSTEM VALUE VALUES (1005, 'ord_3dqwnyybnp4gohgimrq7uylasf', NULL, NULL, 'store', 'crashed@example.com', NULL, 'Ada', 'usd', 7600, 0, 'placed', NULL, 0, '2026-12-27 09:44:28.351157+00', 1, '2026-12-27 09:44:28.351157+00', '00:00:00', NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.orders OVERRIDING SYSTEM VALUE VALUES (1006, 'ord_ov35xmwvirysdcqx24lw7fxubi', NULL, NULL, 'store', 'queued@example.com', NULL, 'Ada', 'usd', 7600, 0, 'placed', NULL, 0, '2026-12-27 09:44:29.799875+00', 1, '2026-12-27 09:44:29.799875+00', '00:00:00', NULL, NULL, NULL, NULL, NULL);
INSERT INTO public.orders OVERRIDING SYSTEM VALUE VALUES (1002, 'ord_ob2fimjjh55jzk26t2yapbwlwe', NULL, NULL, 'store', 'unshipped@example.com', NULL, 'Ada', 'usd', 7600, 7600, 'paid', NULL, 0, '2026-12-27 09:44:27.825717+00', 1, '2026-12-27 09:44:27.825717+00', '00:00:00', '2026-12-27 09:44:27.941554+00', NULL, 'requested', '{}', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (1, 'order.placed', 'order', '1001', '{"amount": 7600, "payment": {"shop_url": "http://127.0.0.1:35711", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "currency": "usd", "order_id": 1001, "public_id": "ord_ndy6jpfdpqykwxjgusjagrjl62"}', 'req_73z2qk6pkgeyojbgqx3h627ymb', NULL, 0, NULL, '-infinity', '2026-12-27 09:44:27.810114+00', '2026-12-27 09:44:27.818409+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (2, 'order.placed', 'order', '1002', '{"amount": 7600, "payment": {"shop_url": "http://127.0.0.1:35711", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "currency": "usd", "order_id": 1002, "public_id": "ord_ob2fimjjh55jzk26t2yapbwlwe"}', 'req_7pt3m52yhybd333sag6or3tqdq', NULL, 0, NULL, '-infinity', '2026-12-27 09:44:27.827993+00', '2026-12-27 09:44:27.843295+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (3, 'order.placed', 'order', '1003', '{"amount": 7600, "payment": {"shop_url": "http://127.0.0.1:35711", "capture_method": "manual", "payment_method": "pm_card_visa"}, "currency": "usd", "order_id": 1003, "public_id": "ord_h7lwfky444wty2nuwrmnuiuxui"}', 'req_gfhomae2joobip7f7aspb22nhx', NULL, 0, NULL, '-infinity', '2026-12-27 09:44:27.837105+00', '2026-12-27 09:44:27.843378+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (4, 'order.placed', 'order', '1004', '{"amount": 7600, "payment": {"shop_url": "http://127.0.0.1:35711", "capture_method": "manual", "payment_method": "pm_card_visa"}, "currency": "usd", "order_id": 1004, "public_id": "ord_6nqqa4n3x5dfiuhcfuuvsgzoce"}', 'req_nwg5hhhqik7wergzqvaksic6ts', NULL, 0, NULL, '-infinity', '2026-12-27 09:44:27.848255+00', '2026-12-27 09:44:27.869536+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (5, 'order.paid', 'order', '1001', '{"order_id": 1001, "public_id": "ord_ndy6jpfdpqykwxjgusjagrjl62"}', NULL, NULL, 0, NULL, '-infinity', '2026-12-27 09:44:27.903956+00', '2026-12-27 09:44:27.908461+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (6, 'order.authorized', 'order', '1003', '{"order_id": 1003, "public_id": "ord_h7lwfky444wty2nuwrmnuiuxui", "transition": 1}', NULL, NULL, 0, NULL, '-infinity', '2026-12-27 09:44:27.940447+00', '2026-12-27 09:44:27.946203+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (7, 'order.paid', 'order', '1002', '{"order_id": 1002, "public_id": "ord_ob2fimjjh55jzk26t2yapbwlwe"}', NULL, NULL, 0, NULL, '-infinity', '2026-12-27 09:44:27.947574+00', '2026-12-27 09:44:27.957195+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (8, 'order.authorized', 'order', '1004', '{"order_id": 1004, "public_id": "ord_6nqqa4n3x5dfiuhcfuuvsgzoce", "transition": 1}', NULL, NULL, 0, NULL, '-infinity', '2026-12-27 09:44:27.953498+00', '2026-12-27 09:44:27.957223+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (9, 'order.placed', 'order', '1005', '{"amount": 7600, "payment": {"shop_url": "http://127.0.0.1:35711", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "currency": "usd", "order_id": 1005, "public_id": "ord_3dqwnyybnp4gohgimrq7uylasf"}', 'req_5bglkzwucggum43kus5jolwrmi', NULL, 0, NULL, '-infinity', '2026-12-27 09:44:28.354078+00', '2026-12-27 09:44:28.365218+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (10, 'order.placed', 'order', '1006', '{"amount": 7600, "payment": {"shop_url": "http://127.0.0.1:35711", "capture_method": "automatic", "payment_method": "pm_card_visa"}, "currency": "usd", "order_id": 1006, "public_id": "ord_ov35xmwvirysdcqx24lw7fxubi"}', 'req_vpqpy2td5qd7vvazsfplb3vv3d', NULL, 0, NULL, '-infinity', '2026-12-27 09:44:29.801785+00', '2026-12-27 09:44:29.803917+00', NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (11, 'refund.sync_requested', 'payment_intent', 'pi_3IeUe6X3Js74I9gbxgSDAWaV', '{"payment_intent": "pi_3IeUe6X3Js74I9gbxgSDAWaV"}', NULL, NULL, 0, NULL, '-infinity', '2026-12-27 09:44:30.233045+00', NULL, NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (12, 'authorization.sync_requested', 'order', '1003', '{"payment_intent": "pi_3cDouwTaXF6x5JX4QDptCLsL"}', NULL, NULL, 0, NULL, '-infinity', '2026-12-27 09:44:30.255796+00', NULL, NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (13, 'authorization.sync_requested', 'order', '1003', '{"payment_intent": "pi_3cDouwTaXF6x5JX4QDptCLsL"}', NULL, NULL, 0, NULL, '-infinity', '2026-12-27 09:44:30.258663+00', NULL, NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (14, 'authorization.sync_requested', 'order', '1004', '{"payment_intent": "pi_3XMdUsXzJLgGhXUAXrWWxmDS"}', NULL, NULL, 0, NULL, '-infinity', '2026-12-27 09:44:30.262045+00', NULL, NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (15, 'authorization.sync_requested', 'order', '1004', '{"payment_intent": "pi_3XMdUsXzJLgGhXUAXrWWxmDS"}', NULL, NULL, 0, NULL, '-infinity', '2026-12-27 09:44:30.263928+00', NULL, NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (16, 'payment.check_requested', 'order', '1005', '{"op_key": "3535b5c67b7b98a9364726e0d7feef736bc8b1e318a8aea6b87589a041a362d1"}', NULL, NULL, 0, NULL, '-infinity', '2026-12-27 09:44:30.970365+00', NULL, NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (17, 'payment.check_requested', 'order', '1005', '{"op_key": "3535b5c67b7b98a9364726e0d7feef736bc8b1e318a8aea6b87589a041a362d1"}', NULL, NULL, 0, NULL, '-infinity', '2026-12-27 09:44:31.676114+00', NULL, NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (18, 'refund.sync_requested', 'order', '1001', '{"payment_intent": "pi_3IeUe6X3Js74I9gbxgSDAWaV"}', NULL, NULL, 0, NULL, '-infinity', '2026-12-27 09:44:31.682054+00', NULL, NULL);
INSERT INTO public.outbox_messages OVERRIDING SYSTEM VALUE VALUES (20, 'refund.sync_requested', 'order', '1001', '{"payment_intent": "pi_3IeUe6X3Js74I9gbxgSDAWaV"}', NULL, NULL, 0, NULL, '-infinity', '2026-12-27 09:44:31.68711+00', NULL, NULL);
INSERT INTO public.payments OVERRIDING SYSTEM VALUE VALUES (1, 'pay_1f93a5d071ea6207ccb0f8b76a', 1001, '1f93a5d071ea6207ccb0f8b76acda8ca3f580a73cae6717c3989fa402176db36', 'pi_3IeUe6X3Js74I9gbxgSDAWaV', 'order', 0, 'captured', 7600, 7600, 'usd', '2026-12-27 09:44:27.897636+00', '2026-12-27 09:44:27.897855+00', '2026-12-27 09:44:27.897636+00');
INSERT INTO public.payments OVERRIDING SYSTEM VALUE VALUES (2, 'pay_48483558d505bc0d1516c19eb3', 1003, '48483558d505bc0d1516c19eb388f860c0a0692edf82cbcc1ef7bcea778fa7b4', 'pi_3cDouwTaXF6x5JX4QDptCLsL', 'order', 0, 'authorized', 7600, 0, 'usd', '2026-12-27 09:44:27.932594+00', '2026-12-27 09:44:27.932744+00', NULL);
INSERT INTO public.payments OVERRIDING SYSTEM VALUE VALUES (3, 'pay_443901dca07df6d1e5d1b31ebc', 1002, '443901dca07df6d1e5d1b31ebc9f4f60fcd2b472a718d88fcc8374611f8dbe6b', 'pi_3z0EQ39qWms4QnymA3S3sQS5', 'order', 0, 'captured', 7600, 7600, 'usd', '2026-12-27 09:44:27.937767+00', '2026-12-27 09:44:27.938002+00', '2026-12-27 09:44:27.937767+00');
INSERT INTO public.payments OVERRIDING SYSTEM VALUE VALUES (4, 'pay_210dd6c0daeb23307a33ec12f2', 1004, '210dd6c0daeb23307a33ec12f289068896f425a5140ff7e5d0cf9e674fa186fe', 'pi_3XMdUsXzJLgGhXUAXrWWxmDS', 'order', 0, 'authorized', 7600, 0, 'usd', '2026-12-27 09:44:27.948242+00', '2026-12-27 09:44:27.948362+00', NULL);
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
INSERT INTO public.provider_health VALUES ('web/host/32400', 'closed', '2026-12-27 09:44:27.707087+00', 1, 0, NULL, NULL, '2026-12-27 09:44:27.749774+00');
INSERT INTO public.provider_health VALUES ('worker/host/32467', 'closed', '2026-12-27 09:44:28.722023+00', 0, 0, NULL, NULL, '2026-12-27 09:44:28.731091+00');
INSERT INTO public.provider_health VALUES ('worker/host/32535', 'closed', '2026-12-27 09:44:29.701932+00', 0, 0, NULL, NULL, '2026-12-27 09:44:29.705967+00');
INSERT INTO public.reconciliation_cursors VALUES ('stripe', '2026-12-27 09:44:30.193743+00');
INSERT INTO public.refunds OVERRIDING SYSTEM VALUE VALUES (1, 'rfd_3z3ewka2mtu3a67ty3qairppac', 1001, 1, '723f59472fbc6fe6fe746525467cda182e4609538c9c656af21a28dd219fb83f', NULL, 500, 'usd', 'requested', 'requested through the API', 'API key key_a65361c73b5c7b382228509f', NULL, '2026-12-27 09:44:29.278242+00', NULL, NULL);
INSERT INTO public.refunds OVERRIDING SYSTEM VALUE VALUES (2, 'rfd_6icakrtogis5gvjhirk2p5ub4s', 1002, 3, '28f1b348614fa0e2a7857322f64398867588cb2382fda08222af38f229605b56', NULL, 200, 'usd', 'requested', 'requested through the API', 'API key key_a65361c73b5c7b382228509f', NULL, '2026-12-27 09:44:29.840887+00', NULL, NULL);
INSERT INTO public.river_job VALUES (1, 'running', 1, 10, '2026-12-27 09:44:27.84397+00', '2026-12-27 09:44:27.822675+00', NULL, '2026-12-27 09:44:27.822675+00', 2, '{"kind": "charge", "op_key": "1f93a5d071ea6207ccb0f8b76acda8ca3f580a73cae6717c3989fa402176db36"}', '{vm_2026_12_27T09_44_27_733953}', NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (2, 'running', 1, 10, '2026-12-27 09:44:27.89732+00', '2026-12-27 09:44:27.846011+00', NULL, '2026-12-27 09:44:27.846011+00', 2, '{"kind": "charge", "op_key": "443901dca07df6d1e5d1b31ebc9f4f60fcd2b472a718d88fcc8374611f8dbe6b"}', '{vm_2026_12_27T09_44_27_733953}', NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (3, 'running', 1, 10, '2026-12-27 09:44:27.89732+00', '2026-12-27 09:44:27.846011+00', NULL, '2026-12-27 09:44:27.846011+00', 2, '{"kind": "charge", "op_key": "48483558d505bc0d1516c19eb388f860c0a0692edf82cbcc1ef7bcea778fa7b4"}', '{vm_2026_12_27T09_44_27_733953}', NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (5, 'running', 1, 10, '2026-12-27 09:44:27.915515+00', '2026-12-27 09:44:27.911164+00', NULL, '2026-12-27 09:44:27.911164+00', 2, '{"kind": "receipt-email", "op_key": "980a3e85263c1f42d1a766280cea2cdf8867a1da76113315cf60afb1dd40fcf5"}', '{vm_2026_12_27T09_44_27_733953}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (4, 'running', 1, 10, '2026-12-27 09:44:27.931584+00', '2026-12-27 09:44:27.895343+00', NULL, '2026-12-27 09:44:27.895343+00', 2, '{"kind": "charge", "op_key": "210dd6c0daeb23307a33ec12f289068896f425a5140ff7e5d0cf9e674fa186fe"}', '{vm_2026_12_27T09_44_27_733953}', NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (6, 'running', 1, 10, '2026-12-27 09:44:27.956005+00', '2026-12-27 09:44:27.947906+00', NULL, '2026-12-27 09:44:27.947906+00', 2, '{"kind": "receipt-email", "op_key": "f45f47841e24333cec897a2824d2ff270b782792bd217a9c410712dccce2f430"}', '{vm_2026_12_27T09_44_27_733953}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (7, 'running', 1, 10, '2026-12-27 09:44:27.997091+00', '2026-12-27 09:44:27.958133+00', NULL, '2026-12-27 09:44:27.958133+00', 2, '{"kind": "receipt-email", "op_key": "a5e66b56e29059b951a8a4447237432b7fc376bc88eff365445623ae718997b3"}', '{vm_2026_12_27T09_44_27_733953}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (8, 'running', 1, 10, '2026-12-27 09:44:27.997091+00', '2026-12-27 09:44:27.958133+00', NULL, '2026-12-27 09:44:27.958133+00', 2, '{"kind": "receipt-email", "op_key": "b10cd223d4b9f7dbeb36d1a54a7425cb43eb530d1ca3674d9d18c267a9904ed2"}', '{vm_2026_12_27T09_44_27_733953}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (9, 'running', 1, 10, '2026-12-27 09:44:28.740407+00', '2026-12-27 09:44:28.36986+00', NULL, '2026-12-27 09:44:28.36986+00', 2, '{"kind": "charge", "op_key": "3535b5c67b7b98a9364726e0d7feef736bc8b1e318a8aea6b87589a041a362d1"}', '{vm_2026_12_27T09_44_28_712139}', NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (10, 'running', 1, 10, '2026-12-27 09:44:29.723527+00', '2026-12-27 09:44:29.272953+00', NULL, '2026-12-27 09:44:29.272953+00', 2, '{"kind": "refund", "op_key": "723f59472fbc6fe6fe746525467cda182e4609538c9c656af21a28dd219fb83f"}', '{vm_2026_12_27T09_44_29_681091}', NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (11, 'running', 1, 10, '2026-12-27 09:44:29.761673+00', '2026-12-27 09:44:29.756664+00', NULL, '2026-12-27 09:44:29.756664+00', 2, '{"kind": "receipt-email", "op_key": "a5e66b56e29059b951a8a4447237432b7fc376bc88eff365445623ae718997b3"}', '{vm_2026_12_27T09_44_29_681091}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (12, 'running', 1, 10, '2026-12-27 09:44:29.761673+00', '2026-12-27 09:44:29.756664+00', NULL, '2026-12-27 09:44:29.756664+00', 2, '{"kind": "receipt-email", "op_key": "b10cd223d4b9f7dbeb36d1a54a7425cb43eb530d1ca3674d9d18c267a9904ed2"}', '{vm_2026_12_27T09_44_29_681091}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (13, 'running', 1, 10, '2026-12-27 09:44:29.761673+00', '2026-12-27 09:44:29.756664+00', NULL, '2026-12-27 09:44:29.756664+00', 2, '{"kind": "receipt-email", "op_key": "980a3e85263c1f42d1a766280cea2cdf8867a1da76113315cf60afb1dd40fcf5"}', '{vm_2026_12_27T09_44_29_681091}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (14, 'running', 1, 10, '2026-12-27 09:44:29.761673+00', '2026-12-27 09:44:29.756664+00', NULL, '2026-12-27 09:44:29.756664+00', 2, '{"kind": "receipt-email", "op_key": "f45f47841e24333cec897a2824d2ff270b782792bd217a9c410712dccce2f430"}', '{vm_2026_12_27T09_44_29_681091}', NULL, 'operation', '{}', 'email', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (15, 'available', 0, 10, NULL, '2026-12-27 09:44:29.805052+00', NULL, '2026-12-27 09:44:29.805052+00', 2, '{"kind": "charge", "op_key": "0ab9464bce13dd9ea2e60561bb59555c1bd3958bb99192a424cc229c2ace310a"}', NULL, NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (16, 'available', 0, 10, NULL, '2026-12-27 09:44:29.829105+00', NULL, '2026-12-27 09:44:29.829105+00', 2, '{"kind": "refund", "op_key": "28f1b348614fa0e2a7857322f64398867588cb2382fda08222af38f229605b56"}', NULL, NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (17, 'available', 0, 10, NULL, '2026-12-27 09:44:29.855645+00', NULL, '2026-12-27 09:44:29.855645+00', 2, '{"kind": "capture", "op_key": "c71f8a6ae2aab47eb2d6a44ecc389df69551bfefb3de630113c4c3b83c489359"}', NULL, NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (18, 'available', 0, 10, NULL, '2026-12-27 09:44:29.871616+00', NULL, '2026-12-27 09:44:29.871616+00', 2, '{"kind": "void", "op_key": "bd698d1ef05d192bf1eec048b3108f3d8fa1540987c5ea0fe1b82809c0c752cf"}', NULL, NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (19, 'available', 0, 10, NULL, '2026-12-27 09:44:29.887578+00', NULL, '2026-12-27 09:44:29.887578+00', 2, '{"kind": "shipment", "op_key": "7dac078994c638cc92362870623667626f5da884a4721f6a781982b39a7fb0c5"}', NULL, NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_job VALUES (20, 'available', 0, 10, NULL, '2026-12-27 09:44:29.902122+00', NULL, '2026-12-27 09:44:29.902122+00', 2, '{"kind": "charge", "op_key": "a5565b0087145a9a76b623bdbd44713b2eb262184bd19ec3aa7e56a4bf501330"}', NULL, NULL, 'operation', '{}', 'default', '{}', NULL, NULL);
INSERT INTO public.river_leader VALUES ('2026-12-27 09:44:27.773905+00', '2026-12-27 09:44:42.773905+00', 'vm_2026_12_27T09_44_27_733953', 'default');
INSERT INTO public.river_migration VALUES ('main', 1, '2026-12-27 09:44:27.392441+00');
INSERT INTO public.river_migration VALUES ('main', 2, '2026-12-27 09:44:27.39564+00');
INSERT INTO public.river_migration VALUES ('main', 3, '2026-12-27 09:44:27.402317+00');
INSERT INTO public.river_migration VALUES ('main', 4, '2026-12-27 09:44:27.403408+00');
INSERT INTO public.river_migration VALUES ('main', 5, '2026-12-27 09:44:27.406528+00');
INSERT INTO public.river_migration VALUES ('main', 6, '2026-12-27 09:44:27.414565+00');
INSERT INTO public.river_migration VALUES ('main', 7, '2026-12-27 09:44:27.416709+00');
INSERT INTO public.river_migration VALUES ('main', 8, '2026-12-27 09:44:27.422503+00');
INSERT INTO public.river_queue VALUES ('default', '2026-12-27 09:44:27.80306+00', '{}', NULL, '2026-12-27 09:44:29.717724+00');
INSERT INTO public.river_queue VALUES ('email', '2026-12-27 09:44:27.794998+00', '{}', NULL, '2026-12-27 09:44:29.719497+00');
INSERT INTO public.river_queue VALUES ('webhooks', '2026-12-27 09:44:27.799384+00', '{}', NULL, '2026-12-27 09:44:29.72501+00');
INSERT INTO public.river_queue VALUES ('maintenance', '2026-12-27 09:44:27.799999+00', '{}', NULL, '2026-12-27 09:44:29.725611+00');
INSERT INTO public.stats_hours VALUES ('placed', '2026-12-27 09:00:00+00', 0, 5);
INSERT INTO public.stats_hours VALUES ('paid', '2026-12-27 09:00:00+00', 12, 2);
INSERT INTO public.stats_minutes VALUES ('paid', '2026-12-27 09:44:00+00', 12, 2);
INSERT INTO public.stats_minutes VALUES ('placed', '2026-12-27 09:44:00+00', 0, 5);
INSERT INTO public.stats_progress VALUES (true, '2026-12-27 09:43:29.202461+00');
SELECT pg_catalog.setval('public.audit_entries_id_seq', 1, false);
SELECT pg_catalog.setval('public.captures_id_seq', 2, true);
SELECT pg_catalog.setval('public.goose_db_version_id_seq', 30, true);
SELECT pg_catalog.setval('public.known_browsers_id_seq', 1, false);
SELECT pg_catalog.setval('public.merchant_events_seq_seq', 10, true);
SELECT pg_catalog.setval('public.operation_events_id_seq', 61, true);
SELECT pg_catalog.setval('public.orders_id_seq', 1006, true);
SELECT pg_catalog.setval('public.outbox_messages_id_seq', 20, true);
SELECT pg_catalog.setval('public.payments_id_seq', 4, true);
SELECT pg_catalog.setval('public.products_position_seq', 12, true);
SELECT pg_catalog.setval('public.receipts_id_seq', 1, false);
SELECT pg_catalog.setval('public.refunds_id_seq', 2, true);
SELECT pg_catalog.setval('public.river_job_id_seq', 20, true);
SELECT pg_catalog.setval('public.river_notification_id_seq', 1, false);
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
ALTER TABLE ONLY public.charges
    ADD CONSTRAINT charges_order UNIQUE (order_id, purpose, sequence, attempt);
ALTER TABLE ONLY public.charges
    ADD CONSTRAINT charges_pkey PRIMARY KEY (op_key);
ALTER TABLE ONLY public.charges
    ADD CONSTRAINT charges_public_id_key UNIQUE (public_id);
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
ALTER TABLE ONLY public.oldest_version
    ADD CONSTRAINT oldest_version_pkey PRIMARY KEY (only_row);
ALTER TABLE ONLY public.once_stripe_cursors
    ADD CONSTRAINT once_stripe_cursors_pkey PRIMARY KEY (scope, route, event_type);
ALTER TABLE ONLY public.once_stripe_intents
    ADD CONSTRAINT once_stripe_intents_pkey PRIMARY KEY (scope, payment_id, intent_id);
ALTER TABLE ONLY public.once_stripe_scans
    ADD CONSTRAINT once_stripe_scans_pkey PRIMARY KEY (scope);
ALTER TABLE ONLY public.once_tasks
    ADD CONSTRAINT once_tasks_pkey PRIMARY KEY (name);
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
    ADD CONSTRAINT unclaimed_intents_pkey PRIMARY KEY (provider_ref);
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
CREATE INDEX audit_entries_op_key ON public.audit_entries USING btree (op_key, id) WHERE (op_key IS NOT NULL);
CREATE INDEX audit_entries_subject ON public.audit_entries USING btree (subject_type, subject_id, id);
CREATE UNIQUE INDEX captures_one_live_per_payment ON public.captures USING btree (payment_id) WHERE (state <> 'failed'::text);
CREATE INDEX captures_order ON public.captures USING btree (order_id);
CREATE INDEX card_attempts_site ON public.card_attempts USING btree (site, created_at);
CREATE INDEX carts_updated_at ON public.carts USING btree (updated_at);
CREATE UNIQUE INDEX charges_one_live_attempt ON public.charges USING btree (order_id) WHERE ((purpose = 'order'::text) AND (state = ANY (ARRAY['requested'::text, 'succeeded'::text])));
CREATE UNIQUE INDEX charges_one_per_intent ON public.charges USING btree (provider_ref) WHERE (provider_ref IS NOT NULL);
CREATE INDEX disputes_order ON public.disputes USING btree (order_id);
CREATE INDEX event_bodies_mismatched ON public.event_bodies USING btree (received_at) WHERE (mismatched_version IS NOT NULL);
CREATE INDEX merchant_events_created_at ON public.merchant_events USING btree (created_at);
CREATE INDEX merchant_events_merchant ON public.merchant_events USING btree (merchant, seq);
CREATE INDEX operation_events_op_key ON public.operation_events USING btree (op_key);
CREATE INDEX operation_events_request_id ON public.operation_events USING btree (((detail ->> 'request_id'::text))) WHERE ((detail ->> 'request_id'::text) IS NOT NULL);
CREATE INDEX operation_events_type ON public.operation_events USING btree (type, at) WHERE (type = ANY (ARRAY['replayed'::text, 'taken_over'::text, 'lease_expired'::text, 'fenced_off'::text, 'operator_action'::text]));
CREATE INDEX operations_attention ON public.operations USING btree ((
CASE state
    WHEN 'done'::text THEN NULL::timestamp with time zone
    WHEN 'stuck'::text THEN '-infinity'::timestamp with time zone
    ELSE COALESCE(deadline_at, timezone('UTC'::text, (timezone('UTC'::text, created_at) + '00:30:00'::interval)))
END)) WHERE (
CASE state
    WHEN 'done'::text THEN NULL::timestamp with time zone
    WHEN 'stuck'::text THEN '-infinity'::timestamp with time zone
    ELSE COALESCE(deadline_at, timezone('UTC'::text, (timezone('UTC'::text, created_at) + '00:30:00'::interval)))
END IS NOT NULL);
CREATE INDEX operations_cancel_requested ON public.operations USING btree (finished_at) WHERE cancel_requested;
CREATE INDEX operations_created_at ON public.operations USING btree (created_at);
CREATE INDEX operations_due ON public.operations USING btree (((kind || ''::text)), ((owner IS NULL)), due_at) WHERE (outcome IS NULL);
CREATE INDEX operations_expires_at ON public.operations USING btree (expires_at) WHERE ((expires_at IS NOT NULL) AND (result IS NOT NULL));
CREATE INDEX operations_kind ON public.operations USING btree (kind, created_at);
CREATE INDEX operations_provider_ref ON public.operations USING btree (provider_ref) WHERE (provider_ref IS NOT NULL);
CREATE INDEX operations_replayed ON public.operations USING btree (created_at) WHERE (replays > 0);
CREATE INDEX operations_running ON public.operations USING btree (due_at) WHERE ((state || ''::text) = 'running'::text);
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
CREATE INDEX unclaimed_intents_orphans ON public.unclaimed_intents USING btree (order_public_id) WHERE (note IS NOT NULL);
CREATE INDEX unclaimed_intents_payment ON public.unclaimed_intents USING btree (payment);
CREATE INDEX webhook_endpoints_merchant ON public.webhook_endpoints USING btree (merchant);
CREATE STATISTICS public.operation_events_requests ON (detail ->> 'request_id'::text) FROM public.operation_events;
CREATE STATISTICS public.operations_subjects (mcv) ON kind, subject_type, subject_id FROM public.operations;
CREATE TRIGGER audit_entries_append_only BEFORE DELETE OR UPDATE ON public.audit_entries FOR EACH ROW EXECUTE FUNCTION public.reject_audit_change();
CREATE TRIGGER audit_entries_no_truncate BEFORE TRUNCATE ON public.audit_entries FOR EACH STATEMENT EXECUTE FUNCTION public.reject_audit_change();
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
ALTER TABLE ONLY public.charges
    ADD CONSTRAINT charges_order_id_fkey FOREIGN KEY (order_id) REFERENCES public.orders(id);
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

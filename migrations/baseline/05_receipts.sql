-- Every email sent to a customer.
CREATE TABLE receipts (
    id                bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    order_id          bigint NOT NULL REFERENCES orders,
    kind              text NOT NULL CHECK (kind IN ('paid', 'authorized', 'canceled', 'refund', 'reminder', 'resend',
                          'charge', 'refund_failed', 'shipped')),
    reference         text NOT NULL DEFAULT '', -- the refund, charge or resend ID, or the reminder's date
    op_key            text COLLATE "C" NOT NULL UNIQUE REFERENCES operations,
    message_id        text NOT NULL, -- derived from op_key
    recipient         text NOT NULL,
    content_hash      text NOT NULL,
    provider_response text NOT NULL,
    sent_at           timestamptz NOT NULL DEFAULT clock_timestamp(),
    CONSTRAINT receipts_no_duplicates UNIQUE (order_id, kind, reference),
    CONSTRAINT reference_matches_kind CHECK ((kind IN ('paid', 'authorized', 'canceled', 'shipped')) = (reference = ''))
);
CREATE INDEX receipts_sent_at ON receipts (sent_at);
CREATE INDEX receipts_kind ON receipts (kind, id) WHERE kind <> 'paid';

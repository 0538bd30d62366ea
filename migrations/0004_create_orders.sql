-- +goose Up

-- Amounts in every table are in the currency's minor unit.
CREATE TABLE products (
    sku         text PRIMARY KEY CHECK (sku ~ '^[a-z0-9]+(-[a-z0-9]+)*$'),
    name        text NOT NULL,
    tagline     text NOT NULL,
    description text NOT NULL,
    price       bigint NOT NULL CHECK (price > 0),
    currency    text NOT NULL CHECK (currency ~ '^[a-z]{3}$'),
    position    integer NOT NULL,
    image       text NOT NULL DEFAULT '',
    active      boolean NOT NULL DEFAULT true,
    stock       integer CHECK (stock >= 0), -- units available to sell; NULL if not tracked
    supplied    bigint NOT NULL DEFAULT 0   -- net units added by operators: stock plus the units reserved or sold
);

-- The version is random and changes with the cart's lines. It is part of the checkout form's idempotency key.
CREATE TABLE carts (
    id         text PRIMARY KEY,
    version    text NOT NULL,
    updated_at timestamptz NOT NULL DEFAULT clock_timestamp()
);
CREATE INDEX carts_updated_at ON carts (updated_at);

CREATE TABLE cart_lines (
    cart_id  text NOT NULL REFERENCES carts ON DELETE CASCADE,
    sku      text NOT NULL REFERENCES products,
    quantity integer NOT NULL CHECK (quantity BETWEEN 1 AND 20),
    added_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    PRIMARY KEY (cart_id, sku)
);

-- Tokens of the "Add to cart" forms already applied, so that a resubmitted form adds nothing.
CREATE TABLE cart_adds (
    cart_id text NOT NULL REFERENCES carts ON DELETE CASCADE,
    token   text NOT NULL,
    PRIMARY KEY (cart_id, token)
);

CREATE TABLE orders (
    -- The order number. A restore can reissue it, so operation identities use public_id instead.
    id              bigint GENERATED ALWAYS AS IDENTITY (START WITH 1001) PRIMARY KEY,
    public_id       text NOT NULL UNIQUE CHECK (public_id ~ '^ord_[0-9a-z]{26}$'),
    checkout_token  text, -- of the form that placed the order; NULL for API orders
    merchant        text NOT NULL DEFAULT 'store' CHECK (merchant <> ''),
    email           text NOT NULL,
    name            text NOT NULL,
    currency        text NOT NULL CHECK (currency ~ '^[a-z]{3}$'),
    total           bigint NOT NULL CHECK (total > 0),
    amount_captured bigint NOT NULL DEFAULT 0,
    state           text NOT NULL DEFAULT 'placed' CHECK (state IN
                        ('placed', 'authorized', 'paid', 'payment_failed', 'expired', 'canceled', 'needs_review')),
    state_reason    text,
    transitions     integer NOT NULL DEFAULT 0, -- changes to states other than paid
    placed_at       timestamptz NOT NULL DEFAULT clock_timestamp(),
    paid_at         timestamptz,

    shipping_address jsonb CHECK (jsonb_typeof(shipping_address) = 'object'),

    CONSTRAINT paid_has_paid_at CHECK ((state = 'paid') = (paid_at IS NOT NULL)),
    CONSTRAINT captured_within_total CHECK (amount_captured BETWEEN 0 AND total)
) WITH (fillfactor = 80);
CREATE UNIQUE INDEX orders_checkout_token ON orders (checkout_token) WHERE checkout_token IS NOT NULL;
CREATE INDEX orders_email ON orders (lower(email));
CREATE INDEX orders_merchant ON orders (merchant, id);
CREATE INDEX orders_placed_at ON orders (placed_at);
CREATE INDEX orders_paid_at ON orders (paid_at) WHERE paid_at IS NOT NULL;
CREATE INDEX orders_unpaid ON orders (state, id) WHERE state <> 'paid';

-- Names and prices are copied from the catalog when the order is placed.
CREATE TABLE order_lines (
    order_id   bigint NOT NULL REFERENCES orders,
    line       integer NOT NULL,
    sku        text NOT NULL,
    name       text NOT NULL,
    unit_price bigint NOT NULL CHECK (unit_price > 0),
    quantity   integer NOT NULL CHECK (quantity BETWEEN 1 AND 20),
    PRIMARY KEY (order_id, line)
);

-- +goose Up

-- Times are in milliseconds of Unix time, by the clocks of the nodes. Their indexes say ASC, or YugabyteDB would hash them.
-- decided_at and erased_at go by the server's clock: by them nodes find what to retain for a failover. A restore does not set them.
-- All names have a prefix, for the database may be the shop's own.

-- One row. timeline is the server's, as a node last saw it, and promoted_at when a node first saw that, by the server's clock.
CREATE TABLE cartd_ledger (
    id          TEXT NOT NULL PRIMARY KEY,
    timeline    TEXT,
    promoted_at TIMESTAMPTZ
);

INSERT INTO cartd_ledger (id) VALUES (replace(gen_random_uuid()::TEXT, '-', ''));

-- Whoever adds or erases something of a cart writes its row here first, so they take turns.
CREATE TABLE cartd_ledger_carts (
    cart         BYTEA   NOT NULL PRIMARY KEY,
    touched_at   BIGINT  NOT NULL,
    abandoned_at BIGINT,
    erased       BOOLEAN NOT NULL DEFAULT FALSE,
    erased_at    TIMESTAMPTZ
);

CREATE INDEX cartd_ledger_carts_age ON cartd_ledger_carts (touched_at ASC);
CREATE INDEX cartd_ledger_carts_erased ON cartd_ledger_carts (erased_at ASC) WHERE erased_at IS NOT NULL;

-- digest is equal for equal offers, and NULL unless the checkout is open.
CREATE TABLE cartd_ledger_checkouts (
    id           BYTEA  NOT NULL PRIMARY KEY,
    cart         BYTEA  NOT NULL,
    customer     TEXT,
    state        TEXT   NOT NULL,
    order_id     TEXT,
    digest       BYTEA,
    created_at   BIGINT NOT NULL,
    expires_at   BIGINT NOT NULL,
    completed_at BIGINT,
    decided_at   TIMESTAMPTZ
);

CREATE UNIQUE INDEX cartd_ledger_checkouts_digest ON cartd_ledger_checkouts (digest) WHERE digest IS NOT NULL;
CREATE INDEX cartd_ledger_checkouts_age ON cartd_ledger_checkouts (created_at ASC, id);
CREATE INDEX cartd_ledger_checkouts_unsold ON cartd_ledger_checkouts (state, created_at, id) WHERE state <> 'completed';
CREATE INDEX cartd_ledger_checkouts_cart ON cartd_ledger_checkouts (cart);
CREATE INDEX cartd_ledger_checkouts_customer ON cartd_ledger_checkouts (customer) WHERE customer IS NOT NULL;
CREATE INDEX cartd_ledger_checkouts_expiry ON cartd_ledger_checkouts (expires_at ASC) WHERE state = 'open';
CREATE INDEX cartd_ledger_checkouts_decided ON cartd_ledger_checkouts (decided_at ASC) WHERE decided_at IS NOT NULL;

-- The bulk of a checkout, which a change of its state need not write again.
CREATE TABLE cartd_ledger_offers (
    id       BYTEA NOT NULL PRIMARY KEY,
    goods    BYTEA NOT NULL,
    personal BYTEA
);

-- Idempotency keys. created says that the opening made the checkout.
CREATE TABLE cartd_ledger_openings (
    opening   BYTEA   NOT NULL PRIMARY KEY,
    checkout  BYTEA   NOT NULL,
    created   BOOLEAN NOT NULL,
    opened_at BIGINT  NOT NULL
);

CREATE INDEX cartd_ledger_openings_age ON cartd_ledger_openings (opened_at ASC);

-- The primary keys of the next two tables are what keeps anything from being sold twice.
CREATE TABLE cartd_ledger_sold (
    entry    BYTEA  NOT NULL PRIMARY KEY,
    checkout BYTEA  NOT NULL,
    sold_at  BIGINT NOT NULL
);

CREATE INDEX cartd_ledger_sold_age ON cartd_ledger_sold (sold_at ASC);

CREATE TABLE cartd_ledger_turns (
    cart     BYTEA  NOT NULL,
    checkout BYTEA  NOT NULL,
    turn     BIGINT NOT NULL,
    sold_at  BIGINT NOT NULL,
    PRIMARY KEY (cart, turn)
);

CREATE INDEX cartd_ledger_turns_age ON cartd_ledger_turns (sold_at ASC);

-- Completed checkouts whose carts may still show what was sold.
CREATE TABLE cartd_ledger_uncleared (
    id      BYTEA  NOT NULL PRIMARY KEY,
    sold_at BIGINT NOT NULL
);

-- How far each region has looked for abandoned carts.
CREATE TABLE cartd_ledger_searches (
    region  TEXT   NOT NULL PRIMARY KEY,
    through BIGINT NOT NULL
);

-- Events that were not delivered yet. The subject is a checkout; only an abandoned cart has customer and body.
-- due_at is the next try or the end of a lease, and NULL for an event that was given up.
CREATE TABLE cartd_ledger_outbox (
    subject     BYTEA  NOT NULL,
    type        TEXT   NOT NULL,
    cart        BYTEA  NOT NULL,
    customer    TEXT,
    body        BYTEA,
    occurred_at BIGINT NOT NULL,
    due_at      BIGINT,
    tries       BIGINT NOT NULL DEFAULT 0,
    failure     TEXT,
    PRIMARY KEY (subject, type)
);

CREATE INDEX cartd_ledger_outbox_due ON cartd_ledger_outbox (due_at ASC);
CREATE INDEX cartd_ledger_outbox_cart ON cartd_ledger_outbox (cart);
CREATE INDEX cartd_ledger_outbox_customer ON cartd_ledger_outbox (customer) WHERE customer IS NOT NULL;

-- +goose Down

DROP TABLE cartd_ledger_outbox;
DROP TABLE cartd_ledger_searches;
DROP TABLE cartd_ledger_uncleared;
DROP TABLE cartd_ledger_turns;
DROP TABLE cartd_ledger_sold;
DROP TABLE cartd_ledger_openings;
DROP TABLE cartd_ledger_offers;
DROP TABLE cartd_ledger_checkouts;
DROP TABLE cartd_ledger_carts;
DROP TABLE cartd_ledger;

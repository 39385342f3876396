-- +goose Up

-- The tables are explained in ../postgres.

-- One row. unscrubbed counts the erasures of which the file may still have traces.
CREATE TABLE ledger (
    id         TEXT   NOT NULL PRIMARY KEY,
    unscrubbed BIGINT NOT NULL DEFAULT 0
);

INSERT INTO ledger (id) VALUES (lower(hex(randomblob(16))));

CREATE TABLE ledger_carts (
    cart         BLOB    NOT NULL PRIMARY KEY,
    touched_at   BIGINT  NOT NULL,
    abandoned_at BIGINT,
    erased       BOOLEAN NOT NULL DEFAULT FALSE
) WITHOUT ROWID;

CREATE INDEX ledger_carts_age ON ledger_carts (touched_at);

CREATE TABLE ledger_checkouts (
    id           BLOB   NOT NULL PRIMARY KEY,
    cart         BLOB   NOT NULL,
    customer     TEXT,
    state        TEXT   NOT NULL,
    order_id     TEXT,
    digest       BLOB,
    created_at   BIGINT NOT NULL,
    expires_at   BIGINT NOT NULL,
    completed_at BIGINT
);

CREATE UNIQUE INDEX ledger_checkouts_digest ON ledger_checkouts (digest) WHERE digest IS NOT NULL;
CREATE INDEX ledger_checkouts_age ON ledger_checkouts (created_at, id);
CREATE INDEX ledger_checkouts_unsold ON ledger_checkouts (state, created_at, id) WHERE state <> 'completed';
CREATE INDEX ledger_checkouts_cart ON ledger_checkouts (cart);
CREATE INDEX ledger_checkouts_customer ON ledger_checkouts (customer) WHERE customer IS NOT NULL;
CREATE INDEX ledger_checkouts_expiry ON ledger_checkouts (expires_at) WHERE state = 'open';

CREATE TABLE ledger_offers (
    id       BLOB  NOT NULL PRIMARY KEY,
    goods    BLOB  NOT NULL,
    personal BLOB
);

CREATE TABLE ledger_openings (
    opening   BLOB    NOT NULL PRIMARY KEY,
    checkout  BLOB    NOT NULL,
    created   BOOLEAN NOT NULL,
    opened_at BIGINT  NOT NULL
) WITHOUT ROWID;

CREATE INDEX ledger_openings_age ON ledger_openings (opened_at);

CREATE TABLE ledger_sold (
    entry    BLOB   NOT NULL PRIMARY KEY,
    checkout BLOB   NOT NULL,
    sold_at  BIGINT NOT NULL
) WITHOUT ROWID;

CREATE INDEX ledger_sold_age ON ledger_sold (sold_at);

CREATE TABLE ledger_turns (
    cart     BLOB   NOT NULL,
    checkout BLOB   NOT NULL,
    turn     BIGINT NOT NULL,
    sold_at  BIGINT NOT NULL,
    PRIMARY KEY (cart, turn)
) WITHOUT ROWID;

CREATE INDEX ledger_turns_age ON ledger_turns (sold_at);

CREATE TABLE ledger_uncleared (
    id      BLOB   NOT NULL PRIMARY KEY,
    sold_at BIGINT NOT NULL
) WITHOUT ROWID;

CREATE TABLE ledger_searches (
    region  TEXT   NOT NULL PRIMARY KEY,
    through BIGINT NOT NULL
);

CREATE TABLE ledger_outbox (
    subject     BLOB   NOT NULL,
    type        TEXT   NOT NULL,
    cart        BLOB   NOT NULL,
    customer    TEXT,
    body        BLOB,
    occurred_at BIGINT NOT NULL,
    due_at      BIGINT,
    tries       BIGINT NOT NULL DEFAULT 0,
    failure     TEXT,
    PRIMARY KEY (subject, type)
);

CREATE INDEX ledger_outbox_due ON ledger_outbox (due_at);
CREATE INDEX ledger_outbox_cart ON ledger_outbox (cart);
CREATE INDEX ledger_outbox_customer ON ledger_outbox (customer) WHERE customer IS NOT NULL;

-- +goose StatementBegin
CREATE TRIGGER ledger_cart_erased AFTER UPDATE OF erased ON ledger_carts WHEN new.erased AND NOT old.erased
BEGIN
    UPDATE ledger SET unscrubbed = unscrubbed + 1;
END;

CREATE TRIGGER ledger_offer_erased AFTER UPDATE OF personal ON ledger_offers
BEGIN
    UPDATE ledger SET unscrubbed = unscrubbed + 1;
END;

CREATE TRIGGER ledger_offer_deleted AFTER DELETE ON ledger_offers
BEGIN
    UPDATE ledger SET unscrubbed = unscrubbed + 1;
END;
-- +goose StatementEnd

-- +goose Down

DROP TABLE ledger_outbox;
DROP TABLE ledger_searches;
DROP TABLE ledger_uncleared;
DROP TABLE ledger_turns;
DROP TABLE ledger_sold;
DROP TABLE ledger_openings;
DROP TABLE ledger_offers;
DROP TABLE ledger_checkouts;
DROP TABLE ledger_carts;
DROP TABLE ledger;

-- +goose Up

-- The tables are explained in ../postgres.

-- One row. unscrubbed counts the erasures of which the file may still have traces.
CREATE TABLE cartd_ledger (
    id         TEXT   NOT NULL PRIMARY KEY,
    unscrubbed BIGINT NOT NULL DEFAULT 0
);

INSERT INTO cartd_ledger (id) VALUES (lower(hex(randomblob(16))));

CREATE TABLE cartd_ledger_carts (
    cart         BLOB    NOT NULL PRIMARY KEY,
    touched_at   BIGINT  NOT NULL,
    abandoned_at BIGINT,
    erased       BOOLEAN NOT NULL DEFAULT FALSE,
    erased_at    TEXT
) WITHOUT ROWID;

CREATE INDEX cartd_ledger_carts_age ON cartd_ledger_carts (touched_at);

CREATE TABLE cartd_ledger_checkouts (
    id           BLOB   NOT NULL PRIMARY KEY,
    cart         BLOB   NOT NULL,
    customer     TEXT,
    state        TEXT   NOT NULL,
    order_id     TEXT,
    digest       BLOB,
    created_at   BIGINT NOT NULL,
    expires_at   BIGINT NOT NULL,
    completed_at BIGINT,
    decided_at   TEXT
);

CREATE UNIQUE INDEX cartd_ledger_checkouts_digest ON cartd_ledger_checkouts (digest) WHERE digest IS NOT NULL;
CREATE INDEX cartd_ledger_checkouts_age ON cartd_ledger_checkouts (created_at, id);
CREATE INDEX cartd_ledger_checkouts_unsold ON cartd_ledger_checkouts (state, created_at, id) WHERE state <> 'completed';
CREATE INDEX cartd_ledger_checkouts_cart ON cartd_ledger_checkouts (cart);
CREATE INDEX cartd_ledger_checkouts_customer ON cartd_ledger_checkouts (customer) WHERE customer IS NOT NULL;
CREATE INDEX cartd_ledger_checkouts_expiry ON cartd_ledger_checkouts (expires_at) WHERE state = 'open';

CREATE TABLE cartd_ledger_offers (
    id       BLOB  NOT NULL PRIMARY KEY,
    goods    BLOB  NOT NULL,
    personal BLOB
);

CREATE TABLE cartd_ledger_openings (
    opening   BLOB    NOT NULL PRIMARY KEY,
    checkout  BLOB    NOT NULL,
    created   BOOLEAN NOT NULL,
    opened_at BIGINT  NOT NULL
) WITHOUT ROWID;

CREATE INDEX cartd_ledger_openings_age ON cartd_ledger_openings (opened_at);

CREATE TABLE cartd_ledger_sold (
    entry    BLOB   NOT NULL PRIMARY KEY,
    checkout BLOB   NOT NULL,
    sold_at  BIGINT NOT NULL
) WITHOUT ROWID;

CREATE INDEX cartd_ledger_sold_age ON cartd_ledger_sold (sold_at);

CREATE TABLE cartd_ledger_turns (
    cart     BLOB   NOT NULL,
    checkout BLOB   NOT NULL,
    turn     BIGINT NOT NULL,
    sold_at  BIGINT NOT NULL,
    PRIMARY KEY (cart, turn)
) WITHOUT ROWID;

CREATE INDEX cartd_ledger_turns_age ON cartd_ledger_turns (sold_at);

CREATE TABLE cartd_ledger_uncleared (
    id      BLOB   NOT NULL PRIMARY KEY,
    sold_at BIGINT NOT NULL
) WITHOUT ROWID;

CREATE TABLE cartd_ledger_searches (
    region  TEXT   NOT NULL PRIMARY KEY,
    through BIGINT NOT NULL
);

CREATE TABLE cartd_ledger_outbox (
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

CREATE INDEX cartd_ledger_outbox_due ON cartd_ledger_outbox (due_at);
CREATE INDEX cartd_ledger_outbox_cart ON cartd_ledger_outbox (cart);
CREATE INDEX cartd_ledger_outbox_customer ON cartd_ledger_outbox (customer) WHERE customer IS NOT NULL;

-- +goose StatementBegin
CREATE TRIGGER cartd_ledger_cart_erased AFTER UPDATE OF erased ON cartd_ledger_carts WHEN new.erased AND NOT old.erased
BEGIN
    UPDATE cartd_ledger SET unscrubbed = unscrubbed + 1;
END;

CREATE TRIGGER cartd_ledger_offer_erased AFTER UPDATE OF personal ON cartd_ledger_offers
BEGIN
    UPDATE cartd_ledger SET unscrubbed = unscrubbed + 1;
END;

CREATE TRIGGER cartd_ledger_offer_deleted AFTER DELETE ON cartd_ledger_offers
BEGIN
    UPDATE cartd_ledger SET unscrubbed = unscrubbed + 1;
END;
-- +goose StatementEnd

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

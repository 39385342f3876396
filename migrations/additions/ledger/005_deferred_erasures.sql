-- Carts that a shopper deleted, whose checkouts keep their personal data until a payment has ended and its webhook was
-- delivered or dropped. The row is deleted with that data.
CREATE TABLE IF NOT EXISTS cartd_ledger_deferred_erasures (
    cart         BYTEA  NOT NULL PRIMARY KEY,
    requested_at BIGINT NOT NULL
);

-- The latest payment attempt of each checkout. changed_at goes by the server's clock, like decided_at. A row outlives an
-- erased checkout, so that a backup cannot bring a failed attempt back.
CREATE TABLE IF NOT EXISTS cartd_ledger_payments (
    checkout   BYTEA  NOT NULL PRIMARY KEY,
    started    BIGINT NOT NULL,
    failed     BIGINT NOT NULL,
    paid_by    BIGINT NOT NULL,
    started_at BIGINT NOT NULL,
    revision   BIGINT NOT NULL,
    reference  TEXT   NOT NULL,
    changed_at TIMESTAMPTZ
);

CREATE INDEX IF NOT EXISTS cartd_ledger_payments_age ON cartd_ledger_payments (started_at ASC);
CREATE INDEX IF NOT EXISTS cartd_ledger_payments_changed ON cartd_ledger_payments (changed_at ASC) WHERE changed_at IS NOT NULL;

-- The carts and entries that pending attempts hold. A claim has several holders only after two ledgers were merged.
-- expires_at is the checkout's.
CREATE TABLE IF NOT EXISTS cartd_ledger_reservations (
    claim      BYTEA  NOT NULL,
    checkout   BYTEA  NOT NULL,
    started_at BIGINT NOT NULL,
    expires_at BIGINT NOT NULL,
    PRIMARY KEY (claim, checkout)
);

CREATE INDEX IF NOT EXISTS cartd_ledger_reservations_checkout ON cartd_ledger_reservations (checkout);

-- What each sale and pending payment attempt has taken of a key. hold is the key's hash. The row of a sale is never purged,
-- so that a used code stays used.
CREATE TABLE IF NOT EXISTS cartd_ledger_holds (
    checkout BYTEA   NOT NULL,
    hold     BYTEA   NOT NULL,
    quantity BIGINT  NOT NULL,
    sold     BOOLEAN NOT NULL,
    PRIMARY KEY (checkout, hold)
);
CREATE INDEX IF NOT EXISTS cartd_ledger_holds_pending ON cartd_ledger_holds (hold) WHERE NOT sold;

-- The sum of each key's rows in cartd_ledger_holds.
CREATE TABLE IF NOT EXISTS cartd_ledger_hold_counters (
    hold  BYTEA  NOT NULL PRIMARY KEY,
    taken BIGINT NOT NULL
);

-- A checkout's payment attempts before the latest, which is in cartd_ledger_payments. Trimmed by the purge once the
-- checkout is gone.
CREATE TABLE IF NOT EXISTS cartd_ledger_attempts (
    checkout   BYTEA  NOT NULL,
    attempt    BIGINT NOT NULL,
    started_at BIGINT NOT NULL,
    reference  TEXT   NOT NULL,
    PRIMARY KEY (checkout, attempt)
);

CREATE INDEX IF NOT EXISTS cartd_ledger_attempts_age ON cartd_ledger_attempts (started_at ASC);

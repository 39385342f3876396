-- The watched attempts for which the shop's payment endpoint has answered "processing". A row counts only if started_at is
-- the attempt's, and is purged once the watch has ended. refunding means that the provider is processing a refund of the payment.
CREATE TABLE IF NOT EXISTS cartd_ledger_processing (
    checkout   BYTEA   NOT NULL,
    attempt    BIGINT  NOT NULL,
    started_at BIGINT  NOT NULL,
    refunding  BOOLEAN NOT NULL,
    PRIMARY KEY (checkout, attempt)
);

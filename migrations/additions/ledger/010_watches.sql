-- One row for each payment attempt that a node started through the shop's payment endpoint. A watch is live while due_at is
-- set. expires_at is the checkout's. quiet_since is set once the attempt has ended. erased means that an erasure deleted the
-- unsold checkout. refund_since is set while a payment that bought nothing has not been refunded, and withheld if staff must
-- decide on that refund.
CREATE TABLE IF NOT EXISTS cartd_ledger_watches (
    checkout     BYTEA   NOT NULL,
    attempt      BIGINT  NOT NULL,
    started_at   BIGINT  NOT NULL,
    expires_at   BIGINT  NOT NULL,
    reference    TEXT    NOT NULL,
    fields_hash  TEXT    NOT NULL,
    due_at       BIGINT,
    quiet_since  BIGINT,
    erased       BOOLEAN NOT NULL,
    refund_since BIGINT,
    withheld     BOOLEAN NOT NULL,
    PRIMARY KEY (checkout, attempt)
);

CREATE INDEX IF NOT EXISTS cartd_ledger_live_watches ON cartd_ledger_watches (due_at ASC) WHERE due_at IS NOT NULL;
CREATE INDEX IF NOT EXISTS cartd_ledger_old_watches ON cartd_ledger_watches (started_at ASC);

-- The labels by which carts are listed. kind and updated_at are the label. filed_at is the indexed time: updated_at, or the
-- start of its hour for an hourly row. labelled_hour shows whether the label is current; see isUnlabeled in cart/postgres.
-- The dropped column belongs to an earlier form of the labels.
ALTER TABLE carts
    ADD COLUMN IF NOT EXISTS kind          SMALLINT,
    ADD COLUMN IF NOT EXISTS hourly        BOOLEAN,
    ADD COLUMN IF NOT EXISTS updated_at    BIGINT,
    ADD COLUMN IF NOT EXISTS filed_at      BIGINT,
    ADD COLUMN IF NOT EXISTS labelled_hour BIGINT,
    DROP COLUMN IF EXISTS labelled;

CREATE INDEX IF NOT EXISTS carts_awaiting_label ON carts (kind) WHERE labelled_hour IS DISTINCT FROM coalesce(expires_hour, 0);
CREATE INDEX IF NOT EXISTS carts_by_label ON carts (kind, hourly, filed_at, id) WHERE kind IS NOT NULL;

-- Without these, a list of checkouts by completion time or order id reads the whole table.
CREATE INDEX IF NOT EXISTS cartd_ledger_checkouts_completion ON cartd_ledger_checkouts (completed_at ASC, id) WHERE completed_at IS NOT NULL;
CREATE INDEX IF NOT EXISTS cartd_ledger_checkouts_order ON cartd_ledger_checkouts (order_id) WHERE order_id IS NOT NULL;

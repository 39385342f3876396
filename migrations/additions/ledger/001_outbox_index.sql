-- Lets a webhook sender find checkout events without reading a backlog of abandoned carts.
CREATE INDEX IF NOT EXISTS cartd_ledger_outbox_checkouts ON cartd_ledger_outbox (due_at ASC) WHERE type <> 'cart.abandoned';

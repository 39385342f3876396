-- Without these, a search by a payment's reference reads all payment attempts. They are partial, so that an attempt gets an
-- entry only with its reference.
CREATE INDEX IF NOT EXISTS cartd_ledger_payments_reference ON cartd_ledger_payments (reference) WHERE reference <> '';
CREATE INDEX IF NOT EXISTS cartd_ledger_attempts_reference ON cartd_ledger_attempts (reference) WHERE reference <> '';

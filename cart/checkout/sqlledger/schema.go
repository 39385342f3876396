package sqlledger

import (
	"fmt"
	"slices"
	"strings"
)

// The tables and indexes in this file are not created by migrations, because older releases reject a newer schema. A
// ledger works without them, so that it can be read from an old backup, and keeps selling for a role that may not
// create them. Only starting a payment attempt needs the tables.

// The names of the tables for payment attempts.
const (
	PaymentsTable     = "cartd_ledger_payments"
	ReservationsTable = "cartd_ledger_reservations"
)

// CreatePaymentTables returns the statements that create the tables for payment attempts if they are missing, given the
// database's types for bytes and timestamps. They must run in one transaction.
func CreatePaymentTables(bytes, timestamp string) []string {
	return []string{
		// A checkout's checkout.Attempts. changed_at goes by the server's clock, like decided_at. A row outlives an erased
		// checkout, so that a backup cannot bring a failed attempt back.
		fmt.Sprintf(`CREATE TABLE IF NOT EXISTS cartd_ledger_payments (
			checkout   %s NOT NULL PRIMARY KEY,
			started    BIGINT NOT NULL,
			failed     BIGINT NOT NULL,
			paid_by    BIGINT NOT NULL,
			started_at BIGINT NOT NULL,
			revision   BIGINT NOT NULL,
			reference  TEXT   NOT NULL,
			changed_at %s)`, bytes, timestamp),
		"CREATE INDEX IF NOT EXISTS cartd_ledger_payments_age ON cartd_ledger_payments (started_at ASC)",
		"CREATE INDEX IF NOT EXISTS cartd_ledger_payments_changed ON cartd_ledger_payments (changed_at ASC) WHERE changed_at IS NOT NULL",

		// The carts and entries that pending attempts hold (see claims). A claim has several holders only after two ledgers
		// were merged. expires_at is the checkout's.
		fmt.Sprintf(`CREATE TABLE IF NOT EXISTS cartd_ledger_reservations (
			claim      %[1]s NOT NULL,
			checkout   %[1]s NOT NULL,
			started_at BIGINT NOT NULL,
			expires_at BIGINT NOT NULL,
			PRIMARY KEY (claim, checkout))`, bytes),
		"CREATE INDEX IF NOT EXISTS cartd_ledger_reservations_checkout ON cartd_ledger_reservations (checkout)",
	}
}

// Index is an index of the table cartd_ledger_checkouts.
type Index struct {
	Name       string
	Definition string // the SQL that follows the table's name in CREATE INDEX
}

// ListIndexes returns the indexes without which a list by order id or completion time reads all checkouts.
func ListIndexes() []Index {
	return []Index{
		{"cartd_ledger_checkouts_completion", "(completed_at ASC, id) WHERE completed_at IS NOT NULL"},
		{"cartd_ledger_checkouts_order", "(order_id) WHERE order_id IS NOT NULL"},
	}
}

// StoresPayments reports whether t fails in a ledger without the tables for payment attempts.
func (t Transaction) StoresPayments() bool {
	return slices.ContainsFunc(t, func(s *Statement) bool { return strings.HasPrefix(s.SQL, insertPayment) })
}

package sqlledger

import (
	"slices"
	"strings"

	"cartd/internal/additions"
)

// The tables and indexes in this file are additions to the schema. A Database outside this module creates them with these
// functions.

// The names of the tables for payment attempts.
const (
	PaymentsTable     = "cartd_ledger_payments"
	ReservationsTable = "cartd_ledger_reservations"
)

// CreatePaymentTables returns the statements that create the tables for payment attempts if they are missing, given the
// database's types for bytes and timestamps. They must run in one transaction.
func CreatePaymentTables(bytes, timestamp string) []string {
	types := strings.NewReplacer("BYTEA", bytes, "TIMESTAMPTZ", timestamp)
	statements := additions.Payments.SQL()
	for i, statement := range statements {
		statements[i] = types.Replace(statement)
	}
	return statements
}

// Index is an index of the table cartd_ledger_checkouts.
type Index struct {
	Name       string
	Definition string // the SQL that follows the table's name in CREATE INDEX
}

// ListIndexes returns the indexes without which a list by order id or completion time reads all checkouts.
func ListIndexes() []Index {
	var indexes []Index
	for _, i := range additions.ListIndexes.Indexes {
		indexes = append(indexes, Index{Name: i.Name, Definition: i.Definition})
	}
	return indexes
}

// StoresPayments reports whether t fails in a ledger without the tables for payment attempts.
func (t Transaction) StoresPayments() bool {
	return slices.ContainsFunc(t, func(s *Statement) bool { return strings.HasPrefix(s.SQL, insertPayment) })
}

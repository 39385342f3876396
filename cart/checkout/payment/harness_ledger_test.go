package payment_test

import (
	"errors"
	"fmt"
	"path/filepath"

	ledgerdb "cartd/cart/checkout/sqlite"
	"cartd/cart/sqlite"
)

// execute changes the ledger's file behind the nodes' backs.
func (w *world) execute(statement string, args ...any) {
	db := must(sqlite.OpenSidecar(filepath.Join(w.dir, ledgerdb.FileName)))
	_, err := db.ExecContext(w.t.Context(), statement, args...)
	must(0, errors.Join(err, db.Close()))
}

// executeForTables runs the statements that format yields for each of the ledger's tables, in one transaction.
func (w *world) executeForTables(format string) {
	const query = "SELECT group_concat(replace(?, '$table', name), ';') FROM sqlite_master WHERE type = 'table' AND name LIKE 'cartd_ledger_%'"
	db := must(sqlite.OpenSidecar(filepath.Join(w.dir, ledgerdb.FileName)))
	var statements string
	must(0, errors.Join(db.QueryRowContext(w.t.Context(), query, format).Scan(&statements), db.Close()))
	w.execute(fmt.Sprintf("BEGIN IMMEDIATE; %s; COMMIT", statements))
}

// copyLedger takes a snapshot, as of a disk.
func (w *world) copyLedger() (restore func()) {
	w.executeForTables("CREATE TABLE copy_$table AS SELECT * FROM $table")
	return func() { w.executeForTables("DELETE FROM $table; INSERT INTO $table SELECT * FROM copy_$table") }
}

func (w *world) purge() { must(w.ledger.Purge(w.t.Context(), w.staff.Now(), 1000)) }

package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/sqlledger"
	store "cartd/cart/sqlite"
)

// Backup copies a consistent snapshot of the ledger in a data directory to the SQLite file into, which the caller must
// sync. A node may keep selling meanwhile. The error wraps sqlledger.ErrNone if the directory has no ledger.
//
// Back up the carts before the ledger. A restore can clear a later sale from a cart, but cannot reconstruct a sale from
// a cleared cart.
func Backup(ctx context.Context, dir, into string) error {
	file, err := existingFile(dir)
	if err != nil {
		return err
	}
	db, err := store.OpenSidecarCopy(into, false)
	if err != nil {
		return err
	}
	if err = db.Attach(ctx, file, "source"); err == nil {
		err = db.Transact(ctx, false, copyTables)
	}
	if err = errors.Join(err, db.Close()); err != nil {
		return fmt.Errorf("backup of %s: %w", file, err)
	}
	return nil
}

// copyTables copies all ledger tables with their keys. It omits other indexes, which a restore does not need.
func copyTables(tx *sql.Tx) error {
	if err := checkOldTables(tx); err != nil {
		return err
	}

	tables, err := collect(tx.Query("SELECT name, sql FROM source.sqlite_schema WHERE type = 'table' AND name LIKE 'cartd_ledger%'"))
	if err != nil {
		return err
	}
	for _, t := range tables {
		const replace = "DROP TABLE IF EXISTS main.%[1]q; %[2]s; INSERT INTO main.%[1]q SELECT * FROM source.%[1]q"
		if _, err := tx.Exec(fmt.Sprintf(replace, t...)); err != nil {
			return err
		}
	}
	return nil
}

var errOrdersInCartsFile = errors.New(`cartd.db is a backup that was copied into place, and has orders that this ledger lacks; ` +
	`see "The ledger is lost" in docs/operations.md`)

// checkOldTables returns an error if replacing the copy's ledger tables would lose orders. It has such tables if the carts'
// file was once a backup itself. An order may go once it is in the live ledger, its loss was accepted, or it is due to be
// purged.
func checkOldTables(tx *sql.Tx) error {
	var exist, needed bool
	err := tx.QueryRow("SELECT EXISTS (SELECT 1 FROM main.sqlite_schema WHERE name = 'cartd_ledger')").Scan(&exist)
	if err != nil || !exist {
		return err
	}

	purgedBefore := time.Now().Add(-checkout.Retention).UnixMilli()
	err = tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM main.cartd_ledger_checkouts AS old
		WHERE old.state = 'completed' AND old.completed_at >= ?
			AND NOT EXISTS (SELECT 1 FROM source.cartd_ledger_checkouts WHERE id = old.id AND state = 'completed')
			AND NOT EXISTS (SELECT 1 FROM source.cartd_ledger_searches WHERE region = 'cartd:accepted' AND through >= old.completed_at)
		)`, purgedBefore).Scan(&needed)
	if needed {
		return errOrdersInCartsFile
	}
	return err
}

// OpenBackup opens the ledger in a backup file for reading. The error wraps sqlledger.ErrNone if the file has no
// ledger. The caller must close the ledger.
func OpenBackup(ctx context.Context, file string) (*sqlledger.Ledger, error) {
	db, err := store.OpenSidecarCopy(file, true)
	if err != nil {
		return nil, err
	}
	d := newDatabase(db)
	d.backup = true
	err = db.QueryRowContext(ctx, "SELECT "+missingTables+" FROM sqlite_schema WHERE name = 'cartd_ledger'").Scan(&d.db.missing)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		err = sqlledger.ErrNone
	case err == nil:
		err = d.setUp(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, errors.Join(err, db.Close()))
	}
	return sqlledger.New(d, sqlledger.Options{}, nil), nil
}

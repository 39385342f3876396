package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"cartd/cart/checkout/sqlledger"
	store "cartd/cart/sqlite"
)

// Backup adds the ledger of a data directory, as it is at one point in time, to the SQLite file into, which the caller syncs. A node
// may go on selling meanwhile. Errors wrap sqlledger.ErrNone where the directory has no ledger.
//
// Carts are to be copied first: a restore can clear a cart of a later sale, but cannot tell a sale from a cleared cart.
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

// copyTables copies whatever tables there are, with their keys. A restore needs no other index.
func copyTables(tx *sql.Tx) error {
	tables, err := collect(tx.Query("SELECT name, sql FROM source.sqlite_schema WHERE type = 'table' AND name LIKE 'cartd_ledger%'"))
	if err != nil {
		return err
	}
	for _, t := range tables {
		if _, err := tx.Exec(fmt.Sprintf("%[2]s; INSERT INTO main.%[1]q SELECT * FROM source.%[1]q", t...)); err != nil {
			return err
		}
	}
	return nil
}

// OpenBackup opens the ledger in a file for reading. Errors wrap sqlledger.ErrNone where it has none. The caller closes it.
func OpenBackup(ctx context.Context, file string) (*sqlledger.Ledger, error) {
	db, err := store.OpenSidecarCopy(file, true)
	if err != nil {
		return nil, err
	}
	d := newDatabase(db)
	switch err = db.QueryRowContext(ctx, "SELECT 1 FROM sqlite_schema WHERE name = 'cartd_ledger'").Scan(new(int)); {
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

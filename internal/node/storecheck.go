package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"cartd/cart/checkout"
	pgledger "cartd/cart/checkout/postgres"
	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/postgres"
	"cartd/cart/sqlite"
)

// storeCheckTimeout bounds how long an unreachable database delays a start with a SQLite store in the data directory.
const storeCheckTimeout = 10 * time.Second

// CheckStore returns an error if the data directory has the carts or sales of one kind of store, and c selects the other kind,
// which has none. Such a node would open an empty shop. It also returns one if a leftover file would make the node mark a shared
// ledger as incomplete. CheckStore changes nothing, and reports no error for a store that it cannot read.
func CheckStore(ctx context.Context, c Config) error {
	ctx, cancel := context.WithTimeout(ctx, storeCheckTimeout)
	defer cancel()

	if err := c.checkMove(ctx); err != nil {
		return err
	}
	return c.checkLedgerFingerprint(ctx)
}

// checkMove tells from the directory which kind of store was used last: a node on PostgreSQL retires the SQLite store, and
// opening that store, as a restore does, removes the mark.
func (c *Config) checkMove(ctx context.Context) error {
	lastOnSQLite := sqlite.Exists(c.DataDir) && !sqlite.Retired(c.DataDir)
	switch {
	case lastOnSQLite && c.DatabaseURL != "":
		return c.checkMoveToPostgres(ctx)
	case !lastOnSQLite && c.DatabaseURL == "":
		return c.checkMoveToSQLite(ctx)
	}
	return nil
}

func (c *Config) checkMoveToPostgres(ctx context.Context) error {
	if !c.HasDataDir && sqlite.InUse(c.DataDir) { // the default directory belongs to another node
		return nil
	}
	if found, _ := c.sqliteHasData(ctx); !found {
		return nil
	}
	if found, err := c.postgresHasData(ctx); found || err != nil {
		return nil //nolint:nilerr // a node may start while its database is down
	}

	return fmt.Errorf("%s has carts or sales in SQLite, but the database has none; copy them with cartd backup and cartd restore, "+
		`see "Moving to PostgreSQL" in docs/backup.md; to start an empty shop instead, use another data directory`, c.DataDir)
}

func (c *Config) checkMoveToSQLite(ctx context.Context) error {
	if !c.remembersDataInPostgres() {
		return nil
	}
	if found, err := c.sqliteHasData(ctx); found || err != nil {
		return nil //nolint:nilerr // opening the store reports the error
	}

	return fmt.Errorf("%s was last used with a PostgreSQL database that has carts or sales, but no database is set; "+
		"to keep using it, %s; to move to SQLite, run cartd restore --data-dir %[1]s with the database's URL; "+
		"to start an empty shop, use another data directory", c.DataDir, adviseDatabase)
}

// sqliteHasData reports whether the data directory has carts, or sales in a ledger that no separate one has replaced.
func (c *Config) sqliteHasData(ctx context.Context) (bool, error) {
	found, err := sqlite.HasCarts(ctx, c.DataDir)
	if found || err != nil || c.Checkout.LedgerURL != "" {
		return found, err
	}

	file := filepath.Join(c.DataDir, fileledger.FileName)
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}

	l, err := fileledger.OpenBackup(ctx, file) // read-only
	return hasSales(ctx, l, err)
}

// postgresHasData reports whether the carts' database has carts or sales. One that has been restored into counts too, because
// a restore skips expired carts.
func (c *Config) postgresHasData(ctx context.Context) (bool, error) {
	unused, err := postgres.Unused(ctx, c.DatabaseURL)
	if err != nil {
		return false, err
	}
	if !unused {
		return true, nil
	}

	l, err := pgledger.OpenCommon(ctx, c.DatabaseURL, pgledger.Options{ReadOnly: true, Timeout: storeCheckTimeout})
	return hasSales(ctx, l, err)
}

// hasSales takes the results of opening a ledger, reports whether it has a completed checkout, and closes it.
func hasSales(ctx context.Context, l *sqlledger.Ledger, openErr error) (bool, error) {
	if errors.Is(openErr, sqlledger.ErrNone) {
		return false, nil
	}
	if openErr != nil {
		return false, openErr
	}

	sales, _, err := l.List(ctx, checkout.Query{State: checkout.Completed, Limit: 1})
	return len(sales) > 0, errors.Join(err, l.Close())
}

// remembersDataInPostgres reports whether the fingerprints in the data directory show a database with carts, or with sales in
// its own ledger.
func (c *Config) remembersDataInPostgres() bool {
	database, _ := readDatabaseFingerprint(c.DataDir)
	if database == nil {
		return false
	}
	if len(database.Rows) > 0 {
		return true
	}

	var ledger sqlledger.Fingerprint
	note, _ := readNote(c.DataDir, ledgerNoteName, maxLedgerNote)
	return c.Checkout.LedgerURL == "" && json.Unmarshal(note, &ledger) == nil && ledger.Receipt != ""
}

package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	pgledger "cartd/cart/checkout/postgres"
	"cartd/cart/postgres"
)

// CheckDatabaseFingerprint returns an error if a node would never become ready, because its data directory was last used with
// another database. Such a node still starts, since a restore or an acceptance makes it ready. Like [CheckStore], this function
// changes nothing, and reports no error for a database that it cannot read.
func CheckDatabaseFingerprint(ctx context.Context, c Config) error {
	if c.DatabaseURL == "" || !c.HasDataDir {
		return nil
	}
	saved, _ := readDatabaseFingerprint(c.DataDir) // a node ignores an unreadable file
	if saved == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, storeCheckTimeout)
	defer cancel()

	db, err := c.readDatabase(ctx, saved)
	if err != nil {
		return nil //nolint:nilerr // a node may start while its database is down
	}
	defer db.Close() //nolint:errcheck // read-only

	if db.Landmarks().Foreign() {
		return errors.New(describeForeignDataDir(c.DataDir))
	}
	return nil
}

// checkLedgerFingerprint returns an error if a node would mark the shared ledger as incomplete because of a file from before
// the data directory's first use with PostgreSQL. Only the operator knows whether that file is from a trial or from real sales.
//
// Once a node has used the directory with PostgreSQL, the file is evidence of a loss. That node must start, and mark the ledger.
func (c *Config) checkLedgerFingerprint(ctx context.Context) error {
	if c.DatabaseURL == "" || !c.HasDataDir || !c.HasLedger() {
		return nil
	}
	if _, err := os.Stat(filepath.Join(c.DataDir, databaseFingerprintFile)); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if marks, _ := c.wouldMarkLedger(ctx); !marks { // a node may start while its database is down
		return nil
	}

	return fmt.Errorf("%s records checkouts that the ledger in PostgreSQL does not have, so a node would stop the sale of limited "+
		"products on all nodes; if they are from a trial or another shop, delete the file; otherwise copy them with cartd backup "+
		`and cartd restore, see "Moving to PostgreSQL" in docs/backup.md`, filepath.Join(c.DataDir, ledgerNoteName))
}

// wouldMarkLedger reports whether a node would adopt the ledger fingerprint in its data directory, and then record that
// another ledger's checkouts are missing.
func (c *Config) wouldMarkLedger(ctx context.Context) (bool, error) {
	files := ledgerFingerprintStore{dir: c.DataDir, log: slog.New(slog.DiscardHandler)}
	saved := files.decode(files.readLocal(ctx))
	if saved.ID == "" {
		return false, nil
	}

	db, err := c.readDatabase(ctx, nil)
	if err != nil {
		return false, err
	}
	defer db.Close() //nolint:errcheck // read-only

	shared, err := db.LedgerNote(ctx)
	if err != nil || shared != nil { // the database's fingerprint wins
		return false, err
	}

	l, err := pgledger.Open(ctx, c.ledgerURL(), pgledger.Options{ReadOnly: true, Timeout: storeCheckTimeout})
	if err != nil {
		return false, err
	}
	defer l.Close() //nolint:errcheck // read-only

	return l.ReplacesUnnoticed(ctx, saved)
}

// readDatabase opens the carts' database read-only, and compares it with saved, which may be nil.
func (c *Config) readDatabase(ctx context.Context, saved *postgres.Landmarks) (*postgres.Store, error) {
	return postgres.Open(ctx, c.DatabaseURL, postgres.Options{ReadOnly: true, Landmarks: saved, Logger: slog.New(slog.DiscardHandler)})
}

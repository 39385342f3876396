package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/postgres"
	"cartd/cart/sqlite"
	"cartd/internal/base/pg"
)

// hasOnlyLedger reports whether a source has a ledger but no carts to restore: it is a ledger.db, a ledger's database, or the
// target's own database of carts. It reports false for a source that cannot be read, so that opening it shows the error.
func (t Target) hasOnlyLedger(ctx context.Context, from string) bool {
	if pg.SameLocation(from, t.DatabaseURL) {
		return true
	}
	hasCarts := fileHasCarts
	if isDatabaseURL(from) {
		hasCarts = postgres.HasCartTables
	}
	if found, err := hasCarts(ctx, from); err != nil || found {
		return false
	}
	l, err := openBackedUpLedger(ctx, from)
	return err == nil && l.Close() == nil
}

func fileHasCarts(ctx context.Context, file string) (found bool, err error) {
	db, err := sqlite.OpenSidecarCopy(file, true)
	if err != nil {
		return false, err
	}
	err = db.QueryRowContext(ctx, "SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = 'carts')").Scan(&found)
	return found, errors.Join(err, db.Close())
}

// isOwnLedgerFile reports whether from is the file that the target's ledger is in.
func (t Target) isOwnLedgerFile(from string) bool {
	source, errSource := os.Stat(from)
	target, errTarget := os.Stat(filepath.Join(t.DataDir, fileledger.FileName))
	return t.ledgerURL() == "" && errSource == nil && errTarget == nil && os.SameFile(source, target)
}

// restoreLedgerOnly joins a ledger into the target's. It reads the target's carts to find sold lines, but does not change them.
func restoreLedgerOnly(ctx context.Context, from string, into Target, out io.Writer, log *slog.Logger) (err error) {
	into.LedgerOnly = true
	r := restoration{log: log}
	if into.DatabaseURL != "" || sqlite.Exists(into.DataDir) {
		var target openStore
		target, _, err = into.open(ctx, log)
		r.into = target.Store
		switch {
		case errors.Is(err, sqlite.ErrInUse) && into.LedgerURL != "": // a ledger can be moved while the node runs
			log.Info("not looking for sold lines in the carts, because a node is using the data directory")
		case err != nil:
			return err
		default:
			defer func() { err = errors.Join(err, r.into.Close()) }()
		}
	}
	if err := r.restoreLedger(ctx, from, into, out); err != nil {
		return fmt.Errorf("restore the ledger: %w; it is safe to run the same restore again", err)
	}
	fmt.Fprintln(out, reconcileAdvice)
	return r.doubleSalesError()
}
